"""Real nodes and tools of Kafka 3.7 to 3.9 at a mock of 3.9."""

import pytest

from kafkaproto.kraft.controller_rules.features import range_map
from kafkaproto.kraft.metadata.registrations import ControllerRegistration
from kafkaproto.protocol.releases import registered_features, release_of
from mockcontroller import running
from mockcontroller.real_kafka.quorum_member import join_mock

MOCK_ID = 3000
JOINING_ID = 3001
OTHER_VOTER_ID = 3002
METADATA_VERSION = "3.7-IV4"


@pytest.fixture
def mock():
    """A mock of Apache Kafka 3.9. Its quorum is static, since 3.7 has no dynamic quorums."""
    with running(
        release="3.9",
        behaviour="vanilla",
        quorum="static",
        node_id=MOCK_ID,
        voters=[MOCK_ID, JOINING_ID, OTHER_VOTER_ID],
        metadata_version=METADATA_VERSION,
    ) as mock:
        yield mock


@pytest.mark.parametrize("version", ["3.7.2", "3.9.1"])
def test_broker_and_then_controller_join_the_mock(version, mock, kafka_tools):
    """The broker joins first, so that the controller must replay the records that the mock wrote for it."""
    tools = kafka_tools(version)
    with join_mock(mock, "broker", version, node_id=1, server_properties={}) as broker:
        result = tools.features("--bootstrap-server", broker.bootstrap, "describe")
    assert f"FinalizedVersionLevel: {METADATA_VERSION}" in result.stdout

    with join_mock(mock, "controller", version, node_id=JOINING_ID, server_properties={}):
        registration = ControllerRegistration.of(mock.registrations[JOINING_ID])
    assert range_map(registration.features) == registered_features(release_of(version))
