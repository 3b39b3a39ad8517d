"""Tests the server's listeners, connection limits and shutdown."""

from __future__ import annotations

import errno
import logging
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
import trio
import trio.testing

from kafkaproto.protocol.addresses import Address
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.server import Server, bound_port, open_listeners, peer_name
from mockcontroller.options.listener_config import is_wildcard, loopback_of
from tests.unit.listener.inputs import build_unregister
from tests.unit.listener.stand_ins import (
    DESCRIBE_CLUSTER,
    HELD_ID,
    StandIn,
    build_requests,
    build_responses,
    connect,
    expect,
    open_client,
    receive_rest,
    wrap_listeners,
)

LOOPBACK = Address("127.0.0.1", 0)


async def start_serving(nursery: trio.Nursery, server: Server) -> int:
    """Serve on any free port, and return it."""
    listeners, port = await open_listeners(LOOPBACK)
    await nursery.start(server.serve, wrap_listeners(*listeners))
    return port


async def test_serves_over_tcp_and_leaves_no_connection_behind(nursery: trio.Nursery) -> None:
    server = Server(StandIn())
    port = await start_serving(nursery, server)
    async with await connect(port) as client:
        await client.send_all(build_requests(1, 2))
        await client.send_eof()
        assert await receive_rest(client) == build_responses(1, 2)
    await trio.testing.wait_all_tasks_blocked(0.01)
    assert server.connections == 0


async def test_accepted_sockets_have_tcp_nodelay(nursery: trio.Nursery) -> None:
    nodelay_flags: list[int] = []
    listeners, port = await open_listeners(LOOPBACK)

    class Spy(trio.abc.Listener[trio.SocketStream]):
        async def accept(self) -> trio.SocketStream:
            stream = await listeners[0].accept()
            nodelay_flags.append(stream.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY))
            return stream

        async def aclose(self) -> None:
            await listeners[0].aclose()

    await nursery.start(Server(StandIn()).serve, wrap_listeners(Spy()))
    async with await connect(port) as client:
        await client.send_all(build_requests(1))
        await expect(client, build_responses(1))
    assert nodelay_flags
    assert all(nodelay_flags)


async def test_responses_arrive_despite_unread_bytes_after_an_invalid_frame(nursery: trio.Nursery) -> None:
    """Closing a socket with unread bytes resets the connection, which could discard the responses."""
    port = await start_serving(nursery, Server(StandIn()))
    async with await connect(port) as client:
        await client.send_all(build_requests(*range(1_000)) + bytes(4) + bytes(300_000))
        assert await receive_rest(client) == build_responses(*range(1_000))


async def test_connections_over_the_limit_are_rejected_until_another_closes(
    nursery: trio.Nursery, caplog: pytest.LogCaptureFixture
) -> None:
    server = Server(StandIn(), limits=Limits(max_connections=2))
    port = await start_serving(nursery, server)
    async with await connect(port) as first, await connect(port) as second:
        for client in (first, second):
            await client.send_all(build_requests(1))
            await expect(client, build_responses(1))
        async with await connect(port) as third:
            assert await receive_rest(third) == b""
        assert server.connections == 2
        (message,) = caplog.messages
        assert "rejected: 2 connections are open" in message

        await second.aclose()
        await trio.testing.wait_all_tasks_blocked(0.01)
        async with await connect(port) as fourth:
            await fourth.send_all(build_requests(4))
            await expect(fourth, build_responses(4))


async def test_oldest_silent_client_is_evicted_at_the_limit(nursery: trio.Nursery) -> None:
    server = Server(StandIn(), limits=Limits(max_connections=3))
    port = await start_serving(nursery, server)
    async with await connect(port) as active, await connect(port) as silent, await connect(port) as other:
        await active.send_all(build_requests(1))
        await expect(active, build_responses(1))
        # An incomplete request does not count.
        await silent.send_all(build_requests(1)[:-1])
        await trio.testing.wait_all_tasks_blocked(0.01)
        async with await connect(port) as newcomer:
            await newcomer.send_all(build_requests(2))
            await expect(newcomer, build_responses(2))
            assert await receive_rest(silent) == b""
            for client in (active, other):
                await client.send_all(build_requests(3))
                await expect(client, build_responses(3))
            assert server.connections == 3


class FailingListener(trio.abc.Listener[trio.abc.Stream]):
    """Fails to accept ``times`` times, then returns one stream, and then waits forever."""

    def __init__(self, error: int, times: int, stream: trio.abc.Stream) -> None:
        self.error = error
        self.times = times
        self.streams = [stream]
        self.closed = False

    async def accept(self) -> trio.abc.Stream:
        await trio.lowlevel.checkpoint()
        if self.times > 0:
            self.times -= 1
            raise OSError(self.error, "no more")
        if not self.streams:
            await trio.sleep_forever()
        return self.streams.pop()

    async def aclose(self) -> None:
        self.closed = True
        await trio.lowlevel.checkpoint()


@pytest.mark.parametrize("error", [errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM])
async def test_accept_is_retried_when_resources_run_out(
    error: int, nursery: trio.Nursery, autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    client_side, server_side = trio.testing.memory_stream_pair()
    await nursery.start(Server(StandIn()).serve, wrap_listeners(FailingListener(error, times=5, stream=server_side)))
    await client_side.send_all(build_requests(1))
    assert await client_side.receive_some() == build_responses(1)
    assert trio.current_time() > 0.4, "the server must pause between the attempts"
    lines = [record.getMessage() for record in caplog.records if record.levelno == logging.ERROR]
    assert len(lines) == 1
    assert "can't accept connections, trying again" in lines[0]


async def test_any_other_error_of_a_listener_ends_the_server() -> None:
    stream, _ = trio.testing.memory_stream_pair()
    listener = FailingListener(errno.EBADF, times=1, stream=stream)
    with pytest.raises(BaseExceptionGroup):
        await Server(StandIn()).serve(wrap_listeners(listener))
    assert listener.closed


async def test_graceful_stop_responds_to_requests_in_flight(nursery: trio.Nursery) -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    server = Server(controller)
    stopped = trio.Event()
    listeners, port = await open_listeners(LOOPBACK)

    async def serve(*, task_status: trio.TaskStatus[None]) -> None:
        await server.serve(wrap_listeners(*listeners), task_status=task_status)
        stopped.set()

    await nursery.start(serve)
    async with await connect(port) as busy, await connect(port) as idle:
        await busy.send_all(build_unregister(HELD_ID, correlation_id=1) + build_requests(2))
        await idle.send_all(build_requests(3))
        await expect(idle, build_responses(3))
        while controller.handled.count(1) == 0:
            await trio.lowlevel.checkpoint()

        server.stop()
        server.stop()  # A repeated stop must not cut the grace period short.
        assert await receive_rest(idle) == b""
        with pytest.raises(OSError, match="all attempts to connect"):
            await connect(port)
        assert not stopped.is_set()

        controller.held[HELD_ID].set()
        assert await receive_rest(busy) == build_responses(1, 2)
    await stopped.wait()
    assert server.connections == 0


async def test_hang_up_disconnects_one_kind_of_listener_and_keeps_serving(nursery: trio.Nursery) -> None:
    """L1: clients get their pending responses first, and may reconnect."""
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    server = Server(controller)
    port = await start_serving(nursery, server)
    async with await connect(port) as idle, await connect(port) as waiting:
        await waiting.send_all(build_unregister(HELD_ID, correlation_id=1))
        await trio.testing.wait_all_tasks_blocked(0.01)

        server.hang_up("broker")
        await idle.send_all(DESCRIBE_CLUSTER)
        assert await idle.receive_some()

        server.hang_up("controller")
        assert await receive_rest(idle) == b""
        controller.held[HELD_ID].set()
        assert await receive_rest(waiting) == build_responses(1)

    async with await connect(port) as reconnected:
        await reconnected.send_all(build_requests(2))
        await expect(reconnected, build_responses(2))


async def test_graceful_stop_ends_in_bounded_time(autojump_clock: trio.testing.MockClock) -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    server = Server(controller, limits=Limits(stop_grace=5))
    client_side, server_side = trio.testing.memory_stream_pair()
    listener = FailingListener(errno.EMFILE, times=0, stream=server_side)
    async with trio.open_nursery() as nursery:
        await nursery.start(server.serve, wrap_listeners(listener))
        await client_side.send_all(build_unregister(HELD_ID, correlation_id=1))
        await trio.testing.wait_all_tasks_blocked()
        server.stop()
    assert trio.current_time() == pytest.approx(5, abs=0.1)
    assert listener.closed
    assert await client_side.receive_some() == b""


async def test_cancelling_closes_everything_at_once() -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    client_side, server_side = trio.testing.memory_stream_pair()
    listener = FailingListener(errno.EMFILE, times=0, stream=server_side)
    async with trio.open_nursery() as nursery:
        await nursery.start(Server(controller).serve, wrap_listeners(listener))
        await client_side.send_all(build_unregister(HELD_ID, correlation_id=1))
        await trio.testing.wait_all_tasks_blocked()
        nursery.cancel_scope.cancel()
    assert listener.closed
    assert await client_side.receive_some() == b""


async def test_stop_before_serving_ends_serving() -> None:
    server = Server(StandIn())
    server.stop()
    listeners, _ = await open_listeners(LOOPBACK)
    with trio.fail_after(10):
        await server.serve(wrap_listeners(*listeners))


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
    listeners, port = await open_listeners(LOOPBACK)
    try:
        with pytest.raises(OSError, match=r"."):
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


@pytest.mark.parametrize(
    "options",
    [
        {"max_frame_bytes": 0},
        {"max_frame_bytes": 2**31},
        {"max_connections": 0},
        {"idle_timeout": 0},
        {"idle_timeout": float("nan")},
        {"stop_grace": -1},
    ],
)
def test_invalid_limits_are_rejected(options: dict[str, float]) -> None:
    with pytest.raises(ValueError, match=r"must|cannot"):
        Limits(**options)  # type: ignore[arg-type]


async def test_frame_over_the_configured_limit_closes_the_connection() -> None:
    async with open_client(StandIn(), limits=Limits(max_frame_bytes=10)) as client:
        await client.send(build_requests(1))
        assert await client.receive_rest() == b""


def test_serving_needs_no_main_thread() -> None:
    async def run() -> None:
        async with trio.open_nursery() as nursery:
            port = await start_serving(nursery, Server(StandIn()))
            async with await connect(port) as client:
                await client.send_all(build_requests(1))
                await expect(client, build_responses(1))
            nursery.cancel_scope.cancel()

    with ThreadPoolExecutor(max_workers=1) as executor:
        executor.submit(trio.run, run).result()
