"""FindCoordinator, key 10, versions 0–6, broker listener. KIP-98, KIP-699, KIP-932.

``broker_role.coordinator`` maps keys to brokers. The errors, in order:

1. INVALID_REQUEST (42) for an unknown key type.
2. An authorization error without DESCRIBE on the group or transactional id, or CLUSTER_ACTION for a share partition.
3. COORDINATOR_NOT_AVAILABLE (15) if the coordinator is unreachable.

The mock never creates the internal topics, so that real brokers can create them with their own settings. With
``--real-brokers``, it asks the brokers that it has started to create them.
"""

from __future__ import annotations

from kafkaproto.common.constants import COORDINATOR_TOPICS, AclOperation
from kafkaproto.messages import FindCoordinatorRequest, FindCoordinatorResponse
from kafkaproto.messages.find_coordinator_response import Coordinator
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import SHARE, authorize_key, find_coordinator_id
from mockcontroller.broker_role.metadata_cache import MetadataCache
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

SEVERAL_FIRST_VERSION = 4
"""From this version on, a request has a list of keys instead of a single key."""


@reads(ApiKey.FIND_COORDINATOR, listener="broker", left_out="the creation of internal topics")
def find_coordinator(node: NodeState, context: RequestContext) -> ReadResult:
    """Return the coordinator of each requested key."""
    request = context.request.body
    assert isinstance(request, FindCoordinatorRequest)
    cache = MetadataCache(node, context)
    if context.request.api_version >= SEVERAL_FIRST_VERSION:
        coordinators = [_look_up_key(node, context, cache, request.key_type, key) for key in request.coordinator_keys]
        return ReadResult(FindCoordinatorResponse(coordinators=coordinators))

    coordinator = _look_up_key(node, context, cache, request.key_type, request.key)
    return ReadResult(
        FindCoordinatorResponse(
            error_code=coordinator.error_code,
            error_message=coordinator.error_message,
            node_id=coordinator.node_id,
            host=coordinator.host,
            port=coordinator.port,
        )
    )


def _look_up_key(
    node: NodeState, context: RequestContext, cache: MetadataCache, key_type: int, key: str
) -> Coordinator:
    """Return the coordinator of one key, or a result with an error."""
    if key_type not in range(len(COORDINATOR_TOPICS)):
        return _build_error(key, ErrorCode.INVALID_REQUEST, f"unknown coordinator key type {key_type}")

    if key_type == SHARE:
        code = 0 if node.permits(context, AclOperation.CLUSTER_ACTION) else ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    else:
        code = authorize_key(node, context, key, AclOperation.DESCRIBE, key_type)
    if code:
        return _build_error(key, code, "the principal may not describe this key")

    coordinator_id = find_coordinator_id(node, key, key_type)
    if coordinator_id not in cache.alive:
        if node.committed.topics.find(COORDINATOR_TOPICS[key_type]) is None:
            node.raft.broker_state.on_missing_internal_topic(key_type, key)
        return _build_error(key, ErrorCode.COORDINATOR_NOT_AVAILABLE, "no broker coordinates this key yet")

    endpoint = cache.alive[coordinator_id]
    return Coordinator(key=key, node_id=coordinator_id, host=endpoint.host, port=endpoint.port)


def _build_error(key: str, code: int, message: str) -> Coordinator:
    return Coordinator(key=key, node_id=-1, host="", port=-1, error_code=int(code), error_message=message)
