"""Tests a mock broker's heartbeats, from unfencing to controlled shutdown.

`Cluster` scripts two controllers, of which FIRST leads by default. The broker sends a heartbeat every 2 s of a virtual
clock, and shuts down at the end of `running_broker`. The result LET_GO means that the controller allowed the shutdown,
and NOT_LET_GO that it timed out. See docs/dev/kafka-behaviour.md, section 8.
"""

from __future__ import annotations

import logging

import pytest
import trio
import trio.testing

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.mock_broker.lifecycle import ReadyInfo, ShutdownResult

from .broker_runs import running_broker
from .controllers import (
    BROKER_EPOCH,
    BROKER_ID,
    CLUSTER_ID,
    Cluster,
)


async def test_broker_reports_once_that_it_is_unfenced(autojump_clock: trio.testing.MockClock) -> None:
    async with running_broker(Cluster(registration_versions=(0, 4))) as run:
        await trio.sleep(7)
    assert run.ready == [
        ReadyInfo(
            state="unfenced",
            broker_id=BROKER_ID,
            broker_epoch=BROKER_EPOCH,
            cluster_id=CLUSTER_ID,
            registration_version=4,
            static_configs=None,
        )
    ]


async def test_broker_sends_heartbeats_from_registration_to_shutdown(autojump_clock: trio.testing.MockClock) -> None:
    """The interval is 2 s. The requests to be unfenced and to shut down are sent at once."""
    cluster = Cluster()
    async with running_broker(cluster) as run:
        await trio.sleep(7)
    times = [round(time) for time, _, _ in cluster.heartbeats()]
    assert times == [0, 0, 2, 4, 6, 7]
    bodies = [heartbeat for _, _, heartbeat in cluster.heartbeats()]
    # As in the recorded session of a real broker, it asks to stay fenced until it has caught up.
    assert [heartbeat.want_fence for heartbeat in bodies] == [True, False, False, False, False, False]
    assert [heartbeat.want_shut_down for heartbeat in bodies] == [False] * 5 + [True]
    for heartbeat in bodies:
        assert heartbeat.broker_id == BROKER_ID
        assert heartbeat.broker_epoch == BROKER_EPOCH
        # A broker epoch is the offset of the registration, which a broker must have reached to be unfenced.
        assert heartbeat.current_metadata_offset == BROKER_EPOCH
    assert {request.client_id for _, _, request in cluster.received} == {str(BROKER_ID)}
    assert run.results == [ShutdownResult.LET_GO]


async def test_broker_stays_fenced_until_it_has_caught_up(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(catches_up_after=3)
    async with running_broker(cluster) as run:
        await trio.sleep(3)
        assert run.ready == []
        await trio.sleep(2)
        assert [info.state for info in run.ready] == ["unfenced"]
    # The last two heartbeats ask to be unfenced and to shut down.
    assert [heartbeat.want_fence for _, _, heartbeat in cluster.heartbeats()] == [True, True, True, False, False]


async def test_stay_fenced_broker_never_asks_to_be_unfenced(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster()
    async with running_broker(cluster, stay_fenced=True) as run:
        await trio.sleep(5)
    assert [info.state for info in run.ready] == ["registered"]
    assert all(heartbeat.want_fence for _, _, heartbeat in cluster.heartbeats())


async def test_heartbeats_continue_after_an_error(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(heartbeat_codes=[ErrorCode.UNKNOWN_SERVER_ERROR, ErrorCode.REQUEST_TIMED_OUT])
    async with running_broker(cluster) as run:
        await trio.sleep(5)
        assert [info.state for info in run.ready] == ["unfenced"]


async def test_shutdown_is_requested_until_it_is_granted(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(allows_shutdown_after=3)
    async with running_broker(cluster) as run:
        await trio.sleep(1)
    times = [round(time) for time, _, heartbeat in cluster.heartbeats() if heartbeat.want_shut_down]
    assert times == [1, 3, 5]
    assert run.results == [ShutdownResult.LET_GO]


async def test_shutdown_times_out(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(allows_shutdown_after=1000)
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        run.broker.stop(timeout_s=5)
        await trio.sleep(5.1)
        assert run.results == [ShutdownResult.NOT_LET_GO]


async def test_second_stop_can_shorten_the_timeout(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(allows_shutdown_after=1000)
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        run.broker.stop(timeout_s=50)
        await trio.sleep(1)
        run.broker.stop(timeout_s=0)
        await trio.sleep(0.1)
        assert run.results == [ShutdownResult.NOT_LET_GO]


async def test_stop_before_registration_returns_at_once(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(reachable=set())
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        run.broker.stop(timeout_s=50)
        await trio.sleep(0.1)
        assert run.results == [ShutdownResult.NEVER_REGISTERED]


async def test_unregistered_broker_does_not_register_again(
    autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.WARNING)
    cluster = Cluster()
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        cluster.unregistered = True
        await trio.sleep(10)
    assert len(cluster.registrations()) == 1
    # Like a real broker, it keeps sending heartbeats: two at the start, and five in the next 10 s.
    assert len(cluster.heartbeats()) >= 7
    (message,) = caplog.messages
    assert message.count("STALE_BROKER_EPOCH") == 1
    assert run.results == [ShutdownResult.UNREGISTERED]
    assert not any(heartbeat.want_shut_down for _, _, heartbeat in cluster.heartbeats())


async def test_broker_stops_at_once_if_its_shutdown_is_rejected(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster()
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        cluster.unregistered = True
        run.broker.stop(timeout_s=50)
        await trio.sleep(0.1)
        assert run.results == [ShutdownResult.UNREGISTERED]
