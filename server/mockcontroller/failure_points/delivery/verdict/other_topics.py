"""Finds what the topics beside the output lack.

Such a topic may hold statistics or state, which a restart changes. So only a record that the application tried to
write, before it reported success, is judged there.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.delivery.model.ledger import Entry, Input, Ledger, WriteState, count_texts
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account, RecordState
from mockcontroller.failure_points.delivery.verdict.output_choice import is_state_topic

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class Shortfall(NamedTuple):
    """What one topic lacks, of the records that both runs without faults have there."""

    abandoned: Counter[str]
    has_unexplained: bool
    """Whether it lacks other records too."""


def find_shortfalls(account: Account, baseline: Baseline) -> dict[str, Shortfall]:
    """Return the shortfall of each topic in which a missing record means anything."""
    return {topic: _find_shortfall(topic, account, baseline) for topic in _list_comparable_topics(account, baseline)}


def list_inputs_without_side_output(account: Account, baseline: Baseline) -> Iterator[Input]:
    """Yield the inputs that such a topic lacks, although it certainly has them in both runs without faults."""
    for topic in _list_comparable_topics(account, baseline):
        index = baseline.traces.indexes[topic]
        if index.is_certain and not is_state_topic(topic):
            runs = (baseline.first, baseline.second, account)
            first, second, actual = (set(index.find_origins(*run.list_entries(topic))) for run in runs)
            absent = (first & second) - actual
            yield from (record for record in baseline.first.ledger.inputs if record in absent)


def _list_comparable_topics(account: Account, baseline: Baseline) -> list[str]:
    purged_topics = {record.write.topic for record in account.select(RecordState.DELETED)}
    topics = [topic for topic in baseline.first.ledger.other_topics if topic not in purged_topics]
    if baseline.settings.compares_last:
        # A changelog has the intermediate values, which differ between runs.
        topics = [topic for topic in topics if not is_state_topic(topic)]
    return topics


def _find_shortfall(topic: str, account: Account, baseline: Baseline) -> Shortfall:
    entries = account.list_entries(topic)
    first = baseline.first.list_entries(topic)
    second = baseline.second.list_entries(topic)
    missing = (count_texts(first) & count_texts(second)) - count_texts(entries)
    missing_count = max(missing.total(), min(len(first), len(second)) - len(entries))
    abandoned = count_texts(account.list_abandoned(topic))
    # After an aborted transaction, an application writes other records in place of the abandoned ones.
    unstored = set() if "EndTxn" in account.ledger.apis else abandoned.keys() - count_texts(entries).keys()
    if len(first) == len(second):
        # Where the content varies between runs, as with a time, the number still shows that records are missing.
        missing.update(sorted(unstored - missing.keys())[: missing_count - missing.total()])
    if baseline.settings.compares_last:
        abandoned -= count_texts(_list_replaced(topic, account.ledger))
    abandoned &= missing
    return Shortfall(abandoned, missing_count > abandoned.total() or not unstored <= missing.keys())


def _list_replaced(topic: str, ledger: Ledger) -> Iterator[Entry]:
    """Yield the written records whose key has a later acknowledged value, which makes up for them in a table."""
    later_keys: set[bytes] = set()
    for write in reversed([write for write in ledger.writes if write.topic == topic]):
        yield from (entry for entry in write.entries if entry.key in later_keys)
        if write.state is WriteState.ACKNOWLEDGED:
            later_keys.update(entry.key for entry in write.entries if entry.key is not None)
