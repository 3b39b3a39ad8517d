"""The mock's coordinator, for groups without members. Their offsets are in ``BrokerState.group_offsets``."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from kafkaproto.constants import AclOperation, AclResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.replicas import is_broker, respond_paced
from mockcontroller.decisions.java_hash import hash_string
from mockcontroller.decisions.results import DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.acls import AclPattern
from mockcontroller.state.node import NodeState

GROUP, TRANSACTION, SHARE = range(3)
"""The coordinator key types."""
TOPICS = ("__consumer_offsets", "__transaction_state", "__share_group_state")
"""The internal topic of each key type."""

_RESOURCES = {
    GROUP: (AclResourceType.GROUP, ErrorCode.GROUP_AUTHORIZATION_FAILED),
    TRANSACTION: (AclResourceType.TRANSACTIONAL_ID, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
}


def find_coordinator_id(node: NodeState, key: str, key_type: int = GROUP) -> int | None:
    """The leader of the key's partition of the internal topic. Without a reachable one, mock brokers share the keys."""
    # The absolute value of Java's hash code, and 0 for the lowest int.
    unsigned = hash_string(key)
    key_hash = min(unsigned, 2**32 - unsigned) % 2**31
    brokers, topic = node.committed.brokers, node.committed.topics.find(TOPICS[key_type])
    partition = topic.partitions.get(key_hash % len(topic.partitions)) if topic and topic.partitions else None
    if partition is not None and partition.leader in brokers and not brokers[partition.leader].is_copied:
        return partition.leader
    registered = filter(None, map(brokers.get, sorted(node.raft.addresses)))
    own = [broker.broker_id for broker in registered if not broker.fenced and node.is_own(broker)]
    return own[key_hash % len(own)] if own else None


def is_coordinator(node: NodeState, key: str, key_type: int = GROUP) -> bool:
    """Whether this node coordinates the group or transactional id."""
    return is_broker(node) and find_coordinator_id(node, key, key_type) == node.node_id


def authorize_key(
    node: NodeState, context: RequestContext, key: str, operation: AclOperation, key_type: int = GROUP
) -> int:
    """The error code if the client lacks this permission on the group or transactional id, or 0."""
    resource_type, code = _RESOURCES[key_type]
    return 0 if node.permits(context, operation, AclPattern(resource_type, key)) else int(code)


def check_key(
    node: NodeState,
    context: RequestContext,
    key: str,
    operation: AclOperation,
    key_type: int = GROUP,
    *,
    if_empty: int = 0,
) -> int:
    """Like ``authorize_key``. Then an empty key gets the code ``if_empty``, and the wrong broker NOT_COORDINATOR."""
    code = authorize_key(node, context, key, operation, key_type) or (0 if key else int(if_empty))
    return code or (0 if is_coordinator(node, key, key_type) else int(ErrorCode.NOT_COORDINATOR))


def describe_missing_groups(
    node: NodeState, context: RequestContext, group_ids: Iterable[str], feature: str
) -> DeferredResult:
    """Describe groups of the type that ``feature`` enables. None exist, since commits create classic groups."""
    response_type: Any = node.schema_set.response(context.request.api_key)

    def describe(group_id: str) -> Any:
        code = check_key(node, context, group_id, AclOperation.DESCRIBE, if_empty=ErrorCode.INVALID_GROUP_ID)
        message = None
        if not node.committed.features.get(feature, 0):
            code = int(ErrorCode.UNSUPPORTED_VERSION)
        elif not code:
            reason = "is a classic group" if group_id in node.raft.broker_state.group_offsets else "does not exist"
            code, message = int(ErrorCode.GROUP_ID_NOT_FOUND), f"group {group_id} {reason}"
        return response_type.STRUCTS["DescribedGroup"](group_id=group_id, error_code=code, error_message=message)

    return respond_paced(map(describe, group_ids), lambda groups: response_type(groups=groups))
