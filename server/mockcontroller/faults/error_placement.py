"""Where a real broker reports an error in a response that has error codes at several levels.

Clients act on an error only at its own level. A consumer resets its offset for OFFSET_OUT_OF_RANGE in a partition's
result, and merely fetches again if the code is at the top.
"""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.errors import APIS_THAT_REPEAT_ERRORS

_PARTITION_ERRORS = frozenset(
    {
        # The topic
        ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
        ErrorCode.INCONSISTENT_TOPIC_ID,
        ErrorCode.INVALID_TOPIC_EXCEPTION,
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        # The leader and the replicas
        ErrorCode.ELECTION_NOT_NEEDED,
        ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
        ErrorCode.FENCED_LEADER_EPOCH,
        ErrorCode.INVALID_REPLICA_ASSIGNMENT,
        ErrorCode.INVALID_REPLICATION_FACTOR,
        ErrorCode.LEADER_NOT_AVAILABLE,
        ErrorCode.LISTENER_NOT_FOUND,
        ErrorCode.NO_REASSIGNMENT_IN_PROGRESS,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
        ErrorCode.REPLICA_NOT_AVAILABLE,
        ErrorCode.UNKNOWN_LEADER_EPOCH,
        # The records and offsets
        ErrorCode.CORRUPT_MESSAGE,
        ErrorCode.INVALID_RECORD_STATE,
        ErrorCode.KAFKA_STORAGE_ERROR,
        ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE,
        ErrorCode.OFFSET_NOT_AVAILABLE,
        ErrorCode.OFFSET_OUT_OF_RANGE,
        ErrorCode.OPERATION_NOT_ATTEMPTED,
        ErrorCode.UNSTABLE_OFFSET_COMMIT,
        ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
    }
)

_OTHER_ITEM_ERRORS: Mapping[int, frozenset[ErrorCode]] = {
    ApiKey.LEAVE_GROUP: frozenset({ErrorCode.FENCED_INSTANCE_ID, ErrorCode.UNKNOWN_MEMBER_ID}),
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: frozenset({ErrorCode.DUPLICATE_RESOURCE, ErrorCode.RESOURCE_NOT_FOUND}),
    # Its results are log directories, which the request does not name.
    ApiKey.DESCRIBE_LOG_DIRS: frozenset(),
    # Its innermost results are the deleted ACLs, which the request does not name.
    ApiKey.DELETE_ACLS: frozenset(),
    # Kafka 4 rejects all updates together.
    ApiKey.UPDATE_FEATURES: frozenset(),
}
"""For the APIs whose results are not topics or partitions, the errors that concern one result."""

_UNREPEATED_ERRORS = frozenset(
    {
        ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
        ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
        ErrorCode.INVALID_FETCH_SESSION_EPOCH,
        ErrorCode.REBOOTSTRAP_REQUIRED,
    }
)
"""The top-level codes were added for these errors, and clients do not expect them in a result."""

_APIS_THAT_NEED_THE_BROKER = frozenset(
    {
        # The Java client ignores a response that lists no brokers.
        ApiKey.METADATA,
        # Without a top-level error the client advances the epoch of its share session, so the broker must too.
        ApiKey.SHARE_ACKNOWLEDGE,
        ApiKey.SHARE_FETCH,
    }
)


def is_item_error(api_key: int, code: ErrorCode) -> bool:
    """Whether the error belongs in the innermost results, such as those of partitions, and nowhere above them."""
    return code in _OTHER_ITEM_ERRORS.get(api_key, _PARTITION_ERRORS)


def is_repeated_per_item(api_key: int, code: ErrorCode) -> bool:
    """Whether a top-level error is also in each result, as in Kafka, for clients that read only the results."""
    return api_key in APIS_THAT_REPEAT_ERRORS and code not in _UNREPEATED_ERRORS


def needs_broker_response(api_key: int, code: ErrorCode) -> bool:
    """Whether the failed items must be merged into the broker's own response, even if every item fails."""
    return api_key in _APIS_THAT_NEED_THE_BROKER and is_item_error(api_key, code)
