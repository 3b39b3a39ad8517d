"""Sends the same seeded requests to a real 4.4.0 controller and a mock of unpatched Kafka 4.4.

`pair.compare` fails if the two responses differ. A normal run sends a few hundred requests.
`make soak AREA=interop` sends thousands, from more initial states.

This covers F1, D11 and U1 in docs/dev/requirements.md.
"""

from __future__ import annotations

import random
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.interop.differential.config_steps import build_root_logger_change
from tests.interop.differential.controller_exceptions import ALLOWED_DIFFERENCES, AVOIDED
from tests.interop.differential.controller_steps import WEIGHTS, draw_step
from tests.interop.differential.pair import Pair, Scenario, Tally, running_pair
from tests.support.differential.steps import build_broker_registration, build_heartbeat
from tests.support.releases import NEWEST, NEWEST_RELEASE
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.usefixtures("silent_mock_log")

STEPS_PER_SCENARIO = 130
MIN_COMPARED_PER_ROUND = 300
"""A lower bound, which detects an exception that excludes too many of the steps."""
PARALLEL_SCENARIOS = 3
SCENARIOS = (
    Scenario(metadata_version=NEWEST_RELEASE),
    Scenario(metadata_version="4.3"),
    Scenario(metadata_version=NEWEST_RELEASE, quorum="static"),
)
LONG_RUN_SCENARIOS = (
    Scenario(metadata_version="3.9", quorum="static"),
    Scenario(metadata_version="3.7"),
    Scenario(metadata_version="3.6", quorum="static"),
    Scenario(metadata_version="4.0"),
)
"""Every second round uses these instead."""


def test_f1_mock_controller_responses_match_kafka(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """Only the listed exceptions may differ, and each of them must occur."""
    kafka_tools(NEWEST)  # Skips the test if this release is unavailable.
    print(f"KAFKAPROTO_SEED={SEED}")
    tally = Tally()
    # Most of the time is spent waiting for nodes to start.
    with ThreadPoolExecutor(PARALLEL_SCENARIOS) as threads:
        for round_index in range(ROUNDS):
            scenarios = SCENARIOS if round_index % 2 == 0 else LONG_RUN_SCENARIOS
            directory = tmp_path / str(round_index)
            for scenario_tally in threads.map(partial(_run_scenario, directory, SEED + round_index), scenarios):
                tally.add(scenario_tally)
    print(tally)
    assert sum(tally.compared.values()) > MIN_COMPARED_PER_ROUND * ROUNDS
    assert tally.excluded.keys() == {exclusion.name for exclusion in (*AVOIDED, *ALLOWED_DIFFERENCES)}


def _run_scenario(directory: Path, seed: int, scenario: Scenario) -> Tally:
    tally = Tally()
    with running_pair(scenario, directory / f"{scenario.quorum}-{scenario.metadata_version}", tally) as pair:
        _prepare_cluster(pair)
        _exercise_exceptions(pair)
        _compare_random_steps(pair, random.Random(f"{seed} {scenario}"))
        pair.assert_leader_unchanged()
    return tally


def _prepare_cluster(pair: Pair) -> None:
    pair.compare(build_root_logger_change())
    # Topics need unfenced brokers.
    for broker_id in (0, 1):
        pair.compare(build_broker_registration(broker_id))
        pair.compare(build_heartbeat(broker_id))


def _exercise_exceptions(pair: Pair) -> None:
    """Give the pair an example of each exception, which it must recognize and count as excluded."""
    for difference in ALLOWED_DIFFERENCES:
        for step in difference.example:
            pair.compare(step)
    for avoided in AVOIDED:
        for step in (*avoided.before, avoided.example):
            pair.compare(step)


def _compare_random_steps(pair: Pair, rng: random.Random) -> None:
    for _ in range(STEPS_PER_SCENARIO):
        (api_key,) = rng.choices(list(WEIGHTS), list(WEIGHTS.values()))
        pair.compare(draw_step(rng, api_key))
