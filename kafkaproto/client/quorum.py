"""The calls about the metadata quorum: describe it, add and remove voters (KIP-595, KIP-853, KIP-1312).

    async with QuorumAdmin(bootstrap_controllers="127.0.0.1:9093") as admin:
        quorum = await admin.describe_metadata_quorum()
        await admin.remove_raft_voter(3001, quorum.voters[1].directory_id)

REQUEST_TIMED_OUT leaves the outcome of a voter change unknown, and Kafka's client does not retry it. Here an addition
is retried once, since the leader also returns that error when its own connection to the new voter drops.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from kafkaproto.client.cluster import ClusterAdmin, Verifier
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import ProtocolError
from kafkaproto.client.router import check
from kafkaproto.constants import METADATA_TOPIC
from kafkaproto.messages import (
    AddRaftVoterRequest,
    AddRaftVoterResponse,
    DescribeQuorumRequest,
    DescribeQuorumResponse,
    RemoveRaftVoterRequest,
    RemoveRaftVoterResponse,
)
from kafkaproto.messages.add_raft_voter_request import Listener
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.messages.describe_quorum_response import ReplicaState as WireReplica
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

NO_DIRECTORY = ZERO_UUID

_MAY_BE_MADE = (ErrorCode.REQUEST_TIMED_OUT,)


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

    def listeners(self) -> dict[str, list[Address]]:
        """The voters' addresses by listener name, the leader first. Security protocols are not available."""
        found: dict[str, list[Address]] = {}
        for voter_id in sorted(self.endpoints, key=lambda listener: (listener != self.leader_id, listener)):
            for endpoint in self.endpoints[voter_id]:
                found.setdefault(endpoint.listener, []).append(Address(endpoint.host, endpoint.port))
        return found


class QuorumAdmin(ClusterAdmin):
    """An admin client that also has the calls about the quorum."""

    async def describe_metadata_quorum(self) -> QuorumInfo:
        """The state of the quorum, from its leader. The error can be CLUSTER_AUTHORIZATION_FAILED."""

        async def attempt(deadline: float) -> QuorumInfo:
            return await read_quorum(await self._for_writing(deadline), deadline)

        return await self._call(attempt)

    async def add_raft_voter(self, voter_id: int, directory_id: uuid.UUID, endpoints: Sequence[RaftEndpoint]) -> None:
        """Make an observer a voter. Returns when the change is committed.

        The errors are DUPLICATE_VOTER, INVALID_REQUEST, UNSUPPORTED_VERSION in a static quorum, and REQUEST_TIMED_OUT
        if the leader can't reach the observer or another change is still under way.
        """
        request = AddRaftVoterRequest(
            cluster_id=None,
            timeout_ms=self._config.request_timeout_ms,
            voter_id=voter_id,
            voter_directory_id=directory_id,
            listeners=[
                Listener(name=endpoint.listener, host=endpoint.host, port=endpoint.port) for endpoint in endpoints
            ],
        )
        observe = partial(self._observe_voter, (voter_id, directory_id), wanted=True)
        await self._change(request, AddRaftVoterResponse, ErrorCode.DUPLICATE_VOTER, observe, retried_once=_MAY_BE_MADE)

    async def remove_raft_voter(self, voter_id: int, directory_id: uuid.UUID) -> None:
        """Make a voter an observer. Returns when the change is committed.

        The errors are VOTER_NOT_FOUND, also for the only voter, UNSUPPORTED_VERSION in a static quorum, and
        REQUEST_TIMED_OUT if another change is still under way.
        """
        request = RemoveRaftVoterRequest(cluster_id=None, voter_id=voter_id, voter_directory_id=directory_id)
        observe = partial(self._observe_voter, (voter_id, directory_id), wanted=False)
        await self._change(request, RemoveRaftVoterResponse, ErrorCode.VOTER_NOT_FOUND, observe, final=_MAY_BE_MADE)

    async def _observe_voter(self, key: tuple[int, uuid.UUID], deadline: float, *, wanted: bool) -> Verifier | None:
        def is_done(quorum: QuorumInfo) -> bool:
            return wanted == any((voter.replica_id, voter.directory_id) == key for voter in quorum.voters)

        async def verify() -> bool:
            return is_done(await self.describe_metadata_quorum())

        return None if is_done(await read_quorum(await self._for_writing(deadline), deadline)) else verify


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
