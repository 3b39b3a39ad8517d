"""A mock broker lists quotas in the order of a real broker of its release, through a seeded history of changes."""

import random
from contextlib import closing

import pytest

from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller import running
from tests.interop.differential.broker_pair import BrokerPair
from tests.interop.differential.pair import Scenario, Tally
from tests.support.differential.steps import NODE_ID, fixed_step
from tests.support.mocks.requests import build_request
from tests.support.real_kafka.nodes import CLUSTER_ID, RealCombined
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.usefixtures("silent_mock_log")

STEPS = 60
STEPS_PER_PHASE = 15
"""Phases that add and that remove entities alternate, so that Kafka's maps grow and shrink."""
KEYS = ("producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate")
VALUES = (1e9, 2e9)
"""These are so high that a default quota does not throttle the test."""
TYPES = ("user", "client-id")
NAMES = ("alice", "bob", "app", None)


def _draw_change(rng, *, removes):
    entries = []
    for _ in range(rng.randint(1, 12 if removes else 4)):
        types = rng.sample(TYPES, rng.choice([1, 2, 2]))
        entity = [{"entity_type": entity_type, "entity_name": rng.choice(NAMES)} for entity_type in types]
        keys = KEYS if removes else rng.sample(KEYS, rng.randint(1, len(KEYS)))
        ops = [{"key": key, "value": rng.choice(VALUES), "remove": removes or rng.random() < 0.2} for key in keys]
        entries.append({"entity": entity, "ops": ops})
    return build_request("AlterClientQuotas", entries=entries)


def _draw_filter(rng, component_count):
    components = []
    for entity_type in rng.sample(TYPES, component_count):
        match_type, match = rng.choice([(0, "alice"), (1, None), (2, None), (2, None)])
        components.append({"entity_type": entity_type, "match_type": match_type, "match": match})
    return build_request("DescribeClientQuotas", components=components, strict=rng.random() < 0.2)


@pytest.mark.parametrize("release", RELEASES if ROUNDS > 1 else (RELEASES[0], RELEASES[-1]))
def test_quota_responses_have_kafkas_order(release, kafka_tools, tmp_path):
    version = release_facts(release).full
    kafka_tools(version)  # Skips the test if this release is unavailable.
    rng = random.Random(f"{SEED} {release}")
    tally = Tally()
    with (
        RealCombined(version, NODE_ID, folder=tmp_path) as real,
        running(release=release, node_id=NODE_ID, cluster_id=CLUSTER_ID, broker_listen="127.0.0.1:0") as mock,
    ):
        pair = BrokerPair(Scenario(release, release=version), real, mock, tally)
        with closing(pair.real), closing(pair.mock):
            for index in range(STEPS * ROUNDS):
                removes = index // STEPS_PER_PHASE % 2 == 1
                pair.compare(fixed_step(version=1, message=_draw_change(rng, removes=removes)))
                for component_count in range(len(TYPES) + 1):
                    pair.compare(fixed_step(version=1, message=_draw_filter(rng, component_count)))

    assert not tally.excluded
