"""Asks a real broker whether it listens, and how far it has applied the metadata log.

Its next heartbeat reports that offset too, but up to an interval later. A shorter interval is no alternative, because
a 4.4 broker also uses it as the timeout of its registration and heartbeats.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

import trio

from kafkaproto.messages import ListOffsetsRequest, ListOffsetsResponse
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic
from kafkaproto.protocol.addresses import Address
from mockcontroller.node.peer_client import probe_api_versions, send_request
from mockcontroller.node.real_brokers.security import INTER_BROKER

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.brokers import BrokerRegistration
    from kafkaproto.kraft.metadata.topics import Topics

_TIMEOUT_S = 0.5
"""The timeout of a probe. It can be short, since the broker's next heartbeat reports the same offset."""
_CONSUMER_REPLICA_ID = -1
_EARLIEST_TIMESTAMP = -2


async def accepts_connections(addresses: Iterable[Address]) -> bool:
    """Return whether a broker listens at all these addresses. Kafka binds a fixed port at the very end of its start."""
    for address in addresses:
        try:
            stream = await trio.open_tcp_stream(*address)
        except OSError:
            return False
        await stream.aclose()
    return True


async def has_applied(settings: Mapping[str, str], broker: BrokerRegistration, offset: int, topics: Topics) -> bool:
    """Return whether the broker has the metadata up to ``offset``, and serves the partitions that it leads.

    ``settings`` are the client settings for its inter-broker listener. A broker that does not respond counts as not
    having the metadata.
    """
    endpoint = next(endpoint for endpoint in broker.endpoints if endpoint.name == INTER_BROKER)
    versions = await probe_api_versions(settings, endpoint.host, endpoint.port, _TIMEOUT_S)
    # A broker reports the offset of its metadata cache as this epoch.
    if versions is None or versions.finalized_features_epoch < offset:
        return False
    # The broker updates that cache before it becomes the leader of its partitions, so those are checked too.
    request = _build_list_offsets(broker.broker_id, topics)
    if not request.topics:
        return True
    response = await send_request(settings, endpoint.host, endpoint.port, _TIMEOUT_S, request, ListOffsetsResponse)
    if response is None:
        return False
    for topic in response.topics:
        if any(partition.error_code for partition in topic.partitions):
            return False
    return True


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
