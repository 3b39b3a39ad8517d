"""The sans-I/O protocol of one connection: bytes to requests, and responses to bytes.

The caller passes what it receives to `Connection.receive`, gets the requests from `Connection.next_request`, and gets
the bytes of each response from `Connection.send_response`. A connection is in one of three states:

* ``READING``: no request awaits a response. ``next_request()`` returns the next one and mutes the connection.
* ``MUTED``: a request awaits its response, and incoming bytes are buffered. ``send_response()`` unmutes.
* ``CLOSED``: this is final. ``next_request()`` returns the reason, and bytes that still come are dropped.

So, as in Kafka, a connection's requests are handled in order. Those before invalid bytes still get responses.

Fragmentation makes no difference. A connection uses at most about twice the memory of the bytes received, and copies
each byte only a few times, whether a frame arrives in many pieces or many frames in one.

This is how Kafka 4.0 to 4.4 behaves on its controller listener (``SocketServer``, ``NetworkReceive``).
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Mapping
from functools import partial
from struct import Struct
from typing import TYPE_CHECKING, Final, NamedTuple

from kafkaproto.errors import DecodeError, KafkaProtoError
from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import Request
from mockcontroller.exchange.requests import format_api
from mockcontroller.options.table import default_of

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.sets import SchemaSet
    from mockcontroller.exchange.requests import RequestCheck

NEED_DATA: Final = None
"""What `Connection.next_request` returns while the next frame isn't complete."""

_LENGTH = Struct(">i")
_LENGTH_BYTES = 4
_HEAD = Struct(">i4s")
"""The start of every request: its length, API key and version."""
_HEAD_BYTES = 8
_KIND = Struct(">hh")

_LOCATED_FRAME_BYTES = 4096
"""Up to this frame size, a decode error names the invalid field, which takes a slow second pass."""

_FIRST_FLEXIBLE_API_VERSIONS = 3

_PROTOCOLS: tuple[tuple[bytes, str], ...] = (
    (b"\x16\x03", "TLS (a ClientHello), and this listener is plaintext"),
    (b"PRI ", "HTTP/2"),
    (b"SSH-", "SSH"),
    (b"PROX", "the PROXY protocol"),
    (b"\r\n\r\n", "the PROXY protocol"),
    (b"AMQP", "AMQP"),
    (b"*1\r\n", "Redis"),
    *((verb, "HTTP") for verb in (b"GET ", b"HEAD", b"POST", b"PUT ", b"DELE", b"OPTI", b"PATC", b"CONN", b"TRAC")),
    *((word, "a ZooKeeper command") for word in (b"ruok", b"stat", b"srvr", b"mntr", b"conf", b"envi", b"isro")),
)


class ConnectionState(enum.Enum):
    """The module's docstring explains the states."""

    READING = "reading"
    MUTED = "muted"
    CLOSED = "closed"


# A member costs more to look up in its class than to compare.
_READING, _MUTED, _CLOSED = ConnectionState


class LocalProtocolError(Exception):
    """The caller called a method in the wrong state. This is an error of the program, not of the peer."""


class _RejectedError(Exception):
    """The connection has to be closed because of a request. The text is the reason."""


class Closed(NamedTuple):
    """The socket must be closed.

    ``reason`` is one line for the log. ``by_peer`` means that the peer closed the connection, and not within a frame.
    """

    reason: str
    by_peer: bool = False


class Connection:
    """One connection. The module's docstring explains how it is used."""

    __slots__ = (
        "_buffer", "_check_of", "_closed", "_correlation_id", "_ended", "_gate", "_position", "_readers", "_schema_set",
        "_state", "max_frame", "unsupported_version",
    )  # fmt: skip

    def __init__(
        self,
        schema_set: SchemaSet,
        gate: Mapping[int, tuple[int, int]],
        *,
        check_of: Callable[[int], RequestCheck | None] = lambda _: None,
        max_frame: int = default_of("max_frame_bytes"),
    ) -> None:
        """``gate`` has the lowest and the highest version of each API key that this listener takes.

        ``check_of`` returns an API key's check, if any; a request that fails it closes the connection. Both are
        consulted once per key and version. ``max_frame`` is the largest frame in bytes, without its length, and may
        change at any time.
        """
        self._schema_set = schema_set
        self._gate = gate
        self._check_of = check_of
        self.max_frame = max_frame
        # If the frames in one received piece are complete, they are cut out of that piece. Otherwise the next pieces
        # are appended to a bytearray.
        self._buffer: bytes | bytearray = b""
        self._position = 0
        self._ended = False
        self._state = ConnectionState.READING
        self._closed: Closed | None = None
        self._correlation_id = 0
        self._readers: dict[bytes, Callable[[bytes], Request]] = {}
        self.unsupported_version = False
        """Whether the current request is ApiVersions in an unsupported version. Its body then has defaults."""

    @property
    def state(self) -> ConnectionState:
        return self._state

    @property
    def buffered(self) -> int:
        """How many bytes have come that no returned request contains."""
        return len(self._buffer) - self._position

    @property
    def next_key(self) -> int | None:
        """The API key of the next, possibly incomplete, frame, or ``None`` if it has not arrived yet."""
        if self.buffered < _HEAD_BYTES:
            return None
        length, kind = _HEAD.unpack_from(self._buffer, self._position)
        key: int = _KIND.unpack(kind)[0]
        return key if 0 < length <= self.max_frame else None

    def receive(self, data: bytes) -> None:
        """Buffer received bytes. May be called in any state.

        ``b""`` means that the peer will send no more. The requests before that are still returned, because the peer may
        have closed only its sending side, and wait for the responses.
        """
        if self._state is _CLOSED:
            return
        if self._ended:
            raise LocalProtocolError("bytes were received after the end of the stream")
        if not data:
            self._ended = True
            return
        buffer, position = self._buffer, self._position
        if position == len(buffer):
            self._buffer, self._position = data, 0
        elif isinstance(buffer, bytes):
            with memoryview(buffer) as whole, whole[position:] as rest:
                grown = bytearray(rest)
            grown += data
            self._buffer, self._position = grown, 0
        else:
            # This moves the rest of the buffer to its start. It waits until half of the buffer is used up, so that it
            # never moves more bytes than were used since the last time.
            if position * 2 >= len(buffer):
                del buffer[:position]
                self._position = 0
            buffer += data

    def next_request(self) -> Request | Closed | None:
        """The next request, or `Closed` if the connection has to be closed, or `NEED_DATA`.

        Raises LocalProtocolError unless `send_response` was called for the previous request.
        """
        if self._state is not _READING:
            if self._closed is not None:
                return self._closed
            raise LocalProtocolError("the current request needs a response before the next is read")
        buffer, position = self._buffer, self._position
        arrived = len(buffer) - position
        if arrived < _HEAD_BYTES:
            return self._start_of_frame(arrived) if arrived or self._ended else NEED_DATA
        length, kind = _HEAD.unpack_from(buffer, position)
        size = _LENGTH_BYTES + length
        if not _HEAD_BYTES <= size <= arrived or length > self.max_frame:
            return self._start_of_frame(arrived)
        end = position + size
        if isinstance(buffer, bytes):
            frame, self._position = buffer[position:end], end
        else:
            frame = self._cut(buffer, position, end)
        try:
            read = self._readers.get(kind) or self._look_up(kind, frame)
            request = read(frame)
        except _RejectedError as refusal:
            return self._close(str(refusal))
        except KafkaProtoError as error:
            return self._close(f"{_request(kind)}: {_explain(error, frame)}")
        self._state = _MUTED
        self._correlation_id = request.header.correlation_id
        return request

    def next_token(self) -> bytes | Closed | None:
        """Like `next_request`, for a raw frame that needs no response. It is returned without its length."""
        arrived, start = self.buffered, self._position + _LENGTH_BYTES
        length = _LENGTH.unpack_from(self._buffer, self._position)[0] if arrived >= _LENGTH_BYTES else 0
        if not 0 < length <= min(self.max_frame, arrived - _LENGTH_BYTES):
            return self._start_of_frame(arrived) if arrived or self._ended else NEED_DATA
        self._position = start + length
        return bytes(self._buffer[start : start + length])

    def send_response(self, body: Message, version: int) -> bytes:
        """Encode the response to the current request.

        ``version`` is the request's, or 0 for an unsupported ApiVersions version. After EncodeError or
        UnsupportedVersionError the request still needs a response. Raises LocalProtocolError if there is no request.
        """
        if self._state is not _MUTED:
            raise LocalProtocolError("no request awaits a response")
        data = self._schema_set.encode_response(body, version, correlation_id=self._correlation_id)
        self._state = _READING
        self.unsupported_version = False
        return data

    def _start_of_frame(self, arrived: int) -> Closed | None:
        """Handle a frame that is incomplete, or whose length is invalid."""
        buffer, position = self._buffer, self._position
        if arrived < _LENGTH_BYTES:
            return self._missing(arrived, _LENGTH_BYTES) if self._ended else NEED_DATA
        (length,) = _LENGTH.unpack_from(buffer, position)
        if not 0 < length <= self.max_frame:
            prefix = bytes(buffer[position : position + _LENGTH_BYTES])
            return self._close(describe_invalid_length(prefix, self.max_frame))
        if arrived < _LENGTH_BYTES + length:
            return self._missing(arrived, _LENGTH_BYTES + length) if self._ended else NEED_DATA
        return self._close(f"a frame of {length} bytes is too short for a request header")

    def _look_up(self, kind: bytes, frame: bytes) -> Callable[[bytes], Request]:
        """The decoder for this API key and version. Raises `_RejectedError` if they are unsupported."""
        key, version = _KIND.unpack(kind)
        versions = self._gate.get(key)
        if versions is None:
            raise _RejectedError(f"{format_api(key)} is not served on this listener")
        lowest, highest = versions
        if not lowest <= version <= highest:
            if key != ApiKey.API_VERSIONS:
                raise _RejectedError(
                    f"{format_api(key)} version {version} is not supported ({lowest} to {highest} are)"
                )
            # This isn't kept in `_readers`, since a client could fill the memory with versions that don't exist.
            return self._read_unknown_api_versions
        read, check = self._schema_set.request_decoder(frame), self._check_of(key)
        if check is not None:
            read = partial(_read_and_check, read, check)
        self._readers[kind] = read
        return read

    def _cut(self, buffer: bytearray, start: int, end: int) -> bytes:
        self._position = end
        # A slice of the bytearray itself would be one more copy. The views have to be released, because a bytearray
        # can't grow while there is a view of it.
        with memoryview(buffer) as whole, whole[start:end] as part:
            frame = bytes(part)
        if end == len(buffer):
            self._buffer, self._position = b"", 0
        return frame

    def _read_unknown_api_versions(self, frame: bytes) -> Request:
        request = read_unknown_api_versions(self._schema_set, frame)
        self.unsupported_version = True
        return request

    def _close(self, reason: str, *, by_peer: bool = False) -> Closed:
        self._state = _CLOSED
        self._buffer, self._position = b"", 0
        self._closed = Closed(reason, by_peer)
        return self._closed

    def _missing(self, arrived: int, wanted: int) -> Closed:
        if arrived == 0:
            return self._close("the peer closed the connection", by_peer=True)
        of = f"{arrived} of {wanted} bytes" if wanted > _LENGTH_BYTES else f"{arrived} bytes"
        return self._close(f"the peer disconnected in the middle of a frame, after {of}")


def read_unknown_api_versions(schema_set: SchemaSet, frame: bytes) -> Request:
    """An ApiVersions request of an unsupported version. Its body cannot be read, so it has defaults."""
    _, version = _KIND.unpack_from(frame, _LENGTH_BYTES)
    # The header is taken to be flexible if the version is too new, but not if it is negative.
    header_version = 2 if version >= _FIRST_FLEXIBLE_API_VERSIONS else 1
    header, offset = schema_set.decode_request_header(frame, header_version)
    return Request(header, header_version, ApiVersionsRequest(), len(frame) - offset)


def describe_invalid_length(prefix: bytes, max_frame: int) -> str:
    """Why a frame that begins with these four bytes is rejected."""
    (length,) = _LENGTH.unpack(prefix)
    if length > max_frame:
        reason = f"frame length {length} is over the limit of {max_frame} bytes"
    else:
        reason = f"frame length {length} is not positive"
    protocol = detect_protocol(prefix)
    return f"{reason}; it looks like {protocol}" if protocol else reason


def detect_protocol(start: bytes) -> str | None:
    """The name of the other protocol that these first four bytes of a connection seem to belong to."""
    return next((name for prefix, name in _PROTOCOLS if start.startswith(prefix)), None)


def _request(kind: bytes) -> str:
    key, version = _KIND.unpack(kind)
    return f"{format_api(key)} version {version}"


def _read_and_check(read: Callable[[bytes], Request], check: RequestCheck, frame: bytes) -> Request:
    request = read(frame)
    reason = check(request.body)
    if reason is not None:
        raise _RejectedError(f"{_request(frame[_LENGTH_BYTES:_HEAD_BYTES])}: {reason}")
    return request


def _explain(error: KafkaProtoError, frame: bytes) -> str:
    if isinstance(error, DecodeError) and len(frame) > _LOCATED_FRAME_BYTES:
        return error.brief
    return str(error)
