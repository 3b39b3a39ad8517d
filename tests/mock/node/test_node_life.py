"""Tests that the actions on a node take turns, and that none waits for a quorum which cannot commit."""

from functools import partial

import pytest
import trio
import trio.testing

from kafkaproto.messages import DescribeClusterRequest
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster
from mockcontroller.control.clusters import Clusters
from mockcontroller.node.cluster import ClusterStateError
from mockcontroller.node.node_life import TRANSITIONS, NodeStatus
from mockcontroller.node.plan import Plan
from tests.support.mocks.blocking_client import Client

OPTIONS = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0", "register": "9990=4.0"}
HANG_TIMEOUT_S = 20
"""It is below the time after which the mock gives up on a quorum."""


@pytest.fixture
async def cluster(make_mock_cluster):
    return await make_mock_cluster(**OPTIONS)


async def call(node, function):
    """Call a function with a blocking client of the node's controller listener."""

    def connect_and_call():
        with Client(node.port) as client:
            return function(client)

    return await trio.to_thread.run_sync(connect_and_call)


async def start_held_write(cluster, nursery):
    """Return once the leader holds the commit of an unregistration. The returned list then gets its error code."""
    error_codes = []

    async def write():
        error_codes.append(await call(cluster.active, lambda client: client.unregister_controller(9990)))

    nursery.start_soon(write)
    await cluster.cluster.committer_of(cluster.active_id).held()
    return error_codes


async def overlap(first, second, turns):
    """Begin the second action that many turns of the event loop after the first. Either may be rejected."""

    async def attempt(action):
        try:
            await action()
        except ClusterStateError as error:
            rejections.append(str(error))

    rejections = []
    with trio.fail_after(HANG_TIMEOUT_S):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(attempt, first)
            for _ in range(turns):
                await trio.lowlevel.checkpoint()
            await attempt(second)
    return rejections


def test_each_state_can_be_reached_and_left():
    targets = {status: set(actions.values()) - {status} for status, actions in TRANSITIONS.items()}
    assert all(targets[status] for status in NodeStatus)
    assert set().union(*targets.values()) == set(NodeStatus)


@pytest.mark.parametrize("action", [("elect", 2), ("resign",), ("stop", 1)])
async def test_failover_during_a_held_write_returns_and_fails_that_write(cluster, action):
    name, *arguments = action
    cluster.hold_commits()
    with trio.fail_after(HANG_TIMEOUT_S):
        async with trio.open_nursery() as nursery:

            async def write():
                try:
                    outcomes.append(await call(cluster.active, lambda client: client.unregister_controller(9990)))
                except ConnectionError:
                    outcomes.append("closed")

            outcomes = []
            nursery.start_soon(write)
            await cluster.cluster.committer_of(1).held()
            await getattr(cluster, name)(*arguments)
            assert cluster.active_id == 2

        assert outcomes[0] in ({"closed", ErrorCode.NOT_CONTROLLER} if name == "stop" else {ErrorCode.NOT_CONTROLLER})
        cluster.release_commits()
        assert await call(cluster.active, lambda client: client.unregister_controller(9990)) == ErrorCode.NONE


@pytest.mark.parametrize("by_fault", [False, True])
async def test_node_serves_while_commits_are_held_and_registers_after_their_release(cluster, by_fault):
    first_incarnation_id = cluster.registrations[3].incarnation_id
    await cluster.kill(3)
    release = cluster.fault("UnregisterController", commit="hold").release if by_fault else cluster.release_commits
    if not by_fault:
        cluster.hold_commits()

    with trio.fail_after(HANG_TIMEOUT_S):
        async with trio.open_nursery() as nursery:
            error_codes = await start_held_write(cluster, nursery)
            await cluster.start(3)
            request = DescribeClusterRequest(endpoint_type=2)
            assert (await call(cluster.nodes[3], lambda client: client.send(request, 1))).controller_id == 1
            assert cluster.registrations[3].incarnation_id == first_incarnation_id
            release()
        await cluster.wait_for(lambda: cluster.registrations[3].incarnation_id != first_incarnation_id)
    assert error_codes == [ErrorCode.NONE]


@pytest.mark.extended
@pytest.mark.parametrize("second", ["kill", "stop", "pause"])
@pytest.mark.parametrize("first", ["start", "elect", "reset"])
async def test_action_during_another_on_the_same_node_takes_its_turn(first, second):
    for turns in (3, 6, 10, 15, 25):
        async with arunning_cluster(**OPTIONS) as cluster:
            if first == "start":
                await cluster.kill(2)
            first_action = cluster.reset if first == "reset" else partial(getattr(cluster, first), 2)

            rejections = await overlap(first_action, partial(getattr(cluster, second), 2), turns)

            if first == "reset" and 2 in cluster.nodes and not cluster.cluster.raft.pauses:
                # The reset was still waiting for the turns of other nodes, and came second.
                continue
            assert rejections == []
            assert cluster.cluster.raft.dead == {2}
            assert (2 in cluster.nodes) == (second == "pause")


async def test_broker_of_a_stopped_leader_is_fenced_before_the_handover(make_mock_cluster):
    cluster = await make_mock_cluster(**OPTIONS, topic="orders:3:3", leaderless_ms=3_600_000)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(cluster.stop, 1)
        await cluster.wait_for(lambda: cluster.active_id == -1)
        image = cluster.cluster.state.committed
        assert image.brokers[1].fenced
        assert {partition.leader for partition in image.topics.find("orders").partitions.values()} == {2, 3}
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("action", [("kill", 2), ("reset",)])
async def test_stop_that_waits_for_a_long_handover_holds_up_no_other_action(make_mock_cluster, action):
    name, *arguments = action
    cluster = await make_mock_cluster(**OPTIONS | {"nodes": "1=4.4,2=4.4,3=4.4,4=4.4,5=4.4"}, leaderless_ms=3_600_000)
    with trio.fail_after(HANG_TIMEOUT_S):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(cluster.stop, 1)
            await cluster.wait_for(lambda: cluster.active_id == -1)
            nursery.start_soon(cluster.stop, 2)
            await trio.testing.wait_all_tasks_blocked()
            assert 2 in cluster.nodes

            await getattr(cluster, name)(*arguments)

            assert (1 in cluster.nodes, cluster.active_id) == ((True, 1) if name == "reset" else (False, -1))
            nursery.cancel_scope.cancel()


async def test_node_that_waits_for_a_paused_leader_holds_up_no_other(cluster):
    await cluster.kill(3)
    for turns in range(12):
        assert await overlap(lambda: cluster.start(3), lambda: cluster.pause(1), turns) == []
        await cluster.kill(3)
        await cluster.resume(1)


@pytest.mark.parametrize("action", ["start", "elect", "reset"])
async def test_cluster_can_be_deleted_during_an_action(nursery, action):
    clusters = Clusters(nursery)
    for turns in range(0, 40, 3):
        number = await clusters.start(Plan.of({**OPTIONS, "listen": "127.0.0.1:0"}))
        cluster = clusters[number]
        await cluster.kill(3)
        arguments = {"start": (3,), "elect": (2,), "reset": ()}[action]

        rejections = await overlap(partial(getattr(cluster, action), *arguments), partial(clusters.end, number), turns)

        assert set(rejections) <= {"the mock has stopped"}
        assert number not in clusters
        assert not cluster.nodes


async def test_cluster_stops_gracefully_with_a_paused_node_and_a_held_commit(autojump_clock):
    with trio.fail_after(HANG_TIMEOUT_S):
        async with trio.open_nursery() as nursery:
            clusters = Clusters(nursery)
            cluster = clusters[await clusters.start(Plan.of({**OPTIONS, "listen": "127.0.0.1:0"}))]
            await cluster.kill(3)
            cluster.hold_commits()
            await cluster.start(3)
            await cluster.pause(2)
            cluster.cluster.stop()
    assert not clusters


@pytest.mark.parametrize("turns", range(12))
async def test_node_commits_if_the_first_hold_comes_while_it_starts(make_mock_controller, turns):
    mock = await make_mock_controller()
    await mock.kill(3000)

    async def hold_and_release():
        mock.cluster.hold_commits()
        mock.cluster.release_commits()

    assert await overlap(lambda: mock.start(3000), hold_and_release, turns) == []
    await mock.wait_for(lambda: mock.cluster.state.is_active, timeout=HANG_TIMEOUT_S)
