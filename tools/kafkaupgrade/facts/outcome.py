"""The overall verdict of a report, and its exit code."""

from __future__ import annotations

from enum import StrEnum


class Outcome(StrEnum):
    """The overall verdict of an assessment."""

    PASSED = "passed"
    BLOCKED = "blocked"
    INCOMPLETE = "incomplete"


EXIT_CODES = {Outcome.PASSED: 0, Outcome.BLOCKED: 1, Outcome.INCOMPLETE: 3}
