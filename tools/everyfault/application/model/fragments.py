"""Splits a record into the *fragments* that an application may copy: key, value, headers, JSON fields and words.

A UUID is one word, since a group of a random UUID may equal an id by chance. Binary data also has the *sized texts* of
`binary_texts` as fragments.
"""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import chain, islice
from typing import TYPE_CHECKING

from everyfault.application.model.binary_texts import (
    UUID_PATTERN,
    SizedText,
    TextPlace,
    cuts_uuid,
    find_sized_texts,
    is_string_sequence,
    rank_sized_texts,
)
from everyfault.application.model.output import mask_numbers

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry

FragmentPath = tuple[str | int | TextPlace, ...]
"""The place of a fragment in a record. ``("value", "order", 0)`` is the first word of the JSON field ``order``.

All elements of a JSON array have the same path, since their position depends on the size of a batch.
"""

KEY: FragmentPath = ("key",)
VALUE: FragmentPath = ("value",)

_WORD = re.compile(r"[^\W_]+")
_UUID = re.compile(UUID_PATTERN)
_UUID_HYPHENS = 4
_UUID_OR_WORD = re.compile(rf"{UUID_PATTERN}|(?:(?!{UUID_PATTERN})[^\W_])+")
_COMPOUND = re.compile(r"\b[^\W_]+(?:[-_][^\W_]+)+")
"""Matches an id of several words, such as ``ORD-17``. Each of those words alone may also occur in other records."""
_PLAIN_WORD = re.compile(r"\b[^\W\d_]{3,}\b")
_SPACING = re.compile(r"[^\S\x0b\x0c\x1c-\x1f]+")
"""Matches white space, apart from the control characters that text rarely has, and that are lengths in binary data."""
_MAX_DEPTH = 16
"""How deeply nested JSON is searched. The limit bounds the work for one record, and an id is rarely any deeper."""


def iter_fragments(entry: Entry, max_words: int | None = None) -> Iterator[tuple[FragmentPath, str]]:
    """Yield the path and the text of each fragment of a record that is not empty.

    ``max_words`` limits how many words are taken from each text in the record. A sized text that is also a word is
    yielded only as that word, so that an id counts once, whatever bytes surround it.
    """
    for root, text in iter_texts(entry):
        if _is_binary_text(text):
            yield from _list_binary_fragments(text, root, max_words)
        else:
            yield from _iter_node_fragments(text, root, max_words)


def iter_candidates(
    entries: Sequence[Entry], max_words: int | None = None
) -> Iterator[Iterator[tuple[FragmentPath, str]]]:
    """Yield for each of several records the fragments that may be its id, under each path that leads to them.

    Unlike `iter_fragments`, this also finds the sized texts of a binary record that happens to be printable.
    """
    for entry, sized_texts in zip(entries, list_sized_texts(entries), strict=True):
        yield chain(
            [(path, sized.text) for path, sized in sized_texts],
            *(_iter_node_fragments(text, root, max_words) for root, text in iter_texts(entry)),
        )


def list_sized_texts(entries: Sequence[Entry]) -> list[list[tuple[FragmentPath, SizedText]]]:
    """Return for each of several records the sized texts in its binary fields, with their paths."""
    sized_texts: list[list[tuple[FragmentPath, SizedText]]] = [[] for _ in entries]
    for root in find_binary_roots(entries):
        column = (_read_field(entry, root) for entry in entries)
        for found, ranked in zip(sized_texts, rank_sized_texts(column), strict=True):
            found += [((*root, place), sized) for place, sized in ranked]
    return sized_texts


def find_binary_roots(entries: Sequence[Entry]) -> list[FragmentPath]:
    """Return which of the key, the value and the headers are binary in these records.

    One record does not show that, since its lengths and numbers may all be printable characters.
    """
    columns: dict[FragmentPath, list[bytes]] = defaultdict(list)
    for entry in entries:
        for root, data in list_fields(entry):
            if data:
                columns[root].append(data)
    return [root for root, column in columns.items() if is_binary_column(column)]


def is_binary_column(column: Sequence[bytes]) -> bool:
    """Return whether the same field of several records, such as their keys, has a binary format."""
    return any(map(is_binary, column)) or all(map(is_string_sequence, column))


def is_binary(data: bytes) -> bool:
    """Return whether a key or a value is binary data instead of text."""
    return _is_binary_text(decode_text(data))


def is_sized(path: FragmentPath) -> bool:
    """Return whether a path leads to a sized text."""
    return bool(path) and isinstance(path[-1], TextPlace)


def iter_tokens(node: object) -> Iterator[str]:
    """Yield the fragments of a text or of parsed JSON, without their paths."""
    return (text for _, text in _iter_node_fragments(node, VALUE, max_words=None))


def list_fragments(entry: Entry, path: FragmentPath) -> list[str]:
    """Return the fragments of a record at one path. Only a JSON array or a repeated header gives several."""
    if path in (KEY, VALUE):
        return [text for root, text in iter_texts(entry) if root == path]
    if path and isinstance(place := path[-1], TextPlace):
        sized = find_sized_texts(_read_field(entry, path[:-1])).get(place)
        return [] if sized is None else [sized.text]
    return [text for other_path, text in iter_fragments(entry) if other_path == path]


def collect_plain_words(text: str) -> set[str]:
    """Return the words of a text that have at least three letters, and do not belong to an id, a number or a time."""
    return set(_PLAIN_WORD.findall(mask_numbers(text)))


def iter_texts(entry: Entry) -> Iterator[tuple[FragmentPath, str]]:
    """Yield the key, the value and each header of a record, unless they are empty."""
    for path, data in list_fields(entry):
        if data:
            yield path, decode_text(data)


def list_fields(entry: Entry) -> list[tuple[FragmentPath, bytes | None]]:
    """Return the key, the value and each header of a record, with their paths."""
    headers = [(("headers", name), data) for name, data in entry.headers]
    return [(KEY, entry.key), (VALUE, entry.value), *headers]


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


def _read_field(entry: Entry, root: FragmentPath) -> bytes:
    return next((data for path, data in list_fields(entry) if path == root and data), b"")


def _is_binary_text(text: str) -> bool:
    if text.isprintable():
        return False
    # Tabs and line breaks count as text, except at the start: there, a line feed is the length of an Avro string or the
    # tag of a Protobuf field.
    is_text = (text[:1] + _SPACING.sub("", text[1:])).isprintable()
    return not is_text and parse_json(text) is None


def _list_binary_fragments(text: str, root: FragmentPath, max_words: int | None) -> list[tuple[FragmentPath, str]]:
    fragments = list(_iter_node_fragments(text, root, max_words))
    word_counts = Counter(word for _, word in fragments)
    sized_texts = find_sized_texts(text.encode("utf-8", "surrogateescape"))
    for sized, place in {sized: place for place, sized in sized_texts.items()}.items():
        if word_counts[sized.text]:
            word_counts[sized.text] -= 1
        else:
            fragments.append(((*root, place), sized.text))
    return fragments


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
    uuids = [match.span() for match in _UUID.finditer(text)] if text.count("-") >= _UUID_HYPHENS else []
    if uuids == [(0, len(text))]:
        return
    for index, word in enumerate(islice((_UUID_OR_WORD if uuids else _WORD).finditer(text), max_words)):
        yield (*path, index), word[0]
    for index, compound in enumerate(islice(_COMPOUND.finditer(text), max_words)):
        is_uuid = bool(uuids) and (compound.span() in uuids or cuts_uuid(*compound.span(), uuids))
        if compound[0] != text and not is_uuid:
            yield (*path, "-", index), compound[0]
