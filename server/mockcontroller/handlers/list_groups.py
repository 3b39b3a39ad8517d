"""ListGroups, key 16, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation, AclResourceType
from kafkaproto.kraft.controller_rules.release_changes import TRIMS_STATE_FILTERS
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.messages import ListGroupsRequest, ListGroupsResponse
from kafkaproto.messages.list_groups_response import ListedGroup
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import is_since
from mockcontroller.broker_role.coordinator import is_coordinator
from mockcontroller.broker_role.replicas import respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.LIST_GROUPS, listener="broker")
def list_groups(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """List the groups that this broker coordinates and the client may describe. All are empty classic groups."""
    request = context.request.body
    assert isinstance(request, ListGroupsRequest)
    group_ids = list(node.raft.broker_state.group_offsets) if _selects_empty_classic_groups(node, request) else []
    may_describe_any = node.permits(context, AclOperation.DESCRIBE, quietly=True)

    def describe_group(group_id: str) -> ListedGroup | None:
        if not is_coordinator(node, group_id):
            return None
        resource = AclPattern(AclResourceType.GROUP, group_id)
        if not may_describe_any and not node.permits(context, AclOperation.DESCRIBE, resource, quietly=True):
            return None
        return ListedGroup(group_id=group_id, group_state="Empty", group_type="classic")

    return respond_paced(map(describe_group, group_ids), _build_response)


def _selects_empty_classic_groups(node: NodeState, request: ListGroupsRequest) -> bool:
    """Return whether the request's filters match the mock's groups. Filters ignore case, and match all if empty."""
    states = {state.lower() for state in request.states_filter}
    if is_since(node.config.release, TRIMS_STATE_FILTERS):
        states = {state.strip() for state in states}
    group_types = {group_type.lower() for group_type in request.types_filter}

    matches_state = not states or "empty" in states
    matches_type = not group_types or "classic" in group_types
    return matches_state and matches_type


def _build_response(groups: list[ListedGroup | None]) -> ListGroupsResponse:
    return ListGroupsResponse(groups=[group for group in groups if group is not None])
