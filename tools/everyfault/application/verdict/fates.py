"""Gives each input of a run its fate, from the rules that cover its missing records."""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.verdict.value_search import ValueSearch

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.application.verdict.acknowledgements import Account
    from everyfault.application.verdict.differences import MissingRecord
    from everyfault.application.verdict.evidence import Evidence
    from everyfault.application.verdict.rules import Rule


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


_RANKS = {fate: rank for rank, fate in enumerate(Fate)}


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

    def select_covered(self, *rules: Rule | None) -> list[MissingRecord]:
        """Return the missing records that these rules cover. ``None`` selects those that no rule covers."""
        return [record for record in self.missing if record.rule in rules]

    def list_rules(self) -> list[Rule]:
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


def assign_fates(evidence: Evidence, missing: Sequence[MissingRecord]) -> Fates:
    """Return the fate of each input of a run. The rules must already have been applied to the ``missing`` records."""
    run = evidence.run
    fates = {record: Fate.DELIVERED if record in run.traces.routes else Fate.NOT_TRACEABLE for record in run.inputs}
    without_output = run.traces.list_without_output(run.baseline.routes)
    fates.update((record, _explain_absent_output(record, evidence)) for record in without_output)
    fates.update(dict.fromkeys(_select_rejected_inputs(without_output, run.account), Fate.DEAD_LETTER))

    findings = {(record.origins, _find_fate_of_origins(record)) for record in missing if record.fate is not None}
    for origins, fate in sorted(findings, key=lambda finding: _RANKS[finding[1]]):
        fates.update(dict.fromkeys(origins, fate))
    return Fates(fates, _sort_by_input(missing, list(fates)))


def _explain_absent_output(record: Input, evidence: Evidence) -> Fate:
    if record in evidence.failed_calls:
        return Fate.NOT_ACCEPTED
    if record in evidence.expired_inputs:
        return Fate.EXPIRED
    return Fate.NOT_COMMITTED if record in evidence.waiting_inputs else Fate.NO_OUTPUT


def _find_fate_of_origins(record: MissingRecord) -> Fate:
    """Return the fate that a missing record gives to the inputs that it may result from.

    If the record has one certain input, that input gets the record's fate. Otherwise the inputs are not traceable, with
    one exception: a lost record that has ids, or only one likely input, marks its inputs as lost. A report calls an
    uncertain input "probably lost".
    """
    assert record.fate is not None
    is_probably_lost = record.fate is Fate.LOST and (bool(record.ids) or len(record.origins) == 1)
    return record.fate if record.origin is not None or is_probably_lost else Fate.NOT_TRACEABLE


def _sort_by_input(missing: Sequence[MissingRecord], inputs: Sequence[Input]) -> list[MissingRecord]:
    """Return the records in the order of their inputs, since a report lists those inputs below the records."""
    ranks = {record: rank for rank, record in enumerate(inputs)}
    traced = [record for record in missing if record.origins]
    traced.sort(key=lambda record: ranks[record.origins[0]])
    return traced + [record for record in missing if not record.origins]


def _select_rejected_inputs(without_output: Sequence[Input], account: Account) -> Iterator[Input]:
    """Yield the inputs that have no output, but whose values the application has written to a topic that is not judged.

    Such a topic is taken for a dead letter topic. A topic that has more records than there are inputs without an output
    is more likely an audit log, and so does not count.
    """
    for topic in account.ledger.other_topics:
        entries = account.list_entries(topic)
        if len(entries) <= len(without_output):
            search = ValueSearch(entries)
            yield from (
                record for record in without_output if any(hit.is_certain for hit in search.find(record.entry.value))
            )
