"""The faults that kill the application while a dependency call is held."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, zip_longest
from typing import TYPE_CHECKING

import trio

from everyfault.application.faults.calls.interruptions import Interruption
from everyfault.application.faults.calls.stored_output import CommitWatch
from everyfault.application.faults.crash import AUTO_COMMIT_WAIT_S, crash_after_hold
from everyfault.application.model.omissions import Omission
from everyfault.application.run.run_context import Hold, RunContext
from everyfault.cases.points import BaselineRequest, Point

if TYPE_CHECKING:
    from everyfault.application.faults.delivery_fault import FaultCoverage
    from everyfault.application.model.calls import CallProfile
    from everyfault.application.run.application_process import ApplicationProcess
    from everyfault.application.run.dependencies.endpoint import CallTrigger
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_MAX_SLOW_CALLS = 2
"""The maximum number of default ``slow-call`` cases.

Each case takes long, because a correct application waits out the whole hold.
"""
_RECORDS_AFTER_MIDDLE = 2
"""How many records after the middle of the input ``slow-call`` holds its dependency call.

The middle of the input is often the end of a partition, where no later record can overtake the held one.
"""


class _CrashAfterHold(Interruption):
    default_delay_s = AUTO_COMMIT_WAIT_S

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
        self.announce(run, "holds the calls to" if self.holds_all_calls else "holds one call to")
        if run.hold is Hold.NONE:
            process.crash_unless_ended()
        await self._require_work(run, process)
        await crash_after_hold(run, process, seconds, CommitWatch(run, process).has_early_commit)

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterator[str]:
        if coverage.faults and coverage.baseline.reads_input:
            yield f"an auto-commit interval of {max(fault.crash_delay_s for fault in coverage.faults):g} s or more"


class CrashInCall(_CrashAfterHold):
    """Holds all calls to a dependency, and then kills the application.

    This fault finds an application that commits an offset before the record's write to the dependency has finished.
    """

    name = delayed_form = "crash-in-call"
    effect = "{request} and all later calls hang, and then it is killed"
    usage = "'crash-in-call [delay=SECONDS]'"

    @classmethod
    def select_calls(cls, profile: CallProfile) -> Iterable[int]:
        return profile.later_record[0], profile.later_record[-1]


class SlowCall(_CrashAfterHold):
    """Holds one dependency call while the other calls pass, and then kills the application.

    This fault finds a worker pool that commits a later record of a partition before an earlier record has finished.
    """

    name = delayed_form = "slow-call"
    effect = "{request} hangs while later calls succeed, and then it is killed"
    usage = "'slow-call [delay=SECONDS]'"
    trigger = "a slow record that later ones overtake in a worker pool"
    is_sampled = False
    holds_all_calls = False

    @classmethod
    def list_own_points(cls, baseline: Baseline) -> Iterator[BaselineRequest]:
        """Yield a call for a later record for each dependency, and then the first call of each dependency."""
        points = [
            [Point(api, nth) for nth in dict.fromkeys([_choose_later_call(profile), 1])]
            for api, profile in baseline.call_profiles.items()
            if profile.work_count
        ]
        return (BaselineRequest(point, refusal=None) for point in chain(*zip_longest(*points)) if point is not None)

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        return super().list_required_cases(baseline)[:_MAX_SLOW_CALLS]

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        if baseline.call_profiles:
            return super().describe_untried(baseline)
        return "only a call to --dependency or --output-http can be held alone" if baseline.reads_input else None

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[Omission]:
        apis = dict.fromkeys(request.point.api for request in cls.list_own_points(coverage.baseline))
        tried_apis = {fault.point.api for fault in coverage.faults}
        if names := [f"{cls.name}@{api}" for api in apis if api not in tried_apis]:
            yield Omission.build_with_option(", ".join(names), f"--faults {cls.name}")


def _choose_later_call(profile: CallProfile) -> int:
    middle = profile.later_record
    later_call = middle.start + _RECORDS_AFTER_MIDDLE * len(middle)
    return later_call if later_call < profile.work_count else middle.start
