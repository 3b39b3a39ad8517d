"""Tests the format of log lines, that no client can forge one, and that none holds a secret.

This covers C8 and D13 in docs/dev/requirements.md.
"""

from __future__ import annotations

import io
import json
import logging
import re
import uuid

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    ConfigRecord,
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
from tests.mock.listener.request_log import log_request

GREEN = "\x1b[32m"
RED = "\x1b[31m"
RESET = "\x1b[0m"
PEER = "127.0.0.1:40123"
CLIENT_ID = "admin-1"
MAX_FIELD_LENGTH = 120
"""The length at which the log truncates text from a client."""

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
    client_id: str | None = CLIENT_ID,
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
    log_request(RequestContext(request, Client(PEER)), Reply(response, version=0, records=records))
    formatters.flush_requests()
    return stream.getvalue().splitlines()


def log_exception(message: str, error: Exception) -> None:
    """Raise the error to give it a traceback, and log it."""
    try:
        raise error
    except type(error):
        logging.getLogger("mockcontroller.server").exception(message)


def test_request_is_one_line_of_text() -> None:
    (line,) = format_request("text", error=ErrorCode.INVALID_REQUEST)
    time, *fields = line.split(" ")
    assert len(time) == len("2026-01-31T12:00:00.000Z")
    assert time.endswith("Z")
    assert fields == [PEER, CLIENT_ID, "UnregisterController", "v0", "INVALID_REQUEST"]


def test_write_shows_its_records() -> None:
    (line,) = format_request("text", records=(UnregisterControllerRecord(controller_id=9990),))
    assert line.endswith(" NONE UnregisterControllerRecord(controller_id=9990)")


def test_d13_decommission_marker_is_shown_as_a_range() -> None:
    (line,) = format_request("text", records=(DECOMMISSIONED,))
    assert "features=[metadata.version: 7-25, __decommissioned_controller: 1-1]" in line
    assert "incarnation_id=AAAAAAAAAAAAAAAAAAAAAQ" in line
    assert "end_points=[{name=CONTROLLER, host=127.0.0.1, port=1, security_protocol=0}]" in line


def test_api_is_named_after_the_request_body() -> None:
    """DecommissionController and UnregisterController share an API key, so the header cannot decide."""
    (line,) = format_request("text", body=DecommissionControllerRequest(controller_id=9990))
    assert " DecommissionController v0 " in line


@pytest.mark.parametrize(
    ("client_id", "shown"),
    [
        pytest.param(None, "-", id="null"),
        pytest.param("", '""', id="empty"),
        pytest.param("-", '"-"', id="looks like null"),
        pytest.param("two words", '"two words"', id="space"),
        pytest.param('say "x"', r'"say \"x\""', id="quotes"),
        pytest.param("a\nb", r'"a\nb"', id="newline"),
        pytest.param("a\r\x1b[31mred", r'"a\r\x1b[31mred"', id="terminal escape"),
        pytest.param("a\u2028b", r'"a\u2028b"', id="line separator"),
        pytest.param("a\u202eb", r'"a\u202eb"', id="right-to-left override"),
        pytest.param("a\\nb", r'"a\\nb"', id="backslash"),
        pytest.param("café", "café", id="printable non-ASCII"),
        pytest.param("x" * 5_000, "x" * MAX_FIELD_LENGTH + "…", id="too long"),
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
    log_exception("failed", ValueError("the cause"))
    first, *rest = stream.getvalue().splitlines()
    assert first.endswith("ERROR failed")
    assert rest[-1] == "ValueError: the cause"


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
        "peer": PEER,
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
    log_exception("failed\nbadly", ValueError("the cause"))
    (line,) = stream.getvalue().splitlines()
    entry = json.loads(line)
    assert entry["event"] == "log"
    assert entry["level"] == "error"
    assert entry["message"] == "failed\nbadly"
    assert entry["traceback"].endswith("ValueError: the cause")


@pytest.mark.parametrize(("error", "colour"), [(ErrorCode.NONE, GREEN), (ErrorCode.INVALID_REQUEST, RED)])
def test_colours_mark_the_outcome(error: ErrorCode, colour: str) -> None:
    (line,) = format_request("text", error=error, colour=True, records=(UnregisterControllerRecord(),))
    assert f" v0 {colour}{error.name}{RESET} UnregisterControllerRecord(" in line
