"""The sans-I/O protocol of one connection: bytes to requests, and responses to bytes.

The caller passes what it receives to `Connection.receive`, gets the requests from `Connection.next_request`, and gets
the bytes of each response from `Connection.send_response`. A connection is in one of three states:

* ``READING``: no request awaits a response. ``next_request()`` returns the next request and mutes the connection.
* ``MUTED``: a request awaits its response, and incoming bytes are buffered. ``send_response()`` unmutes.
* ``CLOSED``: this is final. ``next_request()`` returns the reason, and further bytes are dropped.

So, as in Kafka, a connection's requests are handled in order. Requests that precede invalid bytes still get responses.

Fragmentation makes no difference. A connection uses at most about twice the memory of the bytes received, and copies
each byte only a few times, whether a frame arrives in many chunks or many frames arrive in one chunk.

This is how Kafka 4.0 to 4.4 behaves on its controller listener (``SocketServer``, ``NetworkReceive``).
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Mapping
from functools import partial
from struct import Struct
from typing import TYPE_CHECKING, Final, NamedTuple

from kafkaproto.errors import DecodeError, EncodeError, KafkaProtoError
from kafkaproto.messages import ApiVersionsRequest, NoOpRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import Request
from mockcontroller.exchange.error_messages import fit_error_messages
from mockcontroller.exchange.requests import format_api
from mockcontroller.exchange.response_limit import ResponseTooLargeError
from mockcontroller.options.table import default_of

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.sets import SchemaSet
    from mockcontroller.exchange.requests import RequestCheck

NEED_DATA: Final = None
"""What `Connection.next_request` returns while the next frame isn't complete."""

_LENGTH = Struct(">i")
"""The length prefix of a frame, an int32."""
_LENGTH_BYTES = 4
_HEAD = Struct(">i4s")
"""The start of every request: its length, and the four bytes of its API key and version."""
_HEAD_BYTES = 8
_KEY_AND_VERSION = Struct(">hh")
"""The API key and the API version, both int16."""

_LOCATED_FRAME_BYTES = 4096
"""Up to this frame size, a decode error names the invalid field, which takes a slow second pass."""

_FIRST_FLEXIBLE_API_VERSIONS = 3
_CLASSIC_HEADER_VERSION = 1
_FLEXIBLE_HEADER_VERSION = 2

_PROTOCOLS: tuple[tuple[bytes, str], ...] = (
    (b"\x16\x03", "TLS (a ClientHello), and this listener is plaintext"),
    (b"PRI ", "HTTP/2"),
    (b"SSH-", "SSH"),
    (b"PROX", "the PROXY protocol"),
    (b"\r\n\r\n", "the PROXY protocol"),
    (b"AMQP", "AMQP"),
    (b"*1\r\n", "Redis"),
    *((verb, "HTTP") for verb in (b"GET ", b"HEAD", b"POST", b"PUT ", b"DELE", b"OPTI", b"PATC", b"CONN", b"TRAC")),
    *((command, "a ZooKeeper command") for command in (b"ruok", b"stat", b"srvr", b"mntr", b"conf", b"envi", b"isro")),
)
"""The first bytes and the names of other protocols, for the error message of an invalid frame length."""


class ConnectionState(enum.Enum):
    """The state of a `Connection`. The module's docstring explains the states."""

    READING = "reading"
    MUTED = "muted"
    CLOSED = "closed"


# Looking up an enum member in its class costs more than comparing it, so the hot path uses these aliases.
_READING = ConnectionState.READING
_MUTED = ConnectionState.MUTED
_CLOSED = ConnectionState.CLOSED


class LocalProtocolError(Exception):
    """A method was called in a state that does not allow it. This is a bug in the caller, not in the peer."""


class _RejectedError(Exception):
    """A request is rejected, and the connection must be closed. The message is the reason."""


class Closed(NamedTuple):
    """The event that the socket must be closed.

    ``reason`` is one line for the log. ``by_peer`` means that the peer closed the connection between two frames.
    """

    reason: str
    by_peer: bool = False


class Connection:
    """The protocol state of one client connection. The module's docstring explains how it is used.

    * ``gate`` maps each API key that this listener serves to its lowest and highest version.
    * ``check_of`` returns an API key's request check, if any. A request that fails the check closes the connection.
    * ``explain_missing`` returns why ``gate`` lacks an API key and version, if the log should say so.
    * ``max_frame`` is the largest frame in bytes, without its length prefix. It may be changed at any time.
    * ``max_response`` is the largest response in bytes, also without its length prefix.

    ``gate`` and ``check_of`` are consulted once per API key and version.
    """

    __slots__ = (
        "_buffer",
        "_closed",
        "_correlation_id",
        "_decoders",
        "_explain_missing",
        "_get_check",
        "_max_response",
        "_position",
        "_received_eof",
        "_schema_set",
        "_state",
        "_supported_versions",
        "max_frame",
        "unsupported_version",
    )

    def __init__(
        self,
        schema_set: SchemaSet,
        gate: Mapping[int, tuple[int, int]],
        *,
        check_of: Callable[[int], RequestCheck | None] = lambda _: None,
        explain_missing: Callable[[int, int], str | None] = lambda _key, _version: None,
        max_frame: int = default_of("max_frame_bytes"),
        max_response: int = default_of("max_response_bytes"),
    ) -> None:
        self._schema_set = schema_set
        self._supported_versions = gate
        self._get_check = check_of
        self._explain_missing = explain_missing
        self.max_frame = max_frame
        self._max_response = max_response
        # A received chunk of complete frames is sliced directly. If a frame is incomplete, the buffer becomes a
        # bytearray, and the next chunks are appended to it.
        self._buffer: bytes | bytearray = b""
        self._position = 0
        self._received_eof = False
        self._state = ConnectionState.READING
        self._closed: Closed | None = None
        self._correlation_id = 0
        self._decoders: dict[bytes, Callable[[bytes], Request]] = {}
        self.unsupported_version = False
        """Whether the current request is ApiVersions in an unsupported version. Its body then has defaults."""

    @property
    def state(self) -> ConnectionState:
        return self._state

    @property
    def buffered(self) -> int:
        """The number of received bytes that are not yet part of a returned request."""
        return len(self._buffer) - self._position

    @property
    def next_key(self) -> int | None:
        """The API key of the next, possibly incomplete, frame, or ``None`` if it has not arrived yet."""
        if self.buffered < _HEAD_BYTES:
            return None
        length, key_and_version = _HEAD.unpack_from(self._buffer, self._position)
        if not 0 < length <= self.max_frame:
            return None
        api_key: int
        api_key, _ = _KEY_AND_VERSION.unpack(key_and_version)
        return api_key

    def receive(self, data: bytes) -> None:
        """Buffer received bytes. May be called in any state.

        ``b""`` means that the peer will send no more. Earlier requests are still returned, because the peer may have
        closed only its sending side and be waiting for the responses.
        """
        if self._state is _CLOSED:
            return
        if self._received_eof:
            raise LocalProtocolError("bytes were received after the end of the stream")
        if not data:
            self._received_eof = True
            return

        buffer = self._buffer
        position = self._position
        if position == len(buffer):
            self._buffer = data
            self._position = 0
        elif isinstance(buffer, bytes):
            with memoryview(buffer) as view, view[position:] as unread:
                new_buffer = bytearray(unread)
            new_buffer += data
            self._buffer = new_buffer
            self._position = 0
        else:
            # Deleting the consumed bytes moves the unread ones. That is delayed until half of the buffer is consumed,
            # so that it never moves more bytes than were consumed since the last move.
            if position * 2 >= len(buffer):
                del buffer[:position]
                self._position = 0
            buffer += data

    def next_request(self) -> Request | Closed | None:
        """Return the next request, `Closed` if the connection must be closed, or `NEED_DATA`.

        Raises LocalProtocolError unless `send_response` was called for the previous request.
        """
        if self._state is not _READING:
            if self._closed is not None:
                return self._closed
            raise LocalProtocolError("the current request needs a response before the next is read")

        buffer = self._buffer
        position = self._position
        available = len(buffer) - position
        if available < _HEAD_BYTES:
            if available or self._received_eof:
                return self._handle_unusable_frame(available)
            return NEED_DATA

        length, key_and_version = _HEAD.unpack_from(buffer, position)
        frame_size = _LENGTH_BYTES + length
        if not _HEAD_BYTES <= frame_size <= available or length > self.max_frame:
            return self._handle_unusable_frame(available)

        end = position + frame_size
        if isinstance(buffer, bytes):
            frame = buffer[position:end]
            self._position = end
        else:
            frame = self._take_frame(buffer, position, end)

        try:
            decode = self._decoders.get(key_and_version) or self._find_decoder(key_and_version, frame)
            request = decode(frame)
        except _RejectedError as error:
            return self._close(str(error))
        except KafkaProtoError as error:
            return self._close(f"{_format_key_and_version(key_and_version)}: {_format_decode_error(error, frame)}")

        self._state = _MUTED
        self._correlation_id = request.header.correlation_id
        return request

    def next_token(self) -> bytes | Closed | None:
        """Return the next raw SASL token without its length prefix, or `Closed`, or `NEED_DATA`.

        Unlike `next_request`, this does not mute the connection.
        """
        available = self.buffered
        if available >= _LENGTH_BYTES:
            (length,) = _LENGTH.unpack_from(self._buffer, self._position)
            if 0 < length <= min(self.max_frame, available - _LENGTH_BYTES):
                start = self._position + _LENGTH_BYTES
                self._position = start + length
                return bytes(self._buffer[start : start + length])

        if available or self._received_eof:
            return self._handle_unusable_frame(available)
        return NEED_DATA

    def send_response(self, body: Message, version: int) -> bytes:
        """Encode the response to the current request.

        ``version`` is the request's, or 0 for an unsupported ApiVersions version. After EncodeError or
        UnsupportedVersionError the request still needs a response. Raises LocalProtocolError if there is no request,
        and `ResponseTooLargeError` if the response exceeds the limit.
        """
        if self._state is not _MUTED:
            raise LocalProtocolError("no request awaits a response")
        try:
            data = self._schema_set.encode_response(body, version, correlation_id=self._correlation_id)
        except EncodeError:
            # Searching only after a failure keeps other responses fast.
            fit_error_messages(body)
            data = self._schema_set.encode_response(body, version, correlation_id=self._correlation_id)
        if len(data) - _LENGTH_BYTES > self._max_response:
            raise ResponseTooLargeError(body.NAME, self._max_response)
        self._state = _READING
        self.unsupported_version = False
        return data

    def _handle_unusable_frame(self, available: int) -> Closed | None:
        """Handle a frame that is incomplete, or whose length is invalid."""
        if available < _LENGTH_BYTES:
            return self._close_at_eof(available, _LENGTH_BYTES) if self._received_eof else NEED_DATA

        (length,) = _LENGTH.unpack_from(self._buffer, self._position)
        if not 0 < length <= self.max_frame:
            prefix = bytes(self._buffer[self._position : self._position + _LENGTH_BYTES])
            return self._close(describe_invalid_length(prefix, self.max_frame))

        frame_size = _LENGTH_BYTES + length
        if available < frame_size:
            return self._close_at_eof(available, frame_size) if self._received_eof else NEED_DATA
        return self._close(f"a frame of {length} bytes is too short for a request header")

    def _find_decoder(self, key_and_version: bytes, frame: bytes) -> Callable[[bytes], Request]:
        """Return the decoder for this API key and version. Raises `_RejectedError` if they are unsupported."""
        api_key, version = _KEY_AND_VERSION.unpack(key_and_version)
        versions = self._supported_versions.get(api_key)
        if versions is None:
            raise self._build_rejection(api_key, version, "is not served on this listener")

        lowest, highest = versions
        if not lowest <= version <= highest:
            if api_key != ApiKey.API_VERSIONS:
                raise self._build_rejection(
                    api_key, version, f"version {version} is not supported ({lowest} to {highest} are)"
                )
            # This decoder is not cached, since a client could fill the memory with versions that don't exist.
            return self._read_unknown_api_versions

        decode = self._schema_set.request_decoder(frame)
        check = self._get_check(api_key)
        if check is not None:
            decode = partial(_decode_and_check, decode, check)
        self._decoders[key_and_version] = decode
        return decode

    def _build_rejection(self, api_key: int, version: int, problem: str) -> _RejectedError:
        message = f"{format_api(api_key)} {problem}"
        reason = self._explain_missing(api_key, version)
        return _RejectedError(message if reason is None else f"{message}; {reason}")

    def _take_frame(self, buffer: bytearray, start: int, end: int) -> bytes:
        self._position = end
        # A slice of the bytearray itself would be one more copy. The views have to be released, because a bytearray
        # can't grow while there is a view of it.
        with memoryview(buffer) as view, view[start:end] as frame_view:
            frame = bytes(frame_view)
        if end == len(buffer):
            self._buffer = b""
            self._position = 0
        return frame

    def _read_unknown_api_versions(self, frame: bytes) -> Request:
        request = read_unknown_api_versions(self._schema_set, frame)
        self.unsupported_version = True
        return request

    def _close(self, reason: str, *, by_peer: bool = False) -> Closed:
        self._state = _CLOSED
        self._buffer = b""
        self._position = 0
        self._closed = Closed(reason, by_peer)
        return self._closed

    def _close_at_eof(self, available: int, needed: int) -> Closed:
        """Close the connection because the stream ended after ``available`` of the ``needed`` bytes."""
        if available == 0:
            return self._close("the peer closed the connection", by_peer=True)
        # The size of the frame is known only once its length prefix is complete.
        progress = f"{available} of {needed} bytes" if needed > _LENGTH_BYTES else f"{available} bytes"
        return self._close(f"the peer disconnected in the middle of a frame, after {progress}")


def read_unknown_api_versions(schema_set: SchemaSet, frame: bytes) -> Request:
    """Decode an ApiVersions request of an unsupported version. The body cannot be read, so it has defaults."""
    _, version = _KEY_AND_VERSION.unpack_from(frame, _LENGTH_BYTES)
    header, offset = schema_set.decode_request_header(frame, _CLASSIC_HEADER_VERSION)
    # The header is taken to be flexible if the version is too new, but not if it is negative.
    if version < _FIRST_FLEXIBLE_API_VERSIONS:
        return Request(header, _CLASSIC_HEADER_VERSION, ApiVersionsRequest(), len(frame) - offset)
    # The flexible header would reject a tag of a later header. A NoOpRecord is a tag section that accepts any tag.
    _, tags_size = schema_set.decode_prefix(NoOpRecord, 0, frame, offset)
    return Request(header, _FLEXIBLE_HEADER_VERSION, ApiVersionsRequest(), len(frame) - offset - tags_size)


def describe_invalid_length(prefix: bytes, max_frame: int) -> str:
    """Return the reason why a frame with this four-byte length prefix is rejected."""
    (length,) = _LENGTH.unpack(prefix)
    if length > max_frame:
        reason = f"frame length {length} is over the limit of {max_frame} bytes"
    else:
        reason = f"frame length {length} is not positive"
    protocol = detect_protocol(prefix)
    return f"{reason}; it looks like {protocol}" if protocol else reason


def detect_protocol(start: bytes) -> str | None:
    """Return the name of the other protocol that a connection's first four bytes suggest, or ``None``."""
    for prefix, name in _PROTOCOLS:
        if start.startswith(prefix):
            return name
    return None


def _format_key_and_version(key_and_version: bytes) -> str:
    api_key, version = _KEY_AND_VERSION.unpack(key_and_version)
    return f"{format_api(api_key)} version {version}"


def _decode_and_check(decode: Callable[[bytes], Request], check: RequestCheck, frame: bytes) -> Request:
    request = decode(frame)
    reason = check(request.body)
    if reason is not None:
        key_and_version = frame[_LENGTH_BYTES:_HEAD_BYTES]
        raise _RejectedError(f"{_format_key_and_version(key_and_version)}: {reason}")
    return request


def _format_decode_error(error: KafkaProtoError, frame: bytes) -> str:
    if isinstance(error, DecodeError) and len(frame) > _LOCATED_FRAME_BYTES:
        return error.brief
    return str(error)
