"""Knows which fields hold records or messages, and opens them in an explanation."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import NamedTuple
from uuid import UUID

from kafkaproto.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.contents import messages
from kafkaproto.contents.batches import BatchReader, Screen
from kafkaproto.errors import DecodeError, KafkaProtoError
from kafkaproto.explanation.rows import Explanation, Kind, Row, Value, shift_rows
from kafkaproto.explanation.streams import gather_rows, gather_until_error
from kafkaproto.protocol.frames import LENGTH_BYTES, detect_response_version, peek, with_length
from kafkaproto.removed_versions import explain_request, explain_response
from kafkaproto.sets import SchemaSet

_SUBSCRIPTION, _ASSIGNMENT = "ConsumerProtocolSubscription", "ConsumerProtocolAssignment"

_OF_CONSUMERS: Mapping[tuple[str, str], str] = {
    ("ClassicProtocol", "metadata"): _SUBSCRIPTION,
    ("DescribedGroupMember", "member_assignment"): _ASSIGNMENT,
    ("DescribedGroupMember", "member_metadata"): _SUBSCRIPTION,
    ("JoinGroupRequestProtocol", "metadata"): _SUBSCRIPTION,
    ("JoinGroupResponseMember", "metadata"): _SUBSCRIPTION,
    ("MemberMetadata", "assignment"): _ASSIGNMENT,
    ("MemberMetadata", "subscription"): _SUBSCRIPTION,
    ("SyncGroupRequestAssignment", "assignment"): _ASSIGNMENT,
    ("SyncGroupResponse", "assignment"): _ASSIGNMENT,
}
"""The consumer protocol's embedded messages, by struct and field."""

_CONTEXT_FIELDS = frozenset({"name", "protocol_type", "topic", "topic_id"})
"""The fields that say what later ones hold."""


def expand_nested(
    schemas: SchemaSet,
    explanation: Explanation,
    *,
    topics: Mapping[UUID, str] | None = None,
    request: Explanation | None = None,
) -> Explanation:
    """The explanation with what its fields hold: each such row has more rows ``inside``.

    ``topics`` maps known topic ids to names. A response within an Envelope is expanded only if ``request`` is given.
    """
    context = _Context(schemas, {METADATA_TOPIC_ID: METADATA_TOPIC, **(topics or {})}, request)
    return replace(explanation, rows=_open_rows(context, explanation.message, explanation.stream))


def build_batch_reader(
    schemas: SchemaSet, topic: str | None, *, secret: bool, screen: Screen | None = None
) -> BatchReader:
    """A reader that expands the messages in the records of this topic. ``None`` is a topic whose name is unknown."""
    context = _Context(schemas, {}, None)

    def open_record(key: bytes | None, value: bytes | None, is_control: bool) -> messages.RecordRows:
        if is_control:
            return messages.control_record(schemas, key, value)
        in_key, in_value = messages.record(schemas, topic, key, value)
        if not in_value:
            return in_key, ()
        head = next(iter(in_value))
        return in_key, _open_rows(context, head.name, in_value)

    return BatchReader(open_record, secret=secret, screen=screen)


class _Context(NamedTuple):
    schemas: SchemaSet
    topics: Mapping[UUID, str]
    request: Explanation | None


def _open_rows(context: _Context, message: str, rows: Sequence[Row]) -> Sequence[Row]:
    """The rows of this message with what their values hold, and what is in that."""
    return gather_rows(lambda: map(_Opener(context, message).open, rows))


class _Opener:
    """Expands the rows of one message, which must come in order."""

    def __init__(self, context: _Context, message: str) -> None:
        self._context = context
        self._message_name = message
        # A row replaces the last one of its depth, so that these stay small. Those around the current row remain.
        self._fields: dict[tuple[int, str], Row] = {}
        self._structs: dict[int, Row] = {}

    def open(self, row: Row) -> Row:
        """The row with what its value holds, if that is known."""
        if row.kind is Kind.STRUCT:
            self._structs[row.depth] = row
        if row.kind is not Kind.FIELD:
            return row
        if row.name in _CONTEXT_FIELDS:
            self._fields[row.depth, row.name] = row
        data = row.value
        if not isinstance(data, bytes):
            return row
        is_records = row.type.endswith("records")
        if not data:
            return replace(row, hidden=False) if is_records else row
        start = row.offset + row.head
        if not is_records:
            return row.holding(shift_rows(self._message(row, data), start))
        reader = build_batch_reader(self._context.schemas, self._topic(row.path), secret=row.hidden)
        rows, fault = gather_until_error(lambda: (inner.shift(start) for inner in reader.iter_rows(data)))
        return row.holding(rows, "" if fault is None else str(fault))

    def _topic(self, path: str) -> str | None:
        """The name of the topic whose records are at this path, if it is known."""
        topic_id = self._nearest(path, "topic_id")
        name = self._nearest(path, "topic") or self._nearest(path, "name")
        return str(name) if name else self._context.topics.get(topic_id) if isinstance(topic_id, UUID) else None

    def _message(self, row: Row, data: bytes) -> Sequence[Row]:
        around, _, field = row.path.rpartition(".")
        struct = self._find_struct(around)
        try:
            if (struct, field) in _OF_CONSUMERS and self._nearest(row.path, "protocol_type") in (None, "", "consumer"):
                return messages.versioned(self._context.schemas.schema(_OF_CONSUMERS[struct, field]), data)
            if (struct, field) == ("EnvelopeRequest", "request_data"):
                return _without_length(explain_request(self._context.schemas, with_length(data)))
            if (struct, field) == ("EnvelopeRequest", "request_principal"):
                return messages.versioned(self._context.schemas.schema("DefaultPrincipalData"), data)
            if (struct, field) == ("EnvelopeResponse", "response_data") and self._context.request is not None:
                return self._enveloped_answer(with_length(data))
        except KafkaProtoError:
            # Other programs put other things there.
            pass
        return ()

    def _enveloped_answer(self, frame: bytes) -> Sequence[Row]:
        assert self._context.request is not None
        asked = next(row.value for row in self._context.request.stream if row.name == "request_data")
        assert isinstance(asked, bytes)
        key, version = peek(with_length(asked))
        return _without_length(
            explain_response(self._context.schemas, frame, key, detect_response_version(frame, key, version))
        )

    def _find_struct(self, path: str) -> str:
        """The name of the struct at this path, which is around the current row."""
        if not path:
            return self._message_name
        return next((row.type for row in self._structs.values() if row.path == path), "")

    def _nearest(self, path: str, name: str) -> Value:
        """The value of this earlier field in the nearest struct around the path that has one."""
        values = {row.path: row.value for row in self._fields.values()}
        while path:
            path = path.rpartition(".")[0]
            found = values.get(f"{path}.{name}" if path else name)
            if found is not None:
                return found
        return None


def _without_length(frame: Explanation) -> Sequence[Row]:
    """The rows of a frame without a length prefix."""
    if frame.fault is not None:
        raise DecodeError("no frame")
    return gather_rows(lambda: (row.shift(-LENGTH_BYTES) for row in islice(frame.stream, 1, None)))
