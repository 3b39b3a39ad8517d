"""Forwards requests from a broker listener to the active controller, under the principal of the client."""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import Request
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.decisions.results import ForwardedRequest
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

FORWARDED = frozenset(
    key for key, api in release_facts(RELEASES[-1]).apis.items() if api.forwardable and "broker" in api.listeners
)
"""The keys of the APIs that a broker forwards.

The list of the newest release applies to all releases, since patched older releases have API key 94 too.
"""

EMPTY_VERSION_RANGE = (0, -1)
"""The lowest and highest version of an API that is not served."""


def intersect_api_versions(node: NodeState) -> Mapping[int, tuple[int, int]]:
    """Return the version ranges that a broker advertises: a forwarded API has only the versions that the leader has.

    Without a leader, a broker advertises all of its own versions, as in Kafka.
    """
    leader_ranges = node.raft.leader_api_versions
    if leader_ranges is None:
        return node.gates["broker"]

    ranges = dict(node.gates["broker"])
    for key in FORWARDED.intersection(ranges):
        own_lowest, own_highest = ranges[key]
        leader_lowest, leader_highest = leader_ranges.get(key, EMPTY_VERSION_RANGE)
        lowest = max(own_lowest, leader_lowest)
        highest = min(own_highest, leader_highest)
        if lowest <= highest:
            ranges[key] = (lowest, highest)
        else:
            del ranges[key]
    return ranges


def forward_to_leader(node: NodeState, context: RequestContext) -> ForwardedRequest:
    """Forward a request unchanged, and return the controller's response unchanged.

    This is the default handler of the forwarded APIs on a broker listener.
    """
    forwarded = build_forwarded_request(context, context.request.body)
    return ForwardedRequest(forwarded, wrap=lambda response, _version: response, to_leader=True)


def build_forwarded_request(context: RequestContext, body: Message) -> RequestContext:
    """Build the request that a broker forwards: the client's whole header, with this body of the same API."""
    request = context.request
    return build_context_at_controller(context, Request(request.header, request.header_version, body))


def build_context_at_controller(context: RequestContext, request: Request) -> RequestContext:
    """Return the context in which the controller gets a broker's request, under the principal of its client."""
    return RequestContext(
        request, context.client._replace(kind="controller", forwarded=True), on_fault=context.on_fault
    )


def is_not_leader_response(response: Message) -> bool:
    """Return whether the response to a forwarded request makes the broker look for the active controller."""
    errors = errors_of(response)
    if ErrorCode.NOT_CONTROLLER in errors:
        return True
    return ErrorCode.NOT_LEADER_OR_FOLLOWER in errors and response.schema().api_key == ApiKey.DESCRIBE_QUORUM
