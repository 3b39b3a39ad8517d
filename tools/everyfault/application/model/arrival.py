"""The plan by which the runner writes the input of a run.

A *situation* is a case in which the runner writes the input in parts, and something happens between the parts, such as
a restart. Only the code that carries out a run reads this plan. A verdict reads the `InputLog` instead, which records
what became of the input.
"""

from __future__ import annotations

from typing import NamedTuple

PART_COUNT = 4
PARTS_BEFORE_POINT = 2


class Arrival(NamedTuple):
    """The plan for one run. By default, the whole input is written before the application starts."""

    nth: int = 1
    """The number of the input record with which the third of the four parts begins, counted from 1."""
    first_parts: int = PART_COUNT
    """The number of parts that the runner writes at the start of a run. The situation writes the other parts."""
    has_gaps: bool = False
    has_bad_records: bool = False
    has_expiry: bool = False
    lacks_start_offsets: bool = False
    """Whether the group starts without offsets, even if the consumer is set to start at the latest offset.

    In other runs, the runner may commit start offsets for such a consumer, so that the consumer reads the input.
    """
    has_copies: bool = False
    """Whether the runner writes copies of the input records, with new ids, after the last part."""
    must_catch_up: bool = False
    """Whether a service that leaves copies unfinished has stalled, even while the situation has further input."""
    may_reject_copies: bool = False
    """Whether the service might reject the copies of the input, since no run has shown yet that it accepts them."""

    @property
    def is_staged(self) -> bool:
        """Whether the input arrives in parts."""
        return self.first_parts < PART_COUNT or self.has_copies

    @property
    def resets_position(self) -> bool:
        """Whether a restarted consumer finds no valid offset, so that ``auto.offset.reset`` decides where it starts."""
        return self.has_expiry or self.lacks_start_offsets
