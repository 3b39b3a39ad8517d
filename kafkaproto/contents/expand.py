"""Knows which fields hold records or messages, and opens them in an explanation."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import NamedTuple
from uuid import UUID

from kafkaproto.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.contents import messages
from kafkaproto.contents.batches import BatchReader
from kafkaproto.errors import DecodeError, KafkaProtoError
from kafkaproto.explanation.rows import Explanation, Kind, Row, Rows, Value, shift_rows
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
    return replace(explanation, rows=_open_rows(context, explanation.message, explanation.rows))


class _Context(NamedTuple):
    schemas: SchemaSet
    topics: Mapping[UUID, str]
    request: Explanation | None


def _open_rows(context: _Context, message: str, rows: Rows) -> Rows:
    """The rows of this message with what their values hold, and what is in that."""
    return tuple(map(_Opener(context, message, rows).opened, rows))


class _Opener:
    def __init__(self, context: _Context, message: str, rows: Rows) -> None:
        self._context = context
        self._values: dict[str, Value] = {row.path: row.value for row in rows if row.kind is Kind.FIELD}
        self._structs = {"": message, **{row.path: row.type for row in rows if row.kind is Kind.STRUCT}}

    def opened(self, row: Row) -> Row:
        """The row with what its value holds, if that is known."""
        if row.kind is not Kind.FIELD or not isinstance(row.value, bytes):
            return row
        is_records = row.type.endswith("records")
        if not row.value:
            return replace(row, hidden=False) if is_records else row
        if is_records:
            rows, fault = self._records(row, row.value)
        else:
            rows, fault = self._message(row, row.value), ""
        return row.holding(shift_rows(rows, row.offset + row.head), fault) if rows or fault else row

    def _records(self, row: Row, data: bytes) -> tuple[Rows, str]:
        topic = self._topic(row.path)

        def open_record(key: bytes | None, value: bytes | None, is_control: bool) -> tuple[Rows, Rows]:
            if is_control:
                return messages.control_record(self._context.schemas, key, value)
            in_key, in_value = messages.record(self._context.schemas, topic, key, value)
            return in_key, _open_rows(self._context, in_value[0].name, in_value) if in_value else ()

        reader = BatchReader(open_record, secret=row.hidden)
        reader.read(data)
        return tuple(reader.rows), reader.fault

    def _topic(self, path: str) -> str | None:
        """The name of the topic whose records are at this path, if it is known."""
        topic_id = self._nearest(path, "topic_id")
        name = self._nearest(path, "topic") or self._nearest(path, "name")
        return str(name) if name else self._context.topics.get(topic_id) if isinstance(topic_id, UUID) else None

    def _message(self, row: Row, data: bytes) -> Rows:
        around, _, field = row.path.rpartition(".")
        struct = self._structs.get(around, "")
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

    def _enveloped_answer(self, frame: bytes) -> Rows:
        assert self._context.request is not None
        asked = next(row.value for row in self._context.request.rows if row.name == "request_data")
        assert isinstance(asked, bytes)
        key, version = peek(with_length(asked))
        return _without_length(
            explain_response(self._context.schemas, frame, key, detect_response_version(frame, key, version))
        )

    def _nearest(self, path: str, name: str) -> Value:
        """The value of this field in the nearest struct around the path that has one."""
        while path:
            path = path.rpartition(".")[0]
            found = self._values.get(f"{path}.{name}" if path else name)
            if found is not None:
                return found
        return None


def _without_length(frame: Explanation) -> Rows:
    """The rows of a frame without a length prefix."""
    if frame.fault is not None:
        raise DecodeError("no frame")
    return shift_rows(frame.rows[1:], -LENGTH_BYTES)
