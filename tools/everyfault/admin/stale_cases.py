"""Builds the cases of the fault ``stale-read``, with which brokers show a write only after a delay, and their warnings.

By default these cases are *advisory*, which means that a failure is only a warning. A client that shows stale metadata
can be correct, as long as it does not depend on its own write.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence

from everyfault.cases.fault_specs import FaultSpec
from everyfault.cases.outcomes import MEANINGS
from everyfault.cases.points import BaselineRequest, Case, Injection
from everyfault.report.results import Result
from kafkaproto.common.command_options import OptionError
from mockcontroller.options.api_names import is_forwarded
from mockcontroller.options.faults import STALE_READ


def build_advisory_cases(requests: Sequence[BaselineRequest]) -> list[Case]:
    """Return a ``stale-read`` case for each metadata write after which the client sends any request to a broker.

    Other writes get no case, since only a later request to a broker can show that the broker lags.
    """
    broker_positions = [position for position, request in enumerate(requests) if request.at_broker]
    followed_requests = requests[: max(broker_positions, default=0)]
    return [(injection,) for injection in FaultSpec.parse(STALE_READ).iter_injections(followed_requests)]


def check_stale_cases(cases: Iterable[Case], requests: Iterable[BaselineRequest], timeout: float) -> None:
    """Raise `OptionError` if a ``stale-read`` case would be meaningless.

    A client that sends no request to a broker would pass untested, since controllers never lag. And no client could
    pass if the lag lasts at least as long as ``timeout``.
    """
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
    """Yield a warning if the client may have passed a ``stale-read`` case only because its reads missed the lag.

    A slow client, such as one that starts a new JVM for each step, reads only after the brokers have caught up.
    """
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
    """Return the APIs of the client's reads that came only after the lag of a ``stale-read`` had ended.

    Such a read is late by chance, and not because the client has waited for its write to become visible. So the case
    has not tested the read. ``requests`` are the requests of the baseline.
    """
    write_time = next((request.time for request in requests if request.point == injection.point), math.inf)
    later_requests = [request for request in requests if request.time > write_time]
    reads = [request for request in later_requests if request.at_broker and not is_forwarded(request.point.api)]
    # The baseline has no lag for which the client could wait. So a read that comes later than the lag there is late
    # only because the client is slow.
    late_reads = [read for read in reads if read.time > write_time + injection.words["stale_read"]]
    has_polled = result.stale_count > 0 and len(result.requests) > len(requests)
    if not has_polled and "node" not in injection.words:
        # This run may have been slower than the baseline.
        late_reads += reads[result.stale_count :]
    apis = {read.point.api for read in late_reads}
    # Each connection begins with ApiVersions, so that request usually reads nothing of interest. But it also returns
    # the features, and so counts as a read after UpdateFeatures.
    return apis if injection.point.api == "UpdateFeatures" else apis - {"ApiVersions"}
