"""Tests how a real node is configured to join a mock, up to the point where Java would start.

Covers N1 and N4 of docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from mockcontroller import running, running_cluster
from mockcontroller.real_kafka import process
from mockcontroller.real_kafka.process import NodeFailedError, reserve_port
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum, join_mock


@pytest.fixture(autouse=True)
def _without_java(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process, "KafkaTools", lambda version: None)


def test_a_dynamic_quorum_is_found_by_its_addresses() -> None:
    """A follower's address is enough, and an unreachable address is skipped."""
    with running_cluster(nodes="3000=4.4,3001=4.4") as cluster:
        bootstrap = f"127.0.0.1:{reserve_port()},{cluster.nodes[3001].bootstrap}"
        quorum = find_quorum(bootstrap)
        assert quorum.cluster_id == cluster.cluster_id
        assert quorum.listener == "CONTROLLER"
        assert str(quorum.active) == cluster.active.bootstrap
        assert quorum.found_by == ("controller.quorum.bootstrap.servers", bootstrap)


def test_a_static_quorum_is_found_by_its_voters() -> None:
    with running(quorum="static") as mock:
        quorum = find_quorum(mock.bootstrap)
        assert quorum.found_by == ("controller.quorum.voters", f"{mock.node_id}@{mock.bootstrap}")


def test_without_a_leader_there_is_nothing_to_join() -> None:
    with running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", killed="3001,3002") as cluster:
        address = cluster.nodes[3000].bootstrap
        with pytest.raises(NodeFailedError, match="cannot find the leader"):
            find_quorum(address)


def test_broker_gets_the_given_properties_and_a_matching_heartbeat_interval() -> None:
    with running(broker_session_timeout_ms=400) as mock:
        node = join_mock(
            mock,
            "broker",
            "4.4.0",
            node_id=5,
            server_properties={"log_retention_ms": 1000, "auto_create_topics_enable": False},
        )
        properties = node.properties()
    assert properties["node.id"] == "5"
    assert properties["process.roles"] == "broker"
    assert properties["log.retention.ms"] == "1000"
    assert properties["auto.create.topics.enable"] == "false"
    assert properties["broker.heartbeat.interval.ms"] == "100", "a quarter of the session timeout"


def test_addresses_and_directories_of_the_original_cluster_are_replaced(tmp_path: Path) -> None:
    """The node must neither join the real cluster nor open a directory of the real node."""
    original_properties = {
        "process.roles": "broker,controller",
        "node.id": "7",
        "broker.id": "7",
        "listeners": "SSL://real.example:9092",
        "advertised.listeners": "SSL://real.example:9092",
        "inter.broker.listener.name": "SSL",
        "listener.name.ssl.ssl.keystore.location": "/real",
        "listener.security.protocol.map": "SSL:SSL",
        "controller.listener.names": "C",
        "controller.quorum.voters": "1@real.example:9093",
        "controller.quorum.bootstrap.servers": "real.example:9093",
        "log.dir": "/real",
        "log.dirs": "/real",
        "metadata.log.dir": "/real",
        "log.retention.ms": "1000",
        "log.dirs.of.something.else": "kept",
    }
    with running() as mock:
        node = JoiningNode(
            "4.4.0",
            "broker",
            find_quorum(mock.bootstrap),
            node_id=1,
            properties=original_properties,
            data_dirs=[tmp_path],
        )
    properties = node.properties()
    assert properties["log.retention.ms"] == "1000"
    assert properties["log.dirs.of.something.else"] == "kept"
    assert properties["log.dirs"] == str(tmp_path)
    assert not [name for name, value in properties.items() if "real" in value]


@pytest.fixture
def copied_broker(tmp_path: Path):
    """A formatted broker with the copied data directories ``a`` and ``b``."""
    with running() as mock:
        data_dirs = [tmp_path / "a", tmp_path / "b"]
        node = JoiningNode("4.4.0", "broker", find_quorum(mock.bootstrap), node_id=1, data_dirs=data_dirs)
        node.format()
        yield node
        node.end()


def test_metadata_log_is_kept_outside_the_copied_directories(copied_broker, tmp_path: Path) -> None:
    data_dirs = [str(tmp_path / "a"), str(tmp_path / "b")]
    properties = copied_broker.properties()
    assert properties["log.dirs"] == ",".join(data_dirs)
    assert properties["metadata.log.dir"] not in data_dirs


def test_copied_metadata_log_is_rejected(copied_broker, tmp_path: Path) -> None:
    """The log names the controllers of the real cluster, where the copy would take the real broker's place."""
    (tmp_path / "b" / "__cluster_metadata-0").mkdir()
    with pytest.raises(NodeFailedError, match="If this is a copy, remove that directory from it"):
        copied_broker.format()


def test_a_broker_can_not_have_the_id_of_a_voter() -> None:
    """This happens when the mock has the id of a combined node, and that node's broker joins it."""
    with (
        running(node_id=3000) as mock,
        pytest.raises(ValueError, match="--node-id 3000: a voter of the quorum has this id"),
    ):
        join_mock(mock, "broker", "4.4.0", node_id=3000, server_properties={})
