"""The nodes of a layout, which describes the bytes of one version of a message.

The C, compiled and reference codecs are all built from layouts, and never read definitions.

A field has three names: ``name`` in the definition, ``attribute`` in the message class, and ``json_name`` in Kafka's
JSON form.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from enum import Enum
from typing import NamedTuple

# The codecs see only layouts, so they get this limit from here.
from kafkaproto.schema.limits import MAX_TAG as MAX_TAG  # noqa: PLC0414


class Scalar(Enum):
    """Types of fixed size, as definitions spell them. Their bytes are big endian."""

    BOOL = "bool"
    INT8 = "int8"
    INT16 = "int16"
    UINT16 = "uint16"
    INT32 = "int32"
    UINT32 = "uint32"
    INT64 = "int64"
    FLOAT64 = "float64"
    UUID = "uuid"

    @property
    def size(self) -> int:
        """The number of bytes on the wire."""
        return _SIZES[self]


_SIZES = {
    Scalar.BOOL: 1,
    Scalar.INT8: 1,
    Scalar.INT16: 2,
    Scalar.UINT16: 2,
    Scalar.INT32: 4,
    Scalar.UINT32: 4,
    Scalar.INT64: 8,
    Scalar.FLOAT64: 8,
    Scalar.UUID: 16,
}

INTEGER_RANGES = {
    Scalar.INT8: (-(2**7), 2**7 - 1),
    Scalar.INT16: (-(2**15), 2**15 - 1),
    Scalar.UINT16: (0, 2**16 - 1),
    Scalar.INT32: (-(2**31), 2**31 - 1),
    Scalar.UINT32: (0, 2**32 - 1),
    Scalar.INT64: (-(2**63), 2**63 - 1),
}


class Blank(Enum):
    """Mutable defaults, created for each message."""

    EMPTY_ARRAY = "[]"
    NEW_STRUCT = "{}"


Default = bool | int | float | str | bytes | uuid.UUID | None | Blank


class Fixed(NamedTuple):
    """A value of fixed size. A bool is true if its byte is not zero."""

    scalar: Scalar


class Text(NamedTuple):
    """A string: its length in bytes, then its UTF-8. It has at most ``MAX_TEXT`` bytes.

    If it is ``compact``, the length is written as an unsigned varint of length + 1, with 0 for null. Otherwise it is an
    int16, with -1 for null.
    """

    compact: bool
    nullable: bool


class Blob(NamedTuple):
    """Bytes after their length, which is compact as in ``Text``, or an int32. ``records`` means record batches."""

    compact: bool
    nullable: bool
    records: bool = False


class Array(NamedTuple):
    """Elements after their count, which is compact as in ``Text``, or an int32. There are at most ``MAX_ELEMENTS``."""

    compact: bool
    nullable: bool
    element: Fixed | Text | Blob | Struct


class NullableStruct(NamedTuple):
    """A struct that may be null, preceded by a null marker.

    The marker is a signed byte: 1 is written if there is a struct, and any negative number means null. In a tagged
    field the marker is an unsigned varint, which is 1 for a struct and 0 for null.
    """

    struct: Struct
    tagged: bool


class Field(NamedTuple):
    """A field that is in this version."""

    name: str
    attribute: str
    json_name: str
    node: Node
    default: Default


class Absent(NamedTuple):
    """A field that this version lacks. A message that is read has the field's default.

    When a message is written, the field is left out if it is ``ignorable``. Otherwise it must have its default.
    """

    name: str
    attribute: str
    default: Default
    ignorable: bool
    struct: str = ""
    """The name of the struct, if the default is ``Blank.NEW_STRUCT``."""


class TaggedField(NamedTuple):
    """A field in the tag section. It is written only if it differs from its default."""

    tag: int
    field: Field


class TagSection(NamedTuple):
    """The tagged fields at the end of every struct of a flexible version, in the order of their tags.

    ``elsewhere`` has the tags that only other versions define. They are rejected, as in Kafka.
    """

    fields: tuple[TaggedField, ...]
    elsewhere: frozenset[int]


class Struct(NamedTuple):
    """A struct or a whole message. ``fields`` are in wire order, and only flexible versions have ``tags``."""

    name: str
    fields: tuple[Field, ...]
    absent: tuple[Absent, ...]
    tags: TagSection | None


Node = Fixed | Text | Blob | Array | NullableStruct | Struct


def find_struct_name(node: Node) -> str:
    """Return the name of a node's struct, nullable or not, or an empty string for any other node."""
    if isinstance(node, NullableStruct):
        return node.struct.name
    if isinstance(node, Struct):
        return node.name
    return ""


class Layout(NamedTuple):
    """The layout of one version of one message."""

    message: str
    version: int
    flexible: bool
    root: Struct


MAX_TEXT = 32_767
"""The maximum size of a string in bytes of UTF-8, when read or written. Kafka applies it to compact strings too."""

MAX_ELEMENTS = 1_000_000
"""The maximum number of elements in an array that is read. Kafka 4.4 has the same limit."""

MAX_TAGS = 10_000
"""The maximum number of tagged fields in a section that is read. Kafka 4.4 has the same limit."""

MAX_VARINT_BYTES = 5
"""The maximum size of an unsigned varint, which has 32 bits in groups of seven."""


class HeaderValues(NamedTuple):
    """Where ``encode_frame(message, *arguments, further)`` gets the values of a header, by their attributes.

    The dict ``further`` may have any other field of the header. A field that it lacks has its default.
    """

    constants: Mapping[str, int]
    arguments: tuple[str, ...]
