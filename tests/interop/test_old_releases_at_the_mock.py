"""Real nodes and tools of Kafka 3.7 to 3.9 at a mock of 3.9."""

import pytest

from kafkaproto.protocol.releases import registered_features, release_of
from mockcontroller import running
from mockcontroller.decisions.features.validation import range_map
from mockcontroller.metadata.registrations import ControllerRegistration
from mockcontroller.real_kafka.quorum_member import join_mock


@pytest.mark.parametrize("version", ["3.7.2", "3.9.1"])
def test_a_broker_and_a_controller_join(version, kafka_tools):
    tools = kafka_tools(version)
    with running(
        release="3.9", behaviour="vanilla", quorum="static", voters="3000,3001,3002", metadata_version="3.7"
    ) as mock:
        with join_mock(mock, "broker", version, node_id=1, server_properties={}) as broker:
            result = tools.features("--bootstrap-server", broker.bootstrap, "describe")
            assert "FinalizedVersionLevel: 3.7-IV4" in result.stdout

        with join_mock(mock, "controller", version, node_id=3001, server_properties={}):
            registration = ControllerRegistration.of(mock.registrations[3001])
            assert range_map(registration.features) == registered_features(release_of(version))
