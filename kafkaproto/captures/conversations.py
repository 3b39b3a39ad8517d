"""Matches the responses on a connection to its requests by correlation id, since a response does not name its API."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial

from kafkaproto.captures.frames import Frame, FrameCutter
from kafkaproto.captures.preamble import Preamble
from kafkaproto.captures.tcp_reassembly import Piece
from kafkaproto.errors import KafkaProtoError
from kafkaproto.layout.text import text_in
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, detect_response_version, peek
from kafkaproto.removed_versions import api_versions, is_removed, schemas_for
from kafkaproto.sets import SchemaSet

_HEAD = struct.Struct(">ihhih")
"""Length, API key, version, correlation id, and the length of the client id."""

_RESPONSE_HEAD = struct.Struct(">4xi")
"""The correlation id, after the length."""

_IMPLAUSIBLE = 1000
"""A version or unknown API key this high indicates another protocol."""

_LATER_VERSIONS = 5
"""How far a newer client's version may exceed the known ones."""

_MAX_REJECTED = 100
"""More unrecognized frames in a row indicate another protocol. The limit bounds the work for bytes such as zeros."""


@dataclass(slots=True)
class Exchange:
    """A request and its response; either may be ``None``. ``number`` is its position in a capture, from 1.

    ``api_key`` and ``version`` are ``None`` for a response whose request was not captured, and for the headerless SASL
    tokens that follow SaslHandshake version 0.
    """

    request: Frame | None
    answer: Frame | None = None
    api_key: int | None = None
    version: int | None = None
    correlation_id: int | None = None
    number: int = 0

    @property
    def begin(self) -> tuple[float, int]:
        """The time and packet of the request, or else of the response. Exchanges are sorted by this."""
        frame = self.request or self.answer
        return (0.0, 0) if frame is None else (frame.time, frame.packet)

    @property
    def answered_version(self) -> int | None:
        """The version of the response, which differs from the request's for an unsupported ApiVersions version."""
        if self.answer is None or self.api_key is None or self.version is None:
            return None
        return detect_response_version(self.answer.data, self.api_key, self.version)

    @property
    def client_id(self) -> str | None:
        return None if self.request is None or self.api_key is None else _client_id(self.request.data)


class Conversation:
    """One connection, read incrementally. Unless ``from_begin``, the first frame of each side is searched for."""

    def __init__(self, schemas: SchemaSet, *, from_begin: bool) -> None:
        self._schemas = schemas
        self._pending: dict[int | None, list[Exchange]] = {}
        """The requests that await a response, by correlation id; SASL tokens under ``None``."""
        self._expects_tokens = False
        self._rejected = 0
        """The number of unrecognized frames since the last request."""
        self.preamble = Preamble(from_begin=from_begin)
        self.requests = FrameCutter(partial(is_request, schemas, from_client=True), in_step=from_begin)
        self.responses = FrameCutter(partial(_is_response, self._pending), in_step=from_begin)

    @property
    def skipped(self) -> int:
        """The number of bytes that belong to no frame."""
        return self.requests.skipped + self.responses.skipped

    def describe_losses(self, also_skipped: int = 0) -> list[str]:
        """Notes on the bytes that could not be read, including ``also_skipped`` bytes that the caller discarded."""
        errors = [self.preamble.error] if self.preamble.error else []
        return errors + describe_skipped(self.skipped + also_skipped)

    def asked(self, piece: Piece) -> Iterator[Exchange]:
        """The requests that end in this piece from the client."""
        if not self.preamble.is_complete:
            rest = self.preamble.strip(piece)
            if rest is None:
                return
            if self.preamble.error or self.preamble.is_tls:
                self.requests.lose_step()
            piece = rest
        for frame in self.requests.add(piece):
            exchange = self._add_request(frame)
            if exchange is None:
                self._reject(frame)
            else:
                yield exchange

    def answered(self, piece: Piece) -> Iterator[Exchange]:
        """The exchanges whose responses end in this piece from the server."""
        return map(self._add_response, self.responses.add(piece))

    def end(self) -> Iterator[Exchange]:
        """The exchanges that start with a frame which the last pieces left incomplete."""
        request, response = self.requests.rest(), self.responses.rest()
        self.requests.skipped += len(self.preamble.held)
        if request is not None:
            exchange = self._add_request(request)
            if exchange is None:
                self._reject(request)
            else:
                yield exchange
        if response is not None and (exchange := self._add_response(response)).request is None:
            yield exchange

    def expects_response(self, exchange: Exchange) -> bool:
        """False for Produce with acks=0."""
        if exchange.api_key != ApiKey.PRODUCE or exchange.request is None:
            return True
        try:
            request = schemas_for(self._schemas, exchange.api_key, exchange.version).decode_request(
                exchange.request.data
            )
        except KafkaProtoError:
            return True
        return getattr(request.body, "acks", None) != 0

    def forget(self, exchange: Exchange) -> None:
        """Stop waiting for a response."""
        waiting = self._pending.get(exchange.correlation_id)
        if waiting and exchange in waiting:
            waiting.remove(exchange)
            if not waiting:
                del self._pending[exchange.correlation_id]

    def _reject(self, frame: Frame) -> None:
        self.requests.reject(frame)
        self._rejected += 1
        if self._rejected > _MAX_REJECTED:
            self.requests.lose_step()

    def _add_request(self, frame: Frame) -> Exchange | None:
        head = _head(self._schemas, frame.data)
        if self._expects_tokens and not is_request(self._schemas, frame.data):
            exchange = Exchange(frame)
        elif head is None:
            return None
        elif self._rejected and not is_request(self._schemas, frame.data, from_client=True):
            # The connection may use another protocol, so a plausible header is too little evidence.
            return None
        else:
            key, version, correlation_id = head
            exchange = Exchange(frame, None, key, version, correlation_id)
            if version == 0 and key == ApiKey.SASL_HANDSHAKE:
                self._expects_tokens = True
        self._rejected = 0
        self._pending.setdefault(exchange.correlation_id, []).append(exchange)
        return exchange

    def _add_response(self, frame: Frame) -> Exchange:
        correlation_id = _correlation_id(frame.data)
        waiting = self._pending.get(correlation_id) or self._pending.get(None)
        if not waiting:
            return Exchange(None, frame, correlation_id=correlation_id)
        exchange = waiting.pop(0)
        if not waiting:
            del self._pending[exchange.correlation_id]
        exchange.answer = frame
        return exchange


def describe_skipped(size: int) -> list[str]:
    """The note on skipped bytes, if there are any."""
    return [f"{size} bytes belong to no recognizable request or response"] if size else []


def _is_response(pending: dict[int | None, list[Exchange]], data: bytes) -> bool:
    correlation_id = _correlation_id(data)
    return correlation_id is not None and correlation_id in pending


def _head(schemas: SchemaSet, data: bytes) -> tuple[int, int, int] | None:
    """API key, version and correlation id, if the bytes can start a request."""
    if len(data) < _HEAD.size:
        return None
    size, key, version, correlation_id, id_size = _HEAD.unpack_from(data)
    if not (0 <= version < _IMPLAUSIBLE and -1 <= id_size <= size - _HEAD.size + LENGTH_BYTES):
        return None
    return (key, version, correlation_id) if 0 <= key < _IMPLAUSIBLE or api_versions(schemas, key) else None


def _correlation_id(data: bytes) -> int | None:
    return _RESPONSE_HEAD.unpack_from(data)[0] if len(data) >= _RESPONSE_HEAD.size else None


def is_request(schemas: SchemaSet, data: bytes, *, from_client: bool = False) -> bool:
    """Whether the bytes appear to start with a request.

    Kafka ignores trailing bytes, but many responses also decode as a request with some. So such a request must have a
    client id, or else be all of the bytes and known to come ``from_client``.
    """
    if not _has_known_head(schemas, data):
        return False
    size = LENGTH_BYTES + int.from_bytes(data[:LENGTH_BYTES])
    key, version = peek(data)
    schemas = schemas_for(schemas, key, version)
    if size <= len(data) and version in api_versions(schemas, key):
        try:
            if not schemas.decode_request(data[:size]).trailing or (from_client and size == len(data)):
                return True
        except KafkaProtoError:
            return False
    return bool(_client_id(data))


def may_be_request(schemas: SchemaSet, data: bytes) -> bool:
    """Whether the bytes start with a request header; the body may be invalid."""
    return _has_known_head(schemas, data) and _client_id(data) is not None


def _has_known_head(schemas: SchemaSet, data: bytes) -> bool:
    head = _head(schemas, data)
    if head is None:
        return False
    key, version, _ = head
    known = api_versions(schemas, key)
    return version <= known.highest + _LATER_VERSIONS if known else is_removed(key, version)


def _client_id(data: bytes) -> str | None:
    """The captured part of a request's client id; ``None`` if it is not text."""
    id_size = _HEAD.unpack_from(data)[-1]
    return text_in(data[_HEAD.size : _HEAD.size + max(0, id_size)])
