"""DescribeQuorum reports the leader, the voters and their progress.

The expected responses are those of real controllers: docs/dev/kafka-behaviour.md, §3 and §4.
"""

import pytest

from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import (
    DescribeQuorumRequest,
    DescribeQuorumResponse,
)
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import HOST, NOW_S, PORT, running_controller

LEADER_ID = 3000
"""The default id of the controller under test."""
OTHER_VOTER_ID = 3001
METADATA_PARTITION = TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=0)])
WITH_ABSENT_VOTER = {"voters": [LEADER_ID, OTHER_VOTER_ID], "register": ["3001=4.4@there.example:9095"]}


def deny_everything(principal, operation):
    return False


async def describe_quorum(peer, *, version=2, topics=(METADATA_PARTITION,)):
    return await peer.send(DescribeQuorumResponse, DescribeQuorumRequest(topics=list(topics)), version)


async def test_describe_quorum_reports_the_leader_and_its_high_watermark():
    async with running_controller(WITH_ABSENT_VOTER) as peer:
        response = await describe_quorum(peer)

    partition = response.topics[0].partitions[0]
    assert response.error_code == ErrorCode.NONE
    assert response.error_message == ""
    assert partition.error_code == ErrorCode.NONE
    assert partition.error_message == ""
    assert partition.observers == []
    assert partition.leader_id == LEADER_ID
    assert partition.leader_epoch == 1
    assert partition.high_watermark == len(peer.records)
    # These are the bootstrap records and the two registrations.
    assert len(peer.records) == 14


async def test_describe_quorum_reports_no_fetch_of_a_static_voter_without_a_registration():
    async with running_controller({**WITH_ABSENT_VOTER, "quorum": "static", "voters": [3000, 3001, 3002]}) as peer:
        response = await describe_quorum(peer)

    has_fetched = [voter.last_fetch_timestamp >= 0 for voter in response.topics[0].partitions[0].current_voters]
    assert has_fetched == [True, True, False]


async def test_describe_quorum_reports_a_simulated_voter_as_fetching_and_caught_up():
    async with running_controller(WITH_ABSENT_VOTER) as peer:
        response = await describe_quorum(peer)

    leader, absent_voter = response.topics[0].partitions[0].current_voters
    now_ms = int(NOW_S * 1000)
    assert leader.replica_id == LEADER_ID
    assert leader.log_end_offset == len(peer.records)
    assert leader.last_fetch_timestamp == now_ms
    assert leader.last_caught_up_timestamp == now_ms
    assert absent_voter.replica_id == 3001
    assert absent_voter.log_end_offset == len(peer.records)
    assert absent_voter.last_fetch_timestamp == now_ms
    assert absent_voter.last_caught_up_timestamp == now_ms
    assert leader.replica_directory_id != absent_voter.replica_directory_id


@pytest.mark.parametrize(
    ("version", "expected_endpoints"),
    [(0, []), (1, []), (2, [(LEADER_ID, "CONTROLLER", HOST, PORT), (3001, "CONTROLLER", "there.example", 9095)])],
)
async def test_describe_quorum_has_the_voters_endpoints_from_version_2_on(version, expected_endpoints):
    async with running_controller(WITH_ABSENT_VOTER) as peer:
        response = await describe_quorum(peer, version=version)

    endpoints = []
    for node in response.nodes:
        (listener,) = node.listeners
        endpoints.append((node.node_id, listener.name, listener.host, listener.port))
    assert endpoints == expected_endpoints


async def test_voters_of_a_static_quorum_have_no_directory_ids():
    async with running_controller(quorum="static", voters=[LEADER_ID, OTHER_VOTER_ID, 3002]) as peer:
        response = await describe_quorum(peer)

    voters = response.topics[0].partitions[0].current_voters
    assert [voter.replica_id for voter in voters] == [LEADER_ID, OTHER_VOTER_ID, 3002]
    assert {voter.replica_directory_id for voter in voters} == {ZERO_UUID}


@pytest.mark.parametrize(
    "topics",
    [
        pytest.param([TopicData(topic_name="foo", partitions=[PartitionData()])], id="another topic"),
        pytest.param(
            [TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=1)])],
            id="another partition",
        ),
        pytest.param([METADATA_PARTITION, METADATA_PARTITION], id="twice"),
    ],
)
async def test_describe_quorum_accepts_only_exactly_the_metadata_partition(topics):
    async with running_controller() as peer:
        response = await describe_quorum(peer, topics=topics)

    assert response.error_code == ErrorCode.NONE
    assert response.nodes == []
    for requested, result in zip(topics, response.topics, strict=True):
        (partition,) = result.partitions
        assert result.topic_name == requested.topic_name
        assert partition.partition_index == requested.partitions[0].partition_index
        assert partition.error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def test_follower_rejects_describe_quorum_with_a_partition_error():
    async with running_controller() as peer:
        peer.controller.resign(OTHER_VOTER_ID)

        response = await describe_quorum(peer)

    assert response.error_code == ErrorCode.NONE
    assert response.topics[0].partitions[0].error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_describe_quorum_without_permission_fails_as_a_whole():
    async with running_controller(authorizer=deny_everything) as peer:
        response = await describe_quorum(peer)

    assert response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    assert response.topics == []
    assert response.nodes == []
