"""Tests what the client of a mock broker gets after a change of the leader, and while there is none."""

import pytest
import trio

from kafkaproto.client import AdminClient
from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import (
    DescribeQuorumRequest,
    DescribeQuorumResponse,
    MetadataRequest,
    MetadataResponse,
    RemoveRaftVoterRequest,
    RemoveRaftVoterResponse,
)
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster
from tests.mock.controller.quorums import get_directory_id
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID, Peer

OPTIONS = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0", "register": STALE_4_0}
DESCRIBE_QUORUM = DescribeQuorumRequest(topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData()])])


def get_peer(cluster, node_id):
    return Peer(cluster.cluster.nodes[node_id].controller)


@pytest.mark.parametrize("broker_id", [2, 3])
async def test_voter_change_reaches_the_former_leader_until_describe_quorum_is_forwarded(broker_id):
    async with arunning_cluster(**OPTIONS) as cluster:
        broker = get_peer(cluster, broker_id)
        removal = RemoveRaftVoterRequest(cluster_id=None, voter_id=1, voter_directory_id=get_directory_id(broker, 1))
        await cluster.elect(2)
        for _ in range(2):
            response = await broker.send(RemoveRaftVoterResponse, removal, kind="broker")
            assert response.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER

        described = await broker.send(DescribeQuorumResponse, DESCRIBE_QUORUM, kind="broker")
        assert described.topics[0].partitions[0].leader_id == 2
        assert (await broker.send(RemoveRaftVoterResponse, removal, kind="broker")).error_code == ErrorCode.NONE


async def test_admin_client_gets_a_voter_change_past_a_broker_that_asks_the_former_leader():
    async with arunning_cluster(**OPTIONS) as cluster, AdminClient(bootstrap_servers=cluster.bootstrap_server) as admin:
        cluster.fault("RemoveRaftVoter", elect=2)
        await admin.remove_raft_voter(3, get_directory_id(get_peer(cluster, 1), 3))
        assert cluster.cluster.state.voter_ids == (1, 2)


@pytest.mark.parametrize(("options", "wait_s"), [({}, 30), ({"controller_socket_timeout_ms": 5000}, 5)])
async def test_broker_waits_for_a_paused_leader_before_it_tries_the_next(autojump_clock, options, wait_s):
    async with arunning_cluster(**OPTIONS, **options) as cluster:
        await cluster.pause(1)
        start_time = trio.current_time()
        assert await get_peer(cluster, 3).unregister_controller(STALE_ID, kind="broker") == ErrorCode.NONE
        assert round(trio.current_time() - start_time) == wait_s


async def test_restarted_broker_responds_only_once_there_is_a_leader(autojump_clock):
    async with arunning_cluster(**OPTIONS, topic="orders") as cluster, trio.open_nursery() as nursery:
        for node_id in (1, 2, 3):
            await cluster.kill(node_id)
        await cluster.start(1)

        async def start_later():
            await trio.sleep(20)
            await cluster.start(2)

        nursery.start_soon(start_later)
        start_time = trio.current_time()
        response = await get_peer(cluster, 1).send(MetadataResponse, MetadataRequest(topics=None), 12, kind="broker")
        assert [topic.name for topic in response.topics] == ["orders"]
        assert round(trio.current_time() - start_time) == 20
