"""Tests which connections the idle timeout closes. Times are in seconds.

`build_requests` builds an UnregisterController for each given correlation id. The stand-in controller lists the
correlation ids that it has received in ``handled``, and delays a response until the event in ``held`` is set.
"""

from __future__ import annotations

import logging

import pytest
import trio
import trio.testing

from mockcontroller.listener.limits import Limits
from tests.mock.listener.clients import PEER_NAME, open_client
from tests.mock.listener.frames import build_requests, build_responses, build_unregister
from tests.mock.listener.stand_ins import HELD_ID, StandIn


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
    assert caplog.records[-1].getMessage() == f"{PEER_NAME}: closed: idle for 600 s"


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
        assert trio.current_time() < 25, "closing may take two idle timeouts, but not three"
    assert "did not read its responses for 10 s" in caplog.records[-1].getMessage()


async def test_peer_that_does_not_read_responses_before_a_held_request_is_closed(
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
    assert caplog.messages == [f"{PEER_NAME}: closed: the peer did not read its responses for 10 s"]
