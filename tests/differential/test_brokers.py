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
from mockcontroller import running
from mockcontroller.testing.plugin import GetKafkaTools
from tests.differential.broker_side import BrokerSide
from tests.interop.real_kafka import CLUSTER_ID, RealCombined, wait_until
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED

from .answers import CLOSED, Answer
from .broker_exceptions import AVOIDED
from .broker_steps import READS, random_step
from .config_steps import quiet_logger
from .exceptions import Effect
from .pair import ANSWER_TIMEOUT_S, Pair, Scenario, Side, Tally
from .steps import NODE_ID, Step

pytestmark = pytest.mark.interop

STEPS = 300
METADATA_VERSIONS = "4.4", "4.0", "3.9"
NO_ANSWER_S = 5.0


class AtBrokers(Pair):
    """Both are asked at their broker's listener."""

    reads = frozenset(READS)
    avoided = AVOIDED
    differing = ()

    real: BrokerSide
    mock: BrokerSide

    def connect(self) -> tuple[Side, Side]:
        assert isinstance(self.node, RealCombined)
        addresses = self.node.bootstrap_server, self.mock_node.bootstrap_server
        real, mock = (int(one.rpartition(":")[2]) for one in addresses)
        return (
            BrokerSide("real", self.node.host, real, self.node.port),
            BrokerSide("mock", self.mock_node.host, mock, self.mock_node.port),
        )

    def wait_for_the_broker(self) -> None:
        """Return once the real broker has read what is committed."""
        end = self.real.committed()
        wait_until(lambda: self.real.read() + 1 >= end, "the broker has read the change")

    def take(self, step: Step) -> Answer:
        answer = super().take(step)
        if not self.is_read(step):
            self.wait_for_the_broker()
        message = step.message(self.real.view)
        if isinstance(message, MetadataRequest) and message.allow_auto_topic_creation:
            wait_until(lambda: self.real.topics() == self.mock.topics(), "both have created the same topics")
        return answer


@contextmanager
def _pair(metadata_version: str, folder: Path, tally: Tally) -> Iterator[AtBrokers]:
    """Boot both."""
    scenario = Scenario(metadata_version)
    authorizer = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    with (
        RealCombined(
            scenario.release, NODE_ID, metadata_version=metadata_version, folder=folder, properties=authorizer
        ) as real,
        running(
            authorizer="standard", super_users="User:ANONYMOUS",
            release="4.4", behaviour="vanilla", node_id=NODE_ID, cluster_id=CLUSTER_ID,
            metadata_version=metadata_version, broker_listen="127.0.0.1:0",
        ) as mock,
    ):  # fmt: skip
        both = AtBrokers(scenario, real, mock, tally)
        try:
            yield both
        finally:
            for side in both.sides:
                side.close()


@pytest.fixture(autouse=True)
def _without_the_mocks_log(caplog: pytest.LogCaptureFixture) -> None:
    # A failure's own text tells what was asked and answered.
    caplog.set_level(logging.CRITICAL, "mockcontroller")


def test_l1_the_same_requests_get_the_same_answers(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """Each entry of the table of exceptions is met."""
    kafka_tools("4.4.0")
    print(f"KAFKAPROTO_SEED={SEED}")
    tally = Tally()
    for number in range(ROUNDS):
        source = random.Random(f"{SEED + number} at brokers")
        with _pair(METADATA_VERSIONS[number % len(METADATA_VERSIONS)], tmp_path / str(number), tally) as both:
            both.take(Step(1, quiet_logger))
            for avoided in AVOIDED:
                both.take(avoided.example)
            for _ in range(STEPS):
                both.take(random_step(source))
    print(tally)
    assert sum(tally.compared.values()) > 250 * ROUNDS
    assert tally.left_out.keys() == {one.name for one in AVOIDED}


@pytest.mark.skipif(ROUNDS == 1, reason="the requests that are avoided are sent by make differential")
def test_what_is_avoided_has_its_effect(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """At the real broker, and not at the mock."""
    kafka_tools("4.4.0")
    with _pair("4.4", tmp_path, Tally()) as both:
        for avoided in AVOIDED:
            if avoided.effect is Effect.ENDS:
                # That is a controller's end, and is tried there.
                continue
            print(avoided.name)
            for step in avoided.before:
                both.take(step)
            assert both.mock.ask(avoided.example) != CLOSED
            both.real.answer_timeout_s = NO_ANSWER_S if avoided.effect is Effect.HANGS else ANSWER_TIMEOUT_S
            both.real.close()
            if avoided.effect is Effect.HANGS:
                with pytest.raises(TimeoutError):
                    both.real.ask(avoided.example)
                both.real.close()
                continue
            both.real.ask(avoided.example)
            both.wait_for_the_broker()
            for step in avoided.then:
                real, mock = (side.plain(step, side.ask(step)) for side in both.sides)
                assert real != mock, avoided.name
