"""FindCoordinator, key 10, versions 0–6, broker listener. KIP-98, KIP-699, KIP-932.

The coordinator of a group, a transaction or a share partition is the leader of a partition of an internal topic, which
the hash of the key names. Errors:

1. INVALID_REQUEST (42) for a type of keys that doesn't exist.
2. COORDINATOR_NOT_AVAILABLE (15) if that partition has no leader, or is led by a node of the mock.

A real broker creates the internal topic then. The mock never does, since the topic would be put on nodes of the mock.
"""

from __future__ import annotations

from kafkaproto.messages import FindCoordinatorRequest, FindCoordinatorResponse
from kafkaproto.messages.find_coordinator_response import Coordinator
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.metadata_cache import MetadataCache
from mockcontroller.decisions.java_hash import hash_string
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.data_plane import point_to_real_brokers
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

SEVERAL_FIRST_VERSION = 4
TOPICS = ("__consumer_offsets", "__transaction_state", "__share_group_state")
"""By the type of keys."""


@reads(ApiKey.FIND_COORDINATOR, listener="broker", left_out="the creation of internal topics")
def find_coordinator(node: NodeState, context: RequestContext) -> ReadResult:
    """Where the coordinators are."""
    request = context.request.body
    assert isinstance(request, FindCoordinatorRequest)
    view = MetadataCache(node, context)
    if context.request.api_version >= SEVERAL_FIRST_VERSION:
        found = [_coordinator(node, view, request.key_type, key) for key in request.coordinator_keys]
        return ReadResult(FindCoordinatorResponse(coordinators=found))
    coordinator = _coordinator(node, view, request.key_type, request.key)
    return ReadResult(
        FindCoordinatorResponse(
            error_code=coordinator.error_code,
            error_message=coordinator.error_message,
            node_id=coordinator.node_id,
            host=coordinator.host,
            port=coordinator.port,
        )
    )


def _coordinator(node: NodeState, view: MetadataCache, key_type: int, key: str) -> Coordinator:
    if key_type not in range(len(TOPICS)):
        return _nobody(key, ErrorCode.INVALID_REQUEST, f"unknown coordinator key type {key_type}")
    topic_id = node.committed.topics.id_of(TOPICS[key_type])
    partitions = {} if topic_id is None else node.committed.topics.partitions(topic_id)
    partition = partitions.get(_java_hash(key) % len(partitions)) if partitions else None
    leader = None if partition is None else view.leader(partition).broker_id
    if leader not in view.alive or node.is_own(node.committed.brokers[leader]):
        point_to_real_brokers(node)
        return _nobody(key, ErrorCode.COORDINATOR_NOT_AVAILABLE, "no broker coordinates this yet")
    host, port = view.alive[leader].host, view.alive[leader].port
    return Coordinator(key=key, node_id=leader, host=host, port=port)


def _nobody(key: str, code: ErrorCode, text: str) -> Coordinator:
    return Coordinator(key=key, node_id=-1, host="", port=-1, error_code=int(code), error_message=text)


def _java_hash(text: str) -> int:
    """The absolute value of Java's ``String.hashCode``, and 0 for the lowest number, which has none."""
    found = hash_string(text)
    return min(found, 2**32 - found) % 2**31
