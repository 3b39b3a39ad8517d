"""How often a case runs, and which of its runs the report describes.

A *case* is one or more faults, each injected at a particular request. A *run* is one execution of the client under
test. The *baseline* is the two runs without faults.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.report import Outcome, Result

if TYPE_CHECKING:
    from mockcontroller.failure_points.client_under_test import ClientResult

_RUNS_OF_FAILING_CASE = 3
"""Runs of a case that fails or does not trigger. Some clients pick a node at random, and fail only sometimes."""


class BaselineFailedError(Exception):
    """The client fails or is not deterministic without faults, so the effect of a fault cannot be judged."""


class Progress(NamedTuple):
    """The numbers of finished, of all and of failed cases."""

    done: int
    total: int
    wrong: int


def count_progress(results: Collection[Result], total: int) -> Progress:
    """Return the progress after these results."""
    return Progress(done=len(results), total=total, wrong=sum(not result.right for result in results))


def check_success(result: ClientResult, description: str) -> None:
    """Raise `BaselineFailedError` if a run without faults has failed."""
    if result.exit != 0:
        failure = "times out" if result.exit is None else f"exits with {result.exit}"
        raise BaselineFailedError(f"{description} {failure}:\n{result.output}".rstrip(":\n"))


async def run_case(
    run_once: Callable[[], Awaitable[Result]], repeat: int, *, slow_outcomes: Collection[Outcome] = ()
) -> Result:
    """Run a case as often as needed, and return its most informative result, with the totals of all runs.

    It runs at least ``repeat`` times. One of the ``slow_outcomes`` causes no further runs.
    """
    results: list[Result] = []
    while len(results) < repeat or _needs_confirmation(results, slow_outcomes):
        results.append(await run_once())
    triggered = [result for result in results if result.outcome is not Outcome.NOT_MET]
    failed = [result for result in triggered if not result.right]
    duplicated = [result for result in triggered if result.outcome is Outcome.DUPLICATED]
    judged = [result for result in triggered if not result.offline]
    unexplained = [result for result in results if result.is_unexplained]
    most_informative = failed or duplicated or judged or triggered or unexplained or results
    return most_informative[0]._replace(wrong=len(failed), tries=len(triggered or results))


def _needs_confirmation(results: Sequence[Result], slow_outcomes: Collection[Outcome]) -> bool:
    if results[-1].outcome in slow_outcomes:
        return False
    all_passed = all(result.right and result.outcome is not Outcome.NOT_MET for result in results)
    return not all_passed and len(results) < _RUNS_OF_FAILING_CASE
