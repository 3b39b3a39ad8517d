"""The types of Kafka's protocol as classes for the library ``construct``.

They check every length against the remaining bytes, and raise ``Fault`` with an invalid value's offset. ``path`` is
the path that ``construct`` passes along, with ``[i]`` added for array elements.
"""

from __future__ import annotations

import io
import uuid
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import construct as cs

from kafkaproto.layout.nodes import MAX_ELEMENTS, MAX_TEXT, MAX_VARINT_BYTES, Scalar
from kafkaproto.layout.text import read_text, write_text
from kafkaproto.layout.varints import write_varint

if TYPE_CHECKING:
    # The classes of construct are generic in its stubs, but not at run time.
    ConstructBase = cs.Construct[Any, Any]
    _Subconstruct = cs.Subconstruct[Any, Any, Any, Any]
    _Adapter = cs.Adapter[Any, Any, Any, Any]
else:
    ConstructBase = cs.Construct
    _Subconstruct = cs.Subconstruct
    _Adapter = cs.Adapter

Stream = Any
"""The stream that construct passes along: an ``Input`` when it parses, and a ``BytesIO`` when it builds."""

_NULL_IS_INVALID = "null, where this version has no null"

# The markers before a nullable struct.
_PRESENT_MARKER = b"\x01"
_NULL_MARKER = b"\xff"
_TAGGED_NULL_MARKER = b"\x00"


class Fault(cs.ConstructError):
    """The error for a value that cannot be read or written. ``fault_path`` is its path in construct's notation."""

    def __init__(self, reason: str, path: str, offset: int) -> None:
        super().__init__(reason, path)
        self.reason = reason
        self.fault_path = path
        self.offset = offset


class Input(io.BytesIO):
    """The bytes to parse. Without ``keeps_elements``, arrays are checked but come out empty, which bounds memory."""

    def __init__(self, data: bytes, offset: int = 0, *, keeps_elements: bool = True) -> None:
        super().__init__(data)
        self.seek(offset)
        self.size = len(data)
        self.keeps_elements = keeps_elements

    @property
    def left(self) -> int:
        """The number of bytes that are not yet read."""
        return self.size - self.tell()

    def take(self, count: int, what: str, path: str, start: int) -> bytes:
        """Read exactly ``count`` bytes of the value that ``what`` describes and that begins at ``start``.

        If fewer are left, raises ``Fault`` before any memory is allocated.
        """
        if count > self.left:
            raise Fault(f"{what} of {count} bytes, but only {self.left} are left", path, start)
        return self.read(count)

    def observe_value(self, construct: ConstructBase, path: str, start: int, value: object, head: int = 0) -> None:
        """Observe that ``construct`` has read ``value``, whose bytes begin at ``start`` and end at this position.

        The first ``head`` of these bytes are the value's length. The calls come in the order of the bytes. This hook
        does nothing, and a subclass uses it to explain the bytes.
        """

    def remark(self, start: int, text: str) -> None:
        """Observe that the value at ``start`` is unusual, but accepted because Kafka accepts it."""


class ViewInput(Input):
    """An input that reads a flat view in place, whereas ``BytesIO`` would first copy all of it."""

    def __init__(self, view: memoryview, offset: int) -> None:
        super().__init__(b"", offset)
        self.size = len(view)
        self._view = view

    def read(self, size: int | None = -1, /) -> bytes:
        start = self.tell()
        end = self.size if size is None or size < 0 else start + size
        data = self._view[start:end].tobytes()
        self.seek(start + len(data))
        return data


def signed32(value: int) -> int:
    """Return the lowest 32 bits as a signed int, which is how Kafka keeps an unsigned varint."""
    value &= 0xFFFF_FFFF
    if value & 0x8000_0000:
        return value - 0x1_0000_0000
    return value


class UnsignedVarint(ConstructBase):
    """An unsigned varint: up to five groups of seven bits, lowest first (KIP-482)."""

    def _parse(self, stream: Stream, context: Any, path: str) -> int:
        start = stream.tell()
        value = 0
        for index in range(MAX_VARINT_BYTES):
            if not stream.left:
                reason = "the data ends inside a varint" if index else "no bytes are left"
                raise Fault(reason, path, start)
            byte: int = stream.read(1)[0]
            value |= (byte & 0x7F) << (7 * index)
            if byte < 0x80:
                return value & 0xFFFF_FFFF
        raise Fault(f"a varint of more than {MAX_VARINT_BYTES} bytes", path, start)

    def _build(self, obj: int, stream: Stream, context: Any, path: str) -> int:
        stream.write(write_varint(obj))
        return obj


UVARINT = UnsignedVarint()


class Number(_Subconstruct):
    """A number of fixed size: a field of construct with this project's error messages."""

    def __init__(self, field: Any, scalar: Scalar) -> None:
        super().__init__(field)
        self.scalar = scalar

    def _parse(self, stream: Stream, context: Any, path: str) -> Any:
        if stream.left < self.scalar.size:
            expected = f"{self.scalar.value} of {self.scalar.size} bytes"
            raise Fault(f"{expected}, but only {stream.left} are left", path, stream.tell())
        return self.subcon._parsereport(stream, context, path)

    def _build(self, obj: Any, stream: Stream, context: Any, path: str) -> Any:
        try:
            return self.subcon._build(obj, stream, context, path)
        except (cs.ConstructError, ValueError):
            description = str(obj) if type(obj) in (int, float) else type(obj).__name__
            raise Fault(f"{description} is not a valid {self.scalar.value}", path, stream.tell()) from None


class Value(Number):
    """A number that is the value of a field, and so is reported to the stream, unlike a length."""

    def _parse(self, stream: Stream, context: Any, path: str) -> Any:
        start = stream.tell()
        value = super()._parse(stream, context, path)
        stream.observe_value(self, path, start, value)
        return value


INT8 = Number(cs.Int8sb, Scalar.INT8)
INT16 = Number(cs.Int16sb, Scalar.INT16)
INT32 = Number(cs.Int32sb, Scalar.INT32)


class Length(ConstructBase):
    """A length or count, or ``None`` for null.

    It is a varint of length + 1 if it is ``compact``. Otherwise it is a number of the type ``plain``, which is int16 or
    int32. As in Kafka, any negative length is read as null.
    """

    def __init__(self, compact: bool, plain: Number) -> None:
        super().__init__()
        self.compact = compact
        self.plain = plain

    def _parse(self, stream: Stream, context: Any, path: str) -> int | None:
        if self.compact:
            length = signed32(UVARINT._parse(stream, context, path) - 1)
        else:
            length = self.plain._parsereport(stream, context, path)
        return None if length < 0 else length

    def _build(self, obj: int | None, stream: Stream, context: Any, path: str) -> Any:
        stream.write(self.encode(obj))
        return obj

    def encode(self, length: int | None) -> bytes:
        """Return the bytes that Kafka writes for this length."""
        if length is None:
            length = -1
        if self.compact:
            return write_varint(length + 1)
        return length.to_bytes(self.plain.scalar.size, signed=True)


class Sized(ConstructBase):
    """Bytes or a string after its `Length`.

    ``what`` names the type in errors, and ``most`` is its maximum size in bytes. ``read`` and ``write`` convert between
    the bytes and the value, which must be an instance of ``kinds``.
    """

    def __init__(
        self,
        length: Length,
        *,
        what: str,
        nullable: bool,
        most: int | None,
        read: Callable[[bytes], Any],
        write: Callable[[Any], bytes],
        kinds: tuple[type, ...],
    ) -> None:
        super().__init__()
        self.length = length
        self.what = what
        self.nullable = nullable
        self.most = most
        self.read = read
        self.write = write
        self.kinds = kinds

    def _parse(self, stream: Stream, context: Any, path: str) -> Any:
        start = stream.tell()
        length = self.length._parse(stream, context, path)
        if length is None:
            if not self.nullable:
                raise Fault(_NULL_IS_INVALID, path, start)
            stream.observe_value(self, path, start, value=None)
            return None
        if self.most is not None and length > self.most:
            raise Fault(f"{self.what} of {length} bytes, more than {self.most}", path, start)
        length_size = stream.tell() - start
        value = self.read(stream.take(length, self.what, path, start))
        stream.observe_value(self, path, start, value, head=length_size)
        return value

    def _build(self, obj: Any, stream: Stream, context: Any, path: str) -> Any:
        if obj is None:
            _check_null(self.nullable, stream, path)
            self.length._build(None, stream, context, path)
            return obj
        if not isinstance(obj, self.kinds):
            raise Fault(f"{type(obj).__name__}, expected {self.what}", path, stream.tell())
        data = self.write(obj)
        if self.most is not None and len(data) > self.most:
            raise Fault(f"{self.what} of {len(data)} bytes, more than {self.most}", path, stream.tell())
        self.length._build(len(data), stream, context, path)
        stream.write(data)
        return obj


def text(compact: bool, nullable: bool) -> Sized:
    """Return the construct of a string."""
    return Sized(
        Length(compact, INT16),
        what="a string",
        nullable=nullable,
        most=MAX_TEXT,
        read=read_text,
        write=write_text,
        kinds=(str,),
    )


def blob(compact: bool, nullable: bool) -> Sized:
    """Return the construct of bytes or records."""
    return Sized(
        Length(compact, INT32),
        what="bytes",
        nullable=nullable,
        most=None,
        read=bytes,
        write=bytes,
        kinds=(bytes, bytearray, memoryview),
    )


class BoundedArray(_Subconstruct):
    """A count and its elements. A count above the remaining bytes or ``MAX_ELEMENTS`` is rejected."""

    def __init__(self, compact: bool, nullable: bool, element: Any) -> None:
        super().__init__(element)
        self.length = Length(compact, INT32)
        self.nullable = nullable

    def _parse(self, stream: Stream, context: Any, path: str) -> list[Any] | None:
        count = self.read_count(stream, path)
        if count is None:
            return None
        elements = []
        for index in range(count):
            element = self.subcon._parsereport(stream, context, f"{path}[{index}]")
            if stream.keeps_elements:
                elements.append(element)
        return elements

    def read_count(self, stream: Stream, path: str) -> int | None:
        """Read and check the count before the elements. ``None`` is null."""
        start = stream.tell()
        count = self.length._parse(stream, context=None, path=path)
        if count is None:
            if not self.nullable:
                raise Fault(_NULL_IS_INVALID, path, start)
            stream.observe_value(self, path, start, value=None)
            return None
        if count > stream.left:
            raise Fault(f"an array of {count} elements, but only {stream.left} bytes are left", path, start)
        if count > MAX_ELEMENTS:
            raise Fault(f"an array of {count} elements, more than {MAX_ELEMENTS}", path, start)
        stream.observe_value(self, path, start, count)
        return count

    def _build(self, obj: Any, stream: Stream, context: Any, path: str) -> Any:
        if obj is None:
            _check_null(self.nullable, stream, path)
            self.length._build(None, stream, context, path)
            return obj
        if not isinstance(obj, list | tuple):
            raise Fault(f"{type(obj).__name__}, expected a list", path, stream.tell())
        self.length._build(len(obj), stream, context, path)
        for index, element in enumerate(obj):
            self.subcon._build(element, stream, context, f"{path}[{index}]")
        return obj


class NullableStruct(_Subconstruct):
    """A struct after its marker, which is a signed byte, or an unsigned varint in a tag section."""

    def __init__(self, struct: Any, *, tagged: bool) -> None:
        super().__init__(struct)
        self.tagged = tagged

    def _parse(self, stream: Stream, context: Any, path: str) -> Any:
        if not self.read_marker(stream, path):
            return None
        return self.subcon._parsereport(stream, context, path)

    def read_marker(self, stream: Stream, path: str) -> bool:
        """Read the marker, and return whether the struct follows."""
        start = stream.tell()
        if self.tagged:
            is_present: bool = signed32(UVARINT._parse(stream, context=None, path=path)) > 0
        else:
            is_present = INT8._parse(stream, context=None, path=path) >= 0
        stream.observe_value(self, path, start, is_present)
        return is_present

    def _build(self, obj: Any, stream: Stream, context: Any, path: str) -> Any:
        if obj is None:
            null_marker = _TAGGED_NULL_MARKER if self.tagged else _NULL_MARKER
            stream.write(null_marker)
        else:
            stream.write(_PRESENT_MARKER)
            self.subcon._build(obj, stream, context, path)
        return obj


class AnyNonZero(_Adapter):
    """A bool, which is true if its byte is not zero."""

    def _decode(self, obj: int, context: Any, path: str) -> bool:
        return obj != 0

    def _encode(self, obj: Any, context: Any, path: str) -> int:
        if not isinstance(obj, bool):
            raise cs.FormatFieldError(f"{type(obj).__name__}, expected a bool", path=path)
        return int(obj)


class Uuid(_Adapter):
    """A UUID of sixteen bytes. Zero is a value too, and not null."""

    def _decode(self, obj: bytes, context: Any, path: str) -> uuid.UUID:
        return uuid.UUID(bytes=obj)

    def _encode(self, obj: Any, context: Any, path: str) -> bytes:
        if not isinstance(obj, uuid.UUID):
            raise cs.FormatFieldError(f"{type(obj).__name__}, expected a UUID", path=path)
        return obj.bytes


def parse_at(construct: ConstructBase, stream: Stream, path: str) -> Any:
    """Parse one value, whose errors have this path."""
    return construct._parse(stream, _CONTEXT, path)


_CONTEXT: Any = cs.Container(_parsing=True, _building=False, _sizing=False, _params=cs.Container())
"""The context that ``parse_stream`` passes to a tree. It is shared, since no construct here reads it."""


def attribute_path(path: str) -> str:
    """Turn the path of construct, ``(parsing) -> topics[3] -> name``, into attributes, ``topics[3].name``.

    Steps with a leading underscore are omitted, since they are not message attributes.
    """
    _, *steps = path.split(" -> ")
    return ".".join(step for step in steps if not step.startswith("_"))


def _check_null(nullable: bool, stream: Stream, path: str) -> None:
    if not nullable:
        raise Fault(_NULL_IS_INVALID, path, stream.tell())
