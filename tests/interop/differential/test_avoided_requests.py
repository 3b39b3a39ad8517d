"""Checks that each avoided request that declares an effect still has that effect on real Kafka, but not on the mock.

The examples of a table share one real node, because it is slow to start.
"""

from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.interop.differential import broker_exceptions, controller_exceptions
from tests.interop.differential.broker_pair import BrokerPair, running_broker_pair
from tests.interop.differential.exceptions import AvoidedRequest, Effect
from tests.interop.differential.pair import Pair, Scenario, Tally, running_pair
from tests.support.differential.responses import CLOSED, get_error_code
from tests.support.differential.steps import NO_DIRECTORY
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST, NEWEST_RELEASE
from tests.support.seeding import ROUNDS

pytestmark = [
    pytest.mark.usefixtures("silent_mock_log"),
    pytest.mark.skipif(ROUNDS == 1, reason="the requests that are avoided are sent by make soak AREA=interop"),
]


def test_avoided_requests_affect_only_the_real_controller(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools(NEWEST)  # Skips the test if this release is unavailable.
    effect_checks = {
        Effect.RESIGNS: _check_real_side_resigns,
        Effect.RAISES_KRAFT_VERSION: _check_real_side_raises_kraft_version,
    }
    with running_pair(Scenario(metadata_version=NEWEST_RELEASE, quorum="static"), tmp_path / "node", Tally()) as pair:
        initial_epoch = pair.mock.read_leadership().epoch
        for avoided in controller_exceptions.AVOIDED:
            if avoided.effect is None:
                continue
            print(avoided.name)
            for step in avoided.before:
                pair.compare(step)
            check_effect = effect_checks[avoided.effect]
            check_effect(pair, avoided)
        assert pair.mock.read_leadership().epoch == initial_epoch


def test_avoided_requests_affect_only_the_real_broker(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools(NEWEST)  # Skips the test if this release is unavailable.
    effect_checks = {Effect.HANGS: _check_real_broker_hangs, Effect.DIFFERS_LATER: _check_later_responses_differ}
    with running_broker_pair(metadata_version=NEWEST_RELEASE, directory=tmp_path, tally=Tally()) as pair:
        for avoided in broker_exceptions.AVOIDED:
            if avoided.effect is None:
                continue
            print(avoided.name)
            for step in avoided.before:
                pair.compare(step)
            assert pair.mock.send(avoided.example) != CLOSED
            check_effect = effect_checks[avoided.effect]
            check_effect(pair, avoided)


def _check_example_response(pair: Pair, avoided: AvoidedRequest) -> None:
    """Send the example to both sides. They must respond alike, unless the table declares the real node's error."""
    real, mock = (side.normalize(avoided.example, side.send(avoided.example)) for side in pair.sides)
    if avoided.real_error is None:
        assert real == mock
    else:
        assert get_error_code(real) == avoided.real_error


def _check_real_side_resigns(pair: Pair, avoided: AvoidedRequest) -> None:
    pair.remember_epoch()
    _check_example_response(pair, avoided)
    wait_until(pair.has_resigned, "the real controller leads again")


def _check_real_side_raises_kraft_version(pair: Pair, avoided: AvoidedRequest) -> None:
    _check_example_response(pair, avoided)
    wait_until(lambda: pair.real.read_leadership().directory_id != NO_DIRECTORY, "kraft.version is raised")
    assert pair.mock.read_leadership().directory_id == NO_DIRECTORY


def _check_real_broker_hangs(pair: BrokerPair, avoided: AvoidedRequest) -> None:
    pair.real.assert_no_response(avoided.example)


def _check_later_responses_differ(pair: BrokerPair, avoided: AvoidedRequest) -> None:
    pair.real.send(avoided.example)
    pair.wait_for_the_broker()
    for step in avoided.then:
        real, mock = (side.normalize(step, side.send(step)) for side in pair.sides)
        assert real != mock, avoided.name
