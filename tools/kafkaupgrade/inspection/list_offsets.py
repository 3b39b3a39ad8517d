"""Asks a broker for one offset of each of its partitions."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from kafkaproto.client.connection import Connection
from kafkaproto.messages import ListOffsetsRequest, ListOffsetsResponse
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic

CONSUMER_ID = -1
"""The replica id of a client, to which only the leader responds."""
LATEST = -1
EARLIEST = -2
MAX_TIMESTAMP = -3


async def list_offsets(
    connection: Connection,
    indexes_by_topic: Mapping[str, Iterable[int]],
    timestamp: int | Mapping[str, int],
    deadline: float,
    *,
    replica_id: int = CONSUMER_ID,
) -> ListOffsetsResponse:
    """Request the offset that ``timestamp`` selects, which may differ by topic. Raises ``ClientError``."""
    topics = []
    for name, indexes in indexes_by_topic.items():
        selector = timestamp if isinstance(timestamp, int) else timestamp[name]
        partitions = [ListOffsetsPartition(partition_index=index, timestamp=selector) for index in indexes]
        topics.append(ListOffsetsTopic(name=name, partitions=partitions))
    request = ListOffsetsRequest(replica_id=replica_id, topics=topics)
    return await connection.read(request, ListOffsetsResponse, deadline)
