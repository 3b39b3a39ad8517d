"""Tests how ``real-kafka`` handles its arguments, without starting Java (N4 of docs/dev/requirements.md)."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller import running
from mockcontroller.command import real_kafka as command
from mockcontroller.real_kafka import process
from mockcontroller.real_kafka.process import reserve_port
from mockcontroller.real_kafka.quorum_member import JoiningNode

CONFIGURED_ID = 7
STORED_ID = 0


@pytest.fixture(autouse=True)
def _without_java(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process, "KafkaTools", lambda version: None)


@pytest.fixture
def configure_broker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Return a function that runs the command with a config that has plugins, and returns the unstarted broker.

    The config has CONFIGURED_ID, and the working directory is a data directory with STORED_ID.
    """
    monkeypatch.chdir(tmp_path)
    nodes: list[JoiningNode] = []
    monkeypatch.setattr(command, "_run", nodes.append)
    write_meta_properties(tmp_path / "meta.properties", MetaProperties("cluster", node_id=STORED_ID))
    config = tmp_path / "server.properties"
    config.write_text(
        f"node.id={CONFIGURED_ID}\nauthorizer.class.name=A\nremote.log.storage.system.enable=true\nmetric.reporters=M\n"
        "background.threads=4\nadvertised.listeners=PLAINTEXT://kafka.example:9092\n"
    )

    def configure(*options: str) -> JoiningNode:
        with running() as mock:
            command.main(["4.4.0", "broker", "-C", mock.bootstrap, "--config", str(config), *options])
        return nodes.pop()

    return configure


def test_id_of_the_data_directory_overrides_the_configured_id(configure_broker) -> None:
    assert configure_broker().node_id == CONFIGURED_ID
    assert configure_broker("--data-dir", ".").node_id == STORED_ID


def test_node_advertises_no_address_of_the_config(configure_broker) -> None:
    assert "kafka.example" not in str(configure_broker().properties())


@pytest.mark.parametrize("options", [[], ["--data-dir", "."]])
def test_copied_config_loads_no_plugins(configure_broker, options: list[str]) -> None:
    """Plugins and remote storage could reach the production systems."""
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
    address = f"127.0.0.1:{reserve_port()}"
    assert command.main(["4.4.0", "broker", "-C", address]) == 1
    assert f"{address} does not respond: " in capsys.readouterr().err
