"""What a broker leaves to the active controller: which requests, and as whom it asks."""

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
"""The api keys. Those of the newest release hold for all: a patched node of an older one has key 94 too."""


def forward_to_leader(node: NodeState, context: RequestContext) -> ForwardedRequest:
    """The handler of these apis at a broker's listener: the active controller answers."""
    return ForwardedRequest(
        build_forwarded_request(context, context.request.body), lambda body, _: body, to_leader=True
    )


def build_forwarded_request(context: RequestContext, body: Message, version: int | None = None) -> RequestContext:
    """A request in the name of a broker's client. Without a version it is that of the client's own request."""
    header = context.request.header
    key = body.schema().api_key
    assert key is not None
    asked = RequestHeader(
        request_api_key=key,
        request_api_version=header.request_api_version if version is None else version,
        correlation_id=header.correlation_id,
        client_id=header.client_id,
    )
    client = context.client._replace(kind="controller", forwarded=True)
    return RequestContext(Request(asked, context.request.header_version, body), client)
