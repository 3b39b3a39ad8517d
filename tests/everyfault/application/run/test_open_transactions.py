"""When the transaction of an ended process is aborted. The clock is virtual."""

from dataclasses import replace
from types import SimpleNamespace

import pytest
import trio

from everyfault.application.kafka.transactions import Transaction
from everyfault.application.run import open_transactions
from everyfault.application.run.service.pace import RETRY_WAIT_S
from tests.everyfault.application.runs import build_request
from tests.everyfault.application.simulated_run import SimulatedRun

TIMEOUT_S = 60
INHERITED = Transaction("sink", producer_epoch=0, start_time_ms=1)
OFFSETS = build_request("TxnOffsetCommit")
COMMIT = build_request("EndTxn", committed=True)
FAILED_COMMIT = build_request("EndTxn", "NOT_COORDINATOR", committed=True)


@pytest.mark.parametrize(
    ("open_transaction", "polls", "requests", "abort_times"),
    [
        pytest.param(INHERITED, True, [], [RETRY_WAIT_S], id="forgotten"),
        pytest.param(INHERITED, False, [], [TIMEOUT_S], id="still recovering"),
        pytest.param(INHERITED._replace(start_time_ms=2), True, [], [], id="replaced by its own"),
        pytest.param(INHERITED, True, [OFFSETS, COMMIT], [1], id="its work is repeated"),
        pytest.param(INHERITED, True, [COMMIT, OFFSETS], [RETRY_WAIT_S], id="another one is resumed"),
        pytest.param(INHERITED, True, [OFFSETS, FAILED_COMMIT], [RETRY_WAIT_S], id="its own commit has failed"),
    ],
)
async def test_transaction_is_aborted_only_once_the_new_process_is_idle(
    open_transaction, polls, requests, abort_times, tmp_path, monkeypatch, autojump_clock
):
    times = []

    async def find(_client, _ids):
        return {open_transaction}

    async def fence(_client, _id):
        times.append(trio.current_time())

    monkeypatch.setattr(open_transactions, "find_open_transactions", find)
    monkeypatch.setattr(open_transactions, "fence_producer", fence)
    run = SimulatedRun(tmp_path, timeout=TIMEOUT_S)
    with run.state.open_process(TIMEOUT_S):
        run.fetch()
    run.state.record_open_transactions([INHERITED])

    with run.state.open_process(TIMEOUT_S) as process:
        run.join()
        if polls:
            run.fetch()
        context = replace(run.context, mock=SimpleNamespace(received=requests, cluster=run.broker.cluster))
        await open_transactions.abort_when_forgotten(context, process)

    assert times == pytest.approx(abort_times, abs=1)
    assert len(run.state.interventions) == len(abort_times)
    assert process.scope.relative_deadline == TIMEOUT_S
