"""Estimates how long a service takes for a backlog, from the pace of its output without faults."""

from __future__ import annotations

from collections import defaultdict
from itertools import pairwise
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_RUN_COUNT = 2
"""The number of runs in a backlog case: the control with one copy of each record, and the backlog itself."""


def estimate_seconds(baseline: Baseline, record_count: int) -> float:
    """Return the estimated seconds for a backlog case with ``record_count`` copies.

    The estimate is too low for a service that works slowly and then writes its whole output in one or two batches.
    """
    input_count = max(len(baseline.list_work(baseline.first.ledger)), 1)
    return min(
        _RUN_COUNT * ledger.seconds + _measure_work_s(ledger, baseline) * record_count / input_count
        for ledger in baseline.ledgers
    )


def _measure_work_s(ledger: Ledger, baseline: Baseline) -> float:
    """Return the seconds that a run spent writing its slowest output, not counting the longest pause."""
    work_s = 0.0
    for times in _list_output_times(ledger, baseline):
        gaps = [later - earlier for earlier, later in pairwise(sorted(times))]
        # The longest pause is probably a timer or a warm-up, which does not grow with the input.
        work_s = max(work_s, sum(gaps) - max(gaps, default=0))
    return work_s


def _list_output_times(ledger: Ledger, baseline: Baseline) -> list[list[float]]:
    """Return a list of times for each output: the writes to each judged topic, and the calls to each dependency.

    If the run has neither judged topics nor dependencies, the only list has the times of the offset commits.
    """
    times_by_api = defaultdict(list)
    for request in ledger.requests:
        times_by_api[request.api].append(0.0 if request.completion is None else request.completion.time)
    write_times = dict(enumerate(times_by_api["Produce"], start=1))
    times = [
        [write_times[write.nth] for write in ledger.writes if write.topic == topic and write.nth in write_times]
        for topic in ledger.outputs.topics
    ]
    for log in ledger.call_logs:
        profile = baseline.call_profiles[log.dependency.api]
        times.append([call.wall_time for call in log.calls if profile.is_work(call)])
    return times or [times_by_api["OffsetCommit"]]
