"""Reads a message with the constructs of the reference codec, and produces a row for each value as it is read.

This defines the rows. `kafkaproto.explanation.reading` produces the same rows faster, and tests compare the two.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from enum import IntEnum
from itertools import repeat
from typing import Any

from kafkaproto.backends.reference.primitives import Fault, Input, Sized, attribute_path, parse_at
from kafkaproto.backends.reference.tag_section import Tag, TagHistory
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.outlines import Outline, build_outline
from kafkaproto.explanation.rows import Kind, Row, Value, make_row
from kafkaproto.layout import nodes
from kafkaproto.layout.varints import write_varint
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.schema.secrets import may_hold_secrets


def _map_numbers_to_names(enum: type[IntEnum]) -> Mapping[Value, str]:
    return {int(member): member.name for member in enum}


MEANINGS: Mapping[str, type[IntEnum]] = {"error_code": ErrorCode, "api_key": ApiKey, "request_api_key": ApiKey}
"""The fields whose numbers have names, each with its enum."""

NAMES_BY_FIELD = {field: _map_numbers_to_names(enum) for field, enum in MEANINGS.items()}
TAG_COUNT_NAME = "tagged fields"
TAG_COUNT_TYPE = "unsigned varint"

_CONTROL_CHARACTER = re.compile(r"[\x00-\x1f\x7f]")
_name_element = "[{}]".format
_FIRST_NAMES = tuple(map(_name_element, range(100)))
_UINT32_MASK = 0xFFFF_FFFF
_PRESENT_MARKER = b"\x01"
"""The byte that Kafka writes before a nullable struct that is not null."""
_NO_HEAD = 0
"""The `Row.head` of a row whose value has no length before it."""


def trace(
    layout: nodes.Layout, data: bytes, offset: int = 0, part: str = "", *, secrets: bool = False
) -> tuple[list[Row], DecodeError | None]:
    """Return all rows of the message at ``offset``, and the error at which they end, if any.

    The arguments are those of `kafkaproto.explanation.reading.iter_rows`.
    """
    outline = build_outline(layout)
    rows = list(Tracer(outline, data, offset, secrets=secrets).read_message(part, depth=0))
    try:
        outline.construct.parse_stream(Input(data, offset, keeps_elements=False))
    except Fault as failure:
        return rows, convert_fault(failure, outline, part)
    return rows, None


def convert_fault(failure: Fault, outline: Outline, part: str) -> DecodeError:
    """Return the error that decoding raises for a fault in this part of a frame."""
    location = (attribute_path(failure.fault_path), failure.offset)
    error = DecodeError(failure.reason, location, message=outline.message)
    return error.within(part) if part else error


class Tracer(Input):
    """An input stream that turns the values which constructs read from it into rows.

    Its generators read only as far as they are iterated, and raise ``Fault`` for invalid bytes.
    """

    def __init__(self, outline: Outline, data: bytes, offset: int, *, secrets: bool) -> None:
        super().__init__(data, offset, keeps_elements=False)
        self._data = data
        self._root = outline
        self._may_hold_secrets = secrets or may_hold_secrets(outline.message)
        self._last_value: Value = None
        self._last_head = _NO_HEAD
        self._remarks: list[str] = []
        self._scopes: list[dict[str, Value]] = []
        """The field values of each struct being read, outermost first. They decide which later fields are secret."""

    def observe_value(self, construct: object, path: str, start: int, value: Any, head: int = 0) -> None:
        """Remember the value that a construct has read, and the size of its length."""
        self._last_value = value
        self._last_head = head

    def remark(self, start: int, text: str) -> None:
        """Remember a construct's remark on an unusual value."""
        self._remarks.append(text)

    def read_message(self, part: str, depth: int) -> Iterator[Row]:
        """Yield the rows of the message. They end silently at an error, which the caller finds separately."""
        with suppress(Fault):
            if part:
                yield from self.read_value(self._root, path=part, name=part, depth=depth)
            else:
                yield from self.read_members(self._root, path="", depth=depth)

    def read_values(self, outlines: Iterable[tuple[str, Outline]], prefix: str, depth: int) -> Iterator[Row]:
        """Yield the rows of consecutive fields or elements, whose paths are ``prefix`` and their names."""
        for name, outline in outlines:
            yield from self.read_value(outline, prefix + name, name, depth)

    def read_value(self, outline: Outline, path: str, name: str, depth: int) -> Iterator[Row]:
        """Yield the rows of one value of any type."""
        if outline.element is not None:
            return self._read_array(outline, outline.element, path, name, depth)
        if isinstance(outline.node, nodes.Struct):
            return self._read_struct(outline, path, name, depth)
        if isinstance(outline.node, nodes.NullableStruct):
            return self._read_nullable_struct(outline, path, name, depth)
        row = self._read_field(outline, path, name, depth)
        return iter((row,))

    def read_members(self, outline: Outline, path: str, depth: int) -> Iterator[Row]:
        """Yield the rows of a struct's fields and of its tag section."""
        prefix = f"{path}." if path else ""
        self._scopes.append({})
        yield from self.read_values(outline.fields.items(), prefix, depth)
        if outline.tag_section is not None:
            yield from self._read_tag_section(outline, path, depth)
        self._scopes.pop()

    def _read_struct(self, outline: Outline, path: str, name: str, depth: int) -> Iterator[Row]:
        members = self.read_members(outline, path, depth + 1)
        first_member = next(members, None)
        # A struct has no bytes of its own, so it is shown only if one of its members is.
        if first_member is not None:
            yield make_row(first_member.offset, b"", _NO_HEAD, path, name, depth, Kind.STRUCT, outline.type, None)
            yield first_member
            yield from members

    def _read_nullable_struct(self, outline: Outline, path: str, name: str, depth: int) -> Iterator[Row]:
        start = self.tell()
        is_present = outline.construct.read_marker(self, path)
        raw = self._data[start : self.tell()]
        # How null is written depends on the construct.
        canonical = _PRESENT_MARKER if is_present else outline.construct.build(None)
        note = _describe_encoding(raw, canonical)
        yield make_row(start, raw, _NO_HEAD, path, name, depth, Kind.MARKER, outline.type, is_present, note)

        if is_present:
            yield from self.read_members(outline, path, depth + 1)

    def _read_array(self, outline: Outline, element: Outline, path: str, name: str, depth: int) -> Iterator[Row]:
        start = self.tell()
        count = outline.construct.read_count(self, path)
        raw = self._data[start : self.tell()]
        note = _describe_encoding(raw, canonical=outline.construct.length.encode(count))
        yield make_row(start, raw, _NO_HEAD, path, name, depth, Kind.COUNT, outline.type, count, note)

        yield from self.read_values(name_elements(element, count or 0), path, depth + 1)

    def _read_field(self, outline: Outline, path: str, name: str, depth: int) -> Row:
        start = self.tell()
        construct = outline.construct
        # The construct reports the value to ``observe_value``.
        parse_at(construct, self, path)
        value = self._last_value
        head = self._last_head
        raw = self._data[start : self.tell()]

        if isinstance(construct, Sized):
            note = _describe_sized_encoding(construct, raw, head, value)
        elif isinstance(value, bool | float):
            # Only these have several encodings: any byte but 0 is true, and there are many NaNs.
            note = _describe_encoding(raw, canonical=construct.build(value))
        elif name in NAMES_BY_FIELD:
            note = NAMES_BY_FIELD[name].get(value, "")
        else:
            note = ""

        hidden = self._may_hold_secrets and self._check_secret(outline, name, value)
        return make_row(start, raw, head, path, name, depth, Kind.FIELD, outline.type, value, note, hidden)

    def _read_tag_section(self, outline: Outline, path: str, depth: int) -> Iterator[Row]:
        start = self.tell()
        count = outline.tag_section.read_count(self, path)
        raw = self._data[start : self.tell()]
        note = _describe_encoding(raw, canonical=write_varint(count))
        yield make_row(start, raw, _NO_HEAD, path, TAG_COUNT_NAME, depth, Kind.TAG_COUNT, TAG_COUNT_TYPE, count, note)

        history = TagHistory()
        for _ in range(count):
            yield from self._read_tagged_field(outline, history, path, depth)

    def _read_tagged_field(self, outline: Outline, history: TagHistory, path: str, depth: int) -> Iterator[Row]:
        start = self.tell()
        self._remarks = []
        tag = outline.tag_section.read_tag(self, history, path)
        head = self._data[start : self.tell()]
        name = f"tag {tag.number}"
        canonical = write_varint(tag.number & _UINT32_MASK) + write_varint(tag.size & _UINT32_MASK)
        encoding_note = _describe_encoding(head, canonical)

        if tag.number not in outline.tag_section.fields:
            content = outline.tag_section.read_value(self, history, tag, start, path)
            raw = head + content
            note = _join_notes(encoding_note, *self._remarks)
            # An unknown tag may be a secret field of another version.
            hidden = self._may_hold_secrets
            yield make_row(start, raw, len(head), path, name, depth, Kind.UNKNOWN_TAG, "unknown", content, note, hidden)
            return

        attribute, _ = outline.tag_section.fields[tag.number]
        field_path = f"{path}.{attribute}" if path else attribute
        value_remarks = self._peek_remarks(outline, history, tag, start)
        note = _join_notes(encoding_note, *self._remarks, *value_remarks)
        yield make_row(start, head, _NO_HEAD, field_path, name, depth, Kind.TAG, "tag and size", tag.size, note)
        yield from self.read_value(outline.tagged_fields[attribute], field_path, attribute, depth)

    def _peek_remarks(self, outline: Outline, history: TagHistory, tag: Tag, tag_start: int) -> list[str]:
        """Read a tag's value in advance, and return the remarks on the tag that are known only after its value."""
        collector = _RemarkCollector(self._data, self.tell(), tag_start)
        try:
            outline.tag_section.read_value(collector, history, tag, start=tag_start, path="")
        except Fault:
            # The rows of the value end at the same error.
            return []
        return collector.remarks

    def _check_secret(self, outline: Outline, name: str, value: Value) -> bool:
        """Remember a field for the decisions on later ones, and return whether it is secret."""
        is_array_element = name.startswith("[")
        if not is_array_element:
            self._scopes[-1][name] = value

        if value is not None and outline.secret is not None and outline.secret.hides(self._find_nearest):
            return True
        # A string with a bad length may include later fields, and so secrets. It then usually has control characters,
        # unlike any name.
        return isinstance(value, str) and _CONTROL_CHARACTER.search(value) is not None

    def _find_nearest(self, name: str) -> Value:
        """Return the value of this field in the innermost struct that has the field, or ``None``."""
        for scope in reversed(self._scopes):
            if name in scope:
                return scope[name]
        return None


class _RemarkCollector(Input):
    """An input stream that keeps the remarks on the tag at ``tag_start``, but not those on tags in its value."""

    def __init__(self, data: bytes, offset: int, tag_start: int) -> None:
        super().__init__(data, offset, keeps_elements=False)
        self._tag_start = tag_start
        self.remarks: list[str] = []

    def remark(self, start: int, text: str) -> None:
        if start == self._tag_start:
            self.remarks.append(text)


def name_elements(element: Outline, count: int) -> Iterator[tuple[str, Outline]]:
    """Return the name and the outline of each element of an array."""
    names = _FIRST_NAMES if count <= len(_FIRST_NAMES) else map(_name_element, range(count))
    return zip(names, repeat(element, count))  # noqa: B905 - a keyword argument doubles the time


def _describe_sized_encoding(construct: Sized, raw: bytes, head: int, value: Value) -> str:
    """Return a note if Kafka would write the length or the text of a string or bytes field with other bytes."""
    if value is None:
        return _describe_encoding(raw, canonical=construct.length.encode(None))

    canonical_length = construct.length.encode(len(raw) - head)
    note = _describe_encoding(raw[:head], canonical_length, prefix="the length is ")
    if isinstance(value, str) and construct.write(value) != raw[head:]:
        return _join_notes(note, "not UTF-8: what is malformed reads as U+FFFD")
    return note


def _describe_encoding(raw: bytes, canonical: bytes, prefix: str = "") -> str:
    """Return a note if Kafka would write the same value with other bytes, and otherwise an empty string."""
    if raw == canonical:
        return ""
    return f"{prefix}written back as {canonical.hex(' ')}"


def _join_notes(*notes: str) -> str:
    return "; ".join(note for note in notes if note)
