"""ListGroups, key 16, broker listener."""

from __future__ import annotations

from kafkaproto.constants import AclOperation, AclResourceType
from kafkaproto.messages import ListGroupsRequest, ListGroupsResponse
from kafkaproto.messages.list_groups_response import ListedGroup
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import is_since
from mockcontroller.broker_role.coordinator import is_coordinator
from mockcontroller.broker_role.replicas import respond_paced
from mockcontroller.decisions.release_changes import TRIMS_STATE_FILTERS
from mockcontroller.decisions.results import DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.metadata.acls import AclPattern
from mockcontroller.state.node import NodeState


@reads(ApiKey.LIST_GROUPS, listener="broker")
def list_groups(node: NodeState, context: RequestContext) -> DeferredResult:
    """The groups that this broker coordinates. All are empty classic groups."""
    request = context.request.body
    assert isinstance(request, ListGroupsRequest)
    states = {state.lower() for state in request.states_filter or ["empty"]}
    if is_since(node.config.release, TRIMS_STATE_FILTERS):
        states = {state.strip() for state in states}
    types = {name.lower() for name in request.types_filter or ["classic"]}
    group_ids = list(node.raft.broker_state.group_offsets) if "empty" in states and "classic" in types else []
    sees_all = node.permits(context, AclOperation.DESCRIBE, quietly=True)

    def describe(group_id: str) -> ListedGroup | None:
        resource = AclPattern(AclResourceType.GROUP, group_id)
        if is_coordinator(node, group_id) and (
            sees_all or node.permits(context, AclOperation.DESCRIBE, resource, quietly=True)
        ):
            return ListedGroup(group_id=group_id, group_state="Empty", group_type="classic")
        return None

    return respond_paced(map(describe, group_ids), lambda groups: ListGroupsResponse(groups=list(filter(None, groups))))
