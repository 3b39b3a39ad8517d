"""Recognizes and explains a message in its stored form, which begins with an int16 prefix.

The prefix is the type of a coordinator key, and the version of any other message. A *bare* message has no prefix.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from kafkaproto.common.constants import CONSUMER_MESSAGES, TOPIC_NAME_PATTERN
from kafkaproto.contents.messages import INT16_BYTES, build_message_rows, read_consumer_version
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.outlines import get_outline
from kafkaproto.explanation.reading import build_leftover_error, find_end
from kafkaproto.explanation.rows import Explanation
from kafkaproto.messages.base import Message
from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.schema.secrets import may_hold_secrets
from kafkaproto.sets import SchemaSet

_OTHER_VERSIONED_MESSAGES = frozenset({"AbortedTxn", "DefaultPrincipalData", "EndTxnMarker", "ProducerSnapshot"})
"""The stored messages that belong to neither a coordinator nor the consumer protocol."""


class StoredMessage(NamedTuple):
    """A message that was decoded after its prefix."""

    message: Message
    version: int
    is_exact: bool
    """False for a later version or trailing bytes, which Kafka accepts in the consumer protocol."""


def read_stored_version(schema: MessageSchema, data: bytes) -> int | None:
    """Return the version that the prefix selects, or ``None`` if the message is never stored with this prefix."""
    if len(data) < INT16_BYTES:
        return None
    prefix = int.from_bytes(data[:INT16_BYTES], signed=True)
    if schema.kind is MessageKind.COORDINATOR_KEY:
        return 0 if prefix == schema.api_key else None

    if schema.name in CONSUMER_MESSAGES:
        version = read_consumer_version(schema, data)
    elif schema.kind is MessageKind.COORDINATOR_VALUE or schema.name in _OTHER_VERSIONED_MESSAGES:
        version = prefix
    else:
        return None
    return version if version in schema.valid_versions else None


def explain_stored_message(schema: MessageSchema, version: int, data: bytes) -> Explanation:
    """Explain a message with its prefix. Trailing bytes are an error, except in the consumer protocol."""
    end, error = find_end(get_outline(schema, version), data, INT16_BYTES)
    if error is None and end != len(data) and schema.name not in CONSUMER_MESSAGES:
        error = build_leftover_error(schema.name, data, end)

    prefix_name = "type" if schema.kind is MessageKind.COORDINATOR_KEY else "version"
    return Explanation(
        subject=f"{schema.name}, version {version}, with the {prefix_name} prefix {int.from_bytes(data[:INT16_BYTES])}",
        data=data,
        rows=build_message_rows(schema, version, data, INT16_BYTES),
        fault=error,
        hidden_from=0 if may_hold_secrets(schema.name) else None,
        message=schema.name,
    )


def match_stored_messages(schemas: SchemaSet, data: bytes) -> Iterator[StoredMessage]:
    """Yield each message of which these bytes are the stored form. A few numbers match many by chance."""
    for schema in schemas.definitions.values():
        if match := _match_schema(schemas, schema, data):
            yield match


def detect_stored_messages(schemas: SchemaSet, data: bytes) -> list[StoredMessage]:
    """Return the best of the matches that chance does not explain."""
    matches = list(_iter_distinctive_matches(schemas, data))
    matches = [match for match in matches if match.is_exact] or matches
    # A subscription with empty user data is also an assignment of a topic without partitions.
    return [match for match in matches if _has_usual_topics(match.message)] or matches


def _iter_distinctive_matches(schemas: SchemaSet, data: bytes) -> Iterator[StoredMessage]:
    """Yield the matches that are consumer protocol messages, or keys with a readable name."""
    # Zeros are an empty assignment, but also a successful response.
    if not any(data):
        return
    # Selecting by name avoids loading every definition.
    names = [name for name in schemas.definitions if name in CONSUMER_MESSAGES or name.endswith("Key")]
    for name in names:
        match = _match_schema(schemas, schemas.schema(name), data)
        if match is not None and (name in CONSUMER_MESSAGES or _has_readable_name(match.message)):
            yield match


def _match_schema(schemas: SchemaSet, schema: MessageSchema, data: bytes) -> StoredMessage | None:
    version = read_stored_version(schema, data)
    if version is None:
        return None
    try:
        message, size = schemas.decode_prefix(schema.name, version, data, INT16_BYTES)
    except DecodeError:
        return None

    is_consumer_message = schema.name in CONSUMER_MESSAGES
    is_later_version = is_consumer_message and version != int.from_bytes(data[:INT16_BYTES])
    is_exact = INT16_BYTES + size == len(data) and not is_later_version
    # Half of all prefixes would pass for a later version, so an inexact match needs more evidence.
    if is_exact or (is_consumer_message and _has_usual_topics(message)):
        return StoredMessage(message, version, is_exact)
    return None


def _has_usual_topics(message: Message) -> bool:
    """Return whether a subscription or an assignment has topics with valid names, and partitions of assigned ones."""
    assigned = getattr(message, "assigned_partitions", [])
    names = getattr(message, "topics", []) or [entry.topic for entry in assigned]
    has_valid_names = bool(names) and all(re.fullmatch(TOPIC_NAME_PATTERN, name) for name in names)
    return has_valid_names and all(entry.partitions for entry in assigned)


def _has_readable_name(key: Message) -> bool:
    values = (getattr(key, field.attribute) for field in key.schema().root.fields)
    text = "".join(value for value in values if isinstance(value, str))
    return bool(text) and text.isprintable() and "\N{REPLACEMENT CHARACTER}" not in text
