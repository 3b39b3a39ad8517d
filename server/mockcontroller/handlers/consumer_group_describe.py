"""ConsumerGroupDescribe, key 69, broker listener."""

from __future__ import annotations

from kafkaproto.messages import ConsumerGroupDescribeRequest
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.coordinator import describe_missing_groups
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.CONSUMER_GROUP_DESCRIBE, listener="broker")
def consumer_group_describe(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return an error for each group. No group uses this protocol, so clients fall back to DescribeGroups."""
    request = context.request.body
    assert isinstance(request, ConsumerGroupDescribeRequest)
    return describe_missing_groups(node, context, request.group_ids, feature="group.version")
