"""Tests the errors that end a client session, and how they are logged.

`build_requests` builds an UnregisterController for each given correlation id. The stand-in controller lists the
correlation ids that it has received in ``handled``, and delays a response until the event in ``held`` is set.
"""

from __future__ import annotations

import logging

import pytest
import trio
import trio.testing

from mockcontroller.listener.server import Server
from tests.mock.listener.clients import PEER_NAME, open_client
from tests.mock.listener.exchanges import UNKNOWN_API_REQUEST
from tests.mock.listener.frames import build_requests, build_responses, build_unregister
from tests.mock.listener.stand_ins import HELD_ID, StandIn


async def test_failing_handler_ends_its_own_connection_only(caplog: pytest.LogCaptureFixture) -> None:
    controller = StandIn()
    failing_id = 1
    controller.failing.add(failing_id)
    server = Server(controller)
    async with open_client(server) as other, open_client(server) as client:
        await client.send(build_requests(5) + build_unregister(failing_id, correlation_id=6) + build_requests(7))
        await client.expect(build_responses(5))
        assert await client.stream.receive_some() == b""
        await client.stream.aclose()
        await client.ended.wait()
        await other.send(build_requests(8))
        await other.expect(build_responses(8))
    errors = [record for record in caplog.records if record.levelno == logging.ERROR]
    assert [record.getMessage() for record in errors] == [f"{PEER_NAME}: a request could not be handled"]
    assert errors[0].exc_info is not None
    _, exception, _ = errors[0].exc_info
    assert isinstance(exception, LookupError)
    assert controller.handled == [5, 6, 8]


async def test_vanished_peer_is_logged_in_one_line(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.server")
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    async with open_client(controller) as client:
        await client.send(build_unregister(HELD_ID, correlation_id=1))
        await trio.testing.wait_all_tasks_blocked()
        await client.stream.aclose()
        controller.held[HELD_ID].set()
        await client.ended.wait()
    assert len(caplog.records) == 1
    assert "the peer is gone" in caplog.records[0].getMessage()


async def test_session_ends_when_responses_before_a_held_request_cannot_be_sent(
    caplog: pytest.LogCaptureFixture,
) -> None:
    """The session does not wait for the pending reply to the next request."""
    caplog.set_level(logging.INFO, "mockcontroller.server")
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    async with open_client(controller) as client:
        await client.send(build_requests(10) + build_unregister(HELD_ID, correlation_id=11))
        await client.stream.aclose()
        await client.ended.wait()
    assert controller.handled == [10, 11]
    (message,) = caplog.messages
    assert message.startswith(f"{PEER_NAME}: closed: the peer is gone with responses unsent: ")


@pytest.mark.parametrize(
    ("data", "message"),
    [
        pytest.param(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "it looks like HTTP", id="HTTP"),
        pytest.param(bytes.fromhex("16030100c8010000c40303"), "it looks like TLS", id="TLS ClientHello"),
        pytest.param(UNKNOWN_API_REQUEST, "API key 200 is not served", id="unknown API key"),
        pytest.param(
            bytes.fromhex("0000000e 0032 3030 30303030 0000 30303030"),
            "version 12336 is not supported",
            id="ASCII digits as version",
        ),
    ],
)
async def test_invalid_input_is_logged_with_the_reason(
    data: bytes, message: str, caplog: pytest.LogCaptureFixture
) -> None:
    async with open_client(StandIn()) as client:
        await client.send(data)
        await client.ended.wait()
    assert len(caplog.records) == 1
    assert message in caplog.records[0].getMessage()
    assert caplog.records[0].levelno == logging.WARNING


async def test_orderly_close_is_not_logged(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.server")
    async with open_client(StandIn()) as client:
        await client.send(build_requests(1))
        await client.stream.send_eof()
        await client.ended.wait()
    assert caplog.records == []
