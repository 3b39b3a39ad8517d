"""Tests how ``real-kafka`` configures a controller with a quorum of its own, without starting Java."""

import pytest

from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller.command import real_kafka as command
from mockcontroller.real_kafka import process
from mockcontroller.real_kafka.own_quorum import ADDRESS_FILE


@pytest.fixture
def configure(tmp_path, monkeypatch):
    """Return a function that runs the command in an empty directory, and returns the unstarted controller."""
    monkeypatch.setattr(process, "KafkaTools", lambda version: None)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    (tmp_path / "data").mkdir()
    monkeypatch.chdir(tmp_path)
    nodes = []
    monkeypatch.setattr(command, "_run", nodes.append)

    def configure(*options, version="4.4.0"):
        command.main([version, "controller", *options])
        return nodes.pop()

    return configure


@pytest.fixture
def earlier_start(configure, tmp_path):
    write_meta_properties(tmp_path / "data/meta.properties", MetaProperties("stored", node_id=7))
    (tmp_path / "data" / ADDRESS_FILE).write_text("127.0.0.1:40123\n")


@pytest.mark.parametrize("options", [(), ("--data-dir", "data"), ("--data-dir", "missing")])
def test_a_controller_without_data_is_the_only_voter_of_a_dynamic_quorum(configure, options):
    node = configure(*options)
    assert node.node_id == 3000
    assert node.format_options() == ["--standalone"]
    assert node.properties()["controller.quorum.bootstrap.servers"] == node.bootstrap


def test_a_release_before_3_9_has_a_static_quorum(configure):
    node = configure(version="3.8.1")
    assert node.format_options() == []
    assert node.properties()["controller.quorum.voters"] == f"3000@{node.bootstrap}"


@pytest.mark.usefixtures("earlier_start")
def test_a_static_quorum_stays_static_on_a_later_release(configure, tmp_path):
    (tmp_path / "data" / ADDRESS_FILE).write_text("7@127.0.0.1:40123\n")
    assert configure("--data-dir", "data").properties()["controller.quorum.voters"] == "7@127.0.0.1:40123"


@pytest.mark.parametrize("line", ["controller.quorum.voters=1@kafka.example:9093", "zookeeper.connect=kafka.example"])
def test_the_hosts_of_a_config_are_not_used(configure, tmp_path, line):
    (tmp_path / "server.properties").write_text(line)
    assert "kafka.example" not in str(configure("--config", "server.properties").properties())


def test_a_new_quorum_has_the_expected_cluster_id_or_else_a_random_one(configure):
    assert configure("--expect-cluster-id", process.CLUSTER_ID).cluster_id == process.CLUSTER_ID
    assert configure().cluster_id != configure().cluster_id


@pytest.mark.usefixtures("earlier_start")
def test_a_second_start_has_the_ids_and_the_port_of_the_first(configure):
    node = configure("--data-dir", "data")
    assert (node.cluster_id, node.node_id, node.port) == ("stored", 7, 40123)
    assert configure("--data-dir", "data", "--port", "40124").port == 40124


@pytest.mark.usefixtures("earlier_start")
def test_a_second_start_fails_if_another_cluster_id_is_expected(capsys):
    assert command.main(["4.4.0", "controller", "--data-dir", "data", "--expect-cluster-id", process.CLUSTER_ID]) == 1
    assert "data belongs to cluster stored" in capsys.readouterr().err


def test_the_data_of_another_quorum_is_rejected(configure, tmp_path, capsys):
    write_meta_properties(tmp_path / "data/meta.properties", MetaProperties("production", node_id=7))
    with pytest.raises(SystemExit, match="2"):
        configure("--data-dir", "data")
    assert "--data-dir data is not empty" in capsys.readouterr().err
