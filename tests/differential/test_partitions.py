"""Compares the partition records that a real controller and the mock write for the same broker history (N2)."""

from __future__ import annotations

import logging
import random
from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.differential.pair import Scenario, Tally, running_pair
from tests.differential.partition_histories import SESSION_MS, History
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED

pytestmark = pytest.mark.interop

STEPS = 60
SCENARIOS = (Scenario("4.4"),)
LONG_RUN_SCENARIOS = (
    Scenario("4.0"),
    Scenario("3.9"),
    Scenario("3.5"),
    Scenario("4.0", release="4.0.2"),
    Scenario("4.2", release="4.2.1"),
)
"""These cover clusters without eligible leader replicas, without directories, and on older releases."""


def test_n2_random_history_writes_the_same_records_as_kafka(
    kafka_tools: GetKafkaTools, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """Topic ids, broker epochs and hash order may differ."""
    caplog.set_level(logging.CRITICAL, "mockcontroller")
    print(f"KAFKAPROTO_SEED={SEED}")
    tally = Tally()
    for round_index in range(ROUNDS):
        scenarios = SCENARIOS if round_index % 2 == 0 else LONG_RUN_SCENARIOS
        for scenario in scenarios:
            kafka_tools(scenario.release)
            directory = tmp_path / f"{round_index}-{scenario.metadata_version}-{scenario.release}"
            with running_pair(scenario, directory, tally, session_ms=SESSION_MS) as pair:
                rng = random.Random(f"{SEED + round_index} {scenario}")
                History(pair, rng).run(STEPS)
    print(tally)


@pytest.mark.parametrize("scenario", [Scenario("4.4"), Scenario("4.0", release="4.0.2")], ids=str)
def test_replica_placement_matches_kafka_in_every_broker_state(kafka_tools, tmp_path, scenario):
    kafka_tools(scenario.release)
    with running_pair(scenario, tmp_path / "node", Tally()) as pair:
        history = History(pair, random.Random(SEED))
        highest_replication_factors = history.compare_placement()

    assert highest_replication_factors == {
        "no broker": 0,
        "absent": 1,
        "unfenced": 2,
        "fenced": 2,
        "leader": 2,
        "in controlled shutdown": 1,
        "shut down": 2,
        "all fenced": 0,
        "unregistered": 1,
    }
