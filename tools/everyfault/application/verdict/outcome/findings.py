"""Accounts for the records of a run: which are lost, repeated, unexpected, out of order or in another topic."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.output import OutputDifference
from everyfault.application.verdict.accounting.acknowledgements import Account, RecordState
from everyfault.application.verdict.accounting.differences import Change
from everyfault.application.verdict.accounting.missing_records import Fate, Fates, MissingRecord, count_missing
from everyfault.application.verdict.comparison.accepted_calls import has_rejected_last_calls
from everyfault.application.verdict.comparison.compared_runs import ComparedRun
from everyfault.application.verdict.comparison.ordering import describe_order_changes, split_by_id
from everyfault.application.verdict.comparison.other_topics import find_shortfalls
from everyfault.application.verdict.outcome.fates import assign_fates
from everyfault.application.verdict.outcome.unexpected_records import judge_new_records
from everyfault.application.verdict.rulebook import rules
from everyfault.application.verdict.rulebook.evidence import Evidence
from everyfault.application.verdict.rulebook.stops import only_retries_bad_records
from everyfault.cases.risks import RiskCode

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.cases.points import Case


class Findings(NamedTuple):
    """Everything that is amiss with the records of a run.

    The text of a record begins with the record's topic, unless that topic is the only output.
    """

    difference: OutputDifference
    """The lost, duplicated and unexpected records.

    A record is listed as lost if it has the fate lost, even if a rule covers the record so that the case is not wrong.
    """
    unstored: Counter[str]
    """The records that a broker has acknowledged, but that are not in the log."""
    fates: Fates
    has_avoidable_duplicates: bool = False
    """Whether the run has duplicates that the application could have avoided.

    An application that reads no input cannot know what it has sent before a restart. So it may send each record once in
    each attempt.
    """
    order_changes: tuple[str, ...] = ()
    grown_topics: tuple[str, ...] = ()
    """The topics in which dead letters were looked for."""
    incomplete_topics: tuple[str, ...] = ()
    """The topics that are not judged, and that lack some of the baseline's records for no known reason."""
    has_unusual_delivery: bool = False
    """Whether the run has unexpected records, and has delivered an input that the baseline commits without output."""
    has_rejected_last_calls: bool = False
    changes: tuple[Change, ...] = ()
    """The unexpected records that correspond to a record of the baseline, each paired with that record."""
    has_wrong_content: bool = False
    """Whether any unexpected record has wrong content.

    A different time or serial number does not count, and neither does a record without an id in an output that has a
    certain link.
    """
    allowed_changes: tuple[str, ...] = ()
    """Examples of the records that have rightly changed, because the input had other offsets or a bad record."""
    has_unchecked_changes: bool = False
    """Whether any of the allowed changes may hide a loss."""
    uncompared: tuple[str, ...] = ()
    """The records that group the inputs differently than the baseline, so that only their ids were checked."""
    unchecked_requests: tuple[str, ...] = ()
    """The requests to the user's own API that differ from the baseline, and whose content was not checked."""
    interruption: RiskCode | None = None
    """The risk to report if the service stopped at a bad record or an expired offset, or skipped to the latest offset.

    A stop or a skip leaves the whole output incomplete, and so explains any other difference from the baseline.
    """
    has_stopped_short: bool = False
    """Whether a service has stopped before all the missing records that no rule covers, and so has lost none yet."""

    @property
    def has_uncovered_record(self) -> bool:
        """Whether an acknowledged record is not stored, or no rule covers a missing record. Either is wrong."""
        return bool(self.unstored or self.fates.select_covered(None))

    @property
    def has_loss(self) -> bool:
        """Whether an input is lost: an acknowledged record is not stored, or no rule covers a missing record.

        A missing summary, such as a total, does not count, since it belongs to no single input.
        """
        return bool(self.unstored) or not all(record.is_summary for record in self.fates.select_covered(None))

    @property
    def has_replaced_record(self) -> bool:
        """Whether an unexpected record has replaced a record of the baseline."""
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
    """Return the findings of a run without faults, by checking only that each acknowledged record is stored.

    The output of such a run is itself the reference, so there is nothing to compare it with.
    """
    unstored = _find_unstored(account)
    fates = assign_fates(Evidence(ComparedRun(account, baseline), comparisons={}), missing=[])
    return Findings(OutputDifference(lost=unstored, duplicated=Counter(), unexpected=Counter()), unstored, fates)


def compare_with_baseline(
    account: Account, baseline: Baseline, case: Case = (), *, has_wrong_control: bool = False
) -> Findings:
    """Compare a run with the baseline, and return all findings.

    If ``case`` is omitted, the rules about a rejected write cover no record.
    """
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
        has_stopped_short=not unstored and _has_stopped_short(evidence, fates),
    )


def _has_stopped_short(evidence: Evidence, fates: Fates) -> bool:
    records = [record for record in fates.select_covered(None) if not record.is_summary]
    return evidence.baseline.settings.service and bool(records) and evidence.passes.has_stopped_before(records)


def _find_unstored(account: Account) -> Counter[str]:
    label = account.ledger.outputs.label
    return Counter(label(record.write.topic, record.entry.text) for record in account.select(RecordState.LOST))


def _count_lost(records: Sequence[MissingRecord], ledger: Ledger) -> Counter[str]:
    # A missing total that no rule covers is reported as unexpected, not as lost.
    counts = count_missing(record for record in records if record.rule is not None or not record.is_summary)
    return Counter(ledger.outputs.label(source, text) for source, text in counts.elements())


def _find_interruption(evidence: Evidence, fates: Fates, *, has_unexpected: bool) -> RiskCode | None:
    if evidence.stop_risk is not None:
        return None if only_retries_bad_records(evidence.ledger, fates) else evidence.stop_risk
    if fates.select_covered(rules.QUIET_AT_BAD_RECORD):
        return RiskCode.BAD_RECORD
    # A skip may leave no record missing, and show only as a changed record, such as another last value.
    has_skipped = bool(fates.select_covered(rules.SKIP_TO_LATEST)) or (bool(evidence.skips.inputs) and has_unexpected)
    return RiskCode.LATEST if has_skipped else None


def _has_unusual_delivery(fates: Fates, baseline: Baseline) -> bool:
    usually_dropped = {record.identity for record in baseline.inputs_without_output - baseline.waiting_inputs}
    return any(record.identity in usually_dropped for record in fates.select_inputs(Fate.DELIVERED))


def _find_duplicates(evidence: Evidence) -> tuple[Counter[str], bool]:
    """Return the duplicated records, and whether the application could have avoided any of them."""
    ledger, baseline = evidence.ledger, evidence.baseline
    run, comparisons = evidence.run, evidence.comparisons
    if ledger.before_rerun is not None and not baseline.settings.service:
        # What a command repeats in the rerun is no duplicate, since the runner started that rerun unasked. The rerun of
        # a service does count, since a service is restarted in production too.
        run = ComparedRun(baseline.build_account(ledger.before_rerun), baseline)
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
