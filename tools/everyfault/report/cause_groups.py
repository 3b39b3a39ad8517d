"""Groups the wrong cases of an application by their cause, so that a report explains each cause once."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

from everyfault.report.results import Report, Result
from everyfault.report.sentences import describe_outcome


class CauseGroup(NamedTuple):
    """The wrong cases that have one cause. A report shows the ``first`` in full, and each further case in one line."""

    first: Result
    further: Sequence[Result]


def group_by_cause(report: Report) -> list[CauseGroup]:
    """Return a group for each cause of a wrong case, in the order of the cases."""
    groups = defaultdict(list)
    for result in report.wrong:
        groups[result.outcome, result.cause_key].append(result)
    return [CauseGroup(first, further) for first, *further in groups.values()]


def describe_further_case(result: Result) -> str:
    """Return the main finding of a wrong case, such as its lost records, and how often it was wrong if not always."""
    finding = next(iter(result.difference), describe_outcome(result))
    return finding if result.wrong == result.tries else f"{finding} (in {result.wrong} of {result.tries} tries)"
