"""every-fault judges a client only by a cluster that has stopped changing."""

import pytest

from mockcontroller import aevery_fault, arunning_cluster
from mockcontroller.failure_points import cluster_state
from tests.unit.failure_points.controller_clients import STALE_CONTROLLERS, unregister

NODES = "1=4.4,2=4.4,3=4.4"


async def test_wait_outlasts_a_slow_election(autojump_clock):
    async with arunning_cluster(nodes=NODES, controller_quorum_fetch_timeout_ms=60_000) as cluster:
        await cluster.kill(1)
        await cluster_state.wait_until_idle(cluster.cluster)
        assert cluster.cluster.active_id == 2


async def test_cluster_that_does_not_settle_is_reported(autojump_clock, monkeypatch):
    monkeypatch.setattr(cluster_state, "SETTLED_WITHIN_S", 0)
    async with arunning_cluster(nodes=NODES) as cluster:
        await cluster.kill(1)
        with pytest.raises(TimeoutError, match="did not settle within 2 s"):
            await cluster_state.wait_until_idle(cluster.cluster)


async def test_held_commit_is_still_judged(autojump_clock):
    async def client(cluster):
        await unregister(cluster, 9990)

    faults = "commit=hold@UnregisterController"
    report = await aevery_fault(client, faults=faults, timeout=1, register=STALE_CONTROLLERS)
    assert [result.outcome.value for result in report.results] == ["hung"]
