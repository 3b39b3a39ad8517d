"""The faults that cut the application off from a dependency for some time.

They affect all connections, since a pool would otherwise get past them with another one.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

import trio

from mockcontroller.failure_points.delivery.faults.calls.call_fault import MAX_CALLS_OF_RECORD, CallFault
from mockcontroller.failure_points.delivery.faults.calls.stored_output import StoredOutput
from mockcontroller.failure_points.delivery.faults.crash import AUTO_COMMIT_WAIT_S, crash_after_hold
from mockcontroller.failure_points.delivery.run.dependencies.endpoint import CallTrigger, Endpoint
from mockcontroller.failure_points.delivery.run.run_context import Hold, RunContext

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.faults.delivery_fault import FaultCoverage
    from mockcontroller.failure_points.delivery.model.calls import Call, CallProfile
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.run.application_process import ApplicationProcess
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class _HeldCalls(CallTrigger):
    """Holds all data for the dependency until its connection is reset."""

    def __init__(self, endpoint: Endpoint, nth: int) -> None:
        super().__init__(endpoint, nth)
        self.triggered = trio.Event()

    async def pass_request(self, call: Call) -> None:
        self.hits = 1
        self.triggered.set()
        await trio.sleep_forever()


class _Interruption(CallFault):
    def arm(self, run: RunContext, nursery: trio.Nursery) -> CallTrigger:
        held = _HeldCalls(run.endpoints[self.point.api], self.point.nth)
        nursery.start_soon(self._interrupt_when_held, run, held)
        return held

    async def _interrupt(self, run: RunContext, process: ApplicationProcess, seconds: float) -> None:
        raise NotImplementedError

    async def _interrupt_when_held(self, run: RunContext, held: _HeldCalls) -> None:
        await held.triggered.wait()
        assert held.call is not None
        process = run.state.find_sender(held.call)
        # A restart waits for this, or an application that exits would use up its restarts.
        async with run.state.change_cluster():
            await self._interrupt(run, process, self.words["delay"] + held.endpoint.profile.longest_pause_s)
            held.endpoint.port.refuse()
            stored = await StoredOutput.read(run, process)
            if stored.lines is not None and stored.lacks_lines:
                run.state.record_reached_lines()
            held.remove()
            held.endpoint.open()

    async def _require_work(self, run: RunContext, process: ApplicationProcess) -> StoredOutput:
        """Let the case count only if output is still to come. A poll whose size varies passes for work."""
        stored = await StoredOutput.read(run, process)
        if stored.is_complete:
            run.state.add_obstacle("the output was already complete at that call")
        return stored


class CrashInCall(_Interruption):
    """The calls are held, and then the application is killed. That finds a commit that overtakes a write."""

    name = delayed_form = "crash-in-call"
    effect = "it is killed while {request} is held"
    usage = "'crash-in-call [delay=SECONDS]'"
    default_delay_s = AUTO_COMMIT_WAIT_S

    @classmethod
    def select_calls(cls, profile: CallProfile) -> Iterable[int]:
        return profile.later_record[0], profile.later_record[-1]

    @property
    def is_fatal_error(self) -> bool:
        return False

    @property
    def crash_delay_s(self) -> float:
        return float(self.words["delay"])

    def arm(self, run: RunContext, nursery: trio.Nursery) -> CallTrigger:
        run.state.expect_crash()
        return super().arm(run, nursery)

    async def _interrupt(self, run: RunContext, process: ApplicationProcess, seconds: float) -> None:
        self.announce(run, "holds the calls to")
        if run.hold is Hold.NONE:
            process.crash_unless_ended()
        stored = await self._require_work(run, process)
        await crash_after_hold(run, process, seconds, lambda: run.traffic.has_committed_more_than(stored.size))

    def explain_loss(self, ledger: Ledger) -> str | None:
        return (
            "offsets are committed while a call is pending, by auto-commit or an early commit; store or commit an "
            "offset only after the calls for its record have succeeded"
        )

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterator[str]:
        if coverage.faults and coverage.baseline.reads_input:
            yield f"an auto-commit interval of {max(fault.crash_delay_s for fault in coverage.faults):g} s or more"


class Outage(_Interruption):
    """The connections are reset and refused, at most until the application exits. That finds an ignored error."""

    name = delayed_form = "outage"
    effect = "the dependency goes down at {request}"
    usage = "'outage [delay=SECONDS]'"
    default_delay_s = 5.0
    """Longer than a few retries with the usual backoff."""
    trigger = "a failing database or API, which makes the handler throw"

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        return super().describe_untried(baseline) if baseline.call_profiles else "--dependency or --output-http"

    async def _interrupt(self, run: RunContext, process: ApplicationProcess, seconds: float) -> None:
        self.announce(run, "resets and refuses the connections to")
        await self._require_work(run, process)
        run.endpoints[self.point.api].port.refuse()
        with trio.move_on_after(seconds):
            await process.ended.wait()
        run.state.record_intervention("ends the outage")

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[str]:
        if coverage.faults:
            yield "an outage at the calls of other records, or at one that looks like a pool's health check"
        for api, profile in coverage.baseline.call_profiles.items():
            if len(profile.later_record) > MAX_CALLS_OF_RECORD:
                yield f"some of a record's {len(profile.later_record)} calls ({cls.name}@{api}#N)"

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterator[str]:
        if coverage.faults:
            yield f"an outage of more than {max(fault.words['delay'] for fault in coverage.faults):g} s"
