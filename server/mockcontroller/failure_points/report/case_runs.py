"""How often a case runs, and which of its runs the report describes.

A *case* is one or more faults, each injected at a particular request. A *run* is one execution of the client under
test. The *baseline* is the two runs without faults.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import NamedTuple

from mockcontroller.failure_points.cases.outcomes import Outcome
from mockcontroller.failure_points.report.results import Result

_RUNS_OF_FAILING_CASE = 3
"""Runs of a case that fails or does not trigger. Some clients pick a node at random, and fail only sometimes."""
_WORST_FIRST = (
    Outcome.LOST,
    Outcome.HUNG,
    Outcome.FAILED,
    Outcome.UNEXPECTED,
    Outcome.REORDERED,
    Outcome.DUPLICATED,
    Outcome.SAME,
    Outcome.NOT_MET,
)


class Progress(NamedTuple):
    """The numbers of finished, of all and of failed cases."""

    done: int
    total: int
    wrong: int


def count_progress(results: Collection[Result], total: int) -> Progress:
    """Return the progress after these results."""
    return Progress(done=len(results), total=total, wrong=sum(not result.right for result in results))


async def run_case(run_once: Callable[[], Awaitable[Result]], repeat: int) -> Result:
    """Run a case as often as needed, and return the result of all runs."""
    results: list[Result] = []
    while needs_run(results, repeat):
        results.append(await run_once())
    return combine_runs(results)


def needs_run(results: Sequence[Result], repeat: int, *, slow_outcomes: Collection[Outcome] = ()) -> bool:
    """Whether a case must run again. It runs at least ``repeat`` times, and no more after the ``slow_outcomes``."""
    if len(results) < repeat:
        return True
    if results[-1].outcome in slow_outcomes:
        return False
    all_passed = all(result.right and result.outcome is not Outcome.NOT_MET for result in results)
    return not all_passed and len(results) < _RUNS_OF_FAILING_CASE


def combine_runs(results: Sequence[Result]) -> Result:
    """Return the first of the worst results of a case, with the totals of all its runs."""
    triggered = [result for result in results if result.outcome is not Outcome.NOT_MET]
    failed = [result for result in triggered if not result.right]
    judged = [result for result in triggered if not result.offline]
    worst = min(failed or judged or triggered or results, key=_rank)
    return worst._replace(wrong=len(failed), tries=len(triggered or results))


def _rank(result: Result) -> int:
    """Return a lower number for a worse outcome. Those of an admin client are all equal."""
    return 0 if result.delivery is None else _WORST_FIRST.index(result.outcome)
