"""The versions that a broker advertises and forwards under another controller: docs/dev/kafka-behaviour.md."""

import pytest
import trio
import trio.testing

from kafkaproto.messages import ApiVersionsRequest, ApiVersionsResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import RELEASES
from mockcontroller import running_cluster
from tests.mock.controller.quorums import running_quorum
from tests.mock.handlers.partitions import Cluster
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller
from tests.support.mocks.requests import build_request, send

ELECTION_WAIT_S = 5


async def read_ranges(peer):
    response = await peer.send(ApiVersionsResponse, ApiVersionsRequest(), kind="broker")
    return {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}


async def test_advertised_versions_follow_the_leader(autojump_clock):
    async with running_quorum("1=4.0/vanilla,2=4.4/vanilla,3=4.4/vanilla", metadata_version="4.0") as quorum:
        under_4_0 = await read_ranges(quorum[3])
        await quorum.kill(1)
        without_leader = await read_ranges(quorum[3])
        await trio.sleep(ELECTION_WAIT_S)
        under_4_4 = await read_ranges(quorum[3])

    assert without_leader == under_4_4
    assert {key: under_4_0.get(key) for key in under_4_4 if under_4_0.get(key) != under_4_4[key]} == {
        ApiKey.ALTER_PARTITION_REASSIGNMENTS: (0, 0),
        ApiKey.ADD_RAFT_VOTER: (0, 0),
        ApiKey.UNREGISTER_CONTROLLER: None,
    }


@pytest.mark.parametrize("release", RELEASES)
async def test_controller_of_the_same_release_hides_no_api(release):
    async with running_controller(release=release) as peer:
        assert list(await read_ranges(peer)) == list(peer.controller.gates["broker"])


async def test_patched_controller_keeps_its_api_advertised():
    async with running_quorum("1=4.0/patched,2=4.4/vanilla", metadata_version="4.0") as quorum:
        assert ApiKey.UNREGISTER_CONTROLLER in await read_ranges(quorum[2])


@pytest.mark.parametrize(("limit", "expected"), [("3-5", (4, 5)), ("2-3", None), ("none", None)])
async def test_version_limits_of_both_nodes_apply(limit, expected):
    async with running_quorum(f"1=4.4/api-versions=CreateTopics={limit},2=4.4/api-versions=CreateTopics=4-7") as quorum:
        assert (await read_ranges(quorum[2])).get(ApiKey.CREATE_TOPICS) == expected


@pytest.mark.parametrize("limit", ["2-4", "none"])
@pytest.mark.parametrize("node_id", [1, 2])
async def test_automatic_topic_creation_works_under_a_version_limit(autojump_clock, node_id, limit):
    async with running_quorum(f"1=4.4/api-versions=CreateTopics={limit},2=4.4", **CLUSTER_OPTIONS) as quorum:
        await Cluster(quorum[1]).start(7)
        await quorum[node_id].reply(build_request("Metadata", topics=[{"name": "t"}]), version=9, kind="broker")
        await trio.testing.wait_all_tasks_blocked()
        assert quorum[2].controller.state.committed.topics.id_of("t") is not None


def test_version_that_the_leader_lacks_closes_the_connection():
    with running_cluster(nodes="1=4.0,2=4.4", metadata_version="4.0", broker_listen="127.0.0.1:0") as cluster:
        broker = cluster.bootstrap_server.split(",")[1]
        assert send(broker, "AlterPartitionReassignments", version=0).error_code == ErrorCode.NONE
        with pytest.raises(ConnectionError):
            send(broker, "AlterPartitionReassignments", version=1)

        cluster.fault("AlterPartitionReassignments", throttle_time_ms=1)
        with pytest.raises(ConnectionError):
            send(broker, "AlterPartitionReassignments", version=1)

        cluster.elect(2)
        assert send(broker, "AlterPartitionReassignments", version=1).error_code == ErrorCode.NONE
