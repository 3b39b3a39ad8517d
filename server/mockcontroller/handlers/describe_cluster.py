"""DescribeCluster, key 60, versions 0–2, both listeners. KIP-700, KIP-919, KIP-1073.

Errors on a controller's listener, in this order:

1. UNSUPPORTED_VERSION (35) below metadata.version 15.
2. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER. A broker listener requires no permission.
3. MISMATCHED_ENDPOINT_TYPE (114) if the request asks for brokers, and UNSUPPORTED_ENDPOINT_TYPE (115) for an unknown
   endpoint type. In version 0 both are INVALID_REQUEST (42).

The response comes from the committed image, even on an inactive node. It lists by id the registered controllers,
including decommissioned ones, that have an endpoint for this listener. An unlisted active controller is reported as -1.

A broker listener has only the endpoint type errors. It lists the unfenced brokers, and fenced ones on request.
"""

from __future__ import annotations

from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS, AclOperation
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


@reads(ApiKey.DESCRIBE_CLUSTER)
def describe_cluster(node: NodeState, context: RequestContext) -> ReadResult:
    """Return the cluster id, the active controller and the endpoints of the registered controllers."""
    request = context.request.body
    assert isinstance(request, DescribeClusterRequest)
    if not node.committed.features.at_least(CONTROLLER_REGISTRATION_LEVEL):
        level = node.committed.features.metadata_version
        status = "no metadata.version is finalized" if level is None else f"metadata.version is {level}"
        return _reject(
            ErrorCode.UNSUPPORTED_VERSION,
            f"controllers serve clients from metadata.version {CONTROLLER_REGISTRATION_LEVEL} (3.7-IV0) on; {status}",
        )
    if not node.permits(context, AclOperation.ALTER):
        return _reject(
            ErrorCode.CLUSTER_AUTHORIZATION_FAILED, "DescribeCluster at a controller requires ALTER on CLUSTER"
        )
    if request.endpoint_type != CONTROLLER_ENDPOINTS:
        return _reject_endpoint_type(request.endpoint_type, context.request.api_version, served_role="controllers")

    controllers = _list_controllers(node, context.client.listener)
    is_leader_listed = any(controller.broker_id == node.leader_id for controller in controllers)
    controller_id = node.leader_id if is_leader_listed else NO_LEADER
    response = DescribeClusterResponse(
        endpoint_type=CONTROLLER_ENDPOINTS, cluster_id=node.cluster_id, controller_id=controller_id, brokers=controllers
    )
    if request.include_cluster_authorized_operations:
        response.cluster_authorized_operations = authorized_operations(node, context)
    return ReadResult(response)


@reads(ApiKey.DESCRIBE_CLUSTER, listener="broker")
def describe_brokers(node: NodeState, context: RequestContext) -> ReadResult:
    """Return the cluster id and the endpoints of the brokers."""
    request = context.request.body
    assert isinstance(request, DescribeClusterRequest)
    if request.endpoint_type != BROKER_ENDPOINTS:
        return _reject_endpoint_type(request.endpoint_type, context.request.api_version, served_role="brokers")

    cache = MetadataCache(node, context)
    endpoints = cache.brokers if request.include_fenced_brokers else cache.alive
    brokers = [
        DescribeClusterBroker(
            broker_id=broker_id,
            host=endpoint.host,
            port=endpoint.port,
            rack=node.committed.brokers[broker_id].rack,
            is_fenced=broker_id not in cache.alive,
        )
        for broker_id, endpoint in endpoints.items()
    ]
    response = DescribeClusterResponse(cluster_id=node.cluster_id, controller_id=cache.controller_id, brokers=brokers)
    if request.include_cluster_authorized_operations:
        response.cluster_authorized_operations = authorized_operations(node, context)
    return ReadResult(response)


def _list_controllers(node: NodeState, listener: str) -> list[DescribeClusterBroker]:
    """Return the registered controllers that have an endpoint for this listener name."""
    controllers = []
    for controller_id, registration in node.committed.registrations.items():
        endpoint = registration.endpoint(listener)
        if endpoint is not None:
            host, port = node.address_of(controller_id, listener, endpoint.host, endpoint.port)
            controllers.append(DescribeClusterBroker(broker_id=controller_id, host=host, port=port))
    return controllers


def _reject_endpoint_type(endpoint_type: int, version: int, *, served_role: str) -> ReadResult:
    if endpoint_type in (BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS):
        code = ErrorCode.MISMATCHED_ENDPOINT_TYPE
        message = f"this listener serves {served_role}, but the request names another endpoint type"
    else:
        code = ErrorCode.UNSUPPORTED_ENDPOINT_TYPE
        message = f"unknown endpoint type {endpoint_type}"
    if version == 0:
        # Version 0 is older than both errors.
        code = ErrorCode.INVALID_REQUEST
    return _reject(code, message)


def _reject(code: ErrorCode, message: str) -> ReadResult:
    return ReadResult(DescribeClusterResponse(error_code=int(code), error_message=message))
