"""The writes that have items, such as topics or ACLs, and the permanent error that ``item-error`` gives one item."""

from typing import NamedTuple

ITEM_ERROR = "item-error"
"""The name of a fault that rejects one item of a write with the error that `ITEM_WRITES` has for its API."""


class ItemWrite(NamedTuple):
    """How Kafka can reject one item of a write."""

    error: str
    """An error that clients do not retry."""
    is_per_partition: bool = False
    """Whether an item is a partition of a topic. Otherwise it is an element of an array of the request."""
    is_atomic: bool = False
    """Whether Kafka rejects the whole request because of one item."""


ITEM_WRITES = {
    "CreateTopics": ItemWrite("TOPIC_AUTHORIZATION_FAILED"),
    "DeleteTopics": ItemWrite("TOPIC_AUTHORIZATION_FAILED"),
    "CreatePartitions": ItemWrite("TOPIC_AUTHORIZATION_FAILED"),
    "AlterPartitionReassignments": ItemWrite("INVALID_REPLICA_ASSIGNMENT", is_per_partition=True),
    # The errors that are specific to an election are retriable.
    "ElectLeaders": ItemWrite("UNKNOWN_SERVER_ERROR", is_per_partition=True),
    "AlterReplicaLogDirs": ItemWrite("LOG_DIR_NOT_FOUND"),
    "DeleteRecords": ItemWrite("OFFSET_OUT_OF_RANGE", is_per_partition=True),
    "AlterConfigs": ItemWrite("POLICY_VIOLATION"),
    "IncrementalAlterConfigs": ItemWrite("POLICY_VIOLATION"),
    "CreateAcls": ItemWrite("INVALID_REQUEST"),
    "DeleteAcls": ItemWrite("INVALID_REQUEST"),
    "AlterClientQuotas": ItemWrite("INVALID_REQUEST"),
    "AlterUserScramCredentials": ItemWrite("UNACCEPTABLE_CREDENTIAL"),
    "UpdateFeatures": ItemWrite("INVALID_UPDATE_VERSION", is_atomic=True),
    "OffsetCommit": ItemWrite("OFFSET_METADATA_TOO_LARGE", is_per_partition=True),
    "OffsetDelete": ItemWrite("GROUP_SUBSCRIBED_TO_TOPIC"),
    "DeleteGroups": ItemWrite("GROUP_AUTHORIZATION_FAILED"),
}
