"""Builds raw request frames, and feeds them to a connection whole or in pieces."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kafkaproto import SchemaSet
from kafkaproto.messages import UnregisterControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.protocol.releases import release_facts
from mockcontroller.listener.connection import Closed, Connection

SCHEMA_SET = SchemaSet.bundled()

GATE = {
    api.key: (api.min, api.max)
    for api in release_facts("4.4").apis.values()
    if "controller" in api.listeners and api.max >= 0
}
"""The API versions that a 4.4 controller accepts."""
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


def build_connection(max_frame: int = MAX_FRAME) -> Connection:
    return Connection(SCHEMA_SET, GATE, max_frame=max_frame)


def build_frame(payload: str | bytes) -> bytes:
    """Prefix a payload, given as hex or bytes, with its length."""
    data = bytes.fromhex(payload) if isinstance(payload, str) else payload
    return len(data).to_bytes(LENGTH_BYTES, "big") + data


def build_unregister(controller_id: int, correlation_id: int = 7) -> bytes:
    """Build an UnregisterController v0 frame with the client id ``raw``, without using the codec."""
    api_key = ApiKey.UNREGISTER_CONTROLLER.to_bytes(2, "big")
    version = b"\x00\x00"
    client_id = b"\x00\x03raw"
    no_tags = b"\x00"
    header = api_key + version + correlation_id.to_bytes(4, "big", signed=True) + client_id + no_tags
    body = controller_id.to_bytes(4, "big", signed=True) + no_tags
    return build_frame(header + body)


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
