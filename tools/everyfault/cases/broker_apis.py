"""Groups of APIs that only a particular broker can serve."""

LEADER_APIS = frozenset({
    "Produce", "Fetch", "ListOffsets", "DeleteRecords", "OffsetForLeaderEpoch", "DescribeProducers", "ShareFetch",
    "ShareAcknowledge",
})  # fmt: skip
"""The APIs whose requests a client sends to the leader of a partition."""

GROUP_APIS = frozenset({
    "OffsetCommit", "OffsetFetch", "OffsetDelete", "DescribeGroups", "DeleteGroups", "JoinGroup", "SyncGroup",
    "Heartbeat", "LeaveGroup", "ConsumerGroupHeartbeat", "ConsumerGroupDescribe", "ShareGroupHeartbeat",
    "ShareGroupDescribe", "DescribeShareGroupOffsets", "AlterShareGroupOffsets", "DeleteShareGroupOffsets",
    "StreamsGroupHeartbeat", "StreamsGroupDescribe", "TxnOffsetCommit",
})  # fmt: skip
"""The APIs whose requests a client sends to the coordinator of a group."""

TRANSACTION_APIS = frozenset(
    {"InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "EndTxn", "DescribeTransactions"}
)
"""The APIs whose requests a client sends to the coordinator of a transaction."""

COORDINATOR_APIS = GROUP_APIS | TRANSACTION_APIS
ROUTED_APIS = LEADER_APIS | COORDINATOR_APIS

READ_APIS = frozenset({"Fetch", "ShareFetch"})
"""The APIs with which a consumer gets its records."""

GROUP_HEARTBEAT_APIS = frozenset({"ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat"})
"""The APIs of the groups whose members join and leave by a heartbeat."""
JOIN_APIS = GROUP_HEARTBEAT_APIS | {"JoinGroup"}
CONSUMER_APIS = JOIN_APIS | {"OffsetFetch", "OffsetCommit", "TxnOffsetCommit"}
"""The APIs whose use shows that a consumer keeps its position in a group."""

DELIVERY_APIS = (
    "Produce", "Fetch", "ListOffsets", "OffsetFetch", "OffsetCommit", "InitProducerId", "AddPartitionsToTxn",
    "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn", "ShareFetch", "ShareAcknowledge",
)  # fmt: skip
"""The APIs that carry records, a consumer's position, or the state of a producer or transaction."""

TRANSIENT_ERRORS = {
    **dict.fromkeys(LEADER_APIS, "NOT_LEADER_OR_FOLLOWER"),
    **dict.fromkeys(COORDINATOR_APIS, "NOT_COORDINATOR"),
    "FindCoordinator": "COORDINATOR_NOT_AVAILABLE",
}
"""By API, the error that a broker returns while a leader or coordinator moves."""
