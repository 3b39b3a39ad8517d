"""Tests the output and exit codes of ``kafka-cluster`` against scripted nodes (D18)."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from kafkaproto.client import Address
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka.kafka_cluster import main
from tests.unit.client.scripted import (
    BROKER_APIS,
    CLUSTER_ID,
    CONTROLLER_APIS,
    RawResponse,
    ScriptedNode,
    build_cluster_response,
    build_unregister_broker_response,
    build_unregister_controller_response,
    serve_over_tcp,
)

Capture = pytest.CaptureFixture[str]

ACTIVE_REASON = "controller 9990 is the active one, and can't decommission itself"


class ServedNode:
    """A scripted node on a TCP port, which describes itself as the only node of its cluster."""

    def __init__(self, node: ScriptedNode, address: Address) -> None:
        self.node = node
        self.bootstrap = str(address)
        node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(3000, (3000, address))


@pytest.fixture
def controller() -> Iterator[ServedNode]:
    node = ScriptedNode()
    with serve_over_tcp(node) as (address,):
        yield ServedNode(node, address)


@pytest.fixture
def broker() -> Iterator[ServedNode]:
    node = ScriptedNode(apis=BROKER_APIS)
    with serve_over_tcp(node) as (address,):
        yield ServedNode(node, address)


@pytest.fixture
def one_retry(tmp_path: Path) -> list[str]:
    """Options under which a client gives up at its second try."""
    file = tmp_path / "hurry.properties"
    file.write_text("retries=1\nretry.backoff.ms=1\n")
    return ["-c", str(file)]


def read_error_line(capsys: Capture) -> str:
    """Return the error line, and check that the command printed nothing else but retry notices."""
    out, err = capsys.readouterr()
    *retry_notices, line = err.splitlines(keepends=True)
    assert out == ""
    assert line.startswith("kafka-cluster: ")
    assert all("; trying again for up to " in notice for notice in retry_notices)
    return line


def test_cluster_id_is_printed(controller: ServedNode, capsys: Capture) -> None:
    assert main(["cluster-id", "-C", controller.bootstrap]) == 0
    assert capsys.readouterr() == (f"Cluster ID: {CLUSTER_ID}\n", "")


def test_list_endpoints_prints_the_controllers(controller: ServedNode, capsys: Capture) -> None:
    assert main(["list-endpoints", "--bootstrap-controller", controller.bootstrap]) == 0
    out, err = capsys.readouterr()
    assert [line.split() for line in out.splitlines()] == [
        ["ID", "HOST", "PORT", "RACK", "ENDPOINT_TYPE"],
        ["3000", "127.0.0.1", controller.bootstrap.split(":")[1], "null", "controller"],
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
    response = build_cluster_response(3000, (3000, Address(host, 1)))
    response.cluster_id = "\x1b[2J"
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = response
    assert main(["cluster-id", "-C", controller.bootstrap]) == 0
    assert main(["list-endpoints", "-C", controller.bootstrap]) == 0
    cluster_id, _, row = capsys.readouterr().out.splitlines()
    assert cluster_id == r"Cluster ID: \x1b[2J"
    assert row.split() == ["3000", r"a\x1b]0;b\x07\x9b31m\nID", "1", "null", "controller"]


def test_include_fenced_brokers_is_rejected_at_a_controller(controller: ServedNode, capsys: Capture) -> None:
    assert main(["list-endpoints", "-C", controller.bootstrap, "--include-fenced-brokers"]) == 1
    assert "--include-fenced-brokers requires --bootstrap-server" in read_error_line(capsys)


def test_api_versions_reports_an_unreachable_node_and_succeeds(controller: ServedNode, capsys: Capture) -> None:
    address = Address("127.0.0.1", int(controller.bootstrap.split(":")[1]))
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(
        3000, (3000, address), (9990, Address("127.0.0.1", 1))
    )
    assert main(["api-versions", "-C", controller.bootstrap]) == 0
    out, err = capsys.readouterr()
    lines = out.splitlines()
    assert lines[0] == f"{address} (id: 3000 rack: null isFenced: false) -> ("
    assert "\tUnregisterController(94): 0 [usable: 0]" in lines
    assert lines[-2:-1] == [")"]
    assert lines[-1].startswith("127.0.0.1:1 (id: 9990 rack: null isFenced: false) -> ERROR: can't reach 127.0.0.1:1: ")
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
            build_unregister_broker_response(ErrorCode.BROKER_ID_NOT_REGISTERED, "x"),
            "BROKER_ID_NOT_REGISTERED (102)",
        ),
        (
            "unregister",
            ApiKey.UNREGISTER_BROKER,
            build_unregister_broker_response(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, None),
            "CLUSTER_AUTHORIZATION_FAILED (31)",
        ),
        (
            "unregister-controller",
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, "x"),
            "CONTROLLER_ID_NOT_REGISTERED (136)",
        ),
        (
            "unregister-controller",
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(ErrorCode.INVALID_REQUEST, "x"),
            "INVALID_REQUEST (42)",
        ),
        (
            "unregister-controller",
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, None),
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
def test_unsupported_unregistration_exits_with_0(
    controller: ServedNode, capsys: Capture, command: str, role: str
) -> None:
    """Kafka 4.4.0's tool has the same exit code."""
    controller.node.handlers.update(
        {
            ApiKey.UNREGISTER_CONTROLLER: build_unregister_controller_response(
                ErrorCode.UNSUPPORTED_VERSION, "too old"
            ),
            ApiKey.UNREGISTER_BROKER: build_unregister_broker_response(ErrorCode.UNSUPPORTED_VERSION, "too old"),
        }
    )
    assert main([command, "-C", controller.bootstrap, "-i", "5"]) == 0
    out, err = capsys.readouterr()
    assert out.startswith(f"The target cluster does not support unregistering {role}: UNSUPPORTED_VERSION")
    assert out.count("\n") == 1
    assert err == ""


def test_unregistration_without_key_94_exits_with_0_as_in_kafka(controller: ServedNode, capsys: Capture) -> None:
    controller.node.apis = {
        key: versions for key, versions in CONTROLLER_APIS.items() if key != ApiKey.UNREGISTER_CONTROLLER
    }
    assert main(["unregister-controller", "-C", controller.bootstrap, "-i", "5"]) == 0
    out, err = capsys.readouterr()
    assert out.count("\n") == 1
    assert err == ""
    assert "does not list API key 94" in out


@pytest.fixture
def old_controller(controller: ServedNode) -> ServedNode:
    """A controller below metadata.version 15, which rejects DescribeCluster."""
    rejection = build_cluster_response(-1)
    rejection.error_code = ErrorCode.UNSUPPORTED_VERSION
    rejection.error_message = "metadata.version is too low"
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = rejection
    return controller


@pytest.mark.parametrize("command", ["list-endpoints", "unregister-controller -i 5"])
def test_command_reports_missing_support_and_exits_with_0_as_in_kafka(old_controller, capsys, command):
    assert main([*command.split(), "-C", old_controller.bootstrap]) == 0
    out, err = capsys.readouterr()
    assert "does not support" in out
    assert err == ""


@pytest.mark.parametrize("command", ["cluster-id", "decommission-controller -i 5"])
def test_command_fails_below_metadata_version_15(old_controller, capsys, command):
    assert main([*command.split(), "-C", old_controller.bootstrap]) == 1
    assert "UNSUPPORTED_VERSION (35)" in read_error_line(capsys)


@pytest.mark.parametrize("option", ["--controller-id", "--id", "-i"])
def test_decommissioning_sends_the_id_and_prints_one_line(controller: ServedNode, capsys: Capture, option: str) -> None:
    """D1, D18: the success line promises no more than what holds for a marker and for a deletion."""
    controller.node.handlers[ApiKey.UNREGISTER_CONTROLLER] = build_unregister_controller_response()
    assert main(["decommission-controller", "-C", controller.bootstrap, option, "9990"]) == 0
    out, err = capsys.readouterr()
    assert out.startswith("Controller 9990 no longer counts for upgrades; it may still be listed.")
    assert out.count("\n") == 1
    assert err == ""
    # No header tags, the id 9990, no body tags.
    assert controller.node.frames[-1].endswith(bytes.fromhex("00 00002706 00"))


def test_decommissioning_through_a_broker_takes_one_request(broker: ServedNode, capsys: Capture) -> None:
    broker.node.handlers[ApiKey.UNREGISTER_CONTROLLER] = build_unregister_controller_response()
    assert main(["decommission-controller", "-b", broker.bootstrap, "-i", "9990"]) == 0
    assert broker.node.keys() == [ApiKey.UNREGISTER_CONTROLLER]


@pytest.mark.parametrize(
    ("response", "name", "advice"),
    [
        (
            build_unregister_controller_response(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, None),
            "CLUSTER_AUTHORIZATION_FAILED (31)",
            "permission ALTER on the cluster",
        ),
        (
            build_unregister_controller_response(ErrorCode.UNSUPPORTED_VERSION, "old"),
            "UNSUPPORTED_VERSION (35): old",
            "--reregister",
        ),
        (
            build_unregister_controller_response(ErrorCode.INVALID_REQUEST, "it is a voter."),
            "INVALID_REQUEST (42): it is a voter;",
            "nor a voter",
        ),
        (
            build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, "a\nb\x1b[0m"),
            "CONTROLLER_ID_NOT_REGISTERED (136): a b [0m;",
            "list-endpoints",
        ),
    ],
)
def test_rejection_prints_error_reason_and_advice_in_one_line(
    controller: ServedNode, capsys: Capture, one_retry: list[str], response: Message, name: str, advice: str
) -> None:
    controller.node.handlers[ApiKey.UNREGISTER_CONTROLLER] = response
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990", *one_retry]) == 1
    line = read_error_line(capsys)
    assert "controller 9990 is not decommissioned: " in line
    assert name in line
    assert advice in line


@pytest.mark.parametrize(
    ("error", "name"),
    [(ErrorCode.NOT_CONTROLLER, "NOT_CONTROLLER (41)"), (ErrorCode.UNKNOWN_SERVER_ERROR, "UNKNOWN_SERVER_ERROR (-1)")],
)
def test_error_that_may_follow_a_write_reports_an_unknown_outcome(controller, capsys, one_retry, error, name):
    controller.node.handlers[ApiKey.UNREGISTER_CONTROLLER] = build_unregister_controller_response(error, "a reason")
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990", *one_retry]) == 1
    line = read_error_line(capsys)
    assert name in line
    assert "outcome is unknown" in line
    assert "is not decommissioned" not in line


@pytest.mark.parametrize(
    "reason",
    [
        "controller 9990 is in controller.quorum.voters of the active controller; stop the node",
        "it is a voter; remove it with 'kafka-metadata-quorum remove-controller', then retry.",
    ],
)
def test_advice_is_omitted_if_the_server_gives_it(
    controller: ServedNode, capsys: Capture, one_retry: list[str], reason: str
) -> None:
    """D9, D10: a reason that names the setting or the command counts as advice."""
    controller.node.handlers[ApiKey.UNREGISTER_CONTROLLER] = build_unregister_controller_response(
        ErrorCode.INVALID_REQUEST, reason
    )
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990", *one_retry]) == 1
    line = read_error_line(capsys)
    assert reason.rstrip(".") in line
    assert "make sure that it is neither active nor a voter" not in line


@pytest.mark.parametrize(("reason", "printed_reason"), [(ACTIVE_REASON, ACTIVE_REASON), (None, "no reason given")])
def test_advice_is_added_if_the_server_gives_none(controller, capsys, one_retry, reason, printed_reason):
    response = build_unregister_controller_response(ErrorCode.INVALID_REQUEST, reason)
    controller.node.handlers[ApiKey.UNREGISTER_CONTROLLER] = response
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990", *one_retry]) == 1
    line = read_error_line(capsys)
    assert printed_reason in line
    assert "make sure that it is neither active nor a voter" in line


def test_decommissioning_fails_without_an_active_controller(
    controller: ServedNode, capsys: Capture, one_retry: list[str]
) -> None:
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(-1, (3000, Address("127.0.0.1", 1)))
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990", *one_retry]) == 1
    assert "NOT_CONTROLLER (41): no controller is active" in read_error_line(capsys)


def test_decommissioning_without_key_94_suggests_reregistering(controller: ServedNode, capsys: Capture) -> None:
    controller.node.apis = {
        key: versions for key, versions in CONTROLLER_APIS.items() if key != ApiKey.UNREGISTER_CONTROLLER
    }
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990"]) == 1
    line = read_error_line(capsys)
    assert "controller 9990 is not decommissioned: UNSUPPORTED_VERSION" in line
    assert "--reregister" in line


def test_controller_is_rejected_as_a_bootstrap_server(controller: ServedNode, capsys: Capture) -> None:
    assert main(["decommission-controller", "-b", controller.bootstrap, "-i", "9990"]) == 1
    assert "is a controller, not a broker" in read_error_line(capsys)


def test_retry_notice_is_printed_once_even_without_a_terminal(capsys: Capture, tmp_path: Path) -> None:
    (tmp_path / "client.properties").write_text("retries=5\nretry.backoff.ms=1\n")
    assert main(["cluster-id", "-C", "127.0.0.1:1", "-c", str(tmp_path / "client.properties")]) == 1
    error_line = "kafka-cluster: can't reach 127.0.0.1:1: Connection refused"
    assert capsys.readouterr().err.splitlines() == [f"{error_line}; trying again for up to 60 s", error_line]


def test_unreachable_cluster_is_reported(capsys: Capture, one_retry: list[str]) -> None:
    for command in (["cluster-id"], ["decommission-controller", "-i", "1"]):
        assert main([*command, "-C", "127.0.0.1:1", *one_retry]) == 1
        assert "can't reach 127.0.0.1:1: " in read_error_line(capsys)


def test_http_server_is_reported(controller: ServedNode, capsys: Capture) -> None:
    controller.node.handlers[ApiKey.API_VERSIONS] = RawResponse(b"HTTP/1.1 400 Bad Request\r\n\r\n")
    assert main(["cluster-id", "-C", controller.bootstrap]) == 1
    assert "it speaks HTTP" in read_error_line(capsys)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("security.protocol=SASL_SSL", "sasl.mechanism: must be one of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTH"),
        ("request.timeout.ms=soon", "request.timeout.ms: not an integer"),
    ],
)
def test_invalid_setting_is_reported_with_its_file(capsys: Capture, tmp_path: Path, text: str, reason: str) -> None:
    file = tmp_path / "client.properties"
    file.write_text(text)
    assert main(["cluster-id", "-C", "127.0.0.1:1", "--command-config", str(file)]) == 1
    assert f"{file}: {reason}" in read_error_line(capsys)


def test_missing_settings_file_is_reported(capsys: Capture, tmp_path: Path) -> None:
    assert main(["cluster-id", "-C", "127.0.0.1:1", "-c", str(tmp_path / "absent")]) == 1
    assert "absent: No such file or directory" in read_error_line(capsys)


def test_address_without_a_port_is_reported(capsys: Capture) -> None:
    assert main(["cluster-id", "-C", "127.0.0.1"]) == 1
    assert "bootstrap.controllers: '127.0.0.1' has no port" in read_error_line(capsys)


def test_deprecated_config_option_works_with_a_warning(controller: ServedNode, capsys: Capture, tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.write_text("nonsense=1\n")
    assert main(["cluster-id", "-C", controller.bootstrap, "--config", str(file)]) == 0
    out, err = capsys.readouterr()
    warning_line, id_line = out.splitlines()
    assert "--config is deprecated" in warning_line
    assert id_line == f"Cluster ID: {CLUSTER_ID}"
    assert "nonsense" in err


def test_deprecated_config_option_excludes_the_new_one(controller: ServedNode, capsys: Capture, tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.touch()
    assert main(["cluster-id", "-C", controller.bootstrap, "--config", str(file), "-c", str(file)]) == 1
    assert "two names of one option" in read_error_line(capsys)


def test_closed_pipe_prints_no_traceback(controller: ServedNode) -> None:
    command = f"{sys.executable} -m kafkaproto.tools.kafka.kafka_cluster api-versions -C {controller.bootstrap}"
    process = subprocess.run(["/bin/sh", "-c", f"{command} | true"], capture_output=True, text=True, check=False)
    assert process.stderr == ""
