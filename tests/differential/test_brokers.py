"""L1: the same seeded requests through a broker's listener, at a real 4.4.0 node and at a mock.

The real node is broker and controller, as a mock with such a listener is. After each change, the next request waits
until the real broker has read it.
"""

from __future__ import annotations

import logging
import random
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from kafkaproto.messages import MetadataRequest
from kafkaproto.protocol.addresses import Address
from mockcontroller import running
from mockcontroller.testing.plugin import GetKafkaTools
from tests.differential.answers import CLOSED, Response
from tests.differential.broker_exceptions import AVOIDED
from tests.differential.broker_side import BrokerSide
from tests.differential.broker_steps import READS, random_step
from tests.differential.config_steps import silence_root_logger
from tests.differential.exceptions import AvoidedRequest, Effect
from tests.differential.pair import Pair, Scenario, Tally
from tests.differential.side import RESPONSE_TIMEOUT_S, Side
from tests.differential.steps import NODE_ID, Step
from tests.interop.real_kafka import CLUSTER_ID, RealCombined, wait_until
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED

pytestmark = pytest.mark.interop

STEPS = 300
METADATA_VERSIONS = "4.4", "4.0", "3.9"
HANG_TIMEOUT_S = 5.0


class BrokerPair(Pair):
    """A pair that is compared at its broker listeners."""

    reads = frozenset(READS)
    avoided = AVOIDED
    allowed_differences = ()

    real: BrokerSide
    mock: BrokerSide

    def connect(self) -> tuple[Side, Side]:
        assert isinstance(self.real_node, RealCombined)
        mock_port = Address.parse(self.mock_node.bootstrap_server).port
        return (
            BrokerSide("real", self.real_node.host, self.real_node.broker_port, self.real_node.port),
            BrokerSide("mock", self.mock_node.host, mock_port, self.mock_node.port),
        )

    def wait_for_the_broker(self) -> None:
        """Return once the real broker has read what is committed."""
        high_watermark = self.real.read_high_watermark()
        wait_until(lambda: self.real.read_applied_offset() + 1 >= high_watermark, "the broker has read the change")

    def compare(self, step: Step) -> Response | None:
        """Compare a step, and wait until the real broker shows its effects."""
        response = super().compare(step)
        if not self.is_read(step):
            self.wait_for_the_broker()
        message = step.message(self.real.view)
        if isinstance(message, MetadataRequest) and message.allow_auto_topic_creation:
            wait_until(lambda: self.real.list_topics() == self.mock.list_topics(), "both have created the same topics")
        return response


@contextmanager
def running_broker_pair(metadata_version: str, directory: Path, tally: Tally) -> Iterator[BrokerPair]:
    scenario = Scenario(metadata_version)
    authorizer = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    with (
        RealCombined(
            scenario.release, NODE_ID, metadata_version=metadata_version, folder=directory, properties=authorizer
        ) as real_node,
        running(
            authorizer="standard",
            super_users="User:ANONYMOUS",
            release="4.4",
            behaviour="vanilla",
            node_id=NODE_ID,
            cluster_id=CLUSTER_ID,
            metadata_version=metadata_version,
            broker_listen="127.0.0.1:0",
        ) as mock_node,
    ):
        pair = BrokerPair(scenario, real_node, mock_node, tally)
        try:
            yield pair
        finally:
            for side in pair.sides:
                side.close()


@pytest.fixture(autouse=True)
def _silence_mock_log(caplog: pytest.LogCaptureFixture) -> None:
    # A failure message already has the requests and responses.
    caplog.set_level(logging.CRITICAL, "mockcontroller")


def test_l1_mock_broker_responses_match_kafka(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools("4.4.0")
    print(f"KAFKAPROTO_SEED={SEED}")
    tally = Tally()
    for round_index in range(ROUNDS):
        rng = random.Random(f"{SEED + round_index} at brokers")
        metadata_version = METADATA_VERSIONS[round_index % len(METADATA_VERSIONS)]
        with running_broker_pair(metadata_version, tmp_path / str(round_index), tally) as pair:
            pair.compare(Step(version=1, message=silence_root_logger))
            for avoided in AVOIDED:
                pair.compare(avoided.example)
            for _ in range(STEPS):
                pair.compare(random_step(rng))
    print(tally)
    assert sum(tally.compared.values()) > 250 * ROUNDS
    assert tally.excluded.keys() == {avoided.name for avoided in AVOIDED}


def _check_real_broker_hangs(pair: BrokerPair, avoided: AvoidedRequest) -> None:
    # The timeout applies only to a new connection.
    pair.real.close()
    pair.real.response_timeout_s = HANG_TIMEOUT_S
    with pytest.raises(TimeoutError):
        pair.real.send(avoided.example)
    pair.real.close()
    pair.real.response_timeout_s = RESPONSE_TIMEOUT_S


def _check_later_responses_differ(pair: BrokerPair, avoided: AvoidedRequest) -> None:
    pair.real.send(avoided.example)
    pair.wait_for_the_broker()
    for step in avoided.then:
        real, mock = (side.normalize(step, side.send(step)) for side in pair.sides)
        assert real != mock, avoided.name


_EFFECT_CHECKS = {Effect.HANGS: _check_real_broker_hangs, Effect.DIFFERS_LATER: _check_later_responses_differ}


@pytest.mark.skipif(ROUNDS == 1, reason="the requests that are avoided are sent by make differential")
def test_avoided_requests_affect_only_the_real_broker(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools("4.4.0")
    # test_same_answers.py covers the request that crashes the controller.
    survivable = [avoided for avoided in AVOIDED if avoided.effect is not Effect.CRASHES]
    with running_broker_pair("4.4", tmp_path, Tally()) as pair:
        for avoided in survivable:
            print(avoided.name)
            for step in avoided.before:
                pair.compare(step)
            assert pair.mock.send(avoided.example) != CLOSED
            check_effect = _EFFECT_CHECKS[avoided.effect]
            check_effect(pair, avoided)
