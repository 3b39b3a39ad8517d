"""How real nodes are told of a mock: without Java, up to the point where a process would start (N1, N4)."""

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
    """Any node of it tells, and one that doesn't answer is passed over."""
    with running_cluster(nodes="3000=4.4,3001=4.4") as cluster:
        bootstrap = f"127.0.0.1:{free_port()},{cluster.nodes[3001].bootstrap}"
        found = find_quorum(bootstrap)
        assert found.cluster_id == cluster.cluster_id
        assert found.listener == "CONTROLLER"
        assert str(found.active) == cluster.active.bootstrap
        assert found.found_by == ("controller.quorum.bootstrap.servers", bootstrap)


def test_a_static_quorum_is_found_by_its_voters() -> None:
    with running(quorum="static") as mock:
        found = find_quorum(mock.bootstrap)
        assert found.found_by == ("controller.quorum.voters", f"3000@{mock.bootstrap}")


def test_without_a_leader_there_is_nothing_to_join() -> None:
    with running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4") as cluster:
        address = cluster.nodes[3000].bootstrap
        cluster.kill(3001)
        cluster.kill(3002)
        with pytest.raises(NodeFailedError, match="cannot find the leader"):
            find_quorum(address)


def test_the_properties_of_a_broker() -> None:
    """Names with ``_`` for ``.``; heartbeats as often as the mock needs them."""
    with running(broker_session_timeout_ms=400) as mock:
        node = join_mock(mock, "broker", "4.4.0", 5, {"log_retention_ms": 1000, "auto_create_topics_enable": False})
        found = node.properties()
    assert found["node.id"] == "5"
    assert found["process.roles"] == "broker"
    assert found["log.retention.ms"] == "1000"
    assert found["auto.create.topics.enable"] == "false"
    assert found["broker.heartbeat.interval.ms"] == "100"


def test_what_a_file_from_elsewhere_says_of_the_cluster_is_replaced(tmp_path: Path) -> None:
    """N4: neither the real cluster is joined, nor is a folder of the real node opened."""
    given = {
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
        node = JoiningNode("4.4.0", "broker", find_quorum(mock.bootstrap), 1, properties=given, data_dirs=[tmp_path])
    found = node.properties()
    assert found["log.retention.ms"] == "1000"
    assert found["log.dirs.of.something.else"] == "kept"
    assert found["log.dirs"] == str(tmp_path)
    assert not [name for name, value in found.items() if "real" in value or "/real" in value]


def test_the_metadata_of_a_copy_are_not_used(tmp_path: Path) -> None:
    """N4: they name the controllers of the real cluster, where the copy would take the real broker's place."""
    copies = [tmp_path / "a", tmp_path / "b"]
    with running() as mock:
        node = JoiningNode("4.4.0", "broker", find_quorum(mock.bootstrap), 1, data_dirs=copies)
        node.format()
        assert node.properties()["log.dirs"] == f"{copies[0]},{copies[1]}"
        assert Path(node.properties()["metadata.log.dir"]) not in copies
        (copies[1] / "__cluster_metadata-0").mkdir()
        with pytest.raises(NodeFailedError, match="If this is a copy, remove that directory from it"):
            node.format()
        node.end()


def test_a_broker_can_not_have_the_id_of_a_voter() -> None:
    """N4: as in a rehearsal of a combined node whose id the mock has."""
    with running() as mock, pytest.raises(ValueError, match="--node-id 3000: a voter of the quorum has this id"):
        join_mock(mock, "broker", "4.4.0", 3000, {})


def test_the_node_of_a_copy_is_known_by_its_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """N4: what its server.properties has of classes stays away, and so does a remote storage that is in use."""
    nodes: list[JoiningNode] = []
    monkeypatch.setattr(command, "_run", nodes.append)
    write_meta_properties(tmp_path / "meta.properties", MetaProperties("cluster", 0))
    config = tmp_path / "server.properties"
    config.write_text(
        "node.id=7\nauthorizer.class.name=A\nremote.log.storage.system.enable=true\nmetric.reporters=M\n"
        "background.threads=4\n"
    )
    with running() as mock:
        for more in ([], ["--data-dir", str(tmp_path)]):
            command.main(["4.4.0", "broker", "-C", mock.bootstrap, "--config", str(config), *more])
    assert [one.node_id for one in nodes] == [7, 0]
    for found in (one.properties() for one in nodes):
        assert found["background.threads"] == "4"
        assert not {"authorizer.class.name", "remote.log.storage.system.enable", "metric.reporters"} & found.keys()


@pytest.mark.parametrize(
    ("words", "told"),
    [
        ("4.4.0 broker", "--bootstrap-controller must be given"),
        ("4.4.0 kafka-nothing", "unknown Kafka tool: 'kafka-nothing'"),
        ("--port 1 4.4.0 kafka-cluster", "kafka-cluster: the name of a tool comes right after the version"),
        ("four broker -C 127.0.0.1:1", "not a Kafka version: 'four'"),
    ],
)
def test_wrong_options(words: str, told: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as ended:
        command.main(words.split())
    out, err = capsys.readouterr()
    assert ended.value.code == 2
    assert out == ""
    assert err.startswith(f"real-kafka: {told}")


def test_a_controller_that_is_not_there(capsys: pytest.CaptureFixture[str]) -> None:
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
def test_the_fixtures(mock_controller: MockController, real_broker: StartRealNode, real_controller: Any) -> None:
    """Each node has an id of its own."""
    nodes = [real_broker(mock_controller), real_broker(mock_controller, "4.2.1"), real_controller(mock_controller)]
    assert [(one.role, one.node_id, one.version) for one in nodes] == [
        ("broker", 1, "4.4.0"), ("broker", 2, "4.2.1"), ("controller", 3101, "4.4.0")
    ]  # fmt: skip


@pytest.mark.usefixtures("_not_started")
async def test_the_fixtures_in_trio(nursery: trio.Nursery, mock_controller: MockController, real_broker: Any) -> None:
    """The call is awaited, since the mock runs in the same loop."""
    node = await real_broker(mock_controller, node_id=4)
    assert node.node_id == 4
