"""``wait_for`` of an embedded mock waits for a request, a record or a condition.

A node is given as ``ID=RELEASE``, and the first one leads at the start.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
import trio
import trio.testing

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import arunning_cluster, running
from tests.mock.faults.unregistration import STALE, unregister
from tests.support.mocks.requests import send

NODES = "3000=4.4,3001=4.4,3002=4.4"
UNREGISTER_KEY = ApiKey.UNREGISTER_CONTROLLER.value
STALE_REGISTRATION = f"{STALE}=4.0"
"""The controller that `unregister` removes, with its release. It is registered but does not run."""


def test_wait_for_returns_a_request_a_record_or_a_state() -> None:
    with running(register=[STALE_REGISTRATION]) as mock, ThreadPoolExecutor() as threads:
        client = threads.submit(lambda: trio.run(unregister, mock.bootstrap))
        assert mock.wait_for("UnregisterController").json == {"controllerId": STALE}
        assert mock.wait_for("UnregisterControllerRecord").controller_id == STALE
        assert mock.wait_for(lambda: STALE not in mock.registrations)
        client.result()


def test_wait_for_ignores_requests_and_records_from_before_a_clear() -> None:
    with running(register=[STALE_REGISTRATION]) as mock:
        trio.run(unregister, mock.bootstrap)
        mock.clear()
        with pytest.raises(TimeoutError, match=r"no UnregisterController arrived; received: nothing \(after 0 s\)"):
            mock.wait_for(UNREGISTER_KEY, timeout=0)
        with pytest.raises(TimeoutError, match="no UnregisterControllerRecord was committed"):
            mock.wait_for("UnregisterControllerRecord", timeout=0)


def test_wait_for_rejects_an_unknown_name() -> None:
    with running() as mock, pytest.raises(OptionError, match="did you mean UnregisterControllerRecord"):
        mock.wait_for("UnregisterControlerRecord")


async def test_wait_for_works_in_trio(autojump_clock: trio.testing.MockClock) -> None:
    async with arunning_cluster(nodes=NODES, register=[STALE_REGISTRATION]) as cluster, trio.open_nursery() as nursery:
        nursery.start_soon(unregister, cluster)
        assert (await cluster.wait_for("UnregisterController")).node_id == 3000
        await cluster.wait_for(lambda: STALE not in cluster.registrations)
        nursery.start_soon(cluster.elect, 3002)
        assert await cluster.wait_for(lambda: cluster.active_id == 3002)


async def test_wait_for_times_out_in_trio(autojump_clock: trio.testing.MockClock) -> None:
    async with arunning_cluster(nodes=NODES) as cluster:
        with pytest.raises(TimeoutError, match="the condition did not become true"):
            await cluster.wait_for(lambda: False, timeout=5)


def test_wait_times_out_although_its_condition_sends_requests(mock_controller):
    with pytest.raises(TimeoutError):
        mock_controller.wait_for(lambda: send(mock_controller.bootstrap, "ApiVersions", 0).error_code, timeout=0.05)


async def test_wait_for_finds_a_record_after_the_reset_of_a_longer_log(autojump_clock: trio.testing.MockClock) -> None:
    async with arunning_cluster(nodes=NODES, register=[STALE_REGISTRATION]) as cluster:
        for node_id in (3001, 3002, 3000):
            await cluster.elect(node_id)
        await cluster.reset()
        await cluster.add("3003=4.4")
        assert (await cluster.wait_for("RegisterControllerRecord")).controller_id == 3003
