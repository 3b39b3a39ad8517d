"""Tests what ends a connection that a fault mutes, delays or holds."""

import pytest
import trio.testing

from tests.mock.proxy.harness import build_heartbeat, build_heartbeat_response, run_proxy

pytestmark = pytest.mark.extended

MUTE = "throttle_time_ms=36000000"
WAITS = ["delay=36000", "hold"]
IDLE_TIMEOUT_S = 10


async def block_request(proxy, link, action):
    """Send a request that the action keeps from the broker, and return the fault."""
    fault = proxy.mock.fault(f"Heartbeat {action}")
    if action == MUTE:
        await receive_throttled_response(link)
    await link.client.send(build_heartbeat())
    await fault.wait()
    await trio.testing.wait_all_tasks_blocked()
    return fault


async def receive_throttled_response(link):
    await link.client.send(build_heartbeat())
    await link.broker.read()
    await link.broker.send(build_heartbeat_response())
    await link.client.read()


async def test_muted_connection_ends_with_its_client():
    async with run_proxy() as proxy, proxy.connect() as link:
        proxy.mock.fault(MUTE)
        await receive_throttled_response(link)
        await link.client.stream.aclose()
        assert await link.broker.read() is None


@pytest.mark.parametrize("action", [MUTE, *WAITS])
async def test_removal_forwards_the_request_even_if_its_client_has_gone(action):
    async with run_proxy() as proxy, proxy.connect() as link:
        fault = await block_request(proxy, link, action)
        await link.client.stream.aclose()
        await trio.testing.wait_all_tasks_blocked()
        fault.remove()
        assert await link.broker.read() == build_heartbeat()


@pytest.mark.parametrize("action", [MUTE, *WAITS])
async def test_only_a_client_that_has_gone_is_evicted(action):
    async with run_proxy(max_connections=1) as proxy, proxy.connect() as link:
        await block_request(proxy, link, action)
        async with await trio.open_tcp_stream(*proxy.address) as rejected:
            assert await rejected.receive_some() == b""
        await link.client.stream.aclose()
        async with proxy.connect() as newcomer:
            await newcomer.exchange(build_heartbeat(), build_heartbeat_response())


async def test_muted_connection_is_idle(mock_clock):
    async with run_proxy(idle_timeout=IDLE_TIMEOUT_S) as proxy, proxy.connect() as link:
        await block_request(proxy, link, MUTE)
        mock_clock.jump(IDLE_TIMEOUT_S)
        assert await link.client.read() is None


@pytest.mark.parametrize("action", WAITS)
async def test_waiting_connection_is_idle_once_its_client_has_gone(action, mock_clock, caplog):
    caplog.set_level("INFO", "mockcontroller.proxy")
    async with run_proxy(idle_timeout=IDLE_TIMEOUT_S) as proxy, proxy.connect() as link:
        await block_request(proxy, link, action)
        mock_clock.jump(IDLE_TIMEOUT_S)
        await trio.testing.wait_all_tasks_blocked()
        assert "closed: idle" not in caplog.text
        await link.client.stream.aclose()
        mock_clock.jump(IDLE_TIMEOUT_S)
        assert await link.broker.read() is None
        assert "closed: idle" in caplog.text


async def test_broker_that_closes_is_no_failure_of_the_fault():
    async with run_proxy() as proxy, proxy.connect() as link:
        fault = await block_request(proxy, link, "hold")
        await link.broker.stream.aclose()
        fault.release()
        assert await link.client.read() is None
        proxy.mock.check_faults()


async def test_eviction_completes_although_closing_fails(monkeypatch):
    async def close_and_fail(stream):
        monkeypatch.undo()
        await stream.aclose()
        raise OSError("closing failed")

    async with run_proxy(max_connections=1) as proxy, proxy.connect():
        monkeypatch.setattr("mockcontroller.proxy.session.close_stream", close_and_fail)
        async with proxy.connect() as newcomer:
            await newcomer.client.send(build_heartbeat())
            assert await newcomer.broker.read() == build_heartbeat()
