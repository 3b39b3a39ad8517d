"""Describes the requests around a fault, and the restarts among them."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.embedded.json_views import request_shape
from mockcontroller.failure_points.cases.broker_apis import DELIVERY_APIS, READ_APIS
from mockcontroller.failure_points.cases.points import number_requests
from mockcontroller.failure_points.delivery.faults.table import list_faults
from mockcontroller.failure_points.process.client_result import describe_exit

if TYPE_CHECKING:
    from mockcontroller.embedded.json_views import RequestShape
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.failure_points.cases.points import Case
    from mockcontroller.failure_points.delivery.model.ledger import Attempt, Intervention, Ledger

_LINES_BEFORE = 2
_LINES_AFTER = 4
_KEPT_REQUESTS = 100
"""The HTML report has this many requests on each side of the first fault. An application may send any number."""


class _Event(NamedTuple):
    text: str
    is_fault: bool = False
    is_key: bool = False
    """Whether it is shown wherever it is, as an exit, an act of the runner or a write's new error."""
    is_incidental: bool = False
    """Whether it is listed only for its error, as a Metadata request for a topic that is being created."""


def describe_timeline(case: Case, ledger: Ledger, commit: str | None = None) -> list[str]:
    """Return a line for each fault, for a few requests before and after it, and for each key event.

    ``commit`` is the request that has passed a lost input.
    """
    events = list(_list_events(case, ledger, commit))
    shown_positions = {position for position, event in enumerate(events) if event.is_key}
    shown_positions.update(_select_near_faults(events, range(len(events))))
    # Incidental errors must not displace the commit or write that explains a loss.
    essential_positions = [position for position, event in enumerate(events) if not event.is_incidental]
    shown_positions.update(_select_near_faults(events, essential_positions))
    lines: list[str] = []
    for position, event in enumerate(events):
        if position in shown_positions:
            lines.append(event.text)
        elif lines and lines[-1] != "…":
            lines.append("…")
    return lines


def _select_near_faults(events: Sequence[_Event], positions: Sequence[int]) -> Iterator[int]:
    for index, position in enumerate(positions):
        if events[position].is_fault:
            yield from positions[max(index - _LINES_BEFORE, 0) : index + _LINES_AFTER + 1]


def list_nearby_requests(case: Case, ledger: Ledger) -> list[RequestShape]:
    """Return the requests around the first fault with their bodies, or the first ones if it did not trigger."""
    requests = ledger.requests
    points = {fault.locate(ledger) for fault in list_faults(case)}
    position = next((offset for offset, point in enumerate(number_requests(requests)) if point in points), 0)
    offsets = range(max(position - _KEPT_REQUESTS, 0), min(position + _KEPT_REQUESTS + 1, len(requests)))
    return [request_shape(offset, requests[offset]) for offset in offsets]


def _list_events(case: Case, ledger: Ledger, commit: str | None) -> Iterator[_Event]:
    """Yield the requests that bear on delivery or have failed. A consumer's routine polling is left out."""
    faults = {fault.locate(ledger): fault.fault for fault in list_faults(case)}
    apis = set(DELIVERY_APIS).difference(READ_APIS).union(injection.point.api for injection in case)
    points = number_requests(ledger.requests)
    write_outcomes = set()
    interventions = deque(ledger.interventions)
    for index, attempt in enumerate(ledger.attempts):
        yield from _take_interventions(interventions, index, 0)
        if ledger.before_rerun is not None and index == len(ledger.before_rerun.attempts):
            reason = "it has not finished" if ledger.has_stalled else "records are missing"
            yield _Event(f"{reason}, so it runs once more without faults", is_key=True)
        for count, (request, point) in enumerate(zip(attempt.requests, points, strict=False), start=1):
            outcome = _describe_outcome(request)
            text = f"{point} at broker {request.node_id}: {outcome}"
            is_new_write_error = request.api == "Produce" and _has_error(request) and outcome not in write_outcomes
            if is_new_write_error:
                write_outcomes.add(outcome)
            if point in faults:
                yield _Event(f"{text}  <- {faults[point]}", is_fault=True)
            elif is_new_write_error or str(point) == commit:
                yield _Event(text, is_key=True)
            elif request.api in apis or _has_error(request):
                yield _Event(text, is_incidental=request.api not in apis)
            yield from _take_interventions(interventions, index, count)
        yield _Event(f"the application {_describe_end(attempt)}", is_key=True)
    yield from _take_interventions(interventions, len(ledger.attempts), 0)


def _take_interventions(pending: deque[Intervention], attempt: int, request_count: int) -> Iterator[_Event]:
    """Remove and yield those that have happened by then."""
    while pending and (pending[0].attempt, pending[0].request_count) <= (attempt, request_count):
        intervention = pending.popleft()
        yield _Event(f"the runner {intervention.text}", intervention.is_fault, is_key=True)


def _has_error(request: ReceivedRequest) -> bool:
    return request.completion is not None and request.completion.outcome not in (None, "NONE")


def _describe_outcome(request: ReceivedRequest) -> str:
    if request.completion is None or request.completion.outcome is None:
        return "no response"
    if getattr(request.body, "acks", None) == 0 and not _has_error(request):
        return "sent with acks=0"
    if not getattr(request.body, "committed", True) and not _has_error(request):
        return "aborted"
    return request.completion.outcome if _has_error(request) else "ok"


def _describe_end(attempt: Attempt) -> str:
    if attempt.has_crashed:
        return "is killed"
    if attempt.stop is not None:
        return f"gets SIGTERM because {attempt.stop.reason.value}"
    return describe_exit(attempt.result)
