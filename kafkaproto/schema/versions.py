"""Version ranges as message definitions write them: ``3``, ``0-4``, ``2+``, ``none``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

OPEN_END = 32767
"""The last version of an open range, such as ``2+``. Versions are int16 on the wire."""

_RANGE = re.compile(r"(?P<low>\d+)(?:-(?P<high>\d+)|(?P<open>\+))?")


@dataclass(frozen=True, slots=True)
class Versions:
    """An inclusive range of message versions. It is empty if ``highest`` is below ``lowest``."""

    lowest: int
    highest: int

    @classmethod
    def parse(cls, text: str) -> Versions:
        """Parse ``N``, ``N-M``, ``N+`` or ``none``. Raises ``ValueError`` for any other text."""
        stripped = text.strip()
        if stripped == "none":
            return NO_VERSIONS
        match = _RANGE.fullmatch(stripped)
        if match is None:
            raise ValueError(f"{text!r} is not a version range; expected N, N-M, N+ or none")

        low = int(match["low"])
        if match["open"]:
            high = OPEN_END
        elif match["high"]:
            high = int(match["high"])
        else:
            high = low
        if not low <= high <= OPEN_END:
            raise ValueError(f"{text!r} is not a version range: {low} to {high} is empty or beyond {OPEN_END}")
        return cls(low, high)

    def __contains__(self, version: object) -> bool:
        return isinstance(version, int) and self.lowest <= version <= self.highest

    def __iter__(self) -> Iterator[int]:
        return iter(range(self.lowest, self.highest + 1))

    def __len__(self) -> int:
        return max(self.highest - self.lowest + 1, 0)

    def __bool__(self) -> bool:
        return self.lowest <= self.highest

    def __and__(self, other: Versions) -> Versions:
        """Return the intersection. An empty intersection is always ``NO_VERSIONS``, so that all compare equal."""
        intersection = Versions(max(self.lowest, other.lowest), min(self.highest, other.highest))
        return intersection or NO_VERSIONS

    def __str__(self) -> str:
        if not self:
            return "none"
        if self.highest == OPEN_END:
            return f"{self.lowest}+"
        if self.lowest == self.highest:
            return str(self.lowest)
        return f"{self.lowest}-{self.highest}"


NO_VERSIONS = Versions(0, -1)
