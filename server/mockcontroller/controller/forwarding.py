"""Sends a forwarded request to the active controller. Like a broker, it hides most leader changes from the client.

A broker keeps sending to one controller until an attempt fails. AddRaftVoter and RemoveRaftVoter do not fail in that
sense at a former leader, so the client gets its NOT_LEADER_OR_FOLLOWER (kafka-behaviour, §6).
"""

from __future__ import annotations

import ipaddress
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto.errors import KafkaProtoError
from kafkaproto.messages import DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.protocol.prefixes import encode_versioned
from mockcontroller.broker_role.forwarding import EMPTY_VERSION_RANGE, is_not_leader_response
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import FaultyResponse, Reply, RequestContext
from mockcontroller.state.raft import NO_LEADER

if TYPE_CHECKING:
    from mockcontroller.state.node import NodeState

TIMEOUT_S = 60.0
"""How long a broker starts new attempts, whatever the request's own timeout."""
RETRY_S = 0.05
"""The pause between two attempts."""


@dataclass(slots=True, eq=False, kw_only=True)
class InterceptedRequest(RequestContext):
    """A forwarded request that a local leader passes to ``handle``, since a fault may hit it.

    ``handle`` runs in a task of the leader, as that of a connection would. So it ends when the leader does, and goes
    on when the broker stops waiting.
    """

    handle: Callable[[], Awaitable[Reply]]


async def send_to_leader(
    node: NodeState,
    context: RequestContext,
    *,
    is_internal: bool = False,
    first_attempt: Callable[[], Awaitable[Reply]] | None = None,
) -> Reply:
    """Send the request to the active controller, and return the response for the client.

    Like a real broker, this retries after NOT_CONTROLLER, a lost connection, or an attempt that takes too long. After
    a minute, the response is REQUEST_TIMED_OUT (7). If the active controller lacks the version of the request, the
    response closes the client's connection, as in Kafka.

    A local leader accepts any version of the mock's own requests (``is_internal``), since ``--api-versions`` limits
    only clients. ``first_attempt`` waits for the response if the caller has already sent the request.
    """
    now = trio.current_time()
    deadline = now + TIMEOUT_S
    while now < deadline:
        # The leader may stop meanwhile, or a fault may close the connection to it.
        with trio.CancelScope(deadline=now + _get_attempt_timeout_s(node)), suppress(trio.ClosedResourceError):
            reply = await (first_attempt() if first_attempt else _send_once(node, context, is_internal=is_internal))
            if reply is not None and not is_not_leader_response(reply.body):
                return reply
        first_attempt = None
        node.forwarding_id = NO_LEADER
        await trio.sleep(RETRY_S)
        now = trio.current_time()
    return _build_error(node, context, ErrorCode.REQUEST_TIMED_OUT, "no active controller responded for a minute")


def _get_attempt_timeout_s(node: NodeState) -> float:
    timeout_ms: int = node.config.values["controller_socket_timeout_ms"]
    return timeout_ms / 1000


async def _send_once(node: NodeState, context: RequestContext, *, is_internal: bool) -> Reply | None:
    """Return the response of the node that the broker takes for the leader, or ``None`` if no node responded."""
    remembered = node.raft.members.get(node.forwarding_id)
    if remembered is not None and remembered is not node.raft.leader:
        response = remembered.answer(context)
        reply = response if isinstance(response, Reply) else await response
        if not is_not_leader_response(reply.body):
            return reply

    node.forwarding_id = node.raft.leader_id
    leader = node.raft.leader
    if leader is None:
        return await _send_to_remote_leader(node, context)

    lowest, highest = leader.api_versions.get(context.request.api_key, EMPTY_VERSION_RANGE)
    if not is_internal and not lowest <= context.request.api_version <= highest:
        return _reject_version(node, context)

    intercept = node.raft.broker_state.intercept_forwarding
    if intercept is not None:
        context = InterceptedRequest(context.request, context.client, handle=partial(intercept, node, leader, context))
    response = leader.answer(context)
    return response if isinstance(response, Reply) else await response


async def _send_to_remote_leader(node: NodeState, context: RequestContext) -> Reply | None:
    """Forward the request to a remote leader in an Envelope (58). Returns ``None`` if no leader responded."""
    address = node.leader_address
    if address is None or node.ask is None:
        return None

    host, port = address
    response = await node.ask(host, port, _get_attempt_timeout_s(node), build_envelope(node, context), EnvelopeResponse)
    return None if response is None else open_envelope(node, context, response)


def build_envelope(node: NodeState, context: RequestContext) -> EnvelopeRequest:
    """Build the Envelope that carries the request, with the principal and address of its client."""
    frame = node.schema_set.reencode_request(context.request)
    principal_type, _, principal_name = context.client.principal.partition(":")
    principal = DefaultPrincipalData(type=principal_type, name=principal_name)
    return EnvelopeRequest(
        request_data=frame[LENGTH_BYTES:],
        request_principal=encode_versioned(node.schema_set, principal, version=0),
        client_host_address=ipaddress.ip_address(context.client.host or "127.0.0.1").packed,
    )


def open_envelope(node: NodeState, context: RequestContext, envelope: EnvelopeResponse) -> Reply:
    """Return the response to the request ``context`` that a real broker makes of the response to its Envelope."""
    code = envelope.error_code
    if code == ErrorCode.NOT_CONTROLLER:
        return _build_error(node, context, ErrorCode.NOT_CONTROLLER, "the node is not the active controller")
    if code == ErrorCode.UNSUPPORTED_VERSION:
        return _reject_version(node, context)
    if code != ErrorCode.NONE:
        # The error concerns the broker, so the client would misread it.
        message = f"the active controller rejected the broker's Envelope with error {code}"
        return _build_error(node, context, ErrorCode.UNKNOWN_SERVER_ERROR, message)

    request = context.request
    frame = with_length(envelope.response_data or b"")
    try:
        body = node.schema_set.decode_response(frame, request.api_key, request.api_version).body
    except KafkaProtoError:
        message = "the broker cannot decode the response of the active controller"
        return _build_error(node, context, ErrorCode.UNKNOWN_SERVER_ERROR, message)

    # The controller leaves the throttling of the client to the broker.
    throttle_time_ms = getattr(body, "throttle_time_ms", 0)
    if throttle_time_ms > 0:
        return FaultyResponse(body, request.api_version, mute_s=throttle_time_ms / 1000)
    return Reply(body, request.api_version)


def build_disconnection(node: NodeState, context: RequestContext, code: ErrorCode, reason: str) -> FaultyResponse:
    """Build the reply that closes the client's connection without a response. The error is only for the log."""
    body = error_response(node.schema_set, context.request, code, reason)
    return FaultyResponse(body, context.request.api_version, spoil=lambda _: b"", reason=reason)


def _reject_version(node: NodeState, context: RequestContext) -> FaultyResponse:
    """Close the connection, so that the client negotiates versions again."""
    reason = f"the active controller does not serve version {context.request.api_version} of {context.api_name}"
    return build_disconnection(node, context, ErrorCode.UNSUPPORTED_VERSION, reason)


def _build_error(node: NodeState, context: RequestContext, code: ErrorCode, message: str) -> Reply:
    return Reply(error_response(node.schema_set, context.request, code, message), context.request.api_version)
