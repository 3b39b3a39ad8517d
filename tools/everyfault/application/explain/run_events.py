"""Lists the events of a run, and selects those that a report keeps."""

from __future__ import annotations

import math
from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import TYPE_CHECKING

from everyfault.application.faults.table import list_faults
from everyfault.cases.broker_apis import READ_APIS
from everyfault.cases.points import number_requests
from everyfault.process.client_result import describe_exit
from everyfault.report.events import Event, EventKind
from mockcontroller.embedded.json_views import request_shape

if TYPE_CHECKING:
    from everyfault.application.model.attempts import Attempt
    from everyfault.application.model.calls import CallProfile
    from everyfault.application.model.fault_log import Intervention
    from everyfault.application.model.ledger import Ledger
    from everyfault.cases.points import Case, Point
    from mockcontroller.embedded.json_views import RequestShape
    from mockcontroller.exchange.received import ReceivedRequest

_KEPT_REQUESTS = 100
"""The number of requests before and after the first fault that the HTML report keeps, since a run may have many."""
_SAMPLE_SIZE = 200
"""The maximum size of the sample of each kind of event. More events could not be told apart in a row of the chart."""
_KINDS = {
    "Produce": EventKind.WRITE,
    **dict.fromkeys(("OffsetCommit", "TxnOffsetCommit", "EndTxn", "ShareAcknowledge"), EventKind.COMMIT),
}
_SUCCESS = "ok"
_UNACKNOWLEDGED = "sent with acks=0"


def list_events(case: Case, ledger: Ledger, losses: Mapping[Point, str]) -> Iterator[Event]:
    """Yield the events of a run in order: each attempt's start, requests and end, and the runner's actions between.

    ``losses`` has a description for each request that has committed a lost input.
    """
    requests = _list_request_events(case, ledger, losses)
    interventions = deque(ledger.interventions)
    for index, attempt in enumerate(ledger.attempts):
        yield from _take_interventions(interventions, index, 0)
        yield from _list_start_events(index, ledger)
        events = []
        for count, event in enumerate(islice(requests, len(attempt.requests)), start=1):
            events += [event, *_take_interventions(interventions, index, count)]
        yield from _insert_signal(events, attempt)
        is_orderly = attempt.stop is not None and not attempt.stop.was_killed
        text = f"the application {_describe_end(attempt)}"
        yield Event(attempt.end_time, EventKind.END, text, is_marked=not is_orderly)
    yield from _take_interventions(interventions, len(ledger.attempts), 0)


def list_call_events(ledger: Ledger, profiles: Mapping[str, CallProfile]) -> Iterator[Event]:
    """Yield an event for each dependency call that processes a record. Routine calls, such as polls, get none."""
    for log in ledger.call_logs:
        name = log.dependency.api
        for nth, call in enumerate(filter(profiles[name].is_work, log.calls), start=1):
            text = f"{name}#{nth}" + ("" if call.has_response else ": failed")
            yield Event(call.wall_time, EventKind.CALL, text, has_failed=not call.has_response)


def list_nearby_requests(events: Sequence[Event], ledger: Ledger) -> list[RequestShape]:
    """Return the requests around the first fault with their bodies, or the first requests if no fault triggered."""
    requests = ledger.requests
    fault_index = next((index for index, event in enumerate(events) if event.is_fault), 0)
    position = sum(event.point is not None for event in events[:fault_index])
    offsets = range(max(position - _KEPT_REQUESTS, 0), min(position + _KEPT_REQUESTS + 1, len(requests)))
    return [request_shape(offset, requests[offset]) for offset in offsets]


def sample_events(events: Sequence[Event], requests: Sequence[RequestShape]) -> list[Event]:
    """Return the events that the report keeps, since a long run has too many.

    Always kept are the events of the given ``requests``, the faults, the commits of lost inputs, and all events that
    are not traffic, such as restarts. The remaining fetches, writes, commits and dependency calls are sampled at even
    intervals. All other requests are dropped.
    """
    offsets = {request["offset"] for request in requests}
    kept = set()
    groups = defaultdict(list)
    for index, event in enumerate(events):
        is_traffic = event.point is not None or event.kind is EventKind.CALL
        if not is_traffic or event.offset in offsets or event.is_fault or event.loss:
            kept.add(index)
        elif event.kind is not EventKind.OTHER_REQUEST:
            groups[event.kind, event.has_failed].append(index)
    for indexes in groups.values():
        kept.update(indexes[:: math.ceil(len(indexes) / _SAMPLE_SIZE)])
    return [events[index] for index in sorted(kept)]


def _list_start_events(index: int, ledger: Ledger) -> Iterator[Event]:
    time = ledger.attempts[index].start_time
    is_rerun = ledger.before_rerun is not None and index == len(ledger.before_rerun.attempts)
    if is_rerun:
        reason = "it has not finished" if ledger.has_stalled else "records are missing or have changed"
        yield Event(time, EventKind.RUNNER, f"{reason}, so it runs once more without faults", is_marked=True)
    text = f"the application {'restarts' if index else 'starts'}"
    yield Event(time, EventKind.START, text, is_marked=index > 0 and not is_rerun)


def _insert_signal(events: Sequence[Event], attempt: Attempt) -> Sequence[Event]:
    """Return the events of an attempt with an event for SIGTERM inserted at its time, if the attempt got that signal.

    A reader can then see which requests belong to the shutdown, which may be the cause of a loss.
    """
    if attempt.signal_time is None:
        return events
    reason = "" if attempt.stop is None else f" because {attempt.stop.reason.value}"
    signal = Event(attempt.signal_time, EventKind.RUNNER, f"the application gets SIGTERM{reason}", is_marked=True)
    position = max((count for count, event in enumerate(events, start=1) if event.time <= signal.time), default=0)
    return [*events[:position], signal, *events[position:]]


def _list_request_events(case: Case, ledger: Ledger, losses: Mapping[Point, str]) -> Iterator[Event]:
    faults = {fault.locate(ledger): fault.fault for fault in list_faults(case)}
    for offset, point in enumerate(number_requests(ledger.requests)):
        request = ledger.requests[offset]
        assert request.completion is not None
        time = request.completion.time
        kind = _KINDS.get(point.api, EventKind.OTHER_REQUEST)
        if point in ledger.deliveries:
            # A fetch may have waited at the broker for records, so its event gets the time of the response.
            time += request.completion.duration or 0
        if point in ledger.deliveries or (point in faults and point.api in READ_APIS):
            kind = EventKind.FETCH
        outcome = _describe_outcome(request)
        text = f"{point} at broker {request.node_id}: {outcome}"
        yield Event(
            time,
            kind,
            f"{text}  <- {faults[point]}" if point in faults else text,
            is_fault=point in faults,
            point=point,
            offset=offset,
            error=outcome if _has_error(request) else None,
            has_failed=outcome not in (_SUCCESS, _UNACKNOWLEDGED),
            loss=losses.get(point, ""),
        )


def _take_interventions(pending: deque[Intervention], attempt: int, request_count: int) -> Iterator[Event]:
    """Yield events for the runner's actions up to a given request of an attempt, and remove them from ``pending``."""
    while pending and (pending[0].attempt, pending[0].request_count) <= (attempt, request_count):
        intervention = pending.popleft()
        text = f"every-fault {intervention.text}"
        yield Event(intervention.time, EventKind.RUNNER, text, intervention.is_fault, is_marked=intervention.is_marked)


def _has_error(request: ReceivedRequest) -> bool:
    return request.completion is not None and request.completion.outcome not in (None, "NONE")


def _describe_outcome(request: ReceivedRequest) -> str:
    if request.completion is None or request.completion.outcome is None:
        return "no response"
    if getattr(request.body, "acks", None) == 0 and not _has_error(request):
        return _UNACKNOWLEDGED
    if not getattr(request.body, "committed", True) and not _has_error(request):
        return "aborted"
    return request.completion.outcome if _has_error(request) else _SUCCESS


def _describe_end(attempt: Attempt) -> str:
    if attempt.has_crashed:
        return "is killed"
    if attempt.stop is not None:
        return "does not exit in time, and is killed" if attempt.stop.was_killed else "exits"
    return describe_exit(attempt.result)
