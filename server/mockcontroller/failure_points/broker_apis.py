"""Groups of APIs that only a particular broker can serve."""

LEADER_APIS = frozenset(
    {"Produce", "Fetch", "ListOffsets", "DeleteRecords", "OffsetForLeaderEpoch", "DescribeProducers"}
)
"""A client sends these to the leader of a partition."""

COORDINATOR_APIS = frozenset({
    "OffsetCommit", "OffsetFetch", "OffsetDelete", "DescribeGroups", "DeleteGroups", "JoinGroup", "SyncGroup",
    "Heartbeat", "LeaveGroup", "ConsumerGroupHeartbeat", "ConsumerGroupDescribe", "ShareGroupHeartbeat",
    "ShareGroupDescribe", "DescribeShareGroupOffsets", "AlterShareGroupOffsets", "DeleteShareGroupOffsets",
    "StreamsGroupHeartbeat", "StreamsGroupDescribe", "InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn",
    "TxnOffsetCommit", "EndTxn", "DescribeTransactions",
})  # fmt: skip
"""A client sends these to the coordinator of a group or transaction."""

TRANSIENT_ERRORS = {
    **dict.fromkeys(LEADER_APIS, "NOT_LEADER_OR_FOLLOWER"),
    **dict.fromkeys(COORDINATOR_APIS, "NOT_COORDINATOR"),
    "FindCoordinator": "COORDINATOR_NOT_AVAILABLE",
}
"""By API, the error that a broker returns while a leader or coordinator moves."""
