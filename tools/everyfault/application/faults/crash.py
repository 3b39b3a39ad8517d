"""The fault that kills the application at a Kafka request."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterator
from typing import TYPE_CHECKING, Self

import trio

from everyfault.application.faults.delivery_fault import DeliveryFault, FaultCoverage, Place, Rank
from everyfault.application.faults.mock_triggers import HeldRequest, WatchedRequest, add_to_mock, hold_retries
from everyfault.application.kafka.direct_client import POLL_S
from everyfault.application.run.application_process import ApplicationProcess
from everyfault.application.run.run_context import Hold, RunContext
from everyfault.cases.broker_apis import CONSUMER_APIS
from mockcontroller.faults.fault import Fault

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline

AUTO_COMMIT_WAIT_S = 6.0
"""How long a crash waits for an auto-commit. This is a little longer than the default of auto.commit.interval.ms."""
_RESPONSE_WAIT_S = 2.0
"""How long a crash holds a write, so that a service which does not await the write can respond to its incoming call."""

_BEFORE = "crash=before"
_AFTER = "crash=after"
_DROPS = {_BEFORE: "before", _AFTER: "after"}
"""For each variant of the crash, the mock's ``drop`` parameter, which decides whether the broker gets the request."""


class Crash(DeliveryFault):
    """Kills the application, either before the broker gets the request or after the broker has handled the request."""

    name = "crash"
    trigger = "a crash"
    variants = (_BEFORE, _AFTER)
    delayed_form = _BEFORE
    usage = "crash[=before|after], 'crash=before delay=SECONDS'"
    is_default = True
    is_named_if_omitted = False
    ranks = (
        # These cases find an early commit, an auto-commit, and a flush that is given up.
        Rank(10, "Produce", Place.FIRST, _BEFORE),
        Rank(20, "Produce", Place.LAST, _BEFORE),
        Rank(110, "Produce", Place.FURTHER_TOPICS, _BEFORE),
        # These cases leave a transaction whose outcome the application does not know.
        Rank(92, "EndTxn", Place.MIDDLE, _BEFORE),
        Rank(94, "EndTxn", Place.FIRST, _AFTER),
        # These cases find output or state that is not stored together with the offsets.
        Rank(35, "OffsetCommit", Place.FIRST, _AFTER),
        Rank(160, "OffsetCommit", Place.MIDDLE, _BEFORE),
        Rank(170, "ShareAcknowledge", Place.FIRST, _AFTER),
        Rank(190, "Produce", Place.MIDDLE, _AFTER),
        # A service that writes no topic has few of the cases above, so these fit within its limit.
        Rank(230, "OffsetCommit", Place.MIDDLE, _AFTER),
        Rank(240, "OffsetCommit", Place.LAST, _AFTER),
        Rank(290, "Fetch", Place.MIDDLE, _BEFORE),
        Rank(320, "ShareFetch", Place.MIDDLE, _AFTER),
        Rank(350, "ShareAcknowledge", Place.MIDDLE, _BEFORE),
    )

    def describe(self) -> str:
        moment = "before" if self.action == _BEFORE else "after"
        return f"it is killed {moment} the broker gets {self.describe_point()}"

    def adapt(self, apis: Collection[str]) -> Self:
        """Return this fault, with a delay added if it is a crash before a Produce request of a consuming application.

        The request is held during the delay, so that an auto-commit has time to commit the input of the unwritten
        records. In a long-running application that happens all the time, but a short input would rarely show the loss.
        The order of the baseline's requests does not reveal an auto-commit, since that order depends on the
        application's speed.
        """
        if not self._is_before_write or CONSUMER_APIS.isdisjoint(apis):
            return self
        # Even an application that commits in transactions may have auto-commit on, and have exited before the first
        # auto-commit. Holding only its first write is enough to show that.
        commits_in_transactions = "TxnOffsetCommit" in apis and "OffsetCommit" not in apis
        if commits_in_transactions and self.point.nth > 1:
            return self
        return self._replace(words={**self.words, "delay": AUTO_COMMIT_WAIT_S})

    @property
    def _is_before_write(self) -> bool:
        return self.fault == _BEFORE and self.point.api == "Produce"

    @property
    def crash_delay_s(self) -> float:
        return float(self.words.get("delay", 0))

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Fault:
        run.state.expect_crash()
        words = {**self.words, "delay": 0, "drop": _DROPS[self.action]}
        seconds = self.crash_delay_s
        if run.application.input_command is not None and self._is_before_write:
            seconds = seconds or _RESPONSE_WAIT_S
        if seconds and run.hold is not Hold.NONE:
            held = HeldRequest(words)
            nursery.start_soon(self._crash_after_hold, run, held, seconds)
            return add_to_mock(run, held)
        watched = WatchedRequest(words)
        watched.on_response = lambda: run.state.find_sender(watched.request).crash()
        return add_to_mock(run, watched)

    async def _crash_after_hold(self, run: RunContext, held: HeldRequest, seconds: float) -> None:
        """Kill the process that waits for a held request. The request is discarded, even if the process exits first."""
        await held.triggered.wait()
        process = run.state.find_sender(held.request)
        process.allow_for_hold(seconds)

        async def has_early_commit() -> bool:
            return held.request.api == "Produce" and run.traffic.has_early_commit

        with hold_retries(run, held.request):
            await crash_after_hold(run, process, seconds, has_early_commit)
        held.release()

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        """Name a long auto-commit interval, if the runs without faults commit only after their last write."""
        apis = [request.api for request in baseline.first.ledger.requests]
        commits_last = "OffsetCommit" in apis and "Produce" not in apis[apis.index("OffsetCommit") :]
        if not (commits_last and self._is_before_write and self.crash_delay_s):
            return None
        return f"a commit interval above {self.crash_delay_s:g} s (--faults '{_BEFORE} delay=SECONDS@Produce')"

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterator[str]:
        if crash_delay_s := max((fault.crash_delay_s for fault in coverage.faults), default=0):
            yield f"an auto-commit interval of {crash_delay_s:g} s or more"


async def crash_after_hold(
    run: RunContext, process: ApplicationProcess, seconds: float, has_early_commit: Callable[[], Awaitable[bool]]
) -> None:
    """Kill the process after ``seconds``, and return once the process has ended.

    If the run's hold is `Hold.UNTIL_COMMIT`, the process is killed as soon as ``has_early_commit`` returns True.
    """
    with trio.move_on_after(seconds):
        while not process.ended.is_set():
            if run.hold is Hold.UNTIL_COMMIT and await has_early_commit():
                run.state.record_shortened_hold()
                break
            await trio.sleep(POLL_S)
    process.crash_unless_ended()
    await process.ended.wait()
