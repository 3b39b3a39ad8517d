"""Tests how the control port handles invalid HTTP requests (P2).

Requirement ids, such as P2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import socket

import pytest

from tests.unit.control.harness import ControlPortClient

MAX_BODY_BYTES = 4 * 1024 * 1024
"""The control port's limit on a request body."""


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
