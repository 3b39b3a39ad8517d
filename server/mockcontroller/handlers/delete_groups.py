"""DeleteGroups, key 42, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import DeleteGroupsRequest, DeleteGroupsResponse
from kafkaproto.messages.delete_groups_response import DeletableGroupResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import check_key
from mockcontroller.broker_role.replicas import respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.DELETE_GROUPS, listener="broker")
def delete_groups(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Delete groups with their offsets."""
    request = context.request.body
    assert isinstance(request, DeleteGroupsRequest)

    def delete_group(group_id: str) -> DeletableGroupResult:
        code = check_key(node, context, group_id, AclOperation.DELETE)
        if not code:
            group_offsets = node.raft.broker_state.group_offsets
            if group_id in group_offsets:
                del group_offsets[group_id]
            else:
                code = int(ErrorCode.GROUP_ID_NOT_FOUND)
        return DeletableGroupResult(group_id=group_id, error_code=code)

    unique_group_ids = dict.fromkeys(request.groups_names)
    return respond_paced(map(delete_group, unique_group_ids), lambda results: DeleteGroupsResponse(results=results))
