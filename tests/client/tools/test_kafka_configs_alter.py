"""``kafka-configs --alter`` sends each change to the responsible node, and prints no values.

``nodes`` scripts controller 3000 and the brokers 1 and 2, which accept every change. ``at_broker`` bootstraps from
broker 1. C8 refers to docs/dev/requirements.md. ``tests/client/interop`` compares the output with that of Kafka's own
tool.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.messages import (
    IncrementalAlterConfigsRequest,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka.config_changes import parse_added
from kafkaproto.tools.kafka.kafka_configs import main
from kafkaproto.tools.runner import ToolError
from tests.support.client import scripted_configs
from tests.support.client.scripted import ScriptedNode
from tests.support.client.scripted_configs import Cluster, make_alter_handler
from tests.support.commands import in_process

nodes = scripted_configs.nodes

CANARY = "canary-7b1f"
"""A secret that must appear in no output."""
SET = ConfigOperation.SET
DELETE = ConfigOperation.DELETE


def run(*arguments: str) -> in_process.RunResult:
    return in_process.run(main, *arguments)


def list_changes(node: ScriptedNode) -> list[tuple[int, str, list[tuple[str, int, str | None]]]]:
    """Return the type, name and operations of each resource that the node was asked to alter."""
    changes = []
    for request in node.received:
        if isinstance(request.body, IncrementalAlterConfigsRequest):
            for resource in request.body.resources:
                operations = [(config.name, config.config_operation, config.value) for config in resource.configs]
                changes.append((resource.resource_type, resource.resource_name, operations))
    return changes


@pytest.mark.parametrize(
    ("options", "resource_type", "name", "line"),
    [
        (
            "--entity-type brokers --entity-name 2",
            ConfigResourceType.BROKER,
            "2",
            "Completed updating config for broker 2.",
        ),
        ("--broker 2", ConfigResourceType.BROKER, "2", "Completed updating config for broker 2."),
        (
            "--entity-type brokers --entity-default",
            ConfigResourceType.BROKER,
            "",
            "Completed updating default config for brokers in the cluster.",
        ),
        (
            "--broker-defaults",
            ConfigResourceType.BROKER,
            "",
            "Completed updating default config for brokers in the cluster.",
        ),
        (
            "--entity-type topics --entity-name t",
            ConfigResourceType.TOPIC,
            "t",
            "Completed updating config for topic t.",
        ),
        ("--topic t", ConfigResourceType.TOPIC, "t", "Completed updating config for topic t."),
        (
            "--entity-type groups --entity-name g",
            ConfigResourceType.GROUP,
            "g",
            "Completed updating config for group g.",
        ),
        ("--group g", ConfigResourceType.GROUP, "g", "Completed updating config for group g."),
        (
            "--entity-type client-metrics --entity-name s",
            ConfigResourceType.CLIENT_METRICS,
            "s",
            "Completed updating config for client-metric s.",
        ),
        (
            "--client-metrics s",
            ConfigResourceType.CLIENT_METRICS,
            "s",
            "Completed updating config for client-metric s.",
        ),
        (
            "--broker-logger 3000",
            ConfigResourceType.BROKER_LOGGER,
            "3000",
            "Completed updating config for broker-logger 3000.",
        ),
    ],
)
def test_every_entity_is_altered_at_the_active_controller(
    nodes: Cluster, options: str, resource_type: int, name: str, line: str
) -> None:
    change = ("--alter", "--add-config", "a=1,b=[x,y],c=", "--delete-config", "d, e")
    assert run(*nodes.at_controller, *options.split(), *change) == (0, f"{line}\n", "")
    expected = [("a", SET, "1"), ("b", SET, "x,y"), ("c", SET, ""), ("d", DELETE, None), ("e", DELETE, None)]
    assert list_changes(nodes.controller) == [(resource_type, name, expected)]


def test_broker_configs_are_altered_at_that_broker(nodes: Cluster) -> None:
    """A broker validates its own configs, so the request must not go to the bootstrap broker."""
    assert run(*nodes.at_broker, "--broker", "2", "--alter", "--add-config", "a=1").code == 0
    assert list_changes(nodes.first_broker) == []
    assert list_changes(nodes.second_broker) == [(ConfigResourceType.BROKER, "2", [("a", SET, "1")])]


def test_broker_defaults_are_altered_at_the_bootstrap_broker(nodes: Cluster) -> None:
    assert run(*nodes.at_broker, "--broker-defaults", "--alter", "--add-config", "a=1").code == 0
    assert list_changes(nodes.first_broker) == [(ConfigResourceType.BROKER, "", [("a", SET, "1")])]


def test_configs_are_added_from_a_file(nodes: Cluster, tmp_path: Path) -> None:
    file = tmp_path / "add.properties"
    file.write_text("a = 1\nb=[x],y\n")
    code, _, err = run(*nodes.at_controller, "--broker-defaults", "--alter", "--add-config-file", str(file))
    assert code == 0
    assert err == ""
    assert list_changes(nodes.controller) == [(ConfigResourceType.BROKER, "", [("a", SET, "1"), ("b", SET, "[x],y")])]


def test_value_too_long_for_the_protocol_is_an_error_and_nothing_is_sent(nodes: Cluster, tmp_path: Path) -> None:
    file = tmp_path / "add.properties"
    file.write_text("a=" + "x" * 50_000)
    code, _, err = run(*nodes.at_controller, "--broker-defaults", "--alter", "--add-config-file", str(file))
    assert code == 1
    assert "configs[0].value: IncrementalAlterConfigs can't be sent: a string of 50000 bytes, more than 32767" in err
    assert "xxx" not in err
    assert list_changes(nodes.controller) == []


def test_rejection_shows_the_servers_reason_but_no_value(nodes: Cluster) -> None:
    """Kafka's own tool repeats the values from the command line (C8)."""
    nodes.controller.handlers[ApiKey.INCREMENTAL_ALTER_CONFIGS] = make_alter_handler(
        ErrorCode.INVALID_CONFIG, "ssl.key.password=[hidden]: too long"
    )
    code, out, err = run(
        *nodes.at_controller, "--broker-defaults", "--alter", "--add-config", f"ssl.key.password={CANARY}"
    )
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert "INVALID_CONFIG (40)" in err
    assert "too long" in err
    assert CANARY not in err


def test_added_configs_are_split_at_commas_outside_brackets() -> None:
    assert parse_added("a=1") == {"a": "1"}
    assert parse_added(" a = 1 , b=[x,y],c=z=w,d=") == {"a": "1", "b": "x,y", "c": "z=w", "d": ""}


@pytest.mark.parametrize("text", ["a", "a=1,b", "=1", f"a=1,{CANARY}"])
def test_malformed_added_configs_are_rejected_without_repeating_them(nodes: Cluster, text: str) -> None:
    with pytest.raises(ToolError) as raised:
        parse_added(text)
    assert CANARY not in str(raised.value)
    code, out, err = run(*nodes.at_controller, "--broker-defaults", "--alter", "--add-config", text)
    assert code == 1
    assert out == ""
    assert CANARY not in err
    assert nodes.controller.received == []


def test_loggers_are_altered_at_their_own_node(nodes: Cluster) -> None:
    assert run(*nodes.at_broker, "--alter", "--broker-logger", "2", "--add-config", "root=WARN").code == 0
    assert list_changes(nodes.second_broker) == [(ConfigResourceType.BROKER_LOGGER, "2", [("root", SET, "WARN")])]
