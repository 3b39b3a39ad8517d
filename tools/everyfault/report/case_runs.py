"""How often a case runs, and which of its runs the report describes.

A *case* is one or more faults, each injected at a particular request. A *run* is one execution of the client under
test. The *baseline* is the two runs without faults.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Sequence

import trio

from everyfault.cases.outcomes import WORST_FIRST, Outcome
from everyfault.cases.points import Case, format_case
from everyfault.report.monitor import Monitor, Progress
from everyfault.report.results import Result

_RUNS_OF_FAILING_CASE = 3
"""How often a case runs if it fails or its fault does not trigger.

Some clients pick a node at random, and so fail only in some runs.
"""


class CaseRuns:
    """Runs each case of a trial as often as needed, and collects the results.

    A wrong run is recorded at once, before the case is repeated, so that an interrupted trial still reports it. With
    ``fail_fast``, the first wrong run cancels all other cases, but the case of that run is still repeated.
    """

    def __init__(
        self,
        cases: Sequence[Case],
        monitor: Monitor,
        *,
        repeat: int,
        fail_fast: bool = False,
        slow_outcomes: Collection[Outcome] = (),
    ) -> None:
        self.cases = cases
        self._monitor = monitor
        self._repeat = repeat
        self._fail_fast = fail_fast
        self._slow_outcomes = slow_outcomes
        self._scopes = [trio.CancelScope() for _ in cases]
        self._results: dict[int, Result] = {}
        self._progress = Progress(done=0, total=len(cases), wrong=0)
        monitor.show_progress(self._progress)

    @property
    def results(self) -> list[Result]:
        """The results of the cases that have finished or have had a wrong run, in the order of the cases."""
        return [self._results[index] for index in sorted(self._results)]

    @property
    def not_run(self) -> list[str]:
        """The names of the cases that have no result yet, because they have neither finished nor had a wrong run."""
        return [format_case(case) for index, case in enumerate(self.cases) if index not in self._results]

    async def run_case(self, index: int, run_once: Callable[[Case], Awaitable[Result]]) -> None:
        """Run the case with this index as often as needed. Several cases may run concurrently."""
        runs: list[Result] = []
        with self._scopes[index]:
            while needs_run(runs, self._repeat, slow_outcomes=self._slow_outcomes):
                await trio.lowlevel.checkpoint_if_cancelled()
                runs.append(await run_once(self.cases[index]))
                if any(map(_counts_as_wrong, runs)):
                    self._record_wrong_case(index, combine_runs(runs))
            self._finish_case(index, combine_runs(runs))

    def _record_wrong_case(self, index: int, result: Result) -> None:
        is_known = index in self._results
        self._results[index] = result
        if is_known:
            return
        self._monitor.show_wrong_run(result)
        if self._fail_fast:
            for scope in (*self._scopes[:index], *self._scopes[index + 1 :]):
                scope.cancel()

    def _finish_case(self, index: int, result: Result) -> None:
        self._results[index] = result
        done, total, wrong = self._progress
        self._progress = Progress(done + 1, total, wrong + _counts_as_wrong(result))
        self._monitor.show_case(result, self._progress)
        self._monitor.show_progress(self._progress)


def needs_run(results: Sequence[Result], repeat: int, *, slow_outcomes: Collection[Outcome] = ()) -> bool:
    """Whether a case must run again, given the ``results`` of its runs so far.

    A case runs at least ``repeat`` times. If a run was wrong or its fault did not trigger, the case runs up to three
    times. These extra runs are skipped if the last run has one of the ``slow_outcomes``, or could not be judged.
    """
    if len(results) < repeat:
        return True
    last = results[-1]
    if last.outcome in slow_outcomes or (last.delivery is not None and last.delivery.obstacle):
        return False
    all_passed = all(result.right and result.outcome is not Outcome.NOT_MET for result in results)
    return not all_passed and len(results) < _RUNS_OF_FAILING_CASE


def combine_runs(results: Sequence[Result]) -> Result:
    """Combine the runs of a case into one result, which describes the worst run and counts all wrong runs and tries.

    Of several equally bad runs, the first is described.
    """
    triggered = [result for result in results if result.outcome is not Outcome.NOT_MET]
    failed = [result for result in triggered if not result.right]
    judged = [result for result in triggered if not result.offline]
    worst = min(failed or judged or triggered or results, key=_rank)
    return worst._replace(wrong=len(failed), tries=len(triggered or results))


def _counts_as_wrong(result: Result) -> bool:
    return not result.right and not result.is_warning


def _rank(result: Result) -> int:
    """Return a sort key that is lower for a worse outcome."""
    if result.delivery is None:
        # All outcomes of an admin client are equally bad, except for a warning.
        return 1 if result.is_warning else 0
    return WORST_FIRST.index(result.outcome)
