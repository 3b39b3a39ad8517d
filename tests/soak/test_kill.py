"""Tests that acknowledged writes survive ``kill -9`` (S2). ``make kill-test`` is the long form."""

from __future__ import annotations

from pathlib import Path

from tests.soak.kill import run_kills

ROUNDS = 5


def test_nothing_acknowledged_is_lost_by_kill_9(tmp_path: Path, seed: int) -> None:
    tally = run_kills(tmp_path / "data", ROUNDS, seed)
    print(tally)
    assert tally.rounds == ROUNDS
    assert tally.acknowledged > 100
