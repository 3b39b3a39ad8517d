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
    "0": "Empty", "1": "Ongoing", "2": "PrepareCommit", "3": "PrepareAbort", "4": "CompleteCommit",
    "5": "CompleteAbort", "6": "Dead", "7": "PrepareEpochFence",
}  # fmt: skip


class CoordinatorRecord(NamedTuple):
    """``value`` is ``None`` for a tombstone. ``trailing_bytes`` counts what follows the messages and is not shown."""

    key: JsonValue
    value: JsonValue
    trailing_bytes: int


def decode_coordinator_record(
    schemas: SchemaSet, topic: str, record: Record, hide: Callable[[Message, dict[str, JsonValue]], object]
) -> CoordinatorRecord | None:
    """The decoded record, or ``None`` for an unknown type. Raises ``DecodeError``."""
    key_type = coordinator_key_type(record.key or b"")
    name = next((schema.name for schema in coordinator_keys(schemas, topic, key_type)), None)
    if name is None:
        return None
    key = decode_coordinator_key(schemas, schemas.message(name), record.key or b"")
    key_form: JsonValue = {"type": str(key_type), "data": schemas.to_json(key.message, 0)}
    if record.value is None:
        return CoordinatorRecord(key_form, None, key.trailing)
    value = decode_versioned(schemas, schemas.message(f"{name.removesuffix('Key')}Value"), record.value)
    form = schemas.to_json(value.message, value.version)
    hide(value.message, form)
    trailing_bytes = key.trailing + value.trailing
    if name == "GroupMetadataKey" and form["protocolType"] == "consumer":
        trailing_bytes += _expand_members(schemas, value.message, form)
    elif name == "TransactionLogKey":
        status = str(form["transactionStatus"])
        form["transactionStatus"] = _TRANSACTION_STATES.get(status, status)
    # Kafka prints tagged fields at their place in the definition.
    order = (field.json_name for field in value.message.schema().root.fields)
    form = {json_name: form[json_name] for json_name in order if json_name in form}
    return CoordinatorRecord(key_form, {"version": str(value.version), "data": form}, trailing_bytes)


def _expand_members(schemas: SchemaSet, group: Any, form: Any) -> int:
    """Decode the subscriptions and assignments in ``form``. Returns the number of bytes after their messages."""
    trailing_bytes = 0
    for member, shown in zip(group.members, form["members"], strict=True):
        for field in ("subscription", "assignment"):
            kind, data = schemas.message(f"ConsumerProtocol{field.title()}"), getattr(member, field)
            # Later versions only append fields. Undecodable bytes stay base64.
            version = min(int.from_bytes(data[:2]), kind.schema().valid_versions.highest)
            with suppress(DecodeError):
                body = data[2:]
                message, consumed = schemas.decode_prefix(kind, version, body)
                shown[field] = schemas.to_json(message, version)
                trailing_bytes += len(body) - consumed
    return trailing_bytes
