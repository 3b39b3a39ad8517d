"""Invents ids and keys that have the form of an existing one, so that an application accepts them."""

from __future__ import annotations

import math
import re
import string
from collections.abc import Iterable, Iterator
from datetime import date
from itertools import chain, count
from typing import NamedTuple

from everyfault.application.model.fragments import is_binary

_DIGITS = string.digits.encode()
_LOWERCASE = string.ascii_lowercase.encode()
_UPPERCASE = string.ascii_uppercase.encode()
_BYTES = bytes(range(256))

_DATE = re.compile(rb"[12][0-9]{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12][0-9]|3[01])")
_NUMBER = re.compile(rb"[0-9]+")
_DECIMAL = re.compile(rb"-?[0-9]+\.[0-9]+")
_LETTER = re.compile(rb"[A-Za-z]")
_SMALL_INTEGER = re.compile(rb"(?:\0|\0{5})...", re.DOTALL)
_LONG_WORD = re.compile(rb"[0-9A-Za-z]{24}")
"""Matches an id such as a ULID, which is like a hash even if it has few groups of digits."""
_MIN_NUMBERS_OF_HASH = 3
"""An id with at least this many groups of digits is taken for a UUID or a hash, in which no group may get longer."""
_MAX_VARIED = 18
_VARIED_BYTES = 3


def is_small_integer(data: bytes) -> bool:
    """Return whether data is a number below 2**24, as Kafka's serializers write an integer or a long.

    Confluent's framing begins with a zero too, but no schema has the id 0.
    """
    return _SMALL_INTEGER.fullmatch(data) is not None


class _Counter(NamedTuple):
    """A pattern for ids in which some characters vary like the digits of a counter, as in ``ORD-17`` and ``ORD-18``.

    ``alphabets`` has the possible characters for each varying position. ``pieces`` are the fixed texts around those
    positions.
    """

    pieces: tuple[bytes, ...]
    alphabets: tuple[bytes, ...]

    def iter_ids(self, start: int, *, keeps_length: bool) -> Iterator[bytes]:
        """Yield the ids whose counter is above ``start``, and then lower ones if ids of a fixed length run out.

        The ids ascend for as long as possible, since a service may skip an id that is below the latest one it has seen.
        """
        if not keeps_length:
            return map(self._spell, count(start + 1))
        if not self.alphabets:
            return iter(())
        capacity = math.prod(map(len, self.alphabets))
        # A leading zero would make a number invalid.
        lowest = capacity // len(self.alphabets[0])
        return map(self._spell, chain(range(start + 1, capacity), range(lowest, min(start, capacity))))

    def _spell(self, number: int) -> bytes:
        result = self.pieces[-1]
        for index in reversed(range(len(self.alphabets))):
            alphabet = self.alphabets[index]
            number, digit = divmod(number, len(alphabet))
            result = alphabet[digit : digit + 1] + result
            while number and not index:
                number, digit = divmod(number, len(alphabet))
                result = alphabet[digit : digit + 1] + result
            result = self.pieces[index] + result
        return result


class _Day(NamedTuple):
    """A pattern for ids that contain a date.

    New ids advance the date by whole days, since counting up the digits would give invalid months or seconds.
    """

    prefix: bytes
    suffix: bytes

    def iter_ids(self, start: int, *, keeps_length: bool) -> Iterator[bytes]:
        """Yield an id for each day after the day with the ordinal ``start``. All these ids have the same length."""
        days = map(date.fromordinal, range(start + 1, date.max.toordinal()))
        return (self.prefix + day.isoformat().encode() + self.suffix for day in days)


class IdSource:
    """Generates new ids, each only once and none of them among the ``used`` ones.

    An id that is a plain number starts above ``lowest_number``.
    """

    def __init__(self, used: Iterable[bytes], lowest_number: int) -> None:
        self._used = set(used)
        self._lowest_number = lowest_number
        self._ids_by_model: dict[tuple[bytes, bool], Iterator[bytes]] = {}
        self._ids_by_form: dict[tuple[_Counter | _Day, bool], Iterator[bytes]] = {}

    def take(self, model: bytes, *, keeps_length: bool) -> bytes | None:
        """Return a new id with the form of ``model``, or ``None`` if no unused id of the required length is left.

        An id in binary data must keep its length, since the data may have a length prefix that would become invalid.
        """
        if (model, keeps_length) not in self._ids_by_model:
            form, start = _read_form(model, keeps_length=keeps_length)
            if model.isdigit():
                start = max(start, self._lowest_number)
            # All models of one form share a sequence of new ids. With a sequence for each model, each sequence would
            # have to skip the ids that all the others have generated.
            ids = self._ids_by_form.setdefault((form, keeps_length), form.iter_ids(start, keeps_length=keeps_length))
            self._ids_by_model[model, keeps_length] = ids
        new_id = next((each for each in self._ids_by_model[model, keeps_length] if each not in self._used), None)
        if new_id is not None:
            self._used.add(new_id)
        return new_id


def _read_form(model: bytes, *, keeps_length: bool) -> tuple[_Counter | _Day, int]:
    """Return the pattern of an id, and the position of that id in the sequence that the pattern generates."""
    if not is_binary(model) and (match := _DATE.search(model)):
        year, month, day = map(int, match[0].split(b"-"))
        return _Day(model[: match.start()], model[match.end() :]), date(year, month, 1).toordinal() + day - 1
    alphabets = _choose_alphabets(model, keeps_length=keeps_length)
    if not alphabets and not keeps_length:
        return _Counter((model, b""), (_DIGITS,)), 0
    indexes = list(alphabets)[-_MAX_VARIED:]
    number = 0
    for index in indexes:
        number = number * len(alphabets[index]) + max(alphabets[index].find(model[index]), 0)
    pieces = [model[start + 1 : end] for start, end in zip([-1, *indexes], [*indexes, len(model)], strict=True)]
    return _Counter(tuple(pieces), tuple(alphabets[index] for index in indexes)), number


def _choose_alphabets(model: bytes, *, keeps_length: bool) -> dict[int, bytes]:
    """Return the index of each character that may vary in an id, with the characters that are allowed at that index."""
    if is_binary(model):
        # In any other binary data, a byte may be a length, a tag or a part of a schema's id.
        return dict.fromkeys(range(len(model))[-_VARIED_BYTES:], _BYTES) if is_small_integer(model) else {}
    # Further digits after the point would be rounded away.
    end = model.index(b".") if _DECIMAL.fullmatch(model) else len(model)
    numbers = list(_NUMBER.finditer(model, 0, end))
    if numbers:
        is_hash = len(numbers) >= _MIN_NUMBERS_OF_HASH or _LONG_WORD.search(model) is not None
        varied = numbers if is_hash or keeps_length else numbers[-1:]
        return {index: _DIGITS for number in varied for index in range(*number.span())}
    letters = _LETTER.finditer(model)
    return {letter.start(): _LOWERCASE if letter[0].islower() else _UPPERCASE for letter in letters}
