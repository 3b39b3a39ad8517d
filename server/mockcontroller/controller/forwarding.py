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
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import Reply, RequestContext

if TYPE_CHECKING:
    from mockcontroller.state.node import NodeState

TIMEOUT_S = 60.0
"""How long a broker retries, whatever the request's own timeout."""
RETRY_S = 0.05
ANSWER_TIMEOUT_S = 30.0


def is_not_leader_response(reply: Reply) -> bool:
    """Whether the responding node is not the active controller, or lost leadership before the commit."""
    return ErrorCode.NOT_CONTROLLER in errors_of(reply.body)


async def send_to_leader(node: NodeState, context: RequestContext) -> Reply:
    """The response of the active controller, or REQUEST_TIMED_OUT (7) if there is none for a minute."""
    with trio.move_on_after(TIMEOUT_S):
        while True:
            reply = await _requested_once(node, context)
            if reply is not None and not is_not_leader_response(reply):
                return reply
            await trio.sleep(RETRY_S)
    text = "there was no active controller for a minute"
    body = error_response(node.schema_set, context.request, ErrorCode.REQUEST_TIMED_OUT, text)
    return Reply(body, context.request.api_version)


async def _requested_once(node: NodeState, context: RequestContext) -> Reply | None:
    leader = node.raft.leader
    if leader is None:
        return await _requested_elsewhere(node, context)
    # The leader may stop meanwhile.
    with suppress(trio.ClosedResourceError):
        found = leader.answer(context)
        return found if isinstance(found, Reply) else await found
    return None


async def _requested_elsewhere(node: NodeState, context: RequestContext) -> Reply | None:
    """Forward the request to a real leader in an Envelope (58)."""
    address, codec = node.leader_address, node.schema_set
    if address is None or node.ask is None:
        return None
    request, client = context.request, context.client
    kind, _, name = client.principal.partition(":")
    frame = codec.encode_request(
        request.body, request.api_version, correlation_id=request.correlation_id, client_id=request.client_id
    )
    envelope = EnvelopeRequest(
        request_data=frame[LENGTH_BYTES:],
        request_principal=encode_versioned(codec, DefaultPrincipalData(type=kind, name=name), 0),
        client_host_address=ipaddress.ip_address(client.host or "127.0.0.1").packed,
    )
    response = await node.ask(*address, ANSWER_TIMEOUT_S, envelope, EnvelopeResponse)
    if response is None:
        return None
    if response.response_data is None:
        body = error_response(
            codec, request, ErrorCode(response.error_code), "the active controller rejected the request"
        )
    else:
        body = codec.decode_response(with_length(response.response_data), request.api_key, request.api_version).body
    return Reply(body, request.api_version)
