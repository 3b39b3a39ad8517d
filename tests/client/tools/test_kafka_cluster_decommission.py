"""``kafka-cluster decommission-controller`` reports the outcome in one line, with advice after a rejection.

Each test scripts a cluster of one node. ``-C`` is --bootstrap-controller, ``-b`` is --bootstrap-server, and ``-i`` is
--id. Ids such as D18 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.client import Address
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka.kafka_cluster import main
from tests.client.tools import served_node
from tests.client.tools.served_node import NO_ACTIVE_CONTROLLER, NODE_ID, ServedNode, read_error_line
from tests.support.client.scripted import build_cluster_response, build_unregister_controller_response

Capture = pytest.CaptureFixture[str]

ACTIVE_REASON = "controller 9990 is the active one, and can't decommission itself"


broker = served_node.broker
controller = served_node.controller
one_retry = served_node.one_retry


@pytest.mark.parametrize("option", ["--controller-id", "--id", "-i"])
def test_decommissioning_sends_the_id_and_prints_one_line(controller: ServedNode, capsys: Capture, option: str) -> None:
    """The line must be true whether the server marks the registration or deletes it (D1, D18)."""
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
            build_unregister_controller_response(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, message=None),
            "CLUSTER_AUTHORIZATION_FAILED (31)",
            "permission ALTER on the cluster",
        ),
        (
            build_unregister_controller_response(ErrorCode.UNSUPPORTED_VERSION, message="old"),
            "UNSUPPORTED_VERSION (35): old",
            "--reregister",
        ),
        (
            build_unregister_controller_response(ErrorCode.INVALID_REQUEST, message="it is a voter."),
            "INVALID_REQUEST (42): it is a voter;",
            "nor a voter",
        ),
        (
            build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, message="a\nb\x1b[0m"),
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
    assert "Stopping a voter can cost the majority" in line


def test_decommissioning_fails_without_an_active_controller(
    controller: ServedNode, capsys: Capture, one_retry: list[str]
) -> None:
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(
        NO_ACTIVE_CONTROLLER, (NODE_ID, Address("127.0.0.1", port=1))
    )
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990", *one_retry]) == 1
    assert "NOT_CONTROLLER (41): no controller is active" in read_error_line(capsys)


def test_leader_without_this_listener_is_not_reported_as_not_controller(controller, capsys, one_retry):
    cluster = build_cluster_response(NODE_ID + 1, (NODE_ID, Address("127.0.0.1", port=1)))
    controller.node.handlers[ApiKey.DESCRIBE_CLUSTER] = cluster
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990", *one_retry]) == 1
    line = read_error_line(capsys)
    assert "is not registered under this listener" in line
    assert "NOT_CONTROLLER" not in line


def test_decommissioning_without_the_api_suggests_reregistering(controller: ServedNode, capsys: Capture) -> None:
    controller.stop_advertising(ApiKey.UNREGISTER_CONTROLLER)
    assert main(["decommission-controller", "-C", controller.bootstrap, "-i", "9990"]) == 1
    line = read_error_line(capsys)
    assert "controller 9990 is not decommissioned: UNSUPPORTED_VERSION" in line
    assert "--reregister" in line
