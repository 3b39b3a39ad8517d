"""Tests that ``kafka-storage format`` reports conflicting properties, and then formats nothing.

``tests/interop`` checks that Kafka's own tool rejects and accepts the same files.
"""

from __future__ import annotations

import pytest

from tests.unit.tools.kafka.storage_node import Node, run_storage_tool

BROKER = {"process_roles": "broker", "listeners": "PLAINTEXT://h:1"}
STATIC = {"controller_quorum_bootstrap_servers": None, "controller_quorum_voters": "1@h:1"}


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"broker_id": "2"}, "broker.id: must be the same as node.id"),
        (
            {"controller_quorum_bootstrap_servers": "x"},
            "controller.quorum.bootstrap.servers: each entry must be HOST:PORT",
        ),
        ({**STATIC, "controller_quorum_voters": "x@h:1"}, "controller.quorum.voters: each entry must be ID@HOST:PORT"),
        ({**STATIC, "controller_quorum_voters": "2@h:1"}, "controller.quorum.voters: must have 1"),
        ({**STATIC, **BROKER}, "controller.quorum.voters: must not have 1"),
        ({"listeners": "CONTROLLER://h:1,PLAINTEXT://h:1"}, "listeners: must not have the port 1 more than once"),
        ({"listeners": "CONTROLLER://h:1,PLAINTEXT://h:2,PLAINTEXT://h:3"}, "the name PLAINTEXT more than once"),
        ({"listeners": "CONTROLLER://h:1"}, "broker advertises, which PLAINTEXT is not"),
        ({"controller_listener_names": "CONTROLLER,X"}, "controller.listener.names: must not have X"),
        ({"process_roles": "controller"}, "must not have PLAINTEXT, which is not a controller listener"),
        ({"process_roles": "broker"}, "must not have CONTROLLER, a controller listener"),
        ({"listener_security_protocol_map": "PLAINTEXT:SSL"}, "listener.security.protocol.map: must have CONTROLLER"),
        ({"listener_security_protocol_map": "CONTROLLER:X,PLAINTEXT:SSL"}, "each entry must be NAME:PROTOCOL"),
        ({"listeners": "CONTROLLER://h:1,FOO://h:2,PLAINTEXT://h:3"}, "listener.security.protocol.map: must have FOO"),
        ({"inter_broker_listener_name": "X"}, "broker advertises, which X is not"),
        (
            {"inter_broker_listener_name": "PLAINTEXT", "security_inter_broker_protocol": "PLAINTEXT"},
            "must not be set together",
        ),
        ({"log_retention_minutes": "0"}, "log.retention.minutes: must be at least 1"),
        ({"cordoned_log_dirs": "/elsewhere"}, "cordoned.log.dirs: must have only exact entries of log.dirs"),
    ],
)
def test_conflicting_properties_are_rejected(node: Node, changes: dict[str, str | None], reason: str) -> None:
    node.write(**changes)
    before = node.hash_files()
    # A static quorum does not allow -N (--no-initial-controllers).
    option = "-g" if "controller_quorum_voters" in changes else "-N"
    code, out, err = run_storage_tool(*node.format_arguments(option))
    assert code == 1
    assert out == ""
    assert node.hash_files() == before
    assert reason in err
    assert err.count("\n") == 1


@pytest.mark.parametrize(
    "changes",
    [
        {"broker_id": "1"},
        {"listeners": "PLAINTEXT://127.0.0.1:1,CONTROLLER://[::1]:1"},
        {"listeners": "CONTROLLER://h:0,PLAINTEXT://h:0"},
        {"listener_security_protocol_map": "controller:ssl,PLAINTEXT:SASL_SSL,MORE:SSL"},
        {"log_retention_ms": "-1", "log_retention_hours": "0"},
        {"cordoned_log_dirs": "*"},
    ],
)
def test_compatible_properties_are_accepted(node: Node, changes: dict[str, str | None]) -> None:
    node.write(**changes)
    assert run_storage_tool(*node.format_arguments("-N")).code == 0
