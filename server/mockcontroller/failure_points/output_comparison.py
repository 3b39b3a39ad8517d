"""Compares a client's output with that of runs without faults, ignoring what differs between correct runs."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence

from mockcontroller.failure_points.report import strip_control_codes

_UUID = r"(?<![\w-])(?:(?=[\w-]*[A-Z])[\w-]{21}[AQgw]|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})(?![\w-])"
_TIME = r"(?<!\d)\d\d:\d\d:\d\d(?:[.,]\d+)?|\b1\d{12}\b"
_OBJECT_ADDRESS = r"(?<= at )0x[0-9a-f]+"
_NUMBER = re.compile(r"\d+(?:\.\d+)?")


def normalize_output(text: str, ports: Iterable[int]) -> list[str]:
    """The lines without the mock's ports, ids, times and padding. They are sorted, as responses come in any order."""
    varying = "|".join([_UUID, _TIME, _OBJECT_ADDRESS, *(rf"\b{port}\b" for port in ports)])
    lines = re.sub(varying, "*", strip_control_codes(text)).splitlines()
    return sorted(" ".join(line.split()) for line in lines if line.strip())


class OutputComparison:
    """Ignores each number that differs between the references, like a duration. Its place in a line identifies it."""

    def __init__(self, *references: Sequence[str]) -> None:
        """The references are the normalized outputs of runs without faults."""
        self.references = references
        first, *others = map(_collect_numbers, references)
        self._varying = {
            place for other in others for place in first.keys() & other.keys() if first[place] != other[place]
        }

    def matches(self, lines: Sequence[str]) -> bool:
        """Whether the lines equal one of the references."""
        return any(self._mask(lines) == self._mask(reference) for reference in self.references)

    def difference(self, lines: Sequence[str]) -> list[str]:
        """The lines that the first reference lacks, and those that only it has."""
        found, wanted = self._mask(lines), self._mask(self.references[0])
        surplus = [f"unexpected output: {line}" for line in found - wanted]
        return surplus + [f"missing output: {line}" for line in wanted - found]

    def _mask(self, lines: Sequence[str]) -> Counter[str]:
        return Counter(map(self._mask_line, lines))

    def _mask_line(self, line: str) -> str:
        texts = tuple(_NUMBER.split(line))
        numbers = ["*" if (texts, at) in self._varying else number for at, number in enumerate(_NUMBER.findall(line))]
        return "".join(text + number for text, number in zip(texts, [*numbers, ""], strict=True))


def _collect_numbers(lines: Sequence[str]) -> dict[tuple[tuple[str, ...], int], Counter[str]]:
    """The numbers at each place: the text of a line around its numbers, and the position among them."""
    numbers: dict[tuple[tuple[str, ...], int], Counter[str]] = defaultdict(Counter)
    for line in lines:
        texts = tuple(_NUMBER.split(line))
        for at, number in enumerate(_NUMBER.findall(line)):
            numbers[texts, at][number] += 1
    return numbers
