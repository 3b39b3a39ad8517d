"""The cases of ``stale-read`` in ``every-fault``, and their warnings.

By default they are *advisory*: they only warn, since they would fail clients that pass with a released version.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.cases.fault_specs import FaultSpec
from mockcontroller.failure_points.cases.outcomes import MEANINGS
from mockcontroller.failure_points.cases.points import BaselineRequest, Case, Injection
from mockcontroller.failure_points.report.results import Result
from mockcontroller.options.api_names import is_forwarded
from mockcontroller.options.faults import STALE_READ


def build_advisory_cases(requests: Sequence[BaselineRequest]) -> list[Case]:
    """Return a case for each write after which the client sends a broker any request. No other can show the lag."""
    broker_positions = [position for position, request in enumerate(requests) if request.at_broker]
    followed_requests = requests[: max(broker_positions, default=0)]
    return [(injection,) for injection in FaultSpec.parse(STALE_READ).iter_injections(followed_requests)]


def check_stale_cases(cases: Iterable[Case], requests: Iterable[BaselineRequest], timeout: float) -> None:
    """Raise `OptionError` if a case would pass untested, since controllers never lag, or if no client could pass."""
    lags = [injection.words["stale_read"] for case in cases for injection in case if injection.is_stale_read]
    if lags and not any(request.at_broker for request in requests):
        raise OptionError(f"--faults {STALE_READ}: the client sent no request to a broker; use {{bootstrap_server}}")
    if max(lags, default=0) >= timeout:
        raise OptionError(f"--faults {STALE_READ}: must be shorter than --timeout, so that a client can wait for it")


def warn_of_advisories(results: Iterable[Result]) -> Iterator[str]:
    """Yield a sentence for each advisory case that the client has failed."""
    for result in results:
        if not result.right:
            yield (
                f"{result.name}: {MEANINGS[result.outcome]}, since a broker shows a write only after a delay; "
                f"repeat the read until it does; this counts as wrong with --faults {STALE_READ}"
            )


def warn_of_omitted_advisories(names: Sequence[str]) -> Iterator[str]:
    """Yield a sentence if the trial has ended before these advisory cases."""
    if names:
        yield f"{', '.join(names)} did not run, since every-fault ended early"


def warn_of_late_reads(results: Iterable[Result], requests: Sequence[BaselineRequest]) -> Iterator[str]:
    """Yield a sentence if a client may have passed a case only by being slow, as a new JVM is."""
    late_reads: dict[str, set[str]] = {}
    for result in results:
        for injection in result.case if result.right and result.is_counted else ():
            if not injection.is_stale_read:
                continue
            if "node" in injection.words and not result.stale_count:
                yield f"{injection}: no read reached that broker during its lag, so this was not checked"
            elif apis := _collect_late_reads(injection, result, requests):
                late_reads[str(injection.point)] = apis
    if late_reads:
        yield (
            f"{STALE_READ} at {', '.join(late_reads)}: {', '.join(sorted(set.union(*late_reads.values())))} missed the "
            f"lag, and so was not checked; if the client reads its write there, use --faults {STALE_READ}=SECONDS"
        )


def _collect_late_reads(injection: Injection, result: Result, requests: Sequence[BaselineRequest]) -> set[str]:
    """Return the APIs that read only after the lag, although the client did not wait for its write."""
    write_time = next((request.time for request in requests if request.point == injection.point), math.inf)
    later_requests = [request for request in requests if request.time > write_time]
    reads = [request for request in later_requests if request.at_broker and not is_forwarded(request.point.api)]
    # In the baseline, a client need not wait. So a read that is late there is late by itself.
    late_reads = [read for read in reads if read.time > write_time + injection.words["stale_read"]]
    has_polled = result.stale_count > 0 and len(result.requests) > len(requests)
    if not has_polled and "node" not in injection.words:
        # This run may have been slower than the baseline.
        late_reads += reads[result.stale_count :]
    apis = {read.point.api for read in late_reads}
    # Each connection begins with ApiVersions, which is also the read of features.
    return apis if injection.point.api == "UpdateFeatures" else apis - {"ApiVersions"}
