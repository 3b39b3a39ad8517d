"""Sends sample requests to a mock."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import NamedTuple

import trio
import trio.testing

from kafkaproto import Message, SchemaSet
from kafkaproto.constants import ConfigOperation, ConfigResourceType
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller import AsyncMockCluster
from mockcontroller.embedded.handle import AsyncMockFault
from mockcontroller.options.listener_config import LISTENER_KINDS, ListenerKind
from tests.unit.controller.harness import Peer
from tests.unit.controller.large_messages import Plausible, large_message
from tests.unit.controller.plausible_requests import plausible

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
    codec = controller.schema_set
    values = {**plausible(Peer(controller)), **WRITING}
    for listener in LISTENER_KINDS:
        for key, (_, version) in controller.gates[listener].items():
            body = large_message(codec, codec.request(key), version, 1, values, nested=True)
            frame = codec.encode_request(body, version, correlation_id=7, client_id="test")
            async with client_of(cluster, listener) as client:
                await client.send(frame)
                answer = await client.answer()
                written = client.written
            if written:
                await cluster.reset()
            yield Asked(listener, key, version, frame, answer, written)
