"""DescribeCluster, key 60, versions 0–2, both listeners. KIP-700, KIP-919, KIP-1073.

Errors on a controller's listener, in this order:

1. UNSUPPORTED_VERSION (35) below metadata.version 15.
2. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER. A broker requires less.
3. MISMATCHED_ENDPOINT_TYPE (114) if brokers are asked for, and UNSUPPORTED_ENDPOINT_TYPE (115) for an endpoint type
   that doesn't exist. In version 0 both are INVALID_REQUEST (42).

The response comes from the committed image, even on an inactive node. It lists by id the registered controllers,
including decommissioned ones, that have an endpoint for this listener. An unlisted active controller is reported as -1.

A broker listener has only the endpoint type errors. It lists the unfenced brokers, and fenced ones on request.
"""

from __future__ import annotations

from kafkaproto.constants import AclOperation
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse
from kafkaproto.messages.describe_cluster_response import DescribeClusterBroker
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from mockcontroller.broker_role.metadata_cache import MetadataCache, authorized_operations
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER

BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS = 1, 2


@reads(ApiKey.DESCRIBE_CLUSTER)
def describe_cluster(node: NodeState, context: RequestContext) -> ReadResult:
    """Cluster id, active controller, and where the registered controllers are."""
    request = context.request.body
    assert isinstance(request, DescribeClusterRequest)
    if not node.committed.features.at_least(CONTROLLER_REGISTRATION_LEVEL):
        found = node.committed.features.metadata_version
        state = "no metadata.version is finalized" if found is None else f"metadata.version is {found}"
        text = f"controllers serve clients from metadata.version {CONTROLLER_REGISTRATION_LEVEL} (3.7-IV0) on; {state}"
        return _error(ErrorCode.UNSUPPORTED_VERSION, text)
    if not node.permits(context, AclOperation.ALTER):
        return _error(
            ErrorCode.CLUSTER_AUTHORIZATION_FAILED, "DescribeCluster at a controller requires ALTER on CLUSTER"
        )
    if request.endpoint_type != CONTROLLER_ENDPOINTS:
        return _wrong_endpoint_type(request.endpoint_type, context.request.api_version, "controllers")
    brokers = _endpoints(node, context.client.listener)
    return ReadResult(
        DescribeClusterResponse(
            endpoint_type=CONTROLLER_ENDPOINTS,
            cluster_id=node.cluster_id,
            controller_id=node.leader_id
            if any(broker.broker_id == node.leader_id for broker in brokers)
            else NO_LEADER,
            brokers=brokers,
            cluster_authorized_operations=authorized_operations(node, context)
            if request.include_cluster_authorized_operations
            else -(2**31),
        )
    )


@reads(ApiKey.DESCRIBE_CLUSTER, listener="broker")
def describe_brokers(node: NodeState, context: RequestContext) -> ReadResult:
    """Cluster id, and where the brokers are."""
    request = context.request.body
    assert isinstance(request, DescribeClusterRequest)
    if request.endpoint_type != BROKER_ENDPOINTS:
        return _wrong_endpoint_type(request.endpoint_type, context.request.api_version, "brokers")
    view = MetadataCache(node, context)
    response = DescribeClusterResponse(cluster_id=node.cluster_id, controller_id=view.controller_id)
    response.brokers = [
        DescribeClusterBroker(
            broker_id=node_id,
            host=there.host,
            port=there.port,
            rack=node.committed.brokers[node_id].rack,
            is_fenced=node_id not in view.alive,
        )
        for node_id, there in (view.brokers if request.include_fenced_brokers else view.alive).items()
    ]
    if request.include_cluster_authorized_operations:
        response.cluster_authorized_operations = authorized_operations(node, context)
    return ReadResult(response)


def _endpoints(node: NodeState, listener: str) -> list[DescribeClusterBroker]:
    found = [
        (node_id, registration.endpoint(listener)) for node_id, registration in node.committed.registrations.items()
    ]
    return [
        DescribeClusterBroker(broker_id=controller_id, host=host, port=port)
        for controller_id, endpoint in found
        if endpoint is not None
        for host, port in [node.address_of(controller_id, listener, endpoint.host, endpoint.port)]
    ]


def _wrong_endpoint_type(endpoint_type: int, version: int, there: str) -> ReadResult:
    if endpoint_type in (BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS):
        code, text = (
            ErrorCode.MISMATCHED_ENDPOINT_TYPE,
            f"this listener serves {there}, but the request names another endpoint type",
        )
    else:
        code, text = ErrorCode.UNSUPPORTED_ENDPOINT_TYPE, f"unknown endpoint type {endpoint_type}"
    # Version 0 is older than both errors.
    return _error(ErrorCode.INVALID_REQUEST if version == 0 else code, text)


def _error(code: ErrorCode, text: str) -> ReadResult:
    return ReadResult(DescribeClusterResponse(error_code=int(code), error_message=text))
