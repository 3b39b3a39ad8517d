"""Tests that acknowledged writes survive ``kill -9`` (S2 in docs/dev/requirements.md)."""

from __future__ import annotations

from pathlib import Path

from tests.support.mocks.kill import run_kills
from tests.support.seeding import ROUNDS

KILL_COUNT = 5 * ROUNDS
TOO_FEW_WRITES = 100
"""A run that killed an almost idle mock would pass without testing anything."""


def test_nothing_acknowledged_is_lost_by_kill_9(tmp_path: Path, seed: int) -> None:
    # run_kills asserts after each kill that nothing is lost.
    tally = run_kills(tmp_path / "data", KILL_COUNT, seed)
    print(tally)
    assert tally.rounds == KILL_COUNT
    assert tally.acknowledged > TOO_FEW_WRITES
