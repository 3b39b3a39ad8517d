"""Asks a real broker whether it listens, what it leads or coordinates, and how far it has applied the metadata log.

Its next heartbeat reports that offset too, but up to an interval later. A shorter interval is no alternative, because
a 4.4 broker also uses it as the timeout of its registration and heartbeats.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import trio

from kafkaproto.messages import (
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    DescribeTransactionsRequest,
    DescribeTransactionsResponse,
    ListOffsetsRequest,
    ListOffsetsResponse,
)
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import GROUP
from mockcontroller.node.peer_client import probe_api_versions, send_request
from mockcontroller.node.real_brokers.security import INTER_BROKER

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.brokers import BrokerRegistration
    from kafkaproto.kraft.metadata.topics import Topics

_TIMEOUT_S = 0.5
"""The timeout of a probe. It can be short, since the broker's next heartbeat reports the same offset."""
_ROLE_TIMEOUT_S = 5.0
"""The timeout of a probe for a leader or coordinator, which no heartbeat replaces."""
_CONSUMER_REPLICA_ID = -1
_EARLIEST_TIMESTAMP = -2


class CoordinatorKey(NamedTuple):
    """A group or a transactional id, with its key type of FindCoordinator."""

    key_type: int
    name: str


async def accepts_connections(addresses: Iterable[Address]) -> bool:
    """Return whether a broker listens at all these addresses. Kafka binds a fixed port at the very end of its start."""
    for address in addresses:
        try:
            stream = await trio.open_tcp_stream(*address)
        except OSError:
            return False
        await stream.aclose()
    return True


async def has_applied(
    settings: Mapping[str, str], broker: BrokerRegistration, offset: int, topics: Topics, address: Address | None = None
) -> bool:
    """Return whether the broker has the metadata up to ``offset``, and serves the partitions that it leads.

    ``settings`` are the client settings for ``address``, which defaults to its inter-broker listener. A broker that
    does not respond counts as not having the metadata.
    """
    address = address or find_address(broker)
    if not await _has_cached(settings, address, offset, _TIMEOUT_S):
        return False
    # The broker updates that cache before it becomes the leader of its partitions, so those are checked too.
    request = _build_list_offsets(broker.broker_id, topics)
    if not request.topics:
        return True
    response = await send_request(settings, *address, _TIMEOUT_S, request, ListOffsetsResponse)
    if response is None:
        return False
    for topic in response.topics:
        if any(partition.error_code for partition in topic.partitions):
            return False
    return True


async def probe_leader(
    settings: Mapping[str, str], broker: BrokerRegistration, *, topic: str, partition: int, metadata_offset: int
) -> int:
    """Return the error code that a client of the partition gets from the broker.

    It is REQUEST_TIMED_OUT if the broker does not respond, or lacks the metadata up to ``metadata_offset``.
    """
    address = find_address(broker)
    if not await _has_cached(settings, address, metadata_offset, _ROLE_TIMEOUT_S):
        return ErrorCode.REQUEST_TIMED_OUT
    partitions = [ListOffsetsPartition(partition_index=partition, timestamp=_EARLIEST_TIMESTAMP)]
    topics = [ListOffsetsTopic(name=topic, partitions=partitions)]
    request = ListOffsetsRequest(replica_id=_CONSUMER_REPLICA_ID, topics=topics)
    response = await send_request(settings, *address, _ROLE_TIMEOUT_S, request, ListOffsetsResponse)
    return ErrorCode.REQUEST_TIMED_OUT if response is None else response.topics[0].partitions[0].error_code


async def probe_coordinator(settings: Mapping[str, str], broker: BrokerRegistration, *, key: CoordinatorKey) -> int:
    """Return the error code that a client with this key gets from the broker, or REQUEST_TIMED_OUT."""
    ask = partial(send_request, settings, *find_address(broker), _ROLE_TIMEOUT_S)
    code: int = ErrorCode.REQUEST_TIMED_OUT
    if key.key_type == GROUP:
        if groups := await ask(DescribeGroupsRequest(groups=[key.name]), DescribeGroupsResponse):
            code = groups.groups[0].error_code
    elif states := await ask(DescribeTransactionsRequest(transactional_ids=[key.name]), DescribeTransactionsResponse):
        code = states.transaction_states[0].error_code
    # Only a coordinator that has loaded its state can know that a key is unused.
    is_unused = code in (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
    return ErrorCode.NONE if is_unused else code


def find_address(broker: BrokerRegistration) -> Address:
    """Return the address of the broker's inter-broker listener."""
    endpoint = next(endpoint for endpoint in broker.endpoints if endpoint.name == INTER_BROKER)
    return Address(endpoint.host, endpoint.port)


async def _has_cached(settings: Mapping[str, str], address: Address, offset: int, timeout_s: float) -> bool:
    versions = await probe_api_versions(settings, *address, timeout_s)
    # A broker reports the offset of its metadata cache as this epoch.
    return versions is not None and versions.finalized_features_epoch >= offset


def _build_list_offsets(leader_id: int, topics: Topics) -> ListOffsetsRequest:
    """Build a ListOffsets request for all partitions that the broker leads."""
    requested_topics = []
    for topic in topics.all():
        partitions = [
            ListOffsetsPartition(partition_index=index, timestamp=_EARLIEST_TIMESTAMP)
            for index, partition in topic.partitions.items()
            if partition.leader == leader_id
        ]
        if partitions:
            requested_topics.append(ListOffsetsTopic(name=topic.name, partitions=partitions))
    return ListOffsetsRequest(replica_id=_CONSUMER_REPLICA_ID, topics=requested_topics)
