"""N1, N4: configuring real nodes to join a mock, up to the point where Java would start."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import trio

from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller import MockController, running, running_cluster
from mockcontroller.command import real_kafka as command
from mockcontroller.real_kafka import process
from mockcontroller.real_kafka.process import NodeFailedError, free_port
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum, join_mock
from mockcontroller.testing.plugin import GetKafkaTools, StartRealNode


@pytest.fixture(autouse=True)
def _without_java(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process, "KafkaTools", lambda version: None)


def test_a_dynamic_quorum_is_found_by_its_addresses() -> None:
    """A follower's address is enough, and an unreachable address is skipped."""
    with running_cluster(nodes="3000=4.4,3001=4.4") as cluster:
        bootstrap = f"127.0.0.1:{free_port()},{cluster.nodes[3001].bootstrap}"
        quorum = find_quorum(bootstrap)
        assert quorum.cluster_id == cluster.cluster_id
        assert quorum.listener == "CONTROLLER"
        assert str(quorum.active) == cluster.active.bootstrap
        assert quorum.found_by == ("controller.quorum.bootstrap.servers", bootstrap)


def test_a_static_quorum_is_found_by_its_voters() -> None:
    with running(quorum="static") as mock:
        quorum = find_quorum(mock.bootstrap)
        assert quorum.found_by == ("controller.quorum.voters", f"3000@{mock.bootstrap}")


def test_without_a_leader_there_is_nothing_to_join() -> None:
    with running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4") as cluster:
        address = cluster.nodes[3000].bootstrap
        cluster.kill(3001)
        cluster.kill(3002)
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
    assert properties["broker.heartbeat.interval.ms"] == "100"


def test_addresses_and_directories_of_the_original_cluster_are_replaced(tmp_path: Path) -> None:
    """N4: the node must neither join the real cluster nor open a directory of the real node."""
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
    """N4: the log names the controllers of the real cluster, where the copy would take the real broker's place."""
    (tmp_path / "b" / "__cluster_metadata-0").mkdir()
    with pytest.raises(NodeFailedError, match="If this is a copy, remove that directory from it"):
        copied_broker.format()


def test_a_broker_can_not_have_the_id_of_a_voter() -> None:
    """N4: as in a rehearsal of a combined node whose id the mock has."""
    with running() as mock, pytest.raises(ValueError, match="--node-id 3000: a voter of the quorum has this id"):
        join_mock(mock, "broker", "4.4.0", node_id=3000, server_properties={})


@pytest.fixture
def configure_broker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """A function that returns the command's node. The config has id 7 and plugins; the working directory has id 0."""
    monkeypatch.chdir(tmp_path)
    nodes: list[JoiningNode] = []
    monkeypatch.setattr(command, "_run", nodes.append)
    write_meta_properties(tmp_path / "meta.properties", MetaProperties("cluster", node_id=0))
    config = tmp_path / "server.properties"
    config.write_text(
        "node.id=7\nauthorizer.class.name=A\nremote.log.storage.system.enable=true\nmetric.reporters=M\n"
        "background.threads=4\n"
    )

    def configure(*options: str) -> JoiningNode:
        with running() as mock:
            command.main(["4.4.0", "broker", "-C", mock.bootstrap, "--config", str(config), *options])
        return nodes.pop()

    return configure


def test_id_of_the_data_directory_overrides_the_configured_id(configure_broker) -> None:
    assert configure_broker().node_id == 7
    assert configure_broker("--data-dir", ".").node_id == 0


@pytest.mark.parametrize("options", [[], ["--data-dir", "."]])
def test_copied_config_loads_no_plugins(configure_broker, options: list[str]) -> None:
    """N4: plugins and remote storage could reach the production systems."""
    properties = configure_broker(*options).properties()
    assert properties["background.threads"] == "4"
    assert not {"authorizer.class.name", "remote.log.storage.system.enable", "metric.reporters"} & properties.keys()


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ("4.4.0 broker", "--bootstrap-controller must be given"),
        ("4.4.0 kafka-nothing", "unknown Kafka tool: 'kafka-nothing'"),
        ("--port 1 4.4.0 kafka-cluster", "kafka-cluster: the name of a tool comes right after the version"),
        ("four broker -C 127.0.0.1:1", "not a Kafka version: 'four'"),
    ],
)
def test_invalid_arguments_are_a_usage_error(arguments: str, reason: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as exit_info:
        command.main(arguments.split())
    out, err = capsys.readouterr()
    assert exit_info.value.code == 2
    assert out == ""
    assert err.startswith(f"real-kafka: {reason}")


def test_unreachable_controller_is_reported(capsys: pytest.CaptureFixture[str]) -> None:
    address = f"127.0.0.1:{free_port()}"
    assert command.main(["4.4.0", "broker", "-C", address]) == 1
    assert f"{address} does not respond: " in capsys.readouterr().err


@pytest.fixture
def kafka_tools() -> GetKafkaTools:
    """Real Kafka is left to the interop tests."""
    return lambda version: None  # type: ignore[return-value]


@pytest.fixture
def _not_started(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(JoiningNode, "start", lambda node: node)


@pytest.mark.usefixtures("_not_started")
def test_fixtures_give_each_node_its_own_id(
    mock_controller: MockController, real_broker: StartRealNode, real_controller: Any
) -> None:
    nodes = [real_broker(mock_controller), real_broker(mock_controller, "4.2.1"), real_controller(mock_controller)]
    assert [(node.role, node.node_id, node.version) for node in nodes] == [
        ("broker", 1, "4.4.0"),
        ("broker", 2, "4.2.1"),
        ("controller", 3101, "4.4.0"),
    ]


@pytest.mark.usefixtures("_not_started")
def test_fixture_accepts_node_id_0(mock_controller: MockController, real_broker: StartRealNode) -> None:
    assert real_broker(mock_controller, node_id=0).node_id == 0


@pytest.mark.usefixtures("_not_started")
async def test_fixture_is_awaited_in_trio(
    nursery: trio.Nursery, mock_controller: MockController, real_broker: Any
) -> None:
    node = await real_broker(mock_controller, node_id=4)
    assert node.node_id == 4
