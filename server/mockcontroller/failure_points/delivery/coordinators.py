"""Prepares the coordinators for an attempt, and ends the sessions and transactions that it leaves behind.

Kafka would end both by their timeouts, of 45 and 60 seconds by default. Ending them at once only saves that wait.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING, Any

from kafkaproto.messages import (
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    DescribeTransactionsRequest,
    DescribeTransactionsResponse,
    InitProducerIdRequest,
    InitProducerIdResponse,
    LeaveGroupRequest,
    LeaveGroupResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.leave_group_request import MemberIdentity
from kafkaproto.protocol.error_codes import ErrorCode

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.failure_points.delivery.direct_client import DirectClient

_HEARTBEAT_APIS = frozenset({"ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat"})
"""The APIs of the groups whose members leave by a heartbeat with `_LEAVE_EPOCH`."""
_LEAVE_EPOCH = -1
_ALREADY_GONE = (
    ErrorCode.GROUP_ID_NOT_FOUND,
    ErrorCode.UNKNOWN_MEMBER_ID,
    ErrorCode.FENCED_INSTANCE_ID,
    ErrorCode.FENCED_MEMBER_EPOCH,
)
_ANY_KEY = "every-fault"
_TRANSACTION_TIMEOUT_MS = 1
"""The timeout of a producer that only fences another one. No broker's maximum is lower."""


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


async def end_sessions(client: DirectClient, requests: Iterable[ReceivedRequest]) -> None:
    """Remove the group members, and abort the open transactions, of the ended process that sent these requests."""
    classic_groups: set[str] = set()
    heartbeats: dict[tuple[str, str], Any] = {}
    transactional_ids: set[str] = set()
    for request in requests:
        body: Any = request.body
        if request.api == "JoinGroup" and body.group_id:
            classic_groups.add(body.group_id)
        elif request.api in _HEARTBEAT_APIS and body.group_id and body.member_id:
            heartbeats[body.group_id, body.member_id] = body
        elif request.api == "InitProducerId" and body.transactional_id:
            transactional_ids.add(body.transactional_id)

    for group in classic_groups:
        await _remove_classic_members(client, group)
    for heartbeat in heartbeats.values():
        await _leave_by_heartbeat(client, heartbeat)
    for transactional_id in transactional_ids:
        await _abort_transaction(client, transactional_id)


async def _remove_classic_members(client: DirectClient, group: str) -> None:
    coordinator_id = await client.cluster.leadership.find_coordinator(group=group)
    ask = partial(client.request, coordinator_id, accept=_ALREADY_GONE)
    description = await ask(DescribeGroupsRequest(groups=[group]), DescribeGroupsResponse)
    members = [
        MemberIdentity(member_id=member.member_id, group_instance_id=member.group_instance_id)
        for member in description.groups[0].members
    ]
    if members:
        await ask(LeaveGroupRequest(group_id=group, members=members), LeaveGroupResponse)


async def _leave_by_heartbeat(client: DirectClient, heartbeat: Any) -> None:
    coordinator_id = await client.cluster.leadership.find_coordinator(group=heartbeat.group_id)
    request = type(heartbeat)(group_id=heartbeat.group_id, member_id=heartbeat.member_id, member_epoch=_LEAVE_EPOCH)
    # A broker that lacks this kind of group has no such member either.
    await client.request(coordinator_id, request, Message, [*_ALREADY_GONE, ErrorCode.UNSUPPORTED_VERSION])


async def _abort_transaction(client: DirectClient, transactional_id: str) -> None:
    coordinator_id = await client.cluster.leadership.find_coordinator(transactional_id=transactional_id)
    ask = partial(client.request, coordinator_id, accept=[ErrorCode.TRANSACTIONAL_ID_NOT_FOUND])
    request = DescribeTransactionsRequest(transactional_ids=[transactional_id])
    description = await ask(request, DescribeTransactionsResponse)
    if description.transaction_states[0].transaction_state == "Ongoing":
        fence = InitProducerIdRequest(transactional_id=transactional_id, transaction_timeout_ms=_TRANSACTION_TIMEOUT_MS)
        await ask(fence, InitProducerIdResponse)
