"""Applies faults between a mock broker and an active controller in the same process.

No connection joins the two. So the faults get the Envelope that a real broker would send, and the broker gets the bytes
that they leave of its response.
"""

from __future__ import annotations

from collections.abc import Awaitable
from typing import TYPE_CHECKING, cast

import trio

from kafkaproto.errors import KafkaProtoError
from kafkaproto.messages import EnvelopeResponse, RequestHeader
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from mockcontroller.controller.forwarding import build_disconnection, build_envelope, open_envelope
from mockcontroller.exchange.requests import Client, FaultyResponse, Reply, RequestContext
from mockcontroller.faults.actions import FaultActions, Quorum, Responder
from mockcontroller.faults.envelopes import apply_inside_envelope
from mockcontroller.faults.injector import build_layer, record_hit
from mockcontroller.faults.routes import Route
from mockcontroller.handlers.envelope import describe_enveloped
from mockcontroller.listener.muting import Mute
from mockcontroller.logs.formatters import flush_requests, request_log

if TYPE_CHECKING:
    from mockcontroller.decisions.results import ForwardedRequest
    from mockcontroller.faults.fault import Fault
    from mockcontroller.faults.registry import FaultRegistry
    from mockcontroller.state.member import Member
    from mockcontroller.state.node import NodeState

_ENVELOPE_VERSION = 0


class _Leader:
    """The `Responder` for one forwarded request, and for the Envelope around it.

    It does not authorize the Envelope, since a mock broker has no principal of its own.
    """

    def __init__(self, broker: NodeState, member: Member, forwarded: ForwardedRequest) -> None:
        self.node_id = member.node_id
        self.schema_set = broker.schema_set
        self._member = member
        self._forwarded = forwarded

    def answer(self, context: RequestContext) -> Awaitable[Reply]:
        """Handle the Envelope, or the request inside it, which a fault may have replaced."""
        if context.request.api_key == ApiKey.ENVELOPE:
            return self._answer_envelope()
        return self._answer_inner(context)

    async def _answer_inner(self, context: RequestContext) -> Reply:
        response = self._member.answer(context)
        return response if isinstance(response, Reply) else await response

    async def _answer_envelope(self) -> Reply:
        context = self._forwarded.context
        inner = await self._answer_inner(context)
        return Reply(self._forwarded.wrap(inner.body, inner.version), _ENVELOPE_VERSION, forwarded=(context, inner))


async def inject_into_envelope(
    faults: FaultRegistry,
    quorum: Quorum,
    broker_id: int,
    controller: Responder,
    envelope: RequestContext,
    forwarded: ForwardedRequest,
) -> tuple[Fault, Reply] | None:
    """Apply the fault that a broker's Envelope or the request in it triggers, and return it with the response.

    ``controller`` must respond to both requests. Without such a fault, it gets neither, and the result is ``None``.
    """
    route = Route.FROM_SAME_NODE if broker_id == controller.node_id else Route.FROM_OTHER_NODE
    layers = [build_layer(controller, envelope, route), build_layer(controller, forwarded.context, route)]
    trigger = faults.find_trigger(layers)
    if trigger is None:
        return None

    fault, matched_request = trigger
    record_hit(fault, matched_request, envelope)
    actions = FaultActions(controller, quorum)
    if matched_request is layers[0].request:
        return fault, await actions.apply(fault, envelope)
    return fault, await apply_inside_envelope(actions, fault, forwarded, _ENVELOPE_VERSION)


class ForwardingInjector:
    """Injects faults into the requests that the mock brokers of one cluster forward."""

    def __init__(self, faults: FaultRegistry, quorum: Quorum) -> None:
        self._faults = faults
        self._quorum = quorum
        self._mutes: dict[tuple[int, int], Mute] = {}
        """The last throttling of each connection, by the ids of its broker and controller."""

    async def answer(self, broker: NodeState, member: Member, context: RequestContext) -> Reply:
        """Return the result of one attempt of the broker at the leader ``member``.

        Raises ``trio.ClosedResourceError`` if a fault closes the connection between them.
        """
        connection = (broker.node_id, member.node_id)
        if connection in self._mutes:
            await self._mutes[connection].wait()

        forwarded = describe_enveloped(broker.schema_set, context)
        leader = _Leader(broker, member, forwarded)
        envelope = _build_envelope_context(broker, context)
        result = await inject_into_envelope(self._faults, self._quorum, broker.node_id, leader, envelope, forwarded)
        if result is None:
            return await leader.answer(context)
        fault, reply = result
        _log_exchange(envelope, reply)

        if isinstance(reply, FaultyResponse) and reply.reason:
            raise trio.ClosedResourceError(reply.reason)
        if isinstance(reply, FaultyResponse) and reply.mute_s:
            self._mutes[connection] = Mute(reply)
        client_reply = _receive(broker, context, reply)
        if isinstance(client_reply, FaultyResponse):
            client_reply.unmuted = fault.removed
        return client_reply


def _build_envelope_context(broker: NodeState, context: RequestContext) -> RequestContext:
    """Build the Envelope as the controller would receive it. A real broker's client id is its node id."""
    header = RequestHeader(
        request_api_key=ApiKey.ENVELOPE, request_api_version=_ENVELOPE_VERSION, client_id=str(broker.node_id)
    )
    header_version = broker.schema_set.request_header_version(ApiKey.ENVELOPE, _ENVELOPE_VERSION)
    request = Request(header, header_version, build_envelope(broker, context))
    # The history lacks this Envelope, so a fault that hits it is recorded with the client's request.
    return RequestContext(request, Client(f"broker-{broker.node_id}"), on_fault=context.on_fault)


def _log_exchange(envelope: RequestContext, reply: Reply) -> None:
    """Log the attempt, since the line of the client's request shows neither a lost response nor its records."""
    log = request_log()
    if log is not None:
        log(envelope, reply)
        flush_requests()


def _receive(broker: NodeState, context: RequestContext, reply: Reply) -> Reply:
    """Return what the broker makes of the Envelope's response, for the request ``context`` of its client."""
    response = reply.body
    if isinstance(reply, FaultyResponse):
        frame = reply.spoil(broker.schema_set.encode_response(response, reply.version, correlation_id=0))
        try:
            response = broker.schema_set.decode_response(frame, ApiKey.ENVELOPE, reply.version).body
        except KafkaProtoError:
            # A real broker shuts down, which its client sees as a closed connection.
            reason = "the broker cannot decode the response to its Envelope"
            return build_disconnection(broker, context, ErrorCode.UNKNOWN_SERVER_ERROR, reason)
    return open_envelope(broker, context, cast("EnvelopeResponse", response))
