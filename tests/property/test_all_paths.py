"""Tests that the C, compiled Python and reference codecs agree on every valid and invalid message (K1, K3, K5).

They must agree on acceptance, the decoded value and its end, the encoded bytes, and each error with its location.
"""

from __future__ import annotations

import random
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import IntEnum
from typing import Any, TypeVar

import kafkaproto
from kafkaproto import DecodeError, Message, UnknownTag
from kafkaproto.codec import REFUSALS, Write
from kafkaproto.messages import ConsumerGroupMemberMetadataValue, MetadataResponse
from kafkaproto.messages.consumer_group_member_metadata_value import ClassicMemberMetadata, ClassicProtocol
from kafkaproto.protocol.frames import LENGTH_BYTES, Request, Response, with_length
from kafkaproto.schema.model import MessageKind
from tests.golden.corpora import load_rows, walk_structs
from tests.seeding import SEED

from .all_paths import decode_with_all, encode_with_all, get_codec, get_fast_writers, is_identical
from .random_messages import BUNDLED, PAIRS, ROUNDS, random_damage, random_message

R = TypeVar("R")

CASES_PER_VERSION = 3
PREFIX = b"\x7f\x00\x01"
SUFFIX = b"\x00\x01\x02\x80\xff"
"""Bytes around a message, which need not start at 0 nor end with the data."""
KEPT_PREFIX = slice(LENGTH_BYTES, LENGTH_BYTES + 4)
"""The start of a frame's header: a request's API key and version, or a response's correlation id."""


@contextmanager
def note_case(name: str, version: int, case_number: object, value: object = "") -> Iterator[None]:
    """Add to any failure the seed and the case that reproduce it."""
    try:
        yield
    except Exception as error:
        error.add_note(f"KAFKAPROTO_SEED={SEED}: {name} version {version}, number {case_number}: {value!r:.2000}")
        raise


def iter_cases(label: str) -> Iterator[tuple[str, int, int, random.Random]]:
    """Yield name, version, case number and a seeded generator, several times for each message version."""
    print(f"KAFKAPROTO_SEED={SEED}")
    assert len(PAIRS) == 744
    for name, version in PAIRS:
        for case_number in range(CASES_PER_VERSION * ROUNDS):
            yield name, version, case_number, random.Random(f"{SEED} {label} {name} {version} {case_number}")


def test_codecs_agree_on_the_corpus() -> None:
    for case_number, row in enumerate(load_rows("messages")):
        name = row["schema"]
        version = row["version"]
        data = bytes.fromhex(row["hex"])
        with note_case(name, version, case_number, row["hex"]):
            decoded = decode_with_all(name, version, data)
            assert decoded is not None
            assert decoded.end == len(data)
            assert encode_with_all(decoded.message, version) == data
            embedded = decode_with_all(name, version, PREFIX + data + SUFFIX, len(PREFIX))
            assert embedded is not None
            assert embedded.end == len(PREFIX) + len(data)


def test_codecs_agree_on_the_mutated_corpus() -> None:
    verdicts = {"accepted": 0, "rejected": 0}
    for case_number, row in enumerate(load_rows("mutated")):
        name = row["schema"]
        version = row["version"]
        with note_case(name, version, case_number, row["hex"]):
            decoded = decode_with_all(name, version, bytes.fromhex(row["hex"]))
            verdicts["rejected" if decoded is None else "accepted"] += 1
            if decoded is not None:
                encode_with_all(decoded.message, version)
    assert min(verdicts.values()) > 2000, verdicts


def select_required_writers(message: Message, version: int) -> dict[str, Write]:
    """Return the fast encoders that must handle the message. Compiled Python may decline unknown tags."""
    writers = get_fast_writers(get_codec(message.NAME, version))
    if has_unknown_tags(message):
        del writers["compiled Python"]
    return writers


def has_unknown_tags(message: Message) -> bool:
    return any(struct.unknown_tagged_fields for _, struct in walk_structs(message))


def test_codecs_agree_on_random_messages() -> None:
    fast_writes = 0
    for name, version, case_number, rng in iter_cases("both"):
        message = random_message(rng, name, version)
        with note_case(name, version, case_number, message):
            data = encode_with_all(message, version)
            assert isinstance(data, bytes)
            decoded = decode_with_all(name, version, PREFIX + data + SUFFIX, len(PREFIX))
            assert decoded is not None
            assert decoded.message == message
            assert decoded.end == len(PREFIX) + len(data)

            for codec_name, write in select_required_writers(message, version).items():
                assert write(message) == data, f"{codec_name} needs the reference codec"
                fast_writes += 1
    assert fast_writes > len(PAIRS)


def test_codecs_agree_on_damaged_messages() -> None:
    verdicts = {"accepted": 0, "rejected": 0}
    for name, version, case_number, rng in iter_cases("damage"):
        message = random_message(rng, name, version)
        data = random_damage(rng, kafkaproto.encode(message, version))
        with note_case(name, version, case_number, data.hex()):
            decoded = decode_with_all(name, version, data)
            verdicts["rejected" if decoded is None else "accepted"] += 1
            if decoded is not None:
                encode_with_all(decoded.message, version)
    assert min(verdicts.values()) > 200, verdicts


class _Colour(IntEnum):
    RED = 1


class _Text(str):
    __slots__ = ()


def list_odd_values(message: Message) -> tuple[Any, ...]:
    """Return values that are invalid for most or all field types."""
    return (
        None, True, 0, 1, -1, 255, 2**31, 2**63, 2**64, 10**50, 1.5, float("nan"), _Colour.RED, "", "text",
        _Text("text"), "\ud800", "\ud83d\ude00", "é" * 16384, b"", b"bytes", bytearray(b"ab"), memoryview(b"abc"),
        [], (), [1], (1, 2), [None], ["a", None], ("a",), [b"x"], [True], [uuid.UUID(int=7)], {}, object,
        (UnknownTag(tag=1000, data=b"x"),), [UnknownTag(tag=1000, data=b"x")], [(7, b"")], [message], message,
        uuid.UUID(int=5), {"a": 1},
        MetadataResponse(), range(3),
    )  # fmt: skip


def iter_odd_assignments(rng: random.Random, message: Message) -> Iterator[tuple[str, object]]:
    """Set up to four random fields to an odd value, one at a time. Yield field and value while each is in place."""
    for _ in range(4):
        _, target = rng.choice(list(walk_structs(message)))
        field = rng.choice((*target.FIELDS, "unknown_tagged_fields"))
        original = getattr(target, field)
        setattr(target, field, rng.choice(list_odd_values(message)))
        if _contains(message, message):  # A cyclic message has no encoding to compare.
            setattr(target, field, original)
            continue
        yield field, getattr(target, field)
        if rng.random() >= 0.8:
            break
        setattr(target, field, original)


def test_codecs_agree_on_odd_values_in_any_field() -> None:
    """This includes fields that the version lacks, which are dropped if ignorable and rejected otherwise."""
    verdicts = {"accepted": 0, "rejected": 0}
    for name, version, case_number, rng in iter_cases("odd"):
        message = random_message(rng, name, version)
        for assignment in iter_odd_assignments(rng, message):
            with note_case(name, version, case_number, assignment):
                result = encode_with_all(message, version)
                verdicts["accepted" if isinstance(result, bytes) else "rejected"] += 1
    assert min(verdicts.values()) > 1000, verdicts


def test_codecs_agree_on_a_default_struct_with_a_tuple_for_a_list() -> None:
    """The C codec must not take such a struct for the default and omit it."""
    for protocols in ([], (), [ClassicProtocol()], (ClassicProtocol(),)):
        metadata = ClassicMemberMetadata(supported_protocols=protocols)  # type: ignore[arg-type]
        message = ConsumerGroupMemberMetadataValue(classic_member_metadata=metadata)
        assert isinstance(encode_with_all(message, version=0), bytes)


def _contains(value: Any, message: Message, depth: int = 0) -> bool:
    """Return whether a message contains itself, which would make every codec recurse forever."""
    if value is message and depth:
        return True
    if isinstance(value, kafkaproto.Struct):
        return any(_contains(getattr(value, name), message, depth + 1) for name in value.FIELDS)
    return isinstance(value, list | tuple) and any(_contains(item, message, depth + 1) for item in value)


def check_frame_writers(message: Message, version: int, *, frame: bytes, in_parts: bytes, header: tuple) -> None:
    """Check that all ways of writing a frame agree. The single-step writer may decline unknown tags."""
    assert frame == in_parts
    if not has_unknown_tags(message):
        write = BUNDLED._frame_writers[type(message), version]
        assert write(message, *header) == frame, "the single-step writer differs"


def test_frames_are_the_same_in_one_step_and_in_parts() -> None:
    verdicts = {"accepted": 0, "rejected": 0}
    for name, version, case_number, rng in iter_cases("frames"):
        schema = BUNDLED.schema(name)
        if schema.kind not in (MessageKind.REQUEST, MessageKind.RESPONSE):
            continue
        message = random_message(rng, name, version)
        correlation_id = rng.randrange(-(2**31), 2**31)
        client_id = rng.choice((None, "", "client", "é" * 100))
        with note_case(name, version, case_number, message):
            if schema.kind is MessageKind.REQUEST:
                frame = BUNDLED.encode_request(message, version, correlation_id=correlation_id, client_id=client_id)
                in_parts = BUNDLED._encode_request_in_parts(message, version, correlation_id, client_id)
                header_fields: tuple[object, ...] = (correlation_id, client_id)
            else:
                frame = BUNDLED.encode_response(message, version, correlation_id=correlation_id)
                in_parts = BUNDLED._encode_response_in_parts(message, version, correlation_id)
                header_fields = (correlation_id,)
            check_frame_writers(message, version, frame=frame, in_parts=in_parts, header=header_fields)

            whole = _decode_frame_both_ways(frame, schema.api_key or 0, version, schema.kind)
            assert whole is not None
            assert whole.body == message
            assert whole.trailing == 0

            damaged = with_length(frame[KEPT_PREFIX] + random_damage(rng, frame[KEPT_PREFIX.stop :]))
            decoded = _decode_frame_both_ways(damaged, schema.api_key or 0, version, schema.kind)
            verdicts["rejected" if decoded is None else "accepted"] += 1
    assert min(verdicts.values()) > 100, verdicts


def _decode_frame_both_ways(frame: bytes, api_key: int, version: int, kind: MessageKind) -> Request | Response | None:
    """Decode a frame in one step and as header and body, check that both agree, and return the result."""
    in_one_step: Request | Response | None
    in_parts: Request | Response | None
    if kind is MessageKind.REQUEST:
        read = BUNDLED._request_readers.get(frame[KEPT_PREFIX]) or BUNDLED._cache_request_reader(frame)
        in_one_step = _try_decode(lambda: read(frame))
        in_parts = _try_decode(lambda: BUNDLED._decode_request_in_parts(frame))
    else:
        cached_reader = BUNDLED._response_readers.get((api_key, version))
        reader = cached_reader or BUNDLED._cache_response_reader(frame, api_key, version)
        in_one_step = _try_decode(lambda: reader(frame))
        in_parts = _try_decode(lambda: BUNDLED._decode_response_in_parts(frame, api_key, version))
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


def _try_decode(read: Callable[[], R]) -> R | None:
    try:
        return read()
    except (DecodeError, *REFUSALS):
        return None
