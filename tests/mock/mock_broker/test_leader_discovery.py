"""Tests how a mock broker finds the active controller.

`Cluster` scripts two controllers, of which FIRST leads by default. The broker sends a heartbeat every 2 s of a virtual
clock, and shuts down at the end of `running_broker`.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.mock_broker.lifecycle import RegistrationError, ShutdownResult

from .broker_runs import running_broker
from .controllers import (
    BROKER_EPOCH,
    CLUSTER_ID,
    FIRST,
    SECOND,
    Cluster,
    attach_broker,
)


async def move_leadership(cluster: Cluster) -> None:
    cluster.active = SECOND


async def stop_leader(cluster: Cluster) -> None:
    await move_leadership(cluster)
    cluster.reachable.remove(FIRST)
    await cluster.close_connections()


@pytest.mark.parametrize("fail_over", [move_leadership, stop_leader])
async def test_broker_follows_the_active_controller(fail_over, autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster()
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        await fail_over(cluster)
        await trio.sleep(4)
        # The heartbeat at 2 s discovers the change, so later ones must go straight to the new leader.
        assert {address for time, address, _ in cluster.heartbeats() if time > 3.5} == {SECOND}
    assert len(cluster.registrations()) == 1
    assert {heartbeat.broker_epoch for _, _, heartbeat in cluster.heartbeats()} == {BROKER_EPOCH}
    assert run.results == [ShutdownResult.LET_GO]


async def test_broker_finds_the_leader_from_any_controller(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(active=SECOND)
    async with running_broker(cluster) as run:
        await trio.sleep(1)
    assert len(run.ready) == 1
    assert {address for _, address, _ in cluster.heartbeats()} == {SECOND}


async def test_broker_waits_for_an_election(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(active=None)
    async with running_broker(cluster) as run:
        await trio.sleep(20)
        assert run.ready == []
        cluster.active = SECOND
        await trio.sleep(3)
        assert len(run.ready) == 1


@pytest.mark.parametrize("active", [FIRST, SECOND])
async def test_controllers_are_tried_in_turn_if_describe_cluster_fails(
    active, autojump_clock: trio.testing.MockClock
) -> None:
    """DescribeCluster fails below metadata.version 15, or without permission."""
    cluster = Cluster(active=active, describe_code=ErrorCode.UNSUPPORTED_VERSION)
    async with running_broker(cluster, cluster_id=CLUSTER_ID) as run:
        await trio.sleep(2)
        assert len(run.ready) == 1


async def test_cluster_id_is_required_if_describe_cluster_fails(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    with pytest.raises(RegistrationError, match=r"UNSUPPORTED_VERSION.*pass --cluster-id"):
        await attach_broker(Cluster(describe_code=ErrorCode.UNSUPPORTED_VERSION), nursery).run()
