"""Acknowledged writes survive kills, power cuts and disk failures (S2 and S3 in docs/dev/requirements.md)."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from tests.mock.soak.crash_workload import check_every_crash_point
from tests.mock.soak.disk import RecordingDisk
from tests.mock.soak.failing import run_disk_failures
from tests.mock.soak.power import run_power_cuts
from tests.support.seeding import ROUNDS

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="file descriptors are resolved through /proc")

TOO_FEW_INTERRUPTIONS = 10
"""A round that intercepted almost no file changes would pass without testing anything."""


def run_simulated_kills(directory: Path, seed: int) -> int:
    """Check a kill before each file change, and return the number of kills."""
    return check_every_crash_point(directory, seed, RecordingDisk)


@pytest.mark.parametrize("round_number", range(ROUNDS))
@pytest.mark.parametrize("run_round", [run_simulated_kills, run_power_cuts, run_disk_failures])
def test_nothing_acknowledged_is_lost(tmp_path, run_round, round_number, seed):
    # The round itself asserts that nothing is lost.
    interruption_count = run_round(tmp_path, seed + round_number)
    assert interruption_count > TOO_FEW_INTERRUPTIONS
