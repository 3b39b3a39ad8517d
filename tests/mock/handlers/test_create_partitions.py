"""The number and the replicas of new partitions.

The expected results are those of a real 4.4.0 controller: docs/dev/kafka-behaviour.md, §12.
Numbers in the calls of ``cluster`` are broker ids. Its topic is "t", and the first replica leads at the start.
"""

import pytest

from kafkaproto.messages import (
    CreatePartitionsRequest,
    CreatePartitionsResponse,
)
from kafkaproto.messages.create_partitions_request import CreatePartitionsAssignment, CreatePartitionsTopic
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.controller.quorums import running_quorum
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller

from .partitions import Cluster, run_cluster
from .topic_requests import build_topic, create_topics


async def create_partitions(cluster, *, count, assignments=(), name="t", validate_only=False):
    """Raise a topic's number of partitions to ``count``, and return the error code."""
    entries = [CreatePartitionsAssignment(broker_ids=replicas) for replicas in assignments]
    topic = CreatePartitionsTopic(name=name, count=count, assignments=entries or None)
    request = CreatePartitionsRequest(topics=[topic], timeout_ms=1000, validate_only=validate_only)
    response = await cluster.peer.send(CreatePartitionsResponse, request, version=3)
    return response.results[0].error_code


async def test_new_topic_gets_the_default_partition_count_and_replication_factor():
    async with running_controller(CLUSTER_OPTIONS, num_partitions=3, default_replication_factor=2) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)

        assert await create_topics(peer, build_topic("t", partitions=-1, replicas=-1)) == [ErrorCode.NONE]

        assert [cluster.partition(index).replicas for index in range(3)] == [[1, 2], [2, 1], [1, 2]]


@pytest.mark.parametrize(
    ("arguments", "expected_error"),
    [
        pytest.param({"count": 1}, ErrorCode.INVALID_PARTITIONS, id="no increase"),
        pytest.param({"count": 2, "name": "u"}, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, id="unknown topic"),
        pytest.param({"count": 3, "assignments": [[1, 2]]}, ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="few assignments"),
        pytest.param({"count": 2, "assignments": [[1]]}, ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="few replicas"),
        pytest.param({"count": 3, "validate_only": True}, ErrorCode.NONE, id="validate only"),
    ],
)
async def test_invalid_or_validate_only_create_partitions_writes_nothing(arguments, expected_error):
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        assert await create_partitions(cluster, **arguments) == expected_error

        assert cluster.take_records() == []


async def test_added_partitions_alternate_their_first_replica():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        assert await create_partitions(cluster, count=3) == ErrorCode.NONE

        assert [fields["replicas"] for _, fields in cluster.take_records()] == [[2, 1], [1, 2]]


@pytest.mark.parametrize(
    ("names", "timeout_ms", "expected_errors"),
    [
        (["a", "a"], 1000, [ErrorCode.INVALID_REQUEST]),
        (["a", "a", "b"], 1000, [ErrorCode.NOT_CONTROLLER] * 3),
        (["b"], 0, [ErrorCode.REQUEST_TIMED_OUT]),
    ],
)
async def test_follower_checks_duplicates_and_the_timeout_before_leadership(names, timeout_ms, expected_errors):
    topics = [CreatePartitionsTopic(name=name, count=2) for name in names]
    request = CreatePartitionsRequest(topics=topics, timeout_ms=timeout_ms)
    async with running_quorum("1=4.4,2=4.4") as quorum:
        response = await quorum[2].send(CreatePartitionsResponse, request, version=3)

    assert [result.error_code for result in response.results] == expected_errors
