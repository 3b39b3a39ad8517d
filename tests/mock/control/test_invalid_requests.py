"""Tests how the control port handles invalid HTTP requests (P2).

Requirement ids, such as P2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import socket
from typing import get_type_hints
from urllib.parse import quote

import pytest

from mockcontroller.control.routes import OPERATIONS
from mockcontroller.node.plan import Plan
from mockcontroller.options.table import OPTIONS
from tests.support.mocks.control_port import ControlPortClient, control_port

MAX_BODY_BYTES = 4 * 1024 * 1024
"""The control port's limit on a request body."""

ODD_TEXTS = ["", "x", "\0", "\ud800", "²", "9" * 5000]
ODD_VALUES = [*ODD_TEXTS, -1, 0, 10**400, 1.5, [], [None], {"a": 1}]


@pytest.mark.parametrize(
    ("method", "path", "body", "status", "error"),
    [
        pytest.param("POST", "/clusters", b"{", 400, "invalid JSON", id="truncated JSON"),
        pytest.param("POST", "/clusters", b"[]", 400, "a JSON object", id="JSON array"),
        pytest.param("POST", "/clusters", b"\xff", 400, "invalid UTF-8", id="binary body"),
        pytest.param("POST", "/clusters", b" " * (MAX_BODY_BYTES + 1), 413, "longer than", id="oversized body"),
        pytest.param("GET", "/cluster", None, 404, "/openapi.json", id="unknown path"),
        pytest.param("PUT", "/clusters", None, 405, "unknown route", id="unsupported method"),
        pytest.param("GET", "/clusters/one", None, 400, "number=one: expected an integer", id="non-numeric cluster"),
        pytest.param("GET", "/clusters/999999", None, 404, "there is no cluster 999999", id="unknown cluster"),
        pytest.param(
            "GET", "/clusters?wait=1", None, 400, "wait: unknown or repeated query parameter", id="unknown parameter"
        ),
    ],
)
def test_invalid_request_reports_reason(
    port: ControlPortClient, method: str, path: str, body: bytes | None, status: int, error: str
) -> None:
    response = port.request(method, path, body)
    assert response.status == status
    assert error in response.body["error"]


@pytest.mark.parametrize(
    "data",
    [
        pytest.param(b"\0" * 100, id="not HTTP"),
        pytest.param(b"GET / HTTP/1.1\r\nUpgrade: websocket\r\n", id="unfinished headers"),
        pytest.param(b"POST /clusters HTTP/1.1\r\n\r\nx", id="no host or content length"),
    ],
)
def test_malformed_http_does_not_affect_other_clients(port: ControlPortClient, data: bytes) -> None:
    host, _, tcp_port = port.url.removeprefix("http://").partition(":")
    with socket.create_connection((host, int(tcp_port)), timeout=30) as client:
        client.sendall(data)
    assert port.request("GET", "/clusters").status == 200


def test_internal_value_error_is_logged_and_gets_status_500(monkeypatch, caplog) -> None:
    def fail(_options):
        raise ValueError("a defect")

    monkeypatch.setattr(Plan, "of", fail)
    with control_port() as port:
        assert port.request("POST", "/clusters", {}) == (500, {"error": "the mock failed: ValueError"})
        assert port.request("GET", "/clusters").status == 200
    assert [record.levelname for record in caplog.records] == ["ERROR"]
    assert "ValueError: a defect" in caplog.text


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"max_frame_bytes": 0}, "the largest frame must have 1 to"),
        ({"max_connections": 0}, "at least 1 connection must be allowed"),
        ({"idle_timeout_ms": 0}, "the idle timeout must be over 0 s"),
        ({"broker_session_timeout_ms": 10**400}, "broker_session_timeout_ms: the number is out of range"),
        ({"override": "listeners=x"}, "listeners: "),
        ({"config": "\0"}, "config: expected a path"),
        ({"cluster_id": "\ud800"}, "cluster_id: expected valid Unicode"),
        ({"node_id": "9" * 5000}, "node ids must be between"),
        ({"scenario": 1}, "scenario: must be of type"),
        ({"from_controller": ""}, "from_controller: no address given"),
    ],
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else "",
)
def test_invalid_option_gets_status_400_and_its_reason(token_port: ControlPortClient, options, error) -> None:
    response = token_port.request("POST", "/clusters", options)
    assert response.status == 400
    assert error in response.body["error"]


@pytest.mark.extended
@pytest.mark.parametrize("name", OPTIONS)
def test_no_value_of_an_option_is_an_internal_error(token_port: ControlPortClient, name, tmp_path, monkeypatch) -> None:
    # A text may name a directory that the mock creates.
    monkeypatch.chdir(tmp_path)
    for value in ODD_VALUES:
        status, body = token_port.request("POST", "/clusters", {name: value})
        assert status in (201, 400, 409), ascii(value)
        if status == 201:
            token_port.request("DELETE", f"/clusters/{body['id']}")


def iter_odd_requests(operation, number):
    """Yield paths and bodies that have an odd value for one parameter of the route."""
    path_values = {"number": number, "node_id": 2, "topic": "a", "partition": 0, "fault_id": 1, "offset": 0}
    path = operation.path.format(**path_values)
    for name, hint in get_type_hints(operation.run).items():
        if name == "body":
            yield from ((path, {key: value}) for key in hint.__annotations__ for value in ODD_VALUES)
        elif name not in ("clusters", "return"):
            for text in ODD_TEXTS:
                quoted = quote(text, errors="surrogatepass")
                if f"{{{name}}}" in operation.path:
                    yield operation.path.format(**path_values | {name: quoted}), None
                else:
                    yield f"{path}?{name}={quoted}", None


@pytest.mark.extended
@pytest.mark.parametrize(
    "operation",
    [operation for operation in OPERATIONS if "{number}" in operation.path],
    ids=lambda operation: operation.run.__name__,
)
def test_no_parameter_of_a_route_is_an_internal_error(operation) -> None:
    with control_port() as port:
        number = port.start_cluster(nodes="1=4.4,2=4.4,3=4.4", killed="2", broker_listen="127.0.0.1:0")["id"]
        for path, body in iter_odd_requests(operation, number):
            assert port.request(operation.method, path, body).status < 500, ascii((path, body))


@pytest.mark.extended
@pytest.mark.parametrize("name", ["config", "scenario", "config_constraints", "override", "properties"])
def test_no_value_is_an_internal_error_of_the_check_for_files(port: ControlPortClient, name: str) -> None:
    for value in ODD_VALUES:
        assert port.request("POST", "/clusters/99999/fork", {name: value}).status in (403, 404), ascii(value)
