"""Tests bursts of requests: other clients are served meanwhile, and requests are logged before responses are sent."""

from __future__ import annotations

import logging

import trio.testing

from kafkaproto.messages import UnregisterControllerResponse
from mockcontroller.exchange.requests import Reply, RequestContext
from mockcontroller.listener.server import Server
from tests.unit.listener.exchanges import ZERO_LENGTH
from tests.unit.listener.stand_ins import (
    ImmediateStandIn,
    SlowStandIn,
    StandIn,
    build_requests,
    build_responses,
    capture_log,
    log_request,
    open_client,
)

BURST_SIZE = 1000
OTHER_CORRELATION_ID = -1
MAX_REQUESTS_BEFORE_OTHER = 50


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


async def test_request_is_logged_before_its_response_is_sent() -> None:
    log = capture_log()
    async with open_client(ImmediateStandIn()) as client:
        await client.stream.send_all(build_requests(1, 2, 3))
        await client.expect(build_responses(1, 2, 3))
        assert log.getvalue().count(" UnregisterController v0 NONE") == 3


async def test_warnings_keep_their_order_among_the_requests_of_a_session() -> None:
    log = capture_log()
    async with open_client(ImmediateStandIn()) as client:
        await client.stream.send_all(build_requests(1, 2, 3))
        await client.expect(build_responses(1, 2, 3))
        logging.getLogger("mockcontroller").warning("in between")
        # The invalid length closes the connection with a warning.
        await client.stream.send_all(build_requests(4) + ZERO_LENGTH)
        await client.receive_rest()
    kinds = ["WARNING" if " WARNING " in line else "request" for line in log.getvalue().splitlines()]
    assert kinds == ["request"] * 3 + ["WARNING", "request", "WARNING"]


async def test_warning_comes_after_the_requests_before_it() -> None:
    context = await _capture_context()
    log = capture_log()
    log_request(context, Reply(UnregisterControllerResponse(), version=0))
    logging.getLogger("mockcontroller").warning("x")
    assert [line.split()[-1] for line in log.getvalue().splitlines()] == ["NONE", "x"]


async def test_buffered_log_lines_are_flushed_when_there_are_many() -> None:
    context = await _capture_context()
    log = capture_log()
    for _ in range(2_000):
        log_request(context, Reply(UnregisterControllerResponse(), version=0))
    assert len(log.getvalue().splitlines()) > 1_000


async def _capture_context() -> RequestContext:
    contexts: list[RequestContext] = []
    async with open_client(Server(StandIn(), on_request=contexts.append)) as client:
        await client.stream.send_all(build_requests(1))
        await client.expect(build_responses(1))
    return contexts[0]
