"""Decodes the records of the coordinators' internal topics into the JSON that ``kafka-dump-log`` prints."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any, NamedTuple

from kafkaproto.codec import REFUSALS
from kafkaproto.contents.messages import coordinator_keys
from kafkaproto.errors import DecodeError
from kafkaproto.jsonform import JsonValue
from kafkaproto.message_codec import codec_of
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import coordinator_key_type, decode_coordinator_key, decode_versioned
from kafkaproto.records.record import Record
from kafkaproto.schema.secrets import may_hold_secrets
from kafkaproto.sets import SchemaSet

_TRANSACTION_STATES = {
    "0": "Empty",
    "1": "Ongoing",
    "2": "PrepareCommit",
    "3": "PrepareAbort",
    "4": "CompleteCommit",
    "5": "CompleteAbort",
    "6": "Dead",
    "7": "PrepareEpochFence",
}
"""The name of each transaction state, by its number in the transaction log."""

_PREFIX_BYTES = 2
"""The size of the type before a key, and of the version before a value, a subscription or an assignment."""

CoordinatorRecord = tuple[JsonValue, JsonValue, int]
"""The JSON forms of a record's key and value, and the number of bytes after their messages, which are not shown.

The value is ``None`` for a tombstone. This is a plain tuple because a log has millions of records.
"""

_Convert = Callable[[bytes], tuple[Message, dict[str, JsonValue], int]]
"""Takes a key or a value with its prefix, and returns its message, its JSON form and the number of trailing bytes."""


class _KeyFormat(NamedTuple):
    """What follows from the prefix of a key. ``value_formats`` has those of its values, by their prefixes."""

    name: str
    convert: _Convert
    type_text: str
    value_formats: dict[bytes, _ValueFormat]


class _ValueFormat(NamedTuple):
    """What follows from the prefix of a value. ``json_order`` is empty if the JSON form already has Kafka's order."""

    convert: _Convert
    version_text: str
    json_order: tuple[str, ...]
    may_have_omissions: bool
    """Whether the value may hold secrets, or structs with unknown tags of their own."""


class CoordinatorDecoder:
    """Decodes the records of one coordinator topic. It looks up the class and the version of each prefix only once.

    ``hide`` is called with each value that may have secrets or unknown tags, and with its JSON form.
    """

    def __init__(self, schemas: SchemaSet, topic: str, hide: Callable[[Message, dict[str, JsonValue]], object]) -> None:
        self._schemas = schemas
        self._topic = topic
        self._hide = hide
        self._key_formats: dict[bytes, _KeyFormat] = {}

    def decode(self, record: Record) -> CoordinatorRecord | None:
        """Decode a record, or return ``None`` if its type is unknown. Raises ``DecodeError``."""
        key_bytes = record.key or b""
        key_format = self._key_formats.get(key_bytes[:_PREFIX_BYTES]) or self._cache_key_format(key_bytes)
        if key_format is None:
            return None

        key_name, convert_key, type_text, value_formats = key_format
        _, key_data, trailing_bytes = convert_key(key_bytes)
        key_form: JsonValue = {"type": type_text, "data": key_data}
        value_bytes = record.value
        if value_bytes is None:
            return key_form, None, trailing_bytes

        value_format = value_formats.get(value_bytes[:_PREFIX_BYTES]) or self._cache_value_format(
            key_format, value_bytes
        )
        convert_value, version_text, json_order, may_have_omissions = value_format
        value, value_form, value_trailing_bytes = convert_value(value_bytes)
        trailing_bytes += value_trailing_bytes
        if may_have_omissions or value.unknown_tagged_fields:
            self._hide(value, value_form)

        if key_name == "GroupMetadataKey" and value_form["protocolType"] == "consumer":
            # Member metadata is opaque bytes, whose format is defined here only for the consumer protocol.
            trailing_bytes += _expand_members(self._schemas, value, value_form)
        elif key_name == "TransactionLogKey":
            # Kafka's tool prints the state's name instead of its number.
            status = str(value_form["transactionStatus"])
            value_form["transactionStatus"] = _TRANSACTION_STATES.get(status, status)

        if json_order:
            value_form = {json_name: value_form[json_name] for json_name in json_order if json_name in value_form}
        return key_form, {"version": version_text, "data": value_form}, trailing_bytes

    def _cache_key_format(self, key_bytes: bytes) -> _KeyFormat | None:
        """Return the format of this key, or ``None`` if its type is unknown. Raises ``DecodeError``."""
        key_type = coordinator_key_type(key_bytes)
        key_schemas = coordinator_keys(self._schemas, self._topic, key_type)
        if not key_schemas:
            return None
        key_class = self._schemas.message(key_schemas[0].name)
        version = decode_coordinator_key(self._schemas, key_class, key_bytes).version
        convert = _build_converter(self._schemas, key_class, version)
        key_format = _KeyFormat(key_class.NAME, convert, str(key_type), value_formats={})
        self._key_formats[key_bytes[:_PREFIX_BYTES]] = key_format
        return key_format

    def _cache_value_format(self, key_format: _KeyFormat, value_bytes: bytes) -> _ValueFormat:
        """Return the format of this value. Raises ``DecodeError``, as for a version that its definition lacks."""
        value_class = self._schemas.message(f"{key_format.name.removesuffix('Key')}Value")
        version = decode_versioned(self._schemas, value_class, value_bytes).version
        may_have_omissions = may_hold_secrets(value_class.NAME) or bool(value_class.STRUCTS)
        json_order = _find_json_order(value_class, version)
        convert = _build_converter(self._schemas, value_class, version)
        value_format = _ValueFormat(convert, str(version), json_order, may_have_omissions)
        key_format.value_formats[value_bytes[:_PREFIX_BYTES]] = value_format
        return value_format


def _build_converter(schemas: SchemaSet, message_class: type[Message], version: int) -> _Convert:
    """Return the converter for one version of a key or a value. The converter raises ``DecodeError``."""
    codec = codec_of(message_class.schema(), version)
    read = codec.read
    to_json = codec.to_json

    def convert(data: bytes) -> tuple[Message, dict[str, JsonValue], int]:
        try:
            message, end = read(data, _PREFIX_BYTES)
        except REFUSALS:
            raise codec.refusal(data, _PREFIX_BYTES) from None
        try:
            return message, to_json(message), len(data) - end
        except Exception:  # an unusual value may cause any error, and the set's own method converts it
            return message, schemas.to_json(message, version), len(data) - end

    return convert


def _find_json_order(value_class: type[Message], version: int) -> tuple[str, ...]:
    """Return the JSON keys in the order in which Kafka prints them, or nothing if the JSON form has that order.

    Kafka prints tagged fields at their place in the definition, whereas the form has them last.
    """
    schema = value_class.schema()
    root = codec_of(schema, version).layout.root
    tagged_fields = [tagged.field for tagged in root.tags.fields] if root.tags else []
    form_order = tuple(field.json_name for field in (*root.fields, *tagged_fields))
    kafka_order = tuple(field.json_name for field in schema.root.fields if field.json_name in form_order)
    return () if kafka_order == form_order else kafka_order


def _expand_members(schemas: SchemaSet, group: Any, group_form: Any) -> int:
    """Replace each member's subscription and assignment in ``group_form`` by the decoded message.

    ``group`` is a GroupMetadataValue, whose class depends on the schema set. Returns the total number of bytes that
    follow the decoded messages.
    """
    trailing_bytes = 0
    for member, member_form in zip(group.members, group_form["members"], strict=True):
        for field in ("subscription", "assignment"):
            message_class = schemas.message(f"ConsumerProtocol{field.title()}")
            data = getattr(member, field)
            body = data[_PREFIX_BYTES:]
            # Later versions only append fields, so the highest known version can read them.
            version = min(int.from_bytes(data[:_PREFIX_BYTES]), message_class.schema().valid_versions.highest)
            # Bytes that do not decode stay base64.
            with suppress(DecodeError):
                message, consumed = schemas.decode_prefix(message_class, version, body)
                member_form[field] = schemas.to_json(message, version)
                trailing_bytes += len(body) - consumed
    return trailing_bytes
