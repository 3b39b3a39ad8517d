"""Turns an application's output into texts that can be compared, and compares them without regard to order."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.entries import Entry, count_texts
from everyfault.application.model.numbers import decode_binary_number, parse_decimal
from everyfault.process.secrets import hide_secrets

if TYPE_CHECKING:
    from decimal import Decimal

    from everyfault.application.model.settings import DeliverySettings
    from everyfault.process.client_result import ClientResult
    from kafkaproto.records import Record

NUMBER = re.compile(r"\b[0-9a-f-]{32,36}\b|\b\w*[0-9]\w*(?:\.[0-9]+)?", re.ASCII)
"""Matches a number, a UUID, or any other word that contains a digit."""

_MAX_EXAMPLES = 3
_MAX_EXAMPLE_LENGTH = 120
_ESCAPE = re.compile(r"\\(?:udc|x(?=[89a-f])|\\)")
_REPLACED_ESCAPES = {r"\udc": r"\x", r"\x": r"\u00"}


class OutputReader:
    """Turns each record or line into an `Entry`, whose text is what is compared, quoted for safe printing.

    ``names`` maps each placeholder to its value in this run, such as a topic name. Those values differ between runs, so
    the reader replaces them with their placeholders.
    """

    def __init__(self, settings: DeliverySettings, names: Mapping[str, str]) -> None:
        self._names = names
        self._pattern = None if settings.compare_pattern is None else re.compile(settings.compare_pattern)
        self._parts = [settings.compare]
        self._compares_last = settings.compares_last
        self._has_keyed_lines = settings.has_keyed_lines
        if settings.compare == "record" or settings.compares_ids:
            self._parts = ["key", "value"] if self._pattern is None else ["value"]

    def read_record(self, record: Record, partition: int) -> Entry:
        """Return the entry of a record.

        If ``--compare-pattern`` does not match, the whole key or value is compared, so that a corrupt record is
        noticed.
        """
        fragments = {"key": self._decode(record.key), "value": self._decode(record.value)}
        if self._compares_last:
            value_text, number = self._read_aggregate(record.value)
            text = f"key={'null' if record.key is None else quote_text(fragments['key'])} value={value_text}"
        else:
            text = " ".join(f"{name}={self._quote(fragments[name])}" for name in self._parts)
            number = None
        key, value = (
            None if fragment is None else fragment.encode("utf-8", "surrogateescape") for fragment in fragments.values()
        )
        return Entry(text, key, value, tuple(record.headers), partition, record.offset, number)

    def read_lines(self, result: ClientResult) -> list[Entry]:
        """Return an entry for each printed line that is not blank, and that matches any ``--compare-pattern``."""
        lines = self.split_lines(result)
        if self._has_keyed_lines and self._pattern is not None:
            return [_build_keyed_line(*match.groups("")) for line in lines if (match := self._pattern.search(line))]
        return [Entry(text, value=line.encode()) for line in lines if (text := self._select(line)) is not None]

    def split_lines(self, result: ClientResult) -> list[str]:
        """Return the printed lines that are not blank."""
        lines = str(result.value).split("\n")
        if result.exit is None:
            # The process was killed, perhaps in the middle of its last line.
            lines.pop()
        return [self.restore_placeholders(line.removesuffix("\r")) for line in lines if line.strip()]

    def restore_placeholders(self, text: str) -> str:
        """Return the text with the placeholders in place of their values."""
        for placeholder, name in self._names.items():
            text = text.replace(name, placeholder)
        return text

    def _read_aggregate(self, data: bytes | None) -> tuple[str, Decimal | None]:
        """Return the text of a value that ``--compare last`` compares, and the same as a number if that text is one."""
        number = decode_binary_number(data or b"")
        if number is not None:
            return str(number), number
        text = self._decode(data)
        selected = text or ""
        if self._pattern is not None and (match := self._pattern.search(selected)):
            selected = " ".join(match.groups("") or [match[0]])
        return self._quote(text), parse_decimal(selected)

    def _decode(self, data: bytes | None) -> str | None:
        return None if data is None else self.restore_placeholders(data.decode("utf-8", "surrogateescape"))

    def _quote(self, fragment: str | None) -> str:
        return "null" if fragment is None else self._select(fragment) or quote_text(fragment)

    def _select(self, text: str) -> str | None:
        if self._pattern is None:
            return quote_text(text)
        match = self._pattern.search(text)
        if match is None:
            return None
        return " ".join(map(quote_text, match.groups() or [match[0]]))


def quote_text(text: str | None) -> str:
    r"""Quote as Python does, but show a byte that is not UTF-8 as ``\x85``.

    The quoted texts are compared, so the unprintable character of the same number becomes ``\u0085``.
    """
    return _ESCAPE.sub(lambda match: _REPLACED_ESCAPES.get(match[0], match[0]), repr(text))


def mask_numbers(text: str) -> str:
    """Return the *form* of a text, in which each number and id is 0."""
    return NUMBER.sub("0", text)


def _build_keyed_line(key: str, value: str) -> Entry:
    return Entry(
        f"key={quote_text(key)} value={quote_text(value)}", key.encode(), value.encode(), number=parse_decimal(value)
    )


class OutputDifference(NamedTuple):
    """How an output differs from the expected one, as counts of texts.

    ``lost`` has the records that the output lacks, ``duplicated`` those that it has too often, and ``unexpected`` those
    that it should not have at all.
    """

    lost: Counter[str]
    duplicated: Counter[str]
    unexpected: Counter[str]

    @classmethod
    def of(cls, actual: Sequence[Entry], expected: Sequence[Entry], *, copies: int = 1) -> OutputDifference:
        """Compare two outputs. A record is a duplicate if it occurs more than ``copies`` times as often as expected."""
        actual_counts = count_texts(actual)
        expected_counts = count_texts(expected)
        surplus = actual_counts - count_texts([*expected] * copies)
        return cls(
            lost=expected_counts - actual_counts,
            duplicated=Counter({text: number for text, number in surplus.items() if text in expected_counts}),
            unexpected=Counter({text: number for text, number in surplus.items() if text not in expected_counts}),
        )

    def describe(self, *, is_complete: bool) -> list[str]:
        """Return a line for each kind of difference, with examples.

        Unless the output ``is_complete``, absent records are called "missing" instead of "lost", since they may still
        arrive.
        """
        kinds = {
            "lost" if is_complete else "missing": self.lost,
            "unexpected": self.unexpected,
            "duplicated": self.duplicated,
        }
        return [f"{texts.total():,} {kind}: {format_examples(texts)}" for kind, texts in kinds.items() if texts]


def format_examples(texts: Counter[str]) -> str:
    """Return the first few of these record texts, shortened and separated by commas."""
    examples = [shorten(text) for text in islice(texts, _MAX_EXAMPLES)]
    if len(texts) > _MAX_EXAMPLES:
        examples.append("…")
    return ", ".join(examples)


def shorten(text: str, start: int = 0) -> str:
    """Return a short excerpt of a record's text from the index ``start`` on, without secrets."""
    text = hide_secrets(text, start)
    return text if len(text) <= _MAX_EXAMPLE_LENGTH else f"{text[:_MAX_EXAMPLE_LENGTH]}…"
