"""P1: every api that a mock lists meets every kind of fault, and its client sees what is meant."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import aclosing
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from kafkaproto import SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller import arunning_cluster
from mockcontroller.options.faults import ACTIONS
from mockcontroller.options.listener_config import LISTENER_KINDS
from tests.unit.controller.harness import NOW_S
from tests.unit.faults.sample_requests import Asked, Client, answered, client_of


async def late(one: Asked, client: Client) -> None:
    assert await client.answer() == one.answer
    assert 5 <= client.seconds < 6


async def held(one: Asked, client: Client) -> None:
    assert await client.sees_nothing()
    assert client.written == []
    await released(one, client)


async def released(one: Asked, client: Client) -> None:
    assert client.fault is not None
    client.fault.release()
    assert await client.answer() == one.answer
    assert client.written == one.written


async def by_the_next_leader(one: Asked, client: Client) -> None:
    """A follower refuses changes. A broker asks the leader on behalf of its client."""
    answer = await client.answer()
    assert client.cluster.active_id == 3001
    if one.written and one.listener == "controller":
        assert errors_of(one.body(answer)) == [41]
        assert client.written == []
    else:
        # Whatever it says, it is a whole answer.
        one.body(answer)
        assert client.written == one.written


async def by_nobody(one: Asked, client: Client) -> None:
    assert await client.answer() == b""
    assert client.cluster.active_id == -1
    assert client.written == []
    assert await client.cluster.wait_for(lambda: client.cluster.active_id == 3001)


async def committed_late(one: Asked, client: Client) -> None:
    if one.written:
        await held(one, client)
    else:
        assert await client.answer() == one.answer


async def not_committed(one: Asked, client: Client) -> None:
    """A broker tries again."""
    answer = await client.answer()
    if one.written and one.listener == "controller":
        assert errors_of(one.body(answer)) == [41]
        assert client.written == []
    else:
        assert answer == one.answer
        assert client.written == one.written


async def refused(one: Asked, client: Client) -> None:
    assert errors_of(one.body(await client.answer())) == [44]
    assert client.written == []


async def cut_off_before(one: Asked, client: Client) -> None:
    assert await client.answer() == b""
    assert client.written == []


async def cut_off_after(one: Asked, client: Client) -> None:
    assert await client.answer() == b""
    assert client.written == one.written


async def cut_off_within(one: Asked, client: Client) -> None:
    assert await client.answer() == one.answer[: len(one.answer) // 2]
    assert client.written == one.written


async def throttled(one: Asked, client: Client) -> None:
    """It is told where the answer has a field for it. What comes next is read only afterwards."""
    body = one.body(await client.answer())
    usual = one.body(one.answer)
    if body != usual:
        assert body.throttle_time_ms == 7000  # type: ignore[attr-defined]
        body.throttle_time_ms = usual.throttle_time_ms  # type: ignore[attr-defined]
    assert body == usual
    assert client.seconds < 1
    await client.send(one.frame)
    assert await client.answer()
    assert 7 <= client.seconds < 8


async def damaged(one: Asked, client: Client) -> None:
    answer = await client.answer()
    assert [at for at, byte in enumerate(one.answer) if answer[at] != byte] == [8, 9, 10]
    assert len(answer) == len(one.answer)


async def shortened(one: Asked, client: Client) -> None:
    assert await client.answer() == with_length(one.answer[LENGTH_BYTES:-2])


async def unchanged(one, client):
    assert await client.answer() == one.answer
    assert client.written == one.written


SEEN: dict[str, Callable[[Asked, Client], Awaitable[None]]] = {
    'edit={"where":{}}': unchanged,
    "delay=5": late,
    "hold": held,
    "elect": by_the_next_leader,
    "elect=3001": by_the_next_leader,
    "kill": by_nobody,
    "commit=hold": committed_late,
    "commit=fail": not_committed,
    "error=POLICY_VIOLATION": refused,
    "drop=before": cut_off_before,
    "drop=after": cut_off_after,
    "drop=within": cut_off_within,
    "throttle_time_ms=7000": throttled,
    "corrupt=3": damaged,
    "truncate=2": shortened,
}


@pytest.mark.parametrize("words", SEEN)
async def test_the_client_sees_what_is_meant(
    words: str, autojump_clock: trio.testing.MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Answers that tell the time are then the same.
    monkeypatch.setattr("mockcontroller.node.node.time", SimpleNamespace(time=lambda: NOW_S))
    writers = set()
    async with (
        arunning_cluster(
            nodes="3000=4.4,3001=4.4,3002=4.4", register="9990=4.0", broker_listen="127.0.0.1:0", seed=1
        ) as cluster,
        aclosing(answered(cluster)) as requests,
    ):
        cluster.received.with_polling = True
        async for one in requests:
            where = f"{ApiKey(one.key).name} v{one.version} at a {one.listener}'s listener"
            fault = cluster.fault(f"{one.key} {words}")
            cluster.clear()
            async with client_of(cluster, one.listener, fault) as client:
                await client.send(one.frame)
                try:
                    await SEEN[words](one, client)
                except AssertionError as error:
                    error.add_note(where)
                    raise
            assert fault.hits == 1, where
            assert cluster.received[0].api_key == one.key, where
            fault.remove()
            if client.written or cluster.active_id != 3000:
                await cluster.reset()
            if one.written:
                writers.add(one.listener)
    assert writers == {*LISTENER_KINDS}


async def test_every_batched_api_fails_one_item_and_every_api_can_lag(autojump_clock):
    options = {"nodes": "3000=4.4", "register": "9990=4.0", "broker_listen": "127.0.0.1:0", "seed": 1}
    async with arunning_cluster(**options) as cluster, aclosing(answered(cluster)) as requests:
        async for one in requests:
            codec = SchemaSet.bundled()
            form = codec.to_json(codec.decode_request(one.frame).body, one.version)
            items = [value[0] for value in form.values() if isinstance(value, list) and value]
            faults = [cluster.fault("lag optional")]
            if items and not isinstance(items[0], int):
                faults.append(cluster.fault(one.key, item=items[0], error=44))
            async with client_of(cluster, one.listener) as client:
                await client.send(one.frame)
                errors = errors_of(one.body(await client.answer()))
            assert 44 in errors if faults[1:] else errors == errors_of(one.body(one.answer)), ApiKey(one.key).name
            await cluster.reset()


def test_every_kind_is_tried() -> None:
    assert {words.partition("=")[0] for words in SEEN} == ACTIONS - {"lag"}
