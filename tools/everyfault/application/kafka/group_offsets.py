"""Reads and sets the offsets of an application's groups."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from kafkaproto.messages import OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse
from kafkaproto.messages.offset_commit_request import OffsetCommitRequestPartition, OffsetCommitRequestTopic
from kafkaproto.messages.offset_fetch_request import OffsetFetchRequestGroup
from kafkaproto.protocol.error_codes import ErrorCode

if TYPE_CHECKING:
    from everyfault.application.kafka.direct_client import DirectClient
    from everyfault.application.model.entries import Partition


async def read_committed_offsets(
    client: DirectClient, groups: Collection[str], *, waits: bool = True
) -> dict[Partition, int]:
    """Return the committed offset of each partition. If several of the groups have one, the lowest is returned.

    With ``waits``, this first waits for the end of any open transaction that has pending offsets.
    """
    offsets: dict[Partition, int] = {}
    for group in groups:
        coordinator_id = await client.cluster.leadership.find_coordinator(group=group)
        request = OffsetFetchRequest(
            groups=[OffsetFetchRequestGroup(group_id=group, topics=None)], require_stable=waits
        )
        response = await client.request(coordinator_id, request, OffsetFetchResponse, [ErrorCode.GROUP_ID_NOT_FOUND])
        for topic in response.groups[0].topics:
            name = topic.name or client.image.topics.get(topic.topic_id, "")
            for result in topic.partitions:
                partition = (name, result.partition_index)
                offsets[partition] = min(result.committed_offset, offsets.get(partition, result.committed_offset))
    return offsets


async def commit_start_offsets(client: DirectClient, group: str, topic_name: str) -> None:
    """Commit offset 0 of each partition for a group without members."""
    topic = client.get_topic(topic_name)
    partitions = [OffsetCommitRequestPartition(partition_index=index, committed_offset=0) for index in topic.partitions]
    topics = [OffsetCommitRequestTopic(name=topic.name, topic_id=topic.topic_id, partitions=partitions)]
    coordinator_id = await client.cluster.leadership.find_coordinator(group=group)
    await client.request(coordinator_id, OffsetCommitRequest(group_id=group, topics=topics), OffsetCommitResponse)
