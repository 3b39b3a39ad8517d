"""Tests how the server disconnects its clients when it stops, hangs up or is cancelled.

`build_requests` builds an UnregisterController for each given correlation id. The stand-in controller lists the
correlation ids that it has received in ``handled``, and delays a response until the event in ``held`` is set.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from mockcontroller.listener.server import Server, open_listeners
from tests.mock.listener.clients import ANY_LOOPBACK_PORT, connect, expect, receive_rest, start_serving, wrap_listeners
from tests.mock.listener.exchanges import DESCRIBE_CLUSTER
from tests.mock.listener.frames import build_requests, build_responses, build_unregister
from tests.mock.listener.memory_listener import MemoryListener
from tests.mock.listener.stand_ins import HELD_ID, StandIn


async def test_graceful_stop_responds_to_requests_in_flight(nursery: trio.Nursery) -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    server = Server(controller)
    stopped = trio.Event()
    listeners, port = await open_listeners(ANY_LOOPBACK_PORT)

    async def serve(*, task_status: trio.TaskStatus[None]) -> None:
        await server.serve(wrap_listeners(*listeners), task_status=task_status)
        stopped.set()

    await nursery.start(serve)
    async with await connect(port) as busy, await connect(port) as idle:
        await busy.send_all(build_unregister(HELD_ID, correlation_id=1) + build_requests(2))
        await idle.send_all(build_requests(3))
        await expect(idle, build_responses(3))
        while 1 not in controller.handled:  # Wait for the held request to arrive.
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


async def test_closing_connections_disconnects_one_kind_of_listener_and_keeps_serving(nursery: trio.Nursery) -> None:
    """Clients get their pending responses first, and may reconnect (L1 in docs/dev/requirements.md)."""
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    server = Server(controller)
    port = await start_serving(nursery, server)
    async with await connect(port) as idle, await connect(port) as waiting:
        await waiting.send_all(build_unregister(HELD_ID, correlation_id=1))
        await trio.testing.wait_all_tasks_blocked(cushion=0.01)

        # Both clients use the controller listener, so this must not affect them.
        server.close_connections("broker")
        await idle.send_all(DESCRIBE_CLUSTER)
        assert await idle.receive_some()

        server.close_connections("controller")
        assert await receive_rest(idle) == b""
        controller.held[HELD_ID].set()
        assert await receive_rest(waiting) == build_responses(1)

    async with await connect(port) as reconnected:
        await reconnected.send_all(build_requests(2))
        await expect(reconnected, build_responses(2))


async def test_graceful_stop_ends_in_bounded_time(autojump_clock: trio.testing.MockClock) -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    server = Server(controller)
    client_side, server_side = trio.testing.memory_stream_pair()
    listener = MemoryListener(server_side)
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
    listener = MemoryListener(server_side)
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
    listeners, _ = await open_listeners(ANY_LOOPBACK_PORT)
    with trio.fail_after(10):
        await server.serve(wrap_listeners(*listeners))
