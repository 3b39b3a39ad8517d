"""Runs the C codec, the compiled Python codec and the reference codec on one input, and checks that they agree."""

from __future__ import annotations

import struct
from collections.abc import Callable
from functools import cache
from typing import Any, NamedTuple

import pytest

from kafkaproto import DecodeError, KafkaProtoError, Message, Struct
from kafkaproto.codec import REFUSALS, Codec, Read, Write
from tests.support.codec.random_messages import BUNDLED, get_layout


class Decoded(NamedTuple):
    message: Message
    end: int


@cache
def get_codec(name: str, version: int) -> Codec:
    return Codec(get_layout(name, version), BUNDLED.message(name))


def get_fast_readers(codec: Codec) -> dict[str, Read]:
    """Return the fast decoders by name. They reject invalid input without explaining why."""
    readers = {"compiled Python": codec.compiled_read}
    if codec.native:
        readers["C"] = codec.native.decode
    return readers


def get_fast_writers(codec: Codec) -> dict[str, Write]:
    """Return the fast encoders by name. They may leave any message to the reference codec."""
    writers = {"compiled Python": codec.compiled_write}
    if codec.native:
        writers["C"] = codec.native.encode
    return writers


def is_identical(left: Any, right: Any) -> bool:
    """Return whether two values have the same types and content. Floats are compared by their bits."""
    if type(left) is not type(right):
        return False
    if isinstance(left, Struct):
        names = (*left.FIELDS, "unknown_tagged_fields")
        return all(is_identical(getattr(left, name), getattr(right, name)) for name in names)
    if isinstance(left, list | tuple):
        return len(left) == len(right) and all(map(is_identical, left, right))
    if isinstance(left, float):
        return struct.pack(">d", left) == struct.pack(">d", right)
    return bool(left == right)


def decode_with_all(name: str, version: int, data: bytes, offset: int = 0) -> Decoded | None:
    """Return the message and end offset on which all decoders agree, or None if all reject the bytes."""
    codec = get_codec(name, version)
    try:
        expected = Decoded(*codec.reference.decode(data, offset))
    except DecodeError as error:
        _assert_all_reject(codec, data, offset, error)
        return None

    for codec_name, read in get_fast_readers(codec).items():
        try:
            message, end = read(data, offset)
        except REFUSALS as error:
            raise AssertionError(f"only {codec_name} rejects the bytes") from error
        assert end == expected.end, codec_name
        assert is_identical(message, expected.message), f"{codec_name}: {message!r:.2000}\nis not\n{expected!r:.2000}"
    return expected


def _assert_all_reject(codec: Codec, data: bytes, offset: int, reference_error: DecodeError) -> None:
    with pytest.raises(DecodeError) as raised:
        assert not codec.decode(data, offset), f"decoded despite {reference_error}"
    assert str(raised.value) == str(reference_error)
    for codec_name, read in get_fast_readers(codec).items():
        with pytest.raises(REFUSALS):
            assert not read(data, offset), f"decoded by {codec_name}"


def encode_with_all(message: Message, version: int) -> bytes | KafkaProtoError:
    """Return the bytes, or the error, on which all encoders agree."""
    codec = get_codec(type(message).NAME, version)
    expected = _encode_or_error(codec.reference.encode, message)
    actual = _encode_or_error(codec.encode, message)
    assert type(actual) is type(expected), f"{actual!r:.500} is not {expected!r:.500}"
    assert str(actual) == str(expected)
    for codec_name, write in get_fast_writers(codec).items():
        written = _try_write(write, message)
        assert written in (None, expected), f"{codec_name} writes {written!r:.500}, not {expected!r:.500}"
    return actual


def _try_write(write: Write, message: Message) -> bytes | None:
    try:
        return write(message)
    except Exception:  # compiled Python may raise any error for an unusual value
        return None


def _encode_or_error(encode: Callable[[Message], bytes], message: Message) -> bytes | KafkaProtoError:
    try:
        return encode(message)
    except KafkaProtoError as error:
        return error
