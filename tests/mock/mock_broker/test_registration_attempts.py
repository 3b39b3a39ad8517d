"""Tests how a mock broker negotiates and retries its registration.

`Cluster` scripts two controllers, of which FIRST leads by default. The broker sends a heartbeat every 2 s of a virtual
clock, and shuts down at the end of `running_broker`. Its registration times out after 60 s, the default of
initial.broker.registration.timeout.ms. This covers C1 and C7 in docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.mock_broker.lifecycle import RegistrationError

from .broker_runs import running_broker
from .controllers import (
    FIRST,
    Cluster,
    attach_broker,
)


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
    """Up to version 5, a registration has no static configs."""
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
    (ready,) = run.ready
    assert ready.registration_version == 6
    assert ready.static_configs == len(registration.static_configs)


async def test_registration_fails_without_a_common_version(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    cluster = Cluster(registration_versions=(3, 4))
    with pytest.raises(
        RegistrationError, match=r"BrokerRegistration.*lowest version is 3, and the highest allowed here is 2"
    ):
        await attach_broker(cluster, nursery, max_version=2).run()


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
        await attach_broker(Cluster(registration_codes=[ErrorCode.DUPLICATE_BROKER_REGISTRATION] * 100), nursery).run()
    assert trio.current_time() - start == pytest.approx(60)


async def test_registration_times_out_without_a_reachable_controller(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    with pytest.raises(RegistrationError, match=r"within 60 s: can't reach .*Connection refused"):
        await attach_broker(Cluster(reachable=set()), nursery).run()


@pytest.mark.parametrize("code", [ErrorCode.INCONSISTENT_CLUSTER_ID, ErrorCode.UNSUPPORTED_VERSION])
async def test_fatal_registration_error_is_not_retried(
    code: ErrorCode, nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    cluster = Cluster(registration_codes=[code])
    with pytest.raises(RegistrationError, match=rf"{code.name} \({code.value}\) from {FIRST}"):
        await attach_broker(cluster, nursery).run()
    assert len(cluster.registrations()) == 1
