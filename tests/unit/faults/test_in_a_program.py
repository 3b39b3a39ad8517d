"""P1: injecting faults from Python: from a thread, in trio, and at several nodes."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
import trio
import trio.testing

from kafkaproto.client.errors import ClientError, ConnectionLostError
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning, arunning_cluster, running, running_cluster
from mockcontroller.embedded.handle import FaultNotTriggeredError
from mockcontroller.options.table import OptionError
from tests.unit.faults.unregistration import STALE, unregister

NODES = "3000=4.4,3001=4.4,3002=4.4"
UNREGISTER_KEY = 94


async def test_injected_error_is_returned_once_and_only_the_retry_writes() -> None:
    async with arunning(register=["9990=4.0"]) as mock:
        fault = mock.fault("UnregisterController", error="NOT_CONTROLLER")
        record_count = len(mock.records)
        (failure,) = await unregister(mock)
        assert "NOT_CONTROLLER" in str(failure)
        assert fault.hits == 1
        assert [request.api_key for request in mock.received].count(UNREGISTER_KEY) == 2
        assert len(mock.records) == record_count + 1


async def test_fault_triggers_only_on_matching_requests() -> None:
    async with arunning(register=["9990=4.0"]) as mock:
        unmatched_faults = [
            mock.fault("UnregisterController", drop="before", optional=True, client_id="another"),
            mock.fault("UnregisterController", drop="before", optional=True, version=7),
            mock.fault("UnregisterController", drop="before", optional=True, principal="User:alice"),
            mock.fault("UnregisterController", drop="before", optional=True, where={"controllerId": 1}),
            mock.fault("UnregisterBroker", drop="before", optional=True),
        ]
        second_request_fault = mock.fault("UnregisterController", drop="before", skip=1)
        error = ErrorCode.NOT_CONTROLLER.value
        pattern_fault = mock.fault(UNREGISTER_KEY, error=error, where={"controllerId": STALE})
        predicate_fault = mock.fault(
            "DecommissionController", error=error, where=lambda request: request.json == {"controllerId": STALE}
        )

        _, second_failure, _ = await unregister(mock)

        # Two faults are due at the second request, and the older one triggers.
        assert type(second_failure) is ConnectionLostError
        assert second_request_fault.hits == 1
        assert pattern_fault.hits == 1
        assert predicate_fault.hits == 1
        assert not any(fault.hits for fault in unmatched_faults)


async def test_a_request_is_held_until_it_is_released() -> None:
    async with arunning(register=["9990=4.0"]) as mock, trio.open_nursery() as nursery:
        fault = mock.fault("UnregisterController", hold=True, times=None)
        nursery.start_soon(unregister, mock)
        await fault.wait()
        assert STALE in mock.registrations
        fault.release()
    assert STALE not in mock.registrations


async def test_drop_after_loses_the_response_but_applies_the_change() -> None:
    async with arunning(register=["9990=4.0"]) as mock:
        mock.fault("UnregisterController", drop="after")
        # The retry is rejected, since the controller is gone. The client concludes that its first request worked.
        (failure,) = await unregister(mock)
        assert type(failure) is ConnectionLostError
        assert [request.api_key for request in mock.received].count(UNREGISTER_KEY) == 2
        assert STALE not in mock.registrations


def test_removing_a_fault_from_another_thread_releases_its_request() -> None:
    with running(register=["9990=4.0"]) as mock, ThreadPoolExecutor() as threads:
        fault = mock.fault("UnregisterController hold")
        client = threads.submit(lambda: trio.run(unregister, mock.bootstrap))
        fault.wait()
        assert fault.hits == 1
        assert STALE in mock.registrations
        fault.remove()
        assert client.result() == []


def test_wait_for_more_hits_times_out_with_the_actual_count() -> None:
    with running(register=["9990=4.0"]) as mock:
        fault = mock.fault("UnregisterController drop=before")
        trio.run(unregister, mock.bootstrap)
        with pytest.raises(TimeoutError, match="1 requests triggered the fault UnregisterController drop=before"):
            fault.wait(timeout=0, hits=2)


@pytest.mark.parametrize(
    ("action", "running_ids"),
    [
        ("elect=3001", [3000, 3001, 3002]),
        ("elect", [3000, 3001, 3002]),
        ("kill", [3001, 3002]),
        ("kill=3000", [3001, 3002]),
    ],
)
async def test_request_triggers_a_leader_change(action: str, running_ids: list[int]) -> None:
    async with arunning_cluster(nodes=NODES, register=["9990=4.0"]) as cluster:
        fault = cluster.fault(f"UnregisterController {action}")
        assert len(await unregister(cluster)) >= 1
        assert fault.hits == 1
        assert cluster.active_id == 3001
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
        ("UnregisterControler hold", "did you mean UnregisterController"),
        ("UnregisterController eror=NOT_CONTROLLER", "did you mean error"),
        ("UnregisterController error=NOT_CONTROLER", "did you mean NOT_CONTROLLER"),
        ("UnregisterController drop=befor", "did you mean before"),
        ("UnregisterController", "needs an action: lag, delay, hold"),
        ("UnregisterController hold times=0", "an integer of at least 1"),
        ("UnregisterController hold hold", "duplicate parameter"),
        ("UnregisterController delay=soon", "number of seconds"),
        ("UnregisterController hold where={", "invalid or too deeply nested JSON"),
        ("UnregisterController error=41 commit=hold", "commit: has no effect with error"),
        ("UnregisterController drop=after corrupt=4 truncate=1", "corrupt, truncate: has no effect with drop=after"),
    ],
)
async def test_invalid_fault_reports_reason(text: str, reason: str) -> None:
    async with arunning() as mock:
        with pytest.raises(OptionError, match=reason):
            mock.fault(text)


def test_block_with_an_untriggered_fault_fails() -> None:
    def run_mock() -> None:
        with running(register=["9990=4.0"]) as mock:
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


def test_wait_for_returns_a_request_a_record_or_a_state() -> None:
    with running(register=["9990=4.0"]) as mock, ThreadPoolExecutor() as threads:
        client = threads.submit(lambda: trio.run(unregister, mock.bootstrap))
        assert mock.wait_for("UnregisterController").json == {"controllerId": STALE}
        assert mock.wait_for("UnregisterControllerRecord").controller_id == STALE
        assert mock.wait_for(lambda: STALE not in mock.registrations)
        client.result()


def test_wait_for_ignores_requests_and_records_from_before_a_clear() -> None:
    with running(register=["9990=4.0"]) as mock:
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
    async with arunning_cluster(nodes=NODES, register=["9990=4.0"]) as cluster, trio.open_nursery() as nursery:
        nursery.start_soon(unregister, cluster)
        assert (await cluster.wait_for("UnregisterController")).node_id == 3000
        await cluster.wait_for(lambda: STALE not in cluster.registrations)
        nursery.start_soon(cluster.elect, 3002)
        assert await cluster.wait_for(lambda: cluster.active_id == 3002)


async def test_wait_for_times_out_in_trio(autojump_clock: trio.testing.MockClock) -> None:
    async with arunning_cluster(nodes=NODES) as cluster:
        with pytest.raises(TimeoutError, match="the condition did not become true"):
            await cluster.wait_for(lambda: False, timeout=5)
