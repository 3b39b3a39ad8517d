"""Tests a mock broker's registration, heartbeats and shutdown, on a jumping clock (C1, C7; kafka-behaviour, §8)."""

from __future__ import annotations

import logging
import uuid
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import pytest
import trio
import trio.testing

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.mock_broker.lifecycle import MockBroker, ReadyInfo, RegistrationError, ShutdownResult

from .controllers import CLUSTER_ID, EPOCH, FIRST, SECOND, Cluster, build_broker

SHUTDOWN_TIMEOUT_S = 100.0


@dataclass
class BrokerRun:
    broker: MockBroker
    ready: list[ReadyInfo] = field(default_factory=list)
    results: list[ShutdownResult] = field(default_factory=list)
    finished: trio.Event = field(default_factory=trio.Event)


@asynccontextmanager
async def running_broker(cluster: Cluster, **changes: object) -> AsyncIterator[BrokerRun]:
    """Run a broker, and stop it on exit. Its shutdown result is then in ``results``."""
    async with trio.open_nursery() as nursery:
        ready: list[ReadyInfo] = []
        run = BrokerRun(build_broker(cluster, nursery, ready.append, **changes), ready)

        async def run_broker() -> None:
            run.results.append(await run.broker.run())
            run.finished.set()

        nursery.start_soon(run_broker)
        yield run
        run.broker.stop(SHUTDOWN_TIMEOUT_S)
        with trio.fail_after(2 * SHUTDOWN_TIMEOUT_S):
            await run.finished.wait()
        nursery.cancel_scope.cancel()


async def test_broker_reports_once_that_it_is_unfenced(autojump_clock: trio.testing.MockClock) -> None:
    async with running_broker(Cluster()) as run:
        await trio.sleep(7)
    assert run.ready == [
        ReadyInfo(
            "unfenced",
            broker_id=1,
            broker_epoch=EPOCH,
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
        assert heartbeat.broker_id == 1
        assert heartbeat.broker_epoch == EPOCH
        assert heartbeat.current_metadata_offset == EPOCH
    assert {request.client_id for _, _, request in cluster.received} == {"1"}
    assert run.results == [ShutdownResult.LET_GO]


async def test_broker_stays_fenced_until_it_has_caught_up(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(catches_up_after=3)
    async with running_broker(cluster) as run:
        await trio.sleep(3)
        assert run.ready == []
        await trio.sleep(2)
        assert [info.state for info in run.ready] == ["unfenced"]
    assert [heartbeat.want_fence for _, _, heartbeat in cluster.heartbeats()] == [True, True, True, False, False]


async def test_stay_fenced_broker_never_asks_to_be_unfenced(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster()
    async with running_broker(cluster, stay_fenced=True) as run:
        await trio.sleep(5)
    assert [info.state for info in run.ready] == ["registered"]
    assert all(heartbeat.want_fence for _, _, heartbeat in cluster.heartbeats())


@pytest.mark.parametrize("controller_max", range(5))
async def test_registration_has_the_highest_common_version(
    controller_max: int, autojump_clock: trio.testing.MockClock
) -> None:
    cluster = Cluster(registration_versions=(0, controller_max))
    async with running_broker(cluster) as run:
        await trio.sleep(1)
    assert [info.registration_version for info in run.ready] == [controller_max]
    assert [request.api_version for request in cluster.list_requests(ApiKey.BROKER_REGISTRATION)] == [controller_max]


@pytest.mark.parametrize("broker_max", range(6))
async def test_max_version_limits_the_registration_version(
    broker_max: int, autojump_clock: trio.testing.MockClock
) -> None:
    """C1: at version 5 or lower there are no static configs."""
    cluster = Cluster(registration_versions=(0, 6))
    async with running_broker(cluster, max_version=broker_max) as run:
        await trio.sleep(1)
    assert [(info.registration_version, info.static_configs) for info in run.ready] == [(broker_max, None)]
    assert [request.static_configs for request in cluster.registrations()] == [[]]


async def test_version_6_reports_static_configs(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(registration_versions=(0, 6))
    async with running_broker(cluster, static_configs=(("a", "1"), ("b", None))) as run:
        await trio.sleep(1)
    (registration,) = cluster.registrations()
    assert [(config.name, config.value) for config in registration.static_configs] == [("a", "1"), ("b", None)]
    assert [(info.registration_version, info.static_configs) for info in run.ready] == [(6, 2)]


async def test_registration_fails_without_a_common_version(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    cluster = Cluster(registration_versions=(3, 4))
    with pytest.raises(
        RegistrationError, match=r"BrokerRegistration.*lowest version is 3, and the highest allowed here is 2"
    ):
        await build_broker(cluster, nursery, max_version=2).run()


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
        run.broker.stop(5)
        await trio.sleep(5.1)
        assert run.results == [ShutdownResult.NOT_LET_GO]


async def test_second_stop_can_shorten_the_timeout(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(allows_shutdown_after=1000)
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        run.broker.stop(50)
        await trio.sleep(1)
        run.broker.stop(0)
        await trio.sleep(0.1)
        assert run.results == [ShutdownResult.NOT_LET_GO]


async def test_stop_before_registration_returns_at_once(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(reachable=set())
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        run.broker.stop(50)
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
    # Like a real broker, it keeps sending heartbeats.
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
        run.broker.stop(50)
        await trio.sleep(0.1)
        assert run.results == [ShutdownResult.UNREGISTERED]


@pytest.mark.parametrize("old_leader_stops", [False, True])
async def test_broker_follows_the_active_controller(
    old_leader_stops: bool, autojump_clock: trio.testing.MockClock
) -> None:
    cluster = Cluster()
    async with running_broker(cluster) as run:
        await trio.sleep(1)
        cluster.active = SECOND
        if old_leader_stops:
            cluster.reachable.remove(FIRST)
            await cluster.close_connections()
        await trio.sleep(4)
        assert {address for time, address, _ in cluster.heartbeats() if time > 3.5} == {SECOND}
    assert len(cluster.registrations()) == 1
    assert {heartbeat.broker_epoch for _, _, heartbeat in cluster.heartbeats()} == {EPOCH}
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
    active: object, autojump_clock: trio.testing.MockClock
) -> None:
    """DescribeCluster fails below metadata.version 15, or without permission."""
    cluster = Cluster(active=active, describe_code=ErrorCode.UNSUPPORTED_VERSION)  # type: ignore[arg-type]
    async with running_broker(cluster, cluster_id=CLUSTER_ID) as run:
        await trio.sleep(2)
        assert len(run.ready) == 1


async def test_cluster_id_is_required_if_describe_cluster_fails(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    with pytest.raises(RegistrationError, match=r"UNSUPPORTED_VERSION.*pass --cluster-id"):
        await build_broker(Cluster(describe_code=ErrorCode.UNSUPPORTED_VERSION), nursery).run()


async def test_duplicate_registration_is_retried(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(registration_codes=[ErrorCode.DUPLICATE_BROKER_REGISTRATION] * 5)
    async with running_broker(cluster) as run:
        await trio.sleep(9)
        assert [info.state for info in run.ready] == ["unfenced"]
    assert len(cluster.registrations()) == 6
    assert len({request.incarnation_id for request in cluster.registrations()}) == 1


async def test_duplicate_registration_times_out(nursery: trio.Nursery, autojump_clock: trio.testing.MockClock) -> None:
    start = trio.current_time()
    with pytest.raises(RegistrationError, match=r"within 60 s: DUPLICATE_BROKER_REGISTRATION \(101\)"):
        await build_broker(Cluster(registration_codes=[ErrorCode.DUPLICATE_BROKER_REGISTRATION] * 100), nursery).run()
    assert trio.current_time() - start == pytest.approx(60)


async def test_registration_times_out_without_a_reachable_controller(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    with pytest.raises(RegistrationError, match=r"within 60 s: can't reach .*Connection refused"):
        await build_broker(Cluster(reachable=set()), nursery).run()


@pytest.mark.parametrize(
    ("code", "name"),
    [
        (ErrorCode.INCONSISTENT_CLUSTER_ID, "INCONSISTENT_CLUSTER_ID"),
        (ErrorCode.UNSUPPORTED_VERSION, "UNSUPPORTED_VERSION"),
    ],
)
async def test_fatal_registration_error_is_not_retried(
    code: int, name: str, nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    cluster = Cluster(registration_codes=[code])
    with pytest.raises(RegistrationError, match=f"{name} .{code}. from {FIRST}"):
        await build_broker(cluster, nursery).run()
    assert len(cluster.registrations()) == 1


async def test_heartbeats_continue_after_an_error(autojump_clock: trio.testing.MockClock) -> None:
    cluster = Cluster(heartbeat_codes=[ErrorCode.UNKNOWN_SERVER_ERROR, ErrorCode.REQUEST_TIMED_OUT])
    async with running_broker(cluster) as run:
        await trio.sleep(5)
        assert [info.state for info in run.ready] == ["unfenced"]


# The expectations for cordoned log directories (KIP-1066) come from the heartbeats of a real 4.4.0 broker.
CORDONED = (uuid.UUID(int=4711), uuid.UUID(int=4712))


def list_cordoned_dirs(cluster: Cluster) -> list[list[uuid.UUID] | None]:
    return [heartbeat.cordoned_log_dirs for _, _, heartbeat in cluster.heartbeats()]


@pytest.mark.parametrize("directories", [(), CORDONED])
async def test_each_heartbeat_reports_cordoned_directories(
    directories: tuple[uuid.UUID, ...], autojump_clock: trio.testing.MockClock
) -> None:
    """Without cordoned directories, a heartbeat has an empty list and not null."""
    cluster = Cluster(metadata_version=30)
    async with running_broker(cluster, cordoned_log_dirs=directories):
        await trio.sleep(3)
    assert list_cordoned_dirs(cluster) == [list(directories)] * 4


async def test_cordoned_directories_are_reported_once_metadata_version_reaches_30(
    autojump_clock: trio.testing.MockClock,
) -> None:
    cluster = Cluster(metadata_version=29)
    async with running_broker(cluster, cordoned_log_dirs=CORDONED):
        await trio.sleep(3)
        assert list_cordoned_dirs(cluster) == [None] * 3
        cluster.metadata_version = 33
        await trio.sleep(4)
    assert list_cordoned_dirs(cluster)[3:] == [list(CORDONED)] * 3
    assert len({address for _, address, request in cluster.received if request.api_key == ApiKey.API_VERSIONS}) == 1


@pytest.mark.parametrize(
    ("controller_range", "broker_max", "level"),
    [
        pytest.param((0, 1), 2, 33, id="controller at v1"),
        pytest.param((0, 2), 1, 33, id="broker at v1"),
        pytest.param((0, 0), 2, 33, id="controller at v0"),
        pytest.param((0, 2), 2, None, id="unknown level"),
    ],
)
async def test_cordoned_directories_need_heartbeat_v2_and_a_known_level(
    controller_range: tuple[int, int], broker_max: int, level: int | None, autojump_clock: trio.testing.MockClock
) -> None:
    cluster = Cluster(heartbeat_versions=controller_range, metadata_version=level)
    async with running_broker(cluster, cordoned_log_dirs=CORDONED, max_heartbeat_version=broker_max) as run:
        await trio.sleep(3)
    assert len(run.ready) == 1
    assert all(directories is None for directories in list_cordoned_dirs(cluster))
    _, controller_max = controller_range
    versions = {request.api_version for request in cluster.list_requests(ApiKey.BROKER_HEARTBEAT)}
    assert versions == {min(controller_max, broker_max)}
