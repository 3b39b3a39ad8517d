"""Runs several controllers of one quorum without sockets, and sends the requests that change and describe it."""

from __future__ import annotations

import random
import uuid
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import Any

import trio

from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import (
    AddRaftVoterRequest,
    AddRaftVoterResponse,
    ApiVersionsResponse,
    DescribeQuorumRequest,
    DescribeQuorumResponse,
    RemoveRaftVoterRequest,
    RemoveRaftVoterResponse,
    UpdateRaftVoterRequest,
    UpdateRaftVoterResponse,
)
from kafkaproto.messages.add_raft_voter_request import Listener as AddListener
from kafkaproto.messages.api_versions_response import SupportedFeatureKey
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.messages.describe_quorum_response import PartitionData as QuorumPartition
from kafkaproto.messages.update_raft_voter_request import KRaftVersionFeature
from kafkaproto.messages.update_raft_voter_request import Listener as UpdateListener
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.controller.controller import Controller
from mockcontroller.options.cluster import node_configs
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.committer import Committer
from mockcontroller.state.node import ApiVersionsProbe
from mockcontroller.state.raft import Raft
from tests.support.mocks.controller_harness import NOW_S, Peer

# The node that tests add as a voter.
NEW_VOTER = 9991
NEW_VOTER_DIRECTORY = uuid.UUID(int=0x1234)
NEW_VOTER_ADDRESS = ("there.example", 9095)

Committers = Mapping[int, Committer]
"""The committers by node id. A node without one commits at once."""


class Quorum:
    """The running controllers of one quorum. Indexing it by a node id returns that node's peer."""

    def __init__(
        self, nodes: Sequence[NodeConfig], nursery: trio.Nursery, rng: random.Random, committers: Committers
    ) -> None:
        self.raft = Raft()
        self.raft.addresses.update({node.node_id: (f"node-{node.node_id}", 9093) for node in nodes})
        self.peers: dict[int, Peer] = {}
        self._configs = {node.node_id: node for node in nodes}
        self._nursery = nursery
        self._random = rng
        self._committers = committers
        self._tasks: dict[int, tuple[trio.CancelScope, trio.Event]] = {}

    def __getitem__(self, node_id: int) -> Peer:
        return self.peers[node_id]

    @property
    def active(self) -> Peer:
        """The leader's peer."""
        return self.peers[self.raft.leader_id]

    async def join(self, node_id: int) -> Peer:
        """Start a node, or restart it after `kill`, without registering it."""
        controller = Controller(
            self._configs[node_id],
            clock=lambda: NOW_S,
            random=self._random,
            committer=self._committers.get(node_id),
            dial=build_probe(),
            raft=self.raft,
        )
        await self._nursery.start(self._run, controller)
        self.peers[node_id] = Peer(controller)
        return self.peers[node_id]

    async def start(self, node_id: int) -> None:
        """Start a node, and return once it is registered, or at once if there is no leader."""
        peer = await self.join(node_id)
        await peer.controller.register_self(Endpoint("CONTROLLER", *self.raft.addresses[node_id]))

    async def kill(self, node_id: int) -> None:
        """End a node as a crash would."""
        self.raft.kill(node_id)
        await self._end(node_id)

    async def stop(self, node_id: int) -> None:
        """End a node as a graceful shutdown would."""
        self.raft.stop(node_id)
        await self._end(node_id)

    async def _end(self, node_id: int) -> None:
        del self.peers[node_id]
        scope, ended = self._tasks.pop(node_id)
        scope.cancel()
        await ended.wait()

    async def _run(self, controller: Controller, *, task_status: trio.TaskStatus[None]) -> None:
        scope = trio.CancelScope()
        ended = trio.Event()
        self._tasks[controller.node_id] = (scope, ended)
        with scope:
            await controller.run(task_status=task_status)
        ended.set()


@asynccontextmanager
async def running_quorum(
    nodes: str, *, committers: Committers | None = None, seed: int = 1, **options: Any
) -> AsyncIterator[Quorum]:
    """Run the nodes of an option ``--nodes``. They register in that order, and the first leads."""
    configs = node_configs(nodes=nodes, seed=seed, **options)
    async with trio.open_nursery() as nursery:
        quorum = Quorum(configs, nursery, random.Random(seed), committers or {})
        for config in configs:
            await quorum.start(config.node_id)
        yield quorum
        nursery.cancel_scope.cancel()


def build_probe(lowest: int = 0, highest: int = 1) -> ApiVersionsProbe:
    """Return an ApiVersions probe that finds a node with this range of kraft.version at every address."""

    async def dial(_host: str, _port: int, _seconds: float) -> ApiVersionsResponse:
        await trio.lowlevel.checkpoint()
        feature = SupportedFeatureKey(name="kraft.version", min_version=lowest, max_version=highest)
        return ApiVersionsResponse(supported_features=[feature])

    return dial


def get_directory_id(peer: Peer, voter_id: int) -> uuid.UUID:
    """Return the directory id of a voter in the node's voter set."""
    return next(voter.directory_id for voter in peer.controller.state.live_voters() if voter.voter_id == voter_id)


def list_voter_ids(peer: Peer) -> list[int]:
    """Return the ids of the voters that the node acts on, in their order."""
    return [voter.voter_id for voter in peer.controller.state.live_voters()]


def build_add_voter_request(**fields: Any) -> AddRaftVoterRequest:
    """Build a valid AddRaftVoter for the new node. ``fields`` override those of the request."""
    host, port = NEW_VOTER_ADDRESS
    default_fields = {
        "cluster_id": None,
        "timeout_ms": 30_000,
        "voter_id": NEW_VOTER,
        "voter_directory_id": NEW_VOTER_DIRECTORY,
        "listeners": [AddListener(name="CONTROLLER", host=host, port=port)],
    }
    return AddRaftVoterRequest(**(default_fields | fields))


async def add_voter(peer: Peer, version: int = 1, **fields: Any) -> int:
    """Send AddRaftVoter for the new node, and return the error code. ``fields`` override those of the request."""
    response = await peer.send(AddRaftVoterResponse, build_add_voter_request(**fields), version)
    _check_only_errors_have_messages(response)
    return response.error_code


async def remove_voter(
    peer: Peer, voter_id: int, directory_id: uuid.UUID | None = None, cluster_id: str | None = None
) -> int:
    """Send RemoveRaftVoter, by default with the voter's own directory id, and return the error code."""
    if directory_id is None:
        directory_id = get_directory_id(peer, voter_id)
    request = RemoveRaftVoterRequest(cluster_id=cluster_id, voter_id=voter_id, voter_directory_id=directory_id)
    response = await peer.send(RemoveRaftVoterResponse, request)
    _check_only_errors_have_messages(response)
    return response.error_code


def _check_only_errors_have_messages(response: AddRaftVoterResponse | RemoveRaftVoterResponse) -> None:
    if response.error_code == ErrorCode.NONE:
        assert response.error_message is None
    else:
        assert response.error_message is not None


async def update_voter(peer: Peer, voter_id: int, **fields: Any) -> UpdateRaftVoterResponse:
    """Send a valid UpdateRaftVoter with a new address for the voter. ``fields`` override those of the request."""
    default_fields: dict[str, Any] = {
        "cluster_id": peer.controller.cluster_id,
        "current_leader_epoch": peer.controller.state.epoch,
        "voter_id": voter_id,
        "listeners": [UpdateListener(name="CONTROLLER", host="moved.example", port=9096)],
        "kraft_version_feature": KRaftVersionFeature(max_supported_version=1),
    }
    if "voter_directory_id" not in fields:
        default_fields["voter_directory_id"] = get_directory_id(peer, voter_id)
    return await peer.send(UpdateRaftVoterResponse, UpdateRaftVoterRequest(**(default_fields | fields)))


async def describe_quorum(peer: Peer, version: int = 2) -> tuple[QuorumPartition, DescribeQuorumResponse]:
    """Send DescribeQuorum, and return the result for the metadata partition and the whole response."""
    topics = [TopicData(topic_name="__cluster_metadata", partitions=[PartitionData()])]
    response = await peer.send(DescribeQuorumResponse, DescribeQuorumRequest(topics=topics), version)
    return response.topics[0].partitions[0], response
