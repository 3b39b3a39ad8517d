"""Recognizes a service that has stopped in a situation in which stopping is only a risk."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.model.ledger import Ledger, StopReason
from mockcontroller.failure_points.delivery.verdict.callers import list_new_lines

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline

_ERROR_WORDS = re.compile(r"error|exception|fatal|panic|out.?of.?range", re.IGNORECASE)


def has_tolerable_stop(ledger: Ledger, baseline: Baseline) -> bool:
    """Whether it has stopped at a bad record, or loudly at an expired offset."""
    arrival = ledger.situation.arrival
    if arrival.has_bad_records:
        return _has_stopped(ledger)
    if not arrival.has_expiry or not ledger.all_triggered or not _has_stopped(ledger):
        return False
    # A client also logs a reset that has succeeded.
    has_reset = len(ledger.fetched_inputs) >= len(baseline.first.ledger.fetched_inputs)
    return bool(ledger.result.exit) or (not has_reset and find_new_error(ledger, baseline) is not None)


def find_new_error(ledger: Ledger, baseline: Baseline) -> str | None:
    """Return the first line about an error that the last process has printed, and no run without faults."""
    return next(filter(_ERROR_WORDS.search, list_new_lines(ledger.result.output, baseline)), None)


def _has_stopped(ledger: Ledger) -> bool:
    if ledger.stop is None:
        # A JVM exits with 0 once an error has ended its last thread.
        return ledger.result.exit != 0 or ledger.has_unread_records
    return ledger.stop.reason is StopReason.STALLED


def is_stuck_at_gap(ledger: Ledger) -> bool:
    """Whether its commits reach the first gap of a partition, and never pass one. A restart would repeat all after."""
    if not ledger.situation.arrival.has_gaps or ledger.stop is None or ledger.stop.reason is not StopReason.UNCOMMITTED:
        return False
    committed = {(topic, *position) for topic in ledger.input_topics for position in ledger.committed.get(topic, ())}
    return bool(committed) and all(
        offset == 0 or (topic, index, offset - 1) in committed for topic, index, offset in committed
    )
