"""Prepares the coordinators for an attempt, and removes the group members and groups that an attempt leaves behind.

Kafka itself would expire a dead member's session after 45 seconds by default. Removing the member only saves that wait.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

import trio

from everyfault.application.kafka.direct_client import POLL_S, TIMEOUT_S, DirectClient
from everyfault.cases.broker_apis import GROUP_HEARTBEAT_APIS
from kafkaproto.messages import (
    DeleteGroupsRequest,
    DeleteGroupsResponse,
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    InitProducerIdRequest,
    InitProducerIdResponse,
    LeaveGroupRequest,
    LeaveGroupResponse,
    ListGroupsRequest,
    ListGroupsResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.leave_group_request import MemberIdentity
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest

_LEAVE_EPOCH = -1
_ALREADY_GONE = (
    ErrorCode.GROUP_ID_NOT_FOUND,
    ErrorCode.UNKNOWN_MEMBER_ID,
    ErrorCode.FENCED_INSTANCE_ID,
    ErrorCode.FENCED_MEMBER_EPOCH,
)
_ANY_KEY = "every-fault"


async def prepare_coordinators(client: DirectClient) -> None:
    """Wait until the coordinators have loaded, and each broker has producer ids to hand out.

    Otherwise the application would get errors and retry without any fault.
    """
    leadership = client.cluster.leadership
    await leadership.find_coordinator(group=_ANY_KEY)
    await leadership.find_coordinator(transactional_id=_ANY_KEY)
    request = InitProducerIdRequest(transactional_id=None)
    for broker_id in client.cluster.real_brokers:
        await client.request(broker_id, request, InitProducerIdResponse)


async def remove_members(client: DirectClient, requests: Sequence[ReceivedRequest], *, is_alone: bool = True) -> bool:
    """Remove the process that sent these requests from its groups, and return whether it was a member of any.

    ``is_alone`` says that no other instance is running. All members of the process's classic groups are then removed,
    including a member whose id the process had not yet received.
    """
    heartbeats: dict[tuple[str, str], Any] = {}
    for request in requests:
        body: Any = request.body
        if request.api in GROUP_HEARTBEAT_APIS and body.group_id and body.member_id:
            heartbeats[body.group_id, body.member_id] = body

    was_member = False
    for group in _collect_ids(requests, {"JoinGroup"}, "group_id"):
        was_member |= await _remove_classic_members(client, group, requests, is_alone=is_alone)
    for heartbeat in heartbeats.values():
        was_member |= await _leave_by_heartbeat(client, heartbeat)
    return was_member


async def delete_groups(client: DirectClient) -> None:
    """Delete all groups with their offsets, so that an application with a fixed group starts anew."""
    for broker_id in client.cluster.real_brokers:
        for listed in (await client.request(broker_id, ListGroupsRequest(), ListGroupsResponse)).groups:
            await _delete_group(client, listed.group_id)


async def _delete_group(client: DirectClient, group: str) -> None:
    request = DeleteGroupsRequest(groups_names=[group])
    accepted = [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.NON_EMPTY_GROUP]
    with trio.move_on_after(TIMEOUT_S):
        while True:
            coordinator_id = await client.cluster.leadership.find_coordinator(group=group)
            response = await client.request(coordinator_id, request, DeleteGroupsResponse, accepted)
            if response.results[0].error_code != ErrorCode.NON_EMPTY_GROUP:
                return
            await _remove_classic_members(client, group, requests=())
            await trio.sleep(POLL_S)
    raise TimeoutError(f"group {group} still has a member after {TIMEOUT_S:g} s; does another instance run?")


def _collect_ids(requests: Sequence[ReceivedRequest], apis: Collection[str], field: str) -> set[str]:
    """Return the values of a field in the requests of these APIs."""
    return set(filter(None, (getattr(request.body, field) for request in requests if request.api in apis)))


async def _remove_classic_members(
    client: DirectClient, group: str, requests: Sequence[ReceivedRequest], *, is_alone: bool = True
) -> bool:
    coordinator_id = await client.cluster.leadership.find_coordinator(group=group)
    ask = partial(client.request, coordinator_id, accept=_ALREADY_GONE)
    description = await ask(DescribeGroupsRequest(groups=[group]), DescribeGroupsResponse)
    # Just after the coordinator has moved, DescribeGroups may omit the newest members, although LeaveGroup can remove
    # them. So the member ids in the requests are used too.
    joins: list[Any] = [request.body for request in requests if request.api in ("JoinGroup", "SyncGroup")]
    described = description.groups[0].members if is_alone else []
    known = [*described, *(join for join in joins if join.group_id == group and join.member_id)]
    instance_ids = {member.member_id: getattr(member, "group_instance_id", None) for member in known}
    members = [
        MemberIdentity(member_id=member_id, group_instance_id=instance_id)
        for member_id, instance_id in instance_ids.items()
    ]
    if not members:
        return False
    response = await ask(LeaveGroupRequest(group_id=group, members=members), LeaveGroupResponse)
    return any(not member.error_code for member in response.members)


async def _leave_by_heartbeat(client: DirectClient, heartbeat: Any) -> bool:
    coordinator_id = await client.cluster.leadership.find_coordinator(group=heartbeat.group_id)
    request = type(heartbeat)(group_id=heartbeat.group_id, member_id=heartbeat.member_id, member_epoch=_LEAVE_EPOCH)
    # A broker that lacks this kind of group has no such member either.
    response = await client.request(coordinator_id, request, Message, [*_ALREADY_GONE, ErrorCode.UNSUPPORTED_VERSION])
    return not any(errors_of(response))
