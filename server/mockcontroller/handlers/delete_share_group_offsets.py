"""DeleteShareGroupOffsets, key 92, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import check_key
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.DELETE_SHARE_GROUP_OFFSETS, listener="broker")
def delete_share_group_offsets(node: NodeState, context: RequestContext) -> ReadResult:
    """Reject the request, since the mock has no share groups."""
    request = context.request.body
    assert isinstance(request, DeleteShareGroupOffsetsRequest)
    if not node.committed.features.get("share.version", 0):
        return ReadResult(DeleteShareGroupOffsetsResponse(error_code=int(ErrorCode.UNSUPPORTED_VERSION)))
    code = check_key(node, context, request.group_id, AclOperation.DELETE, if_empty=ErrorCode.INVALID_GROUP_ID)
    return ReadResult(DeleteShareGroupOffsetsResponse(error_code=code or int(ErrorCode.GROUP_ID_NOT_FOUND)))
