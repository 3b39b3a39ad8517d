"""Sends a sample request of each API to a mock, and observes its effects."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from typing import NamedTuple

import trio
import trio.testing

from kafkaproto import Message, SchemaSet
from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller import AsyncMockCluster
from mockcontroller.controller.controller import Controller
from mockcontroller.embedded.handle import AsyncMockFault
from mockcontroller.options.listener_config import LISTENER_KINDS, ListenerKind
from tests.mock.controller.plausible_requests import build_field_factories
from tests.support.mocks.controller_harness import Peer
from tests.support.mocks.large_messages import build_large_message

STALE = 9990
"""The controller that the samples unregister, if the cluster has its registration."""
NODE_ID = 3000
"""The node that receives the requests."""
SCRAM_SHA_256 = 1
SILENCE_S = 20
"""Longer than any response takes. These tests use a clock that jumps."""

WRITE_VALUES = {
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
    "ScramCredentialUpsertion.mechanism": SCRAM_SHA_256,
    "iterations": 4096,
}
"""Field values with which some of the requests are accepted, and write records."""


class SampleExchange(NamedTuple):
    """A request, with its response and the types of the records that it writes without a fault."""

    listener: ListenerKind
    key: int
    version: int
    frame: bytes
    response: bytes
    written_record_types: Sequence[str]

    def decode(self, response: bytes) -> Message:
        return SchemaSet.bundled().decode_response(response, self.key, self.version).body


class Client:
    """A connection to the mock, which observes the responses, the time and the records since it was opened."""

    def __init__(self, cluster: AsyncMockCluster, stream: trio.abc.Stream, fault: AsyncMockFault | None) -> None:
        self.cluster = cluster
        self.fault = fault
        self._stream = stream
        self._start_time = trio.current_time()
        self._initial_record_count = len(cluster.records)

    async def send(self, frame: bytes) -> None:
        await self._stream.send_all(frame)

    async def aclose(self) -> None:
        await self._stream.aclose()

    async def receive(self) -> bytes:
        """Return the next response frame, or the part of it that arrives before the connection closes."""
        data = b""
        while not _has_whole_frame(data):
            try:
                piece = await self._stream.receive_some()
            except trio.BrokenResourceError:
                break
            if not piece:
                break
            data += piece
        return data

    async def receives_nothing(self) -> bool:
        with trio.move_on_after(SILENCE_S) as waiting:
            await self.receive()
        return waiting.cancelled_caught

    @property
    def elapsed_s(self) -> float:
        return trio.current_time() - self._start_time

    @property
    def written_record_types(self) -> Sequence[str]:
        """The types of the new records, without those that elections write."""
        new_records = self.cluster.records[self._initial_record_count :]
        return [record.NAME for record in new_records if record.NAME != "LeaderChangeMessage"]


def _has_whole_frame(data: bytes) -> bool:
    payload_length = int.from_bytes(data[:LENGTH_BYTES], "big")
    return len(data) >= LENGTH_BYTES + payload_length


@asynccontextmanager
async def connect(
    cluster: AsyncMockCluster, listener: ListenerKind, fault: AsyncMockFault | None = None
) -> AsyncIterator[Client]:
    """Connect to one listener of the node `NODE_ID`, and yield the client."""
    address = cluster.cluster.addresses(listener)[NODE_ID]
    async with await trio.open_tcp_stream(*address) as stream:
        yield Client(cluster, stream, fault)


def _build_factories(controller: Controller) -> dict[str, Callable[..., object]]:
    """Return, by field name, the functions that supply plausible values. `WRITE_VALUES` take precedence."""
    factories = dict(build_field_factories(Peer(controller)))
    for name, value in WRITE_VALUES.items():
        factories[name] = lambda *_, value=value: value
    return factories


async def _exchange_and_restore(
    cluster: AsyncMockCluster, listener: ListenerKind, frame: bytes
) -> tuple[bytes, Sequence[str]]:
    """Return the response to a frame and the types of its records. Resets the cluster if there are any records."""
    async with connect(cluster, listener) as client:
        await client.send(frame)
        response = await client.receive()
        written_record_types = client.written_record_types
    if written_record_types:
        await cluster.reset()
    return response, written_record_types


async def iter_sample_exchanges(cluster: AsyncMockCluster) -> AsyncGenerator[SampleExchange, None]:
    """Yield an exchange without faults for the latest version of each API, at each kind of listener.

    Resets the cluster after each request that writes records, so that all samples start from the same state.
    """
    controller = cluster.cluster.nodes[NODE_ID].controller
    codec = controller.schema_set
    factories = _build_factories(controller)
    for listener in LISTENER_KINDS:
        version_ranges = controller.gates[listener]
        for key, (_, version) in version_ranges.items():
            body = build_large_message(codec, codec.request(key), version, size=1, factories=factories, nested=True)
            frame = codec.encode_request(body, version, correlation_id=7, client_id="test")
            response, written_record_types = await _exchange_and_restore(cluster, listener, frame)
            yield SampleExchange(listener, key, version, frame, response, written_record_types)
