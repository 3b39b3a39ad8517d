"""Encodes and decodes messages that have a type or version prefix instead of a request or response header.

* A metadata record begins with the frame version (1), the record's API key and its version, each as an unsigned varint.
  No bytes may follow the message.
* The key of a coordinator record begins with its type, as an int16.
* The value of a coordinator record begins with its version, as an int16. So do ``ConsumerProtocol*`` messages and
  ``DefaultPrincipalData``.
* The key of a control record consists only of a prefix: an int16 version and an int16 type (``ControlRecordType``).

The functions look messages up in a ``Codec``, such as a ``SchemaSet``. Invalid bytes raise ``DecodeError``, whose
offset counts from the start of the prefix. Invalid messages raise the errors of ``encode``.

A name that ends in ``_at`` is a byte offset in the data.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from enum import IntEnum
from typing import Protocol

from kafkaproto.errors import DecodeError, EncodeError, UnknownMessageError
from kafkaproto.layout.varints import write_varint
from kafkaproto.messages.base import Message
from kafkaproto.schema.model import MessageKind

METADATA_FRAME_VERSION = 1
"""The only version of the frame around metadata records."""

_COORDINATOR_KEY_VERSION = 0
"""The only version of coordinator keys, whose prefix has a type instead of a version."""
CONTROL_RECORD_KEY_VERSION = 0
"""The version in which control record keys are written. Later versions begin with the same two fields."""

_INT16 = struct.Struct(">h")
_INT16_MAX = 2**15 - 1
_MAX_VARINT_BYTES = 5


class Codec(Protocol):
    """The methods of ``SchemaSet`` that this module needs."""

    def decode_prefix(
        self, which: type[Message], version: int, data: bytes, offset: int = 0, /
    ) -> tuple[Message, int]: ...
    def encode(self, message: Message, version: int, /) -> bytes: ...
    def record(self, api_key: int, /) -> type[Message]: ...


@dataclass(frozen=True, slots=True)
class Prefixed:
    """A decoded message and the version from its prefix. ``trailing`` is the number of bytes after the message."""

    message: Message
    version: int
    trailing: int = 0


class ControlRecordType(IntEnum):
    """The types of control records. ``UNKNOWN`` represents every other type and is never written."""

    UNKNOWN = -1
    ABORT = 0
    COMMIT = 1
    LEADER_CHANGE = 2
    SNAPSHOT_HEADER = 3
    SNAPSHOT_FOOTER = 4
    KRAFT_VERSION = 5
    KRAFT_VOTERS = 6


@dataclass(frozen=True, slots=True)
class ControlRecordKey:
    """The key of a control record. ``type`` is the number on the wire, which may come from a later release."""

    type: int
    version: int = CONTROL_RECORD_KEY_VERSION

    @property
    def kind(self) -> ControlRecordType:
        """The decoded ``type``, or ``UNKNOWN`` if Kafka 4.4 doesn't define it."""
        is_defined = 0 <= self.type <= max(ControlRecordType)
        return ControlRecordType(self.type) if is_defined else ControlRecordType.UNKNOWN


def encode_metadata_record(codec: Codec, message: Message, version: int) -> bytes:
    """Encode the value of a metadata record. Raises ``EncodeError`` if the message is not a metadata record."""
    return encode_metadata_prefix(type(message), version) + codec.encode(message, version)


def encode_metadata_prefix(record: type[Message], version: int) -> bytes:
    """Encode the prefix of a metadata record. Raises ``EncodeError`` if the class is not a metadata record."""
    api_key = _get_api_key(record, MessageKind.METADATA)
    return b"".join(write_varint(number) for number in (METADATA_FRAME_VERSION, api_key, version))


def decode_metadata_record(codec: Codec, data: bytes) -> Prefixed:
    """Decode the value of a record in the metadata log. Bytes after the message are rejected, as in Kafka."""
    frame_version, type_at = _read_varint(data, start=0, field_name="frame_version")
    if frame_version != METADATA_FRAME_VERSION:
        raise DecodeError(f"frame version {frame_version}, not {METADATA_FRAME_VERSION}", ("frame_version", 0))

    api_key, version_at = _read_varint(data, type_at, "type")
    try:
        record_class = codec.record(api_key)
    except UnknownMessageError:
        raise DecodeError(f"no metadata record has the key {api_key}", ("type", type_at)) from None

    version, body_at = _read_varint(data, version_at, "version")
    decoded = _decode_body(codec, record_class, version, data, body_at=body_at, version_at=version_at)
    if decoded.trailing:
        end = len(data) - decoded.trailing
        raise DecodeError(f"{decoded.trailing} bytes behind the record", ("", end), message=record_class.NAME)
    return decoded


def coordinator_key_type(data: bytes) -> int:
    """Return the type in the key of a coordinator record. Each coordinator numbers its types independently."""
    return _read_int16(data, start=0, field_name="type")


def decode_coordinator_key(codec: Codec, which: type[Message], data: bytes) -> Prefixed:
    """Decode the key of a coordinator record as the class ``which``. Raises ``DecodeError`` if it has another type."""
    actual_type = coordinator_key_type(data)
    expected_type = which.schema().api_key
    if actual_type != expected_type:
        raise DecodeError(f"a key of type {actual_type}, where {which.NAME} has {expected_type}", ("type", 0))
    return _decode_body(codec, which, _COORDINATOR_KEY_VERSION, data, body_at=_INT16.size, version_at=0)


def encode_versioned(codec: Codec, message: Message, version: int) -> bytes:
    """Encode a message with a version prefix: a coordinator value, a consumer protocol message, or a principal."""
    return _INT16.pack(version) + codec.encode(message, version)


def decode_versioned(codec: Codec, which: type[Message], data: bytes) -> Prefixed:
    """Decode a message with a version prefix as the class ``which``.

    Raises ``DecodeError`` for invalid bytes, including a version that the class does not support.
    """
    version = _read_int16(data, start=0, field_name="version")
    return _decode_body(codec, which, version, data, body_at=_INT16.size, version_at=0)


def encode_control_record_key(key: ControlRecordKey) -> bytes:
    """Encode the key of a control record. Raises ``EncodeError`` if its version or type does not fit in an int16."""
    try:
        return _INT16.pack(key.version) + _INT16.pack(key.type)
    except struct.error:
        raise EncodeError(f"version {key.version} and type {key.type} must fit an int16", "type") from None


def decode_control_record_key(data: bytes) -> ControlRecordKey:
    """Decode the key of a control record.

    Trailing bytes are ignored, because later versions may add fields. A negative version raises ``DecodeError``.
    """
    version = _read_int16(data, start=0, field_name="version")
    if version < 0:
        raise DecodeError(f"version {version} of a control record key", ("version", 0))
    control_type = _read_int16(data, _INT16.size, "type")
    return ControlRecordKey(control_type, version)


def _get_api_key(message: Message | type[Message], expected_kind: MessageKind) -> int:
    schema = message.schema()
    if schema.kind is not expected_kind or schema.api_key is None:
        reason = f"a message of type {schema.kind.value}, expected a {expected_kind.value}"
        raise EncodeError(reason, message=schema.name)
    return schema.api_key


def _decode_body(
    codec: Codec, message_class: type[Message], version: int, data: bytes, *, body_at: int, version_at: int
) -> Prefixed:
    """Decode the message that begins at ``body_at``. An unsupported version is reported at ``version_at``."""
    schema = message_class.schema()
    if version not in schema.valid_versions:
        reason = f"{schema.name} has the versions {schema.valid_versions}, not {version}"
        raise DecodeError(reason, ("version", version_at))
    message, consumed = codec.decode_prefix(message_class, version, data, body_at)
    trailing = len(data) - body_at - consumed
    return Prefixed(message, version, trailing)


def _read_varint(data: bytes, start: int, field_name: str) -> tuple[int, int]:
    """Return an unsigned varint and the position after it. A value beyond an int16 is rejected, not truncated."""
    value = 0
    for index, byte in enumerate(data[start : start + _MAX_VARINT_BYTES]):
        value |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            if value > _INT16_MAX:
                raise DecodeError(f"{value}, more than {_INT16_MAX}", (field_name, start))
            return value, start + index + 1

    if len(data) - start < _MAX_VARINT_BYTES:
        raise DecodeError("the data ends inside a varint", (field_name, start))
    raise DecodeError(f"a varint of more than {_MAX_VARINT_BYTES} bytes", (field_name, start))


def _read_int16(data: bytes, start: int, field_name: str) -> int:
    remaining = len(data) - start
    if remaining < _INT16.size:
        raise DecodeError(f"int16 of 2 bytes, but only {max(0, remaining)} are left", (field_name, start))
    number: int = _INT16.unpack_from(data, start)[0]
    return number
