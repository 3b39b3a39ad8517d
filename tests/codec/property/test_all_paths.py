"""Tests that the C, compiled Python and reference codecs agree on every valid and invalid message.

`decode_with_all` and `encode_with_all` fail unless the codecs agree on acceptance, the decoded value and its end, the
encoded bytes, and each error with its location. This covers K1, K3 and K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import random
import uuid
from collections.abc import Iterator
from enum import IntEnum

import pytest

import kafkaproto
from kafkaproto import Message, UnknownTag
from kafkaproto.codec import Write
from kafkaproto.messages import ConsumerGroupMemberMetadataValue, MetadataResponse
from kafkaproto.messages.consumer_group_member_metadata_value import ClassicMemberMetadata, ClassicProtocol
from tests.support.codec.random_messages import PAIRS, random_damage, random_message
from tests.support.recordings.corpora import load_rows, walk_structs

from .all_paths import decode_with_all, encode_with_all, get_codec, get_fast_writers
from .codec_cases import check_both_outcomes_are_frequent, has_unknown_tags, iter_cases, note_case

PREFIX = b"\x7f\x00\x01"
SUFFIX = b"\x00\x01\x02\x80\xff"
"""Bytes around a message, which need not start at 0 nor end with the data."""
MAX_ODD_FIELDS = 4
NEXT_FIELD_PROBABILITY = 0.8


@pytest.mark.core
@pytest.mark.extended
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


@pytest.mark.extended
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
    check_both_outcomes_are_frequent(verdicts, more_than=2000)


def select_required_writers(message: Message, version: int) -> dict[str, Write]:
    """Return the fast encoders that must handle the message. Compiled Python may decline unknown tags."""
    writers = get_fast_writers(get_codec(message.NAME, version))
    if has_unknown_tags(message):
        del writers["compiled Python"]
    return writers


@pytest.mark.extended
def test_codecs_agree_on_random_messages() -> None:
    fast_writes = 0
    for name, version, case_number, rng in iter_cases(seed_label="both"):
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


@pytest.mark.extended
def test_codecs_agree_on_damaged_messages() -> None:
    verdicts = {"accepted": 0, "rejected": 0}
    for name, version, case_number, rng in iter_cases(seed_label="damage"):
        message = random_message(rng, name, version)
        data = random_damage(rng, kafkaproto.encode(message, version))
        with note_case(name, version, case_number, data.hex()):
            decoded = decode_with_all(name, version, data)
            verdicts["rejected" if decoded is None else "accepted"] += 1
            if decoded is not None:
                encode_with_all(decoded.message, version)
    check_both_outcomes_are_frequent(verdicts, more_than=200)


class _Colour(IntEnum):
    RED = 1


class _Text(str):
    __slots__ = ()


def list_odd_values(message: Message) -> tuple[object, ...]:
    """Return values that are invalid for most or all field types."""
    return (
        None, True, 0, 1, -1, 255, 2**31, 2**63, 2**64, 10**50, 1.5, float("nan"), _Colour.RED, "", "text",
        _Text("text"), "\ud800", "\ud83d\ude00", "é" * 16384, b"", b"bytes", bytearray(b"ab"), memoryview(b"abc"),
        [], (), [1], (1, 2), [None], ["a", None], ("a",), [b"x"], [True], [uuid.UUID(int=7)], {}, object,
        (UnknownTag(tag=1000, data=b"x"),), [UnknownTag(tag=1000, data=b"x")], [(7, b"")], [message], message,
        uuid.UUID(int=5), {"a": 1},
        MetadataResponse(), range(3),
    )  # fmt: skip


def _contains(value: object, message: Message) -> bool:
    """Return whether the value is the message, or a list that holds it."""
    if isinstance(value, list):
        return any(item is message for item in value)
    return value is message


def assign_odd_values(rng: random.Random, message: Message) -> Iterator[tuple[str, object]]:
    """Set a few random fields to an odd value, one at a time. Yield field and value while each is in place."""
    for _ in range(MAX_ODD_FIELDS):
        _, target = rng.choice(list(walk_structs(message)))
        field = rng.choice((*target.FIELDS, "unknown_tagged_fields"))
        original = getattr(target, field)
        odd_value = rng.choice(list_odd_values(message))
        if field in target.FIELDS and _contains(odd_value, message):
            continue  # A cyclic message would make every codec recurse forever.
        setattr(target, field, odd_value)
        yield field, odd_value
        setattr(target, field, original)
        if rng.random() >= NEXT_FIELD_PROBABILITY:
            break


@pytest.mark.extended
def test_codecs_agree_on_odd_values_in_any_field() -> None:
    """This includes fields that the version lacks, which are dropped if ignorable and rejected otherwise."""
    verdicts = {"accepted": 0, "rejected": 0}
    for name, version, case_number, rng in iter_cases(seed_label="odd"):
        message = random_message(rng, name, version)
        for assignment in assign_odd_values(rng, message):
            with note_case(name, version, case_number, assignment):
                result = encode_with_all(message, version)
                verdicts["accepted" if isinstance(result, bytes) else "rejected"] += 1
    check_both_outcomes_are_frequent(verdicts, more_than=1000)


def test_codecs_agree_on_a_default_struct_with_a_tuple_for_a_list() -> None:
    """The C codec must not take such a struct for the default and omit it."""
    for protocols in ([], (), [ClassicProtocol()], (ClassicProtocol(),)):
        metadata = ClassicMemberMetadata(supported_protocols=protocols)  # type: ignore[arg-type]
        message = ConsumerGroupMemberMetadataValue(classic_member_metadata=metadata)
        assert isinstance(encode_with_all(message, version=0), bytes)
