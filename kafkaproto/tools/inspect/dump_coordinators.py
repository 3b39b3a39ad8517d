"""Decodes the records of the coordinators' internal topics into the JSON that ``kafka-dump-log`` prints."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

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


def decode_coordinator_record(
    schemas: SchemaSet, topic: str, record: Record, hide: Callable[[Message, dict[str, JsonValue]], object]
) -> tuple[JsonValue, JsonValue] | None:
    """The key, and the value or ``None`` for a tombstone. ``None`` for an unknown type. Raises ``DecodeError``."""
    key_type = coordinator_key_type(record.key or b"")
    name = next((schema.name for schema in coordinator_keys(schemas, topic, key_type)), None)
    if name is None:
        return None
    key = decode_coordinator_key(schemas, schemas.message(name), record.key or b"")
    key_form: JsonValue = {"type": str(key_type), "data": schemas.to_json(key.message, 0)}
    if record.value is None:
        return key_form, None
    value = decode_versioned(schemas, schemas.message(f"{name.removesuffix('Key')}Value"), record.value)
    form = schemas.to_json(value.message, value.version)
    hide(value.message, form)
    if name == "GroupMetadataKey" and form["protocolType"] == "consumer":
        _expand_members(schemas, value.message, form)
    elif name == "TransactionLogKey":
        status = str(form["transactionStatus"])
        form["transactionStatus"] = _TRANSACTION_STATES.get(status, status)
    # Kafka prints tagged fields at their place in the definition.
    order = (field.json_name for field in value.message.schema().root.fields)
    form = {json_name: form[json_name] for json_name in order if json_name in form}
    return key_form, {"version": str(value.version), "data": form}


def _expand_members(schemas: SchemaSet, group: Any, form: Any) -> None:
    for member, shown in zip(group.members, form["members"], strict=True):
        for field in ("subscription", "assignment"):
            kind, data = schemas.message(f"ConsumerProtocol{field.title()}"), getattr(member, field)
            # Later versions only append fields. Undecodable bytes stay base64.
            version = min(int.from_bytes(data[:2]), kind.schema().valid_versions.highest)
            with suppress(DecodeError):
                shown[field] = schemas.to_json(schemas.decode_prefix(kind, version, data[2:])[0], version)
