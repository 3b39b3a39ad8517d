"""Tests the server's limits on connections and frame size.

`build_requests` builds an UnregisterController for each given correlation id.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from mockcontroller.listener.limits import Limits
from mockcontroller.listener.server import Server
from tests.mock.listener.clients import connect, expect, open_client, receive_rest, start_serving
from tests.mock.listener.frames import build_requests, build_responses
from tests.mock.listener.stand_ins import StandIn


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
        await trio.testing.wait_all_tasks_blocked(cushion=0.01)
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
        await trio.testing.wait_all_tasks_blocked(cushion=0.01)
        async with await connect(port) as newcomer:
            await newcomer.send_all(build_requests(2))
            await expect(newcomer, build_responses(2))
            assert await receive_rest(silent) == b""
            for client in (active, other):
                await client.send_all(build_requests(3))
                await expect(client, build_responses(3))
            assert server.connections == 3


@pytest.mark.parametrize(
    "options",
    [
        {"max_frame_bytes": 0},
        {"max_frame_bytes": 2**31},
        {"max_response_bytes": 0},
        {"max_response_bytes": 2**31},
        {"max_connections": 0},
        {"idle_timeout": 0},
        {"idle_timeout": float("nan")},
    ],
)
def test_invalid_limits_are_rejected(options: dict[str, float]) -> None:
    with pytest.raises(ValueError, match=r"must|cannot"):
        Limits(**options)  # type: ignore[arg-type]


async def test_frame_over_the_configured_limit_closes_the_connection() -> None:
    async with open_client(StandIn(), limits=Limits(max_frame_bytes=10)) as client:
        await client.send(build_requests(1))
        assert await client.receive_rest() == b""
