"""What the application has written, fetched and committed in a run, and what a topic holds after that run."""

from __future__ import annotations

import enum
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from uuid import UUID

    from everyfault.application.model.entries import Entry, Position
    from everyfault.cases.points import Point
    from mockcontroller.exchange.received import ReceivedRequest

ACKS_ALL = -1
READ_COMMITTED = 1
LATEST_TIMESTAMP = -1


class WriteState(enum.Enum):
    """What the application has learnt about a write."""

    UNACKNOWLEDGED = enum.auto()
    """The write got an error or no response. The records may still be stored."""
    UNCOMMITTED = enum.auto()
    """The write was acknowledged, but the commit of its transaction was not."""
    ACKNOWLEDGED = enum.auto()


class Write(NamedTuple):
    """The records that the ``nth`` Produce request of a run has sent to one partition."""

    topic: str
    topic_id: UUID | None
    entries: Sequence[Entry]
    state: WriteState
    nth: int
    attempt: int | None
    """The index in `Ledger.attempts` of the process that sent the request, or ``None`` for the second instance."""
    error_code: int = 0
    producer: tuple[int, int] | None = None
    """The id and the epoch of an idempotent producer."""
    sequence: int = 0
    time: float = 0.0
    """When the request arrived, in seconds since 1970."""
    end_time: float = 0.0
    """When the request got its response or lost its connection, or 0 if neither has happened."""


class Fetch(NamedTuple):
    """The ``offsets`` of one partition that a Fetch response has delivered. The other fields are as in `Write`."""

    topic: str
    partition: int
    offsets: range
    attempt: int | None
    time: float


class Commit(NamedTuple):
    """The ``offsets`` of one partition that a request has committed, so that the group does not get them again."""

    point: Point
    topic: str
    partition: int
    offsets: Sequence[int]
    group: str | None = None
    """The consumer group, if the request has committed an offset and so covers all earlier records.

    The value is ``None`` for a share group, which acknowledges single records instead.
    """
    attempt: int | None = None
    time: float = 0.0


class TopicLog(NamedTuple):
    """What a ``read_committed`` consumer gets from a topic after a run, without the records of earlier runs."""

    topic_id: UUID
    entries: Sequence[Entry]
    start_offsets: Mapping[int, int]
    """The log start offset of each partition, which retention and DeleteRecords raise."""
    gaps: Collection[Position]
    """The positions inside the log that have neither a record nor a transaction marker. Only compaction causes them."""
    has_open_transaction: bool = False
    """Whether an open transaction hides the end of the log."""
    has_replicas: bool = True
    """Whether some partition has a second replica, so that its leader can move."""


def collect_acks(requests: Iterable[ReceivedRequest]) -> set[int]:
    """Return the values of ``acks`` in the Produce requests."""
    return {request.body.acks for request in requests if request.api == "Produce"}  # type: ignore[attr-defined]
