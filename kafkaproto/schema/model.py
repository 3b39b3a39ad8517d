"""A message definition as immutable objects.

They describe all versions of a message at once. ``kafkaproto.layout`` describes a single version.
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
    """Mutable defaults, created for each message."""

    EMPTY_ARRAY = "[]"
    NEW_STRUCT = "{}"


Default = bool | int | float | str | bytes | uuid.UUID | None | DefaultForm
"""The value of a field that isn't set. ``None`` is null."""


class MessageKind(Enum):
    """What a message is for. The values are those of ``type`` in the definitions."""

    REQUEST = "request"
    RESPONSE = "response"
    HEADER = "header"
    METADATA = "metadata"
    DATA = "data"
    COORDINATOR_KEY = "coordinator-key"
    COORDINATOR_VALUE = "coordinator-value"


class FieldSpec(NamedTuple):
    """One field, as it is in all versions.

    * ``versions`` are the versions that have the field.
    * ``nullable`` are the versions where it may be null.
    * ``tagged`` are the versions where it is in the tag section, with the number ``tag``.
    * ``ignorable`` fields are dropped if they are set and the version lacks them. All others are rejected then.
    * ``flexible`` replaces the message's flexible versions for this field. Only RequestHeader.ClientId has it.
    * ``map_key`` and ``entity_type`` make no difference to the bytes.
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
    """A named list of fields. ``versions`` are the message's versions that may have it."""

    name: str
    versions: Versions
    fields: tuple[FieldSpec, ...]
    about: str = ""


@dataclass(frozen=True, slots=True, eq=False)
class MessageSchema:
    """One message definition. Two of them are equal only if they are the same object.

    * ``valid_versions`` is empty for requests of removed APIs, which can't be read or written.
    * ``root`` has the fields of the message itself. ``structs`` has all other structs, in the order of their
      declaration.
    * ``field_count`` is the number of fields in all versions together. Those of a struct count wherever it is used.
    * ``replaces`` is the name of the message that this one replaces, if it is that of an overlay.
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
    about: str = ""
    facts: Mapping[str, object] = field(default_factory=dict)
    """The raw values of ``headerVersions`` and ``deprecatedVersions``."""
    header_versions: Mapping[Versions, int] = field(default_factory=dict)
    """The header version for each range of message versions, if the definition declares them (KIP-1313)."""

    def struct(self, name: str) -> StructSpec:
        """The struct with this name, which may be the root."""
        return self.root if name == self.root.name and name not in self.structs else self.structs[name]

    def struct_of(self, spec: FieldSpec) -> StructSpec | None:
        """The struct that a field has, alone or in an array. ``None`` if it has none."""
        inner = spec.type.element if isinstance(spec.type, ArrayType) else spec.type
        return self.struct(inner.name) if isinstance(inner, StructType) else None
