"""Describes the requests around a fault, and the restarts among them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from everyfault.cases.broker_apis import DELIVERY_APIS, READ_APIS
from everyfault.report.events import Event, EventKind

if TYPE_CHECKING:
    from everyfault.cases.points import Case

_LINES_BEFORE = 2
_LINES_AFTER = 4


def describe_timeline(case: Case, all_events: Sequence[Event], commit: str | None = None) -> list[str]:
    """Return the lines of a run's timeline: each fault, a few requests before and after it, and each key event.

    The key events are exits, actions of the runner, the first write with each error, and the request ``commit``.
    ``commit`` names the request that has committed a lost input, as in ``OffsetCommit#1``.
    """
    # A consumer's routine polling is left out.
    apis = set(DELIVERY_APIS).difference(READ_APIS).union(injection.point.api for injection in case)

    def is_essential(event: Event) -> bool:
        if event.point is None:
            return event.kind is not EventKind.START
        return event.point.api in apis or str(event.point) == commit

    events = [event for event in all_events if is_essential(event) or event.error]
    shown_positions = set(_select_key_events(events, commit))
    shown_positions.update(_select_near_faults(events, range(len(events))))
    # Select the neighbours of each fault a second time, without the requests that are listed only for their errors.
    # Such requests must not displace the commit or write that explains a loss.
    essential_positions = [position for position, event in enumerate(events) if is_essential(event)]
    shown_positions.update(_select_near_faults(events, essential_positions))
    lines: list[str] = []
    for position, event in enumerate(events):
        if position in shown_positions:
            lines.append(event.text)
        elif lines and lines[-1] != "…":
            lines.append("…")
    return lines


def _select_key_events(events: Sequence[Event], commit: str | None) -> Iterator[int]:
    """Yield the positions of the events that the timeline shows even if they are far from a fault.

    These events are exits, actions of the runner, the request named ``commit``, and the first write with each error.
    """
    write_errors = set()
    for position, event in enumerate(events):
        if event.point is None or str(event.point) == commit:
            yield position
        elif event.kind is EventKind.WRITE and event.error and event.error not in write_errors:
            write_errors.add(event.error)
            yield position


def _select_near_faults(events: Sequence[Event], positions: Sequence[int]) -> Iterator[int]:
    for index, position in enumerate(positions):
        if events[position].is_fault:
            yield from positions[max(index - _LINES_BEFORE, 0) : index + _LINES_AFTER + 1]
