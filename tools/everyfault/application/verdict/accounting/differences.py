"""The ways in which an output can differ from the same output in a run without faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry
    from everyfault.application.verdict.accounting.missing_records import MissingRecord


class Change(NamedTuple):
    """An unexpected record (``actual``), paired with the baseline's record that has the same ids (``usual``).

    If ``has_id`` is false, neither record has an id.
    """

    usual: Entry
    actual: Entry
    has_id: bool
    is_replacement: bool
    """True if the unexpected record has replaced the baseline's record. False if the output has both."""


class Comparison(NamedTuple):
    """How one output of a run differs from the same output in the first run without faults."""

    missing: Sequence[MissingRecord]
    duplicated: Counter[str]
    unexpected: Counter[str]
    changes: Sequence[Change] = ()
    """The unexpected records that correspond to a record of the baseline, each paired with that record."""
    is_regrouped: bool = False
    """Whether the inputs are grouped into records differently than in the baseline, as with other batch boundaries."""
    uncompared: Sequence[str] = ()
    """The texts of the records that group the inputs differently than the baseline, so only their ids were checked."""
    unchecked_requests: Sequence[str] = ()
    """The texts of the HTTP requests that differ from the baseline, and were accepted without checking their content.

    Each was taken for a replay of a delivered input, or for a baseline request with another id that the API has
    assigned.
    """

    @property
    def is_equal(self) -> bool:
        """Whether no record is missing, duplicated or unexpected."""
        return not (self.missing or self.duplicated or self.unexpected)
