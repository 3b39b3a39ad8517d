"""Chooses the coordinator of a group or transactional id, and checks the requests that are sent to it.

The mock's groups have no members. Their committed offsets are in ``BrokerState.group_offsets``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from kafkaproto.common.constants import COORDINATOR_TOPICS, AclOperation, AclResourceType
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.kraft.metadata.java_hash import hash_coordinator_key
from kafkaproto.messages.base import Struct
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.replicas import is_broker, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

GROUP, TRANSACTION, SHARE = range(3)
"""The coordinator key types."""

_RESOURCES = {
    GROUP: (AclResourceType.GROUP, ErrorCode.GROUP_AUTHORIZATION_FAILED),
    TRANSACTION: (AclResourceType.TRANSACTIONAL_ID, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
}
"""The ACL resource type of each key type, and the error code for a missing permission."""


def find_coordinator_id(node: NodeState, key: str, key_type: int = GROUP) -> int | None:
    """Return the id of the broker that coordinates the key, or ``None`` if no broker is available.

    The coordinator is the leader of the key's partition of the internal topic. If that partition does not exist or has
    no reachable leader, the keys are distributed among the unfenced mock brokers.
    """
    key_hash = hash_coordinator_key(key)
    brokers = node.committed.brokers
    topic = node.committed.topics.find(COORDINATOR_TOPICS[key_type])
    if topic and topic.partitions:
        partition = topic.partitions.get(key_hash % len(topic.partitions))
        # A registration that was copied from another cluster has no address, so clients cannot reach that leader.
        if partition is not None and partition.leader in brokers and not brokers[partition.leader].is_copied:
            return partition.leader

    mock_broker_ids = []
    for node_id in sorted(node.raft.addresses):
        broker = brokers.get(node_id)
        if broker is not None and not broker.fenced and node.is_own(broker):
            mock_broker_ids.append(broker.broker_id)
    if not mock_broker_ids:
        return None
    return mock_broker_ids[key_hash % len(mock_broker_ids)]


def is_coordinator(node: NodeState, key: str, key_type: int = GROUP) -> bool:
    """Return whether this node coordinates the group or transactional id."""
    return is_broker(node) and find_coordinator_id(node, key, key_type) == node.node_id


def authorize_key(
    node: NodeState, context: RequestContext, key: str, operation: AclOperation, key_type: int = GROUP
) -> int:
    """Return the error code if the client lacks this permission on the group or transactional id, and otherwise 0."""
    resource_type, code = _RESOURCES[key_type]
    if node.permits(context, operation, AclPattern(resource_type, key)):
        return 0
    return int(code)


def check_key(
    node: NodeState,
    context: RequestContext,
    key: str,
    operation: AclOperation,
    key_type: int = GROUP,
    *,
    if_empty: int = 0,
) -> int:
    """Return the error code for a request about a group or transactional id, or 0 if this node can serve it.

    The permission is checked first. Then an empty key gets the code ``if_empty``, unless that is 0. Finally, a key that
    another broker coordinates gets NOT_COORDINATOR (16).
    """
    if code := authorize_key(node, context, key, operation, key_type):
        return code
    if not key and if_empty:
        return int(if_empty)
    if not is_coordinator(node, key, key_type):
        return int(ErrorCode.NOT_COORDINATOR)
    return 0


def describe_missing_groups(
    node: NodeState, context: RequestContext, group_ids: Iterable[str], feature: str
) -> ReadResult | DeferredResult:
    """Respond to a request to describe consumer, share or streams groups, with an error for each group.

    ``feature`` is the feature that enables the group type. No group of these types exists, since an offset commit
    creates a classic group.
    """
    # The responses of the three APIs share field names, but no base class that declares them.
    response_type: Any = node.schema_set.response(context.request.api_key)
    group_type: Callable[..., Struct] = response_type.STRUCTS["DescribedGroup"]

    def describe(group_id: str) -> Struct:
        code = check_key(node, context, group_id, AclOperation.DESCRIBE, if_empty=ErrorCode.INVALID_GROUP_ID)
        message = None
        is_feature_enabled = node.committed.features.get(feature, 0) != 0
        if not is_feature_enabled:
            # This takes precedence over any error of the group itself.
            code = int(ErrorCode.UNSUPPORTED_VERSION)
        elif not code:
            reason = "is a classic group" if group_id in node.raft.broker_state.group_offsets else "does not exist"
            code = int(ErrorCode.GROUP_ID_NOT_FOUND)
            message = f"group {group_id} {reason}"
        return group_type(group_id=group_id, error_code=code, error_message=message)

    return respond_paced(map(describe, group_ids), lambda groups: response_type(groups=groups))
