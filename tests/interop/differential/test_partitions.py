"""Compares the partition records that a real controller and the mock write for the same broker history.

This covers N2 in docs/dev/requirements.md.
"""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.interop.differential.pair import Scenario, Tally, running_pair
from tests.interop.differential.partition_histories import History
from tests.interop.differential.simulated_cluster import SESSION_MS
from tests.support.releases import NEWEST_RELEASE
from tests.support.seeding import ROUNDS, SEED

ACTIONS_PER_HISTORY = 60
SCENARIOS = (Scenario(metadata_version=NEWEST_RELEASE),)
LONG_RUN_SCENARIOS = (
    # Without eligible leader replicas.
    Scenario(metadata_version="4.0"),
    Scenario(metadata_version="3.9"),
    # Also without log directories.
    Scenario(metadata_version="3.5"),
    # On older releases.
    Scenario(metadata_version="4.0", release="4.0.2"),
    Scenario(metadata_version="4.2", release="4.2.1"),
)
"""Every second round of `make soak AREA=interop` uses these instead."""


def _assert_history_matches(scenario: Scenario, seed: int, directory: Path, tally: Tally) -> None:
    with running_pair(scenario, directory, tally, session_ms=SESSION_MS) as pair:
        history = History(pair, random.Random(f"{seed} {scenario}"))
        history.run_and_compare(ACTIONS_PER_HISTORY)


@pytest.mark.usefixtures("silent_mock_log")
def test_n2_random_history_writes_the_same_records_as_kafka(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """Topic ids, broker epochs and hash order may differ."""
    print(f"KAFKAPROTO_SEED={SEED}")
    tally = Tally()
    for round_index in range(ROUNDS):
        scenarios = SCENARIOS if round_index % 2 == 0 else LONG_RUN_SCENARIOS
        for scenario in scenarios:
            kafka_tools(scenario.release)  # Skips the test if this release is unavailable.
            directory = tmp_path / f"{round_index}-{scenario.metadata_version}-{scenario.release}"
            _assert_history_matches(scenario, SEED + round_index, directory, tally)
    print(tally)
