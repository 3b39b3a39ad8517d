"""Builds the rows of embedded messages, most of which have a type or version prefix.

Unless it says otherwise, each function reads all of the bytes, or raises ``DecodeError``. Row offsets count from the
start of those bytes.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache

from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.outlines import get_outline
from kafkaproto.explanation.reading import build_leftover_error, find_end, iter_rows
from kafkaproto.explanation.rows import Kind, Row
from kafkaproto.explanation.streams import gather_rows
from kafkaproto.messages import EndTxnMarker
from kafkaproto.protocol.prefixes import coordinator_key_type, decode_control_record_key, decode_metadata_record
from kafkaproto.records.entries import CONTROL_MESSAGES
from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.sets import SchemaSet

RecordRows = tuple[Sequence[Row], Sequence[Row]]
"""The rows of the messages in a record's key and in its value."""

INT16_BYTES = 2

_METADATA_PREFIX = re.compile(rb"(?:[\x80-\xff]*[\x00-\x7f]){3}")
"""Three unsigned varints: the frame version, type and version of a metadata record."""

_COORDINATOR_MESSAGES: Mapping[str, re.Pattern[str]] = {
    "__consumer_offsets": re.compile(r"(?!TransactionLog|ShareSnapshot|ShareUpdate).*"),
    "__share_group_state": re.compile(r"ShareSnapshot.*|ShareUpdate.*"),
    "__transaction_state": re.compile(r"TransactionLog.*"),
}
"""The names of the messages that each coordinator topic stores. Each topic numbers its record types separately."""


def message(schema: MessageSchema, version: int, data: bytes, start: int = 0) -> Sequence[Row]:
    """Return the rows of a message that begins at ``start``. The first row covers the prefix before it."""
    end = _find_valid_end(schema, version, data, start)
    if end != len(data):
        raise build_leftover_error(schema.name, data, end)
    return build_message_rows(schema, version, data, start)


def _find_valid_end(schema: MessageSchema, version: int, data: bytes, start: int) -> int:
    if len(data) < start:
        raise DecodeError("the data ends inside the version prefix")
    if version not in schema.valid_versions:
        raise DecodeError(f"{schema.name} has the versions {schema.valid_versions}, not {version}")
    end, error = find_end(get_outline(schema, version), data, start)
    if error is not None:
        raise error
    return end


def build_message_rows(schema: MessageSchema, version: int, data: bytes, start: int) -> Sequence[Row]:
    """Return the rows of `message` without validating the bytes. The rows end at the first error."""
    outline = get_outline(schema, version)

    def iter_message_rows() -> Iterator[Row]:
        yield Row(
            offset=0,
            raw=data[:start],
            head=start,
            path="",
            name=schema.name,
            depth=0,
            kind=Kind.MESSAGE,
            type=schema.kind.value,
            value=version,
        )
        yield from iter_rows(outline, data, start, depth=1)

    return gather_rows(iter_message_rows)


def versioned(schema: MessageSchema, data: bytes) -> Sequence[Row]:
    """Return the rows of a message that is prefixed with its version as an int16."""
    version = int.from_bytes(data[:INT16_BYTES], "big")
    return message(schema, version, data, start=INT16_BYTES)


def read_consumer_version(schema: MessageSchema, data: bytes) -> int:
    """Return the version in which Kafka reads a subscription or an assignment with this prefix."""
    # Later versions only append fields, so the highest known version can read them.
    return min(int.from_bytes(data[:INT16_BYTES], signed=True), schema.valid_versions.highest)


def explain_consumer_message(schema: MessageSchema, data: bytes) -> tuple[Sequence[Row], str]:
    """Return the rows of a subscription or an assignment, and a note on a later version or trailing bytes.

    Kafka accepts both.
    """
    version = read_consumer_version(schema, data)
    end = _find_valid_end(schema, version, data, INT16_BYTES)

    notes = []
    stated_version = int.from_bytes(data[:INT16_BYTES])
    if stated_version != version:
        notes.append(f"version {stated_version} is read as {version}")
    if end != len(data):
        notes.append(f"trailing bytes, which Kafka ignores: {len(data) - end}")
    return build_message_rows(schema, version, data, INT16_BYTES), "; ".join(notes)


def record(schemas: SchemaSet, topic: str | None, key: bytes | None, value: bytes | None) -> RecordRows:
    """Return the rows of the messages in a record's key and value.

    ``topic`` is ``None`` if only the topic's id is known. A key or value that holds no known message has no rows.
    """
    if topic == METADATA_TOPIC:
        if value is None:
            return (), ()
        return (), _explain_metadata_record(schemas, value)

    may_be_coordinator_topic = topic is None or topic in _COORDINATOR_MESSAGES
    if key is None or len(key) < INT16_BYTES or not may_be_coordinator_topic:
        return (), ()

    for key_schema in coordinator_keys(schemas, topic, coordinator_key_type(key)):
        try:
            key_rows = message(key_schema, version=0, data=key, start=INT16_BYTES)
            if value is None:
                return key_rows, ()
            value_schema = schemas.schema(f"{key_schema.name.removesuffix('Key')}Value")
            return key_rows, versioned(value_schema, value)
        except DecodeError:
            # Without a topic, each schema is only a guess, so a mismatch is not an error.
            if topic is not None:
                raise
    return (), ()


def _explain_metadata_record(schemas: SchemaSet, value: bytes) -> Sequence[Row]:
    decoded = decode_metadata_record(schemas, value)
    prefix = _METADATA_PREFIX.match(value)
    assert prefix is not None
    return message(decoded.message.schema(), decoded.version, value, start=prefix.end())


@lru_cache(maxsize=256)
def coordinator_keys(schemas: SchemaSet, topic: str | None, key_type: int) -> list[MessageSchema]:
    """Return the key schemas with this record type in a coordinator topic, or in all of them if it is ``None``."""
    names = [name for name in schemas.definitions if name.endswith("Key")]
    if topic is not None:
        pattern = _COORDINATOR_MESSAGES[topic]
        names = [name for name in names if pattern.match(name)]
    keys = map(schemas.schema, names)
    return [schema for schema in keys if schema.kind is MessageKind.COORDINATOR_KEY and schema.api_key == key_type]


def control_record(schemas: SchemaSet, key: bytes | None, value: bytes | None) -> RecordRows:
    """Return the rows of a control record's key and value."""
    control_type = decode_control_record_key(key or b"").kind
    key_row = Row(
        offset=0,
        raw=key or b"",
        head=0,
        path="",
        name=control_type.name,
        depth=0,
        kind=Kind.MESSAGE,
        type="control record",
        value=0,
    )

    message_class = CONTROL_MESSAGES.get(control_type)
    if message_class is None or value is None:
        return (key_row,), ()
    schema = schemas.schema(message_class.NAME)
    if message_class is EndTxnMarker:
        return (key_row,), versioned(schema, value)

    # The other control messages have no prefix: their first field is their version.
    version = int.from_bytes(value[:INT16_BYTES], "big")
    return (key_row,), message(schema, version, value)
