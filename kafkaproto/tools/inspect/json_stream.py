"""Prints indented JSON while its arrays and objects are still being produced.

The text is that of ``json_text(value, indent=1)``. An iterator stands for an array.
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
_SCALARS = frozenset({type(None), bool, int, float, str})


@dataclass(frozen=True, slots=True)
class Members:
    """An object whose next member is computed only after the previous one was printed."""

    items: Iterable[tuple[str, object]]


def print_json(value: object) -> None:
    """Print the value and a line break."""
    block: list[str] = []
    size = 0
    for piece in _encode(value, "\n"):
        block.append(piece)
        size += len(piece)
        if size >= _BLOCK_CHARACTERS:
            _write_block("".join(block))
            block, size = [], 0
    _write_block("".join([*block, "\n"]))


def _write_block(text: str) -> None:
    if needs_json_escapes(text):
        text = _NOT_PRINTABLE_ASCII.sub(lambda found: json.dumps(found[0])[1:-1], text)
    sys.stdout.write(text)


def _encode(value: object, line_start: str) -> Iterator[str]:
    """The pieces of a value. ``line_start`` is the line break and indentation of its closing bracket."""
    inner_start = f"{line_start} "
    if isinstance(value, dict) and _is_flat(value):
        members = _flat_encoder(inner_start)(value)[1:-1]
        yield f"{{{inner_start}{members}{line_start}}}"
    elif isinstance(value, dict | Members):
        items = value.items if isinstance(value, Members) else value.items()
        labelled = ((f"{json.dumps(key, ensure_ascii=False)}: ", member) for key, member in items)
        yield from _encode_container("{}", labelled, line_start)
    elif isinstance(value, list | Iterator):
        yield from _encode_container("[]", (("", element) for element in value), line_start)
    else:
        yield json.dumps(value, ensure_ascii=False)


def _encode_container(brackets: str, entries: Iterable[tuple[str, object]], line_start: str) -> Iterator[str]:
    inner_start = f"{line_start} "
    opening, closing = brackets[0], brackets[1]
    is_empty = True
    for label, value in entries:
        yield f"{opening if is_empty else ','}{inner_start}{label}"
        yield from _encode(value, inner_start)
        is_empty = False
    yield brackets if is_empty else line_start + closing


def _is_flat(members: dict[str, object]) -> bool:
    """Whether there are members, and each fits on one line."""
    return bool(members) and all(type(value) in _SCALARS or value == [] for value in members.values())


@cache
def _flat_encoder(line_start: str) -> Callable[[object], str]:
    # With ``indent`` the library uses its encoder in Python, which is several times slower.
    return json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(f",{line_start}", ": ")).encode
