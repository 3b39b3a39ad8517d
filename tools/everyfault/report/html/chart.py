"""Draws the chart of a run over time, as SVG. A *mark* is an event that has a number, and that the caption explains.

Horizontal positions are percentages, so that the chart fits any window while its text keeps its size.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from html import escape
from itertools import accumulate, pairwise

from everyfault.report.events import Event, EventKind
from everyfault.report.headline import Tone

_ROW_NAMES = {
    EventKind.START: "process",
    EventKind.FETCH: "fetches",
    EventKind.WRITE: "writes",
    EventKind.CALL: "calls",
    EventKind.COMMIT: "commits",
}
_ROW_HEIGHT = 26
_MARK_RADIUS = 9
_MAX_MARKS = 8
_MARK_DISTANCE = 8.5
"""The distance between two marks, in percent of the width, that keeps them apart in a window of 400 pixels."""
_SHORT_PAUSE_S = 0.005
_KEY = (
    "Pauses are shortened, empty fetches are left out, and a long run is sampled. "
    "A hollow dot got an error or no response, or is an abort."
)


def render_chart(all_events: Sequence[Event]) -> str:
    """Return the HTML figure with the chart of a run, or an empty string if the case has not run and has no events."""
    events = sorted(filter(_is_drawn, all_events), key=lambda event: event.time)
    if not events:
        return ""
    marks = _select_marks(events)
    positions = _place_events(events, marks)
    kinds = [kind for kind in _ROW_NAMES if any(event.kind is kind for event in events)]
    rows = {kind: _MARK_RADIUS + _ROW_HEIGHT * number for number, kind in enumerate(kinds, start=1)}
    bottom = _ROW_HEIGHT * (len(rows) + 1)
    start_time = next(event.time for event in events if event.kind is EventKind.START)
    shapes = [
        *_draw_rows(rows),
        *_draw_processes(events, positions, rows[EventKind.START]),
        *(_draw_mark(number, events[index], positions[index], bottom) for number, index in enumerate(marks, start=1)),
        f'<g class="traffic">{"".join(_draw_traffic(events, positions, rows))}</g>',
        _draw_axis(events[-1].time - start_time, bottom + _MARK_RADIUS),
    ]
    caption = "".join(_explain_mark(events[index], start_time) for index in marks)
    has_omissions = any(event.is_marked and index not in marks for index, event in enumerate(events))
    key = f"Later stops and restarts have no number. {_KEY}" if has_omissions else _KEY
    return f"""<figure>
      <svg height="{bottom + 2 * _MARK_RADIUS}" role="img" aria-label="The run over time">{"".join(shapes)}</svg>
      <figcaption><ol>{caption}</ol><small>{key}</small></figcaption>
    </figure>"""


def _is_drawn(event: Event) -> bool:
    has_row = event.kind in _ROW_NAMES or event.kind is EventKind.END
    return has_row or event.is_fault or event.is_marked or bool(event.loss)


def _select_marks(events: Sequence[Event]) -> list[int]:
    """Return the indexes of the events that get a number in the chart.

    These events are the first commit of a lost input, the faults, and as many exits and restarts as `_MAX_MARKS`
    allows.
    """
    faults = [index for index, event in enumerate(events) if event.is_fault]
    commits = [index for index, event in enumerate(events) if event.loss]
    changes = [index for index, event in enumerate(events) if event.is_marked]
    candidates = [*commits[:1], *faults, *changes]
    return sorted(set(candidates[:_MAX_MARKS]))


def _place_events(events: Sequence[Event], marks: Sequence[int]) -> list[float]:
    """Return the horizontal position of each event, in percent of the width of the chart.

    The time axis is not linear, and shortens long pauses, since a loss takes a millisecond and a restart takes seconds.
    """
    weights = [1 + math.log1p((later.time - earlier.time) / _SHORT_PAUSE_S) for earlier, later in pairwise(events)]
    reserves = [0.0] * len(weights)
    for index in marks:
        for gap in {index - 1, index}.intersection(range(len(weights))):
            reserves[gap] += _MARK_DISTANCE / 2
    scale = (100 - sum(reserves)) / sum(weights)
    widths = (reserve + weight * scale for reserve, weight in zip(reserves, weights, strict=True))
    return [round(position, 2) for position in accumulate(widths, initial=0.0)]


def _draw_rows(rows: dict[EventKind, int]) -> Iterator[str]:
    for kind, y in rows.items():
        yield f'<text x="-10" y="{y}" text-anchor="end">{_ROW_NAMES[kind]}</text>'
        yield f'<line class="row" x1="0" x2="100%" y1="{y}" y2="{y}"/>'


def _draw_axis(seconds: float, y: int) -> str:
    return f'<text y="{y}">0 s</text><text x="100%" y="{y}" text-anchor="end">{seconds:.1f} s</text>'


def _draw_processes(events: Sequence[Event], positions: Sequence[float], y: int) -> Iterator[str]:
    start = 0.0
    for event, x in zip(events, positions, strict=True):
        if event.kind is EventKind.START:
            start = x
        elif event.kind is EventKind.END:
            yield f'<line class="process" x1="{start}%" x2="{x}%" y1="{y}" y2="{y}"/>'


def _draw_traffic(events: Sequence[Event], positions: Sequence[float], rows: dict[EventKind, int]) -> Iterator[str]:
    for event, x in zip(events, positions, strict=True):
        if event.kind in rows and event.kind is not EventKind.START:
            tone = _choose_tone(event)
            css_class = f"{tone} failed" if event.has_failed else tone
            geometry = f'cx="{x}%" cy="{rows[event.kind]}" r="{6 if tone else 3}"'
            yield f'<circle class="{css_class}" {geometry}><title>{escape(_describe(event))}</title></circle>'


def _draw_mark(number: int, event: Event, x: float, bottom: int) -> str:
    line = f'<line x1="{x}%" x2="{x}%" y1="{_MARK_RADIUS}" y2="{bottom}"/>'
    disc = f'<circle cx="{x}%" cy="{_MARK_RADIUS}" r="{_MARK_RADIUS}"/>'
    return f'<g class="mark {_choose_tone(event)}">{line}{disc}<text x="{x}%" y="{_MARK_RADIUS}">{number}</text></g>'


def _explain_mark(event: Event, start_time: float) -> str:
    # A situation may begin just before the process.
    seconds = max(event.time - start_time, 0)
    return f'<li class="{_choose_tone(event)}">{escape(_describe(event))} <small>at {seconds:.2f} s</small></li>'


def _describe(event: Event) -> str:
    if not event.loss:
        return event.text
    return f"{event.text}; it {event.loss}" if event.is_fault else f"{event.point} {event.loss}"


def _choose_tone(event: Event) -> str:
    if event.loss:
        return Tone.BAD
    return Tone.WARNING if event.is_fault else ""
