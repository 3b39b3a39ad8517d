"""A commit that a fault holds outlasts its connection, but not its node."""

import pytest
import trio
import trio.testing

from kafkaproto.messages import ApiVersionsRequest, UnregisterControllerRequest
from mockcontroller import arunning_cluster
from tests.unit.faults.raw_exchange import CODEC
from tests.unit.faults.sample_requests import NODE_ID, connect
from tests.unit.faults.unregistration import STALE


@pytest.fixture
async def cluster():
    async with arunning_cluster(nodes=f"{NODE_ID}=4.4", register=f"{STALE}=4.0", max_connections=1) as running:
        yield running


async def abandon_held_commit(cluster):
    fault = cluster.fault("UnregisterController commit=hold")
    async with connect(cluster, "controller") as client:
        await client.send(CODEC.encode_request(UnregisterControllerRequest(controller_id=STALE), 0))
        await fault.wait()
    await trio.testing.wait_all_tasks_blocked()
    return fault


@pytest.mark.parametrize("ending", ["release", "remove"])
async def test_commit_stays_held_after_its_connection_is_evicted(cluster, ending):
    fault = await abandon_held_commit(cluster)
    async with connect(cluster, "controller") as newcomer:
        await newcomer.send(CODEC.encode_request(ApiVersionsRequest(), 0))
        assert await newcomer.receive()
    await trio.testing.wait_all_tasks_blocked()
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
