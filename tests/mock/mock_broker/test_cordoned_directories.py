"""Tests the cordoned log directories (KIP-1066) in a mock broker's heartbeats.

`Cluster` scripts two controllers, of which FIRST leads by default. The broker sends a heartbeat every 2 s of a virtual
clock, and shuts down at the end of `running_broker`. The expectations come from the heartbeats of a real 4.4.0 broker.
"""

from __future__ import annotations

import uuid

import pytest
import trio
import trio.testing

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL

from .broker_runs import running_broker
from .controllers import (
    FIRST,
    METADATA_VERSION_4_4,
    Cluster,
)

CORDONED = (uuid.UUID(int=4711), uuid.UUID(int=4712))


def list_cordoned_dirs(cluster: Cluster) -> list[list[uuid.UUID] | None]:
    return [heartbeat.cordoned_log_dirs for _, _, heartbeat in cluster.heartbeats()]


@pytest.mark.parametrize("directories", [(), CORDONED])
async def test_each_heartbeat_reports_cordoned_directories(
    directories: tuple[uuid.UUID, ...], autojump_clock: trio.testing.MockClock
) -> None:
    """Without cordoned directories, a heartbeat has an empty list and not null."""
    cluster = Cluster(metadata_version=CORDONED_LOG_DIRS_LEVEL)
    async with running_broker(cluster, cordoned_log_dirs=directories):
        await trio.sleep(3)
    # Two heartbeats at the start, one at 2 s, and one for the shutdown.
    assert list_cordoned_dirs(cluster) == [list(directories)] * 4


async def test_cordoned_directories_are_reported_once_metadata_version_supports_them(
    autojump_clock: trio.testing.MockClock,
) -> None:
    cluster = Cluster(metadata_version=CORDONED_LOG_DIRS_LEVEL - 1)
    async with running_broker(cluster, cordoned_log_dirs=CORDONED):
        await trio.sleep(3)
        # Two heartbeats at the start, and one at 2 s.
        assert list_cordoned_dirs(cluster) == [None] * 3
        cluster.metadata_version = METADATA_VERSION_4_4
        await trio.sleep(4)
    # The heartbeats at 4 s and 6 s, and the one for the shutdown.
    assert list_cordoned_dirs(cluster)[3:] == [list(CORDONED)] * 3
    queried_controllers = {
        address for _, address, request in cluster.received if request.api_key == ApiKey.API_VERSIONS
    }
    assert queried_controllers == {FIRST}


@pytest.mark.parametrize(
    ("controller_max", "broker_max", "level", "expected_version"),
    [
        pytest.param(1, 2, METADATA_VERSION_4_4, 1, id="controller at v1"),
        pytest.param(2, 1, METADATA_VERSION_4_4, 1, id="broker at v1"),
        pytest.param(0, 2, METADATA_VERSION_4_4, 0, id="controller at v0"),
        pytest.param(2, 2, None, 2, id="unknown level"),
    ],
)
async def test_cordoned_directories_need_heartbeat_v2_and_a_known_level(
    controller_max, broker_max, level, expected_version, autojump_clock
) -> None:
    cluster = Cluster(heartbeat_versions=(0, controller_max), metadata_version=level)
    async with running_broker(cluster, cordoned_log_dirs=CORDONED, max_heartbeat_version=broker_max) as run:
        await trio.sleep(3)
    assert len(run.ready) == 1
    assert all(directories is None for directories in list_cordoned_dirs(cluster))
    versions = {request.api_version for request in cluster.list_requests(ApiKey.BROKER_HEARTBEAT)}
    assert versions == {expected_version}
