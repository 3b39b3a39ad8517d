"""The ways in which an output can differ from the same output in a run without faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.delivery.verdict.fates import Fate

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Entry, Input
    from mockcontroller.failure_points.delivery.verdict.rules import Rule


class MissingRecord(NamedTuple):
    """A record that an output has without faults, and lacks in this run.

    A batch appears once for each input that it lacks, since each of those inputs can have another fate.
    """

    source: str
    text: str
    number: int
    """This tells the missing records of one output apart. The inputs of one batch have the same number."""
    ids: frozenset[str] = frozenset()
    """The missing ids. Only an output with a certain link has any."""
    origins: tuple[Input, ...] = ()
    """The inputs with those ids. If there are no ids, these are the inputs that an uncertain link suggests."""
    is_required: bool = True
    """False in a topic that is not judged, unless the application has given up a write of this record."""
    is_summary: bool = False
    """Whether the record has no id although each input has its own record in that output, as a total does."""
    substitute: str | None = None
    """The text of a regrouped record that has these ids, but may be an error message or a repetition."""
    rule: Rule | None = None
    """The first rule that covers the record."""

    @property
    def origin(self) -> Input | None:
        """The one input that the record certainly results from. The record of a join has none."""
        return self.origins[0] if len(self.ids) == len(self.origins) == 1 else None

    @property
    def fate(self) -> Fate | None:
        """The fate that the record gives to its input."""
        return Fate.LOST if self.rule is None else self.rule.fate


def count_missing(records: Iterable[MissingRecord]) -> Counter[tuple[str, str]]:
    """Return the number of these records for each output and text. A batch counts once."""
    distinct = dict.fromkeys((record.source, record.text, record.number) for record in records)
    return Counter((source, text) for source, text, _ in distinct)


class Change(NamedTuple):
    """An unexpected record, and the usual record with the same ids. Both may also have no id at all."""

    usual: Entry
    actual: Entry
    has_id: bool
    is_replacement: bool
    """False if the output also has the usual record."""


class Comparison(NamedTuple):
    """How one output of a run differs from that of the first run without faults."""

    missing: Sequence[MissingRecord]
    duplicated: Counter[str]
    unexpected: Counter[str]
    changes: Sequence[Change] = ()
    """The unexpected records that have a usual counterpart."""
    is_regrouped: bool = False
    """Whether the inputs are grouped into other records than without faults."""
    uncompared: Sequence[str] = ()
    """The texts of the regrouped records of which only the ids could be checked."""
    unchecked_requests: Sequence[str] = ()
    """The new texts of the requests that were taken for replays, or for usual requests with the API's own ids."""

    @property
    def is_equal(self) -> bool:
        """Whether no record is missing, duplicated or unexpected."""
        return not (self.missing or self.duplicated or self.unexpected)
