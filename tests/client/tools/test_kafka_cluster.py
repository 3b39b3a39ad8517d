"""The output and exit codes of the ``kafka-cluster`` commands that Kafka's own tool has too.

Each test scripts a cluster of one node. ``-C`` is --bootstrap-controller, and ``-i`` is --id.
Messages promise only what happens (D18 in docs/dev/requirements.md).
"""

from __future__ import annotations

import subprocess
import sys

import pytest

from kafkaproto.client import Address
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka.kafka_cluster import main
from tests.client.tools import served_node
from tests.client.tools.served_node import NO_ACTIVE_CONTROLLER, NODE_ID, ServedNode, read_error_line
from tests.support.client.scripted import (
    CLUSTER_ID,
    build_cluster_response,
    build_unregister_broker_response,
    build_unregister_controller_response,
)

Capture = pytest.CaptureFixture[str]


broker = served_node.broker
controller = served_node.controller


def test_cluster_id_is_printed(controller: ServedNode, capsys: Capture) -> None:
    assert main(["cluster-id", "-C", controller.bootstrap]) == 0
    assert capsys.readouterr() == (f"Cluster ID: {CLUSTER_ID}\n", "")


def test_list_endpoints_prints_the_controllers(controller: ServedNode, capsys: Capture) -> None:
    assert main(["list-endpoints", "--bootstrap-controller", controller.bootstrap]) == 0
    out, err = capsys.readouterr()
    assert [line.split() for line in out.splitlines()] == [
        ["ID", "HOST", "PORT", "RACK", "ENDPOINT_TYPE"],
        [str(NODE_ID), "127.0.0.1", str(controller.address.port), "null", "controller"],
    ]
    assert err == ""


def test_list_endpoints_prints_the_state_of_brokers(broker: ServedNode, capsys: Capture) -> None:
    assert main(["list-endpoints", "--bootstrap-server", broker.bootstrap, "--include-fenced-brokers"]) == 0
    assert [line.split()[-2:] for line in capsys.readouterr().out.splitlines()] == [
        ["STATE", "ENDPOINT_TYPE"],
        ["unfenced", "broker"],
    ]


def test_control_characters_from_a_server_are_escaped(controller: ServedNode, capsys: Capture) -> None:
    host = "a\x1b]0;b\x07\x9b31m\nID"
    response = build_cluster_response(NODE_ID, (NODE_ID, Address(host, port=1)))
    response.cluster_id = "\x1b[2J"
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = response
    assert main(["cluster-id", "-C", controller.bootstrap]) == 0
    assert main(["list-endpoints", "-C", controller.bootstrap]) == 0
    cluster_id, _, row = capsys.readouterr().out.splitlines()
    assert cluster_id == r"Cluster ID: \x1b[2J"
    assert row.split() == [str(NODE_ID), r"a\x1b]0;b\x07\x9b31m\nID", "1", "null", "controller"]


def test_include_fenced_brokers_is_rejected_at_a_controller(controller: ServedNode, capsys: Capture) -> None:
    assert main(["list-endpoints", "-C", controller.bootstrap, "--include-fenced-brokers"]) == 1
    assert "--include-fenced-brokers requires --bootstrap-server" in read_error_line(capsys)


def test_api_versions_reports_an_unreachable_node_and_succeeds(controller: ServedNode, capsys: Capture) -> None:
    address = controller.address
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(
        NODE_ID, (NODE_ID, address), (9990, Address("127.0.0.1", port=1))
    )
    assert main(["api-versions", "-C", controller.bootstrap]) == 0
    out, err = capsys.readouterr()
    heading, *api_lines, closing_line, unreachable_line = out.splitlines()
    assert heading == f"{address} (id: {NODE_ID} rack: null isFenced: false) -> ("
    assert "\tUnregisterController(94): 0 [usable: 0]" in api_lines
    assert closing_line == ")"
    assert unreachable_line.startswith(
        "127.0.0.1:1 (id: 9990 rack: null isFenced: false) -> ERROR: can't reach 127.0.0.1:1: "
    )
    assert err == ""


@pytest.mark.parametrize(
    ("command", "key", "response", "success_line"),
    [
        (
            "unregister",
            ApiKey.UNREGISTER_BROKER,
            build_unregister_broker_response(),
            "Broker 5 is no longer registered.\n",
        ),
        (
            "unregister-controller",
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(),
            "Controller 5 is no longer registered.\n",
        ),
    ],
)
def test_unregistering_prints_a_confirmation(
    controller: ServedNode, capsys: Capture, command: str, key: int, response: Message, success_line: str
) -> None:
    controller.node.handlers[key] = response
    assert main([command, "-C", controller.bootstrap, "--id", "5"]) == 0
    assert capsys.readouterr() == (success_line, "")


@pytest.mark.parametrize(
    ("command", "key", "response", "name"),
    [
        (
            "unregister",
            ApiKey.UNREGISTER_BROKER,
            build_unregister_broker_response(ErrorCode.BROKER_ID_NOT_REGISTERED, message="x"),
            "BROKER_ID_NOT_REGISTERED (102)",
        ),
        (
            "unregister",
            ApiKey.UNREGISTER_BROKER,
            build_unregister_broker_response(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, message=None),
            "CLUSTER_AUTHORIZATION_FAILED (31)",
        ),
        (
            "unregister-controller",
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, message="x"),
            "CONTROLLER_ID_NOT_REGISTERED (136)",
        ),
        (
            "unregister-controller",
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(ErrorCode.INVALID_REQUEST, message="x"),
            "INVALID_REQUEST (42)",
        ),
        (
            "unregister-controller",
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, message=None),
            "CLUSTER_AUTHORIZATION_FAILED (31)",
        ),
        (
            "unregister-controller",
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(code=999, message=None),
            "ERROR_999 (999)",
        ),
    ],
)
def test_rejected_unregistration_exits_with_1(
    controller: ServedNode, capsys: Capture, command: str, key: int, response: Message, name: str
) -> None:
    controller.node.handlers[key] = response
    assert main([command, "-C", controller.bootstrap, "-i", "5"]) == 1
    assert name in read_error_line(capsys)


@pytest.mark.parametrize(("command", "role"), [("unregister-controller", "controllers"), ("unregister", "brokers")])
def test_unsupported_unregistration_fails(controller: ServedNode, capsys: Capture, command: str, role: str) -> None:
    """Kafka 4.4.0's tool exits with 0."""
    controller.node.handlers.update(
        {
            ApiKey.UNREGISTER_CONTROLLER: build_unregister_controller_response(
                ErrorCode.UNSUPPORTED_VERSION, "too old"
            ),
            ApiKey.UNREGISTER_BROKER: build_unregister_broker_response(
                ErrorCode.UNSUPPORTED_VERSION, message="too old"
            ),
        }
    )
    assert main([command, "-C", controller.bootstrap, "-i", "5"]) == 1
    assert f"the cluster does not support unregistering {role}: UNSUPPORTED_VERSION" in read_error_line(capsys)


def test_unregistration_without_the_api_fails(controller: ServedNode, capsys: Capture) -> None:
    controller.stop_advertising(ApiKey.UNREGISTER_CONTROLLER)
    assert main(["unregister-controller", "-C", controller.bootstrap, "-i", "5"]) == 1
    assert "does not list API key 94" in read_error_line(capsys)


@pytest.fixture
def old_controller(controller: ServedNode) -> ServedNode:
    """A controller below metadata.version 15 (3.7-IV0), which rejects DescribeCluster."""
    rejection = build_cluster_response(NO_ACTIVE_CONTROLLER)
    rejection.error_code = ErrorCode.UNSUPPORTED_VERSION
    rejection.error_message = "metadata.version is too low"
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = rejection
    return controller


@pytest.mark.parametrize("command", ["list-endpoints", "unregister-controller -i 5"])
def test_command_fails_without_support(old_controller, capsys, command):
    assert main([*command.split(), "-C", old_controller.bootstrap]) == 1
    assert "the cluster does not support" in read_error_line(capsys)


@pytest.mark.parametrize("command", ["cluster-id", "decommission-controller -i 5"])
def test_command_fails_below_metadata_version_15(old_controller, capsys, command):
    assert main([*command.split(), "-C", old_controller.bootstrap]) == 1
    assert "UNSUPPORTED_VERSION (35)" in read_error_line(capsys)


@pytest.mark.extended
def test_closed_pipe_prints_no_traceback(controller: ServedNode) -> None:
    command = f"{sys.executable} -m kafkaproto.tools.kafka.kafka_cluster api-versions -C {controller.bootstrap}"
    process = subprocess.run(["/bin/sh", "-c", f"{command} | true"], capture_output=True, text=True, check=False)
    assert process.stderr == ""
