"""What has happened in one run of an application. Its timeline, its chart and its list of requests show these."""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from mockcontroller.failure_points.cases.points import Point


class EventKind(enum.Enum):
    """What an event is."""

    FETCH = enum.auto()
    """One that has returned records, or has a fault."""
    WRITE = enum.auto()
    CALL = enum.auto()
    COMMIT = enum.auto()
    OTHER_REQUEST = enum.auto()
    START = enum.auto()
    END = enum.auto()
    RUNNER = enum.auto()


class Event(NamedTuple):
    """An event at a ``time`` in seconds since 1970. It has no part of a record, so it needs no redaction."""

    time: float
    kind: EventKind
    text: str
    is_fault: bool = False
    point: Point | None = None
    """That of a request to Kafka."""
    offset: int | None = None
    """Its position among all requests of the run."""
    error: str | None = None
    has_failed: bool = False
    """Whether it has got an error or no response, or has aborted a transaction."""
    loss: str = ""
    """If it has committed a lost input, a predicate that says so."""
    is_marked: bool = False
    """Whether a chart explains it, even if it is neither a fault nor such a commit."""
