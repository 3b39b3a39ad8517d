"""P2: no web page can ask the control port, nor who reaches it from elsewhere without the token."""

from __future__ import annotations

import socket

import pytest

from tests.unit.control.harness import Port, control_port


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        ({"Host": "rebound.example"}, 403),
        ({"Host": "rebound.example:80"}, 403),
        ({"Origin": "http://page.example"}, 403),
        ({"Origin": "null"}, 403),
        ({"Content_Type": "text/plain"}, 415),
        ({"Content_Type": "application/x-www-form-urlencoded"}, 415),
        ({"Content_Type": "application/json; charset=utf-8"}, 201),
    ],
)
def test_what_a_page_can_send_is_refused(port: Port, headers: dict[str, str], status: int) -> None:
    before = len(port.ask("GET", "/clusters").body)
    assert port.ask("POST", "/clusters", b"{}", **headers).status == status
    assert len(port.ask("GET", "/clusters").body) == before + (status == 201)


def test_its_own_origin_is_served(port: Port) -> None:
    assert port.ask("GET", "/clusters", Origin=port.url).status == 200
    by_name = port.url.replace("127.0.0.1", "localhost").removeprefix("http://")
    assert port.ask("GET", "/clusters", Host=by_name).status == 200


def test_who_has_the_token_is_served() -> None:
    with control_port("open sesame") as port:
        assert port.ask("GET", "/clusters").status == 401
        assert port.ask("GET", "/clusters", Authorization="Bearer open").status == 401
        assert port.ask("GET", "/openapi.json").status == 401
        assert port.ask("GET", "/clusters", Authorization="Bearer open sesame", Host="mock.example").status == 200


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
def test_wrong_requests_are_told_what_is_wrong(
    port: Port, method: str, path: str, body: bytes | None, status: int, error: str
) -> None:
    found = port.ask(method, path, body)
    assert found.status == status
    assert error in found.body["error"]


@pytest.mark.parametrize(
    "sent", [b"\0" * 100, b"GET / HTTP/1.1\r\nUpgrade: websocket\r\n", b"POST /clusters HTTP/1.1\r\n\r\nx"]
)
def test_clients_that_break_the_protocol_hurt_nobody(port: Port, sent: bytes) -> None:
    host, _, number = port.url.removeprefix("http://").partition(":")
    with socket.create_connection((host, int(number)), timeout=30) as client:
        client.sendall(sent)
    assert port.ask("GET", "/clusters").status == 200
