"""A commit that a fault holds outlasts its connection and other holds, but not its node."""

from contextlib import asynccontextmanager

import pytest
import trio
import trio.testing

from kafkaproto.messages import ApiVersionsRequest, UnregisterControllerRequest
from mockcontroller import arunning_cluster
from tests.mock.faults.raw_exchange import CODEC
from tests.mock.faults.sample_requests import NODE_ID, connect
from tests.mock.faults.unregistration import STALE


@pytest.fixture
async def cluster():
    async with arunning_cluster(nodes=f"{NODE_ID}=4.4", register=f"{STALE}=4.0", max_connections=1) as running:
        yield running


async def unregister(client, controller_id):
    await client.send(CODEC.encode_request(UnregisterControllerRequest(controller_id=controller_id), 0))


async def evict_abandoned_connection(cluster):
    async with connect(cluster, "controller") as newcomer:
        await newcomer.send(CODEC.encode_request(ApiVersionsRequest(), 0))
        assert await newcomer.receive()
    await trio.testing.wait_all_tasks_blocked()


async def abandon_held_commit(cluster):
    fault = cluster.fault("UnregisterController commit=hold")
    async with connect(cluster, "controller") as client:
        await unregister(client, STALE)
        await fault.wait()
    await trio.testing.wait_all_tasks_blocked()
    return fault


@pytest.mark.parametrize("ending", ["release", "remove"])
async def test_commit_stays_held_after_its_connection_is_evicted(cluster, ending):
    fault = await abandon_held_commit(cluster)
    await evict_abandoned_connection(cluster)
    assert STALE in cluster.registrations

    getattr(fault, ending)()
    await trio.testing.wait_all_tasks_blocked()
    assert STALE not in cluster.registrations


async def test_restarted_node_commits_without_a_release(cluster):
    await abandon_held_commit(cluster)
    with trio.fail_after(10):
        await cluster.kill(NODE_ID)
        await cluster.start(NODE_ID)
    await trio.testing.wait_all_tasks_blocked()
    raft = cluster.cluster.raft
    assert raft.high_watermark == raft.log.end_offset


async def test_reset_discards_the_held_commit(cluster):
    await abandon_held_commit(cluster)
    with trio.fail_after(10):
        await cluster.reset()
    assert STALE in cluster.registrations
    assert not cluster.cluster.committer_of(NODE_ID).holding


@asynccontextmanager
async def hold_two_commits(**options):
    """Yield a cluster, the faults that hold the removals of 1 and 2, and the connection that asked for the second."""
    async with (
        arunning_cluster(nodes=f"{NODE_ID}=4.4", register=["1=4.0", "2=4.0", f"{STALE}=4.0"], **options) as cluster,
        connect(cluster, "controller") as first,
        connect(cluster, "controller") as second,
    ):
        faults = {}
        for controller_id, client in {1: first, 2: second}.items():
            faults[controller_id] = cluster.fault("UnregisterController commit=hold")
            await unregister(client, controller_id)
            await faults[controller_id].wait()
            await trio.testing.wait_all_tasks_blocked()
        yield cluster, faults, second
        cluster.release_commits()


async def list_stale_ids(cluster):
    await trio.testing.wait_all_tasks_blocked()
    return sorted(cluster.registrations.keys() - {NODE_ID, STALE})


@pytest.mark.parametrize(("first_id", "remaining_ids"), [(1, [2]), (2, [1, 2])])
async def test_release_commits_nothing_that_another_fault_holds(first_id, remaining_ids):
    async with hold_two_commits() as (cluster, faults, _):
        faults.pop(first_id).release()
        assert await list_stale_ids(cluster) == remaining_ids
        [other] = faults.values()
        other.release()
        assert await list_stale_ids(cluster) == []


async def test_later_hold_does_not_delay_an_earlier_write():
    async with hold_two_commits() as (cluster, faults, _):
        last_fault = await abandon_held_commit(cluster)
        for controller_id, fault in faults.items():
            fault.release()
            assert controller_id not in await list_stale_ids(cluster)
        assert STALE in cluster.registrations
        last_fault.release()
        await trio.testing.wait_all_tasks_blocked()
        assert STALE not in cluster.registrations
        assert not cluster.cluster.raft.commit_faults, "later writes would not be committed together"


async def test_release_commits_ends_the_holds_of_faults():
    async with hold_two_commits() as (cluster, _, _):
        cluster.release_commits()
        assert await list_stale_ids(cluster) == []


async def test_queued_commit_stays_held_after_its_connection_is_evicted():
    async with hold_two_commits(max_connections=2) as (cluster, faults, second):
        await second.aclose()
        await evict_abandoned_connection(cluster)
        faults[1].release()
        assert await list_stale_ids(cluster) == [2]
        faults[2].release()
        assert await list_stale_ids(cluster) == []


async def test_hold_commits_outlasts_an_earlier_fault():
    async with hold_two_commits() as (cluster, faults, _):
        cluster.hold_commits()
        for fault in faults.values():
            fault.release()
        assert await list_stale_ids(cluster) == [2]


@pytest.mark.parametrize("action", ["hold", "fail"])
async def test_fault_on_an_immediate_response_decides_no_held_commit(action):
    async with hold_two_commits() as (cluster, _, _), connect(cluster, "controller") as reader:
        cluster.fault("ApiVersions", commit=action)
        await reader.send(CODEC.encode_request(ApiVersionsRequest(), 0))
        assert await reader.receive()
        assert await list_stale_ids(cluster) == [1, 2]
        cluster.release_commits()
        assert await list_stale_ids(cluster) == []
