"""Tests the format of log lines, that no client can forge one, and that none holds a secret (C8, D13)."""

from __future__ import annotations

import io
import json
import logging
import re
import sys
import uuid

import pytest

from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import (
    BrokerHeartbeatRequest,
    BrokerHeartbeatResponse,
    ConfigRecord,
    FetchRequest,
    FetchResponse,
    RegisterControllerRecord,
    RequestHeader,
    UnregisterControllerRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
    UserScramCredentialRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.decommission import DecommissionControllerRequest
from kafkaproto.messages.register_controller_record import ControllerEndpoint, ControllerFeature
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from mockcontroller.exchange.requests import Client, Reply, RequestContext
from mockcontroller.logs import formatters
from tests.unit.listener.stand_ins import log_request

GREEN = "\x1b[32m"
RED = "\x1b[31m"
RESET = "\x1b[0m"

DECOMMISSIONED = RegisterControllerRecord(
    controller_id=9990,
    incarnation_id=uuid.UUID(int=1),
    end_points=[ControllerEndpoint(name="CONTROLLER", host="127.0.0.1", port=1)],
    features=[
        ControllerFeature(name="metadata.version", min_supported_version=7, max_supported_version=25),
        ControllerFeature(name="__decommissioned_controller", min_supported_version=1, max_supported_version=1),
    ],
)


def format_request(
    log_format: str,
    *,
    client_id: str | None = "admin-1",
    error: ErrorCode = ErrorCode.NONE,
    body: Message | None = None,
    colour: bool = False,
    records: tuple[Message, ...] = (),
) -> list[str]:
    """Log one request, and return the lines of the log."""
    stream = io.StringIO()
    formatters.configure(log_format, stream=stream, colour=colour)
    header = RequestHeader(
        request_api_key=ApiKey.UNREGISTER_CONTROLLER, request_api_version=0, correlation_id=7, client_id=client_id
    )
    request = Request(header, header_version=2, body=body or UnregisterControllerRequest(controller_id=9990))
    response = UnregisterControllerResponse(error_code=int(error))
    log_request(RequestContext(request, Client("127.0.0.1:40123")), Reply(response, version=0, records=records))
    formatters.flush_requests()
    return stream.getvalue().splitlines()


def log_exception(message: str) -> None:
    try:
        uuid.UUID("why")
    except ValueError:
        logging.getLogger("mockcontroller.server").exception(message)


def test_request_is_one_line_of_text() -> None:
    (line,) = format_request("text", error=ErrorCode.INVALID_REQUEST)
    time, *fields = line.split(" ")
    assert len(time) == len("2026-01-31T12:00:00.000Z")
    assert time.endswith("Z")
    assert fields == ["127.0.0.1:40123", "admin-1", "UnregisterController", "v0", "INVALID_REQUEST"]


def test_write_shows_its_records() -> None:
    (line,) = format_request("text", records=(UnregisterControllerRecord(controller_id=9990),))
    assert line.endswith(" NONE UnregisterControllerRecord(controller_id=9990)")


def test_d13_decommission_marker_is_shown_as_a_range() -> None:
    (line,) = format_request("text", records=(DECOMMISSIONED,))
    assert "features=[metadata.version: 7-25, __decommissioned_controller: 1-1]" in line
    assert "incarnation_id=AAAAAAAAAAAAAAAAAAAAAQ" in line
    assert "end_points=[{name=CONTROLLER, host=127.0.0.1, port=1, security_protocol=0}]" in line


def test_api_key_94_is_named_by_the_active_schema_set() -> None:
    (line,) = format_request("text", body=DecommissionControllerRequest(controller_id=9990))
    assert " DecommissionController v0 " in line


@pytest.mark.parametrize(
    ("client_id", "shown"),
    [
        (None, "-"),
        ("", '""'),
        ("-", '"-"'),
        ("two words", '"two words"'),
        ('say "x"', r'"say \"x\""'),
        ("a\nb", r'"a\nb"'),
        ("a\r\x1b[31mred", r'"a\r\x1b[31mred"'),
        ("a\u2028b", r'"a\u2028b"'),
        ("a\u202eb", r'"a\u202eb"'),
        ("a\\nb", r'"a\\nb"'),
        ("café", "café"),
        ("x" * 5_000, "x" * 120 + "…"),
    ],
)
def test_client_id_cannot_end_a_line_or_forge_a_field(client_id: str | None, shown: str) -> None:
    (line,) = format_request("text", client_id=client_id)
    _time, _peer, rest = line.split(" ", 2)
    assert rest == f"{shown} UnregisterController v0 NONE"


def test_any_other_message_is_one_line_too() -> None:
    stream = io.StringIO()
    formatters.configure("text", stream=stream, colour=False)
    logging.getLogger("mockcontroller.server").warning("%s: closed", "x\ny")
    (line,) = stream.getvalue().splitlines()
    assert line.endswith(r" WARNING x\ny: closed")


def test_traceback_follows_its_line() -> None:
    stream = io.StringIO()
    formatters.configure("text", stream=stream, colour=False)
    log_exception("failed")
    first, *rest = stream.getvalue().splitlines()
    assert first.endswith("ERROR failed")
    assert rest[-1] == "ValueError: badly formed hexadecimal UUID string"


def test_c8_values_of_secret_configs_and_credentials_are_hidden() -> None:
    records: tuple[Message, ...] = (
        ConfigRecord(
            resource_type=ConfigResourceType.BROKER, resource_name="1", name="ssl.key.password", value="secret-1"
        ),
        UserScramCredentialRecord(name="u", salt=b"secret-2", stored_key=b"secret-3", server_key=b"secret-4"),
    )
    for log_format in ("text", "json"):
        (line,) = format_request(log_format, records=records)
        assert "secret-" not in line
        assert "value=[hidden]" in line


@pytest.mark.parametrize(
    ("resource_type", "name", "value", "shown"),
    [
        pytest.param(ConfigResourceType.BROKER, "log.cleaner.threads", "3", "3", id="known"),
        pytest.param(ConfigResourceType.TOPIC, "cleanup.policy", "a\nb", r"a\nb", id="escaped"),
        pytest.param(ConfigResourceType.TOPIC, "log.cleaner.threads", "secret-1", "[hidden]", id="unknown for topics"),
        pytest.param(ConfigResourceType.BROKER, "ssl.key.password", None, "null", id="deleted secret"),
    ],
)
def test_c8_only_values_that_cannot_be_secret_are_shown(resource_type, name, value, shown) -> None:
    record = ConfigRecord(resource_type=resource_type, resource_name="1", name=name, value=value)
    (line,) = format_request("text", records=(record,))
    assert re.findall(r"value=(\S*)\)", line) == [shown]


def test_json_line_has_the_fields_of_the_text_line() -> None:
    (line,) = format_request("json", client_id="a\nb", records=(DECOMMISSIONED,))
    entry = json.loads(line)
    assert len(entry.pop("time")) == len("2026-01-31T12:00:00.000Z")
    (record,) = entry.pop("records")
    assert "__decommissioned_controller: 1-1" in record
    assert entry == {
        "level": "info",
        "event": "request",
        "peer": "127.0.0.1:40123",
        "principal": "User:ANONYMOUS",
        "client_id": "a\nb",
        "api": "UnregisterController",
        "api_key": ApiKey.UNREGISTER_CONTROLLER,
        "api_version": 0,
        "outcome": "NONE",
    }


def test_json_line_of_an_exception_includes_its_traceback() -> None:
    stream = io.StringIO()
    formatters.configure("json", stream=stream)
    log_exception("failed\nbadly")
    (line,) = stream.getvalue().splitlines()
    entry = json.loads(line)
    assert entry["event"] == "log"
    assert entry["level"] == "error"
    assert entry["message"] == "failed\nbadly"
    assert entry["traceback"].endswith("ValueError: badly formed hexadecimal UUID string")


@pytest.mark.parametrize(("error", "colour"), [(ErrorCode.NONE, GREEN), (ErrorCode.INVALID_REQUEST, RED)])
def test_colours_mark_the_outcome(error: ErrorCode, colour: str) -> None:
    (line,) = format_request("text", error=error, colour=True, records=(UnregisterControllerRecord(),))
    assert f" v0 {colour}{error.name}{RESET} UnregisterControllerRecord(" in line


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(
    ("stream", "environment", "coloured"),
    [
        (Terminal(), {}, True),
        (Terminal(), {"NO_COLOR": ""}, True),
        (Terminal(), {"NO_COLOR": "1"}, False),
        (Terminal(), {"TERM": "dumb"}, False),
        (io.StringIO(), {}, False),
    ],
)
def test_colours_are_used_only_on_a_capable_terminal(
    stream: io.StringIO, environment: dict[str, str], coloured: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    monkeypatch.setenv("TERM", "xterm")
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    formatters.configure("text", stream=stream)
    logging.getLogger("mockcontroller").warning("x")
    assert ("\x1b[" in stream.getvalue()) is coloured


def test_by_default_lines_go_to_stderr(capsys: pytest.CaptureFixture[str]) -> None:
    formatters.configure("text")
    assert sys.stderr is not sys.stdout
    logging.getLogger("mockcontroller").warning("x")
    captured = capsys.readouterr()
    assert captured.out == ""
    assert captured.err.endswith(" WARNING x\n")


def test_log_level_does_not_apply_to_other_packages() -> None:
    stream = io.StringIO()
    formatters.configure("text", stream=stream, level=logging.DEBUG)
    logging.getLogger("another").info("quiet")
    logging.getLogger("mockcontroller.server").debug("heard")
    assert [line.split(" ", 1)[1] for line in stream.getvalue().splitlines()] == ["DEBUG heard"]


@pytest.fixture(params=[[], [logging.NullHandler()]], ids=["own handler only", "another handler"])
def list_logged_levels(request):
    """Return a function that logs one request under a threshold, and returns the levels of the lines written."""
    logger = logging.getLogger("mockcontroller")

    def list_levels(body: Message, reply: Reply, *, threshold: int) -> list[str]:
        stream = io.StringIO()
        formatters.configure("json", stream=stream, level=threshold)
        logger.handlers.extend(request.param)
        header = RequestHeader(request_api_key=body.schema().api_key)
        context = RequestContext(Request(header, header_version=2, body=body), Client("127.0.0.1:40123"))
        log_request(context, reply)
        formatters.flush_requests()
        logger.handlers.clear()
        return [json.loads(line)["level"] for line in stream.getvalue().splitlines()]

    return list_levels


@pytest.mark.parametrize(
    ("body", "response"),
    [(FetchRequest(), FetchResponse()), (BrokerHeartbeatRequest(), BrokerHeartbeatResponse())],
    ids=["fetch", "heartbeat"],
)
def test_polling_of_nodes_is_logged_for_debugging_only(body, response, list_logged_levels) -> None:
    """Each node polls several times a second, which would drown out the other lines."""
    reply = Reply(response, version=1)
    assert list_logged_levels(body, reply, threshold=logging.INFO) == []
    assert list_logged_levels(body, reply, threshold=logging.DEBUG) == ["debug"]


@pytest.mark.parametrize("threshold", [logging.INFO, logging.DEBUG])
def test_rejected_fetch_is_logged_as_info(threshold, list_logged_levels) -> None:
    reply = Reply(FetchResponse(error_code=ErrorCode.INCONSISTENT_CLUSTER_ID), version=1)
    assert list_logged_levels(FetchRequest(), reply, threshold=threshold) == ["info"]


@pytest.mark.parametrize("threshold", [logging.INFO, logging.DEBUG])
def test_heartbeat_that_writes_is_logged_as_info(threshold, list_logged_levels) -> None:
    reply = Reply(BrokerHeartbeatResponse(), version=1, records=(DECOMMISSIONED,))
    assert list_logged_levels(BrokerHeartbeatRequest(), reply, threshold=threshold) == ["info"]
