"""Leaves the transactions of an ended process open for as long as a later process may still commit them.

A sink with two-phase commit, such as Flink's, commits its earlier transactions after a restart. If the new process does
not end a transaction, the runner aborts it. The transaction would otherwise block the application and the runner until
it times out.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import dropwhile
from typing import TYPE_CHECKING

import trio

from everyfault.application.kafka.transactions import fence_producer, find_open_transactions
from everyfault.application.run.run_context import RunContext, list_application_requests
from everyfault.application.run.service.clock import ActivityClock

if TYPE_CHECKING:
    from everyfault.application.run.application_process import ApplicationProcess
    from mockcontroller.exchange.received import ReceivedRequest

_POLL_S = 0.25
_RECOVERED_IDLE_S = 1.0
_WORK = "reads and writes"
_INPUT = "position in the input"


async def record_open_transactions(run: RunContext, requests: Sequence[ReceivedRequest]) -> None:
    """Record in the run's state which transactions an ended process has left open. ``requests`` are those it sent."""
    ids = {getattr(request.body, "transactional_id", None) for request in requests}
    await _forget_ended(run)
    own_transactions = await find_open_transactions(run.client, filter(None, ids))
    run.state.record_open_transactions(run.state.open_transactions | own_transactions)


async def abort_open_transactions(run: RunContext) -> None:
    """Abort the transactions that ended processes have left, if they are still open."""
    async with run.state.keep_cluster():
        # A cancellation must not leave an abort out of the timeline.
        with trio.CancelScope(shield=True):
            await _forget_ended(run)
            for transaction in sorted(run.state.open_transactions):
                run.state.record_intervention("aborts a transaction that an ended process has left open")
                await fence_producer(run.client, transaction.transactional_id)
            run.state.record_open_transactions(set())


async def abort_when_forgotten(run: RunContext, process: ApplicationProcess) -> None:
    """Abort the transactions that ended processes have left open, once the new ``process`` is idle.

    The open transactions may block the new process, so its timeout starts only after the abort.
    """
    if not run.state.open_transactions:
        return
    with run.state.keep_waiting():
        process.suspend_timeout()
        await wait_until_idle(run)
        await abort_open_transactions(run)
        process.restart_timeout()


async def wait_until_idle(run: RunContext) -> None:
    """Wait for as long as the running process might still end the transactions that earlier processes have left open.

    The wait ends when none of those transactions is open, when the process is idle, or when the process has not
    advanced in its input for ``--timeout`` seconds.
    """
    endless_topics = set(map(run.workspace.expand, run.pace.endless_topics))
    activity = run.traffic.activity
    clock = ActivityClock(trio.current_time())
    while run.state.open_transactions:
        await trio.sleep(_POLL_S)
        async with run.state.keep_cluster():
            await _forget_ended(run)
        now = trio.current_time()
        write_count = sum(count for topic, count in activity.writes.items() if topic not in endless_topics)
        has_started = _has_started(run)
        work = (has_started, activity.reads.total(), write_count)
        clock.update({_WORK: work, _INPUT: run.traffic.positions.advances.total()}, now)
        idle_s = _RECOVERED_IDLE_S if _has_repeated_work(run) else run.pace.retry_idle_s
        is_idle = has_started and now - clock.get_last_change([_WORK]) >= idle_s
        if is_idle or now - clock.get_last_change([_INPUT]) >= run.application.settings.timeout:
            return


async def _forget_ended(run: RunContext) -> None:
    noted = run.state.open_transactions
    still_open = await find_open_transactions(run.client, [transaction.transactional_id for transaction in noted])
    run.state.record_open_transactions(run.state.open_transactions - (noted - still_open))


def _has_started(run: RunContext) -> bool:
    """Whether the process has finished its recovery after a restart.

    That is assumed once the process fetches, or gets UNSTABLE_OFFSET_COMMIT because an open transaction has pending
    offsets. For an application that has not fetched in this run, any request is enough.
    """
    activity = run.traffic.activity
    if not run.traffic.fetched:
        return activity.request_count > 0
    completions = filter(None, (request.completion for request in list_application_requests(run.mock)))
    return activity.poll_count > 0 or any("UNSTABLE_OFFSET_COMMIT" in (each.outcome or "") for each in completions)


def _has_repeated_work(run: RunContext) -> bool:
    """Whether the new process has redone the work of the open transactions, and therefore will not commit them.

    That is true if the process has committed offsets in a transaction of its own, and no open transaction has higher
    offsets. A process like that has started at the committed offsets, and has processed the same records again.
    """
    if run.state.second.was_started:
        # The commit may be that of the other instance.
        return False
    if run.traffic.commits.has_unrepeated_work:
        # An open transaction has higher offsets for some partition. The worker for that partition may still be
        # restoring the transaction.
        return False
    later_requests = dropwhile(lambda request: request.api != "TxnOffsetCommit", list_application_requests(run.mock))
    return any(map(_is_successful_commit, later_requests))


def _is_successful_commit(request: ReceivedRequest) -> bool:
    is_commit = request.api == "EndTxn" and getattr(request.body, "committed", False)
    return is_commit and request.completion is not None and request.completion.outcome == "NONE"
