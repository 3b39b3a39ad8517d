"""Tests the harness in `real_kafka`: nodes start as configured, Kafka's tools reach them, and no process is left."""

from __future__ import annotations

import re
import socket
from collections.abc import Callable
from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.nodes import (
    CLUSTER_ID,
    NodeFailedError,
    RealController,
    Voter,
    describe_cluster,
    random_uuid,
    running_nodes,
)
from tests.support.releases import NEWEST


@pytest.mark.parametrize("version", [NEWEST, "4.2.1", "4.0.2"])
def test_tools_of_several_releases_print_the_cluster_id(
    real_controller: RealController, kafka_tools: GetKafkaTools, version: str
) -> None:
    result = kafka_tools(version).cluster("cluster-id", "--bootstrap-controller", real_controller.bootstrap)
    assert result.returncode == 0
    assert result.stdout == f"Cluster ID: {CLUSTER_ID}\n"
    assert result.stderr == ""
    # A registration that isn't listed under its real address would cost the client a minute.
    assert result.seconds < 20


def test_a_static_quorum_agrees_on_one_active_controller(static_quorum, kafka_tools: GetKafkaTools) -> None:
    for node in static_quorum.nodes.values():
        view = describe_cluster(node.host, node.port)
        assert view.active_id == static_quorum.active_id
        assert set(view.nodes) == {3000, 3001, 3002}
    result = kafka_tools(NEWEST).cluster("cluster-id", "--bootstrap-controller", static_quorum.bootstrap)
    assert result.stdout == f"Cluster ID: {CLUSTER_ID}\n"


@pytest.mark.parametrize(
    ("version", "quorum", "metadata_version", "expected_level", "kraft_version"),
    [
        pytest.param(NEWEST, "dynamic", "4.3", "4.3-IV0", 1, id="release name"),
        pytest.param("4.2.1", "static", "3.9-IV0", "3.9-IV0", 0, id="exact level"),
        pytest.param("4.0.2", "dynamic", None, "4.0-IV3", 1, id="latest by default"),
    ],
)
def test_controller_starts_with_the_requested_quorum_and_metadata_version(
    make_real_controller: Callable[..., RealController],
    kafka_tools: GetKafkaTools,
    version: str,
    quorum: str,
    metadata_version: str | None,
    expected_level: str,
    kraft_version: int,
) -> None:
    controller = make_real_controller(version, quorum=quorum, metadata_version=metadata_version)
    result = kafka_tools(version).features("--bootstrap-controller", controller.bootstrap, "describe")
    assert result.returncode == 0, result
    finalized = dict(re.findall(r"^Feature: (\S+).*FinalizedVersionLevel: (\S+)", result.stdout, re.MULTILINE))
    assert finalized["metadata.version"] == expected_level
    assert finalized.get("kraft.version", "0") == str(kraft_version)


def test_a_node_that_does_not_start_shows_its_log(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    node = RealController(NEWEST, folder=tmp_path, properties={"num.network.threads": "-1"})
    with pytest.raises(NodeFailedError, match=r"num\.network\.threads"), node:
        pass
    assert not node.alive


def test_a_fixed_port_that_is_taken_is_an_error(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with socket.create_server(("127.0.0.1", 0)) as taken:
        node = RealController(NEWEST, folder=tmp_path, port=taken.getsockname()[1])
        with pytest.raises(NodeFailedError, match="Address already in use"), node:
            pass
    assert node not in running_nodes()


def test_stopped_nodes_are_gone(make_real_controller: Callable[..., RealController]) -> None:
    controller = make_real_controller(NEWEST)
    assert controller in running_nodes()
    controller.stop()
    assert not controller.alive
    assert controller not in running_nodes()
    with pytest.raises(OSError, match="refused"):
        socket.create_connection((controller.host, controller.port), timeout=5)


def test_random_uuid_has_the_length_of_a_kafka_uuid() -> None:
    unpadded_base64_length = 22  # Of 16 bytes.
    assert len(random_uuid()) == unpadded_base64_length


def test_voter_has_a_loopback_address() -> None:
    assert Voter(node_id=3000, port=19093, directory_id=random_uuid()).address == "127.0.0.1:19093"
