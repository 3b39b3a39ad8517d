"""Reads and writes the tagged fields at the end of a flexible struct (KIP-482).

``stream.observe_value`` and ``stream.remark`` are hooks through which ``kafkaproto explain`` collects values and notes.
They do not affect decoding. ``Fault`` is the error for invalid input, with its field path and offset.
"""

from __future__ import annotations

import io
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from kafkaproto.backends.reference.primitives import UVARINT, ConstructBase, Fault, Stream, parse_at, signed32
from kafkaproto.layout.nodes import MAX_TAG, MAX_TAGS

TAGGED = "_tagged"
"""The key for the tag section in the container of a struct. No field can have this name."""


class Tag(NamedTuple):
    """The header of a tagged field: its tag and declared size."""

    number: int
    size: int


@dataclass(slots=True)
class TagHistory:
    """The tags that have been read from one section, which reveal duplicate and unordered tags."""

    known: set[int] = field(default_factory=set)
    """The tag numbers read so far that this version defines."""
    highest: int = -1
    """The highest tag number read so far, or -1 before the first tag."""


class TagSection(ConstructBase):
    """The construct of a tag section. Its value is ``{"known": {attribute: value}, "unknown": [(tag, bytes)]}``.

    ``fields`` has the attribute and the construct for each tag that this version defines. ``elsewhere`` has the tags
    that only other versions define.

    As in Kafka, tags may come in any order, the last duplicate wins, and a known tag's declared size is ignored. A tag
    from ``elsewhere`` is rejected.

    Tags are written in ascending order. Unknown ones that are unordered or defined in this version are rejected.
    """

    def __init__(self, fields: dict[int, tuple[str, ConstructBase]], elsewhere: frozenset[int]) -> None:
        super().__init__()
        self.fields = fields
        self.elsewhere = elsewhere

    def _parse(self, stream: Stream, context: Any, path: str) -> dict[str, Any]:
        known: dict[str, Any] = {}
        unknown: list[tuple[int, bytes]] = []
        history = TagHistory()
        for _ in range(self.read_count(stream, path)):
            start = stream.tell()
            tag = self.read_tag(stream, history, path)
            value = self.read_value(stream, history, tag, start, path)
            if tag.number in self.fields:
                attribute, _ = self.fields[tag.number]
                known[attribute] = value
            else:
                unknown.append((tag.number, value))
        return {"known": known, "unknown": unknown}

    def read_count(self, stream: Stream, path: str) -> int:
        """Read and check the number of tagged fields."""
        start = stream.tell()
        count = UVARINT._parse(stream, context=None, path=path)
        if count > stream.left:
            raise Fault(f"{count} tagged fields, but only {stream.left} bytes are left", path, start)
        if count > MAX_TAGS:
            raise Fault(f"{count} tagged fields, more than {MAX_TAGS}", path, start)
        stream.observe_value(self, path, start, count)
        return count

    def read_tag(self, stream: Stream, history: TagHistory, path: str) -> Tag:
        """Read and check the tag and size of the next field."""
        start = stream.tell()
        number = signed32(UVARINT._parse(stream, context=None, path=path))
        size = signed32(UVARINT._parse(stream, context=None, path=path))
        tag = Tag(number, size)
        if number in self.fields:
            attribute, _ = self.fields[number]
            stream.observe_value(self, f"{path} -> {attribute}", start, tag)
            if number in history.known:
                stream.remark(start, "this tag again; the last one counts")
            history.known.add(number)
        elif number in self.elsewhere:
            raise Fault(f"tag {number}, which only other versions have", path, start)
        elif size < 0:
            raise Fault(f"tag {number} claims {size & 0xFFFF_FFFF} bytes, more than there can be", path, start)
        return tag

    def read_value(self, stream: Stream, history: TagHistory, tag: Tag, start: int, path: str) -> Any:
        """Read the value after the tag that begins at ``start``. The value of an unknown tag is its bytes."""
        value_start = stream.tell()
        if tag.number in self.fields:
            attribute, construct = self.fields[tag.number]
            value = parse_at(construct, stream, f"{path} -> {attribute}")
            actual_size = stream.tell() - value_start
            if actual_size != tag.size:
                stream.remark(start, f"but its value takes {actual_size}")
        else:
            value = stream.take(tag.size, f"tag {tag.number}", path, start)
            stream.observe_value(self, path, start, (tag.number, value), head=value_start - start)
        if tag.number <= history.highest:
            stream.remark(start, "tags are not ascending")
        history.highest = max(history.highest, tag.number)
        return value

    def _build(self, obj: dict[str, Any], stream: Stream, context: Any, path: str) -> Any:
        # Encode the values first: each is preceded by its size, and known and unknown tags are sorted together.
        encoded_fields: dict[int, bytes] = {}
        for number, (attribute, construct) in self.fields.items():
            if attribute in obj["known"]:
                buffer: Stream = io.BytesIO()
                construct._build(obj["known"][attribute], buffer, context, f"{path} -> {attribute}")
                encoded_fields[number] = buffer.getvalue()
        self._check_unknown_tags([number for number, _ in obj["unknown"]], stream, path)
        for number, data in obj["unknown"]:
            encoded_fields[number] = bytes(data)

        UVARINT._build(len(encoded_fields), stream, context, path)
        for number, data in sorted(encoded_fields.items()):
            UVARINT._build(number, stream, context, path)
            UVARINT._build(len(data), stream, context, path)
            stream.write(data)
        return obj

    def _check_unknown_tags(self, numbers: list[int], stream: Stream, path: str) -> None:
        previous_number = -1
        for number in numbers:
            if number <= previous_number:
                raise Fault(f"unknown tag {number} after {previous_number}: they must ascend", path, stream.tell())
            if number > MAX_TAG:
                raise Fault(f"unknown tag {number}, more than {MAX_TAG}", path, stream.tell())
            if number in self.fields:
                raise Fault(f"unknown tag {number}, which this version defines", path, stream.tell())
            previous_number = number
