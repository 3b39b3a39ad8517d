"""Accounts for the records of a run: which are lost, repeated, unexpected, out of order or in another topic."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.delivery.model.ledger import Ledger, count_texts
from mockcontroller.failure_points.delivery.model.output import OutputDifference
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account, RecordState
from mockcontroller.failure_points.delivery.verdict.dead_letters import DeadLetters
from mockcontroller.failure_points.delivery.verdict.fates import Fate, Fates, assign_fates
from mockcontroller.failure_points.delivery.verdict.ordering import describe_order_changes
from mockcontroller.failure_points.delivery.verdict.other_topics import find_shortfalls

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class Findings(NamedTuple):
    """What is amiss with the records of a run. A text begins with its topic, unless that is the only output."""

    difference: OutputDifference
    unstored: Counter[str]
    """The lost records that were acknowledged."""
    fates: Fates
    has_avoidable_duplicates: bool = False
    """False if restarts explain them, in an application without input, which cannot know what it has sent."""
    order_changes: tuple[str, ...] = ()
    grown_topics: tuple[str, ...] = ()
    """The topics in which dead letters were looked for."""
    incomplete_topics: tuple[str, ...] = ()
    """The topics beside the output that lack records, for no known reason. Their content may depend on restarts."""
    has_unusual_delivery: bool = False
    """Whether an unexpected record results from an input that is committed, but has no output, without faults."""

    @property
    def diverted_count(self) -> int:
        """The number of missing records that have a dead letter, or may have one."""
        counts = Counter(record.source for record in self.fates.select_missing(Fate.DEAD_LETTER))
        return max(counts.values(), default=0)


def check_acknowledgements(account: Account, baseline: Baseline) -> Findings:
    """Return the findings of a run without faults, whose output is the reference."""
    unstored = _find_unstored(account)
    fates = assign_fates(account, baseline, {}, DeadLetters(account, account, topics=()))
    return Findings(OutputDifference(lost=unstored, duplicated=Counter(), unexpected=Counter()), unstored, fates)


def compare_with_baseline(account: Account, baseline: Baseline) -> Findings:
    """Return all findings of a run."""
    ledger = account.ledger
    differences = baseline.compare(account)
    shortfalls = find_shortfalls(account, baseline)
    # A topic that gets dead letters without faults too may be among the outputs.
    grown_outputs = [topic for topic in ledger.outputs.topics if differences[topic].unexpected]
    dead_letters = DeadLetters(account, baseline.first, [*ledger.other_topics, *grown_outputs])

    missing = {source: difference.lost for source, difference in differences.items()}
    missing.update((topic, shortfall.abandoned) for topic, shortfall in shortfalls.items())
    fates = assign_fates(account, baseline, missing, dead_letters)
    lost = Counter(ledger.outputs.label(record.source, record.text) for record in fates.select_missing(Fate.LOST))
    unexpected = {
        source: _select_unexpected(source, difference.unexpected, account, baseline, dead_letters)
        for source, difference in differences.items()
        if difference.unexpected
    }
    unstored = _find_unstored(account)
    duplicated, has_avoidable_duplicates = _find_duplicates(account, baseline)
    return Findings(
        OutputDifference(lost | unstored, duplicated, _merge(unexpected, ledger)),
        unstored,
        fates,
        has_avoidable_duplicates=has_avoidable_duplicates,
        order_changes=tuple(_list_order_changes(account, baseline)),
        grown_topics=dead_letters.topics,
        incomplete_topics=tuple(topic for topic, shortfall in shortfalls.items() if shortfall.has_unexplained),
        has_unusual_delivery=any(unexpected.values()) and _has_unusual_delivery(fates, baseline),
    )


def _find_unstored(account: Account) -> Counter[str]:
    label = account.ledger.outputs.label
    return Counter(label(record.write.topic, record.entry.text) for record in account.select(RecordState.LOST))


def _select_unexpected(
    source: str, new_texts: Counter[str], account: Account, baseline: Baseline, dead_letters: DeadLetters
) -> Counter[str]:
    """Return an output's new texts, without dead letters and the results of inputs that usually still wait."""
    ledger = account.ledger
    entries = [entry for entry in account.outputs[source] if entry.text in new_texts]
    if source in dead_letters.topics:
        values = {entry.value for write in ledger.writes if write.topic != source for entry in write.entries}
        values.update(entry.value for entry in [*baseline.first.output, *ledger.fetched_inputs])
        letters = {letter.entry for value in values for letter in dead_letters.find(value) if letter.topic == source}
        new_texts = new_texts - count_texts(letters)

    index = baseline.traces.indexes[source]
    if index.is_certain:
        early = [entry for entry in entries if not baseline.waiting_inputs.isdisjoint(index.find_origins(entry))]
        return new_texts - count_texts(early)
    # A crash may follow the write of such a result, so its input need not be committed.
    may_be_early = len(new_texts) <= baseline.estimate_outputs(source, len(baseline.waiting_inputs))
    has_other_progress = len(ledger.attempts) > 1 or _list_left(ledger) != _list_left(baseline.first.ledger)
    return Counter() if may_be_early and has_other_progress else new_texts


def _list_left(ledger: Ledger) -> set[object]:
    return {record.identity for record in ledger.uncommitted_inputs}


def _has_unusual_delivery(fates: Fates, baseline: Baseline) -> bool:
    usually_dropped = {record.identity for record in baseline.inputs_without_output - baseline.waiting_inputs}
    return any(record.identity in usually_dropped for record in fates.select_inputs(Fate.DELIVERED))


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


def _merge(texts_by_source: Mapping[str, Counter[str]], ledger: Ledger) -> Counter[str]:
    label = ledger.outputs.label
    return Counter(label(source, text) for source, texts in texts_by_source.items() for text in texts.elements())
