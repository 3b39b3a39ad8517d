"""Decodes the records of the coordinators' internal topics into the JSON that ``kafka-dump-log`` prints."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any, NamedTuple

from kafkaproto.contents.messages import coordinator_keys
from kafkaproto.errors import DecodeError
from kafkaproto.jsonform import JsonValue
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import coordinator_key_type, decode_coordinator_key, decode_versioned
from kafkaproto.records.record import Record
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

_VERSION_BYTES = 2
"""The size of the version before a consumer's subscription or assignment."""


class CoordinatorRecord(NamedTuple):
    """The JSON forms of a coordinator record's key and value.

    ``value`` is ``None`` for a tombstone. ``trailing_bytes`` counts the bytes after the messages, which are not shown.
    """

    key: JsonValue
    value: JsonValue
    trailing_bytes: int


def decode_coordinator_record(
    schemas: SchemaSet, topic: str, record: Record, hide: Callable[[Message, dict[str, JsonValue]], object]
) -> CoordinatorRecord | None:
    """Decode a record of a coordinator topic, or return ``None`` if its type is unknown.

    ``hide`` is called with the value and its JSON form, in order to hide secrets in the form. Raises ``DecodeError``.
    """
    key_bytes = record.key or b""
    key_type = coordinator_key_type(key_bytes)
    key_schemas = coordinator_keys(schemas, topic, key_type)
    if not key_schemas:
        return None

    key_name = key_schemas[0].name
    key = decode_coordinator_key(schemas, schemas.message(key_name), key_bytes)
    key_form: JsonValue = {"type": str(key_type), "data": schemas.to_json(key.message, version=0)}
    if record.value is None:
        return CoordinatorRecord(key_form, value=None, trailing_bytes=key.trailing)

    value_class = schemas.message(f"{key_name.removesuffix('Key')}Value")
    value = decode_versioned(schemas, value_class, record.value)
    value_form = schemas.to_json(value.message, value.version)
    hide(value.message, value_form)

    trailing_bytes = key.trailing + value.trailing
    if key_name == "GroupMetadataKey" and value_form["protocolType"] == "consumer":
        # Member metadata is opaque bytes, whose format is defined here only for the consumer protocol.
        trailing_bytes += _expand_members(schemas, value.message, value_form)
    elif key_name == "TransactionLogKey":
        # Kafka's tool prints the state's name instead of its number.
        status = str(value_form["transactionStatus"])
        value_form["transactionStatus"] = _TRANSACTION_STATES.get(status, status)

    # Kafka prints tagged fields at their place in the definition.
    json_names = (field.json_name for field in value.message.schema().root.fields)
    ordered_form = {json_name: value_form[json_name] for json_name in json_names if json_name in value_form}
    return CoordinatorRecord(key_form, {"version": str(value.version), "data": ordered_form}, trailing_bytes)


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
            body = data[_VERSION_BYTES:]
            # Later versions only append fields, so the highest known version can read them.
            version = min(int.from_bytes(data[:_VERSION_BYTES]), message_class.schema().valid_versions.highest)
            # Bytes that do not decode stay base64.
            with suppress(DecodeError):
                message, consumed = schemas.decode_prefix(message_class, version, body)
                member_form[field] = schemas.to_json(message, version)
                trailing_bytes += len(body) - consumed
    return trailing_bytes
