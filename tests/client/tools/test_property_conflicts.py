"""Tests that ``kafka-storage format`` reports conflicting properties, and then formats nothing.

Each case changes these properties of ``node``. In a change, ``_`` stands for a dot, and ``None`` omits the property::

    node.id=1
    process.roles=broker,controller
    listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
    controller.listener.names=CONTROLLER
    controller.quorum.bootstrap.servers=127.0.0.1:19093

``tests/client/interop`` checks that Kafka's own tool rejects and accepts the same files.
"""

from __future__ import annotations

import pytest

from tests.support.client.storage_node import Node, run_storage_tool

BROKER_ONLY = {"process_roles": "broker", "listeners": "PLAINTEXT://h:1"}


def assert_format_is_rejected(node: Node, *options: str, reason: str) -> None:
    """Check that formatting fails with the reason in one line, and changes no file."""
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments(*options))
    assert code == 1
    assert out == ""
    assert node.hash_files() == before
    assert reason in err
    assert err.count("\n") == 1


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"broker_id": "2"}, "broker.id: must be the same as node.id"),
        (
            {"controller_quorum_bootstrap_servers": "x"},
            "controller.quorum.bootstrap.servers: each entry must be HOST:PORT",
        ),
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
    assert_format_is_rejected(node, "--no-initial-controllers", reason=reason)


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        pytest.param({"controller_quorum_voters": "x@h:1"}, "each entry must be ID@HOST:PORT", id="id is not a number"),
        pytest.param({"controller_quorum_voters": "2@h:1"}, "must have 1", id="controller is not a voter"),
        pytest.param({"controller_quorum_voters": "1@h:1", **BROKER_ONLY}, "must not have 1", id="broker is a voter"),
    ],
)
def test_invalid_static_voters_are_rejected(node: Node, changes: dict[str, str], reason: str) -> None:
    node.write(controller_quorum_bootstrap_servers=None, **changes)
    assert_format_is_rejected(node, reason=f"controller.quorum.voters: {reason}")


@pytest.mark.parametrize(
    "changes",
    [
        pytest.param({"broker_id": "1"}, id="broker.id equals node.id"),
        pytest.param({"listeners": "PLAINTEXT://127.0.0.1:1,CONTROLLER://[::1]:1"}, id="same port on IPv4 and IPv6"),
        pytest.param({"listeners": "CONTROLLER://h:0,PLAINTEXT://h:0"}, id="port 0 twice"),
        pytest.param(
            {"listener_security_protocol_map": "controller:ssl,PLAINTEXT:SASL_SSL,MORE:SSL"},
            id="protocol map with lower case and an unused name",
        ),
        pytest.param(
            {"log_retention_ms": "-1", "log_retention_hours": "0"}, id="retention in ms overrides invalid hours"
        ),
        pytest.param({"cordoned_log_dirs": "*"}, id="all directories cordoned"),
    ],
)
def test_compatible_properties_are_accepted(node: Node, changes: dict[str, str | None]) -> None:
    node.write(**changes)
    assert run_storage_tool(*node.format_arguments("--no-initial-controllers")).code == 0
