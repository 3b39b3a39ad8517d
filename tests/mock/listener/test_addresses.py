"""Tests the addresses of listeners and of their peers."""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.protocol.addresses import Address
from mockcontroller.listener.server import Server, bound_port, open_listeners, peer_name
from mockcontroller.options.listener_config import is_wildcard, loopback_of
from tests.mock.listener.clients import ANY_LOOPBACK_PORT, expect, wrap_listeners
from tests.mock.listener.frames import build_requests, build_responses
from tests.mock.listener.stand_ins import StandIn


async def test_name_with_several_addresses_gets_one_port() -> None:
    listeners, port = await open_listeners(Address("localhost", 0))
    try:
        assert {bound_port(listener) for listener in listeners} == {port}
        assert port > 0
    finally:
        for listener in listeners:
            await listener.aclose()


async def test_ipv6_peer_is_named_in_brackets(nursery: trio.Nursery) -> None:
    try:
        listeners, port = await open_listeners(Address("::1", 0))
    except OSError:
        pytest.skip("this machine has no IPv6")
    peers: list[str] = []
    server = Server(StandIn(), on_request=lambda context: peers.append(context.client.peer))
    await nursery.start(server.serve, wrap_listeners(*listeners))
    async with await trio.open_tcp_stream("::1", port) as client:
        _, client_port, *_ = client.socket.getsockname()
        await client.send_all(build_requests(1))
        await expect(client, build_responses(1))
    assert peers == [f"[::1]:{client_port}"]


async def test_port_in_use_is_an_os_error() -> None:
    listeners, port = await open_listeners(ANY_LOOPBACK_PORT)
    try:
        with pytest.raises(OSError, match="in use"):
            await open_listeners(Address("127.0.0.1", port))
    finally:
        await listeners[0].aclose()


async def test_memory_stream_has_no_name() -> None:
    stream, _ = trio.testing.memory_stream_pair()
    assert peer_name(stream) == "?"


@pytest.mark.parametrize(
    ("host", "wildcard"),
    [
        ("", True),
        ("0.0.0.0", True),
        ("::", True),
        ("0", True),
        ("127.0.0.1", False),
        ("::1", False),
        ("localhost", False),
    ],
)
def test_wildcard_hosts_are_recognized(host: str, wildcard: bool) -> None:
    assert is_wildcard(host) is wildcard


@pytest.mark.parametrize(
    ("bound", "reached"),
    [("0.0.0.0:5", "127.0.0.1:5"), ("[::]:5", "[::1]:5"), ("127.0.0.1:5", "127.0.0.1:5"), ("example:5", "example:5")],
)
def test_wildcard_address_is_reached_through_loopback(bound: str, reached: str) -> None:
    assert str(loopback_of(Address.parse(bound))) == reached
