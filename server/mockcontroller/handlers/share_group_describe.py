"""ShareGroupDescribe, key 77, broker listener."""

from __future__ import annotations

from kafkaproto.messages import ShareGroupDescribeRequest
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.coordinator import describe_missing_groups
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.SHARE_GROUP_DESCRIBE, listener="broker")
def share_group_describe(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return an error for each group, since the mock has no share groups."""
    request = context.request.body
    assert isinstance(request, ShareGroupDescribeRequest)
    return describe_missing_groups(node, context, request.group_ids, feature="share.version")
