"""Splits a record into the parts that an application may copy: key, value, headers, JSON fields and words."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Entry

PartPath = tuple[str | int, ...]
"""Leads to a part, as ``("value", "order", 0)`` to the first word of the JSON field ``order``.

All elements of a JSON array have the same path, since their position depends on the size of a batch.
"""

KEY: PartPath = ("key",)
VALUE: PartPath = ("value",)

_WORD = re.compile(r"[^\W_]+")
_MAX_WORDS = 64
_MAX_DEPTH = 16
"""Both limit the work for one record. An id is rarely beyond them."""


def iter_parts(entry: Entry) -> Iterator[tuple[PartPath, str]]:
    """Yield each part that is not empty, with its path."""
    for root, text in iter_texts(entry):
        for path, node in iter_nodes(text, root):
            if isinstance(node, str) and node:
                yield path, node
                yield from _iter_words(node, path)


def read_part(entry: Entry, path: PartPath) -> set[str]:
    """Return the texts at a path. Only an array or a repeated header has several."""
    if path in (KEY, VALUE):
        return {text for root, text in iter_texts(entry) if root == path}
    return {text for other_path, text in iter_parts(entry) if other_path == path}


def iter_texts(entry: Entry) -> Iterator[tuple[PartPath, str]]:
    """Yield the key, the value and each header, unless they are empty."""
    headers = [(("headers", name), data) for name, data in entry.headers]
    for path, data in [(KEY, entry.key), (VALUE, entry.value), *headers]:
        if data:
            yield path, decode_text(data)


def iter_nodes(node: object, path: PartPath) -> Iterator[tuple[PartPath, object]]:
    """Yield a text, and if it is JSON, all its objects, arrays and fields. A field may contain JSON as text again."""
    yield path, node
    if len(path) > _MAX_DEPTH:
        return
    if isinstance(node, str) and (content := parse_json(node)) is not None:
        yield from iter_nodes(content, path)
    elif isinstance(node, dict):
        for name, child in node.items():
            yield from iter_nodes(child, (*path, name))
    elif isinstance(node, list):
        for child in node:
            yield from iter_nodes(child, (*path, "[]"))


def parse_json(text: str) -> object:
    """Return a JSON object or array, or else ``None``. Numbers become text, so that 7, 7.0 and "7" are equal."""
    if not _looks_like_json(text):
        return None
    try:
        return json.loads(text, parse_int=str, parse_float=lambda number: repr(float(number)).removesuffix(".0"))
    except (ValueError, RecursionError):
        return None


def decode_text(data: bytes) -> str:
    """Return bytes as text without losing any, so that binary parts can be compared too."""
    return data.decode("utf-8", "surrogateescape")


def _looks_like_json(text: str) -> bool:
    return text.lstrip().startswith(("{", "["))


def _iter_words(text: str, path: PartPath) -> Iterator[tuple[PartPath, str]]:
    if not _WORD.fullmatch(text) and parse_json(text) is None:
        for index, word in enumerate(islice(_WORD.finditer(text), _MAX_WORDS)):
            yield (*path, index), word[0]
