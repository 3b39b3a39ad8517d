"""P1: every fault action has its intended effect on every API that a mock advertises."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import aclosing
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from kafkaproto import SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller import arunning_cluster
from mockcontroller.options.faults import ACTIONS
from mockcontroller.options.listener_config import LISTENER_KINDS
from tests.unit.controller.harness import NOW_S
from tests.unit.faults.sample_requests import Client, SampleExchange, connect, iter_sample_exchanges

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


async def check_leader_changed(sample: SampleExchange, client: Client) -> None:
    """A follower rejects changes, whereas a broker forwards them to the new leader."""
    response = await client.receive()
    assert client.cluster.active_id == 3001
    if sample.written_record_types and sample.listener == "controller":
        assert errors_of(sample.decode(response)) == [ErrorCode.NOT_CONTROLLER]
        assert client.written_record_types == []
    else:
        # The content may change with the leader, but it must decode.
        sample.decode(response)
        assert client.written_record_types == sample.written_record_types


async def check_leader_killed(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == b""
    assert client.cluster.active_id == NO_LEADER
    assert client.written_record_types == []
    assert await client.cluster.wait_for(lambda: client.cluster.active_id == 3001)


async def check_commit_held(sample: SampleExchange, client: Client) -> None:
    if sample.written_record_types:
        await check_held(sample, client)
    else:
        assert await client.receive() == sample.response


async def check_commit_failed(sample: SampleExchange, client: Client) -> None:
    """A controller reports the failed commit, whereas a broker retries."""
    response = await client.receive()
    if sample.written_record_types and sample.listener == "controller":
        assert errors_of(sample.decode(response)) == [ErrorCode.NOT_CONTROLLER]
        assert client.written_record_types == []
    else:
        assert response == sample.response
        assert client.written_record_types == sample.written_record_types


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
    body = sample.decode(await client.receive())
    unthrottled = sample.decode(sample.response)
    if body != unthrottled:
        assert body.throttle_time_ms == THROTTLE_MS  # type: ignore[attr-defined]
        body.throttle_time_ms = unthrottled.throttle_time_ms  # type: ignore[attr-defined]
    assert body == unthrottled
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


async def check_unchanged(sample, client):
    assert await client.receive() == sample.response
    assert client.written_record_types == sample.written_record_types


CHECKS_BY_ACTION: dict[str, Callable[[SampleExchange, Client], Awaitable[None]]] = {
    'edit={"where":{}}': check_unchanged,
    f"delay={DELAY_S}": check_delayed,
    "hold": check_held,
    "elect": check_leader_changed,
    "elect=3001": check_leader_changed,
    "kill": check_leader_killed,
    "commit=hold": check_commit_held,
    "commit=fail": check_commit_failed,
    "error=POLICY_VIOLATION": check_rejected,
    "drop=before": check_dropped_before,
    "drop=after": check_dropped_after,
    "drop=within": check_dropped_within,
    f"throttle_time_ms={THROTTLE_MS}": check_throttled,
    "corrupt=3": check_corrupted,
    f"truncate={TRUNCATED_BYTES}": check_truncated,
}


@pytest.mark.parametrize("action", CHECKS_BY_ACTION)
async def test_action_has_its_effect_on_every_api(
    action: str, autojump_clock: trio.testing.MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    # With a fixed time, responses with timestamps can be compared.
    monkeypatch.setattr("mockcontroller.node.node.time", SimpleNamespace(time=lambda: NOW_S))
    listeners_with_writes = set()
    async with (
        arunning_cluster(
            nodes="3000=4.4,3001=4.4,3002=4.4", register="9990=4.0", broker_listen="127.0.0.1:0", seed=1
        ) as cluster,
        aclosing(iter_sample_exchanges(cluster)) as samples,
    ):
        cluster.received.with_polling = True
        async for sample in samples:
            description = f"{ApiKey(sample.key).name} v{sample.version} at a {sample.listener}'s listener"
            fault = cluster.fault(f"{sample.key} {action}")
            cluster.clear()
            async with connect(cluster, sample.listener, fault) as client:
                await client.send(sample.frame)
                try:
                    await CHECKS_BY_ACTION[action](sample, client)
                except AssertionError as error:
                    error.add_note(description)
                    raise
            assert fault.hits == 1, description
            assert cluster.received[0].api_key == sample.key, description
            fault.remove()
            if client.written_record_types or cluster.active_id != 3000:
                await cluster.reset()
            if sample.written_record_types:
                listeners_with_writes.add(sample.listener)
    assert listeners_with_writes == {*LISTENER_KINDS}


async def test_every_batched_api_fails_one_item_and_every_api_can_lag(autojump_clock):
    options = {"nodes": "3000=4.4", "register": "9990=4.0", "broker_listen": "127.0.0.1:0", "seed": 1}
    async with arunning_cluster(**options) as cluster, aclosing(iter_sample_exchanges(cluster)) as samples:
        async for sample in samples:
            codec = SchemaSet.bundled()
            form = codec.to_json(codec.decode_request(sample.frame).body, sample.version)
            items = [value[0] for value in form.values() if isinstance(value, list) and value]
            has_selectable_item = bool(items) and not isinstance(items[0], int)
            cluster.fault("lag optional")
            if has_selectable_item:
                cluster.fault(sample.key, item=items[0], error="POLICY_VIOLATION")

            async with connect(cluster, sample.listener) as client:
                await client.send(sample.frame)
                errors = errors_of(sample.decode(await client.receive()))

            if has_selectable_item:
                assert ErrorCode.POLICY_VIOLATION in errors, ApiKey(sample.key).name
            else:
                assert errors == errors_of(sample.decode(sample.response)), ApiKey(sample.key).name
            await cluster.reset()


def test_every_action_has_a_check() -> None:
    assert {action.partition("=")[0] for action in CHECKS_BY_ACTION} == ACTIONS - {"lag"}
