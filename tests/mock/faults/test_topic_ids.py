"""A fault may name a topic that its requests identify only by id."""

import pytest

from kafkaproto import messages
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.faults.json_requests import run_two_brokers
from tests.mock.faults.raw_exchange import CODEC, exchange

OK = ErrorCode.NONE.value
NOT_LEADER = ErrorCode.NOT_LEADER_OR_FOLLOWER.value


@pytest.fixture
async def cluster():
    """The nodes 3000 and 3001, with the topics a (3 partitions) and b (1). Requests go to node 3000."""
    async with run_two_brokers() as running_cluster:
        yield running_cluster


@pytest.mark.parametrize(
    ("fault", "codes"),
    [
        ({"item": "a", "error": NOT_LEADER}, {"a": [NOT_LEADER, NOT_LEADER], "b": [OK]}),
        (
            {"item": {"topic": "a", "partitions": [{"partition": 1}]}, "error": NOT_LEADER},
            {"a": [OK, NOT_LEADER], "b": [OK]},
        ),
        (
            {"edit": {"responses": {"where": {"topic": "b"}, "partitions": {"errorCode": NOT_LEADER}}}},
            {"a": [OK, OK], "b": [NOT_LEADER]},
        ),
        ({"where": {"topics": [{"topic": "b"}]}, "delay": 0.001}, {"a": [OK, OK], "b": [OK]}),
    ],
    ids=["topic item", "partition item", "edit", "request pattern"],
)
async def test_the_name_of_a_topic_matches_its_id(cluster, fault, codes):
    """Fetch version 13 has only topic ids. ``codes`` has the expected error of each fetched partition."""
    names = dict(cluster.cluster.state.committed.topics)
    topics = []
    for topic_id, name in names.items():
        partitions = [FetchPartition(partition=index) for index in range(len(codes[name]))]
        topics.append(FetchTopic(topic_id=topic_id, partitions=partitions))
    cluster.fault("Fetch", **fault)

    frame = await exchange(cluster, messages.FetchRequest(topics=topics), version=13)

    actual_codes = {}
    for topic in CODEC.decode_response(frame, ApiKey.FETCH, version=13).body.responses:
        actual_codes[names[topic.topic_id]] = [partition.error_code for partition in topic.partitions]
    assert actual_codes == codes
