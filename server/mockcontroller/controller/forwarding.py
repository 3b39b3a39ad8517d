"""Sends a forwarded request to the active controller. Like a broker, it hides leader changes from the client."""

from __future__ import annotations

import ipaddress
from contextlib import suppress
from typing import TYPE_CHECKING

import trio

from kafkaproto.messages import DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.protocol.prefixes import encode_versioned
from mockcontroller.broker_role.forwarding import EMPTY_VERSION_RANGE
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import FaultyResponse, Reply, RequestContext

if TYPE_CHECKING:
    from mockcontroller.state.node import NodeState

TIMEOUT_S = 60.0
"""How long a broker retries, whatever the request's own timeout."""
RETRY_S = 0.05
"""The pause between two attempts."""
ANSWER_TIMEOUT_S = 30.0
"""How long one attempt waits for the response of a remote leader."""


def is_not_leader_response(reply: Reply) -> bool:
    """Return whether the responding node is not the active controller, or lost leadership before the commit."""
    return ErrorCode.NOT_CONTROLLER in errors_of(reply.body)


async def send_to_leader(node: NodeState, context: RequestContext, *, is_internal: bool = False) -> Reply:
    """Send the request to the active controller, retrying across leader changes, and return the response.

    The response is REQUEST_TIMED_OUT (7) if there is no active controller for a minute. If the active controller
    lacks the version of the request, the response closes the client's connection, as in Kafka. A local leader
    accepts any version of the mock's own requests (``is_internal``), since ``--api-versions`` limits only clients.
    """
    with trio.move_on_after(TIMEOUT_S):
        while True:
            reply = await _send_once(node, context, is_internal=is_internal)
            if reply is not None and not is_not_leader_response(reply):
                return reply
            await trio.sleep(RETRY_S)

    message = "there was no active controller for a minute"
    body = error_response(node.schema_set, context.request, ErrorCode.REQUEST_TIMED_OUT, message)
    return Reply(body, context.request.api_version)


async def _send_once(node: NodeState, context: RequestContext, *, is_internal: bool) -> Reply | None:
    """Return the response of the current leader, or ``None`` if no leader responded."""
    leader = node.raft.leader
    if leader is None:
        return await _send_to_remote_leader(node, context)

    lowest, highest = leader.api_versions.get(context.request.api_key, EMPTY_VERSION_RANGE)
    if not is_internal and not lowest <= context.request.api_version <= highest:
        return _build_disconnection(node, context)

    # The leader may stop meanwhile.
    with suppress(trio.ClosedResourceError):
        response = leader.answer(context)
        if isinstance(response, Reply):
            return response
        return await response
    return None


async def _send_to_remote_leader(node: NodeState, context: RequestContext) -> Reply | None:
    """Forward the request to a remote leader in an Envelope (58). Returns ``None`` if no leader responded."""
    address = node.leader_address
    if address is None or node.ask is None:
        return None

    host, port = address
    response = await node.ask(host, port, ANSWER_TIMEOUT_S, _build_envelope(node, context), EnvelopeResponse)
    if response is None:
        return None

    if response.error_code == ErrorCode.UNSUPPORTED_VERSION:
        return _build_disconnection(node, context)

    request = context.request
    if response.response_data is None:
        code = ErrorCode(response.error_code)
        body = error_response(node.schema_set, request, code, "the active controller rejected the request")
    else:
        frame = with_length(response.response_data)
        body = node.schema_set.decode_response(frame, request.api_key, request.api_version).body
    return Reply(body, request.api_version)


def _build_disconnection(node: NodeState, context: RequestContext) -> FaultyResponse:
    """Build the reply that closes the connection without a response, so that the client negotiates versions again."""
    request = context.request
    reason = f"the active controller does not serve version {request.api_version} of {context.api_name}"
    body = error_response(node.schema_set, request, ErrorCode.UNSUPPORTED_VERSION, reason)
    return FaultyResponse(body, request.api_version, spoil=lambda _: b"", reason=reason)


def _build_envelope(node: NodeState, context: RequestContext) -> EnvelopeRequest:
    request = context.request
    frame = node.schema_set.encode_request(
        request.body, request.api_version, correlation_id=request.correlation_id, client_id=request.client_id
    )
    principal_type, _, principal_name = context.client.principal.partition(":")
    principal = DefaultPrincipalData(type=principal_type, name=principal_name)
    return EnvelopeRequest(
        request_data=frame[LENGTH_BYTES:],
        request_principal=encode_versioned(node.schema_set, principal, version=0),
        client_host_address=ipaddress.ip_address(context.client.host or "127.0.0.1").packed,
    )
