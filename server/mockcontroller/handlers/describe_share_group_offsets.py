"""DescribeShareGroupOffsets, key 90, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse
from kafkaproto.messages.describe_share_group_offsets_request import DescribeShareGroupOffsetsRequestGroup
from kafkaproto.messages.describe_share_group_offsets_response import DescribeShareGroupOffsetsResponseGroup
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import check_key
from mockcontroller.broker_role.replicas import respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.data_plane import point_to_real_brokers
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, listener="broker", left_out="named partitions, which get NOT_COORDINATOR")
def describe_share_group_offsets(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Report no offsets for each group, since the mock has no share groups."""
    request = context.request.body
    assert isinstance(request, DescribeShareGroupOffsetsRequest)

    def describe(group: DescribeShareGroupOffsetsRequestGroup) -> DescribeShareGroupOffsetsResponseGroup:
        if node.committed.features.get("share.version", 0):
            code = check_key(node, context, group.group_id, AclOperation.DESCRIBE)
        else:
            code = int(ErrorCode.UNSUPPORTED_VERSION)
        if not code and group.topics:
            # Kafka reads named partitions from the share coordinator, which only a real broker runs.
            point_to_real_brokers(node)
            code = int(ErrorCode.NOT_COORDINATOR)
        return DescribeShareGroupOffsetsResponseGroup(group_id=group.group_id, error_code=code)

    return respond_paced(map(describe, request.groups), lambda groups: DescribeShareGroupOffsetsResponse(groups=groups))
