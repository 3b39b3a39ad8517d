"""Expands the fields of an explanation that hold record batches or embedded messages.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from itertools import islice
from typing import NamedTuple
from uuid import UUID

from kafkaproto.common.constants import ASSIGNMENT, METADATA_TOPIC, METADATA_TOPIC_ID, SUBSCRIPTION
from kafkaproto.contents import messages
from kafkaproto.contents.batch_errors import find_batch_error
from kafkaproto.contents.batches import BatchReader, Screen
from kafkaproto.errors import DecodeError, KafkaProtoError
from kafkaproto.explanation.frames import explain_newer_response
from kafkaproto.explanation.newer_versions import describe_newer_request
from kafkaproto.explanation.rows import Explanation, Kind, Row, Value, shift_rows
from kafkaproto.explanation.streams import gather_rows, gather_until_error, iter_uncounted
from kafkaproto.explanation.text import describe_fault
from kafkaproto.protocol.frames import LENGTH_BYTES, detect_response_version, peek, with_length
from kafkaproto.removed_versions import explain_request, explain_response
from kafkaproto.sets import SchemaSet

_OF_CONSUMERS: Mapping[tuple[str, str], str] = {
    ("ClassicProtocol", "metadata"): SUBSCRIPTION,
    ("DescribedGroupMember", "member_assignment"): ASSIGNMENT,
    ("DescribedGroupMember", "member_metadata"): SUBSCRIPTION,
    ("JoinGroupRequestProtocol", "metadata"): SUBSCRIPTION,
    ("JoinGroupResponseMember", "metadata"): SUBSCRIPTION,
    ("MemberMetadata", "assignment"): ASSIGNMENT,
    ("MemberMetadata", "subscription"): SUBSCRIPTION,
    ("SyncGroupRequestAssignment", "assignment"): ASSIGNMENT,
    ("SyncGroupResponse", "assignment"): ASSIGNMENT,
}
"""The consumer protocol's embedded messages, by struct and field."""

_CONSUMER_PROTOCOL_TYPE = "consumer"

_Content = tuple[Sequence[Row], str]
"""The rows of an embedded message, and a note on the bytes that they don't cover."""

_NO_CONTENT: _Content = ((), "")

_CONTEXT_FIELDS = frozenset({"name", "protocol_type", "topic", "topic_id"})
"""The fields whose values determine the content of later fields."""


def expand_nested(
    schemas: SchemaSet,
    explanation: Explanation,
    *,
    topics: Mapping[UUID, str] | None = None,
    request: Explanation | None = None,
) -> Explanation:
    """Return the explanation with the content of its byte fields as nested rows, in each field's ``inside``.

    ``topics`` maps known topic ids to names. A response within an Envelope is expanded only if ``request`` is given.

    An invalid record batch becomes the ``fault`` of an otherwise valid message, since its receiver would reject it.
    Other invalid content gets only a note on its row.
    """
    topic_names = {METADATA_TOPIC_ID: METADATA_TOPIC, **(topics or {})}
    context = _Context(schemas, topic_names, request)
    rows = _expand_rows(context, explanation.message, explanation.stream)
    return replace(explanation, rows=rows, fault=explanation.fault or find_batch_error(explanation))


def build_batch_reader(
    schemas: SchemaSet, topic: str | None, *, secret: bool, screen: Screen | None = None
) -> BatchReader:
    """Return a reader that expands the messages in the records of a topic.

    ``topic`` is ``None`` if the topic's name is unknown.
    """
    context = _Context(schemas, topics={}, request=None)

    def open_record(key: bytes | None, value: bytes | None, is_control: bool) -> messages.RecordRows:
        if is_control:
            return messages.control_record(schemas, key, value)
        key_rows, value_rows = messages.record(schemas, topic, key, value)
        if not value_rows:
            return key_rows, ()
        message_row = next(iter(value_rows))
        return key_rows, _expand_rows(context, message_row.name, value_rows)

    return BatchReader(open_record, secret=secret, screen=screen)


class _Context(NamedTuple):
    """The information from outside a message that is needed to expand its fields."""

    schemas: SchemaSet
    topics: Mapping[UUID, str]
    """The names of the known topics, by id."""
    request: Explanation | None
    """The request to which the message responds, if it is known."""


def _expand_rows(context: _Context, message_name: str, rows: Sequence[Row]) -> Sequence[Row]:
    """Return the rows of a message, with the content of their values expanded recursively."""

    def produce_rows() -> Iterator[Row]:
        expander = _RowExpander(context, message_name)
        for row in iter_uncounted(rows):
            # Most rows are numbers, which neither have content nor determine any.
            yield row if type(row.value) is int else expander.expand(row)

    return gather_rows(produce_rows)


class _RowExpander:
    """Expands the rows of one message, which must be passed in order."""

    def __init__(self, context: _Context, message_name: str) -> None:
        self._context = context
        self._message_name = message_name
        # Each row replaces the previous one of its depth. That keeps these dicts small, and they still have the structs
        # that enclose the current row.
        self._context_fields: dict[tuple[int, str], Row] = {}
        self._structs: dict[int, Row] = {}

    def expand(self, row: Row) -> Row:
        """Return the row with the content of its value as nested rows, if the type of that content is known."""
        if row.kind is Kind.STRUCT:
            self._structs[row.depth] = row
        if row.kind is not Kind.FIELD:
            return row
        if row.name in _CONTEXT_FIELDS:
            self._context_fields[row.depth, row.name] = row

        data = row.value
        if not isinstance(data, bytes):
            return row
        is_records = row.type.endswith("records")
        if not data:
            # An empty set of records has no secret to hide.
            return replace(row, hidden=False) if is_records else row

        start = row.offset + row.head
        if not is_records:
            message_rows, note = self._explain_embedded_message(row, data)
            return row.holding(shift_rows(message_rows, start), note)

        reader = build_batch_reader(self._context.schemas, self._find_topic(row.path), secret=row.hidden)

        def iter_batch_rows() -> Iterator[Row]:
            return (batch_row.shift(start) for batch_row in reader.iter_rows(data))

        batch_rows, error = gather_until_error(iter_batch_rows)
        error_text = "" if error is None else str(error)
        return row.holding(batch_rows, error_text)

    def _find_topic(self, path: str) -> str | None:
        """Return the name of the topic whose records are at this path, or ``None`` if it is unknown."""
        name = self._find_context_value(path, "topic") or self._find_context_value(path, "name")
        if name:
            return str(name)
        topic_id = self._find_context_value(path, "topic_id")
        if isinstance(topic_id, UUID):
            return self._context.topics.get(topic_id)
        return None

    def _explain_embedded_message(self, row: Row, data: bytes) -> _Content:
        """Explain the message in a field's bytes, if the field holds one. An invalid message has only a note."""
        schemas = self._context.schemas
        struct_path, _, field_name = row.path.rpartition(".")
        field = (self._find_struct_name(struct_path), field_name)
        try:
            if field in _OF_CONSUMERS:
                return self._explain_member_data(_OF_CONSUMERS[field], row.path, data)
            if field == ("EnvelopeRequest", "request_data"):
                return _strip_length_row(explain_request(schemas, with_length(data)))
            if field == ("EnvelopeRequest", "request_principal"):
                return messages.versioned(schemas.schema("DefaultPrincipalData"), data), ""
            if field == ("EnvelopeResponse", "response_data"):
                return self._explain_enveloped_response(with_length(data))
        except DecodeError as error:
            # The error's offset is omitted, since it does not count from the same byte as those of the rows.
            parts = (f"not a valid {error.message or 'message'}", error.path, error.reason)
            return (), ": ".join(part for part in parts if part)
        except KafkaProtoError as error:
            return (), str(error)
        return _NO_CONTENT

    def _explain_member_data(self, message_name: str, path: str, data: bytes) -> _Content:
        """Explain a member's subscription or assignment, unless its group has another protocol type."""
        schemas = self._context.schemas
        protocol_type = self._find_context_value(path, "protocol_type") or self._implied_protocol_type
        if protocol_type == _CONSUMER_PROTOCOL_TYPE:
            return messages.explain_consumer_message(schemas.schema(message_name), data)
        if not protocol_type:
            # Some messages, such as SyncGroup v4, state no type. Anything but an exact match may be another protocol.
            with suppress(KafkaProtoError):
                return messages.versioned(schemas.schema(message_name), data), ""
        return _NO_CONTENT

    @cached_property
    def _implied_protocol_type(self) -> Value:
        """The protocol type of a message that states none, or ``None`` if it is unknown."""
        if self._message_name == "ConsumerGroupMemberMetadataValue":
            return _CONSUMER_PROTOCOL_TYPE
        return self._find_request_value("protocol_type")

    def _find_request_value(self, field_name: str) -> Value:
        """Return the value of a field of the request, or ``None`` if the request is unknown or lacks the field."""
        request = self._context.request
        if request is None:
            return None
        return next((row.value for row in request.stream if row.name == field_name), None)

    def _explain_enveloped_response(self, frame: bytes) -> _Content:
        """Explain a forwarded response, whose API key and version only the forwarded request has."""
        request_data = self._find_request_value("request_data")
        if not isinstance(request_data, bytes):
            return _NO_CONTENT
        request_frame = with_length(request_data)
        try:
            api_key, request_version = peek(request_frame)
        except DecodeError:
            # This is a defect of the request, which has its own note.
            return _NO_CONTENT
        response_version = detect_response_version(frame, api_key, request_version)
        schemas = self._context.schemas
        newer_reason = describe_newer_request(schemas.definitions, request_frame)
        if newer_reason and response_version == request_version:
            return _strip_length_row(explain_newer_response(frame, newer_reason))
        return _strip_length_row(explain_response(schemas, frame, api_key, response_version))

    def _find_struct_name(self, path: str) -> str:
        """Return the name of the struct at this path, which must enclose the current row."""
        if not path:
            return self._message_name
        return next((row.type for row in self._structs.values() if row.path == path), "")

    def _find_context_value(self, path: str, field_name: str) -> Value:
        """Return the value of an earlier field, from the innermost struct around ``path`` in which it is set."""
        values = {row.path: row.value for row in self._context_fields.values()}
        while path:
            path, _, _ = path.rpartition(".")
            field_path = f"{path}.{field_name}" if path else field_name
            value = values.get(field_path)
            if value is not None:
                return value
        return None


def _strip_length_row(frame: Explanation) -> _Content:
    """Return the rows of a frame without its length prefix. Raises ``DecodeError`` if the frame is invalid."""
    if frame.not_checked:
        return (), describe_fault(frame)
    if frame.fault is not None:
        raise frame.fault
    # The first row is the length prefix.
    rows = gather_rows(lambda: (row.shift(-LENGTH_BYTES) for row in islice(frame.stream, 1, None)))
    # A note keeps the enclosing field hidden.
    has_secret_rest = frame.hidden_from is not None and bool(frame.rest)
    return rows, "trailing bytes may hold a secret" if has_secret_rest else ""
