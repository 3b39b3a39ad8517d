"""Reads a message with the constructs of the reference codec, and produces a row for each value as it is read."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from enum import IntEnum
from typing import Any

from kafkaproto.errors import DecodeError
from kafkaproto.explanation.outlines import Outline, build_outline
from kafkaproto.explanation.rows import Kind, Row, Value
from kafkaproto.layout import nodes
from kafkaproto.layout.varints import write_varint
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.reference.primitives import Fault, Input, Sized, attribute_path, parse_at
from kafkaproto.reference.tag_section import Tag, TagHistory
from kafkaproto.secrets import may_hold_secrets

MEANINGS: Mapping[str, type[IntEnum]] = {"error_code": ErrorCode, "api_key": ApiKey, "request_api_key": ApiKey}
"""Fields whose numbers have names."""

_NAMES = {field: {int(member): member.name for member in members} for field, members in MEANINGS.items()}
_CONTROL = re.compile(r"[\x00-\x1f\x7f]")
_UINT32 = 0xFFFF_FFFF


def trace(
    layout: nodes.Layout, data: bytes, offset: int = 0, part: str = "", *, secrets: bool = False
) -> tuple[list[Row], DecodeError | None]:
    """All rows of ``iter_rows``, and the error at which they end, if any."""
    outline = build_outline(layout)
    _, fault = find_end(outline, data, offset, part)
    return list(iter_rows(outline, data, offset, part, secrets=secrets)), fault


def find_end(outline: Outline, data: bytes, offset: int = 0, part: str = "") -> tuple[int, DecodeError | None]:
    """The offset after the message at ``offset``, or the error that decoding raises, with its offset."""
    stream = Input(data, offset, keeps_elements=False)
    try:
        outline.construct.parse_stream(stream)
    except Fault as fault:
        location = attribute_path(fault.fault_path), fault.offset
        error = DecodeError(fault.reason, location, message=outline.message)
        return fault.offset, error.within(part) if part else error
    return stream.tell(), None


def iter_rows(
    outline: Outline, data: bytes, offset: int = 0, part: str = "", *, secrets: bool = False, depth: int = 0
) -> Iterator[Row]:
    """The rows of the message at ``offset``, up to its end or to the error that ``find_end`` returns.

    ``part`` is what the message is in a frame, and all paths begin with it. With ``secrets``, the rest of the frame may
    hold secrets. ``depth`` is that of the first row.
    """
    tracer = _Tracer(data, offset, secrets or may_hold_secrets(outline.message))
    try:
        yield from tracer.read_value(outline, part, part, depth) if part else tracer.read_members(outline, "", depth)
    except Fault:
        return


class _Tracer(Input):
    """The bytes to parse. Its generators read only as far as they are iterated, and raise ``Fault``."""

    def __init__(self, data: bytes, offset: int, secrets: bool) -> None:
        super().__init__(data, offset, keeps_elements=False)
        self._data = data
        self._may_hold_secrets = secrets
        self._last_seen: tuple[Any, int] = (None, 0)
        self._remarks: list[str] = []
        self._scopes: list[dict[str, Value]] = []
        """The values of the structs that are being read, outermost first. They decide which later ones are secret."""

    def seen(self, construct: Any, path: str, start: int, value: Any, head: int = 0) -> None:
        self._last_seen = value, head

    def remark(self, start: int, text: str) -> None:
        self._remarks.append(text)

    def read_value(self, outline: Outline, path: str, name: str, depth: int) -> Iterator[Row]:
        if outline.element is not None:
            return self._read_array(outline, outline.element, path, name, depth)
        if isinstance(outline.node, nodes.Struct):
            return self._read_struct(outline, path, name, depth)
        if isinstance(outline.node, nodes.NullableStruct):
            return self._read_nullable_struct(outline, path, name, depth)
        return iter((self._read_field(outline, path, name, depth),))

    def read_members(self, outline: Outline, path: str, depth: int) -> Iterator[Row]:
        """The fields and the tag section of a struct."""
        prefix = f"{path}." if path else ""
        self._scopes.append({})
        for attribute, member in outline.fields.items():
            yield from self.read_value(member, prefix + attribute, attribute, depth)
        if outline.tag_section is not None:
            yield from self._read_tag_section(outline, path, depth)
        self._scopes.pop()

    def _read_struct(self, outline: Outline, path: str, name: str, depth: int) -> Iterator[Row]:
        members = self.read_members(outline, path, depth + 1)
        first = next(members, None)
        # A struct has no bytes of its own, so it is shown only if a part of it is.
        if first is not None:
            yield Row(first.offset, b"", 0, path, name, depth, Kind.STRUCT, outline.type, None)
            yield first
            yield from members

    def _read_nullable_struct(self, outline: Outline, path: str, name: str, depth: int) -> Iterator[Row]:
        start = self.tell()
        is_present = outline.construct.read_marker(self, path)
        raw = self._data[start : self.tell()]
        # How null is written depends on the construct. A present struct always has the byte 1 before it.
        note = _note_encoding(raw, b"\x01" if is_present else outline.construct.build(None))
        yield Row(start, raw, 0, path, name, depth, Kind.MARKER, outline.type, is_present, note)
        if is_present:
            yield from self.read_members(outline, path, depth + 1)

    def _read_array(self, outline: Outline, element: Outline, path: str, name: str, depth: int) -> Iterator[Row]:
        start = self.tell()
        count = outline.construct.read_count(self, path)
        raw = self._data[start : self.tell()]
        note = _note_encoding(raw, outline.construct.length.encode(count))
        yield Row(start, raw, 0, path, name, depth, Kind.COUNT, outline.type, count, note)
        for index in range(count or 0):
            step = f"[{index}]"
            yield from self.read_value(element, path + step, step, depth + 1)

    def _read_field(self, outline: Outline, path: str, name: str, depth: int) -> Row:
        start = self.tell()
        construct = outline.construct
        parse_at(construct, self, path)
        value, head = self._last_seen
        raw = self._data[start : self.tell()]
        if isinstance(construct, Sized):
            note = _note_sized(construct, raw, head, value)
        elif isinstance(value, bool | float):
            # Only these have several encodings: any byte but 0 is true, and there are many NaNs.
            note = _note_encoding(raw, construct.build(value))
        else:
            note = _NAMES[name].get(value, "") if name in _NAMES else ""
        hidden = self._may_hold_secrets and self._hides(outline, name, value)
        return Row(start, raw, head, path, name, depth, Kind.FIELD, outline.type, value, note, hidden)

    def _read_tag_section(self, outline: Outline, path: str, depth: int) -> Iterator[Row]:
        start = self.tell()
        count = outline.tag_section.read_count(self, path)
        raw = self._data[start : self.tell()]
        note = _note_encoding(raw, write_varint(count))
        yield Row(start, raw, 0, path, "tagged fields", depth, Kind.TAG_COUNT, "unsigned varint", count, note)
        history = TagHistory()
        for _ in range(count):
            yield from self._read_tagged_field(outline, history, path, depth)

    def _read_tagged_field(self, outline: Outline, history: TagHistory, path: str, depth: int) -> Iterator[Row]:
        start = self.tell()
        self._remarks = []
        tag = outline.tag_section.read_tag(self, history, path)
        value_start = self.tell()
        head = self._data[start:value_start]
        name = f"tag {tag.number}"
        canonical = write_varint(tag.number & _UINT32) + write_varint(tag.size & _UINT32)
        encoding_note = _note_encoding(head, canonical)
        if tag.number not in outline.tag_section.fields:
            content = outline.tag_section.read_value(self, history, tag, start, path)
            note = _join_notes(encoding_note, *self._remarks)
            yield Row(
                start, head + content, len(head), path, name, depth, Kind.UNKNOWN_TAG, "unknown", content, note,
                self._may_hold_secrets,
            )  # fmt: skip
            return
        attribute, _ = outline.tag_section.fields[tag.number]
        field_path = f"{path}.{attribute}" if path else attribute
        later_remarks = self._look_ahead(outline, history, tag, start)
        note = _join_notes(encoding_note, *self._remarks, *later_remarks)
        yield Row(start, head, 0, field_path, name, depth, Kind.TAG, "tag and size", tag.size, note)
        yield from self.read_value(outline.tagged_fields[attribute], field_path, attribute, depth)

    def _look_ahead(self, outline: Outline, history: TagHistory, tag: Tag, start: int) -> list[str]:
        """The remarks that the row of a tag needs, but that are known only after its value."""
        ahead = _RemarkCollector(self._data, self.tell(), start)
        try:
            outline.tag_section.read_value(ahead, history, tag, start, "")
        except Fault:
            return []  # the rows of the value end at the same error
        return ahead.remarks

    def _hides(self, outline: Outline, name: str, value: Value) -> bool:
        """Whether the value is a secret. It is remembered, since fields after it may be secret because of it."""
        if not name.startswith("["):
            self._scopes[-1][name] = value
        if value is not None and outline.secret is not None and outline.secret.hides(self._find_nearest):
            return True
        # A string with a bad length may include later fields, and so secrets. It then usually has control characters,
        # unlike any name.
        return isinstance(value, str) and _CONTROL.search(value) is not None

    def _find_nearest(self, name: str) -> Value:
        """The value of this field in the innermost struct that has one."""
        return next((scope[name] for scope in reversed(self._scopes) if name in scope), None)


class _RemarkCollector(Input):
    """Keeps the remarks about the tag at ``tag_start``, and not those about tags nested in its value."""

    def __init__(self, data: bytes, offset: int, tag_start: int) -> None:
        super().__init__(data, offset, keeps_elements=False)
        self._tag_start = tag_start
        self.remarks: list[str] = []

    def remark(self, start: int, text: str) -> None:
        if start == self._tag_start:
            self.remarks.append(text)


def _note_sized(construct: Sized, raw: bytes, head: int, value: Value) -> str:
    if value is None:
        return _note_encoding(raw, construct.length.encode(None))
    note = _note_encoding(raw[:head], construct.length.encode(len(raw) - head), "the length is ")
    if isinstance(value, str) and construct.write(value) != raw[head:]:
        return _join_notes(note, "not UTF-8: what is malformed reads as U+FFFD")
    return note


def _note_encoding(raw: bytes, canonical: bytes, what: str = "") -> str:
    """A note if Kafka would write the same value with other bytes."""
    return "" if raw == canonical else f"{what}written back as {canonical.hex(' ')}"


def _join_notes(*notes: str) -> str:
    return "; ".join(note for note in notes if note)
