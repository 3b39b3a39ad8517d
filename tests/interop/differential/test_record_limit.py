"""Sends the requests of `record_limit_cases` to real Kafka and to the mock, which must give the same errors.

``make soak AREA=interop`` runs all releases, and ``make test-extended`` the oldest and the newest.
"""

from contextlib import closing

import pytest

from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import RELEASES, release_facts
from tests.interop.differential.pair import Scenario, Tally, running_pair
from tests.support.differential.record_limit_cases import CASES, register_brokers
from tests.support.differential.side import Side
from tests.support.real_kafka.nodes import RealBroker
from tests.support.releases import NEWEST, NEWEST_RELEASE
from tests.support.seeding import ROUNDS

pytestmark = [pytest.mark.usefixtures("silent_mock_log"), pytest.mark.timeout(300)]

REAL_BROKER_ID = 10
"""An id that the cases do not register."""


def check_cases(release, sides):
    for case in CASES:
        for exchange in case(release):
            for side in sides:
                exchange.check(side)


@pytest.mark.parametrize("release", RELEASES if ROUNDS > 1 else (RELEASES[0], NEWEST_RELEASE))
def test_a_controller_limits_the_records_of_a_request(release, kafka_tools, tmp_path):
    kafka_version = release_facts(release).full
    kafka_tools(kafka_version)  # Skips the test if this release is unavailable.
    with running_pair(Scenario(metadata_version=release, release=kafka_version), tmp_path, Tally()) as pair:
        for side in pair.sides:
            register_brokers(side)
        check_cases(release, pair.sides)


def test_a_broker_passes_on_the_errors_of_the_limit(kafka_tools, tmp_path):
    kafka_tools(NEWEST)  # Skips the test if this release is unavailable.
    with (
        running_pair(Scenario(NEWEST_RELEASE), tmp_path, Tally(), broker_listen="127.0.0.1:0") as pair,
        RealBroker(pair.real_node, REAL_BROKER_ID) as broker,
        closing(Side("real", broker.host, broker.port)) as real,
        closing(Side("mock", *Address.parse(pair.mock_node.bootstrap_server))) as mock,
    ):
        for side in pair.sides:
            register_brokers(side)
        check_cases(NEWEST_RELEASE, (real, mock))
