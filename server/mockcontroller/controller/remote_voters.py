"""Requests to remote voters: leader discovery and votes.

The voters' addresses come from the log. A copied cluster has redacted addresses, so its nodes are never contacted.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple, TypeVar

import trio

from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.kraft.metadata.quorum import Voter
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import UNKNOWN_ADDRESS, LeaderAndEpoch

if TYPE_CHECKING:
    from kafkaproto.messages import FetchResponse, VoteResponse
    from kafkaproto.messages.base import Message

M = TypeVar("M", bound="Message")

ANSWER_TIMEOUT_S = 1.0
"""How long to wait for a voter's response: the default of controller.quorum.election.timeout.ms."""


class _VoterAddress(NamedTuple):
    voter: Voter
    host: str
    port: int


class RemoteVoters:
    """Sends a request to all remote voters concurrently, and ignores the voters that time out."""

    def __init__(self, state: NodeState) -> None:
        self._state = state
        self.reached = 0
        """How many voters responded to the last leader query."""

    def list_addresses(self) -> Sequence[_VoterAddress]:
        """Return each remote voter that is not a copy, with its address, which may be `UNKNOWN_ADDRESS`."""
        node = self._state
        addressed_voters = []
        for voter in node.live_voters():
            if voter.voter_id not in node.raft.remote_voter_ids:
                continue
            for listener_name, host, port in voter.endpoints:
                if listener_name == node.config.listener_name and host != LEFT_OUT_HOST:
                    addressed_voters.append(_VoterAddress(voter, host, port))
        return addressed_voters

    def list_ids_without_address(self) -> list[int]:
        """Return the ids of the remote voters that cannot be asked, because their address is unknown."""
        return [voter.voter_id for voter, host, port in self.list_addresses() if (host, port) == UNKNOWN_ADDRESS]

    async def query_leader(self) -> LeaderAndEpoch:
        """Return the latest epoch that any voter reports, with its leader if any voter knows the leader."""
        from kafkaproto.common.constants import METADATA_TOPIC_ID
        from kafkaproto.messages import FetchRequest, FetchResponse
        from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic

        # No node has epoch 0, so each voter responds with its current epoch.
        partition = FetchPartition(current_leader_epoch=0, last_fetched_epoch=0)
        topic = FetchTopic(topic_id=METADATA_TOPIC_ID, partitions=[partition])
        request = FetchRequest(cluster_id=self._state.cluster_id, topics=[topic])
        responses = await self._send_to_all(lambda _: request, FetchResponse)

        leaders: list[LeaderAndEpoch] = []
        for response in responses.values():
            leaders.extend(_list_reported_leaders(response))
        self.reached = len(leaders)
        # Within an epoch, a known leader sorts after NO_LEADER (-1).
        return max(leaders, default=LeaderAndEpoch(epoch=0), key=lambda leader: (leader.epoch, leader.leader_id))

    async def request_votes(self, epoch: int) -> set[int]:
        """Request votes for this node in ``epoch``, and return the ids of the voters that grant them."""
        from kafkaproto.common.constants import METADATA_TOPIC
        from kafkaproto.messages import VoteRequest, VoteResponse
        from kafkaproto.messages.vote_request import PartitionData, TopicData

        node = self._state
        log = node.raft.log

        def build_request(voter: Voter) -> VoteRequest:
            candidate = PartitionData(
                replica_epoch=epoch,
                replica_id=node.node_id,
                replica_directory_id=node.raft.directory_id(node.node_id, node.random),
                voter_directory_id=voter.directory_id,
                last_offset_epoch=log.last_epoch,
                last_offset=log.end_offset,
            )
            return VoteRequest(
                cluster_id=node.cluster_id,
                voter_id=voter.voter_id,
                topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[candidate])],
            )

        responses = await self._send_to_all(build_request, VoteResponse)
        return {voter_id for voter_id, response in responses.items() if _is_vote_granted(response)}

    async def _send_to_all(self, build_request: Callable[[Voter], Message], response_class: type[M]) -> dict[int, M]:
        """Send a request to each voter, and return the responses by voter id."""
        responses: dict[int, M] = {}

        async def send(voter: Voter, host: str, port: int) -> None:
            assert self._state.ask is not None
            response = await self._state.ask(host, port, ANSWER_TIMEOUT_S, build_request(voter), response_class)
            if response is not None:
                responses[voter.voter_id] = response

        async with trio.open_nursery() as nursery:
            for voter, host, port in self.list_addresses():
                if (host, port) != UNKNOWN_ADDRESS:
                    nursery.start_soon(send, voter, host, port)
        return responses


def _list_reported_leaders(response: FetchResponse) -> list[LeaderAndEpoch]:
    addresses = {endpoint.node_id: (endpoint.host, endpoint.port) for endpoint in response.node_endpoints}
    leaders = []
    for topic in response.responses:
        for partition in topic.partitions:
            leader = partition.current_leader
            address = addresses.get(leader.leader_id)
            leaders.append(LeaderAndEpoch(leader.leader_epoch, leader.leader_id, address))
    return leaders


def _is_vote_granted(response: VoteResponse) -> bool:
    for topic in response.topics:
        if any(partition.vote_granted for partition in topic.partitions):
            return True
    return False
