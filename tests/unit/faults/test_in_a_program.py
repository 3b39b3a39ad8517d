"""Faults as a test in Python sets them: from a thread, in trio, and at several nodes (P1)."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
import trio
import trio.testing

from kafkaproto.client.errors import ClientError, ConnectionLostError
from mockcontroller import arunning, arunning_cluster, running, running_cluster
from mockcontroller.embedded.handle import FaultNotTriggeredError
from mockcontroller.options.table import OptionError
from tests.unit.faults.unregistration import STALE, unregister

NODES = "3000=4.4,3001=4.4,3002=4.4"
KEY = 94


async def test_an_error_is_answered_once_and_nothing_changes() -> None:
    async with arunning(register=["9990=4.0"]) as mock:
        fault = mock.fault("UnregisterController", error="NOT_CONTROLLER")
        before = len(mock.records)
        assert ["NOT_CONTROLLER" in str(one) for one in await unregister(mock)] == [True]
        assert fault.hits == 1
        assert [one.api_key for one in mock.received].count(KEY) == 2
        assert len(mock.records) == before + 1


async def test_it_meets_only_requests_that_fit() -> None:
    async with arunning(register=["9990=4.0"]) as mock:
        others = [
            mock.fault("UnregisterController", drop="before", optional=True, client_id="another"),
            mock.fault("UnregisterController", drop="before", optional=True, version=7),
            mock.fault("UnregisterController", drop="before", optional=True, principal="User:alice"),
            mock.fault("UnregisterController", drop="before", optional=True, where={"controllerId": 1}),
            mock.fault("UnregisterController", drop="before", skip=1),
            mock.fault("UnregisterBroker", drop="before", optional=True),
        ]
        met = [
            mock.fault(KEY, error=41, where={"controllerId": STALE}),
            mock.fault(
                "DecommissionController", error=41, where=lambda request: request.json == {"controllerId": STALE}
            ),
        ]
        # The one that skips a request meets the second, since it is older than the last.
        failures = await unregister(mock)
        assert [type(one) for one in failures][1] is ConnectionLostError
        assert [one.hits for one in others] == [0, 0, 0, 0, 1, 0]
        assert [one.hits for one in met] == [1, 1]


async def test_a_request_is_held_until_it_is_released() -> None:
    async with arunning(register=["9990=4.0"]) as mock, trio.open_nursery() as nursery:
        fault = mock.fault("UnregisterController", hold=True, times=None)
        nursery.start_soon(unregister, mock)
        await fault.wait()
        assert STALE in mock.registrations
        fault.release()
    assert STALE not in mock.registrations


async def test_an_answer_is_lost_after_the_change_was_made() -> None:
    async with arunning(register=["9990=4.0"]) as mock:
        mock.fault("UnregisterController", drop="after")
        # The second request is refused, since nothing is left to do; the client knows that the first one did it.
        assert [type(one) for one in await unregister(mock)] == [ConnectionLostError]
        assert [one.api_key for one in mock.received].count(KEY) == 2
        assert STALE not in mock.registrations


def test_from_a_thread_beside() -> None:
    with running(register=["9990=4.0"]) as mock, ThreadPoolExecutor() as threads:
        fault = mock.fault("UnregisterController hold")
        client = threads.submit(lambda: trio.run(unregister, mock.bootstrap))
        fault.wait()
        assert fault.hits == 1
        assert STALE in mock.registrations
        fault.remove()
        assert client.result() == []
        with pytest.raises(TimeoutError, match="1 requests triggered the fault UnregisterController hold"):
            fault.wait(0, hits=2)


@pytest.mark.parametrize("fault", ["elect=3001", "elect", "kill", "kill=3000"])
async def test_the_leader_changes_when_a_request_comes(fault: str) -> None:
    async with arunning_cluster(nodes=NODES, register=["9990=4.0"]) as cluster:
        met = cluster.fault(f"UnregisterController {fault}")
        assert len(await unregister(cluster)) >= 1
        assert met.hits == 1
        assert cluster.active_id == 3001
        assert (3000 in cluster.nodes) == ("elect" in fault)


def test_a_fault_of_one_node() -> None:
    with running_cluster(nodes=NODES) as cluster:
        there = cluster.nodes[3001].fault("UnregisterController", error="NOT_CONTROLLER")
        elsewhere = cluster.nodes[3002].fault("UnregisterController", error="NOT_CONTROLLER", optional=True)
        cluster.elect(3001)
        with pytest.raises(ClientError, match="CONTROLLER_ID_NOT_REGISTERED"):
            trio.run(unregister, cluster.bootstrap)
        assert there.hits == 1
        assert elsewhere.hits == 0
        with pytest.raises(OptionError, match="kill=3009: the nodes are 3000, 3001, 3002"):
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
async def test_what_is_misspelt_is_told(text: str, reason: str) -> None:
    async with arunning() as mock:
        with pytest.raises(OptionError, match=reason):
            mock.fault(text)


def test_a_block_whose_fault_met_nothing_fails() -> None:
    def block() -> None:
        with running(register=["9990=4.0"]) as mock:
            mock.fault("UnregisterBroker hold")
            mock.fault("DescribeQuorum hold optional")
            trio.run(unregister, mock.bootstrap)

    with pytest.raises(
        FaultNotTriggeredError, match=r"no request triggered the fault UnregisterBroker hold; received: .* \(1\)"
    ):
        block()


async def test_an_error_of_the_block_comes_out_as_it_is() -> None:
    async def block() -> None:
        async with arunning() as mock:
            mock.fault("UnregisterBroker hold")
            raise LookupError("mine")

    with pytest.raises(LookupError, match="mine"):
        await block()


def test_what_came_can_be_waited_for() -> None:
    with running(register=["9990=4.0"]) as mock, ThreadPoolExecutor() as threads:
        client = threads.submit(lambda: trio.run(unregister, mock.bootstrap))
        assert mock.wait_for("UnregisterController").json == {"controllerId": STALE}
        assert mock.wait_for("UnregisterControllerRecord").controller_id == STALE
        assert mock.wait_for(lambda: STALE not in mock.registrations)
        client.result()
        mock.clear()
        with pytest.raises(TimeoutError, match=r"no UnregisterController arrived; received: nothing \(after 0 s\)"):
            mock.wait_for(KEY, timeout=0)
        with pytest.raises(TimeoutError, match="no UnregisterControllerRecord was committed"):
            mock.wait_for("UnregisterControllerRecord", timeout=0)
        with pytest.raises(OptionError, match="did you mean UnregisterControllerRecord"):
            mock.wait_for("UnregisterControlerRecord")


async def test_what_came_can_be_waited_for_in_trio(autojump_clock: trio.testing.MockClock) -> None:
    async with arunning_cluster(nodes=NODES, register=["9990=4.0"]) as cluster, trio.open_nursery() as nursery:
        nursery.start_soon(unregister, cluster)
        assert (await cluster.wait_for("UnregisterController")).node_id == 3000
        await cluster.wait_for(lambda: STALE not in cluster.registrations)
        nursery.start_soon(cluster.elect, 3002)
        assert await cluster.wait_for(lambda: cluster.active_id == 3002)
        with pytest.raises(TimeoutError, match="the condition did not become true"):
            await cluster.wait_for(lambda: False, timeout=5)
