"""Starts real nodes on directories that our ``kafka-storage`` formatted.

Covers C6 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Literal

import pytest
from javaproperties import join_key_value

from kafkaproto.client import ClientConfig, PasswordCredentials
from kafkaproto.client.blocking import AdminClient
from kafkaproto.protocol.releases import release_of
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.nodes import RealBroker, RealController, Voter, random_uuid, reserve_port, wait_until
from tests.support.real_kafka.our_tools import run_our_tool
from tests.support.releases import NEWEST, list_tested_versions

pytestmark = pytest.mark.soak

Quorum = Literal["dynamic", "static"]
KRAFT_VERSIONS = {"static": "0", "dynamic": "1"}
VERSIONS = list_tested_versions(default="4.0.2")
"""The releases of the `broker` fixture. `make soak` sets several."""

# The first release that has each capability.
KRAFT_VERSION_SINCE = (3, 9)
GROUP_CONFIGS_SINCE = (4, 0)
KRAFT_UPGRADE_SINCE = (4, 1)

SCRAM_PROPERTIES = {
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "listener.name.sasl.scram-sha-512.sasl.jaas.config": (
        "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    ),
}


def parse_release(version: str) -> tuple[int, int]:
    """Return the major and minor numbers of a version."""
    major, minor, *_ = version.split(".")
    return int(major), int(minor)


def format_with_our_tool(node: RealController | RealBroker, *extra_options: str) -> subprocess.CompletedProcess[str]:
    config = str(node.folder / "server.properties")
    options = node.format_options()
    return run_our_tool("kafka_storage", "format", "-t", node.cluster_id, "-c", config, *options, *extra_options)


def format_and_launch(node: RealController | RealBroker, *extra_options: str) -> None:
    """Format the node's directory, which must succeed without warnings, and launch the node without waiting."""
    result = format_with_our_tool(node, *extra_options)
    assert result.returncode == 0
    assert result.stderr == ""
    node.launch()


@pytest.mark.parametrize(
    ("version", "quorum", "level", "expected_level"),
    [
        pytest.param("4.4.0", "dynamic", None, "4.4-IV2", id="latest level by default"),
        pytest.param("4.4.0", "static", "3.9", "3.9-IV0", id="4.4 at an older release"),
        pytest.param("4.2.1", "dynamic", "4.2", "4.2-IV1", id="4.2 at its own release"),
        pytest.param("4.2.1", "static", "4.0", "4.0-IV3", id="4.2 at an older release"),
        pytest.param("4.2.1", "dynamic", "3.7-IV0", "3.7-IV0", id="exact level"),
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
    format_and_launch(node)
    node.wait_until_ready()

    described = kafka_tools(version).features("--bootstrap-controller", node.bootstrap, "describe")
    assert described.returncode == 0
    finalized = dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", described.stdout))
    assert finalized["metadata.version"] == expected_level
    assert finalized["kraft.version"] == KRAFT_VERSIONS[quorum]


@pytest.mark.parametrize(("version", "level"), [("4.2.1", "4.2"), (NEWEST, None)])
def test_real_quorum_starts_from_our_format(
    make_unstarted_controller: Callable[..., RealController], version: str, level: str | None
) -> None:
    """Two voters are formatted with --initial-controllers, and an observer with --no-initial-controllers."""
    voters = [Voter(node_id, port=reserve_port(), directory_id=random_uuid()) for node_id in (3000, 3001)]
    options = {"metadata_version": level, "formatted": False}
    first, second = (make_unstarted_controller(version, voter.node_id, voters=voters, **options) for voter in voters)
    observer = make_unstarted_controller(version, node_id=3009, join=first, **options)
    for node in (first, second, observer):
        format_and_launch(node)
    for node in (first, second, observer):
        node.wait_until_ready()
    wait_until(lambda: first.registered().keys() == {3000, 3001, 3009}, "all three are listed")


def build_combined_config(controller: RealController) -> str:
    """Return the controller's server.properties with the broker role added."""
    properties = controller.properties() | {
        "process.roles": "broker,controller",
        "listeners": f"PLAINTEXT://127.0.0.1:{reserve_port()},CONTROLLER://{controller.bootstrap}",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    }
    return "".join(f"{join_key_value(name, value)}\n" for name, value in properties.items())


@pytest.mark.parametrize(("version", "level", "since"), [(NEWEST, None, "4.3-IV0"), ("4.2.1", "4.2", "4.2-IV0")])
def test_config_constraint_violation_prevents_format_until_fixed(
    make_unstarted_controller: Callable[..., RealController],
    tmp_path: Path,
    version: str,
    level: str | None,
    since: str,
) -> None:
    """The constraint applies from the metadata.version ``since``, which is below the formatted ``level``."""
    node = make_unstarted_controller(version, node_id=3000, quorum="dynamic", metadata_version=level, formatted=False)
    file = node.folder / "server.properties"
    # The constraint on log.segment.bytes applies only to a node with the broker role.
    valid_config = build_combined_config(node)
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
    format_and_launch(node, "--config-constraints", str(constraints))
    node.wait_until_ready()


@pytest.fixture(
    scope="module", params=[(version, quorum) for version in VERSIONS for quorum in KRAFT_VERSIONS], ids="-".join
)
def broker(request, kafka_tools, tmp_path_factory):
    """A running broker of each release and kind of quorum. It and its controller are formatted with the user Alice."""
    version, quorum = request.param
    kafka_tools(version)  # Skips the test if this release cannot run.
    level = release_of(version)
    if quorum == "static":
        # These cases also cover a newer release that starts from an older level.
        level = min(level, "4.0", key=parse_release)
    controller = RealController(
        version, quorum=quorum, metadata_version=level, folder=tmp_path_factory.mktemp("controller")
    )
    broker = RealBroker(
        controller,
        folder=tmp_path_factory.mktemp("broker"),
        listeners={"SASL": "SASL_PLAINTEXT"},
        properties=SCRAM_PROPERTIES,
    )
    controller.configure()
    broker.configure()
    try:
        for node in (controller, broker):
            format_and_launch(node, "--add-scram", "SCRAM-SHA-512=[name=alice,password=alice]")
        broker.wait_until_ready()
        yield broker
    finally:
        broker.kill()
        controller.stop()


def test_scram_users_authenticate(broker: RealBroker) -> None:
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
    # The broker chose a free port, which the controller logs with the registration.
    endpoint = re.search(r"name='SASL', host='127.0.0.1', port=(?P<port>\d+)", broker.controller.log())
    assert endpoint is not None
    port = endpoint["port"]
    for user in ("alice", "bob"):
        config = ClientConfig(login=PasswordCredentials(user, user))
        with AdminClient(bootstrap_servers=f"127.0.0.1:{port}", config=config) as admin:
            assert admin.describe_cluster().node(broker.node_id)


def test_group_configs_can_be_described(broker: RealBroker) -> None:
    if parse_release(broker.version) < GROUP_CONFIGS_SINCE:
        pytest.skip("this release has no group configs")
    result = run_our_tool("kafka_configs", "--bootstrap-server", broker.bootstrap, "--describe", "--group", "g")
    assert result.returncode == 0


def test_kraft_version_upgrade_fails_only_if_the_quorum_stays_static(broker: RealBroker) -> None:
    release = parse_release(broker.version)
    if release < KRAFT_VERSION_SINCE:
        pytest.skip("this release has no kraft.version")
    stays_static = broker.controller.quorum == "static" and release < KRAFT_UPGRADE_SINCE

    connection = ("--bootstrap-server", broker.bootstrap)
    result = run_our_tool("kafka_features", *connection, "upgrade", "--feature", "kraft.version=1")

    assert result.returncode == (1 if stays_static else 0), result
    assert ("still static" in result.stderr) == stays_static, result
