"""Tests that UTF-8 is encoded and decoded as in Kafka. The expected values were recorded from Kafka 4.4.0."""

from __future__ import annotations

import pytest

import kafkaproto
from kafkaproto.layout.text import read_text, write_text
from kafkaproto.messages import UnregisterControllerResponse


def build_response(error_message: bytes) -> bytes:
    """Return the bytes of an UnregisterControllerResponse with a short error message."""
    throttle_time_and_error_code = bytes(6)
    compact_length = bytes([len(error_message) + 1])
    return throttle_time_and_error_code + compact_length + error_message + b"\0"


@pytest.mark.parametrize(
    ("text", "data"),
    [
        ("", ""),
        ("é日😀", "c3a9e697a5f09f9880"),
        ("\0", "00"),
        # A lone surrogate has no UTF-8; two that make a pair are the one character they stand for.
        ("\ud800", "3f"),
        ("a\udc00b", "613f62"),
        ("\ud83d\ude00", "f09f9880"),
        ("\ude00\ud83d", "3f3f"),
        ("\ud83d\ud83d\ude00\ude00", "3ff09f98803f"),
    ],
)
def test_encoding_replaces_only_lone_surrogates(text: str, data: str) -> None:
    assert write_text(text).hex() == data
    encoded = kafkaproto.encode(UnregisterControllerResponse(error_message=text), version=0)
    assert encoded == build_response(bytes.fromhex(data))


@pytest.mark.parametrize(
    ("data", "text"),
    [
        ("c3a9", "é"),
        # An invalid byte, a stray continuation byte, and truncated or overlong sequences.
        ("ff", "\ufffd"),
        ("80", "\ufffd"),
        ("c3", "\ufffd"),
        ("c0af", "\ufffd\ufffd"),
        ("e697", "\ufffd"),
        ("e69741", "\ufffdA"),
        # An encoded surrogate is one malformed part of three bytes, or of the two that are there.
        ("eda080", "\ufffd"),
        ("eda080edb080", "\ufffd\ufffd"),
        ("eda0", "\ufffd"),
        ("eda041", "\ufffdA"),
        # The last code point before the surrogates is valid.
        ("ed9fbf", "\ud7ff"),
        # Beyond U+10FFFF, a truncated four-byte sequence, and the start of a five-byte one.
        ("f4908080", "\ufffd\ufffd\ufffd\ufffd"),
        ("f09f98", "\ufffd"),
        ("f8888080", "\ufffd\ufffd\ufffd\ufffd"),
    ],
)
def test_decoding_replaces_malformed_sequences(data: str, text: str) -> None:
    assert read_text(bytes.fromhex(data)) == text
    encoded = build_response(bytes.fromhex(data))
    assert kafkaproto.decode(UnregisterControllerResponse, version=0, data=encoded).error_message == text
