"""Decides what the proxies of real nodes do with each request.

A client's request is recorded, and may trigger a fault. Between the cluster's own nodes, only an Envelope may trigger
one, and nothing is recorded, since mock nodes send one another nothing either.
"""

from __future__ import annotations

import copy
import re
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, cast

import trio

from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import Reply, RequestContext
from mockcontroller.faults.forwarding import inject_into_envelope
from mockcontroller.faults.injector import FaultInjector
from mockcontroller.faults.routes import CONTROLLER_ONLY_APIS, is_broker_client_id
from mockcontroller.handlers.envelope import describe_enveloped
from mockcontroller.options.api_names import is_metadata_write
from mockcontroller.proxy.session import Handling, ProxyHooks

if TYPE_CHECKING:
    from kafkaproto.messages import EnvelopeRequest, EnvelopeResponse
    from mockcontroller.faults.actions import Responder
    from mockcontroller.node.base_cluster import BaseCluster
    from mockcontroller.node.real_nodes.log_follower import LogFollower
    from mockcontroller.options.node import NodeConfig

_CATCH_UP_TIMEOUT_S = 1.0
_INTER_BROKER_CLIENT_ID = re.compile(r"broker-([0-9]{1,10})-[a-z0-9-]+|[A-Z][A-Za-z]+-client-([0-9]{1,10})")
"""Matches a broker's client id at another broker, such as broker-1-fetcher-0 or AddPartitionsManager-client-1."""


class Traffic:
    """The hooks of all proxies of one cluster."""

    def __init__(self, cluster: BaseCluster, follower: LogFollower) -> None:
        self._cluster = cluster
        self._follower = follower
        self.only_candidate_id: int | None = None
        """While this is set, no other node's Vote request arrives. So the first voter leads, as on the mock."""

    def build_hooks(self, node: NodeConfig) -> ProxyHooks:
        """Return the hooks for the proxies of a node."""
        return ProxyHooks(partial(self._report, node.node_id), self._answer, self._screen, node.overlays)

    def _is_from_own_node(self, context: RequestContext) -> bool:
        client_id = context.request.client_id
        if context.client.kind == "controller":
            return is_broker_client_id(client_id, self._cluster.listeners)
        match = _INTER_BROKER_CLIENT_ID.fullmatch(client_id or "")
        return match is not None and int(match[1] or match[2]) in self._cluster.listeners

    def _screen(self, context: RequestContext) -> Handling:
        request = context.request
        if not self._is_from_own_node(context):
            return Handling.OBSERVE
        if request.api_key == ApiKey.ENVELOPE and self._cluster.faults:
            return Handling.OBSERVE
        if request.api_key == ApiKey.VOTE and self.only_candidate_id is not None:
            is_allowed = is_broker_client_id(request.client_id, [self.only_candidate_id])
            return Handling.FORWARD if is_allowed else Handling.CLOSE
        return Handling.FORWARD

    def _report(self, node_id: int, context: RequestContext) -> None:
        if not self._is_from_own_node(context):
            self._cluster.report_request(node_id, context)

    async def _answer(self, exchange: Responder, context: RequestContext) -> Reply:
        if self._is_from_own_node(context):
            return await self._answer_envelope(exchange, context)
        node = _FollowedNode(exchange, self._follower)
        reply = FaultInjector(node, self._cluster.faults, self._cluster).answer(context)
        return reply if isinstance(reply, Reply) else await reply

    async def _answer_envelope(self, exchange: Responder, envelope: RequestContext) -> Reply:
        controller = _EnvelopeReceiver(exchange, envelope)
        frame = with_length(cast("EnvelopeRequest", envelope.request.body).request_data)
        try:
            inner = RequestContext(exchange.schema_set.decode_request(frame), envelope.client._replace(forwarded=True))
        except KafkaProtoError:
            # The broker's proxy has already warned of this request.
            return await controller.answer(envelope)
        result = await inject_into_envelope(
            self._cluster.faults,
            self._cluster,
            broker_id=int(envelope.request.client_id or ""),
            controller=controller,
            envelope=envelope,
            forwarded=describe_enveloped(exchange.schema_set, inner),
        )
        if result is None:
            return await controller.answer(envelope)
        _, reply = result
        return reply


class _Relay:
    """A `Responder` that passes requests on to a real node."""

    def __init__(self, node: Responder) -> None:
        self.node_id = node.node_id
        self.schema_set = node.schema_set
        self._node = node

    async def answer(self, context: RequestContext) -> Reply:
        reply = self._node.answer(context)
        return reply if isinstance(reply, Reply) else await reply


class _FollowedNode(_Relay):
    """Returns the response to a write only once the log is read, so that a test sees the write as on the mock."""

    def __init__(self, node: Responder, follower: LogFollower) -> None:
        super().__init__(node)
        self._follower = follower

    async def answer(self, context: RequestContext) -> Reply:
        reply = await super().answer(context)
        if context.request.api_key in CONTROLLER_ONLY_APIS or is_metadata_write(context.api_name):
            with trio.move_on_after(_CATCH_UP_TIMEOUT_S):
                await self._follower.refresh()
        return reply


class _EnvelopeReceiver(_Relay):
    """Responds to an Envelope, and to the request inside it, which a fault may have replaced."""

    def __init__(self, controller: Responder, envelope: RequestContext) -> None:
        super().__init__(controller)
        self._envelope = envelope

    async def answer(self, context: RequestContext) -> Reply:
        request = context.request
        if request.api_key == ApiKey.ENVELOPE:
            return await super().answer(context)

        frame = self.schema_set.reencode_request(request)
        body = cast("EnvelopeRequest", copy.copy(self._envelope.request.body))
        body.request_data = frame[LENGTH_BYTES:]
        reply = await super().answer(replace(self._envelope, request=replace(self._envelope.request, body=body)))

        response = cast("EnvelopeResponse", reply.body)
        if response.error_code:
            return Reply(error_response(self.schema_set, request, ErrorCode(response.error_code)), request.api_version)
        frame = with_length(response.response_data or b"")
        return Reply(
            self.schema_set.decode_response(frame, request.api_key, request.api_version).body, request.api_version
        )
