"""The state of the metadata quorum, as DescribeQuorum returns it (KIP-595, KIP-836, KIP-853)."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass

from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import ProtocolError
from kafkaproto.constants import METADATA_TOPIC
from kafkaproto.messages import (
    DescribeQuorumRequest,
    DescribeQuorumResponse,
)
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.messages.describe_quorum_response import ReplicaState as WireReplica
from kafkaproto.protocol.addresses import Address

RUNNING_MS = 10_000
"""A node that has fetched within this time counts as running. It fetches at least twice a second."""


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
    """A voter or an observer, as the leader sees it. Times are in milliseconds since 1970, and -1 if unknown.

    ``directory_id`` is all zero if the quorum does not know it. This is so in static quorums, and with servers before
    4.0.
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
        """The voters' addresses by listener name, the leader first. Security protocols are not available."""
        found: dict[str, list[Address]] = {}
        for voter_id in sorted(self.endpoints, key=lambda listener: (listener != self.leader_id, listener)):
            for endpoint in self.endpoints[voter_id]:
                found.setdefault(endpoint.listener, []).append(Address(endpoint.host, endpoint.port))
        return found

    def list_addresses(self) -> dict[int, list[Address]]:
        """The addresses of all listeners, by voter id."""
        return {
            voter_id: [Address(endpoint.host, endpoint.port) for endpoint in endpoints]
            for voter_id, endpoints in self.endpoints.items()
        }

    def find_fetch_age_ms(self, node_id: int) -> int | None:
        """The time since a node last fetched. ``None`` if this leader knows no fetch of it."""
        replicas = (*self.voters, *self.observers)
        last = max((replica.last_fetch_timestamp for replica in replicas if replica.replica_id == node_id), default=-1)
        if last < 0:
            return None
        # The leader reports the present as its own fetch time, so the client's clock does not matter.
        now = max(replica.last_fetch_timestamp for replica in replicas)
        return now - last

    def is_fetching(self, node_id: int) -> bool:
        """Whether a node has fetched recently."""
        age_ms = self.find_fetch_age_ms(node_id)
        return age_ms is not None and age_ms < RUNNING_MS


async def read_quorum(connection: Connection, deadline: float) -> QuorumInfo:
    """Send DescribeQuorum once."""
    request = DescribeQuorumRequest(topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData()])])
    response = await connection.request(request, DescribeQuorumResponse, deadline)
    check("DescribeQuorum", response.error_code, response.error_message, connection)
    partitions = [partition for topic in response.topics for partition in topic.partitions]
    for partition in partitions:
        check("DescribeQuorum", partition.error_code, partition.error_message, connection)
    if len(partitions) != 1:
        raise ProtocolError(connection.address, f"DescribeQuorum has {len(partitions)} partitions instead of 1")
    partition = partitions[0]
    return QuorumInfo(
        partition.leader_id,
        partition.leader_epoch,
        partition.high_watermark,
        tuple(_replica(voter) for voter in partition.current_voters),
        tuple(_replica(observer) for observer in partition.observers),
        {
            node.node_id: tuple(
                RaftEndpoint(listener.name, listener.host, listener.port) for listener in node.listeners
            )
            for node in response.nodes
        },
    )


def _replica(state: WireReplica) -> Replica:
    return Replica(
        state.replica_id,
        state.replica_directory_id,
        state.log_end_offset,
        state.last_fetch_timestamp,
        state.last_caught_up_timestamp,
    )
