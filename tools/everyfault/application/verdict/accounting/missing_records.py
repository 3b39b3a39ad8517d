"""The records that a run lacks, the reasons that may excuse them, and the fates that they give to the inputs."""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.cases.risks import RiskCode


class Fate(enum.Enum):
    """What became of an input. If the records of one input have different fates, the fate defined last here applies."""

    DELIVERED = "delivered"
    NO_OUTPUT = "no-output"
    """The input has no output, and the baseline does not show that the input should have one."""
    DEAD_LETTER = "dead-letter"
    NOT_COMMITTED = "not-committed"
    NOT_ACCEPTED = "not-accepted"
    """The input is an incoming call that the service did not accept, and no output has a record of that call."""
    EXPIRED = "expired"
    NOT_TRACEABLE = "not-traceable"
    LOST = "lost"


@dataclass(frozen=True, eq=False)
class Reason:
    """One reason why a missing record does not make a case wrong."""

    name: str
    fate: Fate | None
    """The fate of the record's input. With None, the input keeps the fate that its other records give it."""
    risk: RiskCode | None
    condition: str
    """The Markdown that explains the rule in the reference. The docstring of each rule has any further conditions."""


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
    rule: Reason | None = None
    """The first rule in `rulebook.rules` that covers this record, or ``None`` if no rule does."""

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


class Fates(NamedTuple):
    """The fate of each input of a run, and the missing records with their rules."""

    inputs: Mapping[Input, Fate]
    missing: Sequence[MissingRecord]

    def select_inputs(self, *fates: Fate) -> list[Input]:
        """Return the inputs with these fates."""
        return [record for record, fate in self.inputs.items() if fate in fates]

    def select_missing(self, fate: Fate) -> list[MissingRecord]:
        """Return the missing records that give their inputs this fate."""
        return [record for record in self.missing if record.fate is fate]

    def select_covered(self, *rules: Reason | None) -> list[MissingRecord]:
        """Return the missing records that these rules cover. ``None`` selects those that no rule covers."""
        return [record for record in self.missing if record.rule in rules]

    def list_rules(self) -> list[Reason]:
        """Return the rules that cover any record."""
        return list(dict.fromkeys(record.rule for record in self.missing if record.rule is not None))

    @property
    def lacks_required_record(self) -> bool:
        """Whether any record is missing that the run must deliver, whichever rule covers that record."""
        return any(record.is_required for record in self.missing)

    def count_inputs(self) -> dict[str, int]:
        """Return the number of inputs for each fate that occurs, by the name of the fate."""
        counts = Counter(self.inputs.values())
        return {fate.value: counts[fate] for fate in Fate if counts[fate]}
