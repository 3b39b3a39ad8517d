"""Accounts for the records of a run: which are lost, repeated, unexpected, out of order or in another topic."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.delivery.model.ledger import Ledger, count_texts
from mockcontroller.failure_points.delivery.model.output import OutputDifference
from mockcontroller.failure_points.delivery.verdict.accepted_calls import has_rejected_last_calls
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account, RecordState
from mockcontroller.failure_points.delivery.verdict.dead_letters import DeadLetters
from mockcontroller.failure_points.delivery.verdict.fates import Fate, Fates, assign_fates
from mockcontroller.failure_points.delivery.verdict.ordering import describe_order_changes
from mockcontroller.failure_points.delivery.verdict.other_topics import find_shortfalls
from mockcontroller.failure_points.delivery.verdict.shifted_records import allow_for_shift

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
    has_rejected_last_calls: bool = False
    changes: tuple[str, ...] = ()
    """Examples of the records that other offsets or a bad record have changed."""
    has_unchecked_changes: bool = False

    @property
    def diverted_count(self) -> int:
        """The number of missing records that have a dead letter, or may have one."""
        counts = Counter((record.source, record.text) for record in self.fates.select_missing(Fate.DEAD_LETTER))
        # The copies of a record in several topics count once.
        texts: Counter[str] = Counter()
        for (_, text), count in counts.items():
            texts[text] = max(texts[text], count)
        return texts.total()


def check_acknowledgements(account: Account, baseline: Baseline) -> Findings:
    """Return the findings of a run without faults, whose output is the reference."""
    unstored = _find_unstored(account)
    fates = assign_fates(account, baseline, {}, DeadLetters(account, baseline, topics=()))
    return Findings(OutputDifference(lost=unstored, duplicated=Counter(), unexpected=Counter()), unstored, fates)


def compare_with_baseline(account: Account, baseline: Baseline) -> Findings:
    """Return all findings of a run."""
    ledger = account.ledger
    shifts = {
        source: allow_for_shift(source, difference, account, baseline)
        for source, difference in baseline.compare(account).items()
    }
    differences = {source: shift.difference for source, shift in shifts.items()}
    shortfalls = find_shortfalls(account, baseline)
    # A topic that gets dead letters without faults too may be among the outputs.
    grown_outputs = [topic for topic in ledger.outputs.topics if differences[topic].unexpected]
    dead_letters = DeadLetters(account, baseline, [*ledger.other_topics, *grown_outputs])

    missing = {source: difference.lost for source, difference in differences.items()}
    missing.update((topic, shortfall.abandoned) for topic, shortfall in shortfalls.items())
    fates = assign_fates(account, baseline, missing, dead_letters)
    lost = Counter(ledger.outputs.label(record.source, record.text) for record in fates.select_missing(Fate.LOST))
    unexpected = {}
    for source, difference in differences.items():
        new_texts = difference.unexpected - _count_dead_letters(source, account, baseline, fates, dead_letters)
        if ledger.before_rerun is not None and not baseline.has_input:
            # The further run of a job may go on with new work, such as the next page of an outbox.
            new_texts &= baseline.compare(Account(ledger.before_rerun))[source].unexpected
        unexpected[source] = new_texts - _count_early_results(source, new_texts, account, baseline)
    if ledger.situation.arrival.has_bad_records or ledger.situation.arrival.has_expiry:
        # A service may write anything about a bad record or an expired offset.
        unexpected.clear()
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
        has_rejected_last_calls=has_rejected_last_calls(ledger, baseline),
        changes=tuple(shift.change for shift in shifts.values() if shift.change),
        has_unchecked_changes=any(shift.is_unchecked for shift in shifts.values()),
    )


def _find_unstored(account: Account) -> Counter[str]:
    label = account.ledger.outputs.label
    return Counter(label(record.write.topic, record.entry.text) for record in account.select(RecordState.LOST))


def _count_dead_letters(
    source: str, account: Account, baseline: Baseline, fates: Fates, dead_letters: DeadLetters
) -> Counter[str]:
    """Return the dead letters in an output, if they restore records of another. A whole batch may be among them."""
    diverted_sources = {record.source for record in fates.select_missing(Fate.DEAD_LETTER)} - {source}
    if source not in dead_letters.topics or not diverted_sources:
        return Counter()
    ledger = account.ledger
    sent = [entry for write in ledger.writes if write.topic in diverted_sources for entry in write.entries]
    values = {entry.value for entry in [*sent, *baseline.first.output, *ledger.fetched_inputs]}
    letters = [letter for value in values for letter in dead_letters.find(value)]
    return count_texts({letter.entry for letter in letters if letter.topic == source})


def _count_early_results(source: str, new_texts: Counter[str], account: Account, baseline: Baseline) -> Counter[str]:
    """Return those of an output's new texts that result from inputs which still wait without faults."""
    if not new_texts or not baseline.waiting_inputs:
        return Counter()
    index = baseline.traces.indexes[source]
    if index.is_certain:
        entries = [entry for entry in account.outputs[source] if entry.text in new_texts]
        return count_texts(
            entry for entry in entries if baseline.waiting_inputs.intersection(index.find_origins(entry))
        )
    left = {record.identity for record in baseline.list_uncommitted(account.ledger)}
    # A crash may follow the write of such a result, so after a restart its input need not be committed.
    was_restarted = len(account.ledger.attempts) > 1
    early_count = sum(was_restarted or record.identity not in left for record in baseline.waiting_inputs)
    return new_texts if len(new_texts) <= baseline.estimate_outputs(source, early_count) else Counter()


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
    if baseline.has_input:
        return duplicated, bool(duplicated)
    beyond_restarts = OutputDifference.of(account.output, baseline.first.output, copies=len(account.ledger.attempts))
    return duplicated, bool(beyond_restarts.duplicated)


def _list_order_changes(account: Account, baseline: Baseline) -> Iterator[str]:
    outputs = account.ledger.outputs
    for topic in outputs.keyed_sources if baseline.settings.ordered else ():
        for change in describe_order_changes(account.outputs[topic], baseline.first.outputs[topic]):
            yield outputs.label(topic, change)


def _merge(texts_by_source: Mapping[str, Counter[str]], ledger: Ledger) -> Counter[str]:
    label = ledger.outputs.label
    return Counter(label(source, text) for source, texts in texts_by_source.items() for text in texts.elements())
