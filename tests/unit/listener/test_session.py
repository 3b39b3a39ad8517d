"""Tests a client session over memory streams: ordering, bursts, half-close, handler errors and idle timeouts.

The reference is the controller listener of real Kafka, and K5 for whatever cannot be observed from outside.
"""

from __future__ import annotations

import logging

import pytest
import trio
import trio.testing

from mockcontroller.listener.limits import Limits
from mockcontroller.listener.server import Server
from tests.unit.listener.exchanges import EXCHANGES, UNKNOWN_API_REQUEST
from tests.unit.listener.inputs import build_unregister
from tests.unit.listener.stand_ins import (
    DESCRIBE_CLUSTER,
    HELD_ID,
    StandIn,
    build_requests,
    build_response,
    build_responses,
    open_client,
)


@pytest.mark.parametrize("size", [None, 1, 7])
@pytest.mark.parametrize(("data", "expected", "client_closes"), EXCHANGES)
async def test_exchange_gives_its_responses_whole_and_in_pieces(
    data: bytes, expected: bytes, client_closes: bool, size: int | None, autojump_clock: trio.testing.MockClock
) -> None:
    """Requests before an invalid frame or a half-close get their responses, and then the connection closes."""
    async with open_client(StandIn()) as client:
        try:
            await client.send(data, size=size)
        except trio.BrokenResourceError:
            # The server may close before the last pieces are sent, as with a real socket.
            if size is None or client_closes:
                raise
        if client_closes:
            await client.stream.send_eof()
        assert await client.receive_rest() == expected


async def test_one_request_of_a_connection_is_handled_at_a_time() -> None:
    """A request after a slow one is not read until the slow one has its response."""
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    async with open_client(controller) as client:
        await client.send(build_unregister(HELD_ID, correlation_id=1) + build_unregister(9990, correlation_id=2))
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


async def test_k5_responses_to_a_large_burst_are_sent_in_bounded_parts() -> None:
    async with open_client(StandIn()) as client:
        count = 10_000
        await client.send(build_requests(*range(count)))
        await client.expect(build_responses(*range(count)))
        assert max(map(len, client.served.sent)) < 300_000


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
    assert [record.getMessage() for record in errors] == ["client:1: a request could not be handled"]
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


async def test_session_ends_when_early_responses_cannot_be_sent(caplog: pytest.LogCaptureFixture) -> None:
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
    assert message.startswith("client:1: closed: the peer is gone with responses unsent: ")


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "it looks like HTTP"),
        (bytes.fromhex("16030100c8010000c40303"), "it looks like TLS"),
        (UNKNOWN_API_REQUEST, "API key 200 is not served"),
        (bytes.fromhex("0000000e 0032 3030 30303030 0000 30303030"), "version 12336 is not supported"),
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


async def test_connection_is_closed_one_idle_timeout_after_its_last_request(
    autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.server")
    async with open_client(StandIn(), limits=Limits(idle_timeout=600)) as client:
        start = trio.current_time()
        for correlation_id in range(3):
            await trio.sleep(400)
            await client.send(build_requests(correlation_id))
            await client.expect(build_responses(correlation_id))
        assert await client.receive_rest() == b""
        assert trio.current_time() - start == pytest.approx(3 * 400 + 600, abs=1)
        await client.ended.wait()
    assert caplog.records[-1].getMessage() == "client:1: closed: idle for 600 s"


async def test_trickle_is_not_idle(autojump_clock: trio.testing.MockClock) -> None:
    async with open_client(StandIn(), limits=Limits(idle_timeout=10)) as client:
        for byte in build_requests(1):
            await trio.sleep(9)
            await client.send(bytes([byte]))
        await client.expect(build_responses(1))


async def test_peer_that_waits_for_its_response_is_not_idle(autojump_clock: trio.testing.MockClock) -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    async with open_client(controller, limits=Limits(idle_timeout=10)) as client:
        await client.send(build_unregister(HELD_ID, correlation_id=1))
        await trio.sleep(1_000)
        assert not client.ended.is_set()
        controller.held[HELD_ID].set()
        await client.expect(build_responses(1))


async def test_peer_that_does_not_read_is_closed(
    autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.server")
    async with open_client(StandIn(), limits=Limits(idle_timeout=10), pair=trio.testing.lockstep_stream_pair) as client:
        await client.send(build_requests(1))
        await client.ended.wait()
        assert trio.current_time() < 25
    assert "did not read its responses for 10 s" in caplog.records[-1].getMessage()


async def test_peer_that_does_not_read_early_responses_is_closed(
    autojump_clock: trio.testing.MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.server")
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    limits = Limits(idle_timeout=10)
    async with open_client(controller, limits=limits, pair=trio.testing.lockstep_stream_pair) as client:
        start = trio.current_time()
        await client.send(build_requests(10) + build_unregister(HELD_ID, correlation_id=11))
        await client.ended.wait()
        assert trio.current_time() - start == pytest.approx(10, abs=0.1)
    assert caplog.messages == ["client:1: closed: the peer did not read its responses for 10 s"]


async def test_requests_are_shown_to_the_observer_before_the_controller_gets_them() -> None:
    observations: list[tuple[int, list[int]]] = []
    controller = StandIn()

    def observe(context):
        observations.append((context.request.correlation_id, list(controller.handled)))

    server = Server(controller, on_request=observe)
    async with open_client(server) as client:
        await client.send(build_requests(1, 2))
        await client.expect(build_responses(1, 2))
    assert observations == [(1, []), (2, [1])]


async def test_pipelined_requests_of_different_apis_keep_their_order() -> None:
    async with open_client(StandIn()) as client:
        await client.send(build_requests(1) + DESCRIBE_CLUSTER + build_requests(2))
        await client.stream.send_eof()
        data = await client.receive_rest()
    assert data.startswith(build_response(1))
    assert data.endswith(build_response(2))
    assert b"stand-in" in data
