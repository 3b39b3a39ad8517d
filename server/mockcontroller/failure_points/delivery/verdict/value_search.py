"""Finds the value of one record inside other records, which may have wrapped it in text or JSON."""

from __future__ import annotations

import base64
import json
from collections.abc import Sequence

from mockcontroller.failure_points.delivery.model.ledger import Entry


class ValueSearch:
    """The values and header values of some records."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        self._values = {entry.value for entry in entries if entry.value}
        header_values = {value for entry in entries for _, value in entry.headers if value}
        self._text = b"\n".join([b"", *sorted(self._values | header_values), b""])

    def contains(self, value: bytes | None, *, is_strict: bool = False) -> bool:
        """Whether one of them contains the value.

        With ``is_strict``, a number in a text or header needs quotes, since it may be an offset or a count otherwise.
        """
        if not value:
            return False
        if value in self._values:
            return True
        words = _list_encodings(value)
        if is_strict and value.isdigit():
            words = words - {value} | {b'"%b"' % value, b"'%b'" % value}
        return any(map(self._has_word, words))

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
