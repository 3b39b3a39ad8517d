"""Finds the end of a message and produces its rows, with the shortcuts of its outline.

Whatever a shortcut declines is read by the reference codec, one value at a time. So an error at the end of a large
message does not make the reference codec read all of it.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator

from kafkaproto.backends.reference.primitives import ConstructBase, Fault, Input, parse_at
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.outlines import Outline
from kafkaproto.explanation.rows import Kind, Row, make_row
from kafkaproto.explanation.tracing import (
    NAMES_BY_FIELD,
    TAG_COUNT_NAME,
    TAG_COUNT_TYPE,
    Tracer,
    convert_fault,
    name_elements,
)
from kafkaproto.layout import nodes

_NO_TAGS = b"\0"

# Looking up a member of an enum is slow enough to matter for each row.
_FIELD = Kind.FIELD
_COUNT = Kind.COUNT
_STRUCT = Kind.STRUCT
_TAG_COUNT = Kind.TAG_COUNT

_Level = tuple[Iterator[tuple[str, Outline]], str, int, Outline | None]
"""The unread members of a struct or an array, the prefix of their paths, their depth, and the outline of a struct."""


def find_end(outline: Outline, data: bytes, offset: int = 0, part: str = "") -> tuple[int, DecodeError | None]:
    """Return the offset after the message at ``offset`` and ``None``, or the offset of a decode error and the error."""
    try:
        return _Validator(data).skip_value(outline, offset), None
    except Fault as failure:
        return failure.offset, convert_fault(failure, outline, part)


def build_leftover_error(message_name: str, data: bytes, end: int) -> DecodeError:
    """Return the error that decoding raises for the bytes after the ``end`` of a message."""
    return DecodeError(f"{len(data) - end} bytes left over", ("", end), message=message_name)


def iter_rows(
    outline: Outline, data: bytes, offset: int = 0, part: str = "", *, secrets: bool = False, depth: int = 0
) -> Iterator[Row]:
    """Yield the rows of the message at ``offset``, up to its end or to the error that ``find_end`` returns.

    ``part`` is the message's role in a frame, such as ``header``, and all paths begin with it. Pass ``secrets=True`` if
    the rest of the frame may hold secrets. ``depth`` is the depth of the first row.
    """
    return _ShortcutTracer(outline, data, offset, secrets=secrets).read_message(part, depth)


class _ShortcutTracer(Tracer):
    """A tracer that uses a construct only where the shortcut declines."""

    def read_values(self, outlines: Iterable[tuple[str, Outline]], prefix: str, depth: int) -> Iterator[Row]:
        """Yield the rows of the values. With recursion instead of a stack, each would pass through each level.

        A struct or an array pushes a level and leaves the inner loop. That loop resumes when the level is exhausted.
        """
        data = self._data
        may_hold_secrets = self._may_hold_secrets
        position = self.tell()
        levels: list[_Level] = [(iter(outlines), prefix, depth, None)]
        while levels:
            members, prefix, depth, struct = levels[-1]
            for name, outline in members:
                path = prefix + name
                reading = outline.shortcut(data, position)
                if reading is None:
                    position = yield from self._read_at(position, self.read_value, outline, path, name, depth)
                    continue

                start = position
                value, head, position = reading
                raw = data[start:position]
                if outline.fields:
                    yield make_row(start, raw, head, path, name, depth, _STRUCT, outline.type, value)
                    self._scopes.append({})
                    levels.append((iter(outline.fields.items()), f"{path}.", depth + 1, outline))
                    break
                if outline.element is None:
                    is_named = name in NAMES_BY_FIELD and type(value) is int
                    note = NAMES_BY_FIELD[name].get(value, "") if is_named else ""
                    hidden = may_hold_secrets and self._check_secret(outline, name, value)
                    yield make_row(start, raw, head, path, name, depth, _FIELD, outline.type, value, note, hidden)
                    continue
                yield make_row(start, raw, head, path, name, depth, _COUNT, outline.type, value)
                if value:
                    levels.append((name_elements(outline.element, value), path, depth + 1, None))
                    break
            else:
                # All members are read.
                levels.pop()
                if struct is not None:
                    position = yield from self._end_struct(struct, position, prefix.removesuffix("."), depth)
        self.seek(position)

    def _end_struct(self, outline: Outline, start: int, path: str, depth: int) -> Generator[Row, None, int]:
        """Yield the rows of a struct's tag section, if it has one, and return the offset after the struct."""
        if outline.tag_section is None:
            end = start
        elif self._data[start : start + 1] == _NO_TAGS:
            yield make_row(start, _NO_TAGS, 0, path, TAG_COUNT_NAME, depth, _TAG_COUNT, TAG_COUNT_TYPE, 0)
            end = start + 1
        else:
            end = yield from self._read_at(start, self._read_tag_section, outline, path, depth)
        self._scopes.pop()
        return end

    def _read_at(self, start: int, read: Callable[..., Iterator[Row]], *arguments: object) -> Generator[Row, None, int]:
        """Yield the rows that a method of the base class reads at ``start``, and return the offset after them."""
        self.seek(start)
        yield from read(*arguments)
        return self.tell()


class _Validator:
    """Skips values without building rows. Each method returns the offset after its value, or raises ``Fault``.

    A fault gets its path while it passes through the enclosing values, so valid input needs no paths.
    """

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._stream = Input(data, keeps_elements=False)

    def skip_value(self, outline: Outline, start: int) -> int:
        if type(outline.node) is nodes.Struct:
            return self._skip_members(outline, start)
        reading = outline.shortcut(self._data, start)
        if reading is None:
            return self._parse(outline.construct, start)

        value, _, end = reading
        if outline.element is not None and value:
            return self._skip_elements(outline.element, value, end)
        return end

    def _skip_members(self, outline: Outline, offset: int) -> int:
        size = len(self._data)
        for name, member in outline.fields.items():
            if 0 < member.fixed_size <= size - offset:
                offset += member.fixed_size
                continue
            try:
                offset = self.skip_value(member, offset)
            except Fault as failure:
                failure.fault_path = f" -> {name}{failure.fault_path}"
                raise

        if outline.tag_section is None:
            return offset
        if self._data[offset : offset + 1] == _NO_TAGS:
            return offset + 1
        return self._parse(outline.tag_section, offset)

    def _skip_elements(self, element: Outline, count: int, offset: int) -> int:
        total_size = count * element.fixed_size
        if 0 < total_size <= len(self._data) - offset:
            return offset + total_size

        for index in range(count):
            try:
                offset = self.skip_value(element, offset)
            except Fault as failure:
                failure.fault_path = f"[{index}]{failure.fault_path}"
                raise
        return offset

    def _parse(self, construct: ConstructBase, start: int) -> int:
        self._stream.seek(start)
        parse_at(construct, self._stream, path="")
        return self._stream.tell()
