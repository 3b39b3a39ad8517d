"""The functions and tables that compiled code uses.

Many functions take ``data``, an offset ``o``, and a distance ``d``. They read at ``o + d``, and return a new ``o`` for
the same distance. The distance is a constant in compiled code: it counts the bytes of fixed size that were read since
``o`` last changed. ``data`` may also be a flat view of the caller's buffer, of which no result may keep a slice.

Invalid input raises `Refused`, or ``IndexError`` or ``struct.error`` if the data ends early. These carry no location:
the slower reference codec finds it, and the reason.

The ``shift`` of a length is what its encoding adds to it: 1 in a compact length, and otherwise 0.
"""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Callable, Sequence
from struct import Struct
from typing import Any

from kafkaproto.common.buffers import view_bytes
from kafkaproto.errors import Refused
from kafkaproto.layout.nodes import MAX_ELEMENTS, MAX_TAGS, MAX_TEXT, MAX_VARINT_BYTES
from kafkaproto.layout.varints import write_varint
from kafkaproto.messages.base import ZERO_UUID, UnknownTag

_CACHED_LENGTH_LIMIT = 128
"""The tables for reading and `Varints` cache only lengths below this, so that input cannot exhaust memory."""

_MAX_CACHED_PACKERS = 512
"""The maximum number of entries in a table for writing, whose keys may combine several lengths."""

_INT32_SIGN_BIT = 1 << 31
"""Kafka keeps an unsigned varint in a signed int, so a value with this bit is negative there."""

_MAX_ONE_BYTE_VARINT = 127


def varint(data: bytes, o: int, d: int, first: int) -> tuple[int, int]:
    """Read the rest of an unsigned varint. Its ``first`` byte, which is 128 or more, is just before ``o + d``."""
    value = first & 0x7F
    shift = 7
    while shift < 7 * MAX_VARINT_BYTES:
        byte = data[o + d]
        o += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value & 0xFFFF_FFFF, o
        shift += 7
    raise Refused


def long_length(data: bytes, o: int, d: int, first: int) -> tuple[int, int]:
    """Read the rest of a compact length, which is written as length + 1. Returns 0 for every value that means null."""
    value, o = varint(data, o, d, first)
    # As in Kafka, any negative length means null.
    if value > _INT32_SIGN_BIT:
        return 0, o
    return value, o


def long_count(data: bytes, o: int, d: int, first: int) -> tuple[int, int]:
    """Read the rest of an array's compact count, which is written as count + 1. Rejects a count that is too large."""
    value, o = long_length(data, o, d, first)
    count = value - 1
    if count > len(data) - o - d or count > MAX_ELEMENTS:
        raise Refused
    return value, o


def long_tag_count(data: bytes, o: int, d: int, first: int) -> tuple[int, int]:
    """Read the rest of the number of tagged fields. Rejects a number that is too large."""
    value, o = varint(data, o, d, first)
    if value > len(data) - o - d or value > MAX_TAGS:
        raise Refused
    return value, o


def tag_head(data: bytes, o: int) -> tuple[int, int, int]:
    """Read the tag and the size before a tagged field, and return them with the offset after them.

    Both are signed ints, as in Kafka.
    """
    tag = data[o]
    o += 1
    if tag > _MAX_ONE_BYTE_VARINT:
        tag, o = varint(data, o, 0, tag)
        tag = _to_signed(tag)
    size = data[o]
    o += 1
    if size > _MAX_ONE_BYTE_VARINT:
        size, o = varint(data, o, 0, size)
        size = _to_signed(size)
    return tag, size, o


def _to_signed(value: int) -> int:
    return value - (1 << 32) if value >= _INT32_SIGN_BIT else value


def unknown_tag(data: bytes, o: int, tag: int, size: int) -> UnknownTag:
    """Read an unknown tagged field, keeping its bytes."""
    if not 0 <= size <= len(data) - o:
        raise Refused
    return UnknownTag(tag, bytes(data[o : o + size]))


def unknown_tags(data: bytes, o: int, d: int, count: int) -> tuple[tuple[UnknownTag, ...], int]:
    """Read the tag section of a struct that defines no tagged fields. ``count`` is its first byte, already read."""
    if count > _MAX_ONE_BYTE_VARINT:
        count, o = long_tag_count(data, o, d, count)
    o += d
    fields = []
    for _ in range(count):
        tag, size, o = tag_head(data, o)
        fields.append(unknown_tag(data, o, tag, size))
        o += size
    return tuple(fields), o - d


class TextThen(dict[int, Callable[[bytes, int], tuple[Any, ...]]]):
    """A table of functions that unpack a string and the fixed-size fields after it, whose format is ``then``.

    The keys are the encoded lengths of the string, which include ``shift``.
    """

    def __init__(self, shift: int, then: str) -> None:
        super().__init__()
        self.shift = shift
        self.then = then

    def __missing__(self, key: int) -> Callable[[bytes, int], tuple[Any, ...]]:
        length = key - self.shift
        if not 0 <= length <= MAX_TEXT:
            raise Refused
        read = Struct(f">{length}s{self.then}").unpack_from
        if length < _CACHED_LENGTH_LIMIT:
            self[key] = read
        return read


class Numbers(dict[int, Callable[[bytes, int], tuple[Any, ...]]]):
    """A table of functions that unpack an array of numbers with the format ``code``.

    The keys are the encoded counts, which include ``shift``.
    """

    def __init__(self, shift: int, code: str) -> None:
        super().__init__()
        self.shift = shift
        self.code = code

    def __missing__(self, key: int) -> Callable[[bytes, int], tuple[Any, ...]]:
        count = key - self.shift
        if not 0 <= count <= MAX_ELEMENTS:
            raise Refused
        read = Struct(f">{count}{self.code}").unpack_from
        if count < _CACHED_LENGTH_LIMIT:
            self[key] = read
        return read


class Varints(dict[int, bytes]):
    """A table of the encodings of unsigned varints. It caches those of small numbers."""

    def __missing__(self, value: int) -> bytes:
        encoded = write_varint(value)
        if value < _CACHED_LENGTH_LIMIT:
            self[value] = encoded
        return encoded


varints = Varints()


class Packs(dict[int | tuple[int, ...], Callable[..., bytes]]):
    """A table of functions that pack a segment of consecutive values in one call. The keys are its encoded lengths.

    ``parts`` describes the segment. A part with values of fixed size is ``(format, number of values)``. A part with a
    length is ``(format of the length, shift, format of an element)``. The last is empty if only the length is written.
    """

    def __init__(self, parts: Sequence[tuple[str, int] | tuple[str, int, str]]) -> None:
        super().__init__()
        self.parts = parts

    def __missing__(self, key: int | tuple[int, ...]) -> Callable[..., bytes]:
        encoded_lengths = iter(key) if isinstance(key, tuple) else iter((key,))
        segment_format = ">"
        argument_index = 0
        long_varints: dict[int, bytes] = {}
        for part in self.parts:
            # A pair describes values of fixed size, and a triple a value with a length.
            if len(part) == 2:
                fixed_format, value_count = part
                segment_format += fixed_format
                argument_index += value_count
                continue

            length_format, shift, element_format = part
            encoded_length = next(encoded_lengths)
            # Null has no elements.
            count = max(encoded_length - shift, 0)
            if element_format == "s" and count > MAX_TEXT:
                raise Refused
            # A compact length has the format "B", which holds only a varint of one byte.
            if length_format == "B" and encoded_length > _MAX_ONE_BYTE_VARINT:
                long_varint = varints[encoded_length]
                long_varints[argument_index] = long_varint
                length_format = f"{len(long_varint)}s"
            segment_format += length_format
            argument_index += 1

            if element_format:
                segment_format += f"{count}{element_format}"
                # A string is one argument, and an array one per element.
                argument_index += 1 if element_format == "s" else count

        pack = Struct(segment_format).pack
        if long_varints:
            return _substitute_varints(pack, long_varints)
        # The combinations of lengths are unbounded, so a full table starts over.
        if len(self) >= _MAX_CACHED_PACKERS:
            self.clear()
        self[key] = pack
        return pack


def _substitute_varints(pack: Callable[..., bytes], long_varints: dict[int, bytes]) -> Callable[..., bytes]:
    """Wrap ``pack`` so that the lengths at these argument positions are replaced by their multi-byte varints."""

    def pack_with_varints(*values: object) -> bytes:
        arguments = list(values)
        for index, long_varint in long_varints.items():
            arguments[index] = long_varint
        return pack(*arguments)

    return pack_with_varints


def sequence(value: object) -> Sequence[Any]:
    """Accept a list or tuple of any class, and reject everything else."""
    if isinstance(value, list | tuple):
        return value
    raise Refused


def blob(value: object) -> memoryview:
    """Return a flat view of ``bytes`` of any class, a ``bytearray`` or a ``memoryview``, and reject everything else."""
    if isinstance(value, bytes | bytearray | memoryview):
        return view_bytes(value)
    raise Refused


UUID = uuid.UUID

# A UUID rejects attribute assignment, so `uuid_of` fills its slots through their descriptors.
_new = object.__new__
_set_int = vars(uuid.UUID)["int"].__set__
_set_is_safe = vars(uuid.UUID)["is_safe"].__set__
_UNKNOWN_SAFETY = uuid.SafeUUID.unknown
_ZERO_UUID_BYTES = ZERO_UUID.bytes


def uuid_of(data: bytes) -> uuid.UUID:
    """Return the UUID of sixteen bytes. ``UUID(bytes=data)`` does the same, but takes four times as long."""
    if data == _ZERO_UUID_BYTES:
        return ZERO_UUID
    value = _new(uuid.UUID)
    _set_int(value, int.from_bytes(data))
    _set_is_safe(value, _UNKNOWN_SAFETY)
    return value


_WINDOW = 32
"""The number of items compared at once. A larger number wastes more work when one differs."""


def repeated(byte: int) -> tuple[bytes, ...]:
    """Return the byte repeated 0, 1, 2 and more times, up to the size of the window."""
    return tuple(bytes((byte,)) * times for times in range(_WINDOW + 1))


class Shape:
    """The layout of array items that all contain the same lengths, so that they can be read together.

    Each item has ``size`` bytes. ``marks`` has the position of each length in an item, and the expected byte there as
    `repeated` returns it. ``read`` builds the objects of several consecutive items.
    """

    __slots__ = ("marks", "read", "size")

    def __init__(
        self, size: int, marks: Sequence[tuple[int, Sequence[bytes]]], read: Callable[[bytes, int], list[Any]]
    ) -> None:
        self.size = size
        self.marks = marks
        self.read = read

    def count(self, data: bytes, o: int, left: int) -> int:
        """Return how many of the ``left`` items that begin at ``o`` have this shape, up to the size of the window.

        The last mark is the last byte of an item, so the data is long enough for all items that are counted.
        """
        matching = min(left, _WINDOW)
        size = self.size
        # A view of the caller's buffer is slow to slice in steps.
        window = bytes(data[o : o + matching * size])
        for position, expected_runs in self.marks:
            # This mark's byte of every item.
            column = window[position : matching * size : size]
            if column != expected_runs[matching]:
                expected_byte = expected_runs[1]
                matching = len(column) - len(column.lstrip(expected_byte))
                if not matching:
                    break
        return matching


class Shapes(dict[tuple[int, ...], "Shape | None"]):
    """The shapes of items, by the lengths in them. A shape is built after ``WORTH`` lookups.

    Each shape has a compiled function. So there are at most ``MOST`` shapes, and none is ever removed. Otherwise input
    could cause code to be compiled again and again.
    """

    WORTH = 64
    """The number of lookups after which a shape is common enough to be worth compiling."""
    MOST = 32
    """The maximum number of compiled shapes, and of candidates whose lookups are counted."""

    def __init__(self, make: Callable[[tuple[int, ...]], Shape]) -> None:
        super().__init__()
        self._compile_shape = make
        self._lookups = Counter[tuple[int, ...]]()

    def __missing__(self, key: tuple[int, ...]) -> Shape | None:
        if len(self) >= self.MOST:
            return None
        # A shape covers neither null arrays nor lengths of several bytes.
        if not all(0 < length <= _MAX_ONE_BYTE_VARINT for length in key):
            return None
        # The counts start over when there are too many candidates, so that input cannot exhaust memory.
        if len(self._lookups) >= self.MOST and key not in self._lookups:
            self._lookups.clear()
        self._lookups[key] += 1
        if self._lookups[key] < self.WORTH:
            return None
        self[key] = self._compile_shape(key)
        return self[key]
