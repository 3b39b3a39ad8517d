"""Finds the value of one record inside other records, which may have wrapped it in text or JSON."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Sequence
from functools import cached_property

from mockcontroller.failure_points.delivery.model.ledger import Entry
from mockcontroller.failure_points.delivery.model.parts import (
    KEY,
    PartPath,
    decode_text,
    iter_nodes,
    iter_texts,
    parse_json,
)

_SMALL_NUMBER = re.compile(rb"[0-9]{1,3}")
_BOOKKEEPING_NAME = re.compile("key|offset|partition|attempt|retr|count|code", re.IGNORECASE)
"""A field or header of such a name is about a record, and does not hold it."""


class ValueSearch:
    """The values and header values of some records."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        self._entries = entries
        self._values = {entry.value for entry in entries if entry.value}
        header_values = {value for entry in entries for _, value in entry.headers if value}
        self._text = b"\n".join([b"", *sorted(self._values | header_values), b""])

    def contains(self, value: bytes) -> bool:
        """Whether a record contains the value. A small number inside a text may be a key, an offset or a count."""
        if value in self._values or self.mentions(base64.b64encode(value)):
            return True
        if _SMALL_NUMBER.fullmatch(value):
            return False
        return any(map(self.mentions, _list_escaped_forms(value))) or self._has_json(decode_text(value))

    def may_contain(self, value: bytes) -> bool:
        """Whether a record contains the value, or has a JSON field or a header that equals it."""
        return self.contains(value) or decode_text(value) in self._fields

    def mentions(self, word: bytes | None) -> bool:
        """Whether the word occurs other than inside a longer one, as 1 does in 12."""
        if not word:
            return False
        start = self._text.find(word)
        while start >= 0:
            end = start + len(word)
            if not self._text[start - 1 : start + 1].isalnum() and not self._text[end - 1 : end + 1].isalnum():
                return True
            start = self._text.find(word, start + 1)
        return False

    @cached_property
    def _nodes(self) -> list[tuple[PartPath, object]]:
        texts = [(root, text) for entry in self._entries for root, text in iter_texts(entry) if root != KEY]
        return [node for root, text in texts for node in iter_nodes(text, root)]

    @cached_property
    def _fields(self) -> set[str]:
        texts = ((str(path[-1]), node) for path, node in self._nodes if isinstance(node, str))
        return {text for name, text in texts if not _BOOKKEEPING_NAME.search(name)}

    def _has_json(self, text: str) -> bool:
        """Whether a record has the same content. An object may have got further fields, such as the error."""
        content = parse_json(text) or text
        if isinstance(content, dict):
            return any(isinstance(node, dict) and content.items() <= node.items() for _, node in self._nodes)
        return any(node == content for _, node in self._nodes)


def _list_escaped_forms(value: bytes) -> set[bytes]:
    text = value.decode("utf-8", "replace")
    return {value, *(json.dumps(text, ensure_ascii=is_ascii)[1:-1].encode() for is_ascii in (True, False))}
