"""The ways in which an output can differ from the same output in a run without faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.verdict.fates import Fate

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry, Input
    from everyfault.application.verdict.rules import Rule


class MissingRecord(NamedTuple):
    """A record that an output has in the baseline, and lacks in the judged run.

    A missing batch gives one `MissingRecord` for each of its missing inputs, since each of those inputs can have a
    different fate.
    """

    source: str
    text: str
    number: int
    """A serial number among the missing records of one output. The entries for one batch share a number."""
    ids: frozenset[str] = frozenset()
    """The input ids that are missing with this record. Empty unless the output has a certain link."""
    origins: tuple[Input, ...] = ()
    """The inputs that have the missing ``ids``. Without ids, these are the inputs that an uncertain link suggests."""
    is_required: bool = True
    """Whether the run must deliver this record.

    In a topic that is not judged, a record is required only if the application tried to write it and gave up.
    """
    is_summary: bool = False
    """Whether the record is probably a total: it has no id, and each input has another record in the same output."""
    substitute: str | None = None
    """The text of another record that has the missing ids, but may be only an error message or a repetition."""
    other_word: str | None = None
    """A word in which ``substitute`` differs from the usual records of the input, if that is the reason for doubt."""
    rule: Rule | None = None
    """The first rule in `rules` that covers this record, or ``None`` if no rule does."""

    @property
    def origin(self) -> Input | None:
        """The one input that the record certainly results from.

        The value is ``None`` if the input is not known, or if there are several, as for the result of a join.
        """
        return self.origins[0] if len(self.ids) == len(self.origins) == 1 else None

    @property
    def fate(self) -> Fate | None:
        """The fate that this missing record implies for its input: that of its rule, or lost if no rule covers it."""
        return Fate.LOST if self.rule is None else self.rule.fate


def count_missing(records: Iterable[MissingRecord]) -> Counter[tuple[str, str]]:
    """Return the number of these records for each output and text. A batch counts once."""
    distinct = dict.fromkeys((record.source, record.text, record.number) for record in records)
    return Counter((source, text) for source, text, _ in distinct)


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
