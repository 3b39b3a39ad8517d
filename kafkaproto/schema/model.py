"""Immutable objects that represent a parsed message definition.

These objects describe all versions of a message at once, whereas ``kafkaproto.layout`` describes a single version.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple

from kafkaproto.schema.names import attribute_name, json_name
from kafkaproto.schema.versions import Versions


class Primitive(Enum):
    """The types of values that are neither structs nor arrays, as definitions spell them."""

    BOOL = "bool"
    INT8 = "int8"
    INT16 = "int16"
    UINT16 = "uint16"
    INT32 = "int32"
    UINT32 = "uint32"
    INT64 = "int64"
    FLOAT64 = "float64"
    UUID = "uuid"
    STRING = "string"
    BYTES = "bytes"
    RECORDS = "records"


class StructType(NamedTuple):
    """A reference to a struct of the same message, by name."""

    name: str


class ArrayType(NamedTuple):
    """An array. Its elements are never arrays themselves."""

    element: Primitive | StructType


FieldType = Primitive | StructType | ArrayType


class DefaultForm(Enum):
    """Placeholders for mutable defaults, which must be created separately for each message."""

    EMPTY_ARRAY = "[]"
    NEW_STRUCT = "{}"


Default = bool | int | float | str | bytes | uuid.UUID | None | DefaultForm
"""The value of a field that is not set. ``None`` means null."""


class MessageKind(Enum):
    """The purpose of a message. The values are those of ``type`` in the definitions."""

    REQUEST = "request"
    RESPONSE = "response"
    HEADER = "header"
    METADATA = "metadata"
    DATA = "data"
    COORDINATOR_KEY = "coordinator-key"
    COORDINATOR_VALUE = "coordinator-value"


class FieldSpec(NamedTuple):
    """The definition of one field across all versions of its message.

    * ``versions`` are the versions that have the field.
    * ``nullable`` are the versions in which it may be null.
    * ``tagged`` are the versions in which it is a tagged field, with the number ``tag``.
    * ``ignorable`` decides what happens if the field is set but the encoded version lacks it: an ignorable field is
      dropped, and any other field is rejected.
    * ``flexible`` replaces the message's flexible versions for this field. Only RequestHeader.ClientId has it.
    * ``map_key`` and ``entity_type`` do not affect the encoding.
    """

    name: str
    type: FieldType
    versions: Versions
    nullable: Versions
    tagged: Versions
    tag: int | None
    default: Default
    ignorable: bool
    map_key: bool = False
    entity_type: str = ""
    flexible: Versions | None = None
    about: str = ""

    @property
    def attribute(self) -> str:
        """The name of the Python attribute."""
        return attribute_name(self.name)

    @property
    def json_name(self) -> str:
        """The key in Kafka's JSON form."""
        return json_name(self.name)


class StructSpec(NamedTuple):
    """A named list of fields. ``versions`` are the versions of the message in which the struct may occur."""

    name: str
    versions: Versions
    fields: tuple[FieldSpec, ...]
    about: str = ""


@dataclass(frozen=True, slots=True, eq=False)
class MessageSchema:
    """The definition of one message. Instances compare by identity.

    * ``valid_versions`` is empty for requests of removed APIs, which cannot be encoded or decoded.
    * ``root`` has the fields of the message itself. ``structs`` has all other structs, in declaration order.
    * ``field_count`` is the number of fields across all versions. The fields of a struct count once for each use.
    * ``replaces`` is the name of the message that this definition replaces, if it belongs to an overlay.
    """

    name: str
    kind: MessageKind
    api_key: int | None
    valid_versions: Versions
    flexible_versions: Versions
    root: StructSpec
    structs: Mapping[str, StructSpec]
    field_count: int
    listeners: tuple[str, ...] = ()
    latest_version_unstable: bool = False
    replaces: str = ""
    file: str = ""
    text: str = field(default="", repr=False)
    """The content of the file."""
    about: str = ""
    facts: Mapping[str, object] = field(default_factory=dict)
    """The raw values of ``headerVersions`` and ``deprecatedVersions``."""
    header_versions: Mapping[Versions, int] = field(default_factory=dict)
    """The header version for each range of message versions, if the definition declares them (KIP-1313)."""

    @property
    def stable_versions(self) -> Versions:
        """The valid versions without an unstable one, whose format may still change."""
        valid = self.valid_versions
        return Versions(valid.lowest, valid.highest - 1) if self.latest_version_unstable else valid

    def struct(self, name: str) -> StructSpec:
        """Return the struct with this name, which may be the root."""
        if name == self.root.name and name not in self.structs:
            return self.root
        return self.structs[name]

    def struct_of(self, spec: FieldSpec) -> StructSpec | None:
        """Return the struct that a field holds, directly or as array elements, or ``None`` if it holds no struct."""
        element_type = spec.type.element if isinstance(spec.type, ArrayType) else spec.type
        if isinstance(element_type, StructType):
            return self.struct(element_type.name)
        return None
