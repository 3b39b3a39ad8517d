"""P2: the control port rejects web pages, clients without the token, and invalid requests."""

from __future__ import annotations

import socket

import pytest

from tests.unit.control.harness import ControlPortClient, control_port


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        ({"Host": "rebound.example"}, 403),
        ({"Host": "rebound.example:80"}, 403),
        ({"Origin": "http://page.example"}, 403),
        ({"Origin": "null"}, 403),
        ({"Content_Type": "text/plain"}, 415),
        ({"Content_Type": "application/x-www-form-urlencoded"}, 415),
    ],
)
def test_request_that_a_web_page_can_send_is_rejected(
    port: ControlPortClient, headers: dict[str, str], status: int
) -> None:
    cluster_count = len(port.request("GET", "/clusters").body)
    assert port.request("POST", "/clusters", b"{}", **headers).status == status
    assert len(port.request("GET", "/clusters").body) == cluster_count


def test_json_content_type_may_have_a_charset(port: ControlPortClient) -> None:
    cluster_count = len(port.request("GET", "/clusters").body)
    assert port.request("POST", "/clusters", b"{}", Content_Type="application/json; charset=utf-8").status == 201
    assert len(port.request("GET", "/clusters").body) == cluster_count + 1


def test_own_origin_and_localhost_are_accepted(port: ControlPortClient) -> None:
    assert port.request("GET", "/clusters", Origin=port.url).status == 200
    localhost_header = port.url.replace("127.0.0.1", "localhost").removeprefix("http://")
    assert port.request("GET", "/clusters", Host=localhost_header).status == 200


def test_token_is_required_and_allows_any_host_header() -> None:
    with control_port("open sesame") as port:
        assert port.request("GET", "/clusters").status == 401
        assert port.request("GET", "/clusters", Authorization="Bearer open").status == 401
        assert port.request("GET", "/openapi.json").status == 401
        assert port.request("GET", "/clusters", Authorization="Bearer open sesame", Host="mock.example").status == 200


@pytest.mark.parametrize(
    ("method", "path", "body", "status", "error"),
    [
        ("POST", "/clusters", b"{", 400, "invalid JSON"),
        ("POST", "/clusters", b"[]", 400, "a JSON object"),
        ("POST", "/clusters", b"\xff", 400, "invalid UTF-8"),
        ("POST", "/clusters", b" " * (2**22 + 1), 413, "longer than"),
        ("GET", "/cluster", None, 404, "/openapi.json"),
        ("PUT", "/clusters", None, 405, "unknown route"),
        ("GET", "/clusters/one", None, 400, "number=one: expected an integer"),
        ("GET", "/clusters/999999", None, 404, "there is no cluster 999999"),
        ("GET", "/clusters?wait=1", None, 400, "wait: unknown or repeated query parameter"),
    ],
)
def test_invalid_request_reports_reason(
    port: ControlPortClient, method: str, path: str, body: bytes | None, status: int, error: str
) -> None:
    response = port.request(method, path, body)
    assert response.status == status
    assert error in response.body["error"]


@pytest.mark.parametrize(
    "data", [b"\0" * 100, b"GET / HTTP/1.1\r\nUpgrade: websocket\r\n", b"POST /clusters HTTP/1.1\r\n\r\nx"]
)
def test_malformed_http_does_not_affect_other_clients(port: ControlPortClient, data: bytes) -> None:
    host, _, tcp_port = port.url.removeprefix("http://").partition(":")
    with socket.create_connection((host, int(tcp_port)), timeout=30) as client:
        client.sendall(data)
    assert port.request("GET", "/clusters").status == 200
