"""Runs a controller without sockets for one test. Requests and responses still pass through their wire format."""

from __future__ import annotations

import random
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from typing import Any, TypeVar

import trio

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS, AclOperation, SecurityProtocol
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    ControllerRegistrationRequest,
    DescribeClusterRequest,
    DescribeClusterResponse,
    RegisterControllerRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.controller.controller import Controller
from mockcontroller.exchange.requests import Client, Reply, RequestContext
from mockcontroller.options.node import NodeConfig
from mockcontroller.security import Authorizer, Decision
from mockcontroller.state.committer import Committer
from mockcontroller.state.node import ApiVersionsProbe, RequestSender
from mockcontroller.state.raft import Raft

NOW_S = 1_800_000_000.0
"""The time of the controller's clock, which stands still."""
HOST = "mock.example"
PORT = 9093
STALE_ID = 9990
"""The id of a controller that has left the cluster."""
STALE_4_0 = f"{STALE_ID}=4.0"
"""The value of the option ``register`` for that controller, with the feature ranges of Kafka 4.0."""

# Levels of metadata.version.
MV_3_7 = 15
MV_4_4 = 33

_CORRELATION_ID = 7
"""Arbitrary, since each response is returned directly to its caller."""

M = TypeVar("M", bound=Message)


async def dispatch_request(controller: Controller, context: RequestContext) -> Reply:
    """Pass a request to the controller, and return its reply once that may be sent."""
    await trio.lowlevel.checkpoint()
    reply = controller.answer(context)
    if isinstance(reply, Awaitable):
        return await reply
    return reply


class Peer:
    """A client that calls the controller directly, and can inspect its state."""

    def __init__(self, controller: Controller) -> None:
        self.controller = controller

    def context(
        self, body: Message, version: int, *, unsupported_version: bool = False, **client_fields: Any
    ) -> RequestContext:
        """Build the context that the server builds for a received frame. ``client_fields`` are passed to `Client`."""
        frame = self.controller.schema_set.encode_request(
            body, version, correlation_id=_CORRELATION_ID, client_id="test"
        )
        request = self.controller.schema_set.decode_request(frame)
        return RequestContext(request, Client("peer:1", **client_fields), unsupported_version)

    async def reply(self, body: Message, version: int = 0, **context_options: Any) -> Reply:
        """Send a request, and return the controller's reply as the server receives it."""
        return await dispatch_request(self.controller, self.context(body, version, **context_options))

    async def send(self, response_class: type[M], body: Message, version: int = 0, **context_options: Any) -> M:
        """Send a request, and return the response as a client decodes it."""
        reply = await self.reply(body, version, **context_options)
        frame = self.controller.schema_set.encode_response(reply.body, reply.version, correlation_id=_CORRELATION_ID)
        api_key = body.schema().api_key
        assert api_key is not None
        response = self.controller.schema_set.decode_response(frame, api_key, reply.version).body
        assert isinstance(response, response_class)
        return response

    async def unregister_with_message(self, controller_id: int, **context_options: Any) -> tuple[int, str | None]:
        """Send UnregisterController, and return the error code and message.

        A node that has DecommissionController under the same API key receives that request instead.
        """
        request_class = self.controller.schema_set.request(ApiKey.UNREGISTER_CONTROLLER)
        response = await self.send(Message, request_class(controller_id=controller_id), **context_options)
        return response.error_code, response.error_message  # type: ignore[attr-defined]

    async def unregister_controller(self, controller_id: int, **context_options: Any) -> int:
        """Call `unregister_with_message`, and return only the error code."""
        error_code, _ = await self.unregister_with_message(controller_id, **context_options)
        return error_code

    async def list_controller_ids(self) -> list[int]:
        """Return the ids of the controllers that DescribeCluster lists."""
        request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
        response = await self.send(DescribeClusterResponse, request, version=2)
        return [node.broker_id for node in response.brokers]

    async def api_versions(self, version: int = 4) -> ApiVersionsResponse:
        """Send ApiVersions, and return the response."""
        request = ApiVersionsRequest(client_software_name="test", client_software_version="1.0")
        return await self.send(ApiVersionsResponse, request, version)

    @property
    def records(self) -> list[Message]:
        """Every record of the log, committed or not."""
        messages = []
        for batch in self.controller.log:
            messages += [record.message for record in batch.records]
        return messages

    def registration(self, controller_id: int) -> RegisterControllerRecord:
        """Return a controller's committed registration."""
        return self.controller.state.committed.registrations[controller_id].record()

    def feature_names(self, controller_id: int) -> list[str]:
        """Return the names of the features in a controller's committed registration."""
        return [feature.name for feature in self.registration(controller_id).features]


@asynccontextmanager
async def running_controller(
    base_options: Mapping[str, object] | None = None,
    /,
    *,
    committer: Committer | None = None,
    authorizer: Callable[[str, AclOperation], bool] | None = None,
    is_connected: Callable[[int], bool] | None = None,
    dial: ApiVersionsProbe | None = None,
    ask: RequestSender | None = None,
    raft: Raft | None = None,
    registered: bool = True,
    seed: int = 1,
    **options: object,
) -> AsyncIterator[Peer]:
    """Run a leading controller, and yield its peer.

    ``options`` are node options, which override ``base_options``. ``authorizer`` decides by principal and operation.
    The controller registers itself unless ``registered`` is false. ``dial`` probes prospective voters, and ``ask``
    sends requests to remote voters. See `Controller` for ``committer``, ``is_connected`` and ``raft``.
    """
    node_options = dict(base_options or {}) | options
    controller = Controller(
        NodeConfig.of(**node_options),
        clock=lambda: NOW_S,
        random=random.Random(seed),
        committer=committer,
        authorizer=None if authorizer is None else _build_authorizer(authorizer),
        is_connected=is_connected,
        dial=dial,
        ask=ask,
        raft=raft,
    )
    async with trio.open_nursery() as nursery:
        await nursery.start(controller.run)
        if registered:
            await controller.register_self(Endpoint(controller.config.listener_name, HOST, PORT))
        yield Peer(controller)
        nursery.cancel_scope.cancel()


def _build_authorizer(rule: Callable[[str, AclOperation], bool]) -> Authorizer:
    """Return an authorizer that ignores ACLs, and calls ``rule`` with the principal and the operation."""
    return lambda _acls, requester, operation, _resource: Decision(rule(requester.principal, operation), "the test")


def build_controller_registration(
    controller_id: int,
    *features: tuple[str, int, int],
    listener: str | None = "CONTROLLER",
    security_protocol: int = SecurityProtocol.PLAINTEXT,
) -> ControllerRegistrationRequest:
    """Build a ControllerRegistration with at most one listener, and features as ``(name, minimum, maximum)``."""
    listeners = []
    if listener is not None:
        listeners.append(Listener(name=listener, host="there.example", port=9095, security_protocol=security_protocol))
    ranges = [Feature(name=name, min_supported_version=low, max_supported_version=high) for name, low, high in features]
    return ControllerRegistrationRequest(controller_id=controller_id, listeners=listeners, features=ranges)
