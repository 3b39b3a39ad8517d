"""Scripted controllers that serve a mock broker over memory streams."""

from __future__ import annotations

import errno
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import trio
import trio.testing

from kafkaproto.client import Address
from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    BrokerHeartbeatRequest,
    BrokerHeartbeatResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.messages.api_versions_response import ApiVersion, FinalizedFeatureKey
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_cluster_response import DescribeClusterBroker
from kafkaproto.messages.static_configs import BrokerRegistrationRequest, BrokerRegistrationResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from kafkaproto.sets import SchemaSet
from mockcontroller.mock_broker.lifecycle import MockBroker, ReadyInfo
from mockcontroller.mock_broker.settings import BrokerSettings
from mockcontroller.state.raft import NO_LEADER
from tests.support.client.scripted import read_frame

SCHEMA_SET = SchemaSet.bundled("static-configs")
CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
BROKER_EPOCH = 537
"""The arbitrary epoch that every successful registration gets."""
NO_BROKER_EPOCH = -1
BROKER_ID = 1
FIRST = Address("one.example", 9093)
SECOND = Address("other.example", 9093)
CONTROLLER_IDS = {FIRST: 3000, SECOND: 3001}
METADATA_VERSION_4_4 = 33


class ReceivedRequest(NamedTuple):
    time: float
    controller: Address
    request: Request


class Heartbeat(NamedTuple):
    time: float
    controller: Address
    body: BrokerHeartbeatRequest


@dataclass
class Cluster:
    """Two controllers with shared state."""

    active: Address | None = FIRST
    """The controller that leads, if any."""
    reachable: set[Address] = field(default_factory=lambda: {FIRST, SECOND})
    registration_versions: tuple[int, int] = (0, 4)
    heartbeat_versions: tuple[int, int] = (0, 2)
    metadata_version: int | None = METADATA_VERSION_4_4
    """The finalized level in ApiVersions, or ``None`` to omit it."""
    describe_code: int = ErrorCode.NONE
    """The error code of DescribeCluster."""
    registration_codes: list[int] = field(default_factory=list)
    """The error codes of the next registrations. Later ones succeed."""
    heartbeat_codes: list[int] = field(default_factory=list)
    """The error codes of the next heartbeats. Later ones succeed."""
    catches_up_after: int = 1
    """The remaining number of heartbeats until the broker is caught up."""
    allows_shutdown_after: int = 1
    """The remaining number of heartbeats that must ask for a shutdown until it is allowed."""
    unregistered: bool = False
    """Whether heartbeats fail with STALE_BROKER_EPOCH."""
    received: list[ReceivedRequest] = field(default_factory=list)
    streams: list[trio.abc.Stream] = field(default_factory=list)
    nursery: trio.Nursery | None = None
    """Runs the tasks that serve connections. `attach_broker` sets it."""

    async def connect(self, address: Address) -> trio.abc.Stream:
        """Open a stream to one of the controllers."""
        await trio.lowlevel.checkpoint()
        if address not in self.reachable:
            raise OSError(errno.ECONNREFUSED, "Connection refused")
        client_side, server_side = trio.testing.memory_stream_pair()
        assert self.nursery is not None
        self.nursery.start_soon(self._serve, address, server_side)
        self.streams.append(server_side)
        return client_side

    async def close_connections(self) -> None:
        for stream in self.streams:
            await stream.aclose()
        self.streams.clear()

    def registrations(self) -> list[BrokerRegistrationRequest]:
        return [request.body for request in self.list_requests(ApiKey.BROKER_REGISTRATION)]

    def list_requests(self, api_key: int) -> list[Request]:
        return [request for _, _, request in self.received if request.api_key == api_key]

    def heartbeats(self) -> list[Heartbeat]:
        return [
            Heartbeat(time, address, request.body)
            for time, address, request in self.received
            if request.api_key == ApiKey.BROKER_HEARTBEAT
        ]

    async def _serve(self, address: Address, stream: trio.abc.Stream) -> None:
        async with stream:
            try:
                while frame := await read_frame(stream):
                    request = SCHEMA_SET.decode_request(frame)
                    self.received.append(ReceivedRequest(trio.current_time(), address, request))
                    response = self._respond(address, request)
                    encoded = SCHEMA_SET.encode_response(
                        response, request.api_version, correlation_id=request.correlation_id
                    )
                    await stream.send_all(encoded)
            except (trio.BrokenResourceError, trio.ClosedResourceError):
                return

    def _respond(self, address: Address, request: Request) -> Message:
        match request.body:
            case ApiVersionsRequest():
                return self._list_api_versions()
            case DescribeClusterRequest():
                return self._describe_cluster()
            case BrokerRegistrationRequest():
                if address != self.active:
                    return BrokerRegistrationResponse(error_code=ErrorCode.NOT_CONTROLLER)
                if self.registration_codes:
                    return BrokerRegistrationResponse(
                        error_code=self.registration_codes.pop(0), broker_epoch=NO_BROKER_EPOCH
                    )
                return BrokerRegistrationResponse(broker_epoch=BROKER_EPOCH)
            case BrokerHeartbeatRequest():
                return self._handle_heartbeat(address, request.body)
            case _:
                raise AssertionError(request)

    def _list_api_versions(self) -> ApiVersionsResponse:
        ranges = {
            ApiKey.API_VERSIONS: (0, 5),
            ApiKey.DESCRIBE_CLUSTER: (0, 2),
            ApiKey.BROKER_REGISTRATION: self.registration_versions,
            ApiKey.BROKER_HEARTBEAT: self.heartbeat_versions,
        }
        apis = [ApiVersion(api_key=key, min_version=low, max_version=high) for key, (low, high) in ranges.items()]
        level = self.metadata_version
        features = []
        if level is not None:
            features = [FinalizedFeatureKey(name="metadata.version", min_version_level=level, max_version_level=level)]
        return ApiVersionsResponse(api_keys=apis, finalized_features_epoch=0, finalized_features=features)

    def _describe_cluster(self) -> DescribeClusterResponse:
        if self.describe_code != ErrorCode.NONE:
            return DescribeClusterResponse(error_code=self.describe_code)
        return DescribeClusterResponse(
            endpoint_type=CONTROLLER_ENDPOINTS,
            cluster_id=CLUSTER_ID,
            controller_id=CONTROLLER_IDS[self.active] if self.active else NO_LEADER,
            brokers=[
                DescribeClusterBroker(broker_id=CONTROLLER_IDS[address], host=address.host, port=address.port)
                for address in CONTROLLER_IDS
            ],
        )

    def _handle_heartbeat(self, address: Address, body: BrokerHeartbeatRequest) -> BrokerHeartbeatResponse:
        if address != self.active:
            return BrokerHeartbeatResponse(error_code=ErrorCode.NOT_CONTROLLER)
        if self.unregistered:
            return BrokerHeartbeatResponse(error_code=ErrorCode.STALE_BROKER_EPOCH)
        if self.heartbeat_codes:
            return BrokerHeartbeatResponse(error_code=self.heartbeat_codes.pop(0))
        self.catches_up_after -= 1
        caught_up = self.catches_up_after <= 0
        if body.want_shut_down:
            self.allows_shutdown_after -= 1
        return BrokerHeartbeatResponse(
            is_caught_up=caught_up,
            is_fenced=body.want_fence or body.want_shut_down or not caught_up,
            should_shut_down=body.want_shut_down and self.allows_shutdown_after <= 0,
        )


def build_settings(**changes: object) -> BrokerSettings:
    """Build the settings of a broker that knows both controllers. ``changes`` override its fields."""
    defaults = BrokerSettings.of(bootstrap_controller=f"{FIRST},{SECOND}", broker_id=BROKER_ID)
    return replace(defaults, **changes)  # type: ignore[arg-type]


def attach_broker(
    cluster: Cluster, nursery: trio.Nursery, on_ready: Callable[[ReadyInfo], None] = lambda _: None, **changes: object
) -> MockBroker:
    """Let ``cluster`` serve in ``nursery``, and build a broker that connects to it, without running the broker."""
    cluster.nursery = nursery
    return MockBroker(build_settings(**changes), on_ready=on_ready, connect=cluster.connect)
