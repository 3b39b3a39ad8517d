"""N2: the same history of brokers makes the same records about partitions at a real controller and at the mock."""

from __future__ import annotations

import logging
import random
from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED

from .pair import Scenario, Tally, pair
from .partition_histories import SESSION_MS, History

pytestmark = pytest.mark.interop

STEPS = 60
SCENARIOS = (Scenario("4.4"),)
FURTHER = (
    Scenario("4.0"), Scenario("3.9"), Scenario("3.5"),
    Scenario("4.0", release="4.0.2"), Scenario("4.2", release="4.2.1"),
)  # fmt: skip
"""Of the long form alone: without eligible leader replicas, without directories, and older releases."""


def test_n2_the_same_history_makes_the_same_records(
    kafka_tools: GetKafkaTools, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """Topic ids, epochs of brokers and the order that a hash table gives may differ."""
    caplog.set_level(logging.CRITICAL, "mockcontroller")
    print(f"KAFKAPROTO_SEED={SEED}")
    tally = Tally()
    for number in range(ROUNDS):
        scenarios = SCENARIOS if number % 2 == 0 else FURTHER
        for scenario in scenarios:
            kafka_tools(scenario.release)
            folder = tmp_path / f"{number}-{scenario.metadata_version}-{scenario.release}"
            with pair(scenario, folder, tally, session_ms=SESSION_MS) as both:
                History(both, both.node, both.mock_node, random.Random(f"{SEED + number} {scenario}")).run(STEPS)
    print(tally)


@pytest.mark.parametrize("scenario", [Scenario("4.4"), Scenario("4.0", release="4.0.2")], ids=str)
def test_automatic_placement_in_every_broker_state(kafka_tools, tmp_path, scenario):
    kafka_tools(scenario.release)
    with pair(scenario, tmp_path / "node", Tally()) as both:
        assert History(both, both.node, both.mock_node, random.Random(SEED)).compare_placement() == {
            "no broker": 0, "absent": 1, "unfenced": 2, "fenced": 2, "leader": 2, "in controlled shutdown": 1,
            "shut down": 2, "all fenced": 0, "unregistered": 1,
        }  # fmt: skip
