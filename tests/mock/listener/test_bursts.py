"""Tests how a session sends the responses to a burst of pipelined requests.

`build_requests` builds an UnregisterController for each given correlation id. The stand-in controller lists the
correlation ids that it has received in ``handled``, and delays a response until the event in ``held`` is set.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from mockcontroller.listener.server import Server
from tests.mock.listener.clients import open_client
from tests.mock.listener.frames import build_requests, build_response, build_responses, build_unregister
from tests.mock.listener.stand_ins import HELD_ID, SlowStandIn, StandIn

OTHER_CORRELATION_ID = -1
"""Distinct from the correlation ids of a burst, which count up from 0."""
BURST_SIZE = 1000
MAX_REQUESTS_BEFORE_OTHER = 50
"""A generous bound: a client's turn lasts 2 ms, and `SlowStandIn` takes 1 ms for each request."""


@pytest.mark.parametrize("turns", [0, 1, 2])
async def test_responses_to_a_burst_go_out_in_one_send(turns: int) -> None:
    """This holds even if each reply takes a few turns of the event loop, as with a queue before the controller."""
    async with open_client(StandIn(turns=turns)) as client:
        await client.send(build_requests(*range(64)))
        await client.expect(build_responses(*range(64)))
        assert len(client.served.sent) == 1


async def test_ready_responses_are_sent_when_the_next_one_has_to_wait() -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    async with open_client(controller) as client:
        held_request = build_unregister(HELD_ID, correlation_id=12)
        await client.send(build_requests(10, 11) + held_request + build_requests(13, 14))
        await client.expect(build_responses(10, 11))
        assert controller.handled == [10, 11, 12]
        controller.held[HELD_ID].set()
        await client.expect(build_responses(12, 13, 14))
    assert client.served.sent == [build_responses(10, 11), build_responses(12, 13, 14)]


async def test_responses_are_sent_before_each_wait_in_a_burst() -> None:
    controller = StandIn()
    second_held_id = 2
    controller.held |= {HELD_ID: trio.Event(), second_held_id: trio.Event()}
    async with open_client(controller) as client:
        await client.send(
            build_requests(10)
            + build_unregister(HELD_ID, correlation_id=11)
            + build_requests(12)
            + build_unregister(second_held_id, correlation_id=13)
            + build_requests(14)
        )
        await client.expect(build_responses(10))
        controller.held[HELD_ID].set()
        await client.expect(build_responses(11, 12))
        controller.held[second_held_id].set()
        await client.expect(build_responses(13, 14))


async def test_responses_to_a_large_burst_are_sent_in_bounded_parts() -> None:
    """The server flushes its queue once that holds 256 KiB (K5 in docs/dev/requirements.md)."""
    async with open_client(StandIn()) as client:
        count = 10_000
        await client.send(build_requests(*range(count)))
        await client.expect(build_responses(*range(count)))
        assert max(map(len, client.served.sent)) <= 256 * 1024 + len(build_response(correlation_id=0))


async def test_long_burst_does_not_keep_others_waiting(mock_clock: trio.testing.MockClock) -> None:
    controller = SlowStandIn(mock_clock)
    server = Server(controller)
    async with open_client(server) as busy, open_client(server) as other:
        await busy.stream.send_all(build_requests(*range(BURST_SIZE)))
        await other.stream.send_all(build_requests(OTHER_CORRELATION_ID))
        await other.expect(build_responses(OTHER_CORRELATION_ID))
        await busy.expect(build_responses(*range(BURST_SIZE)))
        assert controller.handled.index(OTHER_CORRELATION_ID) < MAX_REQUESTS_BEFORE_OTHER
        controller.handled.remove(OTHER_CORRELATION_ID)
        assert controller.handled == list(range(BURST_SIZE))
