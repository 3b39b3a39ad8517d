"""Prints indented JSON while its arrays and objects are still being produced.

The text is the same as that of ``json_text(value, indent=1)``. An iterator is printed as an array.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import cache

from kafkaproto.tools.runner import needs_json_escapes

_BLOCK_CHARACTERS = 2**20
_NOT_PRINTABLE_ASCII = re.compile(r"[^\n -~]+")
_SCALAR_TYPES = frozenset({type(None), bool, int, float, str})


@dataclass(frozen=True, slots=True)
class Members:
    """A JSON object whose next member is computed only after the previous one was printed."""

    items: Iterable[tuple[str, object]]


def print_json(value: object) -> None:
    """Print the value as indented JSON, followed by a line break."""
    block: list[str] = []
    size = 0
    for piece in _encode(value, "\n"):
        block.append(piece)
        size += len(piece)
        if size >= _BLOCK_CHARACTERS:
            _write_block("".join(block))
            block = []
            size = 0
    block.append("\n")
    _write_block("".join(block))


def _write_block(text: str) -> None:
    if needs_json_escapes(text):
        text = _NOT_PRINTABLE_ASCII.sub(_escape_match, text)
    sys.stdout.write(text)


def _escape_match(match: re.Match[str]) -> str:
    """Return the matched characters as JSON escapes, without surrounding quotes."""
    return json.dumps(match[0])[1:-1]


def _encode(value: object, line_start: str) -> Iterator[str]:
    """Yield the text of a value in pieces. ``line_start`` is the line break and indentation of its closing bracket."""
    if isinstance(value, dict) and _is_flat(value):
        inner_start = f"{line_start} "
        encode_flat = _build_flat_encoder(inner_start)
        members_without_braces = encode_flat(value)[1:-1]
        yield f"{{{inner_start}{members_without_braces}{line_start}}}"
    elif isinstance(value, dict | Members):
        items = value.items if isinstance(value, Members) else value.items()
        members = ((f"{json.dumps(key, ensure_ascii=False)}: ", member) for key, member in items)
        yield from _encode_container("{", "}", members, line_start)
    elif isinstance(value, list | Iterator):
        elements = (("", element) for element in value)
        yield from _encode_container("[", "]", elements, line_start)
    else:
        yield json.dumps(value, ensure_ascii=False)


def _encode_container(
    opening: str, closing: str, entries: Iterable[tuple[str, object]], line_start: str
) -> Iterator[str]:
    """Yield the text of an object or array. Each entry is a label, which is empty in an array, and a value."""
    inner_start = f"{line_start} "
    is_empty = True
    for label, value in entries:
        separator = opening if is_empty else ","
        yield f"{separator}{inner_start}{label}"
        yield from _encode(value, inner_start)
        is_empty = False

    if is_empty:
        yield opening + closing
    else:
        yield line_start + closing


def _is_flat(members: dict[str, object]) -> bool:
    """Return whether the object has members, and each of them fits on one line."""
    nonempty_values = filter(None, members.values())
    return bool(members) and _SCALAR_TYPES.issuperset(map(type, nonempty_values))


@cache
def _build_flat_encoder(line_start: str) -> Callable[[object], str]:
    """Return an encoder that puts ``line_start`` between the members of a flat object."""
    # The separator does the indenting. With ``indent``, json would use its Python encoder, which is several times
    # slower.
    return json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(f",{line_start}", ": ")).encode
