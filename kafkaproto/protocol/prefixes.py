"""Reads and writes messages outside socket frames, which have a type or version prefix.

* A record of the metadata log begins with the frame version (1), the record's key and its version, each as an unsigned
  varint. Nothing may follow the message.
* The key of a coordinator's record begins with its type, as an int16.
* The value of a coordinator's record begins with its version, as an int16. So do ``ConsumerProtocol*`` messages and
  ``DefaultPrincipalData``.
* The key of a control record is only such a prefix: an int16 version and an int16 type (``ControlRecordType``).

The functions look messages up in a ``Codec``, such as a ``SchemaSet``. Invalid bytes raise ``DecodeError``, whose
offset counts from the start of the prefix. Invalid messages raise the errors of ``encode``.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from enum import IntEnum
from typing import Protocol

from kafkaproto.errors import DecodeError, EncodeError, UnknownMessageError
from kafkaproto.layout.varints import write_varint
from kafkaproto.messages.base import Message
from kafkaproto.schema.model import MessageKind, MessageSchema

METADATA_FRAME_VERSION = 1
"""The only version of the frame around metadata records."""

CONTROL_RECORD_KEY_VERSION = 0
"""The version of the control record keys that are written. Later versions begin with the same two numbers."""

_MOST = 2**15 - 1
_INT16 = struct.Struct(">h")
_VARINT_BYTES = 5


class Codec(Protocol):
    """The methods of a ``SchemaSet`` that are needed here."""

    def decode_prefix(
        self, which: type[Message], version: int, data: bytes, offset: int = 0, /
    ) -> tuple[Message, int]: ...
    def encode(self, message: Message, version: int, /) -> bytes: ...
    def record(self, api_key: int, /) -> type[Message]: ...


@dataclass(frozen=True, slots=True)
class Prefixed:
    """A message with the version in its prefix. ``trailing`` is the number of bytes after the message."""

    message: Message
    version: int
    trailing: int = 0


class ControlRecordType(IntEnum):
    """The types of control records. ``UNKNOWN`` is never written, and stands for all other types."""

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
    """The key of a control record. ``type`` is the number on the wire, which may be one of a later release."""

    type: int
    version: int = CONTROL_RECORD_KEY_VERSION

    @property
    def kind(self) -> ControlRecordType:
        """The decoded ``type``, or ``UNKNOWN`` if Kafka 4.4 doesn't define it."""
        known = 0 <= self.type <= max(ControlRecordType)
        return ControlRecordType(self.type) if known else ControlRecordType.UNKNOWN


# -- The metadata log


def encode_metadata_record(codec: Codec, message: Message, version: int) -> bytes:
    """The value of a metadata record. Also raises ``EncodeError`` for any other kind of message."""
    return encode_metadata_prefix(type(message), version) + codec.encode(message, version)


def encode_metadata_prefix(record: type[Message], version: int) -> bytes:
    """The bytes before the body of a metadata record. Raises ``EncodeError`` for any other kind of message."""
    key = _key_of(record, MessageKind.METADATA)
    return b"".join(write_varint(number) for number in (METADATA_FRAME_VERSION, key, version))


def decode_metadata_record(codec: Codec, data: bytes) -> Prefixed:
    """Decode the value of a record in the metadata log. Bytes after the message are rejected, as in Kafka."""
    frame_version, at = _read_varint(data, 0, "frame_version")
    if frame_version != METADATA_FRAME_VERSION:
        raise DecodeError(f"frame version {frame_version}, not {METADATA_FRAME_VERSION}", ("frame_version", 0))
    key_at = at
    key, at = _read_varint(data, key_at, "type")
    try:
        which = codec.record(key)
    except UnknownMessageError:
        raise DecodeError(f"no metadata record has the key {key}", ("type", key_at)) from None
    version_at = at
    version, at = _read_varint(data, version_at, "version")
    found = _decode(codec, which, version, data, at, version_at)
    if found.trailing:
        end = len(data) - found.trailing
        raise DecodeError(f"{found.trailing} bytes behind the record", ("", end), message=which.NAME)
    return found


# -- Coordinators


def encode_coordinator_key(codec: Codec, message: Message) -> bytes:
    """The key of a coordinator's record. All keys have version 0."""
    return _INT16.pack(_key_of(message, MessageKind.COORDINATOR_KEY)) + codec.encode(message, 0)


def coordinator_key_type(data: bytes) -> int:
    """A coordinator record's key type. The numbers differ between coordinators."""
    return _read_int16(data, 0, "type")


def decode_coordinator_key(codec: Codec, which: type[Message], data: bytes) -> Prefixed:
    """Decode the key as ``which``. Raises ``DecodeError`` if it has another type."""
    found, wanted = coordinator_key_type(data), which.schema().api_key
    if found != wanted:
        raise DecodeError(f"a key of type {found}, where {which.NAME} has {wanted}", ("type", 0))
    return _decode(codec, which, 0, data, _INT16.size, 0)


def encode_versioned(codec: Codec, message: Message, version: int) -> bytes:
    """Encode a coordinator's value, a consumer protocol message, or a principal."""
    return _INT16.pack(version) + codec.encode(message, version)


def decode_versioned(codec: Codec, which: type[Message], data: bytes) -> Prefixed:
    """Decode the value as ``which``. Raises ``DecodeError`` also if ``which`` doesn't have the prefix's version."""
    return _decode(codec, which, _read_int16(data, 0, "version"), data, _INT16.size, 0)


# -- Control records


def encode_control_record_key(key: ControlRecordKey) -> bytes:
    """Encode the key. Raises ``EncodeError`` if its numbers don't fit into an int16."""
    try:
        return _INT16.pack(key.version) + _INT16.pack(key.type)
    except struct.error:
        raise EncodeError(f"version {key.version} and type {key.type} must fit an int16", "type") from None


def decode_control_record_key(data: bytes) -> ControlRecordKey:
    """Decode the key. Later versions may have more bytes, which are ignored. A negative version is rejected."""
    version = _read_int16(data, 0, "version")
    if version < 0:
        raise DecodeError(f"version {version} of a control record key", ("version", 0))
    return ControlRecordKey(_read_int16(data, _INT16.size, "type"), version)


# -- Helpers


def _key_of(message: Message | type[Message], kind: MessageKind) -> int:
    schema: MessageSchema = message.schema()
    if schema.kind is not kind or schema.api_key is None:
        raise EncodeError(f"a message of type {schema.kind.value}, expected a {kind.value}", message=schema.name)
    return schema.api_key


def _decode(codec: Codec, which: type[Message], version: int, data: bytes, start: int, version_at: int) -> Prefixed:
    schema = which.schema()
    if version not in schema.valid_versions:
        reason = f"{schema.name} has the versions {schema.valid_versions}, not {version}"
        raise DecodeError(reason, ("version", version_at))
    message, consumed = codec.decode_prefix(which, version, data, start)
    return Prefixed(message, version, len(data) - start - consumed)


def _read_varint(data: bytes, start: int, name: str) -> tuple[int, int]:
    """The number, and the offset after it. A number that is too large is rejected, and not cut to a smaller one."""
    value = 0
    for index, byte in enumerate(data[start : start + _VARINT_BYTES]):
        value |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            if value > _MOST:
                raise DecodeError(f"{value}, more than {_MOST}", (name, start))
            return value, start + index + 1
    short = len(data) - start < _VARINT_BYTES
    reason = "the data ends inside a varint" if short else f"a varint of more than {_VARINT_BYTES} bytes"
    raise DecodeError(reason, (name, start))


def _read_int16(data: bytes, start: int, name: str) -> int:
    if len(data) - start < _INT16.size:
        raise DecodeError(f"int16 of 2 bytes, but only {max(0, len(data) - start)} are left", (name, start))
    number: int = _INT16.unpack_from(data, start)[0]
    return number
