"""DescribeGroups, key 15, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation, AclResourceType
from kafkaproto.kraft.controller_rules.release_changes import GROUP_CONFIGS
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.messages import DescribeGroupsRequest, DescribeGroupsResponse
from kafkaproto.messages.describe_groups_response import DescribedGroup
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.broker_role.coordinator import check_key
from mockcontroller.broker_role.replicas import respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

_GROUP_NOT_FOUND_VERSION = 6
"""From this version on, an unknown group also gets GROUP_ID_NOT_FOUND (69)."""

_GROUP_OPERATIONS = (AclOperation.READ, AclOperation.DELETE, AclOperation.DESCRIBE)
_CONFIG_OPERATIONS = (AclOperation.DESCRIBE_CONFIGS, AclOperation.ALTER_CONFIGS)
"""The further operations on a group, in releases that have group configs."""


@reads(ApiKey.DESCRIBE_GROUPS, listener="broker")
def describe_groups(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Describe an existing group as Empty, and any other group as Dead."""
    request = context.request.body
    assert isinstance(request, DescribeGroupsRequest)
    operations = list(_GROUP_OPERATIONS)
    if is_since(node.config.release, GROUP_CONFIGS):
        operations += _CONFIG_OPERATIONS

    def describe_group(group_id: str) -> DescribedGroup:
        code = check_key(node, context, group_id, AclOperation.DESCRIBE)
        result = DescribedGroup(group_id=group_id, error_code=code)
        if code:
            return result

        exists = group_id in node.raft.broker_state.group_offsets
        result.group_state = "Empty" if exists else "Dead"
        if not exists and context.request.api_version >= _GROUP_NOT_FOUND_VERSION:
            result.error_code = int(ErrorCode.GROUP_ID_NOT_FOUND)
            result.error_message = f"group {group_id} does not exist"
        elif request.include_authorized_operations:
            # The field has one bit per operation id.
            resource = AclPattern(AclResourceType.GROUP, group_id)
            result.authorized_operations = sum(
                1 << operation for operation in operations if node.permits(context, operation, resource, quietly=True)
            )
        return result

    return respond_paced(map(describe_group, request.groups), lambda groups: DescribeGroupsResponse(groups=groups))
