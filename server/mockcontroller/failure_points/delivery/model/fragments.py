"""Splits a record into the *fragments* that an application may copy: key, value, headers, JSON fields and words."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.model.output import mask_numbers

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Entry

FragmentPath = tuple[str | int, ...]
"""The place of a fragment in a record. ``("value", "order", 0)`` is the first word of the JSON field ``order``.

All elements of a JSON array have the same path, since their position depends on the size of a batch.
"""

KEY: FragmentPath = ("key",)
VALUE: FragmentPath = ("value",)

_WORD = re.compile(r"[^\W_]+")
_COMPOUND = re.compile(r"\b[^\W_]+(?:[-_][^\W_]+)+")
"""Matches an id of several words, such as ``ORD-17``. Each of those words alone may also occur in other records."""
_PLAIN_WORD = re.compile(r"\b[^\W\d_]{3,}\b")
_MAX_DEPTH = 16
"""How deeply nested JSON is searched. The limit bounds the work for one record, and an id is rarely any deeper."""


def iter_fragments(entry: Entry, max_words: int | None = None) -> Iterator[tuple[FragmentPath, str]]:
    """Yield the path and the text of each fragment of a record that is not empty.

    ``max_words`` limits how many words are taken from each text in the record.
    """
    for root, text in iter_texts(entry):
        yield from _iter_node_fragments(text, root, max_words)


def iter_tokens(node: object) -> Iterator[str]:
    """Yield the fragments of a text or of parsed JSON, without their paths."""
    return (text for _, text in _iter_node_fragments(node, VALUE, max_words=None))


def list_fragments(entry: Entry, path: FragmentPath) -> list[str]:
    """Return the fragments of a record at one path. Only a JSON array or a repeated header gives several."""
    if path in (KEY, VALUE):
        return [text for root, text in iter_texts(entry) if root == path]
    return [text for other_path, text in iter_fragments(entry) if other_path == path]


def collect_plain_words(text: str) -> set[str]:
    """Return the words of a text that have at least three letters, and do not belong to an id, a number or a time."""
    return set(_PLAIN_WORD.findall(mask_numbers(text)))


def iter_texts(entry: Entry) -> Iterator[tuple[FragmentPath, str]]:
    """Yield the key, the value and each header of a record, unless they are empty."""
    headers = [(("headers", name), data) for name, data in entry.headers]
    for path, data in [(KEY, entry.key), (VALUE, entry.value), *headers]:
        if data:
            yield path, decode_text(data)


def iter_nodes(node: object, path: FragmentPath) -> Iterator[tuple[FragmentPath, object]]:
    """Yield a node with its path, and then each object, array and field that is nested in the node.

    A string that contains JSON is parsed and searched too, at any level.
    """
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
    """Parse a text that is a JSON object or array. Return ``None`` for any other text.

    Numbers become strings, so that 7, 7.0 and "7" are equal.
    """
    if not _looks_like_json(text):
        return None
    try:
        return json.loads(text, parse_int=str, parse_float=lambda number: repr(float(number)).removesuffix(".0"))
    except (ValueError, RecursionError):
        return None


def decode_text(data: bytes) -> str:
    """Return bytes as text without losing any, so that binary fragments can be compared too."""
    return data.decode("utf-8", "surrogateescape")


def _looks_like_json(text: str) -> bool:
    return text.lstrip().startswith(("{", "["))


def _iter_node_fragments(
    root: object, root_path: FragmentPath, max_words: int | None
) -> Iterator[tuple[FragmentPath, str]]:
    for path, node in iter_nodes(root, root_path):
        if isinstance(node, str) and node:
            yield path, node
            yield from _iter_words(node, path, max_words)


def _iter_words(text: str, path: FragmentPath, max_words: int | None) -> Iterator[tuple[FragmentPath, str]]:
    if _WORD.fullmatch(text) or parse_json(text) is not None:
        return
    for index, word in enumerate(islice(_WORD.finditer(text), max_words)):
        yield (*path, index), word[0]
    for index, compound in enumerate(islice(_COMPOUND.finditer(text), max_words)):
        if compound[0] != text:
            yield (*path, "-", index), compound[0]
