"""Finds requests and their answers in what the two sides of a connection sent.

Frames of answers don't say what they are. That follows from the request with the same correlation id.
"""

from __future__ import annotations

import struct
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass

from kafkaproto.captures.frames import Frame, FrameCutter
from kafkaproto.captures.tcp_reassembly import Piece
from kafkaproto.errors import KafkaProtoError, UnknownMessageError
from kafkaproto.layout.text import text_in
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, detect_response_version, peek
from kafkaproto.sets import SchemaSet

_HEAD = struct.Struct(">ihhih")
"""Length, api key, version, correlation id, and the length of the client id. All versions of the header have these."""

_MOST = 1000
"""No api key and no version is as high as this, not even in releases to come. Other protocols seem to have such."""

_LATER_VERSIONS = 5
"""A request may have a version that is so much higher than those known here. Its sender is newer."""


@dataclass(slots=True)
class Exchange:
    """A request and its answer. One of them is ``None`` if it isn't there.

    ``api_key`` and ``version`` are those of the request, and ``None`` for what is none: an answer to a request that was
    not captured, or a token of SASL, which comes without a header after version 0 of SaslHandshake.
    """

    request: Frame | None
    answer: Frame | None = None
    api_key: int | None = None
    version: int | None = None
    correlation_id: int | None = None

    @property
    def begin(self) -> tuple[float, int]:
        """The time and the packet of the request, or else of the answer. Exchanges are in this order."""
        frame = self.request or self.answer
        return (0.0, 0) if frame is None else (frame.time, frame.packet)

    @property
    def answered_version(self) -> int | None:
        """The version of the answer, which differs from the request's if the server doesn't know that one."""
        if self.answer is None or self.api_key is None or self.version is None:
            return None
        return detect_response_version(self.answer.data, self.api_key, self.version)


class Conversation:
    """One connection, read as it goes on. What is captured as a whole may also be read one side after the other.

    ``from_begin`` says whether the first bytes of each side are known. If not, the first frame is looked for.
    """

    def __init__(self, schemas: SchemaSet, *, from_begin: bool) -> None:
        self._schemas = schemas
        self._requests = FrameCutter(self._is_request, in_step=from_begin)
        self._answers = FrameCutter(self._is_answer, in_step=from_begin)
        self._open: dict[int, deque[Exchange]] = {}
        self._tokens: deque[Exchange] = deque()
        self._expects_tokens = False

    @property
    def skipped(self) -> int:
        """How many bytes belong to no frame."""
        return self._requests.skipped + self._answers.skipped

    def asked(self, piece: Piece) -> Iterator[Exchange]:
        """The requests that end in this piece of what the client sent."""
        for frame in self._requests.add(piece):
            exchange = self._request(frame)
            if exchange is None:
                self._requests.lose_step()
            else:
                yield exchange

    def answered(self, piece: Piece) -> Iterator[Exchange]:
        """The exchanges whose answers end in this piece of what the server sent."""
        for frame in self._answers.add(piece):
            yield self._answer(frame)

    def end(self) -> Iterator[Exchange]:
        """The exchanges that begin with a frame which the last pieces cut short."""
        request, answer = self._requests.rest(), self._answers.rest()
        asked = None if request is None else self._request(request)
        if asked is not None:
            yield asked
        answered = None if answer is None else self._answer(answer)
        if answered is not None and answered.request is None:
            yield answered

    def _request(self, frame: Frame) -> Exchange | None:
        head = _head(frame.data)
        if head is None or (self._expects_tokens and not is_request(self._schemas, frame.data)):
            if not self._expects_tokens:
                return None
            exchange = Exchange(frame)
            self._tokens.append(exchange)
            return exchange
        key, version, correlation_id = head
        if key == ApiKey.SASL_HANDSHAKE and version == 0:
            self._expects_tokens = True
        exchange = Exchange(frame, None, key, version, correlation_id)
        self._open.setdefault(correlation_id, deque()).append(exchange)
        return exchange

    def _answer(self, frame: Frame) -> Exchange:
        correlation_id = _correlation_id(frame.data)
        waiting = self._open.get(correlation_id) if correlation_id is not None else None
        if not waiting:
            if self._tokens:
                exchange = self._tokens.popleft()
                exchange.answer = frame
                return exchange
            return Exchange(None, frame, correlation_id=correlation_id)
        exchange = waiting.popleft()
        exchange.answer = frame
        return exchange

    def _is_request(self, data: bytes) -> bool:
        return is_request(self._schemas, data)

    def _is_answer(self, data: bytes) -> bool:
        correlation_id = _correlation_id(data)
        return correlation_id is not None and bool(self._open.get(correlation_id))


def _head(data: bytes) -> tuple[int, int, int] | None:
    """Api key, version and correlation id, if the header of a request can begin like this."""
    if len(data) < _HEAD.size:
        return None
    size, key, version, correlation_id, id_size = _HEAD.unpack_from(data)
    possible = (
        max(key, version) < _MOST and min(key, version) >= 0 and -1 <= id_size <= size - _HEAD.size + LENGTH_BYTES
    )
    return (key, version, correlation_id) if possible else None


def _correlation_id(data: bytes) -> int | None:
    return struct.unpack_from(">i", data, LENGTH_BYTES)[0] if len(data) >= 2 * LENGTH_BYTES else None


def is_request(schemas: SchemaSet, data: bytes) -> bool:
    """Whether the bytes are a request, or begin with one, as far as it can be told."""
    if not _has_known_head(schemas, data):
        return False
    size = LENGTH_BYTES + int.from_bytes(data[:LENGTH_BYTES], "big")
    key, version = peek(data)
    if size <= len(data) and version in schemas.request(key).schema().valid_versions:
        try:
            return schemas.decode_request(data[:size]).trailing == 0
        except KafkaProtoError:
            return False
    return bool(_client_id(data))


def may_be_request(schemas: SchemaSet, data: bytes) -> bool:
    """Whether the bytes begin like a request, which may be broken behind its header."""
    return _has_known_head(schemas, data) and _client_id(data) is not None


def _has_known_head(schemas: SchemaSet, data: bytes) -> bool:
    head = _head(data)
    if head is None:
        return False
    try:
        known = schemas.request(head[0]).schema().valid_versions
    except UnknownMessageError:
        return False
    return bool(known) and head[1] <= known.highest + _LATER_VERSIONS


def _client_id(data: bytes) -> str | None:
    """The client id of a request, as far as it is there. ``None`` if it is no text, which is unusual."""
    id_size = _HEAD.unpack_from(data)[-1]
    return text_in(data[_HEAD.size :][: max(0, id_size)])
