"""A risk is something that a trial has seen, that can be a loss, and that only the user can judge."""

from __future__ import annotations

import enum
from collections.abc import Sequence
from typing import NamedTuple

ALL_RISKS = "all"


class RiskCode(enum.StrEnum):
    """The values of ``--fail-on``, in the order of a report. docs/reference/delivery.md explains them."""

    NO_OUTPUT = "no-output"
    UNCHECKED_DEAD_LETTER = "unchecked-dead-letter"
    UNCONFIRMED_LOSS = "unconfirmed-loss"
    FAILED_WRITE = "failed-write"
    LATEST = "latest"
    EXPIRED_OFFSET = "expired-offset"
    BAD_RECORD = "bad-record"
    UNREACHED_OUTPUT = "unreached-output"
    DEFAULT_INPUT = "default-input"
    PRINTED_LINES = "printed-lines"


FAILING_BY_DEFAULT = (
    RiskCode.UNCHECKED_DEAD_LETTER,
    RiskCode.UNCONFIRMED_LOSS,
    RiskCode.DEFAULT_INPUT,
    RiskCode.PRINTED_LINES,
)
"""The risks that may hide a loss. A trial with one of them has no evidence for a pass."""

FAILING_CONDITIONS = {
    RiskCode.FAILED_WRITE: "if a command without input drops a record and exits with 0",
    RiskCode.LATEST: "if a case has skipped inputs, or no case can test that",
    RiskCode.UNREACHED_OUTPUT: "if the output is a file, a database or an API",
}
"""For the help, the conditions under which further risks fail by default. ``RiskLog`` evaluates them.

Such a risk then stands for a loss that was seen, or for a store that was not tested.
"""

UNTESTED_RISKS = (RiskCode.UNREACHED_OUTPUT, RiskCode.DEFAULT_INPUT, RiskCode.PRINTED_LINES)
"""The risks that say what the trial has not tested, and that show nothing wrong with the application."""


class NamedInput(NamedTuple):
    """An input record that is lost, or may be."""

    topic: str
    partition: int
    offset: int
    key: str | None
    commit: str | None
    """The request that has committed the offset of this input, such as ``OffsetCommit#1``, or ``None`` if none has."""


class Risk(NamedTuple):
    """One kind of possible loss that only the user can judge, with all the cases and inputs that have shown it."""

    code: RiskCode
    message: str
    cases: Sequence[str] = ()
    """The names of the cases that have shown the risk. The runs without faults are not listed."""
    inputs: Sequence[NamedInput] = ()
    fails: bool = False
    """Whether the risk fails the trial, by default or by ``--fail-on``, and ``--accept-risk`` does not name it."""

    @property
    def title(self) -> str:
        """The label that a report prints before the message of the risk, such as "risk latest"."""
        return f"risk {self.code}{' (fails the trial)' if self.fails else ''}"

    @property
    def text(self) -> str:
        """The message, and how to accept the risk if it fails the trial."""
        return self.message + (f"; to accept this risk, add --accept-risk {self.code}" if self.fails else "")

    def __str__(self) -> str:
        return f"{self.title}: {self.text}"

    def as_json(self) -> dict[str, object]:
        """Return the JSON form."""
        return {**self._asdict(), "inputs": [record._asdict() for record in self.inputs]}
