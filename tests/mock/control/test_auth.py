"""Tests that the control port rejects web pages and clients without the token (P2).

Requirement ids, such as P2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from tests.support.mocks.control_port import ControlPortClient, control_port


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        pytest.param({"Host": "rebound.example"}, 403, id="DNS rebinding"),
        pytest.param({"Host": "rebound.example:80"}, 403, id="DNS rebinding with a port"),
        pytest.param({"Origin": "http://page.example"}, 403, id="foreign origin"),
        pytest.param({"Origin": "null"}, 403, id="opaque origin"),
        pytest.param({"Content_Type": "text/plain"}, 415, id="text needs no CORS preflight"),
        pytest.param({"Content_Type": "application/x-www-form-urlencoded"}, 415, id="form needs no CORS preflight"),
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
    with control_port(token="open sesame") as port:
        assert port.request("GET", "/clusters").status == 401
        assert port.request("GET", "/clusters", Authorization="Bearer open").status == 401
        assert port.request("GET", "/openapi.json").status == 401
        assert port.request("GET", "/clusters", Authorization="Bearer open sesame", Host="mock.example").status == 200
