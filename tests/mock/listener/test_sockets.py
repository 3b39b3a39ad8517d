"""Tests client sessions that are served by a `SocketWatch`.

The watch is one task that reads all sockets through epoll, which avoids waking a task for each request. A watched
session must behave like one that reads its own socket. `build_requests` builds an UnregisterController for each given
correlation id. The stand-in controller lists the correlation ids that it has received in ``handled``, and delays a
response until the event in ``held`` is set. This covers K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import logging
import socket
import struct
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager

import pytest
import trio
import trio.testing

from mockcontroller.listener.limits import Limits
from mockcontroller.listener.server import Server, open_listeners
from mockcontroller.listener.session import ClientSession
from mockcontroller.listener.sockets import SocketWatch
from tests.mock.listener.clients import (
    ANY_LOOPBACK_PORT,
    CONTROLLER,
    connect,
    expect,
    receive_rest,
    start_serving,
    wrap_listeners,
)
from tests.mock.listener.exchanges import EXCHANGES
from tests.mock.listener.frames import build_requests, build_responses, build_unregister
from tests.mock.listener.request_log import capture_log
from tests.mock.listener.stand_ins import HELD_ID, ImmediateStandIn, SlowStandIn, StandIn

pytestmark = pytest.mark.skipif(SocketWatch.create_if_supported() is None, reason="there is no watch on this system")

STAND_INS = [pytest.param(ImmediateStandIn, id="at once"), pytest.param(StandIn, id="awaited")]
"""The watch sends an immediate reply itself, and leaves an awaitable one to the session's task."""


@asynccontextmanager
async def serving(server: Server) -> AsyncIterator[int]:
    """Run a server on a free port, and yield the port."""
    async with trio.open_nursery() as nursery:
        yield await start_serving(nursery, server)
        nursery.cancel_scope.cancel()


async def wait_for_connections(server: Server, connections: int) -> None:
    while server.connections != connections:
        await trio.lowlevel.checkpoint()


async def wait_until_stalled(controller: StandIn) -> None:
    """Wait until the controller has handled some requests and receives no more."""
    previous_count = 0
    while previous_count == 0 or previous_count != len(controller.handled):
        previous_count = len(controller.handled)
        await trio.testing.wait_all_tasks_blocked(cushion=0.01)


@pytest.mark.parametrize("stand_in", STAND_INS)
@pytest.mark.parametrize(("data", "expected", "client_closes"), EXCHANGES)
async def test_exchange_gives_its_responses_on_a_watched_socket(
    stand_in: type[StandIn], data: bytes, expected: bytes, client_closes: bool
) -> None:
    async with serving(Server(stand_in())) as port, await connect(port) as client:
        await client.send_all(data)
        if client_closes:
            await client.send_eof()
        assert await receive_rest(client) == expected


@pytest.mark.parametrize("stand_in", STAND_INS)
async def test_session_alternates_between_the_watch_and_its_own_task(stand_in: type[StandIn]) -> None:
    """The client sends single requests, then a burst, then single bytes."""
    async with serving(Server(stand_in())) as port, await connect(port) as client:
        for correlation_id in range(5):
            await client.send_all(build_requests(correlation_id))
            await expect(client, build_responses(correlation_id))
        burst = range(1_000)
        await client.send_all(build_requests(*burst))
        await expect(client, build_responses(*burst))
        for byte in build_requests(7):
            await client.send_all(bytes([byte]))
        await expect(client, build_responses(7))


async def test_requests_after_a_held_one_stay_unread() -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    async with serving(Server(controller)) as port, await connect(port) as client, await connect(port) as other:
        await client.send_all(build_requests(10) + build_unregister(HELD_ID, correlation_id=11) + build_requests(12))
        await expect(client, build_responses(10))
        await client.send_all(build_requests(13))
        await other.send_all(build_requests(20))
        await expect(other, build_responses(20))
        assert controller.handled == [10, 11, 20]
        controller.held[HELD_ID].set()
        await expect(client, build_responses(11, 12, 13))


async def test_late_reader_gets_all_responses_in_order() -> None:
    """The responses exceed the socket's buffer, so the server pauses until the client reads."""
    listeners, port = await open_listeners(ANY_LOOPBACK_PORT)
    listeners[0].socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4_096)
    controller = ImmediateStandIn()
    async with trio.open_nursery() as nursery:
        await nursery.start(Server(controller).serve, wrap_listeners(*listeners))
        with trio.socket.socket() as raw_socket:
            raw_socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4_096)
            await raw_socket.connect(("127.0.0.1", port))
            client = trio.SocketStream(raw_socket)
            correlation_ids = range(20_000)
            nursery.start_soon(client.send_all, build_requests(*correlation_ids))

            await wait_until_stalled(controller)
            assert len(controller.handled) < len(correlation_ids)
            await expect(client, build_responses(*correlation_ids))
        nursery.cancel_scope.cancel()
    assert controller.handled == list(correlation_ids)


async def test_one_busy_client_does_not_keep_others_waiting(mock_clock: trio.testing.MockClock) -> None:
    """A client's turn lasts 2 ms, and `SlowStandIn` takes 1 ms for each request."""
    controller = SlowStandIn(mock_clock)
    async with serving(Server(controller)) as port, await connect(port) as busy, await connect(port) as other:
        for client in (busy, other):
            await client.send_all(build_requests(0))
            await expect(client, build_responses(0))
        controller.handled.clear()
        await busy.send_all(build_requests(*range(2_000)))
        other_correlation_id = -1
        await other.send_all(build_requests(other_correlation_id))
        await expect(other, build_responses(other_correlation_id))
        assert controller.handled.index(other_correlation_id) < 50, "the request must be handled early in the burst"
        await expect(busy, build_responses(*range(2_000)))


async def test_new_clients_do_not_wait_one_by_one_for_a_busy_one(mock_clock: trio.testing.MockClock) -> None:
    """All pending connections are accepted together, between two turns of the busy client."""
    controller = SlowStandIn(mock_clock)
    newcomer_ids = range(-30, 0)  # Negative, to differ from the correlation ids of the burst.
    async with serving(Server(controller)) as port, await connect(port) as busy:
        await busy.send_all(build_requests(*range(1, 2_000)))
        with ExitStack() as clients:
            for correlation_id in newcomer_ids:
                client = clients.enter_context(socket.create_connection(("127.0.0.1", port)))
                client.sendall(build_requests(correlation_id))
            await expect(busy, build_responses(*range(1, 2_000)))
        last_position = max(controller.handled.index(correlation_id) for correlation_id in newcomer_ids)
        assert last_position < 200, "all new clients must be served in the first tenth of the burst"


@pytest.mark.parametrize("stand_in", STAND_INS)
async def test_reset_ends_only_its_own_session_and_is_logged(
    stand_in: type[StandIn], caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.server")
    server = Server(stand_in())
    async with serving(server) as port, await connect(port) as other:
        client = await connect(port)
        await client.send_all(build_requests(1))
        await expect(client, build_responses(1))
        # With a linger time of 0, closing the socket resets the connection.
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        await wait_for_connections(server, connections=2)
        await client.aclose()
        await wait_for_connections(server, connections=1)
        await other.send_all(build_requests(2))
        await expect(other, build_responses(2))
    assert len(caplog.records) == 1
    assert "the peer is gone" in caplog.records[0].getMessage()


async def test_stop_closes_watched_connections() -> None:
    server = Server(ImmediateStandIn())
    async with trio.open_nursery() as nursery:
        port = await start_serving(nursery, server)
        async with await connect(port) as client:
            await client.send_all(build_requests(1))
            await expect(client, build_responses(1))
            server.stop()
            assert await receive_rest(client) == b""
    assert server.connections == 0


async def test_reused_descriptor_has_no_state_of_its_previous_connection(caplog: pytest.LogCaptureFixture) -> None:
    server = Server(ImmediateStandIn())
    async with serving(server) as port, await connect(port) as long_lived:
        for correlation_id in range(50):
            async with await connect(port) as client:
                await client.send_all(build_requests(correlation_id))
                await expect(client, build_responses(correlation_id))
            await long_lived.send_all(build_requests(correlation_id))
            await expect(long_lived, build_responses(correlation_id))
            await wait_for_connections(server, connections=1)
    assert caplog.records == []


async def test_session_reads_by_itself_when_the_watch_is_full() -> None:
    class FullWatch(SocketWatch):
        def watch(self, *_: object) -> None:
            raise OSError("no more")

    async with trio.open_nursery() as nursery:
        listeners, port = await open_listeners(ANY_LOOPBACK_PORT)
        client = await connect(port)
        accepted = await listeners[0].accept()
        session = ClientSession(
            ImmediateStandIn(), accepted, "client:1", limits=Limits(), listener=CONTROLLER, watch=FullWatch()
        )
        nursery.start_soon(session.run)
        async with client:
            await client.send_all(build_requests(1, 2))
            await expect(client, build_responses(1, 2))
        await listeners[0].aclose()


async def test_removing_a_closed_socket_from_the_watch_twice_does_not_raise() -> None:
    watch = SocketWatch.create_if_supported()
    assert watch is not None
    watched, other = socket.socketpair()
    descriptor = watched.fileno()
    stream, _ = trio.testing.memory_stream_pair()
    session = ClientSession(ImmediateStandIn(), stream, "?", limits=Limits(), listener=CONTROLLER)
    with watched, other:
        watch.watch(descriptor, session)
    watch.unwatch(descriptor)
    watch.unwatch(descriptor)


async def test_request_is_logged_before_its_response_is_sent() -> None:
    log = capture_log()
    async with serving(Server(ImmediateStandIn())) as port, await connect(port) as client:
        for round_number in range(1, 4):
            await client.send_all(build_requests(round_number, round_number))
            await expect(client, build_responses(round_number, round_number))
            assert log.getvalue().count(" UnregisterController v0 NONE") == 2 * round_number
