"""Feeds bytes to a connection, whole or in pieces, and collects its events."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cache
from typing import NamedTuple

from kafkaproto import SchemaSet
from kafkaproto.messages import UnregisterControllerResponse
from kafkaproto.protocol.frames import Request
from kafkaproto.protocol.releases import release_facts
from mockcontroller.listener.connection import Closed, Connection

SCHEMA_SET = SchemaSet.bundled()

MAX_FRAME = 104_857_600
"""Kafka's default socket.request.max.bytes."""


class RequestEvent(NamedTuple):
    """A request that the connection returned, with the ``repr`` of its body."""

    api_key: int
    api_version: int
    correlation_id: int
    body: str
    unsupported_version: bool


class CloseEvent(NamedTuple):
    reason: str
    by_peer: bool


Event = RequestEvent | CloseEvent


def get_api_versions(*, release: str, listener: str) -> dict[int, tuple[int, int]]:
    """Return the lowest and the highest version of each API that a listener of a Kafka release serves."""
    # An API that Kafka has removed has a negative highest version.
    apis = [api for api in release_facts(release).apis.values() if api.max >= 0]
    return {api.key: (api.min, api.max) for api in apis if listener in api.listeners}


@cache
def get_controller_api_versions() -> dict[int, tuple[int, int]]:
    return get_api_versions(release="4.4", listener="controller")


def build_connection(max_frame: int = MAX_FRAME) -> Connection:
    return Connection(SCHEMA_SET, get_controller_api_versions(), max_frame=max_frame)


def take_request(connection: Connection) -> Request:
    """Take the connection's next event, which must be a request."""
    event = connection.next_request()
    assert isinstance(event, Request)
    return event


def iter_pieces(data: bytes, size: int) -> Iterator[bytes]:
    return (data[start : start + size] for start in range(0, len(data), size))


def respond(connection: Connection) -> bytes:
    """Respond to the pending request, whatever it is, and return the response frame."""
    return connection.send_response(UnregisterControllerResponse(), version=0)


def _iter_events(connection: Connection) -> Iterator[Event]:
    """Yield the events of the bytes received so far, responding to each request."""
    while (event := connection.next_request()) is not None:
        if isinstance(event, Closed):
            yield CloseEvent(event.reason, event.by_peer)
            return
        yield RequestEvent(
            api_key=event.api_key,
            api_version=event.api_version,
            correlation_id=event.correlation_id,
            body=repr(event.body),
            unsupported_version=connection.unsupported_version,
        )
        respond(connection)


def drive(pieces: Iterable[bytes], *, connection: Connection | None = None) -> list[Event]:
    """Feed pieces to a connection, respond to each request, and return the events. An empty piece means EOF."""
    connection = connection or build_connection()
    events: list[Event] = []
    for piece in pieces:
        connection.receive(piece)
        for event in _iter_events(connection):
            # A closed connection repeats its close event after every further piece.
            is_repeated_close = isinstance(event, CloseEvent) and event in events
            if not is_repeated_close:
                events.append(event)
    return events


def feed_whole_and_split(data: bytes, *, end: bool = False, max_frame: int = MAX_FRAME) -> list[Event]:
    """Return the events of an input, and check that splitting it changes nothing. ``end`` appends an EOF."""
    ending = [b""] if end else []
    whole_events = drive([data, *ending], connection=build_connection(max_frame))
    for size in (1, 3):
        split_events = drive([*iter_pieces(data, size), *ending], connection=build_connection(max_frame))
        assert split_events == whole_events, f"cut into pieces of {size}"
    return whole_events


def get_close_reason(data: bytes, *, end: bool = False, max_frame: int = MAX_FRAME) -> str:
    """Return why an input closes the connection, and check that it yields no request."""
    (event,) = feed_whole_and_split(data, end=end, max_frame=max_frame)
    assert isinstance(event, CloseEvent)
    return event.reason
