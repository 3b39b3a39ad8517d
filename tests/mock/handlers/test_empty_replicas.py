"""Offsets, log directories and producers of a mock broker's replicas, which hold no records."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.replicas import LOG_DIR, NO_EPOCH
from tests.mock.handlers.combined_node import NODE_ID, OTHER_NODE_ID, CombinedNode

# The partitions of the topic "orders", by the role that the broker has in them.
LED = 0
FOLLOWED = 1
REMOTE = 2

# The special timestamps and replica ids of ListOffsets.
LATEST = -1
EARLIEST = -2
MAX_TIMESTAMP = -3
CONSUMER = -1
DEBUGGER = -2


@pytest.fixture
async def broker(make_mock_cluster):
    third_id = 3002
    cluster = await make_mock_cluster(
        nodes=f"{NODE_ID}=4.4,{OTHER_NODE_ID}=4.4,{third_id}=4.4", broker_listen="127.0.0.1:0"
    )
    node = CombinedNode(cluster)
    await node.create_topic(
        "orders", replicas=[[NODE_ID, OTHER_NODE_ID], [OTHER_NODE_ID, NODE_ID], [OTHER_NODE_ID, third_id]]
    )
    return node


async def list_offset(broker, *indexes, timestamp=LATEST, replica_id=CONSUMER, version=4):
    partitions = [{"partition_index": index, "timestamp": timestamp} for index in indexes]
    response = await broker.send(
        "ListOffsets", version=version, replica_id=replica_id, topics=[{"name": "orders", "partitions": partitions}]
    )
    (result,) = response.topics[0].partitions
    return result


async def delete_records(broker, topic):
    response = await broker.send(
        "DeleteRecords", version=2, topics=[{"name": topic, "partitions": [{"partition_index": 0}]}]
    )
    return response.topics[0].partitions[0]


async def describe_producers(broker, topic, index):
    response = await broker.send("DescribeProducers", version=0, topics=[{"name": topic, "partition_indexes": [index]}])
    return response.topics[0].partitions[0]


async def test_follower_rejects_a_consumers_offset_query(broker):
    result = await list_offset(broker, FOLLOWED)

    assert result.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


@pytest.mark.parametrize(
    ("index", "timestamp", "epoch"), [(LED, EARLIEST, 0), (FOLLOWED, LATEST, 0), (FOLLOWED, EARLIEST, NO_EPOCH)]
)
async def test_only_the_leader_knows_the_epoch_of_the_earliest_offset(broker, index, timestamp, epoch):
    result = await list_offset(broker, index, timestamp=timestamp, replica_id=DEBUGGER)

    assert result.offset == 0
    assert result.leader_epoch == epoch


@pytest.mark.parametrize(
    ("timestamp", "version", "code"),
    [(0, 6, ErrorCode.NONE), (MAX_TIMESTAMP, 6, ErrorCode.UNSUPPORTED_VERSION), (MAX_TIMESTAMP, 7, ErrorCode.NONE)],
)
async def test_special_timestamp_needs_its_version(broker, timestamp, version, code):
    result = await list_offset(broker, LED, timestamp=timestamp, version=version)

    assert result.error_code == code


async def test_duplicate_partition_in_an_offset_query_is_rejected(broker):
    result = await list_offset(broker, LED, LED)

    assert result.error_code == ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize(
    ("topics", "indexes"),
    [
        (None, [LED, FOLLOWED]),
        (
            [{"topic": "orders", "partitions": [FOLLOWED, REMOTE, 9]}, {"topic": "missing", "partitions": [0]}],
            [FOLLOWED],
        ),
    ],
    ids=["all", "selected"],
)
async def test_log_directory_lists_the_local_replicas(broker, topics, indexes):
    response = await broker.send("DescribeLogDirs", version=4, topics=topics)

    (topic,) = response.results[0].topics
    assert [partition.partition_index for partition in topic.partitions] == indexes


async def test_only_a_local_replica_can_move_to_the_log_directory(broker):
    topics = [{"name": "orders", "partitions": [FOLLOWED, REMOTE]}, {"name": "no-partitions", "partitions": []}]

    response = await broker.send("AlterReplicaLogDirs", version=2, dirs=[{"path": LOG_DIR, "topics": topics}])

    (topic,) = response.results
    assert [partition.error_code for partition in topic.partitions] == [ErrorCode.NONE, ErrorCode.REPLICA_NOT_AVAILABLE]


async def test_deleting_records_leaves_the_low_watermark_at_0(broker):
    result = await delete_records(broker, "orders")

    assert result.low_watermark == 0


@pytest.mark.parametrize(
    ("topic", "code"),
    [("compacted", ErrorCode.POLICY_VIOLATION), ("__consumer_offsets", ErrorCode.INVALID_TOPIC_EXCEPTION)],
)
async def test_records_of_a_compacted_or_internal_topic_cannot_be_deleted(broker, topic, code):
    await broker.create_topic(topic, replicas=[[NODE_ID]], configs=[{"name": "cleanup.policy", "value": "compact"}])

    result = await delete_records(broker, topic)

    assert result.error_code == code


async def test_follower_reports_no_producers(broker):
    result = await describe_producers(broker, "orders", FOLLOWED)

    assert result.error_code == ErrorCode.NONE
    assert result.error_message is None
    assert result.active_producers == []


async def test_producer_query_rejects_an_invalid_topic_name(broker):
    result = await describe_producers(broker, "not valid", index=0)

    assert result.error_code == ErrorCode.INVALID_TOPIC_EXCEPTION
