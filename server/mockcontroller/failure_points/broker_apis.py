"""Groups of APIs that only a particular broker can serve."""

LEADER_APIS = frozenset(
    {"Produce", "Fetch", "ListOffsets", "DeleteRecords", "OffsetForLeaderEpoch", "DescribeProducers"}
)
"""A client sends these to the leader of a partition."""
