"""The events of one run of an application, which the reports show as a timeline, a chart and a list of requests."""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from everyfault.cases.points import Point


class EventKind(enum.Enum):
    """The kind of an event: a request to Kafka, a dependency call, a process's start or end, or a runner's action."""

    FETCH = enum.auto()
    """A fetch that has returned records, or at which a fault was injected. Any other fetch is an `OTHER_REQUEST`."""
    WRITE = enum.auto()
    CALL = enum.auto()
    COMMIT = enum.auto()
    OTHER_REQUEST = enum.auto()
    START = enum.auto()
    END = enum.auto()
    RUNNER = enum.auto()


class Event(NamedTuple):
    """One event of a run. ``time`` is in seconds since 1970.

    An event contains no data from a record, so it cannot contain a password and needs no redaction.
    """

    time: float
    kind: EventKind
    text: str
    is_fault: bool = False
    point: Point | None = None
    """If the event is a request to Kafka, its API and its number, such as ``Produce#2``."""
    offset: int | None = None
    """If the event is a request to Kafka, its index among all requests of the run. The index is not a Kafka offset."""
    error: str | None = None
    has_failed: bool = False
    """Whether the request or dependency call has got an error or no response, or has aborted a transaction."""
    loss: str = ""
    """If the request has committed a lost input, a phrase such as "commits past the lost record at …", else empty."""
    is_marked: bool = False
    """Whether the chart numbers and explains the event even if it is neither a fault nor the commit of a lost input."""
