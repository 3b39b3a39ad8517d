"""P1: every api that a mock lists meets every kind of fault, and its client sees what is meant."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Sequence
from contextlib import aclosing, asynccontextmanager
from types import SimpleNamespace
from typing import NamedTuple

import pytest
import trio
import trio.testing

from kafkaproto import Message, SchemaSet
from kafkaproto.constants import ConfigOperation, ConfigResourceType
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller import AsyncMockCluster, arunning_cluster
from mockcontroller.embedded.handle import AsyncMockFault
from mockcontroller.options.faults import ACTIONS
from mockcontroller.options.listener_config import LISTENER_KINDS, ListenerKind
from tests.unit.controller.harness import NOW_S, Peer
from tests.unit.controller.large_messages import Plausible, large_message
from tests.unit.controller.test_work import plausible

STALE = 9990
LONG_S = 20
"""No answer takes so long. The clock of these tests jumps."""

WRITING: Plausible = {
    name: lambda *_, value=value: value
    for name, value in {
        "acks": 1,
        "controller_id": STALE,
        "AlterConfigsResource.resource_type": ConfigResourceType.BROKER,
        "AlterConfigsResource.resource_name": "",
        "AlterableConfig.name": "log.cleaner.threads",
        "AlterableConfig.config_operation": ConfigOperation.SET,
        "AlterableConfig.value": "2",
        "EntityData.entity_type": "user",
        "OpData.key": "producer_byte_rate",
        "OpData.value": 1.0,
        "AlterUserScramCredentialsRequest.deletions": [],
        "ScramCredentialUpsertion.mechanism": 1,
        "iterations": 4096,
    }.items()
}
"""With these some requests are granted, and write records."""


class Asked(NamedTuple):
    """A request, and what its client sees without a fault."""

    listener: ListenerKind
    key: int
    version: int
    frame: bytes
    answer: bytes
    written: Sequence[str]

    def body(self, answer: bytes) -> Message:
        return SchemaSet.bundled().decode_response(answer, self.key, self.version).body


class Client:
    """One that has sent a request, and sees what comes."""

    def __init__(self, cluster: AsyncMockCluster, stream: trio.abc.Stream, fault: AsyncMockFault | None) -> None:
        self.cluster = cluster
        self.fault = fault
        self._stream = stream
        self._begun = trio.current_time()
        self._records = len(cluster.records)

    async def send(self, frame: bytes) -> None:
        await self._stream.send_all(frame)

    async def answer(self) -> bytes:
        """The next answer, or what comes of it before the connection ends."""
        data = b""
        while len(data) < LENGTH_BYTES + int.from_bytes(data[:LENGTH_BYTES], "big") or not data:
            try:
                piece = await self._stream.receive_some()
            except trio.BrokenResourceError:
                break
            if not piece:
                break
            data += piece
        return data

    async def sees_nothing(self) -> bool:
        with trio.move_on_after(LONG_S) as waiting:
            await self.answer()
        return waiting.cancelled_caught

    @property
    def seconds(self) -> float:
        return trio.current_time() - self._begun

    @property
    def written(self) -> Sequence[str]:
        """The records that came since the request, without those that elections write."""
        return [one.NAME for one in self.cluster.records[self._records :] if one.NAME != "LeaderChangeMessage"]


@asynccontextmanager
async def client_of(
    cluster: AsyncMockCluster, listener: ListenerKind, fault: AsyncMockFault | None = None
) -> AsyncIterator[Client]:
    async with await trio.open_tcp_stream(*cluster._cluster.addresses(listener)[3000]) as stream:
        yield Client(cluster, stream, fault)


async def answered(cluster: AsyncMockCluster) -> AsyncGenerator[Asked, None]:
    """Each api of each kind of listener in its last version, and what is answered without a fault."""
    controller = cluster._cluster.nodes[3000].controller
    codec, values = controller.schema_set, {**plausible(Peer(controller)), **WRITING}
    for listener in LISTENER_KINDS:
        for key, (_, version) in controller.gates[listener].items():
            body = large_message(codec, codec.request(key), version, 1, values, nested=True)
            frame = codec.encode_request(body, version, correlation_id=7, client_id="test")
            async with client_of(cluster, listener) as client:
                await client.send(frame)
                answer, written = await client.answer(), client.written
            if written:
                await cluster.reset()
            yield Asked(listener, key, version, frame, answer, written)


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
    assert (client.cluster.active_id, client.written) == (-1, [])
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
    body, usual = one.body(await client.answer()), one.body(one.answer)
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
