"""The cases of ``stale-read`` in ``every-fault``, and their warnings.

By default they are *advisory*: they only warn, since they would fail clients that pass with a released version.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kafkaproto.client.write_journal import SETUP_APIS
from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.points import BaselineRequest, Case, FaultSpec, Point
from mockcontroller.failure_points.report import MEANINGS, Result
from mockcontroller.options.api_names import is_forwarded
from mockcontroller.options.faults import STALE_READ


def build_advisory_cases(requests: Sequence[BaselineRequest]) -> list[Case]:
    """Return a case for each write after which the client sends a broker any request. No other can show the lag."""
    broker_positions = [position for position, request in enumerate(requests) if request.at_broker]
    followed_requests = requests[: max(broker_positions, default=0)]
    return [(injection,) for injection in FaultSpec.parse(STALE_READ).iter_injections(followed_requests)]


def check_brokers_are_used(cases: Iterable[Case], requests: Iterable[BaselineRequest]) -> None:
    """Raise `OptionError` if a case would pass untested, since the mock's controllers never lag."""
    has_stale_read = any(injection.is_stale_read for case in cases for injection in case)
    if has_stale_read and not any(request.at_broker for request in requests):
        raise OptionError(f"--faults {STALE_READ}: the client sent no request to a broker; use {{bootstrap_server}}")


def warn_of_advisories(results: Iterable[Result]) -> Iterator[str]:
    """Yield a sentence for each advisory case that the client has failed."""
    for result in results:
        if not result.right:
            yield (
                f"{result.name}: {MEANINGS[result.outcome]}, since a broker shows a write only after its response; "
                f"repeat the read until it does; this counts as wrong with --faults {STALE_READ}"
            )


def warn_of_late_reads(results: Iterable[Result], requests: Sequence[BaselineRequest]) -> Iterator[str]:
    """Yield a sentence for each case that a client may have passed only by being slow, as a new JVM is."""
    for result in results:
        injection, *other_injections = result.case
        if other_injections or not injection.is_stale_read or not (result.right and result.is_counted):
            continue
        reads = _collect_reads_after(injection.point, requests)
        if reads and reads.isdisjoint(result.stale_apis):
            yield (
                f"{result.name}: no response to {', '.join(sorted(reads))} was stale, so that was not checked; if the "
                f"client reads later than the lag lasts, use --faults {STALE_READ}=SECONDS"
            )


def _collect_reads_after(write: Point, requests: Sequence[BaselineRequest]) -> set[str]:
    position = [request.point for request in requests].index(write)
    apis = {request.point.api for request in requests[position + 1 :] if request.at_broker}
    reads = {api for api in apis if not is_forwarded(api)}
    # Each connection begins with the setup APIs, which are reads of the write only if there is no other.
    return reads.difference(SETUP_APIS) or reads
