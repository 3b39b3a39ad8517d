"""Decides whether the end of a situation is only a risk, since a user may want it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import TYPE_CHECKING

from mockcontroller.failure_points.cases.risks import RiskCode
from mockcontroller.failure_points.delivery.model.ledger import Entry, Input, Ledger, StopReason
from mockcontroller.failure_points.delivery.verdict.fates import Fate
from mockcontroller.failure_points.delivery.verdict.stops import has_tolerable_stop

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline
    from mockcontroller.failure_points.delivery.verdict.findings import Findings


def find_situation_risk(ledger: Ledger, findings: Findings, baseline: Baseline) -> RiskCode | None:
    """Return the risk that accounts for a run's missing records or its stop, if one does."""
    arrival = ledger.situation.arrival
    if (
        findings.unstored
        or only_retries_bad_records(ledger, findings)
        or has_loss_before_stop(ledger, findings, baseline)
    ):
        return None
    if has_tolerable_stop(ledger, baseline):
        return RiskCode.BAD_RECORD if arrival.has_bad_records else RiskCode.EXPIRED_OFFSET
    if arrival.has_bad_records and _has_stopped_without_offsets(ledger, findings):
        return RiskCode.BAD_RECORD
    if arrival.resets_position and baseline.starts_at_latest and ledger.has_caught_up:
        has_skipped = len(ledger.fetched_inputs) < len(baseline.first.ledger.fetched_inputs)
        if arrival.lacks_start_offsets:
            has_skipped |= _has_skipped_between_stages(ledger, findings, baseline)
        return RiskCode.LATEST if has_skipped and not _has_lost_before_expiry(ledger, findings) else None
    return None


def _has_skipped_between_stages(ledger: Ledger, findings: Findings, baseline: Baseline) -> bool:
    """Whether each lost input has reached a topic between two stages, from which it was never fetched."""
    missing = findings.fates.select_missing(Fate.LOST)
    if not missing or not all(record.is_certain and record.origins for record in missing):
        # A record whose input is unknown may be lost for another reason.
        return False
    usual = baseline.first.ledger
    topics = {topic for topic in usual.other_topics if usual.committed.get(topic)} & ledger.logs.keys()
    for source in {record.source for record in missing}:
        lost = {origin.identity for record in missing if record.source == source for origin in record.origins}
        due = {record.identity for record, (_, sources) in baseline.traces.routes.items() if source in sources}
        skips = [_identify_skipped_inputs(topic, due - lost, ledger, baseline) for topic in topics]
        if lost.difference(*skips):
            return False
    return True


def _identify_skipped_inputs(topic: str, delivered: set[object], ledger: Ledger, baseline: Baseline) -> set[object]:
    """Return the inputs whose skip in a topic can explain why an output has only the ``delivered`` ones."""
    index = baseline.traces.indexes[topic]

    def count_by_input(entries: Iterable[Entry]) -> Counter[object]:
        return Counter(origin.identity for entry in entries for origin in index.find_origins(entry))

    entries = ledger.logs[topic].entries
    stored = count_by_input(entries)
    fetched = count_by_input(entry for entry in entries if ledger.is_fetched(Input(topic, entry)))
    if delivered & (stored.keys() - fetched.keys()):
        # An input has arrived without passing this topic, so the topic does not feed that output.
        return set()
    # Records beyond the usual number are copies, whose skip loses nothing.
    needed = stored & count_by_input(baseline.first.ledger.logs[topic].entries)
    return set(needed - fetched)


def only_retries_bad_records(ledger: Ledger, findings: Findings) -> bool:
    """Whether a service that does not come to rest has delivered and committed all other records."""
    if (
        not ledger.situation.arrival.has_bad_records
        or ledger.stop is None
        or ledger.stop.reason is not StopReason.STALLED
    ):
        return False
    return not findings.fates.missing and not ledger.situation.has_uncommitted_bad_record


def _has_lost_before_expiry(ledger: Ledger, findings: Findings) -> bool:
    """A skip to the end does not explain the loss of a record that the service has got before its orderly stop."""
    lost = [
        origin for record in findings.fates.select_missing(Fate.LOST) if record.is_certain for origin in record.origins
    ]
    return ledger.situation.arrival.has_expiry and any(map(ledger.is_fetched, lost))


def has_loss_before_stop(ledger: Ledger, findings: Findings, baseline: Baseline) -> bool:
    """Whether a service that has stopped at a bad record has also committed other records without their output.

    Such a record may rather wait: behind a committed bad record in an inbox, in a topic between two stages, or for its
    partner in a join.
    """
    if not ledger.situation.has_uncommitted_bad_record or not has_tolerable_stop(ledger, baseline):
        return False
    read_topics = {topic for topic, positions in baseline.first.ledger.committed.items() if positions}
    has_output_per_input = baseline.record_count == len(baseline.list_work(ledger))
    may_join = len(read_topics) > 1 and not has_output_per_input
    if may_join or not read_topics <= baseline.work_topics:
        return False
    return any(record.is_certain or has_output_per_input for record in findings.fates.select_missing(Fate.LOST))


def _has_stopped_without_offsets(ledger: Ledger, findings: Findings) -> bool:
    """Without commits, only the output of the last records shows that a service has got past a bad one."""
    if ledger.stop is None or ledger.stop.reason is not StopReason.QUIET or not findings.difference.lost:
        return False
    lost = findings.fates.select_inputs(Fate.LOST)
    last_records = {(record.topic, record.entry.partition): record for record in ledger.input_records}.values()
    lacks_last = not lost or not set(last_records).isdisjoint(lost)
    return lacks_last and not any(map(ledger.is_committed, lost))
