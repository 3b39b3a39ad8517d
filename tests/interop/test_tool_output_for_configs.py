"""Runs one sequence of commands with our ``kafka-configs`` and with Kafka's against a real cluster."""

from pathlib import Path

from mockcontroller.testing.plugin import GetKafkaTools

from .conftest import NEWEST, RealCluster
from .our_tools import run_our_tool


def test_kafka_configs_output_matches_kafkas_tool(
    kafka_tools: GetKafkaTools, real_cluster: RealCluster, tmp_path: Path
) -> None:
    """The commands share one cluster: later ones describe and delete the configs that earlier ones set."""
    # By default, Kafka's tool retries an unsupported request for a minute.
    client_config = tmp_path / "client.properties"
    client_config.write_text("default.api.timeout.ms=4000\nrequest.timeout.ms=3000\n")
    broker = ("--bootstrap-server", real_cluster.broker.bootstrap)
    controller = ("--bootstrap-controller", real_cluster.controller.bootstrap)

    def assert_tools_agree(connection: tuple[str, str], options: str) -> None:
        arguments = (*connection, "--command-config", str(client_config), *options.split())
        expected = kafka_tools(NEWEST).configs(*arguments)
        actual = run_our_tool("kafka_configs", *arguments)
        assert actual.returncode == expected.returncode, options
        assert actual.stdout == expected.stdout, options
        assert "Traceback" not in actual.stderr

    for options in (
        "--broker 1 --alter --add-config log.cleaner.threads=2,num.io.threads=[9]",
        "--broker 1 --describe",
        "--entity-type brokers --entity-default --alter --add-config background.threads=11",
        "--entity-type brokers --describe",
        "--entity-type brokers --entity-name 1 --describe --all",
        "--broker-defaults --describe --all",
        "--broker 1 --alter --delete-config log.cleaner.threads,nosuch",
        "--broker 1 --alter --add-config log.cleaner.threads=abc",
        "--broker 1 --alter --add-config a.b=1 --delete-config a.b",
        "--broker 1 --alter --add-config ssl.keystore.password=abc",
        "--broker 99 --describe",
        "--entity-type topics --describe",
        "--topic nosuch --describe",
        "--topic nosuch --alter --add-config retention.ms=1",
        "--broker x --describe",
        "--broker 1 --alter",
    ):
        assert_tools_agree(broker, options)
    for options in (
        "--broker 1 --alter --add-config num.io.threads=8",
        "--broker 1 --describe",
        f"--broker {real_cluster.controller.node_id} --describe --all",
        "--broker-defaults --describe",
        "--broker-defaults --alter --delete-config background.threads",
        "--broker 4711 --alter --add-config num.io.threads=8",
        "--entity-type topics --describe",
        "--topic nosuch --alter --add-config retention.ms=1",
    ):
        assert_tools_agree(controller, options)
