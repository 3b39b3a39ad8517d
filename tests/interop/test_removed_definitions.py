"""Compares the bundled definitions of the API versions that Kafka 4.0 removed with the client jar of 3.9."""

from kafkaproto.removed_versions import DIRECTORY
from kafkaproto.schema.directories import data_directory
from scripts.import_release.removed_versions import iter_removed_definitions


def test_removed_versions_are_those_of_3_9(kafka_tools):
    (jar,) = [jar for jar in kafka_tools("3.9.1").distribution.jars if jar.name == "kafka-clients-3.9.1.jar"]
    bundled = {path.name: path.read_text() for path in (data_directory() / DIRECTORY).iterdir()}
    assert bundled == dict(iter_removed_definitions(jar))
