"""Decides from the stored runs whether a bug was found."""

from __future__ import annotations

from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

from tests.everyfault.long_forms.delivery_page import format_case
from tests.everyfault.long_forms.public_bugs.catalog import Bug
from tests.everyfault.long_forms.public_bugs.plain_kafka.deployment import Delivery
from tests.everyfault.long_forms.public_bugs.reproductions import check_delivery, load_delivery
from tests.everyfault.long_forms.public_bugs.reviews import REVIEWS, Review
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import Run, load_runs


class VariantResult(NamedTuple):
    """What a variant has delivered on plain Kafka, and its trial."""

    delivery: Delivery
    run: Run


class Result(NamedTuple):
    """The results of both variants of a bug."""

    bug: Bug
    review: Review
    faulty: VariantResult
    repaired: VariantResult

    @property
    def is_revealed(self) -> bool:
        """Whether the faulty service has a wrong case that is known to be caused by the bug."""
        names = map(format_case, self.faulty.run.wrong_cases)
        return any(fnmatchcase(name, pattern) for name in names for pattern in self.review.revealing_cases)

    @property
    def is_found(self) -> bool:
        """Whether the page counts the bug as found."""
        return self.is_revealed and self.repaired.run.passes

    def list_surprises(self) -> Iterator[str]:
        """Yield a line for each way in which the results differ from the catalog or the review."""
        yield from check_delivery(self.faulty.delivery, is_faulty=True)
        yield from check_delivery(self.repaired.delivery, is_faulty=False)
        must_be_revealed = bool(self.review.revealing_cases) and not self.review.is_race
        if not self.faulty.run.has_verdict:
            yield "the faulty service has no verdict"
        elif not self.is_revealed and (must_be_revealed or self.faulty.run.wrong_cases):
            names = ", ".join(map(format_case, self.faulty.run.wrong_cases))
            patterns = " or ".join(self.review.revealing_cases)
            yield f"expected the wrong case {patterns or 'none'}, but got {names or 'none'}"
        if self.repaired.run.passes != self.review.repair_passes:
            yield f"unexpected result of the repaired service: {self.repaired.run.summarize()}"


def load_result(bug: Bug, directory: Path) -> Result | None:
    """Return the stored result of a bug, or None if a reproduction or a trial is missing."""
    variants = []
    for service in bug.services:
        installation = Installation(service, directory)
        delivery = load_delivery(installation)
        runs = load_runs(installation)
        if delivery is None or not runs:
            return None
        variants.append(VariantResult(delivery, runs[0]))
    return Result(bug, REVIEWS.get(bug.name, Review()), *variants)
