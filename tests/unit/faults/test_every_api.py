"""P1: every fault action has its intended effect on every API that a mock advertises."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from contextlib import aclosing, contextmanager
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from kafkaproto import SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller import AsyncMockCluster, arunning_cluster
from mockcontroller.options.faults import ACTIONS
from mockcontroller.options.listener_config import LISTENER_KINDS
from tests.unit.controller.harness import NOW_S
from tests.unit.faults.sample_requests import Client, SampleExchange, connect, iter_sample_exchanges

Check = Callable[[SampleExchange, Client], Awaitable[None]]
"""Receives and checks the response to a sample request, which was sent with a fault."""

CODEC = SchemaSet.bundled()
OPTIONS = {"register": "9990=4.0", "broker_listen": "127.0.0.1:0", "seed": 1}
DELAY_S = 5
THROTTLE_S = 7
THROTTLE_MS = 1000 * THROTTLE_S
TRUNCATED_BYTES = 2
NO_LEADER = -1


async def check_delayed(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == sample.response
    assert DELAY_S <= client.elapsed_s < DELAY_S + 1


async def check_held(sample: SampleExchange, client: Client) -> None:
    assert await client.receives_nothing()
    assert client.written_record_types == []
    await check_released(sample, client)


async def check_released(sample: SampleExchange, client: Client) -> None:
    assert client.fault is not None
    client.fault.release()
    assert await client.receive() == sample.response
    assert client.written_record_types == sample.written_record_types


async def check_not_controller(sample: SampleExchange, client: Client) -> None:
    response = sample.decode(await client.receive())
    assert errors_of(response) == [ErrorCode.NOT_CONTROLLER]
    assert client.written_record_types == []


async def check_rejected_by_old_leader(sample: SampleExchange, client: Client) -> None:
    await check_not_controller(sample, client)
    assert client.cluster.active_id == 3001


async def check_handled_after_election(sample: SampleExchange, client: Client) -> None:
    """The response may change with the leader, but it must decode."""
    sample.decode(await client.receive())
    assert client.cluster.active_id == 3001
    assert client.written_record_types == sample.written_record_types


async def check_leader_killed(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == b""
    assert client.cluster.active_id == NO_LEADER
    assert client.written_record_types == []
    assert await client.cluster.wait_for(lambda: client.cluster.active_id == 3001)


async def check_rejected(sample: SampleExchange, client: Client) -> None:
    response = sample.decode(await client.receive())
    assert errors_of(response) == [ErrorCode.POLICY_VIOLATION]
    assert client.written_record_types == []


async def check_dropped_before(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == b""
    assert client.written_record_types == []


async def check_dropped_after(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == b""
    assert client.written_record_types == sample.written_record_types


async def check_dropped_within(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == sample.response[: len(sample.response) // 2]
    assert client.written_record_types == sample.written_record_types


async def check_throttled(sample: SampleExchange, client: Client) -> None:
    """The response reports the throttle time if it has that field, and the next request waits as long."""
    unthrottled = CODEC.to_json(sample.decode(sample.response), sample.version)
    expected = {name: THROTTLE_MS if name == "throttleTimeMs" else value for name, value in unthrottled.items()}
    response = sample.decode(await client.receive())
    assert CODEC.to_json(response, sample.version) == expected
    assert client.elapsed_s < 1

    await client.send(sample.frame)
    assert await client.receive()
    assert THROTTLE_S <= client.elapsed_s < THROTTLE_S + 1


async def check_corrupted(sample: SampleExchange, client: Client) -> None:
    response = await client.receive()
    changed_offsets = [offset for offset, byte in enumerate(sample.response) if response[offset] != byte]
    # The first eight bytes are the length and the correlation id.
    assert changed_offsets == [8, 9, 10]
    assert len(response) == len(sample.response)


async def check_truncated(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == with_length(sample.response[LENGTH_BYTES:-TRUNCATED_BYTES])


async def check_unchanged(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == sample.response
    assert client.written_record_types == sample.written_record_types


CHECKS_BY_ACTION: dict[str, Check] = {
    'edit={"where":{}}': check_unchanged,
    f"delay={DELAY_S}": check_delayed,
    "hold": check_held,
    "elect": check_handled_after_election,
    "elect=3001": check_handled_after_election,
    "kill": check_leader_killed,
    "commit=hold": check_unchanged,
    "commit=fail": check_unchanged,
    "error=POLICY_VIOLATION": check_rejected,
    "drop=before": check_dropped_before,
    "drop=after": check_dropped_after,
    "drop=within": check_dropped_within,
    f"throttle_time_ms={THROTTLE_MS}": check_throttled,
    "corrupt=3": check_corrupted,
    f"truncate={TRUNCATED_BYTES}": check_truncated,
}
WRITE_CHECKS_BY_LISTENER: dict[str, dict[str, Check]] = {
    "controller": CHECKS_BY_ACTION
    | {
        "elect": check_rejected_by_old_leader,
        "elect=3001": check_rejected_by_old_leader,
        "commit=hold": check_held,
        "commit=fail": check_not_controller,
    },
    # A broker retries at the new leader, so its client notices neither an election nor a failed commit.
    "broker": CHECKS_BY_ACTION | {"commit=hold": check_held},
}
"""The checks for the requests that write records."""


def select_check(action: str, sample: SampleExchange) -> Check:
    checks = WRITE_CHECKS_BY_LISTENER[sample.listener] if sample.written_record_types else CHECKS_BY_ACTION
    return checks[action]


def describe(sample: SampleExchange) -> str:
    return f"{ApiKey(sample.key).name} v{sample.version} at a {sample.listener}'s listener"


async def collect_samples(cluster: AsyncMockCluster) -> list[SampleExchange]:
    return [sample async for sample in iter_sample_exchanges(cluster)]


async def check_action(cluster: AsyncMockCluster, action: str, sample: SampleExchange) -> None:
    """Send the sample request with a fault, check the effect, and restore the cluster."""
    check = select_check(action, sample)
    fault = cluster.fault(f"{sample.key} {action}")
    cluster.clear()
    async with connect(cluster, sample.listener, fault) as client:
        await client.send(sample.frame)
        await check(sample, client)
    assert fault.hits == 1
    assert cluster.received[0].api_key == sample.key

    fault.remove()
    # A reset is slow, so it is skipped if nothing has changed.
    if client.written_record_types or cluster.active_id != 3000:
        await cluster.reset()


@contextmanager
def name_on_failure(sample: SampleExchange) -> Iterator[None]:
    try:
        yield
    except AssertionError as error:
        error.add_note(describe(sample))
        raise


@pytest.fixture(autouse=True)
def fixed_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """Stop the wall clock, so that responses with timestamps can be compared."""
    monkeypatch.setattr("mockcontroller.node.node.time", SimpleNamespace(time=lambda: NOW_S))


@pytest.mark.parametrize("action", CHECKS_BY_ACTION)
async def test_action_has_its_effect_on_every_api(action: str, autojump_clock: trio.testing.MockClock) -> None:
    checked_samples = []
    async with (
        arunning_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", **OPTIONS) as cluster,
        aclosing(iter_sample_exchanges(cluster)) as samples,
    ):
        cluster.received.with_polling = True
        async for sample in samples:
            with name_on_failure(sample):
                await check_action(cluster, action, sample)
            checked_samples.append(sample)
    listeners_with_writes = {sample.listener for sample in checked_samples if sample.written_record_types}
    assert listeners_with_writes == set(LISTENER_KINDS)


def find_first_item(sample: SampleExchange) -> object:
    """Return the request's first array element as JSON, or ``None`` unless it is a name or a struct."""
    form = CODEC.to_json(CODEC.decode_request(sample.frame).body, sample.version)
    first_elements = (value[0] for value in form.values() if isinstance(value, list) and value)
    item = next(first_elements, None)
    return item if isinstance(item, str | dict) else None


async def send_for_errors(cluster: AsyncMockCluster, sample: SampleExchange) -> list[int]:
    """Send the sample request, and return the error codes of its response."""
    async with connect(cluster, sample.listener) as client:
        await client.send(sample.frame)
        return errors_of(sample.decode(await client.receive()))


async def test_every_batched_api_can_fail_one_item_even_with_lag(autojump_clock: trio.testing.MockClock) -> None:
    async with arunning_cluster(nodes="3000=4.4", **OPTIONS) as cluster:
        batched_samples = [sample for sample in await collect_samples(cluster) if find_first_item(sample) is not None]
        assert batched_samples
        for sample in batched_samples:
            cluster.fault("lag optional")
            cluster.fault(sample.key, item=find_first_item(sample), error="POLICY_VIOLATION")
            assert ErrorCode.POLICY_VIOLATION in await send_for_errors(cluster, sample), describe(sample)
            await cluster.reset()


async def test_lag_triggers_on_every_broker_api_and_changes_no_error(autojump_clock: trio.testing.MockClock) -> None:
    """test_response_shaping.py checks that the metadata is stale."""
    hits_by_listener = {"broker": 1, "controller": 0}
    async with arunning_cluster(nodes="3000=4.4", **OPTIONS) as cluster:
        for sample in await collect_samples(cluster):
            usual_errors = errors_of(sample.decode(sample.response))
            lag = cluster.fault("lag optional")
            assert await send_for_errors(cluster, sample) == usual_errors, describe(sample)
            assert lag.hits == hits_by_listener[sample.listener], describe(sample)
            await cluster.reset()


def test_every_action_but_lag_is_in_the_table_of_checks() -> None:
    assert {action.partition("=")[0] for action in CHECKS_BY_ACTION} == ACTIONS - {"lag"}
