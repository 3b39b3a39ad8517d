"""Tests ``kill``, ``stop``, ``pause``, ``resume`` and ``start`` on mock nodes. tests/interop has real brokers."""

import pytest
import trio

from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.sets import SchemaSet
from mockcontroller import running, running_cluster

THREE_NODES = "1=4.4,2=4.4,3=4.4"


def test_the_handle_of_a_single_mock_follows_its_restart():
    with running(node_id=7) as mock:
        first_incarnation_id = mock.registrations[7].incarnation_id
        assert mock.kill(7) == -1
        mock.start(7)
        assert mock.registrations[7].incarnation_id != first_incarnation_id


def test_the_state_follows_the_log_after_the_last_node_is_killed():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4") as cluster:
        cluster.kill(3)
        cluster.elect(2)
        assert cluster.cluster.state.committed.end_offset == cluster.cluster.raft.high_watermark


def test_a_stopped_leader_has_a_successor_on_return_and_stays_registered():
    with running_cluster(nodes=THREE_NODES) as cluster:
        cluster.stop(1)
        assert cluster.active_id in (2, 3)
        assert list(cluster.nodes) == [2, 3]
        assert list(cluster.registrations) == [1, 2, 3]
        cluster.start(1)
        assert list(cluster.nodes) == [2, 3, 1]


def test_a_stopped_combined_node_is_fenced_on_return():
    with running_cluster(nodes=THREE_NODES, broker_listen="127.0.0.1:0", topic="orders:3:3") as cluster:
        cluster.stop(1)
        image = cluster.backend.committed
        assert image.brokers[1].fenced
        assert {partition.leader for partition in image.topics.find("orders").partitions.values()} == {2, 3}


async def test_a_paused_combined_node_is_fenced_until_it_is_resumed(make_mock_cluster):
    cluster = await make_mock_cluster(nodes=THREE_NODES, broker_listen="127.0.0.1:0", broker_session_timeout_ms=20)
    await cluster.pause(2)
    await cluster.wait_for(lambda: cluster.backend.committed.brokers[2].fenced)
    await cluster.resume(2)
    await cluster.wait_for(lambda: not cluster.backend.committed.brokers[2].fenced)


@pytest.mark.parametrize(
    ("calls", "message"),
    [
        (["pause", "pause"], "node 1 is paused"),
        (["pause", "elect"], "cannot elect: node 1 is paused"),
        (["resume"], "cannot resume: node 1 is running"),
        (["pause", "start"], "cannot start: node 1 is paused"),
        (["stop", "stop"], "node 1 is down"),
        (["pause", "kill", "resume"], "node 1 is down"),
        (["pause", "stop", "pause"], "node 1 is down"),
    ],
)
def test_a_node_in_the_wrong_state_is_named(calls, message):
    with running_cluster(nodes=THREE_NODES) as cluster:
        for name in calls[:-1]:
            getattr(cluster, name)(1)
        with pytest.raises(ValueError, match=message):
            getattr(cluster, calls[-1])(1)


async def test_a_stop_does_not_wait_for_a_held_request(make_mock_cluster, mock_clock):
    """The clock stands still, so any wait would hang."""
    cluster = await make_mock_cluster(nodes=THREE_NODES, leaderless_ms=0)
    cluster.fault("ApiVersions", hold=True)
    async with await trio.open_tcp_stream(*cluster.cluster.addresses()[1]) as stream:
        await stream.send_all(SchemaSet.bundled().encode_request(ApiVersionsRequest(), 0))
        while not cluster.received:
            await trio.lowlevel.checkpoint()
        await cluster.stop(1)
        assert await stream.receive_some() == b""


def test_a_cluster_without_running_nodes_shows_its_log_and_cannot_be_forked():
    with running_cluster(nodes=THREE_NODES) as cluster:
        for node_id in (1, 2, 3):
            cluster.stop(node_id)
        assert list(cluster.registrations) == [1, 2, 3]
        assert cluster.records
        with pytest.raises(ValueError, match="all down or paused"):
            cluster.fork()


def test_a_reset_ends_a_pause():
    with running_cluster(nodes=THREE_NODES) as cluster:
        cluster.pause(1)
        cluster.reset()
        assert cluster.resign() in (2, 3)


@pytest.mark.parametrize(("killed", "leader_id"), [("1", 2), ("2", 1), ("2,3", -1), ("1,2", -1)])
def test_a_mock_that_starts_with_dead_voters_has_settled_when_it_is_ready(killed, leader_id):
    with running_cluster(nodes=THREE_NODES, killed=killed) as cluster:
        assert cluster.cluster.ready_facts["node_id"] == leader_id
        assert {node.controller.state.leader_id for node in cluster.cluster.nodes.values()} == {leader_id}


@pytest.mark.parametrize("action", ["kill", "pause"])
def test_a_node_starts_although_the_leader_cannot_commit(action):
    """The fetch timeout outlasts the test, so a start that waited for the leader's commit would hang."""
    nodes = f"{THREE_NODES},4=4.4"
    options = {"voters": "1,2,3", "broker_listen": "127.0.0.1:0", "controller_quorum_fetch_timeout_ms": 3_600_000}
    with running_cluster(nodes=nodes, killed="4", **options) as cluster:
        getattr(cluster, action)(2)
        getattr(cluster, action)(3)
        cluster.start(4)
        assert cluster.active_id == 1
        assert 4 in cluster.nodes


def test_a_call_after_the_end_is_rejected():
    with running(node_id=7) as mock:
        pass
    with pytest.raises(trio.RunFinishedError):
        mock.start(7)
