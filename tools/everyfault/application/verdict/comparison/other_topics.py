"""Finds the records that are missing from the written topics that are not judged.

Such a topic may hold statistics or state, which a restart changes. So the only records that a run must deliver there
are the *abandoned* ones: records that the application tried to write without success, in a process that then exited
with 0.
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
    """Whether the topic lacks a record that the application did not abandon, or one that only this run has sent.

    A record is *abandoned* if its write has failed, and the process has still exited with 0.
    """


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
    usual = compare_ids(topic, second, first, index, IdTerms(allows_any_words=True))
    terms = run.build_terms(topic, ignores_texts=bool(usual.unexpected))._replace(allows_any_words=True)
    comparison = compare_ids(topic, actual, first, index, terms)
    varying_ids = {text for record in usual.missing for text in record.ids}
    abandoned_ids = index.find_ids(*run.account.list_abandoned(topic))
    missing = [
        record._replace(is_required=record.ids <= abandoned_ids)
        for record in comparison.missing
        if record.ids.isdisjoint(varying_ids)
    ]
    missing_ids = {text for record in missing for text in record.ids}
    has_other_loss = not abandoned_ids <= missing_ids | index.find_ids(*actual)
    has_replacement = any(change.is_replacement for change in comparison.changes)
    return Shortfall(missing, has_other_loss or has_replacement or not all(record.is_required for record in missing))


def _compare_texts(topic: str, run: ComparedRun, first_number: int) -> Shortfall:
    """Return what a topic that is not judged lacks, among the records that contain no input's id."""
    index = run.traces.indexes[topic]

    def select(entries: Sequence[Entry]) -> list[Entry]:
        return select_without_id(entries, run.baseline.first.list_entries(topic), index)

    entries = select(run.account.list_entries(topic))
    first = select(run.baseline.first.list_entries(topic))
    second = select(run.baseline.second.list_entries(topic))
    missing = (count_texts(first) & count_texts(second)) - count_texts(entries)
    missing_count = max(missing.total(), min(len(first), len(second)) - len(entries))
    abandoned = count_texts(select(run.account.list_abandoned(topic)))
    # After an aborted transaction, an application writes other records in place of the abandoned ones.
    unstored = set() if "EndTxn" in run.ledger.apis else abandoned.keys() - count_texts(entries).keys()
    if len(first) == len(second):
        # If the content varies between runs, as a timestamp does, the number of records still shows that some are
        # missing.
        missing.update(sorted(unstored - missing.keys())[: missing_count - missing.total()])
    if run.baseline.settings.compares_last:
        abandoned -= count_texts(_list_replaced(topic, run.ledger))
    abandoned &= missing

    required = run.build_missing_records(topic, abandoned, first_number)
    others = run.build_missing_records(topic, missing - abandoned, first_number + len(required))
    records = [*required, *(record._replace(is_required=False) for record in others)]
    return Shortfall(records, missing_count > abandoned.total() or not unstored <= missing.keys())


def _list_replaced(topic: str, ledger: Ledger) -> Iterator[Entry]:
    """Yield the records sent to a topic whose key later got another, acknowledged value.

    In a table, the later value replaces the earlier one, so the earlier record is not needed.
    """
    later_keys: set[bytes] = set()
    for write in reversed([write for write in ledger.writes if write.topic == topic]):
        yield from (entry for entry in write.entries if entry.key in later_keys)
        if write.state is WriteState.ACKNOWLEDGED:
            later_keys.update(entry.key for entry in write.entries if entry.key is not None)
