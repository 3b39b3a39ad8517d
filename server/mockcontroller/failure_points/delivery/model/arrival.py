"""The plan by which the runner writes the input of a run.

In a *situation*, the input arrives in parts, and something happens between them. Only the runner reads this plan. A
verdict reads the `InputLog`, which has what became of the input.
"""

from __future__ import annotations

from typing import NamedTuple

PART_COUNT = 4
PARTS_BEFORE_POINT = 2


class Arrival(NamedTuple):
    """The plan for one run. By default, the whole input is written before the application starts."""

    nth: int = 1
    """The number of the record with which the third part begins."""
    first_parts: int = PART_COUNT
    """The number of parts that are written before the situation takes over."""
    has_gaps: bool = False
    has_bad_records: bool = False
    has_expiry: bool = False
    lacks_start_offsets: bool = False
    """Whether the runner commits nothing for a consumer that starts at the latest offset."""
    has_copies: bool = False
    """Whether copies of the input follow the last part."""
    may_reject_copies: bool = False
    """Whether no run has shown yet that the service accepts such copies."""

    @property
    def is_staged(self) -> bool:
        """Whether the input arrives in parts."""
        return self.first_parts < PART_COUNT or self.has_copies

    @property
    def resets_position(self) -> bool:
        """Whether a restart finds no valid offset, so that auto.offset.reset decides."""
        return self.has_expiry or self.lacks_start_offsets
