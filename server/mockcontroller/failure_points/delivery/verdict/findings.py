"""Accounts for the records of a run: which are lost, repeated, unexpected, out of order or in another topic."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.cases.risks import RiskCode
from mockcontroller.failure_points.delivery.model.output import OutputDifference
from mockcontroller.failure_points.delivery.verdict import rules
from mockcontroller.failure_points.delivery.verdict.accepted_calls import has_rejected_last_calls
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account, RecordState
from mockcontroller.failure_points.delivery.verdict.comparison import ComparedRun
from mockcontroller.failure_points.delivery.verdict.differences import Change, MissingRecord, count_missing
from mockcontroller.failure_points.delivery.verdict.evidence import Evidence
from mockcontroller.failure_points.delivery.verdict.fates import Fate, Fates, assign_fates
from mockcontroller.failure_points.delivery.verdict.ordering import describe_order_changes, split_by_id
from mockcontroller.failure_points.delivery.verdict.other_topics import find_shortfalls
from mockcontroller.failure_points.delivery.verdict.stops import only_retries_bad_records
from mockcontroller.failure_points.delivery.verdict.unexpected_records import judge_new_records

if TYPE_CHECKING:
    from mockcontroller.failure_points.cases.points import Case
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class Findings(NamedTuple):
    """What is amiss with the records of a run. A text begins with its topic, unless that is the only output."""

    difference: OutputDifference
    """Its lost records are those with the fate lost, whether or not a rule covers them."""
    unstored: Counter[str]
    """The lost records that were acknowledged."""
    fates: Fates
    has_avoidable_duplicates: bool = False
    """False if restarts explain the duplicates of an application without input, which cannot know what it has sent."""
    order_changes: tuple[str, ...] = ()
    grown_topics: tuple[str, ...] = ()
    """The topics in which dead letters were looked for."""
    incomplete_topics: tuple[str, ...] = ()
    """The topics that are not judged, and that lack records for no known reason."""
    has_unusual_delivery: bool = False
    """Whether an unexpected record results from an input that is committed, but has no output, without faults."""
    has_rejected_last_calls: bool = False
    changes: tuple[Change, ...] = ()
    """The unexpected records that have a usual counterpart."""
    has_wrong_content: bool = False
    """Whether any unexpected record differs in more than a time, a serial number or a line without an id."""
    allowed_changes: tuple[str, ...] = ()
    """Examples of the records that other offsets or a bad record have changed."""
    has_unchecked_changes: bool = False
    """Whether those changes may hide a loss."""
    uncompared: tuple[str, ...] = ()
    """The regrouped records of which only the ids were checked."""
    unchecked_requests: tuple[str, ...] = ()
    """The requests to the user's own API whose new texts were not checked."""
    interruption: RiskCode | None = None
    """The risk of a stop or a skip. Either leaves the whole output incomplete, and so explains any other difference."""

    @property
    def has_uncovered_record(self) -> bool:
        """Whether an acknowledged record is not stored, or no rule covers a missing record. Either is wrong."""
        return bool(self.unstored or self.fates.select_covered(None))

    @property
    def has_loss(self) -> bool:
        """Whether such a record is more than a summary, and so means that an input is lost."""
        return bool(self.unstored) or not all(record.is_summary for record in self.fates.select_covered(None))

    @property
    def has_replaced_record(self) -> bool:
        """Whether an unexpected record stands in place of a usual one."""
        return any(change.is_replacement for change in self.changes)

    @property
    def diverted_count(self) -> int:
        """The number of missing records that have a dead letter, or may have one."""
        # The copies of a record in several topics count once.
        texts: Counter[str] = Counter()
        for (_, text), count in count_missing(self.fates.select_covered(*rules.DEAD_LETTER_RULES)).items():
            texts[text] = max(texts[text], count)
        return texts.total()


def check_acknowledgements(account: Account, baseline: Baseline) -> Findings:
    """Return the findings of a run without faults, whose output is the reference."""
    unstored = _find_unstored(account)
    fates = assign_fates(Evidence(ComparedRun(account, baseline), comparisons={}), missing=[])
    return Findings(OutputDifference(lost=unstored, duplicated=Counter(), unexpected=Counter()), unstored, fates)


def compare_with_baseline(
    account: Account, baseline: Baseline, case: Case = (), *, has_wrong_control: bool = False
) -> Findings:
    """Return all findings of a run. Without its ``case``, the rules about a rejected write cover no record."""
    ledger = account.ledger
    run = ComparedRun(account, baseline)
    comparisons = {source: run.compare(source) for source in baseline.outputs.sources}
    shortfalls = find_shortfalls(run)
    evidence = Evidence(run, comparisons, case, has_wrong_control=has_wrong_control)
    missing = [record for comparison in comparisons.values() for record in comparison.missing]
    missing += [record for shortfall in shortfalls.values() for record in shortfall.missing]
    fates = assign_fates(evidence, rules.apply_rules(missing, evidence))

    new_records = {source: judge_new_records(source, evidence, fates) for source in comparisons}
    unexpected = _merge({source: new.unexpected for source, new in new_records.items()}, ledger)
    unstored = _find_unstored(account)
    duplicated, has_avoidable_duplicates = _find_duplicates(evidence)
    lost = _count_lost(fates.select_missing(Fate.LOST), ledger)
    return Findings(
        OutputDifference(lost | unstored, duplicated, unexpected),
        unstored,
        fates,
        has_avoidable_duplicates=has_avoidable_duplicates,
        order_changes=tuple(_list_order_changes(evidence)),
        grown_topics=evidence.dead_letters.topics,
        incomplete_topics=tuple(topic for topic, shortfall in shortfalls.items() if shortfall.has_unexplained),
        has_unusual_delivery=bool(unexpected) and _has_unusual_delivery(fates, baseline),
        has_rejected_last_calls=has_rejected_last_calls(ledger, baseline),
        changes=tuple(change for new in new_records.values() for change in new.changes),
        has_wrong_content=any(new.has_wrong_content for new in new_records.values()),
        allowed_changes=tuple(new.allowed.example for new in new_records.values() if new.allowed.example),
        has_unchecked_changes=any(new.allowed.is_unchecked for new in new_records.values()),
        uncompared=tuple(text for comparison in comparisons.values() for text in comparison.uncompared),
        unchecked_requests=tuple(text for each in comparisons.values() for text in each.unchecked_requests),
        interruption=_find_interruption(evidence, fates, has_unexpected=bool(unexpected)),
    )


def _find_unstored(account: Account) -> Counter[str]:
    label = account.ledger.outputs.label
    return Counter(label(record.write.topic, record.entry.text) for record in account.select(RecordState.LOST))


def _count_lost(records: Sequence[MissingRecord], ledger: Ledger) -> Counter[str]:
    # A total that no rule covers counts as unexpected.
    counts = count_missing(record for record in records if record.rule is not None or not record.is_summary)
    return Counter(ledger.outputs.label(source, text) for source, text in counts.elements())


def _find_interruption(evidence: Evidence, fates: Fates, *, has_unexpected: bool) -> RiskCode | None:
    if evidence.stop_risk is not None:
        return None if only_retries_bad_records(evidence.ledger, fates) else evidence.stop_risk
    if fates.select_covered(rules.QUIET_AT_BAD_RECORD):
        return RiskCode.BAD_RECORD
    # A skip may also show only as a change, such as another last value.
    has_skipped = bool(fates.select_covered(rules.SKIP_TO_LATEST)) or (bool(evidence.skips.inputs) and has_unexpected)
    return RiskCode.LATEST if has_skipped else None


def _has_unusual_delivery(fates: Fates, baseline: Baseline) -> bool:
    usually_dropped = {record.identity for record in baseline.inputs_without_output - baseline.waiting_inputs}
    return any(record.identity in usually_dropped for record in fates.select_inputs(Fate.DELIVERED))


def _find_duplicates(evidence: Evidence) -> tuple[Counter[str], bool]:
    """Return the duplicates, and whether the application could have avoided any."""
    ledger, baseline = evidence.ledger, evidence.baseline
    run, comparisons = evidence.run, evidence.comparisons
    if ledger.before_rerun is not None and not baseline.settings.service:
        # What a command repeats in the further run is no duplicate, since the command did not ask for that run.
        # A service is restarted in production too.
        run = ComparedRun(Account(ledger.before_rerun), baseline)
        comparisons = {source: run.compare(source) for source in comparisons}
    duplicated = _merge({source: comparison.duplicated for source, comparison in comparisons.items()}, ledger)
    if baseline.has_input:
        return duplicated, bool(duplicated)
    beyond_restarts = OutputDifference.of(run.account.output, baseline.first.output, copies=len(run.ledger.attempts))
    return duplicated, bool(beyond_restarts.duplicated)


def _list_order_changes(evidence: Evidence) -> Iterator[str]:
    run = evidence.run
    for topic in run.ledger.outputs.keyed_sources if run.baseline.settings.ordered else ():
        actual = run.account.outputs[topic]
        expected = run.baseline.first.outputs[topic]
        changes = list(describe_order_changes(actual, expected))
        if not changes and evidence.comparisons[topic].is_regrouped:
            index = run.traces.indexes[topic]
            changes = list(describe_order_changes(split_by_id(actual, index), split_by_id(expected, index)))
        yield from (run.ledger.outputs.label(topic, change) for change in changes)


def _merge(texts_by_source: Mapping[str, Counter[str]], ledger: Ledger) -> Counter[str]:
    label = ledger.outputs.label
    return Counter(label(source, text) for source, texts in texts_by_source.items() for text in texts.elements())
