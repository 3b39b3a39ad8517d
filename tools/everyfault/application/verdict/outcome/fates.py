"""Gives each input of a run its fate, from the rules that cover its missing records."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from everyfault.application.verdict.accounting.missing_records import Fate, Fates
from everyfault.application.verdict.rulebook.value_search import ValueSearch

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.application.verdict.accounting.acknowledgements import Account
    from everyfault.application.verdict.accounting.missing_records import MissingRecord
    from everyfault.application.verdict.rulebook.evidence import Evidence


_RANKS = {fate: rank for rank, fate in enumerate(Fate)}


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
