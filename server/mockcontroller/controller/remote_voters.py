"""Requests to real voters: leader discovery and votes.

Their addresses come from the log. Those of a copied cluster are redacted, so its nodes are never contacted.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, TypeVar

import trio

from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from mockcontroller.metadata.quorum import Voter
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import LeaderAndEpoch

if TYPE_CHECKING:
    from kafkaproto.messages import FetchResponse, VoteResponse
    from kafkaproto.messages.base import Message

M = TypeVar("M", bound="Message")

ANSWER_TIMEOUT_S = 1.0
"""The default of controller.quorum.election.timeout.ms."""


class RemoteVoters:
    """Sends to all of them concurrently, and ignores those that time out."""

    def __init__(self, state: NodeState) -> None:
        self._state = state
        self.reached = 0
        """How many of them responded to the last leader query."""

    def found(self) -> Sequence[tuple[Voter, str, int]]:
        """Each with its address."""
        node = self._state
        return [
            (voter, host, port)
            for voter in node.live_voters()
            if voter.voter_id in node.raft.real
            for name, host, port in voter.endpoints
            if name == node.config.listener_name and host != LEFT_OUT_HOST
        ]

    async def who_leads(self) -> LeaderAndEpoch:
        """The latest epoch that one of them knows, with the leader if any of them knows it."""
        from kafkaproto.constants import METADATA_TOPIC_ID
        from kafkaproto.messages import FetchRequest, FetchResponse
        from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic

        # No node has epoch 0, so each responds with its current epoch.
        partition = FetchPartition(current_leader_epoch=0, last_fetched_epoch=0)
        request = FetchRequest(
            cluster_id=self._state.cluster_id, topics=[FetchTopic(topic_id=METADATA_TOPIC_ID, partitions=[partition])]
        )
        responses = await self._ask_all(lambda _: request, FetchResponse)
        heard = [leader for response in responses.values() for leader in _leaders(response)]
        self.reached = len(heard)
        return max(heard, default=LeaderAndEpoch(0), key=lambda leader: leader[:2])

    async def votes(self, epoch: int) -> set[int]:
        """The ids of those that vote for this node in that epoch."""
        from kafkaproto.constants import METADATA_TOPIC
        from kafkaproto.messages import VoteRequest, VoteResponse
        from kafkaproto.messages.vote_request import PartitionData, TopicData

        node = self._state
        log = node.raft.log

        def request(voter: Voter) -> VoteRequest:
            candidate = PartitionData(
                replica_epoch=epoch,
                replica_id=node.node_id,
                replica_directory_id=node.raft.directory_id(node.node_id, node.random),
                voter_directory_id=voter.directory_id,
                last_offset_epoch=log.end_of_epoch(epoch).epoch,
                last_offset=log.end_offset,
            )
            return VoteRequest(
                cluster_id=node.cluster_id,
                voter_id=voter.voter_id,
                topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[candidate])],
            )

        responses = await self._ask_all(request, VoteResponse)
        return {voter_id for voter_id, response in responses.items() if _granted(response)}

    async def _ask_all(self, request: Callable[[Voter], Message], response: type[M]) -> dict[int, M]:
        """The responses by voter id."""
        found: dict[int, M] = {}

        async def ask(voter: Voter, host: str, port: int) -> None:
            assert self._state.ask is not None
            answered = await self._state.ask(host, port, ANSWER_TIMEOUT_S, request(voter), response)
            if answered is not None:
                found[voter.voter_id] = answered

        async with trio.open_nursery() as nursery:
            for voter, host, port in self.found():
                nursery.start_soon(ask, voter, host, port)
        return found


def _leaders(response: FetchResponse) -> list[LeaderAndEpoch]:
    addresses = {endpoint.node_id: (endpoint.host, endpoint.port) for endpoint in response.node_endpoints}
    leaders = [partition.current_leader for topic in response.responses for partition in topic.partitions]
    return [
        LeaderAndEpoch(leader.leader_epoch, leader.leader_id, addresses.get(leader.leader_id)) for leader in leaders
    ]


def _granted(response: VoteResponse) -> bool:
    return any(partition.vote_granted for topic in response.topics for partition in topic.partitions)
