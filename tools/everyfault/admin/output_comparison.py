"""Compares a client's output with that of runs without faults, ignoring what differs between correct runs."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import fields, is_dataclass
from functools import reduce
from operator import and_

from everyfault.process.client_output import shorten_line, strip_control_codes
from everyfault.process.secrets import hide_secrets

# Kafka prints a UUID as 22 characters of base64, of which the last encodes only two bits. The pattern requires a
# capital letter, so that it does not match an ordinary long word.
_BASE64_UUID = r"(?=[\w-]*[A-Z])[\w-]{21}[AQgw]"
_HEX_UUID = r"[0-9a-f]{8}(?:-?[0-9a-f]{4}){3}-?[0-9a-f]{12}"
_UUID = rf"(?<![\w-])(?:{_BASE64_UUID}|{_HEX_UUID})(?![\w-])"
_TIME_OF_DAY = r"(?<!\d)\d\d:\d\d:\d\d(?:[.,]\d+)?"
_EPOCH_MILLISECONDS = r"\b1\d{12}\b"
_OBJECT_ADDRESS = r"(?<= at )0x[0-9a-f]+"
_NUMBER = re.compile(r"\d+(?:\.\d+)?")
_HEX_ID = re.compile(r"(?<![\w.])(?=\d*[a-f])[0-9a-f]{6,}\b", re.IGNORECASE)
"""Matches an id such as ``c51d77aa``. It has a letter and follows no dot, so that no decimal is split."""
_TOKEN = re.compile(r"[^\W\d]+|\d\w*(?:[.,:]\d\w*)*|\*")
"""Matches a word, a number with its unit, or an asterisk in place of a varying value."""
_PLAIN_NUMBER = re.compile(r"0x\w+|[\d.,:]+(?:[^\W\da-f]\w{0,2})?|\*")
"""Matches a token that counts as a number in every run, such as ``0x1f``, ``12ms`` or an asterisk."""

_Place = tuple[tuple[str, ...], int]
"""Identifies a number across runs: the texts around the numbers of its line, and its position among those numbers."""


def normalize_output(text: str, ports: Iterable[int]) -> list[str]:
    """Return the lines of an output in a form that is the same for each correct run.

    The mock's ports, UUIDs, times and object addresses become asterisks, and padding is removed. The lines are sorted,
    because responses can arrive in any order.
    """
    port_patterns = [rf"\b{port}\b" for port in ports]
    varying = "|".join([_UUID, _TIME_OF_DAY, _EPOCH_MILLISECONDS, _OBJECT_ADDRESS, *port_patterns])
    lines = re.sub(varying, "*", strip_control_codes(text)).splitlines()
    return sorted(" ".join(line.split()) for line in lines if line.strip())


def list_elements(value: object, prefix: str = "") -> Iterator[str]:
    """Yield a line for each element of a function's result, after its keys or the names of its fields.

    An element that varies between runs then does not take the others with it. An empty collection gets no line.
    """
    if is_dataclass(value):
        value = {field.name: getattr(value, field.name) for field in fields(value) if field.repr}
    if isinstance(value, Mapping):
        for key, element in value.items():
            yield from list_elements(element, f"{prefix}{key}: ")
    elif isinstance(value, list | tuple | set | frozenset):
        for element in value:
            yield from list_elements(element, prefix)
    else:
        yield f"{prefix}{value!r}"


class StableLines:
    """Requires the lines that all references have, and allows any others.

    Lines are equal if they have the same words and equally many numbers. The order of the words and the punctuation
    are ignored, since a set can be printed in the same order in all references by chance.

    A separate word of six or more hex digits counts as a number. So does any other id that begins with a digit, such as
    ``4fzyo82mvyr``. Such an id may begin with a letter in another run, so its line is required only if the references
    agree in the id's letters.
    """

    def __init__(self, *references: Sequence[str]) -> None:
        """Learn the stable lines from the normalized outputs of runs without faults."""
        self.references = references
        first, *others = (Counter(filter(None, map(_tokenize, lines))) for lines in references)
        shared = reduce(and_, others, first)
        self._stable = Counter(map(_mask_ids, shared.elements()))
        self.is_empty = not self._stable
        self.unstable_count = (first - shared).total()
        """The number of lines of the first reference that are not required."""

    def matches(self, lines: Sequence[str]) -> bool:
        """Whether ``lines`` include every stable line."""
        return self._stable <= _count_lines(lines)

    def difference(self, lines: Sequence[str]) -> list[str]:
        """Return a message for each stable line that ``lines`` lack."""
        missing = self._stable - _count_lines(lines)
        printed = set(lines)
        messages = []
        # Of several lines that differ only in numbers, name those that were not printed.
        for line in sorted(self.references[0], key=printed.__contains__):
            if missing[tokens := _mask_ids(_tokenize(line))] > 0:
                missing[tokens] -= 1
                messages.append(f"missing output: {shorten_line(hide_secrets(line))}")
        return messages


def _tokenize(line: str) -> tuple[str, ...]:
    """Return the sorted tokens of a line. A plain number becomes 0, and an id such as ``4fz82m`` becomes ``0fz0m``."""
    tokens = _TOKEN.findall(_HEX_ID.sub("*", line))
    return tuple(sorted("0" if _PLAIN_NUMBER.fullmatch(token) else _NUMBER.sub("0", token) for token in tokens))


def _mask_ids(tokens: tuple[str, ...]) -> tuple[str, ...]:
    """Make each id that begins with a digit equal to a plain number. The tokens stay sorted."""
    return tuple("0" if token.startswith("0") else token for token in tokens)


def _count_lines(lines: Sequence[str]) -> Counter[tuple[str, ...]]:
    return Counter(_mask_ids(_tokenize(line)) for line in lines)


class OutputComparison:
    """Compares output with references, ignoring each number that differs between them, such as a duration."""

    def __init__(self, *references: Sequence[str]) -> None:
        """Learn the numbers to ignore from the normalized outputs of runs without faults."""
        self.references = references
        self._varying_places: set[_Place] = set()
        first, *others = map(_collect_numbers, references)
        for other in others:
            common_places = first.keys() & other.keys()
            self._varying_places.update(place for place in common_places if first[place] != other[place])

    def matches(self, lines: Sequence[str]) -> bool:
        """Whether the lines equal one of the references."""
        return any(self._mask(lines) == self._mask(reference) for reference in self.references)

    def difference(self, lines: Sequence[str]) -> list[str]:
        """Return a message for each of ``lines`` that the first reference lacks, and for each line that only it has."""
        actual = self._mask(lines)
        expected = self._mask(self.references[0])
        surplus = [f"unexpected output: {hide_secrets(line)}" for line in actual - expected]
        missing = [f"missing output: {hide_secrets(line)}" for line in expected - actual]
        return surplus + missing

    def _mask(self, lines: Sequence[str]) -> Counter[str]:
        return Counter(map(self._mask_line, lines))

    def _mask_line(self, line: str) -> str:
        """Replace the varying numbers of a line with asterisks."""
        texts = tuple(_NUMBER.split(line))
        parts = []
        for position, number in enumerate(_NUMBER.findall(line)):
            is_varying = (texts, position) in self._varying_places
            parts.append(texts[position])
            parts.append("*" if is_varying else number)
        parts.append(texts[-1])
        return "".join(parts)


def _collect_numbers(lines: Sequence[str]) -> dict[_Place, Counter[str]]:
    """Return, for each `_Place` in the lines, how often each number occurs there."""
    numbers: dict[_Place, Counter[str]] = defaultdict(Counter)
    for line in lines:
        texts = tuple(_NUMBER.split(line))
        for position, number in enumerate(_NUMBER.findall(line)):
            numbers[texts, position][number] += 1
    return numbers
