"""Committing, fetching and deleting a group's offsets at a mock broker.

``combined_node`` is the only broker and controller. It has the topic "orders", with two partitions.
"""

import pytest

from kafkaproto.common.constants import AclOperation
from kafkaproto.protocol.error_codes import ErrorCode

GROUP = "billing"
OFFSET = 42
NO_OFFSET = -1
MAX_METADATA_LENGTH = 4096
"""Kafka's default offset.metadata.max.bytes."""
BOTH_PARTITIONS = [{"name": "orders", "partition_indexes": [0, 1]}]


async def commit(node, *, metadata="", generation=-1):
    """Commit an offset for orders-0, and return the error code."""
    partition = {"partition_index": 0, "committed_offset": OFFSET, "committed_metadata": metadata}
    topics = [{"name": "orders", "partitions": [partition]}]
    response = await node.send(
        "OffsetCommit", version=8, group_id=GROUP, generation_id_or_member_epoch=generation, topics=topics
    )
    return response.topics[0].partitions[0].error_code


async def fetch(node, *, topics, version=8):
    """Return the group's result in a version that batches groups. ``None`` selects all topics."""
    response = await node.send("OffsetFetch", version=version, groups=[{"group_id": GROUP, "topics": topics}])
    (group,) = response.groups
    return group


def list_offsets(group):
    (topic,) = group.topics
    return [partition.committed_offset for partition in topic.partitions]


async def delete_offsets(node, *, indexes):
    partitions = [{"partition_index": index} for index in indexes]
    return await node.send(
        "OffsetDelete", version=0, group_id=GROUP, topics=[{"name": "orders", "partitions": partitions}]
    )


async def test_fetch_returns_the_committed_offset_and_metadata(combined_node):
    await commit(combined_node, metadata="note")

    group = await fetch(combined_node, topics=BOTH_PARTITIONS)

    assert list_offsets(group) == [OFFSET, NO_OFFSET]
    assert group.topics[0].partitions[0].metadata == "note"


async def test_fetch_of_all_topics_lists_only_committed_partitions(combined_node):
    await commit(combined_node)

    assert list_offsets(await fetch(combined_node, topics=None)) == [OFFSET]


async def test_unknown_topic_has_no_offset_and_no_error(combined_node):
    group = await fetch(combined_node, topics=[{"name": "missing", "partition_indexes": [0]}])

    assert list_offsets(group) == [NO_OFFSET]
    assert group.topics[0].partitions[0].error_code == ErrorCode.NONE


async def test_version_10_identifies_topics_by_id(combined_node):
    topic_id = combined_node.state.committed.topics.id_of("orders")
    topic = {"topic_id": topic_id, "partitions": [{"partition_index": 0, "committed_offset": OFFSET}]}
    await combined_node.send("OffsetCommit", version=10, group_id=GROUP, topics=[topic])

    group = await fetch(combined_node, topics=[{"topic_id": topic_id, "partition_indexes": [0]}], version=10)

    assert list_offsets(group) == [OFFSET]


@pytest.mark.parametrize(
    ("length", "code"),
    [(MAX_METADATA_LENGTH, ErrorCode.NONE), (MAX_METADATA_LENGTH + 1, ErrorCode.OFFSET_METADATA_TOO_LARGE)],
)
async def test_metadata_length_is_limited(combined_node, length, code):
    assert await commit(combined_node, metadata="x" * length) == code


async def test_commit_with_generation_0_is_rejected(combined_node):
    """The group has no members, so only a commit without a generation (-1) is valid."""
    assert await commit(combined_node, generation=0) == ErrorCode.ILLEGAL_GENERATION


async def test_fetch_of_all_topics_silently_omits_denied_topics(combined_node, list_denials):
    await commit(combined_node)
    combined_node.permit_only((AclOperation.DESCRIBE, GROUP))

    group = await fetch(combined_node, topics=None)

    assert group.topics == []
    assert list_denials() == []


async def test_version_1_reports_a_denied_group_in_each_partition(combined_node):
    combined_node.permit_only()  # Denies every operation.

    response = await combined_node.send("OffsetFetch", version=1, group_id=GROUP, topics=BOTH_PARTITIONS)

    assert {partition.error_code for partition in response.topics[0].partitions} == {
        ErrorCode.GROUP_AUTHORIZATION_FAILED
    }


async def test_version_2_reports_a_denied_group_only_at_the_top(combined_node):
    combined_node.permit_only()  # Denies every operation.

    response = await combined_node.send("OffsetFetch", version=2, group_id=GROUP, topics=BOTH_PARTITIONS)

    assert response.error_code == ErrorCode.GROUP_AUTHORIZATION_FAILED
    assert response.topics == []


async def test_delete_removes_the_offsets_of_existing_partitions(combined_node):
    await commit(combined_node)

    response = await delete_offsets(combined_node, indexes=[0, 9])

    assert [partition.error_code for partition in response.topics[0].partitions] == [
        ErrorCode.NONE,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]
    group = await fetch(combined_node, topics=None)
    assert group.topics == []


async def test_delete_rejects_an_unknown_group(combined_node):
    response = await delete_offsets(combined_node, indexes=[0])

    assert response.error_code == ErrorCode.GROUP_ID_NOT_FOUND
