"""Tests that the server accepts connections and serves them.

`build_requests` builds an UnregisterController for each given correlation id.
"""

from __future__ import annotations

import errno
import logging
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
import trio
import trio.testing

from mockcontroller.listener.server import Server, open_listeners
from tests.mock.listener.clients import ANY_LOOPBACK_PORT, connect, expect, receive_rest, start_serving, wrap_listeners
from tests.mock.listener.exchanges import ZERO_LENGTH
from tests.mock.listener.frames import build_requests, build_responses
from tests.mock.listener.memory_listener import MemoryListener
from tests.mock.listener.stand_ins import StandIn

ACCEPT_RETRY_S = 0.1
"""How long the server pauses after a failed accept."""


async def test_serves_over_tcp_and_leaves_no_connection_behind(nursery: trio.Nursery) -> None:
    server = Server(StandIn())
    port = await start_serving(nursery, server)
    async with await connect(port) as client:
        await client.send_all(build_requests(1, 2))
        await client.send_eof()
        assert await receive_rest(client) == build_responses(1, 2)
    await trio.testing.wait_all_tasks_blocked(cushion=0.01)
    assert server.connections == 0


async def test_accepted_sockets_have_tcp_nodelay(nursery: trio.Nursery) -> None:
    nodelay_flags: list[int] = []
    listeners, port = await open_listeners(ANY_LOOPBACK_PORT)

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
        unread_bytes = bytes(300_000)
        await client.send_all(build_requests(*range(1_000)) + ZERO_LENGTH + unread_bytes)
        assert await receive_rest(client) == build_responses(*range(1_000))


@pytest.mark.parametrize("error", [errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM])
async def test_accept_is_retried_when_resources_run_out(
    error: int, nursery: trio.Nursery, autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    client_side, server_side = trio.testing.memory_stream_pair()
    failure_count = 5
    listener = MemoryListener(server_side, accept_errors=[error] * failure_count)
    await nursery.start(Server(StandIn()).serve, wrap_listeners(listener))
    await client_side.send_all(build_requests(1))
    assert await client_side.receive_some() == build_responses(1)
    assert trio.current_time() > (failure_count - 1) * ACCEPT_RETRY_S, "the server must pause between the attempts"
    lines = [record.getMessage() for record in caplog.records if record.levelno == logging.ERROR]
    assert len(lines) == 1
    assert "can't accept connections, trying again" in lines[0]


async def test_any_other_error_of_a_listener_ends_the_server() -> None:
    stream, _ = trio.testing.memory_stream_pair()
    listener = MemoryListener(stream, accept_errors=[errno.EBADF])
    with pytest.raises(BaseExceptionGroup):
        await Server(StandIn()).serve(wrap_listeners(listener))
    assert listener.closed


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
