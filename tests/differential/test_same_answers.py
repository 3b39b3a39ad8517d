"""Sends the same seeded requests to a real 4.4.0 controller and a vanilla 4.4 mock (F1, D11, U1).

A normal run sends a few hundred. `make differential` (ROUNDS=20, KAFKAPROTO_SEED=n) sends thousands, from more initial
states, and also verifies the effect of each avoided request on a real controller.
"""

from __future__ import annotations

import logging
import random
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.testing.plugin import GetKafkaTools
from tests.differential.answers import CLOSED
from tests.differential.config_steps import silence_root_logger
from tests.differential.exceptions import ALLOWED_DIFFERENCES, AVOIDED, AvoidedRequest, Effect
from tests.differential.pair import Pair, Scenario, Tally, running_pair
from tests.differential.steps import NO_DIRECTORY, WEIGHTS, Step, random_step, register_broker, send_heartbeat
from tests.interop.real_kafka import wait_until
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED

pytestmark = pytest.mark.interop

STEPS = 130
PARALLEL_SCENARIOS = 3
HANG_TIMEOUT_S = 5.0
SCENARIOS = (Scenario("4.4"), Scenario("4.3"), Scenario("4.4", "static"))
LONG_RUN_SCENARIOS = (Scenario("3.9", "static"), Scenario("3.7"), Scenario("3.6", "static"), Scenario("4.0"))


@pytest.fixture(autouse=True)
def _silence_mock_log(caplog: pytest.LogCaptureFixture) -> None:
    # The mock logs every rejection, and a failure message already has the requests and responses.
    caplog.set_level(logging.CRITICAL, "mockcontroller")


def test_f1_mock_controller_responses_match_kafka(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """Only the listed exceptions may differ, and each of them must occur."""
    kafka_tools("4.4.0")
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
    assert sum(tally.compared.values()) > 300 * ROUNDS
    assert tally.excluded.keys() == {exclusion.name for exclusion in (*AVOIDED, *ALLOWED_DIFFERENCES)}


def _run_scenario(directory: Path, seed: int, scenario: Scenario) -> Tally:
    tally = Tally()
    with running_pair(scenario, directory / f"{scenario.quorum}-{scenario.metadata_version}", tally) as pair:
        _compare(pair, random.Random(f"{seed} {scenario}"))
    return tally


def _compare(pair: Pair, rng: random.Random) -> None:
    pair.compare(Step(version=1, message=silence_root_logger))
    # Topics need unfenced brokers.
    for broker_id in (0, 1):
        pair.compare(register_broker(broker_id))
        pair.compare(send_heartbeat(broker_id))
    for difference in ALLOWED_DIFFERENCES:
        for step in difference.example:
            pair.compare(step)
    for avoided in AVOIDED:
        for step in (*avoided.before, avoided.example):
            pair.compare(step)
    for _ in range(STEPS):
        (api_key,) = rng.choices(list(WEIGHTS), list(WEIGHTS.values()))
        pair.compare(random_step(rng, api_key))
    pair.assert_leader_unchanged()


def _check_example_response(pair: Pair, avoided: AvoidedRequest) -> None:
    """Send the example to both sides, and check the response that `AvoidedRequest.same_response` declares."""
    real, mock = (side.normalize(avoided.example, side.send(avoided.example)) for side in pair.sides)
    if avoided.same_response:
        assert real == mock
    else:
        assert isinstance(real, dict)
        assert real["errorCode"] == ErrorCode.UNKNOWN_SERVER_ERROR


def _check_real_side_resigns(pair: Pair, avoided: AvoidedRequest) -> None:
    pair.remember_epoch()
    _check_example_response(pair, avoided)
    wait_until(pair.has_resigned, "the real controller leads again")


def _check_real_side_raises_kraft_version(pair: Pair, avoided: AvoidedRequest) -> None:
    _check_example_response(pair, avoided)
    wait_until(lambda: pair.real.read_leadership().directory_id != NO_DIRECTORY, "kraft.version is raised")
    assert pair.mock.read_leadership().directory_id == NO_DIRECTORY


def _check_real_side_crashes(pair: Pair, avoided: AvoidedRequest) -> None:
    assert pair.real.send(avoided.example) == CLOSED
    pair.mock.send(avoided.example)
    wait_until(lambda: not pair.real_node.alive, "the real controller ends")
    pair.real_node.kill()


def _check_real_side_hangs(pair: Pair, avoided: AvoidedRequest) -> None:
    for side in pair.sides:
        side.update_view(avoided.example, side.send(avoided.example))
    *before, last = avoided.then
    for step in before:
        assert pair.real.send(step) == pair.mock.send(step)
    assert pair.mock.send(last) != CLOSED
    original_timeout_s = pair.real.response_timeout_s
    pair.real.response_timeout_s = HANG_TIMEOUT_S
    # The timeout applies only to a new connection.
    pair.real.close()
    with pytest.raises(TimeoutError):
        pair.real.send(last)
    pair.real.close()
    pair.real.response_timeout_s = original_timeout_s
    pair.real_node.kill()


_EFFECT_CHECKS = {
    Effect.RESIGNS: _check_real_side_resigns,
    Effect.RAISES_KRAFT_VERSION: _check_real_side_raises_kraft_version,
    Effect.CRASHES: _check_real_side_crashes,
    Effect.HANGS: _check_real_side_hangs,
}


def _prepare_example(pair: Pair, avoided: AvoidedRequest) -> None:
    """Restart the real node if the previous example ended it, and send the steps that this example needs."""
    if not pair.real_node.alive:
        pair.real_node.restart()
    for step in avoided.before:
        pair.compare(step)


@pytest.mark.skipif(ROUNDS == 1, reason="the requests that are avoided are sent by make differential")
def test_avoided_requests_affect_only_the_real_controller(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools("4.4.0")
    with running_pair(Scenario("4.4", "static"), tmp_path / "node", Tally()) as pair:
        initial_epoch = pair.mock.read_leadership().epoch
        for avoided in AVOIDED:
            print(avoided.name)
            _prepare_example(pair, avoided)
            check_effect = _EFFECT_CHECKS[avoided.effect]
            check_effect(pair, avoided)
        assert pair.mock.read_leadership().epoch == initial_epoch
