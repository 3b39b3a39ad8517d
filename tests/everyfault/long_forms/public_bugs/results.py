"""Decides from the trials of its variants whether a bug was found."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase

from tests.everyfault.long_forms.public_bugs.catalog import Bug
from tests.everyfault.long_forms.public_bugs.plain_kafka.deployment import Delivery
from tests.everyfault.long_forms.public_bugs.reproductions import check_delivery
from tests.everyfault.long_forms.public_bugs.reviews import get_review
from tests.everyfault.long_forms.results import Trial
from tests.everyfault.long_forms.services.catalog import Service


def is_found(bug: Bug, faulty: Trial, repaired: Trial) -> bool:
    """Return whether the page counts the bug as found."""
    return _is_revealed(bug, faulty) and repaired.passes


def list_surprises(bug: Bug, service: Service, trial: Trial) -> Iterator[str]:
    """Yield a line for each way in which a variant's trial differs from the catalog or the review."""
    return (f"{service.name}: {line}" for line in _list_differences(bug, trial, is_faulty=bug.affects(service)))


def _list_differences(bug: Bug, trial: Trial, *, is_faulty: bool) -> Iterator[str]:
    yield from check_delivery(Delivery(*trial.plain_kafka), is_faulty=is_faulty)
    review = get_review(bug.name)
    must_be_revealed = bool(review.revealing_cases) and not review.is_race
    if not is_faulty:
        if trial.passes != review.repair_passes:
            yield f"unexpected result: {trial.summarize()}"
    elif not trial.has_verdict:
        yield "no verdict"
    elif not _is_revealed(bug, trial) and (must_be_revealed or not _has_only_unrelated_cases(bug, trial)):
        names = ", ".join(name for name, _ in trial.wrong_cases)
        yield f"expected the wrong case {' or '.join(review.revealing_cases) or 'none'}, but got {names or 'none'}"


def _is_revealed(bug: Bug, faulty: Trial) -> bool:
    """Return whether the faulty variant has a wrong case that is known to be caused by the bug."""
    return any(_matches(name, get_review(bug.name).revealing_cases) for name, _ in faulty.wrong_cases)


def _has_only_unrelated_cases(bug: Bug, faulty: Trial) -> bool:
    return all(_matches(name, get_review(bug.name).unrelated_cases) for name, _ in faulty.wrong_cases)


def _matches(name: str, patterns: Sequence[str]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)
