"""Tests that a client session handles its requests one by one and in order, as Kafka does.

`build_requests` builds an UnregisterController for each given correlation id. The stand-in controller lists the
correlation ids that it has received in ``handled``, and delays a response until the event in ``held`` is set.
"""

from __future__ import annotations

from contextlib import suppress

import pytest
import trio
import trio.testing

from mockcontroller.listener.server import Server
from tests.mock.listener.clients import open_client
from tests.mock.listener.exchanges import DESCRIBE_CLUSTER, EXCHANGES
from tests.mock.listener.frames import build_requests, build_response, build_responses, build_unregister
from tests.mock.listener.stand_ins import CLUSTER_ID, HELD_ID, StandIn

CLOSED_BY_CLIENT = [exchange for exchange in EXCHANGES if exchange.client_closes]
CLOSED_BY_SERVER = [exchange for exchange in EXCHANGES if not exchange.client_closes]


@pytest.mark.parametrize("piece_size", [None, 1, 7], ids=["whole", "1 byte", "7 bytes"])
@pytest.mark.parametrize("exchange", CLOSED_BY_CLIENT)
async def test_requests_before_a_half_close_get_their_responses(exchange, piece_size, autojump_clock) -> None:
    async with open_client(StandIn()) as client:
        await client.send(exchange.sent, size=piece_size)
        await client.stream.send_eof()
        assert await client.receive_rest() == exchange.received


@pytest.mark.parametrize("exchange", CLOSED_BY_SERVER)
async def test_requests_before_an_invalid_frame_get_their_responses(exchange, autojump_clock) -> None:
    async with open_client(StandIn()) as client:
        await client.send(exchange.sent)
        assert await client.receive_rest() == exchange.received


@pytest.mark.parametrize("piece_size", [1, 7])
@pytest.mark.parametrize("exchange", CLOSED_BY_SERVER)
async def test_split_requests_before_an_invalid_frame_get_their_responses(exchange, piece_size, autojump_clock) -> None:
    async with open_client(StandIn()) as client:
        # The server may close before the last pieces are sent, as with a real socket.
        with suppress(trio.BrokenResourceError):
            await client.send(exchange.sent, size=piece_size)
        assert await client.receive_rest() == exchange.received


async def test_one_request_of_a_connection_is_handled_at_a_time() -> None:
    """A request after a slow one is not read until the slow one has its response."""
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    async with open_client(controller) as client:
        await client.send(build_unregister(HELD_ID, correlation_id=1) + build_requests(2))
        await trio.testing.wait_all_tasks_blocked()
        assert controller.handled == [1]
        assert not client.served.receiving
        controller.held[HELD_ID].set()
        await client.expect(build_responses(1, 2))
    assert controller.handled == [1, 2]


async def test_connections_do_not_wait_for_each_other() -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    server = Server(controller)
    async with open_client(server) as slow, open_client(server) as fast:
        await slow.send(build_unregister(HELD_ID, correlation_id=1))
        await trio.testing.wait_all_tasks_blocked()
        await fast.send(build_requests(2))
        await fast.expect(build_responses(2))


async def test_half_closed_peer_gets_its_held_response_before_the_close() -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    async with open_client(controller) as client:
        await client.send(build_unregister(HELD_ID, correlation_id=1) + build_requests(2))
        await client.stream.send_eof()
        await trio.testing.wait_all_tasks_blocked()
        assert not client.ended.is_set()
        controller.held[HELD_ID].set()
        assert await client.receive_rest() == build_responses(1, 2)
        await client.ended.wait()


async def test_requests_are_shown_to_the_observer_before_the_controller_gets_them() -> None:
    observations = []
    controller = StandIn()

    def observe(context):
        observations.append({"observed": context.request.correlation_id, "handled": list(controller.handled)})

    server = Server(controller, on_request=observe)
    async with open_client(server) as client:
        await client.send(build_requests(1, 2))
        await client.expect(build_responses(1, 2))
    assert observations == [{"observed": 1, "handled": []}, {"observed": 2, "handled": [1]}]


async def test_pipelined_requests_of_different_apis_keep_their_order() -> None:
    async with open_client(StandIn()) as client:
        await client.send(build_requests(1) + DESCRIBE_CLUSTER + build_requests(2))
        await client.stream.send_eof()
        data = await client.receive_rest()
    assert data.startswith(build_response(1))
    assert data.endswith(build_response(2))
    assert CLUSTER_ID.encode() in data
