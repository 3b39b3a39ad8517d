"""Injecting faults from Python: from a thread, in trio, and at several nodes (P1 in docs/dev/requirements.md).

`unregister` retries, and returns the failures of its earlier attempts.
A node is given as ``ID=RELEASE``, and the first one leads at the start.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
import trio
import trio.testing

from kafkaproto.client.errors import ClientError, ConnectionLostError
from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning, arunning_cluster, running, running_cluster
from mockcontroller.embedded.handle import FaultNotTriggeredError
from tests.mock.faults.unregistration import STALE, unregister

NODES = "3000=4.4,3001=4.4,3002=4.4"
UNREGISTER_KEY = ApiKey.UNREGISTER_CONTROLLER.value
STALE_REGISTRATION = f"{STALE}=4.0"
"""The controller that `unregister` removes, with its release. It is registered but does not run."""


async def test_injected_error_is_returned_once_and_only_the_retry_writes() -> None:
    async with arunning(register=[STALE_REGISTRATION]) as mock:
        fault = mock.fault("UnregisterController", error="NOT_CONTROLLER")
        record_count = len(mock.records)
        (failure,) = await unregister(mock)
        assert "NOT_CONTROLLER" in str(failure)
        assert fault.hits == 1
        assert [request.api_key for request in mock.received].count(UNREGISTER_KEY) == 2
        assert len(mock.records) == record_count + 1


@pytest.mark.parametrize(
    ("api", "selector"),
    [
        pytest.param("UnregisterController", {"client_id": "another"}, id="other client"),
        pytest.param("UnregisterController", {"version": 7}, id="other version"),
        pytest.param("UnregisterController", {"principal": "User:alice"}, id="other principal"),
        pytest.param("UnregisterController", {"where": {"controllerId": 1}}, id="other field value"),
        pytest.param("UnregisterBroker", {}, id="other API"),
    ],
)
async def test_request_skips_a_fault_that_does_not_match_and_triggers_the_next(api, selector) -> None:
    async with arunning(register=[STALE_REGISTRATION]) as mock:
        unmatched_fault = mock.fault(api, drop="before", optional=True, **selector)
        matching_fault = mock.fault("UnregisterController", error="NOT_CONTROLLER")
        await unregister(mock)
        assert unmatched_fault.hits == 0
        assert matching_fault.hits == 1


async def test_each_request_triggers_the_oldest_fault_that_is_due() -> None:
    """DecommissionController is another name for the API key of UnregisterController."""
    error = ErrorCode.NOT_CONTROLLER.value
    async with arunning(register=[STALE_REGISTRATION]) as mock:
        second_request_fault = mock.fault("UnregisterController", drop="before", skip=1)
        pattern_fault = mock.fault(UNREGISTER_KEY, error=error, where={"controllerId": STALE})
        predicate_fault = mock.fault(
            "DecommissionController", error=error, where=lambda request: request.json == {"controllerId": STALE}
        )

        _, second_failure, _ = await unregister(mock)

        assert type(second_failure) is ConnectionLostError
        assert second_request_fault.hits == 1
        assert pattern_fault.hits == 1
        assert predicate_fault.hits == 1


async def test_a_request_is_held_until_it_is_released() -> None:
    async with arunning(register=[STALE_REGISTRATION]) as mock, trio.open_nursery() as nursery:
        fault = mock.fault("UnregisterController", hold=True, times=None)
        nursery.start_soon(unregister, mock)
        await fault.wait()
        assert STALE in mock.registrations
        fault.release()
    assert STALE not in mock.registrations


async def test_drop_after_loses_the_response_but_applies_the_change() -> None:
    async with arunning(register=[STALE_REGISTRATION]) as mock:
        mock.fault("UnregisterController", drop="after")
        # The retry is rejected, since the controller is gone. The client concludes that its first request worked.
        (failure,) = await unregister(mock)
        assert type(failure) is ConnectionLostError
        assert [request.api_key for request in mock.received].count(UNREGISTER_KEY) == 2
        assert STALE not in mock.registrations


def test_removing_a_fault_from_another_thread_releases_its_request() -> None:
    with running(register=[STALE_REGISTRATION]) as mock, ThreadPoolExecutor() as threads:
        fault = mock.fault("UnregisterController hold")
        client = threads.submit(lambda: trio.run(unregister, mock.bootstrap))
        fault.wait()
        assert fault.hits == 1
        assert STALE in mock.registrations
        fault.remove()
        assert client.result() == []


def test_wait_for_more_hits_times_out_with_the_actual_count() -> None:
    with running(register=[STALE_REGISTRATION]) as mock:
        fault = mock.fault("UnregisterController drop=before")
        trio.run(unregister, mock.bootstrap)
        with pytest.raises(TimeoutError, match="1 requests triggered the fault UnregisterController drop=before"):
            fault.wait(timeout=0, hits=2)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("action", "leader_ids", "running_ids"),
    [
        pytest.param("elect=3001", [3001], [3000, 3001, 3002], id="elect=3001"),
        pytest.param("elect", [3001], [3000, 3001, 3002], id="elect"),
        pytest.param("kill", [3001, 3002], [3001, 3002], id="kill"),
        pytest.param("kill=3000", [3001, 3002], [3001, 3002], id="kill=3000"),
    ],
)
async def test_request_triggers_a_leader_change(action: str, leader_ids: list[int], running_ids: list[int]) -> None:
    async with arunning_cluster(nodes=NODES, register=[STALE_REGISTRATION]) as cluster:
        fault = cluster.fault(f"UnregisterController {action}")
        assert len(await unregister(cluster)) >= 1
        assert fault.hits == 1
        assert cluster.active_id in leader_ids
        assert list(cluster.nodes) == running_ids


def test_fault_of_one_node_does_not_trigger_at_another() -> None:
    with running_cluster(nodes=NODES) as cluster:
        fault_at_leader = cluster.nodes[3001].fault("UnregisterController", error="NOT_CONTROLLER")
        fault_at_follower = cluster.nodes[3002].fault("UnregisterController", error="NOT_CONTROLLER", optional=True)
        cluster.elect(3001)
        with pytest.raises(ClientError, match="CONTROLLER_ID_NOT_REGISTERED"):
            trio.run(unregister, cluster.bootstrap)
        assert fault_at_leader.hits == 1
        assert fault_at_follower.hits == 0


def test_fault_that_kills_an_unknown_node_is_rejected() -> None:
    with running_cluster(nodes=NODES) as cluster:
        reason = "kill=3009: the nodes are 3000, 3001, 3002"
        with pytest.raises(OptionError, match=reason):
            cluster.fault("DescribeCluster", kill=3009)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        # A misspelt name gets a suggestion.
        ("UnregisterControler hold", "did you mean UnregisterController"),
        ("UnregisterController eror=NOT_CONTROLLER", "did you mean error"),
        ("UnregisterController error=NOT_CONTROLER", "did you mean NOT_CONTROLLER"),
        ("UnregisterController drop=befor", "did you mean before"),
        # Parameters are missing, repeated or invalid.
        ("UnregisterController", "needs an action: lag, delay, hold"),
        ("UnregisterController hold times=0", "an integer of at least 1"),
        ("UnregisterController hold hold", "duplicate parameter"),
        ("UnregisterController delay=soon", "number of seconds"),
        ("UnregisterController hold where={", "invalid or too deeply nested JSON"),
        # One action makes another ineffective.
        (
            f"UnregisterController error={ErrorCode.NOT_CONTROLLER.value} commit=hold",
            "commit: has no effect with error",
        ),
        ("UnregisterController drop=after corrupt=4 truncate=1", "corrupt, truncate: has no effect with drop=after"),
    ],
)
async def test_invalid_fault_reports_reason(text: str, reason: str) -> None:
    async with arunning() as mock:
        with pytest.raises(OptionError, match=reason):
            mock.fault(text)


def test_block_with_an_untriggered_fault_fails() -> None:
    def run_mock() -> None:
        with running(register=[STALE_REGISTRATION]) as mock:
            mock.fault("UnregisterBroker hold")
            mock.fault("DescribeQuorum hold optional")
            trio.run(unregister, mock.bootstrap)

    with pytest.raises(
        FaultNotTriggeredError, match=r"no request triggered the fault UnregisterBroker hold; received: .* \(1\)"
    ):
        run_mock()


async def test_untriggered_fault_does_not_hide_the_error_of_the_block() -> None:
    async def run_mock() -> None:
        async with arunning() as mock:
            mock.fault("UnregisterBroker hold")
            raise LookupError("mine")

    with pytest.raises(LookupError, match="mine"):
        await run_mock()
