"""Runs one sequence of commands with our ``kafka-configs`` and with Kafka's against a real cluster."""

from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.fixtures import RealCluster
from tests.support.real_kafka.our_tools import run_our_tool
from tests.support.releases import NEWEST

pytestmark = pytest.mark.soak

# The options of each command, in the order in which they run. {broker} and {controller} are the ids of the two nodes.
BROKER_COMMANDS = {
    "set two configs": "--broker {broker} --alter --add-config log.cleaner.threads=2,num.io.threads=[9]",
    "describe dynamic configs": "--broker {broker} --describe",
    "set a cluster default": "--entity-type brokers --entity-default --alter --add-config background.threads=11",
    "describe every broker": "--entity-type brokers --describe",
    "describe all configs": "--entity-type brokers --entity-name {broker} --describe --all",
    "describe all cluster defaults": "--broker-defaults --describe --all",
    "delete a set and an unknown config": "--broker {broker} --alter --delete-config log.cleaner.threads,nosuch",
    "set an invalid value": "--broker {broker} --alter --add-config log.cleaner.threads=abc",
    "set and delete the same config": "--broker {broker} --alter --add-config a.b=1 --delete-config a.b",
    "set a password": "--broker {broker} --alter --add-config ssl.keystore.password=abc",
    "describe an unknown broker": "--broker 99 --describe",
    "describe every topic": "--entity-type topics --describe",
    "describe an unknown topic": "--topic nosuch --describe",
    "alter an unknown topic": "--topic nosuch --alter --add-config retention.ms=1",
    "invalid broker id": "--broker x --describe",
    "alter without a change": "--broker {broker} --alter",
}
CONTROLLER_COMMANDS = {
    "set a broker's config": "--broker {broker} --alter --add-config num.io.threads=8",
    "describe a broker": "--broker {broker} --describe",
    "describe the controller": "--broker {controller} --describe --all",
    "describe cluster defaults": "--broker-defaults --describe",
    "delete a cluster default": "--broker-defaults --alter --delete-config background.threads",
    "alter an unknown broker": "--broker 4711 --alter --add-config num.io.threads=8",
    "describe every topic": "--entity-type topics --describe",
    "alter an unknown topic": "--topic nosuch --alter --add-config retention.ms=1",
}


def test_kafka_configs_output_matches_kafkas_tool(
    kafka_tools: GetKafkaTools, real_cluster: RealCluster, tmp_path: Path
) -> None:
    """The commands share one cluster: later ones describe and delete the configs that earlier ones set."""
    # By default, Kafka's tool retries an unsupported request for a minute.
    client_config = tmp_path / "client.properties"
    client_config.write_text("default.api.timeout.ms=4000\nrequest.timeout.ms=3000\n")
    broker = ("--bootstrap-server", real_cluster.broker.bootstrap)
    controller = ("--bootstrap-controller", real_cluster.controller.bootstrap)

    def assert_tools_agree(connection: tuple[str, str], case: str, template: str) -> None:
        options = template.format(broker=real_cluster.broker.node_id, controller=real_cluster.controller.node_id)
        arguments = (*connection, "--command-config", str(client_config), *options.split())
        expected = kafka_tools(NEWEST).configs(*arguments)
        actual = run_our_tool("kafka_configs", *arguments)
        assert actual.returncode == expected.returncode, case
        assert actual.stdout == expected.stdout, case
        assert "Traceback" not in actual.stderr

    for case, template in BROKER_COMMANDS.items():
        assert_tools_agree(broker, case, template)
    for case, template in CONTROLLER_COMMANDS.items():
        assert_tools_agree(controller, case, template)
