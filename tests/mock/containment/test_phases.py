"""Raises an exception in each phase of a connection. The seed chooses its type."""

import logging
import sys
import time
from contextlib import contextmanager, nullcontext
from random import Random

import pytest
import trio

from kafkaproto import messages
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning
from mockcontroller.decisions.results import DeferredResult
from mockcontroller.embedded.handle import FaultFailedError
from mockcontroller.handlers import registry
from tests.mock.containment.clients import (
    UNSECURED_TOKENS,
    authenticate,
    build_oauth_overrides,
    connect,
    is_served,
    send,
)
from tests.mock.faults.topic_creation import build_creation, decode_inner_response
from tests.mock.handlers.envelopes import build_envelope
from tests.mock.proxy.harness import build_heartbeat, build_heartbeat_response, run_proxy
from tests.support.seeding import SEED

pytestmark = pytest.mark.extended

ERROR_TYPES = [AssertionError, KeyError, MemoryError, OSError, OverflowError, RecursionError, TypeError, ValueError]
MESSAGE = "raised by the test"
NEEDS_WATCH = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a SocketWatch")


@pytest.fixture
def fail(request):
    """A function that raises an exception, whatever its arguments."""
    random = Random(f"{SEED} {request.node.name}")

    def raise_error(*_, **__):
        raise random.choice(ERROR_TYPES)(MESSAGE)

    return raise_error


@pytest.fixture
def failing(fail, caplog):
    """Make a function of the mock raise during a block, and check that the exception is logged."""
    caplog.set_level(logging.INFO, "mockcontroller")

    @contextmanager
    def patch(target):
        with pytest.MonkeyPatch.context() as monkeypatch:
            monkeypatch.setattr(f"mockcontroller.{target}", fail)
            yield

    yield patch
    assert any(MESSAGE in repr(record.exc_info) for record in caplog.get_records("call"))


@pytest.mark.parametrize(
    ("target", "tls"),
    [
        *(
            (target, tls)
            for tls in (False, True)
            for target in (
                "listener.session.ClientSession.__init__",
                "listener.connection.Connection.receive",
                "listener.connection.Connection.next_request",
                "embedded.request_history.ReceivedRequests.record",
                "listener.session.request_log",
                "logs.formatters._log_record",
                "listener.connection.Connection.send_response",
            )
        ),
        ("listener.handshake.with_tls", True),
        ("security.listener_security.ListenerSecurity.principal_of", True),
        pytest.param("listener.session.ClientSession.read", False, marks=NEEDS_WATCH),
        pytest.param("listener.response_queue.ResponseQueue.write", False, marks=NEEDS_WATCH),
    ],
)
async def test_exception_in_a_listener_closes_only_its_connection(target, tls, failing):
    async with arunning(tls="auto" if tls else None) as mock, connect(mock, tls=tls) as bystander:
        assert await is_served(bystander)
        with failing(target):
            async with connect(mock, tls=tls) as client:
                assert await send(client, messages.ApiVersionsRequest(), version=0) is None
        assert await is_served(bystander)
        async with connect(mock, tls=tls) as newcomer:
            assert await is_served(newcomer)


@pytest.mark.parametrize("reauthenticates", [False, True])
@pytest.mark.parametrize(
    "target",
    [
        "security.sasl_server.SaslServer.answer",
        "security.sasl_mechanisms.BearerExchange.take",
        "listener.connection.Connection.send_response",
    ],
)
async def test_exception_in_sasl_closes_only_its_connection(target, reauthenticates, failing):
    claims = {"sub": "alice", "exp": time.time() + 3600}
    async with arunning(override=build_oauth_overrides(UNSECURED_TOKENS)) as mock:
        async with connect(mock) as client:
            if reauthenticates:
                await authenticate(client, claims)
            with failing(target):
                assert await authenticate(client, claims) is None
        async with connect(mock) as newcomer:
            await authenticate(newcomer, claims)
            assert await is_served(newcomer)


@pytest.mark.parametrize("route", ["controller", "queue", "broker", "envelope"])
@pytest.mark.parametrize("phase", ["handler", "deferred step", "after the step"])
async def test_exception_in_a_handler_fails_only_its_request(phase, route, fail, failing, monkeypatch):
    handlers = {
        "handler": fail,
        "deferred step": lambda *_: DeferredResult(step=fail, then=fail),
        "after the step": lambda *_: DeferredResult(step=trio.lowlevel.checkpoint, then=fail),
    }
    # The handler is loaded on first use, which must not find its replacement.
    registry.handler_of(ApiKey.CREATE_TOPICS)
    monkeypatch.setitem(registry.HANDLERS["controller"], ApiKey.CREATE_TOPICS, registry.WriteHandler(handlers[phase]))
    if route == "queue":
        never_idle = property(lambda _: False, lambda *_: None)
        monkeypatch.setattr("mockcontroller.controller.event_queue.EventQueue.idle", never_idle, raising=False)
    request = (build_envelope(build_creation("a"), 7), 0) if route == "envelope" else (build_creation("a"), 7)

    async with arunning(broker_listen="127.0.0.1:0") as mock, connect(mock) as bystander:
        async with connect(mock, "broker" if route == "broker" else "controller") as client:
            response = await send(client, *request)
            if route == "envelope":
                response = decode_inner_response(response)
            assert response.topics[0].error_code == ErrorCode.UNKNOWN_SERVER_ERROR
            with failing("controller.dispatcher.error_response"):
                assert await send(client, *request) is None
        assert await is_served(bystander)


@pytest.mark.parametrize(
    ("action", "target"),
    [
        ("hold", "faults.fault.Fault.matches"),
        ("error=POLICY_VIOLATION", "faults.actions.InjectedErrorBuilder"),
        ("corrupt=1", "faults.response_faults._alter_frame"),
    ],
)
@pytest.mark.parametrize("route", ["direct", "envelope", "proxy"])
async def test_exception_in_a_fault_is_reported(route, action, target, failing):
    await check_fault_fails(route, failing(target), action, reason=MESSAGE)


@pytest.mark.parametrize("route", ["direct", "envelope", "proxy"])
async def test_fault_whose_response_cannot_be_encoded_is_reported(route, monkeypatch):
    monkeypatch.setattr("mockcontroller.faults.validation.check_fault", lambda *_: None)
    await check_fault_fails(route, nullcontext(), f"throttle_time_ms={2**31}", reason="EncodeError")


async def check_fault_fails(route, breakage, action, reason):
    async with run_proxy() as proxy, proxy.connect() as link, connect(proxy.mock) as client:
        proxy.mock.fault(f"{'Heartbeat' if route == 'proxy' else 'CreateTopics'} {action}")
        with breakage:
            if route == "proxy":
                await expect_disconnect(link)
            elif route == "envelope":
                assert await send(client, build_envelope(build_creation("a"), 7), version=0) is None
            else:
                assert await send(client, build_creation("a"), version=7) is None
        with pytest.raises(FaultFailedError, match=reason):
            proxy.mock.check_faults()
        async with connect(proxy.mock) as newcomer:
            assert await is_served(newcomer)


async def expect_disconnect(link):
    await link.client.send(build_heartbeat())
    if await link.broker.read() is not None:
        await link.broker.send(build_heartbeat_response())
    assert await link.client.read() is None


@pytest.mark.parametrize("parameter", ["where", "edit"])
@pytest.mark.parametrize("leave", [pytest.fail, sys.exit], ids=["fail", "exit"])
async def test_function_that_leaves_the_test_fails_only_its_fault(parameter, leave):
    async with arunning() as mock, connect(mock) as client, connect(mock) as bystander:
        mock.fault("CreateTopics delay=0", **{parameter: lambda _: leave(MESSAGE)})
        await send(client, build_creation("a"), version=7)
        assert await is_served(bystander)
        with pytest.raises(FaultFailedError, match=MESSAGE):
            mock.check_faults()


@pytest.mark.parametrize(
    "target",
    [
        "proxy.session._allow_large_sends",
        "proxy.broker_connection.FrameReader",
        "proxy.session.BrokerExchange",
        "proxy.sasl_observer.SaslObserver.observe_exchange",
        "proxy.exchange.BrokerExchange.encode_response",
    ],
)
async def test_exception_in_the_proxy_closes_only_its_connection(target, failing):
    async with run_proxy() as proxy, proxy.connect() as bystander:
        await bystander.exchange(build_heartbeat(), build_heartbeat_response())
        with failing(target):
            async with proxy.connect() as link:
                await expect_disconnect(link)
        await bystander.exchange(build_heartbeat(), build_heartbeat_response())


async def test_image_that_disagrees_with_the_log_ends_the_mock():
    async def write_to_damaged_mock():
        async with arunning(broker_listen="127.0.0.1:0") as mock, connect(mock) as client:
            await send(client, build_creation("b"), version=7)
            # The committed image now ends in the middle of a batch.
            mock.cluster.state.committed.end_offset -= 1
            await send(client, build_creation("a"), version=7)
            await is_served(client)

    with pytest.raises(ExceptionGroup) as raised:
        await write_to_damaged_mock()
    assert raised.group_contains(ValueError, match="the image ends at offset")
