"""Finds the records that are missing from the written topics that are not judged.

Such a topic may hold statistics or state, which a restart changes. So the only records that a run must deliver there
are the *abandoned* ones: records that the application tried to write without success, in a process that then exited
with 0.

A topic's records with an input's id are compared by those ids, and its other records by their texts. Both comparisons
treat a record that the topic has in both runs without faults, and lacks in this run, in the same way:

- If the record is abandoned, it is missing and *required*. The case is wrong, unless a rule excuses the record.
- Otherwise the record is missing, but not required. The report only warns that the topic is incomplete.

The report also warns if something seems to be missing, but the comparison cannot name the record.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.entries import Entry, count_texts
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.transfers import WriteState
from everyfault.application.verdict.accounting.acknowledgements import RecordState
from everyfault.application.verdict.comparison.id_comparison import IdTerms, compare_ids, select_without_id
from everyfault.application.verdict.reference.output_choice import is_state_topic

if TYPE_CHECKING:
    from everyfault.application.verdict.accounting.missing_records import MissingRecord
    from everyfault.application.verdict.comparison.compared_runs import ComparedRun


class Shortfall(NamedTuple):
    """The records that a topic which is not judged has in both runs without faults, and lacks in this run."""

    missing: Sequence[MissingRecord]
    has_unexplained: bool
    """Whether the topic lacks more than the required records among ``missing``. The report then has a warning."""


def find_shortfalls(run: ComparedRun) -> dict[str, Shortfall]:
    """Return the missing records of each written topic that is not judged, but is comparable between runs."""
    shortfalls = {}
    for topic in _list_comparable_topics(run):
        by_ids = _compare_ids(topic, run)
        first_number = max((record.number + 1 for record in by_ids.missing), default=0)
        by_texts = _compare_texts(topic, run, first_number)
        has_unexplained = by_ids.has_unexplained or by_texts.has_unexplained
        shortfalls[topic] = Shortfall([*by_ids.missing, *by_texts.missing], has_unexplained)
    return shortfalls


def _list_comparable_topics(run: ComparedRun) -> list[str]:
    # What a topic still holds depends on when the application has last deleted its records.
    purged_topics = {record.write.topic for record in run.account.select(RecordState.DELETED)}
    topics = [topic for topic in run.baseline.first.ledger.other_topics if topic not in purged_topics]
    if run.baseline.settings.compares_last:
        # A changelog has the intermediate values, which differ between runs.
        topics = [topic for topic in topics if not is_state_topic(topic)]
    return topics


def _compare_ids(topic: str, run: ComparedRun) -> Shortfall:
    """Return what a topic that is not judged lacks, among the records that contain an input's id."""
    index = run.traces.indexes[topic]
    if not index.has_link:
        return Shortfall([], has_unexplained=False)
    first = run.baseline.first.list_entries(topic)
    second = run.baseline.second.list_entries(topic)
    actual = run.account.list_entries(topic)

    # What already differs between the two runs without faults says nothing about this run.
    variation = compare_ids(topic, second, first, index, IdTerms(allows_any_words=True))
    has_varying_texts = bool(variation.unexpected)
    varying_ids = {text for record in variation.missing for text in record.ids}

    terms = run.build_terms(topic, ignores_texts=has_varying_texts)._replace(allows_any_words=True)
    comparison = compare_ids(topic, actual, first, index, terms)
    abandoned_ids = index.find_ids(*run.account.list_abandoned(topic))
    missing = [
        record._replace(is_required=record.ids <= abandoned_ids)
        for record in comparison.missing
        if record.ids.isdisjoint(varying_ids)
    ]

    lacks_unabandoned_record = not all(record.is_required for record in missing)
    # An abandoned id is in neither set if the runs without faults do not both write it.
    missing_ids = {text for record in missing for text in record.ids}
    stored_ids = index.find_ids(*actual)
    lacks_unusual_record = bool(abandoned_ids - missing_ids - stored_ids)
    has_replaced_record = any(change.is_replacement for change in comparison.changes)
    return Shortfall(missing, has_unexplained=lacks_unabandoned_record or lacks_unusual_record or has_replaced_record)


def _compare_texts(topic: str, run: ComparedRun, first_number: int) -> Shortfall:
    """Return what a topic that is not judged lacks, among the records that contain no input's id."""
    index = run.traces.indexes[topic]

    def select(entries: Sequence[Entry]) -> list[Entry]:
        return select_without_id(entries, run.baseline.first.list_entries(topic), index)

    first = count_texts(select(run.baseline.first.list_entries(topic)))
    second = count_texts(select(run.baseline.second.list_entries(topic)))
    actual = count_texts(select(run.account.list_entries(topic)))
    abandoned = count_texts(select(run.account.list_abandoned(topic)))

    # A text is missing if both runs without faults have it. If the texts vary between runs, as with a timestamp, only
    # the number of records shows that some are missing.
    missing = (first & second) - actual
    count_deficit = min(first.total(), second.total()) - actual.total()
    unnamed_count = max(count_deficit - missing.total(), 0)

    # The abandoned texts that were never stored can name those records, if the usual number of records is stable.
    # But after an aborted transaction, an application writes other records in place of the abandoned ones.
    uses_transactions = "EndTxn" in run.ledger.apis
    candidates = [] if uses_transactions else sorted(abandoned.keys() - actual.keys() - missing.keys())
    named_count = min(unnamed_count, len(candidates)) if first.total() == second.total() else 0
    missing.update(candidates[:named_count])

    if run.baseline.settings.compares_last:
        abandoned -= count_texts(_list_replaced(topic, run.ledger))
    required_texts = abandoned & missing
    other_texts = missing - required_texts
    required = run.build_missing_records(topic, required_texts, first_number)
    others = run.build_missing_records(topic, other_texts, first_number + len(required))
    records = [*required, *(record._replace(is_required=False) for record in others)]

    lacks_unnamed_record = unnamed_count > named_count
    lacks_unusual_record = len(candidates) > named_count
    return Shortfall(records, has_unexplained=bool(others) or lacks_unnamed_record or lacks_unusual_record)


def _list_replaced(topic: str, ledger: Ledger) -> Iterator[Entry]:
    """Yield the records sent to a topic whose key later got another, acknowledged value.

    In a table, the later value replaces the earlier one, so the earlier record is not needed.
    """
    later_keys: set[bytes] = set()
    for write in reversed([write for write in ledger.writes if write.topic == topic]):
        yield from (entry for entry in write.entries if entry.key in later_keys)
        if write.state is WriteState.ACKNOWLEDGED:
            later_keys.update(entry.key for entry in write.entries if entry.key is not None)
