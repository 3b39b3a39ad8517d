"""Chooses the cases of a service. Each of its runs takes seconds, so by default it gets only the most telling ones."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import TYPE_CHECKING

from mockcontroller.failure_points.cases.broker_apis import JOIN_APIS, READ_APIS, TRANSIENT_ERRORS
from mockcontroller.failure_points.cases.points import (
    ABORTABLE_ERROR,
    BROKER_ERRORS,
    CRASH_AFTER,
    CRASH_BEFORE,
    DEFAULT_DELIVERY_FAULTS,
    MOVE,
    REBALANCE,
    REJECTED_WRITE,
    SIGTERM,
    BaselineRequest,
    format_case,
)
from mockcontroller.failure_points.delivery.selection.case_selection import (
    CaseSelection,
    describe_write,
    list_further_writes,
    sample_requests,
    select_cases,
)

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline
    from mockcontroller.node.plan import Plan

MAX_DEFAULT_CASES = 15

_FIRST = 0
_MIDDLE = 1
_LAST = 2
_FURTHER = None
"""The first write to each further judged topic."""
_PRIORITIES = (
    # An early commit, an auto-commit, and a flush that is given up.
    (CRASH_BEFORE, "Produce", _FIRST),
    (CRASH_BEFORE, "Produce", _LAST),
    # A result that is not checked.
    (REJECTED_WRITE, "Produce", _FIRST),
    (REJECTED_WRITE, "Produce", _LAST),
    # No retry, a retry out of order, and one without idempotence.
    ("drop=before", "Produce", _FIRST),
    ("drop=after", "Produce", _FIRST),
    # A commit at shutdown, and one at the loss of a partition or outside the transaction.
    (SIGTERM, "Produce", _FIRST),
    (REBALANCE, "Produce", _FIRST),
    # An abort without a rewind.
    (ABORTABLE_ERROR, "TxnOffsetCommit", _FIRST),
    (REJECTED_WRITE, "Produce", _FURTHER),
    (CRASH_BEFORE, "Produce", _FURTHER),
    # A transaction whose outcome is unknown.
    (CRASH_BEFORE, "EndTxn", _MIDDLE),
    (CRASH_AFTER, "EndTxn", _FIRST),
    ("drop=after", "EndTxn", _FIRST),
    # Output or state that is not stored together with the offsets.
    (CRASH_AFTER, "OffsetCommit", _FIRST),
    (CRASH_BEFORE, "OffsetCommit", _MIDDLE),
    (CRASH_AFTER, "ShareAcknowledge", _FIRST),
    (MOVE, "Produce", _MIDDLE),
    (CRASH_AFTER, "Produce", _MIDDLE),
    (BROKER_ERRORS, "OffsetCommit", _FIRST),
    ("drop=after", "Fetch", _FIRST),
    (BROKER_ERRORS, "Produce", _MIDDLE),
    # A service that writes no topic has room for these.
    (CRASH_AFTER, "OffsetCommit", _MIDDLE),
    (CRASH_AFTER, "OffsetCommit", _LAST),
    (SIGTERM, "OffsetCommit", _FIRST),
    (REBALANCE, "OffsetCommit", _FIRST),
    ("drop=before", "OffsetCommit", _MIDDLE),
    (MOVE, "OffsetCommit", _FIRST),
    (CRASH_BEFORE, "Fetch", _MIDDLE),
    (SIGTERM, "Fetch", _MIDDLE),
    (BROKER_ERRORS, "Fetch", _FIRST),
    (CRASH_AFTER, "ShareFetch", _MIDDLE),
    ("drop=after", "ShareFetch", _FIRST),
    (SIGTERM, "ShareFetch", _MIDDLE),
    (CRASH_BEFORE, "ShareAcknowledge", _MIDDLE),
)
"""The default cases, each with the place of its request. The first ones that apply to a service are run.

The requests before the first Fetch are left to ``--faults all``, since no record is under way then.
"""


def select_service_cases(baseline: Baseline, plan: Plan, replica_count: int) -> CaseSelection:
    """Return the cases of ``--faults``. Raises ``OptionError``."""
    settings = baseline.settings
    samples = sample_requests(list(map(_list_busy_requests, baseline.ledgers)))
    samples = _avoid_side_writes(samples, baseline.second.ledger)
    further_writes = list_further_writes(samples, baseline.second.ledger)
    faults = list(_list_faults(baseline.apis))
    selection = select_cases(settings.named_faults, [*samples, *further_writes], plan, replica_count, faults)
    if settings.faults is not None:
        return selection
    possible_names = set(map(format_case, selection.cases))
    preferred_names = dict.fromkeys(_name_preferred_cases(samples, further_writes))
    names = [name for name in preferred_names if name in possible_names][:MAX_DEFAULT_CASES]
    cases = [case for case in selection.cases if format_case(case) in names]
    return selection._replace(cases=cases, omitted_count=len(selection.cases) - len(cases))


def _list_faults(apis: set[str]) -> Iterator[str]:
    yield from DEFAULT_DELIVERY_FAULTS
    if "Produce" in apis:
        yield SIGTERM
    elif "OffsetCommit" in apis:
        yield f"{SIGTERM}@OffsetCommit"
        if apis & JOIN_APIS:
            yield f"{REBALANCE}@OffsetCommit"
    else:
        yield f"{SIGTERM}@Fetch"
        yield f"{SIGTERM}@ShareFetch"


def _list_busy_requests(ledger: Ledger) -> list[ReceivedRequest]:
    """Return the requests without the polls after the work, whose number depends on the runner's wait."""
    if ledger.stop is None:
        return ledger.requests
    busy = ledger.requests[: ledger.stop.busy_request_count]
    return [*busy, *(request for request in ledger.requests[len(busy) :] if request.api not in READ_APIS)]


def _avoid_side_writes(samples: list[BaselineRequest], ledger: Ledger) -> list[BaselineRequest]:
    """Sample the Produce requests that result from input. A heartbeat or a message at the start shows no loss."""
    first_requests = takewhile(lambda request: request.api not in READ_APIS, ledger.requests)
    early_count = sum(request.api == "Produce" for request in first_requests)
    result_topics = {*ledger.outputs.topics, *ledger.fetched}
    numbers = sorted({write.nth for write in ledger.writes if write.nth > early_count and write.topic in result_topics})
    if not numbers or (numbers[0] == 1 and not ledger.endless_topics):
        return samples
    chosen = sorted({numbers[0], numbers[len(numbers) // 2], numbers[-1]})
    writes = map(describe_write, chosen)
    return [*(sample for sample in samples if sample.point.api != "Produce"), *writes]


def _name_preferred_cases(
    samples: Sequence[BaselineRequest], further_writes: Sequence[BaselineRequest]
) -> Iterator[str]:
    for name, api, place in _PRIORITIES:
        fault = f"error={TRANSIENT_ERRORS[api]}" if name == BROKER_ERRORS else name
        points = [sample.point for sample in samples if sample.point.api == api]
        if place is None:
            yield from (f"{fault}@{write.point}" for write in further_writes)
        elif points:
            yield f"{fault}@{points[min(place, len(points) - 1)]}"
