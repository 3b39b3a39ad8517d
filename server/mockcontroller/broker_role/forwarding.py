"""The requests that a broker forwards to the active controller, and their principal."""

from __future__ import annotations

from kafkaproto.messages.base import Message
from kafkaproto.messages.request_header import RequestHeader
from kafkaproto.protocol.frames import Request
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.decisions.results import ForwardedRequest
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

FORWARDED = frozenset(
    key for key, api in release_facts(RELEASES[-1]).apis.items() if api.forwardable and "broker" in api.listeners
)
"""The forwarded API keys of the newest release. They apply to all releases, since patched ones have key 94 too."""


def forward_to_leader(node: NodeState, context: RequestContext) -> ForwardedRequest:
    """The handler of forwarded APIs on a broker listener."""
    return ForwardedRequest(
        build_forwarded_request(context, context.request.body), lambda body, _: body, to_leader=True
    )


def build_forwarded_request(context: RequestContext, body: Message, version: int | None = None) -> RequestContext:
    """A request on behalf of a broker's client. The version defaults to that of the client's request."""
    header = context.request.header
    key = body.schema().api_key
    assert key is not None
    requested = RequestHeader(
        request_api_key=key,
        request_api_version=header.request_api_version if version is None else version,
        correlation_id=header.correlation_id,
        client_id=header.client_id,
    )
    client = context.client._replace(kind="controller", forwarded=True)
    return RequestContext(Request(requested, context.request.header_version, body), client)
