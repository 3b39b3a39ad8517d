"""Builds fast readers for the values of a layout, in the encoding that Kafka writes.

A shortcut declines invalid and unusual bytes. The reference codec then reads them, so that each error and each note
about an encoding is defined only there.
"""

from __future__ import annotations

import struct
import uuid
from collections.abc import Callable
from typing import Any

from kafkaproto.backends.compiler.source import CODES
from kafkaproto.layout import nodes

Reading = tuple[Any, int, int]
"""A value, the size of the length before it, and the offset after it.

Members are not read: the value of an array is its count, and a struct has neither a value nor bytes.
"""

Shortcut = Callable[[bytes, int], Reading | None]
"""Reads the value at an offset of the data, or returns ``None`` to decline."""

_NULL_LENGTH = -1
_SHORT_VARINT_BYTES = nodes.MAX_VARINT_BYTES - 1
"""A varint of up to this size cannot overflow."""
_UUID_BYTES = nodes.Scalar.UUID.size


def build_shortcut(node: nodes.Node) -> Shortcut:
    """Return the shortcut of a node. Those of nullable structs, and of floats with their many NaNs, always decline."""
    match node:
        case nodes.Fixed(scalar):
            return _SCALAR_SHORTCUTS.get(scalar, _decline)
        case nodes.Text() | nodes.Blob():
            return _build_sized_shortcut(node)
        case nodes.Array():
            return _build_count_shortcut(node)
        case nodes.Struct(fields=(first_field, *_)):
            return _build_struct_shortcut(build_shortcut(first_field.node))
    return _decline


def _decline(data: bytes, start: int) -> None:
    return None


def _build_struct_shortcut(read_first_field: Shortcut) -> Shortcut:
    def begin_struct(data: bytes, start: int) -> Reading | None:
        # A struct has a row only if its first field has one.
        return None if read_first_field(data, start) is None else (None, 0, start)

    return begin_struct


def _build_integer_shortcut(scalar: nodes.Scalar) -> Shortcut:
    unpack = struct.Struct(f">{CODES[scalar]}").unpack_from
    size = scalar.size

    def read_integer(data: bytes, start: int) -> Reading | None:
        try:
            return unpack(data, start)[0], 0, start + size
        except struct.error:
            return None

    return read_integer


def _read_bool(data: bytes, start: int) -> Reading | None:
    if start >= len(data) or data[start] > 1:
        return None
    return data[start] == 1, 0, start + 1


def _read_uuid(data: bytes, start: int) -> Reading | None:
    end = start + _UUID_BYTES
    if end > len(data):
        return None
    return uuid.UUID(bytes=bytes(data[start:end])), 0, end


_SCALAR_SHORTCUTS: dict[nodes.Scalar, Shortcut] = {
    nodes.Scalar.BOOL: _read_bool,
    nodes.Scalar.UUID: _read_uuid,
    **{scalar: _build_integer_shortcut(scalar) for scalar in nodes.INTEGER_RANGES},
}


def _read_compact_length(data: bytes, start: int) -> Reading | None:
    if start < len(data) and data[start] < 0x80:
        return data[start] - 1, 0, start + 1

    number = 0
    for index, byte in enumerate(data[start : start + _SHORT_VARINT_BYTES]):
        number |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            # A last byte of zero is padding, which Kafka does not write.
            return (number - 1, 0, start + index + 1) if byte else None
    return None


def _select_length_shortcut(node: nodes.Text | nodes.Blob | nodes.Array) -> Shortcut:
    if node.compact:
        return _read_compact_length
    return _SCALAR_SHORTCUTS[nodes.Scalar.INT16 if isinstance(node, nodes.Text) else nodes.Scalar.INT32]


def _build_count_shortcut(node: nodes.Array) -> Shortcut:
    read_length = _select_length_shortcut(node)
    max_count = nodes.MAX_ELEMENTS

    def read_count(data: bytes, start: int) -> Reading | None:
        reading = read_length(data, start)
        if reading is None:
            return None
        count, _, end = reading
        if 0 <= count <= max_count and end + count <= len(data):
            return reading
        return (None, 0, end) if count == _NULL_LENGTH and node.nullable else None

    return read_count


def _build_sized_shortcut(node: nodes.Text | nodes.Blob) -> Shortcut:
    read_length = _select_length_shortcut(node)
    is_text = isinstance(node, nodes.Text)

    def read_sized(data: bytes, start: int) -> Reading | None:
        reading = read_length(data, start)
        if reading is None:
            return None
        length, _, content_start = reading
        if length == _NULL_LENGTH and node.nullable:
            return None, 0, content_start
        end = content_start + length
        if length < 0 or end > len(data) or (is_text and length > nodes.MAX_TEXT):
            return None

        content = data[content_start:end]
        try:
            value = str(content, "utf-8") if is_text else bytes(content)
        except UnicodeDecodeError:
            return None
        return value, content_start - start, end

    return read_sized
