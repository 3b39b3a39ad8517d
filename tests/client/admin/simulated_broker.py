"""A broker on memory streams that treats its connections as Kafka does, with random delays and faults.

The broker handles a connection's requests in order, reads nothing during a throttle time, and closes the connection at
a request of an expired session. Each connection records its exchanges as the client's end sees them.
"""

from __future__ import annotations

import math
import random
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

import trio
import trio.testing

from kafkaproto.client import Address, ErrorCode
from kafkaproto.common.constants import BROKER_ENDPOINTS
from kafkaproto.messages import (
    ApiVersionsResponse,
    SaslAuthenticateResponse,
    SaslHandshakeResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol import reauthentication
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import Request
from tests.support.client.scripted import SCHEMAS, build_api_keys, build_cluster_response, read_frame
from tests.support.client.scripted_configs import echo_resource_names, make_alter_handler

ADDRESS = Address("broker.invalid", 9092)
STALL_S = 1.5
"""The time for which the fault ``stall`` delays a request."""
FAULTS = ("close before", "close after", "close within response", "stall", "throttle", "reject", "time out")
"""The first two close the connection before or after a request is applied. The last two are errors of a write."""

_FAULT_RATES = {"read": 0.03, "write": 0.08}
"""The probability of each enabled fault at each request. Any request but IncrementalAlterConfigs counts as a read."""
_SPLIT_RATE = 0.2
"""The probability that a frame is sent in two parts, with a delay between them."""
_RESET_RATE = 0.5
"""The probability that the client sees a connection that the broker has closed as reset, instead of at its end."""
_MAX_DELAY_S = 0.04
_THROTTLE_TIMES_MS = (100, 400, 1500)
_APIS = dict.fromkeys(
    (
        ApiKey.API_VERSIONS,
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.DESCRIBE_CONFIGS,
        ApiKey.INCREMENTAL_ALTER_CONFIGS,
        ApiKey.METADATA,
        ApiKey.SASL_AUTHENTICATE,
        ApiKey.SASL_HANDSHAKE,
    ),
    (0, 99),
)


@dataclass(eq=False)
class Exchange:
    """A request that the client has begun to send, and what became of it."""

    request: Request
    sent_at: float
    in_flight: Sequence[Exchange]
    """The earlier exchanges whose responses the client had not received when it sent this request."""
    session_end: float
    """The end of the session in which the request was sent."""
    caller: trio.lowlevel.Task
    response_end: float = math.inf
    """The position in the stream at which the response ends."""
    received_at: float = math.inf
    throttle_s: float = 0
    is_abandoned: bool = False
    """Whether the caller had stopped waiting before it was its turn to receive."""

    @property
    def resource_name(self) -> str | None:
        resources = getattr(self.request.body, "resources", None)
        return resources[0].resource_name if resources else None


async def _send_slowly(stream: trio.abc.Stream, frame: bytes, chance: random.Random) -> None:
    if chance.random() < _SPLIT_RATE:
        middle = chance.randrange(1, len(frame))
        await stream.send_all(frame[:middle])
        await trio.sleep(chance.uniform(0, _MAX_DELAY_S))
        frame = frame[middle:]
    await stream.send_all(frame)


class RecordingStream(trio.abc.Stream):
    """The client's end of a connection."""

    def __init__(self, stream: trio.abc.Stream, chance: random.Random) -> None:
        self.exchanges: list[Exchange] = []
        self.session_end = math.inf
        self.closed = False
        self._stream = stream
        self._chance = chance
        self._received_bytes = 0

    def _list_in_flight(self) -> list[Exchange]:
        return [exchange for exchange in self.exchanges if exchange.received_at == math.inf]

    async def send_all(self, data: bytes) -> None:
        exchange = Exchange(
            request=SCHEMAS.decode_request(data),
            sent_at=trio.current_time(),
            in_flight=self._list_in_flight(),
            session_end=self.session_end,
            caller=trio.lowlevel.current_task(),
        )
        self.exchanges.append(exchange)
        await _send_slowly(self._stream, data, self._chance)

    async def receive_some(self, max_bytes: int | None = None) -> bytes:
        chunk = await self._stream.receive_some(max_bytes)
        if not chunk and self._chance.random() < _RESET_RATE:
            raise trio.BrokenResourceError
        self._received_bytes += len(chunk)
        is_before_own = True
        for exchange in self._list_in_flight():
            is_before_own = is_before_own and exchange.caller is not trio.lowlevel.current_task()
            if exchange.response_end <= self._received_bytes:
                exchange.received_at = trio.current_time()
                exchange.is_abandoned = is_before_own
        return chunk

    async def wait_send_all_might_not_block(self) -> None:
        await self._stream.wait_send_all_might_not_block()

    async def aclose(self) -> None:
        self.closed = True
        await self._stream.aclose()


class SimulatedBroker:
    """A broker that injects the given ``faults`` at random. With a ``session_ms`` of 0, sessions never expire."""

    def __init__(self, nursery: trio.Nursery, chance: random.Random, faults: Sequence[str], session_ms: int) -> None:
        self.connections: list[RecordingStream] = []
        self.events: Counter[str] = Counter()
        """The number of injected faults of each kind, and of the events of sessions."""
        self.arrivals: Counter[str] = Counter()
        """The number of writes that have arrived for each resource."""
        self.applied: set[str] = set()
        """The resources that a write has changed."""
        self._nursery = nursery
        self._chance = chance
        self._faults = faults
        self._session_ms = session_ms

    async def connect(self, address: Address) -> trio.abc.Stream:
        await trio.sleep(self._chance.uniform(0, _MAX_DELAY_S))
        client_stream, broker_stream = trio.testing.memory_stream_pair()
        connection = RecordingStream(client_stream, self._chance)
        self.connections.append(connection)
        self._nursery.start_soon(self._serve, broker_stream, connection)
        return connection

    async def _serve(self, stream: trio.abc.Stream, connection: RecordingStream) -> None:
        async with stream:
            with suppress(trio.BrokenResourceError):
                await self._handle_requests(stream, connection)

    async def _handle_requests(self, stream: trio.abc.Stream, connection: RecordingStream) -> None:
        """Handle requests until either side ends the connection."""
        sent_bytes = 0
        may_reauthenticate_at = -math.inf
        while frame := await read_frame(stream):
            request = SCHEMAS.decode_request(frame)
            if request.api_key == ApiKey.INCREMENTAL_ALTER_CONFIGS:
                self.arrivals[request.body.resources[0].resource_name] += 1

            now = trio.current_time()
            if request.api_key == ApiKey.SASL_HANDSHAKE and connection.session_end < math.inf:
                assert now >= may_reauthenticate_at, "Kafka rejects a reauthentication so soon after another"
                may_reauthenticate_at = now + reauthentication.MIN_INTERVAL_S
                connection.session_end = math.inf
                self.events["reauthentication"] += 1
            if now >= connection.session_end:
                self.events["expired session"] += 1
                return

            fault = self._choose_fault(request)
            await trio.sleep(STALL_S if fault == "stall" else self._chance.uniform(0, _MAX_DELAY_S))
            if fault == "close before":
                return
            response = self._apply(request, fault, connection)
            if fault == "close after":
                return

            exchange = connection.exchanges[request.correlation_id]
            if fault == "throttle":
                response.throttle_time_ms = self._chance.choice(_THROTTLE_TIMES_MS)
                exchange.throttle_s = response.throttle_time_ms / 1000
            data = SCHEMAS.encode_response(response, request.api_version, correlation_id=request.correlation_id)
            if fault == "close within response":
                await stream.send_all(data[: self._chance.randrange(1, len(data))])
                return
            sent_bytes += len(data)
            exchange.response_end = sent_bytes
            await _send_slowly(stream, data, self._chance)
            await trio.sleep(exchange.throttle_s)

    def _choose_fault(self, request: Request) -> str | None:
        is_write = request.api_key == ApiKey.INCREMENTAL_ALTER_CONFIGS
        kind = "write" if is_write else "read"
        is_sasl = request.api_key in (ApiKey.SASL_HANDSHAKE, ApiKey.SASL_AUTHENTICATE)
        # Quotas apply only after authentication, and the responses of SASL have no throttle time.
        has_quota = request.correlation_id > 0 and not is_sasl
        for fault in self._faults:
            is_possible = {"reject": is_write, "time out": is_write, "throttle": has_quota}.get(fault, True)
            if is_possible and self._chance.random() < _FAULT_RATES[kind]:
                self.events[f"{fault} at a {kind}"] += 1
                return fault
        return None

    def _apply(self, request: Request, fault: str | None, connection: RecordingStream) -> Message:
        """Apply a request, and return its response."""
        match request.api_key:
            case ApiKey.API_VERSIONS:
                return ApiVersionsResponse(api_keys=build_api_keys(_APIS))
            case ApiKey.SASL_HANDSHAKE:
                return SaslHandshakeResponse()
            case ApiKey.SASL_AUTHENTICATE:
                if self._session_ms:
                    connection.session_end = trio.current_time() + self._session_ms / 1000
                return SaslAuthenticateResponse(session_lifetime_ms=self._session_ms)
            case ApiKey.DESCRIBE_CLUSTER:
                return build_cluster_response(1, (1, ADDRESS), endpoint_type=BROKER_ENDPOINTS)
            case ApiKey.DESCRIBE_CONFIGS:
                return echo_resource_names(request)

        (resource,) = request.body.resources
        if fault != "reject":
            self.applied.add(resource.resource_name)
        codes = {"reject": ErrorCode.INVALID_CONFIG, "time out": ErrorCode.REQUEST_TIMED_OUT}
        return make_alter_handler(codes.get(fault, ErrorCode.NONE))(request)
