"""Properties of one client's concurrent reads and writes, under cancellation and the faults of a `SimulatedBroker`.

Each round has its own seed, which chooses the calls, the faults and the settings. Each call names a topic of its own,
so that its requests and its response can be recognized. ``make soak`` multiplies the number of rounds.
"""

from __future__ import annotations

import math
import random
from collections import Counter
from contextvars import ContextVar
from dataclasses import dataclass, field

import pytest
import trio
import trio.testing

from kafkaproto.client import (
    AdminClient,
    AdminError,
    ClientConfig,
    ClientError,
    ConfigResourceType,
    DeadlineError,
    ErrorCode,
    NodeUnreachableError,
    ThrottledError,
)
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.incremental_alter_configs_request import AlterConfigsResource
from kafkaproto.protocol.api_keys import ApiKey
from tests.client.admin.simulated_broker import ADDRESS, FAULTS, STALL_S, Exchange, SimulatedBroker
from tests.support import seeding
from tests.support.client.scripted_cluster import LOGIN

pytestmark = pytest.mark.soak

ROUNDS = 60 * seeding.ROUNDS
MAX_ROUNDS = 10 * ROUNDS
"""With some seeds, a rare event needs more rounds than usual."""
CALLS_PER_ROUND = 40
BURSTS_PER_ROUND = 6
ROUND_S = 5
"""The calls of a round begin in bursts within this time."""
CANCELLATION_RATE = 0.2
REQUEST_TIMEOUT_S = STALL_S * 2 / 3
API_TIMEOUT_S = 6
HANG_S = 2 * API_TIMEOUT_S
"""A call may wait for its turn behind a call that began just before its own deadline."""

EXPECTED_EVENTS = {
    *(f"{fault} at a write" for fault in FAULTS),
    *(f"{fault} at a read" for fault in FAULTS if fault not in ("reject", "time out")),
    "reauthentication",
    "expired session",
    "overlapping read",
    "skipped response",
    "request after a throttle time",
    "cancelled read",
    "cancelled write",
    "repeated write",
    "failed write that was applied",
    "write that certainly failed",
    "call in a round without a fault",
}

_current_call: ContextVar[Call] = ContextVar("current_call")


async def describe(admin, topic):
    (entry,) = await admin.describe_configs(topic)
    assert entry.value == topic


async def describe_features(admin, topic):
    versions = await admin.describe_features()
    assert ApiKey.DESCRIBE_CONFIGS in versions.apis


async def request_description(admin, topic):
    resource = DescribeConfigsResource(resource_type=ConfigResourceType.TOPIC, resource_name=topic)
    response = await admin.request(DescribeConfigsRequest(resources=[resource]), DescribeConfigsResponse)
    assert [result.resource_name for result in response.results] == [topic]


async def alter(admin, topic):
    await admin.alter_configs(topic, {"retention.ms": 1})


async def request_change(admin, topic):
    resource = AlterConfigsResource(resource_type=ConfigResourceType.TOPIC, resource_name=topic)
    request = IncrementalAlterConfigsRequest(resources=[resource])
    (result,) = (await admin.request(request, IncrementalAlterConfigsResponse)).responses
    assert result.resource_name == topic
    return result.error_code


WEIGHTS = {describe: 6, describe_features: 1, request_description: 1, alter: 2, request_change: 1}
WRITES = (alter, request_change)
EXCLUSIVE_CALLS = (*WRITES, request_description)


@dataclass
class Call:
    """A planned call, and its outcome."""

    function: object
    topic: str
    start_s: float
    cancel_after_s: float
    is_cancelled: bool = False
    error: ClientError | None = None
    nested_code: int | None = None
    """The topic's error code, which ``request`` leaves to its caller."""
    retried_errors: list[ClientError] = field(default_factory=list)


@dataclass
class Round:
    broker: SimulatedBroker
    calls: dict[str, Call]
    retries: int


def plan_calls(chance):
    bursts = [chance.uniform(0, ROUND_S) for _ in range(BURSTS_PER_ROUND)]
    for number, function in enumerate(chance.choices(list(WEIGHTS), list(WEIGHTS.values()), k=CALLS_PER_ROUND)):
        start_s = chance.choice(bursts) + chance.choice([0, chance.uniform(0, 0.3)])
        cancel_after_s = chance.uniform(0, 0.2) if chance.random() < CANCELLATION_RATE else math.inf
        yield Call(function, f"topic-{number}", start_s, cancel_after_s)


async def make_call(admin, call):
    _current_call.set(call)
    await trio.sleep(call.start_s)
    with trio.fail_after(HANG_S), trio.move_on_after(call.cancel_after_s) as scope:
        try:
            call.nested_code = await call.function(admin, call.topic)
        except ClientError as error:
            call.error = error
    call.is_cancelled = scope.cancelled_caught


async def run_round(chance):
    fault_share = chance.choice([0, 0.5, 0.5, 1])
    faults = [fault for fault in FAULTS if chance.random() < fault_share]
    calls = {call.topic: call for call in plan_calls(chance)}
    config = ClientConfig(
        login=LOGIN,
        retries=chance.choice([0, 2, 100]),
        request_timeout_ms=round(REQUEST_TIMEOUT_S * 1000),
        default_api_timeout_ms=API_TIMEOUT_S * 1000,
    )

    def record_retry(error):
        _current_call.get().retried_errors.append(error)

    async with trio.open_nursery() as broker_tasks:
        broker = SimulatedBroker(broker_tasks, chance, faults, session_ms=chance.choice([0, 1000, 2000]))
        admin = AdminClient(bootstrap_servers=ADDRESS, config=config, connect=broker.connect, on_retry=record_retry)
        async with admin:
            async with trio.open_nursery() as callers:
                for call in calls.values():
                    callers.start_soon(make_call, admin, call)
            assert sum(not connection.closed for connection in broker.connections) <= 1
        assert all(connection.closed for connection in broker.connections)
    # The broker has now also applied the requests that it held when their connections closed.
    return Round(broker, calls, config.retries)


def check_outcome(run, call, events):
    """Check that a call fails only as the faults explain."""
    if call.is_cancelled:
        events["cancelled write" if call.function in WRITES else "cancelled read"] += 1
    # A response that reaches the wrong call would be a ProtocolError.
    assert isinstance(call.error, NodeUnreachableError | ThrottledError | DeadlineError | AdminError | None), call
    assert len(call.retried_errors) <= run.retries, call
    if set(run.broker.events) <= {"reauthentication"}:
        # Neither a reauthentication nor the cancellation of another call costs a retry.
        assert call.error is None, call
        assert not call.retried_errors, call
        events["call in a round without a fault"] += 1
    if call.function not in WRITES and call.error is not None:
        assert not call.error.outcome_unknown, call


def check_write(run, call, events):
    """Check that a write is repeated only by a reported retry, and that its outcome is true."""
    arrivals = run.broker.arrivals[call.topic]
    failed_attempts = sum(getattr(error, "api", "") == "IncrementalAlterConfigs" for error in call.retried_errors)
    assert arrivals <= 1 + failed_attempts, call
    events["repeated write"] += arrivals > 1

    is_applied = call.topic in run.broker.applied
    if call.error is None:
        is_success = not call.is_cancelled and call.nested_code in (None, ErrorCode.NONE)
        assert is_applied or not is_success, call
    elif call.error.outcome_unknown:
        events["failed write that was applied"] += is_applied
    else:
        assert not is_applied, call
        events["write that certainly failed"] += 1


def must_be_alone(run, exchange: Exchange):
    call = run.calls.get(exchange.resource_name)
    is_sasl = exchange.request.api_key in (ApiKey.SASL_HANDSHAKE, ApiKey.SASL_AUTHENTICATE)
    return is_sasl or (call is not None and call.function in EXCLUSIVE_CALLS)


def check_exchanges(run, exchanges, events):
    """Check the moment at which each request of a connection was sent."""
    throttled = [exchange for exchange in exchanges if exchange.throttle_s]
    for exchange in exchanges:
        if exchange.in_flight:
            assert not any(must_be_alone(run, shared) for shared in (exchange, *exchange.in_flight)), exchange.request
            events["overlapping read"] += 1
        events["skipped response"] += exchange.is_abandoned

        if exchange.request.api_key != ApiKey.SASL_HANDSHAKE:
            assert exchange.sent_at < exchange.session_end, exchange.request

        for earlier in throttled:
            # The client skips the response to a cancelled read without decoding it, so only reads may follow early.
            is_unknown = earlier.is_abandoned and not must_be_alone(run, exchange)
            if earlier not in exchange.in_flight and earlier.sent_at < exchange.sent_at and not is_unknown:
                assert exchange.sent_at >= earlier.received_at + earlier.throttle_s, exchange.request
                events["request after a throttle time"] += 1


def check_round(run, events):
    events.update(run.broker.events)
    for call in run.calls.values():
        check_outcome(run, call, events)
        if call.function in WRITES:
            check_write(run, call, events)
    for connection in run.broker.connections:
        check_exchanges(run, connection.exchanges, events)


@pytest.mark.extended
def test_concurrent_calls_get_true_outcomes_and_keep_the_rules_of_a_connection(seed, monkeypatch):
    # The seed also decides the order in which trio runs the tasks that are ready.
    monkeypatch.setattr("trio._core._run._ALLOW_DETERMINISTIC_SCHEDULING", True)
    events = Counter()
    for number in range(MAX_ROUNDS):
        chance = random.Random(f"{seed}/{number}")
        monkeypatch.setattr("trio._core._run._r", chance)
        try:
            check_round(trio.run(run_round, chance, clock=trio.testing.MockClock(autojump_threshold=0)), events)
        except BaseException as error:
            error.add_note(f"in round {number}")
            raise
        missing_events = {event for event in EXPECTED_EVENTS if not events[event]}
        if number + 1 >= ROUNDS and not missing_events:
            break
    print(dict(events))
    assert not missing_events
