"""Recognizes a service that has stopped at a bad record (a tombstone or an undecodable record) or an expired offset.

Such a stop is reported only as a risk. A user may prefer a stop to skipping records, provided that the stop raises an
alert.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING

from everyfault.application.model.attempts import StopReason
from everyfault.application.model.ledger import Ledger
from everyfault.application.verdict.rulebook.callers import list_new_lines
from everyfault.cases.risks import RiskCode

if TYPE_CHECKING:
    from everyfault.application.verdict.accounting.missing_records import Fates, MissingRecord
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_ERROR_WORDS = re.compile(r"error|exception|fatal|panic|out.?of.?range", re.IGNORECASE)


def find_stop_risk(ledger: Ledger, baseline: Baseline) -> RiskCode | None:
    """Return the risk code if a service has stopped at a bad record, or with an error at an expired offset.

    In any other run, the result is ``None``.
    """
    if not _has_stopped(ledger):
        return None
    if ledger.input_log.bad_keys:
        return RiskCode.BAD_RECORD
    if not ledger.input_log.deleted or not ledger.all_triggered:
        return None
    # A client also logs an error when it resets its offset successfully, so a logged error alone is not enough.
    has_reset = len(ledger.fetched_inputs) >= len(baseline.first.ledger.fetched_inputs)
    has_reported = bool(ledger.result.exit) or (not has_reset and find_new_error(ledger, baseline) is not None)
    return RiskCode.EXPIRED_OFFSET if has_reported else None


def find_new_error(ledger: Ledger, baseline: Baseline) -> str | None:
    """Return the first error line that the last process has printed and that no run without faults has, or ``None``."""
    return next(filter(_ERROR_WORDS.search, list_new_lines(ledger.result.output, baseline)), None)


def _has_stopped(ledger: Ledger) -> bool:
    if ledger.stop is None:
        # A JVM exits with 0 once an error has ended its last thread.
        return ledger.result.exit != 0 or ledger.has_unread_records
    return ledger.stop.reason is StopReason.STALLED


def has_stopped_alive(ledger: Ledger) -> bool:
    """Return whether a service stayed alive without finishing its input, and is not known to wait for a full batch."""
    reason = None if ledger.stop is None else ledger.stop.reason
    return reason is StopReason.STALLED or (reason is StopReason.UNCOMMITTED and not ledger.waits_for_batches)


def only_retries_bad_records(ledger: Ledger, fates: Fates) -> bool:
    """Return whether a service never becomes idle after a bad record, but has delivered and committed everything else.

    Such a service is probably retrying the bad records endlessly.
    """
    has_stalled = ledger.stop is not None and ledger.stop.reason is StopReason.STALLED
    has_work_left = fates.lacks_required_record or ledger.input_log.has_uncommitted_bad_record
    return bool(ledger.input_log.bad_keys) and has_stalled and not has_work_left


def may_hold_committed_record(record: MissingRecord, ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether the input of a missing record, although committed, may still wait inside a stopped service.

    The service has stopped at a bad record. A simple consumer has finished each input that it has committed, so a
    missing output of such an input is lost. But an input can also wait in an inbox behind a bad record that is already
    committed, in a topic between two stages, or for its partner in a join. And if the output does not have one record
    for each input, the stop may only have changed which records are written.
    """
    read_topics = {topic for topic, positions in baseline.first.ledger.committed.items() if positions}
    has_output_per_input = baseline.record_count == len(baseline.list_work(ledger))
    has_inbox = not ledger.input_log.has_uncommitted_bad_record
    has_stages = not read_topics <= baseline.work_topics
    may_join = len(read_topics) > 1 and not has_output_per_input
    return has_inbox or has_stages or may_join or not (record.origin or has_output_per_input)


def has_stopped_without_offsets(records: Sequence[MissingRecord], ledger: Ledger) -> bool:
    """Return whether these missing records of one output may wait behind a bad record, in a service without commits.

    A service that commits no offsets looks the same when it is done and when it is stuck. Only the output for the last
    input of each partition shows that the service has got past the bad records.
    """
    if not ledger.input_log.bad_keys or ledger.stop is None or ledger.stop.reason is not StopReason.QUIET:
        return False
    lost = {origin for record in records if (origin := record.origin) is not None}
    last_records = {(record.topic, record.entry.partition): record for record in ledger.input_records}.values()
    may_lack_last = not lost or not lost.isdisjoint(last_records)
    return may_lack_last and not any(map(ledger.is_committed, lost))


def is_stuck_at_gap(ledger: Ledger) -> bool:
    """Return whether a service has committed offsets, but never past the first gap in a partition's offsets.

    Transaction markers cause those gaps. Each restart of such a service would repeat all records after the gap.
    """
    if not ledger.input_log.has_markers or ledger.stop is None or ledger.stop.reason is not StopReason.UNCOMMITTED:
        return False
    committed = {(topic, *position) for topic in ledger.input_topics for position in ledger.committed.get(topic, ())}
    return bool(committed) and all(
        offset == 0 or (topic, index, offset - 1) in committed for topic, index, offset in committed
    )
