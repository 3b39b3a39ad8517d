"""Finds the value of one record inside other records, which may have wrapped it in text or JSON."""

from __future__ import annotations

import base64
import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from everyfault.application.model.entries import Entry
from everyfault.application.model.fragments import (
    KEY,
    VALUE,
    FragmentPath,
    decode_text,
    iter_nodes,
    iter_texts,
    parse_json,
)

_WORD = re.compile(rb"[0-9A-Za-z]+")
_SMALL_NUMBER = re.compile(rb"[0-9]{1,3}")
_BOOKKEEPING_NAME = re.compile("key|offset|partition|attempt|retr|count|code", re.IGNORECASE)
"""Matches the name of a field or header that holds metadata about a record, and not the record's value."""


class Hit(NamedTuple):
    """A record that contains the searched value. A hit on a small number is not certain, since it may be chance."""

    entry: Entry
    is_certain: bool


class ValueSearch:
    """Searches the values and the headers of some records for the value of another record.

    In the default input, each value is a number that equals its key. So with ``has_default_input``, a small number
    inside a longer text, such as an error message, is taken for the key and is no hit.
    """

    def __init__(self, entries: Sequence[Entry], *, has_default_input: bool = False) -> None:
        self._contents = list(map(_Content, entries))
        self._has_default_input = has_default_input
        self._indexes_by_word: dict[bytes, list[int]] = defaultdict(list)
        for index, content in enumerate(self._contents):
            for word in {*_WORD.findall(content.text), *_WORD.findall(_join_fields(content.nodes))}:
                self._indexes_by_word[word].append(index)

    def find(self, value: bytes | None) -> Iterator[Hit]:
        """Yield the records that have the value: as it is, in a JSON string, in Base64, or as JSON of equal content."""
        if not value:
            return
        text = decode_text(value)
        encoded = base64.b64encode(value)
        forms = _list_escaped_forms(value)
        parsed = parse_json(text) or text
        for content in self._select_candidates([encoded, *forms, _join_fields(iter_nodes(parsed, VALUE))]):
            if content.entry.value == value or content.mentions(encoded):
                yield Hit(content.entry, is_certain=True)
            elif not _SMALL_NUMBER.fullmatch(value):
                if any(map(content.mentions, forms)) or content.has_json(parsed):
                    yield Hit(content.entry, is_certain=True)
            elif content.has_field(text) or (content.mentions(value) and not self._has_default_input):
                yield Hit(content.entry, is_certain=False)

    def contains(self, value: bytes | None) -> bool:
        """Return whether any of the records contains the value, even if the match is uncertain."""
        return any(self.find(value))

    def _select_candidates(self, forms: Sequence[bytes]) -> list[_Content]:
        """Return the records that may contain one of these forms of a value, because they have that form's rarest word.

        This preselection is needed because searching every record for every value takes too long.
        """
        indexes: set[int] = set()
        for form in forms:
            lists = [self._indexes_by_word.get(word, []) for word in _WORD.findall(form)]
            if not lists:
                return self._contents
            shortest = min(lists, key=len)
            indexes.update(shortest)
        return [self._contents[index] for index in sorted(indexes)]


class _Content:
    """The value and the headers of one record."""

    def __init__(self, entry: Entry) -> None:
        self.entry = entry
        self.text = b"\n".join([b"", entry.value or b"", *(value or b"" for _, value in entry.headers), b""])
        self.nodes = [node for root, text in iter_texts(entry) if root != KEY for node in iter_nodes(text, root)]

    def mentions(self, word: bytes) -> bool:
        """Return whether the value or a header contains ``word`` as a whole word. So 12 does not contain 1."""
        start = self.text.find(word)
        while start >= 0:
            end = start + len(word)
            if not self.text[start - 1 : start + 1].isalnum() and not self.text[end - 1 : end + 1].isalnum():
                return True
            start = self.text.find(word, start + 1)
        return False

    def has_field(self, text: str) -> bool:
        """Return whether a JSON field or a header equals the text. Metadata such as ``offset`` is ignored."""
        return any(node == text and not _BOOKKEEPING_NAME.search(str(path[-1])) for path, node in self.nodes)

    def has_json(self, content: object) -> bool:
        """Return whether the value, a header or any JSON nested in them equals ``content``.

        A JSON object also matches if it has additional fields, such as the error that the application has added.
        """
        if isinstance(content, dict):
            return any(isinstance(node, dict) and content.items() <= node.items() for _, node in self.nodes)
        return any(node == content for _, node in self.nodes)


def _join_fields(nodes: Iterable[tuple[FragmentPath, object]]) -> bytes:
    return " ".join(node for _, node in nodes if isinstance(node, str)).encode("utf-8", "replace")


def _list_escaped_forms(value: bytes) -> set[bytes]:
    text = value.decode("utf-8", "replace")
    return {value, *(json.dumps(text, ensure_ascii=is_ascii)[1:-1].encode() for is_ascii in (True, False))}
