"""Decides from the stored runs whether a bug was found."""

from __future__ import annotations

from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

from tests.clients.delivery_page import format_case
from tests.clients.public_bugs.catalog import Bug
from tests.clients.public_bugs.reviews import REVIEWS, Review
from tests.clients.services.installation import Installation
from tests.clients.services.runs import Run, load_runs


class Result(NamedTuple):
    """The runs of both variants of a bug."""

    bug: Bug
    review: Review
    faulty_run: Run
    repaired_run: Run | None

    @property
    def is_revealed(self) -> bool:
        """Whether the faulty service has a wrong case that is known to show the reported cause."""
        return any(fnmatchcase(format_case(case), self.review.revealing_cases) for case in self.faulty_run.wrong_cases)

    @property
    def repair_passes(self) -> bool:
        """Whether the repaired service has passed a full run."""
        run = self.repaired_run
        return run is not None and run.has_verdict and not run.wrong_cases

    @property
    def is_found(self) -> bool:
        """Whether the bug counts for the score."""
        return self.is_revealed and self.repair_passes

    def list_surprises(self) -> Iterator[str]:
        """Yield a line for each way in which the runs differ from the review."""
        if not self.faulty_run.has_verdict:
            yield "the faulty service has no verdict"
        elif not self.is_revealed and (self.review.revealing_cases or self.faulty_run.wrong_cases):
            names = ", ".join(map(format_case, self.faulty_run.wrong_cases))
            yield f"expected the wrong case {self.review.revealing_cases or 'none'}, but got {names or 'none'}"
        if self.repaired_run is not None and self.repair_passes != self.review.repair_passes:
            yield f"unexpected result of the repaired service: {self.repaired_run.summarize()}"


def load_result(bug: Bug, directory: Path) -> Result | None:
    """Return the stored result of a bug, or None if its faulty service has not run."""
    faulty_run, repaired_run = (
        next(iter(load_runs(Installation(service, directory))), None) for service in bug.services
    )
    return None if faulty_run is None else Result(bug, REVIEWS[bug.name], faulty_run, repaired_run)
