"""Tests the parsing and formatting of HOST:PORT addresses."""

from __future__ import annotations

import pytest

from kafkaproto.protocol.addresses import Address, parse_addresses


@pytest.mark.parametrize(
    ("text", "host", "port"),
    [
        ("127.0.0.1:9093", "127.0.0.1", 9093),
        ("localhost:0", "localhost", 0),
        ("[::1]:9093", "::1", 9093),
        ("[fe80::1%eth0]:65535", "fe80::1%eth0", 65535),
        (":9093", "", 9093),
    ],
)
def test_address_round_trips(text: str, host: str, port: int) -> None:
    address = Address.parse(text)
    assert address == (host, port)
    assert str(address) == text


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("127.0.0.1", "no port"),
        ("", "no port"),
        ("::1:9093", "in brackets"),
        ("::1", "in brackets"),
        ("[127.0.0.1]:1", "only an IPv6 address"),
        ("[::1:9093", "in brackets"),
        ("[x:1", "invalid host name or address"),
        ("a b:1", "invalid host name or address"),
        ("h:65536", "0 to 65535"),
        ("h:-1", "0 to 65535"),
        ("h:+1", "0 to 65535"),
        ("h: 1", "0 to 65535"),
        ("h:1_0", "0 to 65535"),
        ("h:\u0661", "0 to 65535"),
        ("h:", "0 to 65535"),
        ("h:x", "0 to 65535"),
    ],
)
def test_invalid_address_reports_reason(text: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        Address.parse(text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a:1", [("a", 1)]),
        ("a:1,b:65535", [("a", 1), ("b", 65535)]),
        (" a:1 , ,b:2,a:1", [("a", 1), ("b", 2)]),
        ("127.0.0.1:9093", [("127.0.0.1", 9093)]),
        ("[::1]:9093", [("::1", 9093)]),
        ("PLAINTEXT://kafka-1.example.org:9092", [("kafka-1.example.org", 9092)]),
    ],
)
def test_remote_addresses_are_parsed_in_order_without_duplicates(text: str, expected: list[tuple[str, int]]) -> None:
    assert list(parse_addresses(text)) == expected
    assert parse_addresses([text]) == parse_addresses(text)
    formatted = ",".join(str(Address(host, port)) for host, port in expected)
    assert parse_addresses(formatted) == tuple(expected)


@pytest.mark.parametrize(
    "text", ["", ",", "a", "a:", ":1", "a:b", "a:0", "a:65536", "::1:9093", "a:1:2", "[::1]", "a b:1"]
)
def test_invalid_remote_address_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match=r"address|port"):
        parse_addresses(text)
