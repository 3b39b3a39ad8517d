"""StreamsGroupDescribe, key 89, broker listener."""

from __future__ import annotations

from kafkaproto.messages import StreamsGroupDescribeRequest
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.coordinator import describe_missing_groups
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.STREAMS_GROUP_DESCRIBE, listener="broker")
def streams_group_describe(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return an error for each group, since the mock has no streams groups."""
    request = context.request.body
    assert isinstance(request, StreamsGroupDescribeRequest)
    return describe_missing_groups(node, context, request.group_ids, feature="streams.version")
