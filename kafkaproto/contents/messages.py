"""Builds the rows of embedded messages, most of which have a type or version prefix.

Each function reads all of the bytes, or raises ``DecodeError``. Offsets of rows count from their begin.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache

from kafkaproto.constants import METADATA_TOPIC
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.outlines import outline_of
from kafkaproto.explanation.rows import Kind, Row
from kafkaproto.explanation.streams import gather_rows
from kafkaproto.explanation.tracing import find_end, iter_rows
from kafkaproto.messages import EndTxnMarker
from kafkaproto.protocol.prefixes import coordinator_key_type, decode_control_record_key, decode_metadata_record
from kafkaproto.records.entries import CONTROL_MESSAGES
from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.sets import SchemaSet

RecordRows = tuple[Sequence[Row], Sequence[Row]]
"""The rows of the messages in a record's key and in its value."""

_INT16 = 2
_METADATA_PREFIX = re.compile(rb"(?:[\x80-\xff]*[\x00-\x7f]){3}")

_COORDINATORS: Mapping[str, re.Pattern[str]] = {
    "__consumer_offsets": re.compile(r"(?!TransactionLog|ShareSnapshot|ShareUpdate).*"),
    "__share_group_state": re.compile(r"ShareSnapshot.*|ShareUpdate.*"),
    "__transaction_state": re.compile(r"TransactionLog.*"),
}
"""The messages that are records in the topics of coordinators. Each topic has its own numbers for them."""


def message(schema: MessageSchema, version: int, data: bytes, start: int = 0) -> Sequence[Row]:
    """The message that begins after a prefix, which ends at ``start``."""
    if version not in schema.valid_versions:
        raise DecodeError(f"{schema.name} has the versions {schema.valid_versions}, not {version}")
    outline = outline_of(schema, version)
    end, fault = find_end(outline, data, start)
    if fault is not None:
        raise fault
    if end != len(data):
        raise DecodeError(f"{len(data) - end} bytes left over", ("", end), message=schema.name)

    def produce() -> Iterator[Row]:
        yield Row(0, data[:start], start, "", schema.name, 0, Kind.MESSAGE, schema.kind.value, version)
        yield from iter_rows(outline, data, start, depth=1)

    return gather_rows(produce)


def versioned(schema: MessageSchema, data: bytes) -> Sequence[Row]:
    """A message after its version."""
    return message(schema, int.from_bytes(data[:_INT16], "big"), data, _INT16)


def record(schemas: SchemaSet, topic: str | None, key: bytes | None, value: bytes | None) -> RecordRows:
    """The messages in key and value of a record. ``topic`` is ``None`` if only its id is known.

    No rows mean that they are just bytes.
    """
    if topic == METADATA_TOPIC:
        return (), () if value is None else _metadata(schemas, value)
    if key is None or len(key) < _INT16 or topic not in (None, *_COORDINATORS):
        return (), ()
    for schema in coordinator_keys(schemas, topic, coordinator_key_type(key)):
        try:
            opened = message(schema, 0, key, _INT16)
            return opened, () if value is None else versioned(schemas.schema(f"{schema.name[:-3]}Value"), value)
        except DecodeError:
            if topic is not None:
                raise
    return (), ()


def _metadata(schemas: SchemaSet, value: bytes) -> Sequence[Row]:
    found = decode_metadata_record(schemas, value)
    prefix = _METADATA_PREFIX.match(value)
    assert prefix is not None
    return message(found.message.schema(), found.version, value, prefix.end())


@lru_cache(maxsize=256)
def coordinator_keys(schemas: SchemaSet, topic: str | None, key_type: int) -> list[MessageSchema]:
    """The key definitions of this type in a coordinator's topic, or in any of them."""
    of_topic = re.compile("") if topic is None else _COORDINATORS[topic]
    keys = (schemas.schema(name) for name in schemas.definitions if name.endswith("Key") and of_topic.match(name))
    return [schema for schema in keys if schema.kind is MessageKind.COORDINATOR_KEY and schema.api_key == key_type]


def control_record(schemas: SchemaSet, key: bytes | None, value: bytes | None) -> RecordRows:
    """The rows of a control record's key and value."""
    kind = decode_control_record_key(key or b"").kind
    which = CONTROL_MESSAGES.get(kind)
    head = Row(0, key or b"", 0, "", kind.name, 0, Kind.MESSAGE, "control record", 0)
    if which is None or value is None:
        return (head,), ()
    schema = schemas.schema(which.NAME)
    if which is EndTxnMarker:
        return (head,), versioned(schema, value)
    # The first field of these messages is their version.
    return (head,), message(schema, int.from_bytes(value[:_INT16], "big"), value)
