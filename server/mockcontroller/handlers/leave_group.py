"""LeaveGroup, key 13, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import LeaveGroupRequest, LeaveGroupResponse
from kafkaproto.messages.leave_group_response import MemberResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import check_key
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

_BATCH_VERSION = 3
"""From this version on, a request lists several members, each of which gets its own error."""


@reads(ApiKey.LEAVE_GROUP, listener="broker")
def leave_group(node: NodeState, context: RequestContext) -> ReadResult:
    """Report each member as unknown, since the mock's groups are empty. Admin clients remove members with this API."""
    request = context.request.body
    assert isinstance(request, LeaveGroupRequest)
    code = check_key(node, context, request.group_id, AclOperation.READ, if_empty=ErrorCode.INVALID_GROUP_ID)
    if code:
        return ReadResult(LeaveGroupResponse(error_code=code))
    code = int(ErrorCode.UNKNOWN_MEMBER_ID)
    if context.request.api_version < _BATCH_VERSION:
        return ReadResult(LeaveGroupResponse(error_code=code))
    members = [
        MemberResponse(member_id=member.member_id, group_instance_id=member.group_instance_id, error_code=code)
        for member in request.members
    ]
    return ReadResult(LeaveGroupResponse(members=members))
