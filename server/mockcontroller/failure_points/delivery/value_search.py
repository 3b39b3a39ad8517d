"""Finds the value of one record inside other records, which may have wrapped it in text or JSON."""

from __future__ import annotations

import base64
import json
from collections.abc import Iterable

from mockcontroller.failure_points.delivery.ledger import Entry


class ValueSearch:
    """The values and header values of some records. ``value in search`` tells whether one of them contains it."""

    def __init__(self, entries: Iterable[Entry]) -> None:
        self._values: set[bytes] = set()
        for entry in entries:
            self._values.update(filter(None, [entry.value, *(value for _, value in entry.headers)]))
        self._text = b"\n".join([b"", *sorted(self._values), b""])

    def __contains__(self, value: bytes | None) -> bool:
        if not value:
            return False
        return value in self._values or any(map(self._has_word, _list_encodings(value)))

    def _has_word(self, word: bytes) -> bool:
        """Whether the word occurs other than inside a longer one, as 1 does in 12."""
        start = self._text.find(word)
        while start >= 0:
            end = start + len(word)
            if not self._text[start - 1 : start + 1].isalnum() and not self._text[end - 1 : end + 1].isalnum():
                return True
            start = self._text.find(word, start + 1)
        return False


def _list_encodings(value: bytes) -> set[bytes]:
    text = value.decode("utf-8", "replace")
    json_strings = [json.dumps(text, ensure_ascii=is_ascii)[1:-1].encode() for is_ascii in (True, False)]
    return {value, base64.b64encode(value), *json_strings}
