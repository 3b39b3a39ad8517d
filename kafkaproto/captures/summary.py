"""Summarizes a request or response in one line, without secrets.

The rules are the same for all messages: show the fields that differ from their defaults, and identify an array element
by its naming field. A response with errors shows those. Records are counted, and metadata records are named.
"""

from __future__ import annotations

import re
import uuid
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from kafkaproto.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.errors import DecodeError
from kafkaproto.messages import TopicRecord
from kafkaproto.messages.base import ZERO_UUID, Message, Struct
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.backend import count_records
from kafkaproto.records.batch import COMPRESSION_MASK, HEADER, MAGIC, decode_batch
from kafkaproto.records.entries import read_entries
from kafkaproto.records.errors import BatchCutShortError, BatchError
from kafkaproto.schema.model import ArrayType, FieldSpec, MessageSchema, Primitive, StructType
from kafkaproto.secrets import HIDDEN, hides_alone
from kafkaproto.sets import SchemaSet
from kafkaproto.uuids import uuid_to_text

_MAX_ELEMENTS = 3
"""The number of array elements, and of errors, that are shown."""
_MAX_CHARACTERS = 64
_MAX_TOPICS = 200_000
"""The number of topic names that are remembered."""

_NAMING = re.compile(r"(^|_)(name|id|index|key|topic|partition)$")
_UNIMPORTANT = re.compile(r"_(ms|bytes|version)$|^(cluster_id|endpoint_type)$")
_ERROR_NAMES = {code.value: code.name for code in ErrorCode}
_METADATA_RECORD = re.compile(rb"(?:[\x80-\xff]{0,9}[\0-\x7f]){4}\x01[\x80-\xff]{0,4}[\0-\x7f]\x01")
"""The start of a record with a null key, whose value starts with the metadata frame version."""

_uuid_text = lru_cache(maxsize=4096)(uuid_to_text)

_Format = Callable[[Any], str]


_Field = tuple[str, tuple[object, ...], _Format]
"""A field's attribute, the values that are not worth showing, and the function that formats the others.

It is a plain tuple, which unpacks several times as fast as a named one."""


@dataclass(frozen=True, slots=True)
class _ErrorSearch:
    """Where a struct has an error code or a topic's name and id, and the fields with structs that may have more."""

    has_code: bool
    names_topic: bool
    name: _Format
    children: list[tuple[str, _ErrorSearch]]


class Summarizer:
    """Summarizes messages, and learns topic names from them for later messages that have only topic ids."""

    def __init__(self, schemas: SchemaSet) -> None:
        self._schemas = schemas
        self.topics = {METADATA_TOPIC_ID: METADATA_TOPIC}
        self._fields: dict[type[Message], tuple[list[_Field], list[_Field]]] = {}
        self._searches: dict[type[Message], _ErrorSearch] = {}

    def digest(self, message: Message) -> str:
        """The informative fields of a message, most important first."""
        for fields in self._fields.get(type(message)) or self._plan_message(type(message)):
            shown = []
            for attribute, omitted, show in fields:
                if (value := getattr(message, attribute)) not in omitted:
                    shown.append(f"{attribute} {show(value)}")
            if shown:
                return ", ".join(shown)
        return ""

    def outcome(self, answer: Message) -> str:
        """The errors in a response, each with its subject, or else the digest."""
        search = self._searches.get(type(answer))
        if search is None:
            search = self._searches[type(answer)] = self._plan_search(answer.schema(), answer.NAME)
        errors = self._find_errors(search, answer)
        if not errors:
            return self.digest(answer) or "done"
        more = ", …" if len(errors) > _MAX_ELEMENTS else ""
        return ", ".join(errors[:_MAX_ELEMENTS]) + more

    def _find_errors(self, search: _ErrorSearch, value: Any) -> list[str]:
        if search.names_topic and value.name:
            self._learn_topic(value.topic_id, value.name)
        errors = []
        if search.has_code and value.error_code:
            errors.append(_ERROR_NAMES.get(value.error_code, f"error {value.error_code}"))
        for attribute, inner in search.children:
            held = getattr(value, attribute) or ()
            is_leaf = not (inner.children or inner.names_topic)
            elements: Any = (held,) if isinstance(held, Struct) else held
            for element in elements:
                if is_leaf and not element.error_code:
                    continue
                found = self._find_errors(inner, element)
                if found and len(errors) <= _MAX_ELEMENTS:
                    errors += [f"{inner.name(element)} {error}" for error in found]
        return errors

    def _learn_topic(self, topic_id: uuid.UUID, name: str) -> None:
        if len(self.topics) >= _MAX_TOPICS:
            self.topics = {METADATA_TOPIC_ID: METADATA_TOPIC}
        if topic_id.int:
            self.topics[topic_id] = name

    # Each definition is interpreted once, into the functions that format its messages.

    def _plan_search(self, schema: MessageSchema, name: str) -> _ErrorSearch:
        fields = {field.attribute: schema.struct_of(field) for field in schema.struct(name).fields}
        inner = {attribute: self._plan_search(schema, spec.name) for attribute, spec in fields.items() if spec}
        children = [(key, plan) for key, plan in inner.items() if plan.has_code or plan.names_topic or plan.children]
        names_topic = "topic_id" in fields and "name" in fields
        return _ErrorSearch("error_code" in fields, names_topic, self._plan_name(schema, name), children)

    def _plan_message(self, kind: type[Message]) -> tuple[list[_Field], list[_Field]]:
        """The important fields, and the others, which are shown only if none of those is set."""
        schema, default = kind.schema(), kind()
        others = [field for field in schema.root.fields if _UNIMPORTANT.search(field.attribute)]
        important = [field for field in schema.root.fields if field not in others]
        important.sort(key=lambda field: not (_is_struct_array(field) or _NAMING.search(field.attribute)))

        def plan(fields: list[FieldSpec]) -> list[_Field]:
            return [self._plan_field(schema, kind.NAME, field, getattr(default, field.attribute)) for field in fields]

        return self._fields.setdefault(kind, (plan(important), plan(others)))

    def _plan_field(self, schema: MessageSchema, owner: str, field: FieldSpec, *omitted: object) -> _Field:
        attribute, is_array = field.attribute, isinstance(field.type, ArrayType)
        show = self._plan_value(schema, field.type.element if isinstance(field.type, ArrayType) else field.type)

        def format_array(values: list[object]) -> str:
            if len(values) == 1:
                return show(values[0]) or "none"
            text = ", ".join(map(show, values[:_MAX_ELEMENTS]))
            return f"{text} and {len(values) - _MAX_ELEMENTS} more" if len(values) > _MAX_ELEMENTS else text

        if field.type is not Primitive.RECORDS and hides_alone(owner, attribute, lambda _: None):
            return attribute, (*omitted, None, ""), lambda _: HIDDEN
        if is_array:
            return attribute, (None, [], ()), format_array
        return attribute, (ZERO_UUID,) if field.type is Primitive.UUID else (*omitted, None, ""), show

    def _plan_value(self, schema: MessageSchema, kind: Primitive | StructType) -> _Format:
        if isinstance(kind, StructType):
            return self._plan_struct(schema, kind.name)
        formats: dict[Primitive, _Format] = {
            Primitive.UUID: lambda value: self.topics.get(value) or _uuid_text(value),
            Primitive.BYTES: lambda value: f"{len(value)} bytes",
            Primitive.BOOL: lambda value: "true" if value else "false",
            Primitive.STRING: lambda text: text if len(text) <= _MAX_CHARACTERS else f"{text[:_MAX_CHARACTERS]}…",
            Primitive.RECORDS: self._count_records,
        }
        return formats.get(kind, str)

    def _plan_struct(self, schema: MessageSchema, name: str) -> _Format:
        """A struct shows its name, its first positive offset, and its nested arrays and records."""
        fields, name_of = schema.struct(name).fields, self._plan_name(schema, name)
        offsets = [f.attribute for f in fields if f.attribute.endswith("offset") and f.type is Primitive.INT64]
        containers = [field for field in fields if _is_struct_array(field) or field.type is Primitive.RECORDS]
        nested = [self._plan_field(schema, name, field) for field in containers]

        def format_struct(value: Struct) -> str:
            details = ""
            for attribute in offsets:
                if (offset := getattr(value, attribute)) > 0:
                    details = f"{attribute} {offset}"
                    break
            for attribute, _, show in nested:
                if (held := getattr(value, attribute)) and (text := show(held)) != "none":
                    details = f"{details}, {text}" if details else text
            return f"{name_of(value)} ({details})" if details else name_of(value)

        return format_struct if offsets or nested else name_of

    def _plan_name(self, schema: MessageSchema, name: str) -> _Format:
        """An element is identified by its map key, by a field that sounds like a name, or by any other scalar."""
        fields = schema.struct(name).fields
        scalars = [field for field in fields if isinstance(field.type, Primitive) and "error" not in field.attribute]
        scalars.sort(key=lambda field: 0 if field.map_key else 1 if _NAMING.search(field.attribute) else 2)
        candidates = [self._plan_field(schema, name, field) for field in scalars]

        def format_name(value: Struct) -> str:
            for attribute, omitted, show in candidates:
                if (held := getattr(value, attribute)) not in omitted:
                    return show(held)
            return ""

        return format_name

    def _count_records(self, data: bytes) -> str:
        names: list[str] = []
        records = position = 0
        may_be_metadata = _METADATA_RECORD.match(data, HEADER.size) is not None
        if not may_be_metadata:
            records, position = count_records(data, 0)
            if position == len(data) and records:
                return "1 record" if records == 1 else f"{records} records"
        try:
            while position < len(data):
                if not may_be_metadata:
                    count, position = count_records(data, position)
                    records += count
                    if position == len(data):
                        break
                batch = decode_batch(data, position, verify=False, legacy=True)
                position += batch.size
                if batch.magic != MAGIC:
                    records += sum(1 for _ in batch)
                    continue
                try:
                    # Metadata records are never compressed.
                    entries = [] if batch.attributes & COMPRESSION_MASK else list(read_entries(batch, self._schemas))
                except DecodeError:
                    entries = []
                records += batch.count - len(entries)
                may_be_metadata = bool(entries) and not batch.is_transactional
                for entry in entries:
                    names.append("control record" if entry.message is None else entry.message.NAME)
                    if isinstance(entry.message, TopicRecord):
                        self._learn_topic(entry.message.topic_id, entry.message.name)
        except BatchError as error:
            # A broker ends a Fetch response at its size limit, even within a batch.
            names.append("partial batch" if isinstance(error, BatchCutShortError) else "broken batch")
        counts = [f"{records} record{'s' * (records != 1)}"] if records else []
        if names:
            counts += [f"{count} {name}" for name, count in Counter(names).items()]
        return ", ".join(counts) or "none"


def _is_struct_array(field: FieldSpec) -> bool:
    return isinstance(field.type, ArrayType) and isinstance(field.type.element, StructType)
