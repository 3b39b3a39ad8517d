"""Tests that a frame is the same whether it is processed in one step, or in parts: as a header and a body.

`SchemaSet` chooses between the two itself, so the test calls its private members.
This covers K1, K3 and K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeVar

import kafkaproto
from kafkaproto import DecodeError, Message
from kafkaproto.codec import REFUSALS
from kafkaproto.protocol.frames import LENGTH_BYTES, Request, Response, with_length
from kafkaproto.schema.model import MessageKind
from tests.support.codec.random_messages import BUNDLED, random_damage, random_message

from .all_paths import is_identical
from .codec_cases import check_both_outcomes_are_frequent, has_unknown_tags, iter_cases, note_case

R = TypeVar("R")

HEADER_START = slice(LENGTH_BYTES, LENGTH_BYTES + 4)
"""The start of a frame's header: a request's API key and version, or a response's correlation id."""


@dataclass
class RequestFraming:
    """Both ways to encode and decode the frame of a request."""

    message: Message
    version: int
    correlation_id: int
    client_id: str | None

    def encode(self) -> bytes:
        return BUNDLED.encode_request(
            self.message, self.version, correlation_id=self.correlation_id, client_id=self.client_id
        )

    def encode_in_one_step(self) -> bytes:
        write = BUNDLED._frame_writers[type(self.message), self.version]
        return write(self.message, self.correlation_id, self.client_id, {})

    def encode_in_parts(self) -> bytes:
        return BUNDLED._encode_request_in_parts(
            self.message, self.version, correlation_id=self.correlation_id, client_id=self.client_id
        )

    def get_one_step_reader(self, frame: bytes) -> Callable[[bytes], Request]:
        return BUNDLED._request_readers.get(frame[HEADER_START]) or BUNDLED._cache_request_reader(frame)

    def decode_in_parts(self, frame: bytes) -> Request:
        return BUNDLED._decode_request_in_parts(frame)


@dataclass
class ResponseFraming:
    """Both ways to encode and decode the frame of a response."""

    message: Message
    version: int
    correlation_id: int
    api_key: int

    def encode(self) -> bytes:
        return BUNDLED.encode_response(self.message, self.version, correlation_id=self.correlation_id)

    def encode_in_one_step(self) -> bytes:
        write = BUNDLED._frame_writers[type(self.message), self.version]
        return write(self.message, self.correlation_id, {})

    def encode_in_parts(self) -> bytes:
        return BUNDLED._encode_response_in_parts(self.message, self.version, self.correlation_id)

    def get_one_step_reader(self, frame: bytes) -> Callable[[bytes], Response]:
        cached_reader = BUNDLED._response_readers.get((self.api_key, self.version))
        return cached_reader or BUNDLED._cache_response_reader(frame, self.api_key, self.version)

    def decode_in_parts(self, frame: bytes) -> Response:
        return BUNDLED._decode_response_in_parts(frame, self.api_key, self.version)


def draw_framing(rng: random.Random, name: str, version: int) -> RequestFraming | ResponseFraming:
    schema = BUNDLED.schema(name)
    message = random_message(rng, name, version)
    correlation_id = rng.randrange(-(2**31), 2**31)
    client_id = rng.choice((None, "", "client", "é" * 100))
    if schema.kind is MessageKind.REQUEST:
        return RequestFraming(message, version, correlation_id, client_id)
    return ResponseFraming(message, version, correlation_id, schema.api_key)


def check_encoders_agree(framing: RequestFraming | ResponseFraming, frame: bytes) -> None:
    assert framing.encode_in_parts() == frame
    # The single-step writer may decline unknown tags.
    if not has_unknown_tags(framing.message):
        assert framing.encode_in_one_step() == frame


def check_decoders_return_the_message(framing: RequestFraming | ResponseFraming, frame: bytes) -> None:
    decoded = decode_both_ways(framing, frame)
    assert decoded is not None
    assert decoded.body == framing.message
    assert decoded.trailing == 0


def decode_both_ways(framing: RequestFraming | ResponseFraming, frame: bytes) -> Request | Response | None:
    """Check that both decoders agree, and return the result, or ``None`` if they reject the frame."""
    in_one_step = _try_decode(framing.get_one_step_reader(frame), frame)
    in_parts = _try_decode(framing.decode_in_parts, frame)
    _check_same_frame(frame, in_one_step=in_one_step, in_parts=in_parts)
    return in_parts


def _check_same_frame(
    frame: bytes, *, in_one_step: Request | Response | None, in_parts: Request | Response | None
) -> None:
    if in_one_step is None:
        # The single-step reader may decline a valid frame only if its header's tag section is not a single zero.
        if in_parts is not None and not in_parts.header.unknown_tagged_fields:
            plain = kafkaproto.encode(in_parts.header, in_parts.header_version)
            assert not frame[LENGTH_BYTES:].startswith(plain), in_parts
    else:
        assert in_parts is not None
        assert in_one_step.header_version == in_parts.header_version
        assert in_one_step.trailing == in_parts.trailing
        assert is_identical(in_one_step.header, in_parts.header)
        assert is_identical(in_one_step.body, in_parts.body)


def _try_decode(read: Callable[[bytes], R], frame: bytes) -> R | None:
    try:
        return read(frame)
    except (DecodeError, *REFUSALS):
        return None


def damage_frame(rng: random.Random, frame: bytes) -> bytes:
    """Damage a frame, but keep its length valid and the start of its header, which selects a request's reader."""
    return with_length(frame[HEADER_START] + random_damage(rng, frame[HEADER_START.stop :]))


def test_frames_are_the_same_in_one_step_and_in_parts() -> None:
    verdicts = {"accepted": 0, "rejected": 0}
    for name, version, case_number, rng in iter_cases(seed_label="frames"):
        if BUNDLED.schema(name).kind not in (MessageKind.REQUEST, MessageKind.RESPONSE):
            continue
        framing = draw_framing(rng, name, version)
        with note_case(name, version, case_number, framing.message):
            frame = framing.encode()
            check_encoders_agree(framing, frame)
            check_decoders_return_the_message(framing, frame)
            decoded = decode_both_ways(framing, damage_frame(rng, frame))
        verdicts["rejected" if decoded is None else "accepted"] += 1
    check_both_outcomes_are_frequent(verdicts, more_than=100)
