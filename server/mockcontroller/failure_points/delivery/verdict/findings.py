"""Accounts for the records of a run: which are lost, repeated, unexpected, out of order or in another topic."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.delivery.model.ledger import Entry, Ledger, WriteState, count_texts
from mockcontroller.failure_points.delivery.model.output import OutputDifference
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account, RecordState
from mockcontroller.failure_points.delivery.verdict.dead_letters import DeadLetters
from mockcontroller.failure_points.delivery.verdict.ordering import describe_order_changes
from mockcontroller.failure_points.delivery.verdict.output_choice import is_state_topic

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class Findings(NamedTuple):
    """What is amiss with the records of a run. A text begins with its topic, unless that is the only output."""

    difference: OutputDifference
    unstored: Counter[str]
    """The lost records that were acknowledged."""
    has_avoidable_duplicates: bool = False
    """False if restarts explain them, in an application without input, which cannot know what it has sent."""
    order_changes: tuple[str, ...] = ()
    diverted_count: int = 0
    """The number of missing records that have a dead letter."""
    grown_topics: tuple[str, ...] = ()
    """The topics in which dead letters were looked for."""
    incomplete_topics: tuple[str, ...] = ()
    """The topics beside the output that lack records, for no known reason. Their content may depend on restarts."""


def find_unstored(account: Account) -> Findings:
    """Return the findings that need no other run."""
    lost_records = account.select(RecordState.LOST)
    label = account.ledger.outputs.label
    unstored = Counter(label(record.write.topic, record.entry.text) for record in lost_records)
    return Findings(OutputDifference(lost=unstored, duplicated=Counter(), unexpected=Counter()), unstored)


def compare_with_baseline(account: Account, baseline: Baseline) -> Findings:
    """Return all findings of a run."""
    ledger = account.ledger
    differences = baseline.compare(account)
    # A topic that gets dead letters without faults too may be among the outputs.
    grown_outputs = [topic for topic in ledger.outputs.topics if differences[topic].is_surplus]
    dead_letters = DeadLetters(account, baseline.first, [*ledger.other_topics, *grown_outputs])
    lost = {}
    diverted: Counter[str] = Counter()
    for source, difference in differences.items():
        found = dead_letters.find(source, difference.lost, baseline.first.outputs[source])
        lost[source] = difference.lost - found
        diverted |= found
    unexpected = {
        source: difference.unexpected
        for source, difference in differences.items()
        if source not in dead_letters.topics or difference.unexpected.total() > diverted.total()
    }

    incomplete_topics = []
    for topic in _list_comparable_other_topics(account, baseline):
        shortfall = _find_shortfall(topic, account, baseline, dead_letters)
        lost[topic] = shortfall.lost
        diverted |= shortfall.diverted
        if shortfall.has_unexplained:
            incomplete_topics.append(topic)

    unstored = find_unstored(account).unstored
    duplicated, has_avoidable_duplicates = _find_duplicates(account, baseline)
    return Findings(
        OutputDifference(_merge(lost, ledger) | unstored, duplicated, _merge(unexpected, ledger)),
        unstored,
        has_avoidable_duplicates=has_avoidable_duplicates,
        order_changes=tuple(_list_order_changes(account, baseline)),
        diverted_count=diverted.total(),
        grown_topics=tuple(dead_letters.topics),
        incomplete_topics=tuple(incomplete_topics),
    )


def _find_duplicates(account: Account, baseline: Baseline) -> tuple[Counter[str], bool]:
    """Return the duplicates, and whether any was avoidable."""
    ledger = account.ledger
    if ledger.before_rerun is not None and not baseline.settings.service:
        # What the run after an early end repeats is no duplicate, since the application did not ask for that run.
        # A service is restarted in production too.
        account = Account(ledger.before_rerun)
    by_source = {source: difference.duplicated for source, difference in baseline.compare(account).items()}
    duplicated = _merge(by_source, ledger)
    if baseline.reads_input:
        return duplicated, bool(duplicated)
    beyond_restarts = OutputDifference.of(account.output, baseline.first.output, copies=len(account.ledger.attempts))
    return duplicated, bool(beyond_restarts.duplicated)


def _list_order_changes(account: Account, baseline: Baseline) -> Iterator[str]:
    outputs = account.ledger.outputs
    for topic in outputs.topics if baseline.settings.ordered else ():
        for change in describe_order_changes(account.outputs[topic], baseline.first.outputs[topic]):
            yield outputs.label(topic, change)


def _list_comparable_other_topics(account: Account, baseline: Baseline) -> list[str]:
    """Return the topics beside the output in which a missing record means anything."""
    purged_topics = {record.write.topic for record in account.select(RecordState.DELETED)}
    topics = [topic for topic in baseline.first.ledger.other_topics if topic not in purged_topics]
    if baseline.settings.compares_last:
        # A changelog has the intermediate values, which differ between runs.
        return [topic for topic in topics if not is_state_topic(topic)]
    return topics


class _Shortfall(NamedTuple):
    lost: Counter[str]
    diverted: Counter[str]
    has_unexplained: bool


def _find_shortfall(topic: str, account: Account, baseline: Baseline, dead_letters: DeadLetters) -> _Shortfall:
    """Find what a topic beside the output lacks, of the records that both runs without faults have there.

    Such a topic may hold statistics or state, which a restart changes. So a missing record is lost only if the
    application tried to write it, and then reported success.
    """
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
    diverted = dead_letters.find(topic, missing, first)
    if baseline.settings.compares_last:
        abandoned -= count_texts(_list_replaced(topic, account.ledger))
    lost = (missing - diverted) & abandoned
    has_unexplained = missing_count > lost.total() + diverted.total() or not unstored <= missing.keys()
    return _Shortfall(lost, diverted, has_unexplained)


def _list_replaced(topic: str, ledger: Ledger) -> Iterator[Entry]:
    """Yield the written records whose key has a later acknowledged value, which makes up for them in a table."""
    later_keys: set[bytes] = set()
    for write in reversed([write for write in ledger.writes if write.topic == topic]):
        yield from (entry for entry in write.entries if entry.key in later_keys)
        if write.state is WriteState.ACKNOWLEDGED:
            later_keys.update(entry.key for entry in write.entries if entry.key is not None)


def _merge(texts_by_source: Mapping[str, Counter[str]], ledger: Ledger) -> Counter[str]:
    label = ledger.outputs.label
    return Counter(label(source, text) for source, texts in texts_by_source.items() for text in texts.elements())
