"""Tests when the buffered lines of the request log are written.

Every request is a successful UnregisterController, identified by its correlation id.
"""

from __future__ import annotations

import logging

from kafkaproto.messages import UnregisterControllerResponse
from mockcontroller.exchange.requests import Reply, RequestContext
from mockcontroller.listener.server import Server
from tests.mock.listener.clients import open_client
from tests.mock.listener.exchanges import ZERO_LENGTH
from tests.mock.listener.frames import build_requests, build_responses
from tests.mock.listener.request_log import capture_log, log_request
from tests.mock.listener.stand_ins import ImmediateStandIn, StandIn

MAX_BUFFERED_LINES = 512
"""The number of request lines at which the log flushes its buffer."""


async def _capture_context() -> RequestContext:
    """Send one UnregisterController to a server, and return the context that its controller receives."""
    contexts: list[RequestContext] = []
    async with open_client(Server(StandIn(), on_request=contexts.append)) as client:
        await client.stream.send_all(build_requests(1))
        await client.expect(build_responses(1))
    return contexts[0]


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
    logging.getLogger("mockcontroller").warning("afterwards")

    request_line, warning_line = log.getvalue().splitlines()
    assert request_line.endswith(" UnregisterController v0 NONE")
    assert warning_line.endswith(" WARNING afterwards")


async def test_buffered_log_lines_are_flushed_when_there_are_many() -> None:
    context = await _capture_context()
    log = capture_log()
    for _ in range(4 * MAX_BUFFERED_LINES - 1):
        log_request(context, Reply(UnregisterControllerResponse(), version=0))
    assert len(log.getvalue().splitlines()) >= 3 * MAX_BUFFERED_LINES
