"""The functions and tables that compiled code uses.

Many functions get ``data``, an offset ``o``, and a distance ``d``. They read at ``o + d``, and return a new ``o`` for
the same distance. The distance is a constant in compiled code: it counts bytes of fixed size that were read since ``o``
was last changed.
"""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Callable, Sequence
from struct import Struct
from typing import Any

from kafkaproto.errors import Refused
from kafkaproto.layout.nodes import MAX_ELEMENTS, MAX_TAGS, MAX_TEXT, MAX_VARINT_BYTES
from kafkaproto.layout.varints import write_varint
from kafkaproto.messages.base import ZERO_UUID, UnknownTag

_CACHED_LENGTH = 128
"""Tables cache a ``Struct`` only for lengths below this, so that input cannot exhaust memory."""

_CACHED_KEYS = 512
"""The most entries of a table for writing, whose keys may have several lengths."""

_NO_NULL = 1 << 31
"""A compact length above this means null, because it is negative in Kafka's signed int."""


def varint(data: bytes, o: int, d: int, first: int) -> tuple[int, int]:
    """Read the rest of an unsigned varint. Its ``first`` byte, which is 128 or more, is just before ``o + d``."""
    value, shift = first & 0x7F, 7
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
    return (0 if value > _NO_NULL else value), o


def long_count(data: bytes, o: int, d: int, first: int) -> tuple[int, int]:
    """Read the rest of an array's compact count, which is written as count + 1. One that is too large is rejected."""
    value, o = long_length(data, o, d, first)
    if value - 1 > len(data) - o - d or value - 1 > MAX_ELEMENTS:
        raise Refused
    return value, o


def long_tag_count(data: bytes, o: int, d: int, first: int) -> tuple[int, int]:
    """Read the rest of the number of tagged fields. One that is too large is rejected."""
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
    if tag > 127:
        tag, o = varint(data, o, 0, tag)
        tag = _signed(tag)
    size = data[o]
    o += 1
    if size > 127:
        size, o = varint(data, o, 0, size)
        size = _signed(size)
    return tag, size, o


def _signed(value: int) -> int:
    return value - (1 << 32) if value >= _NO_NULL else value


def unknown_tag(data: bytes, o: int, tag: int, size: int) -> UnknownTag:
    """Read an unknown tagged field, keeping its bytes."""
    if not 0 <= size <= len(data) - o:
        raise Refused
    return UnknownTag(tag, data[o : o + size])


def unknown_tags(data: bytes, o: int, d: int, count: int) -> tuple[tuple[UnknownTag, ...], int]:
    """Read the tag section of a struct that defines no tagged fields."""
    if count > 127:
        count, o = long_tag_count(data, o, d, count)
    o += d
    found = []
    for _ in range(count):
        tag, size, o = tag_head(data, o)
        found.append(unknown_tag(data, o, tag, size))
        o += size
    return tuple(found), o - d


class TextThen(dict[int, Callable[[bytes, int], tuple[Any, ...]]]):
    """Functions that read a string and the fixed-size fields after it.

    The keys are the lengths of the text as they are written, which is with ``shift`` added.
    """

    def __init__(self, shift: int, then: str) -> None:
        super().__init__()
        self.shift, self.then = shift, then

    def __missing__(self, key: int) -> Callable[[bytes, int], tuple[Any, ...]]:
        length = key - self.shift
        if not 0 <= length <= MAX_TEXT:
            raise Refused
        read = Struct(f">{length}s{self.then}").unpack_from
        if length < _CACHED_LENGTH:
            self[key] = read
        return read


class Numbers(dict[int, Callable[[bytes, int], tuple[Any, ...]]]):
    """Functions that read an array of numbers.

    The keys are the counts as they are written, which is with ``shift`` added.
    """

    def __init__(self, shift: int, code: str) -> None:
        super().__init__()
        self.shift, self.code = shift, code

    def __missing__(self, key: int) -> Callable[[bytes, int], tuple[Any, ...]]:
        count = key - self.shift
        if not 0 <= count <= MAX_ELEMENTS:
            raise Refused
        read = Struct(f">{count}{self.code}").unpack_from
        if count < _CACHED_LENGTH:
            self[key] = read
        return read


class Varints(dict[int, bytes]):
    """The bytes of unsigned varints. Those of small numbers are kept."""

    def __missing__(self, value: int) -> bytes:
        made = write_varint(value)
        if value < _CACHED_LENGTH:
            self[value] = made
        return made


varints = Varints()


class Packs(dict[Any, Callable[..., bytes]]):
    """Functions that pack a whole segment. The keys are the lengths in it, each with its ``shift`` added.

    ``parts`` describes the segment. For values of fixed size, a part is their format and their number. For a length it
    is ``(code of the length, shift, code of the elements)``. The last code is empty if only the length is written.
    """

    def __init__(self, parts: Sequence[tuple[str, int] | tuple[str, int, str]]) -> None:
        super().__init__()
        self.parts = parts

    def __missing__(self, key: int | tuple[int, ...]) -> Callable[..., bytes]:
        keys = iter(key if isinstance(key, tuple) else (key,))
        form, position, wide = ">", 0, {}
        for part in self.parts:
            if len(part) == 2:
                form += part[0]
                position += part[1]
                continue
            code, shift, element = part
            value = next(keys)
            count = max(value - shift, 0)
            if element == "s" and count > MAX_TEXT:
                raise Refused
            if code == "B" and value > 127:
                wide[position] = varints[value]
                code = f"{len(varints[value])}s"
            form += code + (f"{count}{element}" if element else "")
            position += 1 + (1 if element == "s" else count if element else 0)
        pack = Struct(form).pack
        if wide:
            return _widened(pack, wide)
        if len(self) >= _CACHED_KEYS:
            self.clear()
        self[key] = pack
        return pack


def _widened(pack: Callable[..., bytes], wide: dict[int, bytes]) -> Callable[..., bytes]:
    """Pack with some lengths replaced by their varints, because these have several bytes."""

    def widened(*values: Any) -> bytes:
        given = list(values)
        for position, data in wide.items():
            given[position] = data
        return pack(*given)

    return widened


def sequence(value: object) -> Sequence[Any]:
    """Accept a list or tuple of any class, and reject everything else."""
    if isinstance(value, list | tuple):
        return value
    raise Refused


def blob(value: object) -> bytes:
    """Convert a ``bytearray`` or ``memoryview`` to bytes, and reject everything else."""
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value)
    raise Refused


UUID = uuid.UUID
_new = object.__new__
_set_int = vars(uuid.UUID)["int"].__set__
_set_safe = vars(uuid.UUID)["is_safe"].__set__
_UNKNOWN = uuid.SafeUUID.unknown
_ZERO = ZERO_UUID.bytes


def uuid_of(data: bytes) -> uuid.UUID:
    """The uuid of sixteen bytes. ``UUID(bytes=data)`` does the same, but takes four times as long."""
    if data == _ZERO:
        return ZERO_UUID
    made = _new(uuid.UUID)
    _set_int(made, int.from_bytes(data))
    _set_safe(made, _UNKNOWN)
    return made


_WINDOW = 32
"""The number of items compared at once. A larger number wastes more work when one differs."""


def repeated(byte: int) -> tuple[bytes, ...]:
    """The byte repeated 0, 1, 2 and more times, up to the size of the window."""
    return tuple(bytes((byte,)) * times for times in range(_WINDOW + 1))


class Shape:
    """Describes items of an array that all have the same lengths in them. So these items can be read together.

    Each item has ``size`` bytes. ``marks`` has the position of each length in an item, with the byte there repeated 0,
    1, 2 and more times. ``read`` makes the objects of several items that follow each other.
    """

    __slots__ = ("marks", "read", "size")

    def __init__(
        self, size: int, marks: Sequence[tuple[int, Sequence[bytes]]], read: Callable[[bytes, int], list[Any]]
    ) -> None:
        self.size, self.marks, self.read = size, marks, read

    def count(self, data: bytes, o: int, left: int) -> int:
        """How many of the next ``left`` items, which begin at ``o``, have this shape. At most ``_WINDOW`` are counted.

        The last mark is the last byte of an item. So there are enough bytes for all items that are counted.
        """
        found, size = min(left, _WINDOW), self.size
        for position, runs in self.marks:
            column = data[o + position : o + found * size : size]
            if column != runs[found]:
                found = len(column) - len(column.lstrip(runs[1]))
                if not found:
                    break
        return found


class Shapes(dict[tuple[int, ...], "Shape | None"]):
    """The shapes of items, by the lengths in them. A shape is built after ``WORTH`` lookups.

    Each shape has a compiled function. So there are at most ``MOST`` shapes, and none is ever removed. Otherwise input
    could cause code to be compiled again and again.
    """

    WORTH = 64
    MOST = 32

    def __init__(self, make: Callable[[tuple[int, ...]], Shape]) -> None:
        super().__init__()
        self._make, self._seen = make, Counter[tuple[int, ...]]()

    def __missing__(self, key: tuple[int, ...]) -> Shape | None:
        if len(self) >= self.MOST or not all(0 < length < 128 for length in key):
            return None
        if len(self._seen) >= self.MOST and key not in self._seen:
            self._seen.clear()
        self._seen[key] += 1
        if self._seen[key] < self.WORTH:
            return None
        made = self[key] = self._make(key)
        return made
