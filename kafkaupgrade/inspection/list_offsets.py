"""Asks the leader of partitions for one special offset of each, as a consumer would."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from kafkaproto.client.connection import Connection
from kafkaproto.messages import ListOffsetsRequest, ListOffsetsResponse
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic

CONSUMER_ID = -1
"""The replica id of a client."""
LATEST = -1
MAX_TIMESTAMP = -3


async def list_offsets(
    connection: Connection, indexes_by_topic: Mapping[str, Iterable[int]], timestamp: int, deadline: float
) -> ListOffsetsResponse:
    """Request the offset that ``timestamp`` selects in each of these partitions. Raises ``ClientError``."""
    topics = []
    for name, indexes in indexes_by_topic.items():
        partitions = [ListOffsetsPartition(partition_index=index, timestamp=timestamp) for index in indexes]
        topics.append(ListOffsetsTopic(name=name, partitions=partitions))
    request = ListOffsetsRequest(replica_id=CONSUMER_ID, topics=topics)
    return await connection.request(request, ListOffsetsResponse, deadline)
