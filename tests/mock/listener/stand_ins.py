"""Stand-ins for a controller, so that tests exercise only the server."""

from __future__ import annotations

from collections.abc import Mapping

import trio
import trio.testing

from kafkaproto import SchemaSet
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    DescribeClusterResponse,
    UnregisterControllerRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.scram import ScramKeys
from mockcontroller.exchange.requests import Reply, RequestCheck, RequestContext
from mockcontroller.options.listener_config import ListenerKind
from tests.mock.listener.inputs import SCHEMA_SET, get_controller_api_versions

HELD_ID = 1
"""The controller id whose requests tests delay through ``StandIn.held``."""
CLUSTER_ID = "stand-in"
_NODE_ID = 3000


class StandIn:
    """A controller with fixed replies, which a test can delay or make fail."""

    def __init__(self, *, turns: int = 0) -> None:
        self.turns = turns
        """The turns of the event loop that each reply takes."""
        self.handled: list[int] = []
        """The correlation ids of the requests, in the order of their arrival."""
        self.held: dict[int, trio.Event] = {}
        """The event that a request waits for, by the controller id that it unregisters."""
        self.failing: set[int] = set()
        """The controller ids whose unregistration raises an error."""

    @property
    def schema_set(self) -> SchemaSet:
        return SCHEMA_SET

    @property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]:
        return {"controller": get_controller_api_versions()}

    def explain_missing_version(self, listener: ListenerKind, api_key: int, version: int) -> str | None:
        return None

    def check_of(self, api_key: int, listener: ListenerKind) -> RequestCheck | None:
        return None

    def scram_keys(self, user: str, mechanism: int) -> ScramKeys | None:
        return None

    async def answer(self, context: RequestContext) -> Reply:
        self.handled.append(context.request.correlation_id)
        for _ in range(self.turns):
            await trio.lowlevel.checkpoint()
        return await self._reply(context)

    async def _reply(self, context: RequestContext) -> Reply:
        request = context.request
        if context.unsupported_version:
            supported = ApiVersion(api_key=ApiKey.API_VERSIONS, min_version=0, max_version=5)
            return Reply(ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION, api_keys=[supported]), version=0)
        if request.api_key == ApiKey.DESCRIBE_CLUSTER:
            return Reply(DescribeClusterResponse(cluster_id=CLUSTER_ID, controller_id=_NODE_ID), request.api_version)
        assert isinstance(request.body, UnregisterControllerRequest)
        controller_id = request.body.controller_id
        if controller_id in self.failing:
            raise LookupError("the stand-in fails")
        if controller_id in self.held:
            await self.held[controller_id].wait()
        record = UnregisterControllerRecord(controller_id=controller_id)
        return Reply(UnregisterControllerResponse(), request.api_version, (record,))


class ImmediateStandIn(StandIn):
    """Replies synchronously, without yielding to other tasks."""

    def answer(self, context: RequestContext) -> Reply:  # type: ignore[override]
        self.handled.append(context.request.correlation_id)
        try:
            # Run the coroutine without an event loop. If it never waits, its first step returns the reply.
            self._reply(context).send(None)
        except StopIteration as stop:
            reply: Reply = stop.value
            return reply
        raise AssertionError("an immediate reply must not wait")


class SlowStandIn(ImmediateStandIn):
    """Takes a millisecond of the test's clock for each reply, without yielding to other tasks."""

    def __init__(self, clock: trio.testing.MockClock) -> None:
        super().__init__()
        self._clock = clock

    def answer(self, context: RequestContext) -> Reply:  # type: ignore[override]
        self._clock.jump(0.001)
        return super().answer(context)


class PrincipalRecorder(ImmediateStandIn):
    """Records the principal of each request. A supported ApiVersions gets an empty response and is not recorded."""

    def __init__(self) -> None:
        super().__init__()
        self.principals: list[str] = []

    def answer(self, context: RequestContext) -> Reply:  # type: ignore[override]
        if isinstance(context.request.body, ApiVersionsRequest) and not context.unsupported_version:
            return Reply(ApiVersionsResponse(), context.request.api_version)
        self.principals.append(context.client.principal)
        return super().answer(context)
