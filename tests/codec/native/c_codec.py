"""Calls the C codec directly, without the fallback to the Python codec."""

from __future__ import annotations

from kafkaproto import Message
from tests.codec.property.all_paths import get_codec


def read_in_c(name: str, version: int, data: bytes) -> Message:
    native = get_codec(name, version).native
    assert native is not None
    message, _end_offset = native.decode(data, 0)
    return message


def write_in_c(message: Message, version: int) -> bytes:
    native = get_codec(type(message).NAME, version).native
    assert native is not None
    return native.encode(message)
