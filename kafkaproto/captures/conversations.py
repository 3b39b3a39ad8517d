"""Matches the responses on a connection to its requests by correlation id, since a response does not name its API.

After an unrecognized frame, the connection may use another protocol. Until a valid request of a known API arrives,
requests with an unknown API key or an invalid body therefore count as unrecognized bytes.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial

from kafkaproto.captures.frames import Frame, FrameCutter, take_first_frame
from kafkaproto.captures.preamble import Preamble
from kafkaproto.captures.tcp_stream import Piece
from kafkaproto.errors import KafkaProtoError
from kafkaproto.explanation.newer_versions import MAX_VERSIONS_AHEAD, describe_newer_request
from kafkaproto.layout.text import text_in
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, detect_response_version, peek
from kafkaproto.removed_versions import api_versions, is_removed, schemas_for
from kafkaproto.sets import SchemaSet

_REQUEST_HEAD = struct.Struct(">ihhih")
"""Length, API key, version, correlation id, and the length of the client id."""

_RESPONSE_HEAD = struct.Struct(">4xi")
"""The correlation id, after the length."""

_IMPLAUSIBLE_NUMBER = 1000
"""A version or unknown API key this high indicates another protocol."""

_MAX_REJECTED_FRAMES = 100
"""More unrecognized frames in a row indicate another protocol. The limit bounds the work for bytes such as zeros."""


@dataclass(slots=True)
class Exchange:
    """A request and its response, either of which may be ``None``.

    ``api_key`` and ``version`` are ``None`` for a response whose request was not captured, and for the headerless SASL
    tokens that follow SaslHandshake version 0. ``number`` is the exchange's position in a capture, from 1.
    """

    request: Frame | None
    response: Frame | None = None
    api_key: int | None = None
    version: int | None = None
    correlation_id: int | None = None
    number: int = 0

    @property
    def begin(self) -> tuple[float, int]:
        """The time and packet number of the request, or else of the response. This is the sort key of exchanges."""
        frame = self.request or self.response
        if frame is None:
            return 0.0, 0
        return frame.time, frame.packet

    @property
    def answered_version(self) -> int | None:
        """The version of the response, which differs from the request's for an unsupported ApiVersions version."""
        if self.response is None or self.api_key is None or self.version is None:
            return None
        return detect_response_version(self.response.data, self.api_key, self.version)

    @property
    def client_id(self) -> str | None:
        """The client id in the request header, or ``None`` if there is no header or the id is not text."""
        if self.request is None or self.api_key is None:
            return None
        return read_client_id(self.request.data)


class Conversation:
    """Reads both sides of one connection incrementally, and matches responses to requests.

    If ``from_begin`` is false, the start of the connection is missing, and the first frame of each side is searched
    for.
    """

    def __init__(self, schemas: SchemaSet, *, from_begin: bool) -> None:
        self._schemas = schemas
        self._pending: dict[int | None, list[Exchange]] = {}
        """The requests that await a response, by correlation id. SASL tokens have the key ``None``."""
        self._expects_tokens = False
        self._rejected_frames = 0
        """The number of unrecognized frames since the last request."""
        self.preamble = Preamble(from_begin=from_begin)
        self.requests = FrameCutter(partial(is_request, schemas, from_client=True), in_step=from_begin)
        self.responses = FrameCutter(partial(_is_response, self._pending), in_step=from_begin)

    @property
    def skipped(self) -> int:
        """The number of bytes that belong to no frame."""
        return self.requests.skipped + self.responses.skipped

    def describe_losses(self, also_skipped: int = 0) -> list[str]:
        """Return notes on the unreadable bytes, including ``also_skipped`` bytes that the caller discarded."""
        notes = describe_skipped(self.skipped + also_skipped)
        if self.preamble.error:
            return [self.preamble.error, *notes]
        return notes

    def add_client_piece(self, piece: Piece) -> Iterator[Exchange]:
        """Add a piece from the client, and yield a new exchange for each request that ends in it."""
        if not self.preamble.is_complete:
            remainder = self.preamble.strip(piece)
            if remainder is None:
                return
            if self.preamble.error or self.preamble.is_tls:
                self.requests.resynchronize()
            piece = remainder

        for frame in self.requests.add(piece):
            exchange = self._add_request(frame)
            if exchange is None:
                self._reject(frame)
            else:
                yield exchange

    def add_server_piece(self, piece: Piece) -> Iterator[Exchange]:
        """Add a piece from the server, and yield the exchange of each response that ends in it."""
        return map(self._add_response, self.responses.add(piece))

    def end(self) -> Iterator[Exchange]:
        """Take the incomplete last frame of each side, and yield the exchanges that these frames start."""
        request = self.requests.rest()
        response = self.responses.rest()
        self.requests.skipped += len(self.preamble.held)

        if request is not None:
            exchange = self._add_request(request)
            if exchange is None:
                self._reject(request)
            else:
                yield exchange

        if response is not None:
            exchange = self._add_response(response)
            # An exchange with a request has already been yielded.
            if exchange.request is None:
                yield exchange

    def expects_response(self, exchange: Exchange) -> bool:
        """Return whether the request gets a response."""
        return expects_response(self._schemas, exchange)

    def forget(self, exchange: Exchange) -> None:
        """Stop waiting for the exchange's response."""
        waiting = self._pending.get(exchange.correlation_id)
        if waiting and exchange in waiting:
            waiting.remove(exchange)
            if not waiting:
                del self._pending[exchange.correlation_id]

    def _reject(self, frame: Frame) -> None:
        self.requests.reject(frame)
        self._rejected_frames += 1
        if self._rejected_frames > _MAX_REJECTED_FRAMES:
            self.requests.resynchronize()

    def _add_request(self, frame: Frame) -> Exchange | None:
        """Start a pending exchange, or return ``None`` if the frame is neither a request nor a SASL token."""
        head = _parse_request_head(self._schemas, frame.data)
        if self._expects_tokens and not is_request(self._schemas, frame.data):
            exchange = Exchange(frame)
        elif head is None:
            return None
        elif self._rejected_frames and not is_request(self._schemas, frame.data, from_client=True):
            # The connection may use another protocol, so a plausible header is too little evidence.
            return None
        else:
            api_key, version, correlation_id = head
            # This runs for every request, and positional arguments are faster than keywords.
            exchange = Exchange(frame, None, api_key, version, correlation_id)
            if version == 0 and api_key == ApiKey.SASL_HANDSHAKE:
                self._expects_tokens = True

        self._rejected_frames = 0
        self._pending.setdefault(exchange.correlation_id, []).append(exchange)
        return exchange

    def _add_response(self, frame: Frame) -> Exchange:
        """Complete the oldest pending exchange that matches the response, or else return a new exchange."""
        correlation_id = _read_correlation_id(frame.data)
        # A SASL token has no correlation id, so any other frame may be the response to it.
        waiting = self._pending.get(correlation_id) or self._pending.get(None)
        if not waiting:
            return Exchange(request=None, response=frame, correlation_id=correlation_id)

        exchange = waiting.pop(0)
        if not waiting:
            del self._pending[exchange.correlation_id]
        exchange.response = frame
        return exchange


def expects_response(schemas: SchemaSet, exchange: Exchange) -> bool:
    """Return whether the request gets a response, as all do except Produce with acks=0."""
    if exchange.api_key != ApiKey.PRODUCE or exchange.request is None:
        return True
    try:
        schemas = schemas_for(schemas, exchange.api_key, exchange.version)
        request = schemas.decode_request(exchange.request.data)
    except KafkaProtoError:
        # The value of acks is unknown, so a response remains possible.
        return True
    return getattr(request.body, "acks", None) != 0


def describe_newer_exchange(schemas: SchemaSet, exchange: Exchange) -> str:
    """Return why the definitions cannot check the exchange's request, or an empty string unless it is newer."""
    if exchange.request is None or exchange.api_key is None:
        return ""
    definitions = schemas_for(schemas, exchange.api_key, exchange.version).definitions
    return describe_newer_request(definitions, exchange.request.data)


def describe_skipped(size: int) -> list[str]:
    """Return a list with the note on ``size`` skipped bytes, or an empty list if there are none."""
    if not size:
        return []
    return [f"{size} bytes belong to no recognizable request or response"]


def _is_response(pending: dict[int | None, list[Exchange]], data: bytes) -> bool:
    correlation_id = _read_correlation_id(data)
    return correlation_id is not None and correlation_id in pending


def _parse_request_head(schemas: SchemaSet, data: bytes) -> tuple[int, int, int] | None:
    """Return the API key, version and correlation id, or ``None`` if the bytes cannot start a request."""
    if len(data) < _REQUEST_HEAD.size:
        return None

    length, api_key, version, correlation_id, client_id_size = _REQUEST_HEAD.unpack_from(data)
    bytes_after_head = LENGTH_BYTES + length - _REQUEST_HEAD.size
    if not 0 <= version < _IMPLAUSIBLE_NUMBER:
        return None
    # A null client id has the size -1.
    if not -1 <= client_id_size <= bytes_after_head:
        return None
    if not 0 <= api_key < _IMPLAUSIBLE_NUMBER and not api_versions(schemas, api_key):
        return None
    return api_key, version, correlation_id


def _read_correlation_id(response: bytes) -> int | None:
    if len(response) < _RESPONSE_HEAD.size:
        return None
    correlation_id: int = _RESPONSE_HEAD.unpack_from(response)[0]
    return correlation_id


def is_request(schemas: SchemaSet, data: bytes, *, from_client: bool = False) -> bool:
    """Return whether the bytes appear to start with a request.

    Kafka ignores trailing bytes in a request, but many responses also decode as a request with trailing bytes. So such
    a request must have a client id, or else fill all of ``data`` and be known to come ``from_client``.
    """
    if not _has_known_head(schemas, data):
        return False

    size = LENGTH_BYTES + int.from_bytes(data[:LENGTH_BYTES])
    api_key, version = peek(data)
    schemas = schemas_for(schemas, api_key, version)
    if size <= len(data) and version in api_versions(schemas, api_key):
        try:
            request = schemas.decode_request(data[:size])
        except KafkaProtoError:
            return False
        may_have_trailing_bytes = from_client and size == len(data)
        if not request.trailing or may_have_trailing_bytes:
            return True
    # A line break or a tab alone is more likely the length of a compact string.
    return any(map(str.isprintable, read_client_id(data) or ""))


def is_exact_request(schemas: SchemaSet, data: bytes) -> bool:
    """Return whether the bytes start with a whole, valid request that has no trailing bytes.

    `is_request` also accepts a header alone, which a response can imitate: a small correlation id reads as a version of
    Produce, the length of an array as a correlation id, and the first topic as a client id.
    """
    if not _has_known_head(schemas, data):
        return False
    try:
        request = schemas_for(schemas, *peek(data)).decode_request(take_first_frame(data))
    except KafkaProtoError:
        return False
    return not request.trailing


def may_be_request(schemas: SchemaSet, data: bytes) -> bool:
    """Return whether the bytes start with a request header. The body may be invalid."""
    return _has_known_head(schemas, data) and read_client_id(data) is not None


def _has_known_head(schemas: SchemaSet, data: bytes) -> bool:
    """Return whether the bytes start with the header of a known, removed or newer API, in a plausible version."""
    head = _parse_request_head(schemas, data)
    if head is None:
        return False

    api_key, version, _ = head
    known_versions = api_versions(schemas, api_key)
    if not known_versions:
        return is_removed(api_key, version) or bool(describe_newer_request(schemas.definitions, data))
    return version <= known_versions.highest + MAX_VERSIONS_AHEAD


def read_client_id(request: bytes) -> str | None:
    """Return the captured part of a request's client id, or ``None`` if it is not text."""
    _, _, _, _, client_id_size = _REQUEST_HEAD.unpack_from(request)
    start = _REQUEST_HEAD.size
    return text_in(request[start : start + max(0, client_id_size)])
