"""Starts real nodes on directories from our ``kafka-storage``, and compares ``kafka-configs`` with Kafka's (C6)."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Literal

import pytest

from kafkaproto.client import ClientConfig, PasswordCredentials
from kafkaproto.client.blocking import AdminClient
from mockcontroller.testing.plugin import GetKafkaTools

from .conftest import NEWEST, RealCluster
from .real_kafka import RealBroker, RealController, Voter, free_port, random_uuid, wait_until

Quorum = Literal["dynamic", "static"]
KRAFT_VERSIONS = {"static": "0", "dynamic": "1"}


def run_our_tool(tool: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", f"kafkaproto.tools.kafka.{tool}", *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def format_with_our_tool(node: RealController | RealBroker, *extra_options: str) -> subprocess.CompletedProcess[str]:
    config = str(node.folder / "server.properties")
    options = node.format_options()
    return run_our_tool("kafka_storage", "format", "-t", node.cluster_id, "-c", config, *options, *extra_options)


@pytest.mark.parametrize(
    ("version", "quorum", "level", "expected_level"),
    [
        ("4.4.0", "dynamic", None, "4.4-IV2"),
        ("4.4.0", "static", "3.9", "3.9-IV0"),
        ("4.2.1", "dynamic", "4.2", "4.2-IV1"),
        ("4.2.1", "static", "4.0", "4.0-IV3"),
        ("4.2.1", "dynamic", "3.7-IV0", "3.7-IV0"),
    ],
)
def test_real_controller_starts_with_the_formatted_levels(
    make_unstarted_controller: Callable[..., RealController],
    kafka_tools: GetKafkaTools,
    version: str,
    quorum: Quorum,
    level: str | None,
    expected_level: str,
) -> None:
    """``level`` is the value of --release-version. A release name or no value selects the latest matching level."""
    node = make_unstarted_controller(version, node_id=3000, quorum=quorum, metadata_version=level, formatted=False)
    result = format_with_our_tool(node)
    assert result.returncode == 0
    assert result.stderr == ""
    node.launch()
    node.wait_until_ready()

    described = kafka_tools(version).features("--bootstrap-controller", node.bootstrap, "describe")
    assert described.returncode == 0
    finalized = dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", described.stdout))
    assert finalized["metadata.version"] == expected_level
    assert finalized["kraft.version"] == KRAFT_VERSIONS[quorum]


@pytest.mark.parametrize(("version", "level"), [("4.2.1", "4.2"), ("4.4.0", None)])
def test_real_quorum_starts_from_our_format(
    make_unstarted_controller: Callable[..., RealController], version: str, level: str | None
) -> None:
    """--initial-controllers on each of two voters, and --no-initial-controllers on an observer that joins them."""
    voters = [Voter(3000 + number, free_port(), random_uuid()) for number in range(2)]
    options = {"metadata_version": level, "formatted": False}
    first, second = (make_unstarted_controller(version, voter.node_id, voters=voters, **options) for voter in voters)
    observer = make_unstarted_controller(version, node_id=3009, join=first, **options)
    for node in (first, second, observer):
        result = format_with_our_tool(node)
        assert result.returncode == 0
        assert result.stderr == ""
        node.launch()
    for node in (first, second, observer):
        node.wait_until_ready()
    wait_until(lambda: first.registered().keys() == {3000, 3001, 3009}, "all three are listed")


@pytest.mark.parametrize(("version", "level", "since"), [("4.4.0", None, "4.3-IV0"), ("4.2.1", "4.2", "4.2-IV0")])
def test_c6_constraint_violation_prevents_format_until_fixed(
    make_unstarted_controller: Callable[..., RealController],
    tmp_path: Path,
    version: str,
    level: str | None,
    since: str,
) -> None:
    node = make_unstarted_controller(version, node_id=3000, quorum="dynamic", metadata_version=level, formatted=False)
    file = node.folder / "server.properties"
    valid_config = file.read_text().replace("process.roles=controller", "process.roles=broker,controller")
    valid_config = re.sub(
        r"listeners=CONTROLLER", f"listeners=PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER", valid_config, count=1
    )
    valid_config += "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"
    file.write_text(valid_config + "log.segment.bytes=1048576\n")
    constraints = tmp_path / "constraints.toml"
    constraints.write_text(f'[[constraint]]\nconfig="log.segment.bytes"\nfrom="{since}"\nat_least=16777216\n')

    result = format_with_our_tool(node, "--config-constraints", str(constraints))
    assert result.returncode == 1
    assert result.stdout == ""
    assert not node.data_folder.exists()
    assert "log.segment.bytes=1048576" in result.stderr
    assert "nothing was formatted" in result.stderr

    file.write_text(valid_config)
    result = format_with_our_tool(node, "--config-constraints", str(constraints))
    assert result.returncode == 0
    assert result.stderr == ""
    node.launch()
    node.wait_until_ready()


@pytest.mark.parametrize("quorum", ["static", "dynamic"])
@pytest.mark.parametrize("version", os.environ.get("KAFKAPROTO_RELEASES", "4.0.2").split())
def test_real_controller_and_separate_broker_start_from_our_format(
    make_unstarted_controller, tmp_path, version, quorum
):
    """Our tools then work against that cluster in the areas where releases differ."""
    release = version[:3]
    level = min(release, "4.0") if quorum == "static" else release
    controller = make_unstarted_controller(
        version, node_id=3000, quorum=quorum, metadata_version=level, formatted=False
    )
    module = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    sasl = {"sasl.enabled.mechanisms": "SCRAM-SHA-512", "listener.name.sasl.scram-sha-512.sasl.jaas.config": module}
    broker = RealBroker(controller, folder=tmp_path, listeners={"SASL": "SASL_PLAINTEXT"}, properties=sasl)
    broker.configure()
    try:
        for node in (controller, broker):
            result = format_with_our_tool(node, "--add-scram", "SCRAM-SHA-512=[name=alice,password=alice]")
            assert result.returncode == 0
            assert result.stderr == ""
            node.launch()
        broker.wait_until_ready()

        check_scram_users_authenticate(controller, broker)
        if release >= "4.0":  # The first release with group configs.
            check_group_can_be_described(broker)
        if release >= "3.9":  # The first release with kraft.version, which can be upgraded from 4.1.
            check_kraft_upgrade(broker, stays_static=quorum == "static" and release < "4.1")
    finally:
        broker.kill()


def check_scram_users_authenticate(controller: RealController, broker: RealBroker) -> None:
    """Alice comes from the format, and Bob is added with ``kafka-configs``."""
    connection = ("--bootstrap-server", broker.bootstrap)
    added = run_our_tool(
        "kafka_configs", *connection, "--alter", "--user", "bob", "--add-config", "SCRAM-SHA-512=[password=bob]"
    )
    assert added.returncode == 0, added.stderr
    wait_until(
        lambda: "bob" in run_our_tool("kafka_configs", *connection, "--describe", "--user", "bob").stdout,
        "bob exists",
    )
    port = re.search(r"name='SASL', host='127.0.0.1', port=(\d+)", controller.log())[1]
    for user in ("alice", "bob"):
        config = ClientConfig(login=PasswordCredentials(user, user))
        with AdminClient(bootstrap_servers=f"127.0.0.1:{port}", config=config) as admin:
            assert admin.describe_cluster().node(1)


def check_group_can_be_described(broker: RealBroker) -> None:
    result = run_our_tool("kafka_configs", "--bootstrap-server", broker.bootstrap, "--describe", "--group", "g")
    assert result.returncode == 0


def check_kraft_upgrade(broker: RealBroker, *, stays_static: bool) -> None:
    """The tool must fail with an explanation exactly if the quorum stays static."""
    connection = ("--bootstrap-server", broker.bootstrap)
    result = run_our_tool("kafka_features", *connection, "upgrade", "--feature", "kraft.version=1")
    assert result.returncode == (1 if stays_static else 0), result
    assert ("still static" in result.stderr) == stays_static, result


def test_kafka_configs_output_matches_kafkas_tool(
    kafka_tools: GetKafkaTools, real_cluster: RealCluster, tmp_path: Path
) -> None:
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
