"""The state of the metadata quorum, as DescribeQuorum returns it (KIP-595, KIP-836, KIP-853)."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass

from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import ProtocolError
from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import DescribeQuorumRequest, DescribeQuorumResponse
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.messages.describe_quorum_response import Listener as WireListener
from kafkaproto.messages.describe_quorum_response import ReplicaState as WireReplica
from kafkaproto.protocol.addresses import Address

RUNNING_MS = 10_000
"""A node that has fetched within this time counts as running. A running node fetches at least twice a second."""


@dataclass(frozen=True, slots=True)
class RaftEndpoint:
    """A listener on which a voter receives Raft requests."""

    listener: str
    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.listener}://{Address(self.host, self.port)}"


@dataclass(frozen=True, slots=True)
class Replica:
    """A voter or an observer, as the leader sees it.

    Timestamps are in milliseconds since 1970, and -1 if unknown. ``directory_id`` is all zeros if the quorum does not
    know it, as in static quorums and with servers before 4.0.
    """

    replica_id: int
    directory_id: uuid.UUID
    log_end_offset: int
    last_fetch_timestamp: int
    last_caught_up_timestamp: int


@dataclass(frozen=True, slots=True)
class QuorumInfo:
    """The state of the metadata quorum. ``endpoints`` has the voters' addresses by id, if the server returns them."""

    leader_id: int
    leader_epoch: int
    high_watermark: int
    voters: tuple[Replica, ...]
    observers: tuple[Replica, ...]
    endpoints: Mapping[int, tuple[RaftEndpoint, ...]]

    @property
    def is_dynamic(self) -> bool:
        """Whether kraft.version 1 is in effect. The voters of a static quorum have no directory ids."""
        return any(voter.directory_id.int for voter in self.voters)

    def listeners(self) -> dict[str, list[Address]]:
        """Return the voters' addresses by listener name, with the leader's address first.

        The response does not include the listeners' security protocols.
        """
        addresses: dict[str, list[Address]] = {}
        leader_first = sorted(self.endpoints, key=lambda voter_id: (voter_id != self.leader_id, voter_id))
        for voter_id in leader_first:
            for endpoint in self.endpoints[voter_id]:
                addresses.setdefault(endpoint.listener, []).append(Address(endpoint.host, endpoint.port))
        return addresses

    def list_addresses(self) -> dict[int, list[Address]]:
        """Return the addresses of all listeners, by voter id."""
        addresses = {}
        for voter_id, endpoints in self.endpoints.items():
            addresses[voter_id] = [Address(endpoint.host, endpoint.port) for endpoint in endpoints]
        return addresses

    def find_fetch_age_ms(self, node_id: int) -> int | None:
        """Return the time since a node last fetched, or ``None`` if it has not fetched from this leader."""
        replicas = (*self.voters, *self.observers)
        fetch_times = [replica.last_fetch_timestamp for replica in replicas if replica.replica_id == node_id]
        last_fetch = max(fetch_times, default=-1)
        if last_fetch < 0:
            return None

        # The leader reports the current time as its own fetch time, so the client's clock does not matter.
        now = max(replica.last_fetch_timestamp for replica in replicas)
        return now - last_fetch

    def is_fetching(self, node_id: int) -> bool:
        """Return whether a node has fetched within `RUNNING_MS`."""
        age_ms = self.find_fetch_age_ms(node_id)
        return age_ms is not None and age_ms < RUNNING_MS


async def read_quorum(connection: Connection, deadline: float) -> QuorumInfo:
    """Send DescribeQuorum once, and convert its response."""
    request = DescribeQuorumRequest(topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData()])])
    response = await connection.read(request, DescribeQuorumResponse, deadline)
    check("DescribeQuorum", response.error_code, response.error_message, connection)

    partitions = []
    for topic in response.topics:
        partitions.extend(topic.partitions)
    for partition in partitions:
        check("DescribeQuorum", partition.error_code, partition.error_message, connection)
    if len(partitions) != 1:
        raise ProtocolError(connection.address, f"DescribeQuorum has {len(partitions)} partitions instead of 1")

    partition = partitions[0]
    return QuorumInfo(
        leader_id=partition.leader_id,
        leader_epoch=partition.leader_epoch,
        high_watermark=partition.high_watermark,
        voters=tuple(map(_convert_replica, partition.current_voters)),
        observers=tuple(map(_convert_replica, partition.observers)),
        endpoints={node.node_id: tuple(map(_convert_listener, node.listeners)) for node in response.nodes},
    )


def _convert_listener(listener: WireListener) -> RaftEndpoint:
    return RaftEndpoint(listener.name, listener.host, listener.port)


def _convert_replica(state: WireReplica) -> Replica:
    return Replica(
        replica_id=state.replica_id,
        directory_id=state.replica_directory_id,
        log_end_offset=state.log_end_offset,
        last_fetch_timestamp=state.last_fetch_timestamp,
        last_caught_up_timestamp=state.last_caught_up_timestamp,
    )
