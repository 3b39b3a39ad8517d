"""Sends the same seeded requests to the broker listeners of a real 4.4.0 node and a mock.

This covers L1 in docs/dev/requirements.md. `pair.compare` fails if the two responses differ.
"""

import random
from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.interop.differential.broker_exceptions import AVOIDED
from tests.interop.differential.broker_pair import BrokerPair, running_broker_pair
from tests.interop.differential.broker_steps import draw_broker_step
from tests.interop.differential.config_steps import build_root_logger_change
from tests.interop.differential.controller_exceptions import NAMED_FEATURE
from tests.interop.differential.pair import Tally
from tests.support.releases import NEWEST, NEWEST_RELEASE
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.usefixtures("silent_mock_log")

STEPS = 300
MIN_COMPARED_STEPS = 250
"""A lower bound per round, which detects an entry of AVOIDED that skips too many of the steps."""
METADATA_VERSIONS = NEWEST_RELEASE, "4.0", "3.9"


def _compare_round(pair: BrokerPair, rng: random.Random) -> None:
    pair.compare(build_root_logger_change())
    # The pair must recognize each of these, and count it as excluded instead of sending it.
    for avoided in AVOIDED:
        pair.compare(avoided.example)
    for _ in range(STEPS):
        pair.compare(draw_broker_step(rng))


def test_l1_mock_broker_responses_match_kafka(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools(NEWEST)  # Skips the test if this release is unavailable.
    print(f"KAFKAPROTO_SEED={SEED}")
    tally = Tally()
    for round_index in range(ROUNDS):
        rng = random.Random(f"{SEED + round_index} at brokers")
        metadata_version = METADATA_VERSIONS[round_index % len(METADATA_VERSIONS)]
        with running_broker_pair(metadata_version, tmp_path / str(round_index), tally) as pair:
            _compare_round(pair, rng)

    print(tally)
    assert sum(tally.compared.values()) > MIN_COMPARED_STEPS * ROUNDS
    assert tally.excluded.keys() - {NAMED_FEATURE.name} == {avoided.name for avoided in AVOIDED}
