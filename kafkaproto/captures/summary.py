"""Summarizes a request or response in one line, without secrets.

The rules are the same for all messages: show the fields that differ from their defaults, and identify an array element
by its naming field. A response with errors shows only the errors. Records are counted, and metadata records are named.

For speed, each message definition is interpreted only once: the ``_plan_*`` methods turn it into the functions that
format its messages.
"""

from __future__ import annotations

import re
import uuid
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from kafkaproto.common.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.errors import DecodeError
from kafkaproto.messages import TopicRecord
from kafkaproto.messages.base import ZERO_UUID, Message, Struct
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.backend import count_records
from kafkaproto.records.batch import COMPRESSION_MASK, HEADER, MAGIC, RecordBatch, decode_batch
from kafkaproto.records.entries import read_entries
from kafkaproto.records.errors import BatchCutShortError, BatchError
from kafkaproto.schema.model import ArrayType, FieldSpec, MessageSchema, Primitive, StructType
from kafkaproto.schema.secrets import HIDDEN, hides_alone
from kafkaproto.sets import SchemaSet

_MAX_ELEMENTS = 3
"""The number of array elements, and of errors, that are shown."""
_MAX_CHARACTERS = 64
"""The number of characters of a string that are shown."""
_MAX_TOPICS = 200_000
"""The number of topic names that are remembered. At this limit they are all forgotten, which bounds the memory."""
_EMPTY_TEXT = "none"
"""The text of an array or records field with nothing to show. A nested struct omits such a field."""

_NAMING_FIELD = re.compile(r"(^|_)(name|id|index|key|topic|partition)$")
"""An attribute that identifies its struct, such as ``name`` or ``partition_index``."""
_MINOR_FIELD = re.compile(r"_(ms|bytes|version)$|^(cluster_id|endpoint_type)$")
"""An attribute that is shown only if no other is set, such as ``timeout_ms``."""
_MEANINGFUL_ZERO_FIELD = re.compile(
    r"acks|election_type|(broker|controller|generation|producer|voter)_id|(member|producer|share_session)_epoch"
)
"""An attribute whose 0 is a choice or an identity. It is the default only because the definition names none."""
_ERROR_NAMES = {code.value: code.name for code in ErrorCode}

_METADATA_RECORD_START = re.compile(
    rb"(?:[\x80-\xff]{0,9}[\0-\x7f]){4}"  # length, attributes, timestamp delta and offset delta, as varints
    rb"\x01"  # a null key
    rb"[\x80-\xff]{0,4}[\0-\x7f]"  # the length of the value
    rb"\x01"  # the metadata frame version
)

_format_uuid = lru_cache(maxsize=4096)(uuid_to_text)

_Formatter = Callable[[Any], str]

_FieldPlan = tuple[str, tuple[object, ...], _Formatter]
"""A field's attribute, the values that are omitted, and the function that formats all other values.

It is a plain tuple, which unpacks several times as fast as a named one.
"""


@dataclass(frozen=True, slots=True)
class _ErrorSearch:
    """The plan for finding the error codes and topic names in one type of struct."""

    has_error_code: bool
    names_topic: bool
    """Whether the struct has both a topic's name and its id."""
    format_name: _Formatter
    children: list[tuple[str, _ErrorSearch]]
    """The attributes with nested structs that are worth searching, each with its plan."""


class Summarizer:
    """Summarizes messages, and learns topic names from them for later messages that have only topic ids."""

    def __init__(self, schemas: SchemaSet) -> None:
        self._schemas = schemas
        self.topics = {METADATA_TOPIC_ID: METADATA_TOPIC}
        """The known topic names, by topic id."""
        self._message_plans: dict[type[Message], tuple[list[_FieldPlan], list[_FieldPlan]]] = {}
        self._error_searches: dict[type[Message], _ErrorSearch] = {}

    def digest(self, message: Message) -> str:
        """Return the informative fields of a message as one line, most important first."""
        message_class = type(message)
        field_groups = self._message_plans.get(message_class)
        if field_groups is None:
            field_groups = self._plan_message(message_class)
            self._message_plans[message_class] = field_groups

        for field_plans in field_groups:
            texts = []
            for attribute, omitted, format_value in field_plans:
                value = getattr(message, attribute)
                if value not in omitted:
                    texts.append(f"{attribute} {format_value(value)}")
            if texts:
                return ", ".join(texts)
        return ""

    def outcome(self, response: Message) -> str:
        """Return the errors in a response, each with its subject, or the `digest` of a response without errors."""
        response_class = type(response)
        search = self._error_searches.get(response_class)
        if search is None:
            search = self._plan_error_search(response.schema(), response.NAME)
            self._error_searches[response_class] = search

        errors = self._find_errors_and_learn_topics(search, response)
        if not errors:
            return self.digest(response) or "done"
        text = ", ".join(errors[:_MAX_ELEMENTS])
        if len(errors) > _MAX_ELEMENTS:
            text += ", …"
        return text

    def _find_errors_and_learn_topics(self, search: _ErrorSearch, struct: Any) -> list[str]:
        """Return the errors in a struct and in its nested structs, and learn the topic names on the way."""
        if search.names_topic and struct.name:
            self._learn_topic(struct.topic_id, struct.name)

        errors = []
        if search.has_error_code and struct.error_code:
            errors.append(_ERROR_NAMES.get(struct.error_code, f"error {struct.error_code}"))

        for attribute, child_search in search.children:
            value = getattr(struct, attribute) or ()
            elements: Any = (value,) if isinstance(value, Struct) else value
            has_only_error_code = not (child_search.children or child_search.names_topic)
            for element in elements:
                # Such an element has nothing to report or learn, so save the recursive call.
                if has_only_error_code and not element.error_code:
                    continue
                element_errors = self._find_errors_and_learn_topics(child_search, element)
                # One error more than is shown is enough for `outcome` to add an ellipsis.
                if element_errors and len(errors) <= _MAX_ELEMENTS:
                    name = child_search.format_name(element)
                    errors += [f"{name} {error}" for error in element_errors]
        return errors

    def _learn_topic(self, topic_id: uuid.UUID, name: str) -> None:
        if len(self.topics) >= _MAX_TOPICS:
            self.topics = {METADATA_TOPIC_ID: METADATA_TOPIC}
        # The zero UUID means that the message has no topic id.
        if topic_id.int:
            self.topics[topic_id] = name

    def _plan_error_search(self, schema: MessageSchema, struct_name: str) -> _ErrorSearch:
        fields = schema.struct(struct_name).fields
        children = []
        for field in fields:
            nested_struct = schema.struct_of(field)
            if nested_struct is None:
                continue
            search = self._plan_error_search(schema, nested_struct.name)
            if search.has_error_code or search.names_topic or search.children:
                children.append((field.attribute, search))

        attributes = {field.attribute for field in fields}
        return _ErrorSearch(
            has_error_code="error_code" in attributes,
            names_topic="topic_id" in attributes and "name" in attributes,
            format_name=self._plan_name(schema, struct_name),
            children=children,
        )

    def _plan_message(self, message_class: type[Message]) -> tuple[list[_FieldPlan], list[_FieldPlan]]:
        """Return the plans of the important fields, and of the minor fields that are shown if none of those is set."""
        schema = message_class.schema()
        default_message = message_class()
        leading_plans = []
        regular_plans = []
        minor_plans = []
        for field in schema.root.fields:
            default = getattr(default_message, field.attribute)
            if default == 0 and _MEANINGFUL_ZERO_FIELD.fullmatch(field.attribute):
                default = None
            plan = self._plan_field(schema, message_class.NAME, field, default=default)
            if _MINOR_FIELD.search(field.attribute):
                minor_plans.append(plan)
            elif _is_struct_array(field) or _NAMING_FIELD.search(field.attribute):
                leading_plans.append(plan)
            else:
                regular_plans.append(plan)
        return leading_plans + regular_plans, minor_plans

    def _plan_field(
        self, schema: MessageSchema, struct_name: str, field: FieldSpec, *, default: object = None
    ) -> _FieldPlan:
        """Return the plan for one field. A scalar is omitted if it is null, an empty string or the ``default``."""
        attribute = field.attribute
        omitted = (default, None, "")
        # Without the values of its sibling fields, a field that may be secret is always hidden. Records are exempt,
        # because they are only counted.
        if field.type is not Primitive.RECORDS and hides_alone(struct_name, attribute, find=lambda _: None):
            return attribute, omitted, lambda _: HIDDEN

        if isinstance(field.type, ArrayType):
            format_element = self._plan_value(schema, field.type.element)
            return attribute, (None, [], ()), _plan_array(format_element)

        format_value = self._plan_value(schema, field.type)
        if field.type is Primitive.UUID:
            return attribute, (ZERO_UUID,), format_value
        return attribute, omitted, format_value

    def _plan_value(self, schema: MessageSchema, value_type: Primitive | StructType) -> _Formatter:
        if isinstance(value_type, StructType):
            return self._plan_struct(schema, value_type.name)
        formatters: dict[Primitive, _Formatter] = {
            Primitive.UUID: self._format_topic_id,
            Primitive.BYTES: _format_bytes,
            Primitive.BOOL: _format_bool,
            Primitive.STRING: _format_string,
            Primitive.RECORDS: self._format_records,
        }
        return formatters.get(value_type, str)

    def _plan_struct(self, schema: MessageSchema, struct_name: str) -> _Formatter:
        """Return a formatter that shows a struct's name, first positive offset, and nested arrays and records."""
        fields = schema.struct(struct_name).fields
        format_name = self._plan_name(schema, struct_name)
        offset_attributes = [field.attribute for field in fields if _is_offset(field)]
        containers = [field for field in fields if _is_struct_array(field) or field.type is Primitive.RECORDS]
        container_plans = [self._plan_field(schema, struct_name, field) for field in containers]
        if not offset_attributes and not container_plans:
            return format_name

        def format_struct(struct: Struct) -> str:
            details = ""
            for attribute in offset_attributes:
                offset = getattr(struct, attribute)
                if offset > 0:
                    details = f"{attribute} {offset}"
                    break

            for attribute, _, format_container in container_plans:
                container = getattr(struct, attribute)
                text = format_container(container) if container else _EMPTY_TEXT
                if text != _EMPTY_TEXT:
                    details = f"{details}, {text}" if details else text

            if details:
                return f"{format_name(struct)} ({details})"
            return format_name(struct)

        return format_struct

    def _plan_name(self, schema: MessageSchema, struct_name: str) -> _Formatter:
        """Return a formatter that identifies a struct by the best of its scalar fields that has a value."""
        fields = schema.struct(struct_name).fields
        scalars = [field for field in fields if isinstance(field.type, Primitive) and "error" not in field.attribute]
        scalars.sort(key=_rank_as_name)
        candidates = [self._plan_field(schema, struct_name, field) for field in scalars]

        def format_name(struct: Struct) -> str:
            for attribute, omitted, format_value in candidates:
                value = getattr(struct, attribute)
                if value not in omitted:
                    return format_value(value)
            return ""

        return format_name

    def _format_topic_id(self, value: uuid.UUID) -> str:
        """Return the topic's name if the UUID is the id of a known topic, and otherwise the UUID's text."""
        return self.topics.get(value) or _format_uuid(value)

    def _format_records(self, data: bytes) -> str:
        """Return the number of ordinary records, and of each type of metadata record, in the batches."""
        record_count = 0
        position = 0
        may_be_metadata = _METADATA_RECORD_START.match(data, HEADER.size) is not None
        if not may_be_metadata:
            # Ordinary batches are counted by their headers alone, which is much faster than decoding them.
            record_count, position = count_records(data, position)

        names: list[str] = []
        if position < len(data):
            remaining_count, names = self._read_batches(data, position, may_be_metadata=may_be_metadata)
            record_count += remaining_count

        text = "1 record" if record_count == 1 else f"{record_count} records"
        if not names:
            return text if record_count else _EMPTY_TEXT
        texts = [f"{count} {name}" for name, count in Counter(names).items()]
        if record_count:
            texts.insert(0, text)
        return ", ".join(texts)

    def _read_batches(self, data: bytes, position: int, *, may_be_metadata: bool) -> tuple[int, list[str]]:
        """Return the number of ordinary records from ``position`` on, and a name for each other record or bad batch.

        Batches are decoded while they ``may_be_metadata``. Otherwise they are counted by their headers where possible.
        """
        record_count = 0
        names: list[str] = []
        try:
            while position < len(data):
                if not may_be_metadata:
                    count, position = count_records(data, position)
                    record_count += count
                    if position == len(data):
                        break

                batch = decode_batch(data, position, verify=False, legacy=True)
                position += batch.size
                if batch.magic != MAGIC:
                    # The legacy message formats have no record count in their headers.
                    record_count += sum(1 for _ in batch)
                    continue

                batch_names = self._name_metadata_records(batch)
                names += batch_names
                record_count += batch.count - len(batch_names)
                # A transaction marker has a name too, but belongs to an ordinary topic.
                may_be_metadata = bool(batch_names) and not batch.is_transactional
        except BatchCutShortError:
            # A broker ends a Fetch response at its size limit, even within a batch.
            names.append("partial batch")
        except BatchError:
            names.append("broken batch")
        return record_count, names

    def _name_metadata_records(self, batch: RecordBatch) -> list[str]:
        """Return the names of a batch's metadata and control records, or an empty list for ordinary records."""
        # Metadata records are never compressed.
        if batch.attributes & COMPRESSION_MASK:
            return []
        try:
            entries = list(read_entries(batch, self._schemas))
        except DecodeError:
            return []

        names = []
        for entry in entries:
            if entry.message is None:
                names.append("control record")
                continue
            names.append(entry.message.NAME)
            if isinstance(entry.message, TopicRecord):
                self._learn_topic(entry.message.topic_id, entry.message.name)
        return names


def _plan_array(format_element: _Formatter) -> _Formatter:
    def format_array(elements: list[object]) -> str:
        if len(elements) == 1:
            return format_element(elements[0]) or _EMPTY_TEXT
        text = ", ".join(map(format_element, elements[:_MAX_ELEMENTS]))
        if len(elements) > _MAX_ELEMENTS:
            text += f" and {len(elements) - _MAX_ELEMENTS} more"
        return text

    return format_array


def _format_bytes(data: bytes) -> str:
    return f"{len(data)} bytes"


def _format_bool(value: bool) -> str:
    return "true" if value else "false"


def _format_string(text: str) -> str:
    if len(text) <= _MAX_CHARACTERS:
        return text
    return f"{text[:_MAX_CHARACTERS]}…"


def _rank_as_name(field: FieldSpec) -> int:
    """Return a sort key that puts map keys first, then the fields that sound like names, then all other fields."""
    if field.map_key:
        return 0
    if _NAMING_FIELD.search(field.attribute):
        return 1
    return 2


def _is_offset(field: FieldSpec) -> bool:
    return field.attribute.endswith("offset") and field.type is Primitive.INT64


def _is_struct_array(field: FieldSpec) -> bool:
    return isinstance(field.type, ArrayType) and isinstance(field.type.element, StructType)
