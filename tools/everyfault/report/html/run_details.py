"""The output and the requests of a run."""

from __future__ import annotations

import json
from collections.abc import Iterator
from html import escape
from typing import TYPE_CHECKING

from everyfault.process.client_output import strip_control_codes
from everyfault.report.events import Event, EventKind

if TYPE_CHECKING:
    from everyfault.report.results import Result
    from mockcontroller.embedded.json_views import RequestShape


def render_output(result: Result) -> str:
    """Return a collapsed HTML section with the client's output, or an empty string if the client printed nothing."""
    output = escape(strip_control_codes(result.output).strip())
    return f'<details class="more"><summary>Full output</summary><pre>{output}</pre></details>' if output else ""


def render_requests(result: Result) -> str:
    """Return the HTML list of a run's requests. Each request can be expanded to show its fields."""
    if result.events:
        items = "".join(_render_events(result))
    else:
        start_time = next((request.get("time") for request in result.requests), None) or 0.0
        items = "".join(_render_request(request, start_time) for request in result.requests)
    return f'<ol class="requests">{items or "<li>none</li>"}</ol>'


def _render_events(result: Result) -> Iterator[str]:
    """Yield an application's requests with their numbers, and its exits and restarts among them."""
    requests = {request["offset"]: request for request in result.requests}
    start_time = next(event.time for event in result.events if event.kind is EventKind.START)
    for event in result.events:
        if event.offset in requests:
            yield _render_request(requests[event.offset], start_time, event)
        elif event.is_fault:
            yield f'<li class="step warning">{escape(event.text)}</li>'
        elif event.point is None and event.kind is not EventKind.CALL:
            yield f'<li class="step">{escape(event.text)}</li>'


def _render_request(request: RequestShape, start_time: float, event: Event | None = None) -> str:
    errors = request.get("errors")
    if errors is None:
        style = "warning"
        outcome = "no response"
    elif errors:
        style = "bad"
        outcome = ", ".join(f"{name} ({code})" for name, code in errors.items())
    else:
        style = "good"
        outcome = "NONE (0)"
    arrival_time = request.get("time") or start_time
    duration = request.get("duration_ms")
    name = request["api"] if event is None else event.point
    columns = [
        ("muted", f"+{arrival_time - start_time:.3f} s"),
        ("api", f"{name} v{request['version']}"),
        ("duration", "" if duration is None else f"{duration:.1f} ms"),
        (f"outcome {style}", outcome),
        ("muted", f"node {request['node']}"),
    ]
    is_hit = request.get("fault") is not None if event is None else event.is_fault
    if is_hit:
        columns.append(("badge warning", "the fault"))
    if event is not None and event.loss:
        columns.append(("bad", event.loss))
    summary = " ".join(f'<span class="{css_class}">{escape(text)}</span>' for css_class, text in columns)
    body = escape(json.dumps(request["body"], indent=2))
    return f"<li><details><summary>{summary}</summary><pre>{body}</pre></details></li>"
