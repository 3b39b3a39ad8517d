"""A cluster of mock nodes on trio's clock, which clients reach through in-memory streams."""

from __future__ import annotations

import random
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import NamedTuple
from unittest import mock

import trio
import trio.testing

from kafkaproto import messages
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.controller.combined_nodes import reconcile
from mockcontroller.controller.controller import Controller
from mockcontroller.decisions.quorum.decommission import mark_decommissioned
from mockcontroller.listener.server import Server
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.node.node import endpoint_of
from mockcontroller.node.peer_client import probe_api_versions
from mockcontroller.options.configs import MIN_INSYNC_REPLICAS
from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.options.node import NodeConfig, StaleRegistration
from mockcontroller.state.raft import Raft
from tests.property.upgrades.specs import NEVER_RAN, ClusterSpec, Condition, NodeSpec
from tests.unit.controller.harness import NOW_S, Peer

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
CONTROLLER_PORT = 9093
BROKER_PORT = 9092
ELECTION_S = 3
"""The fetch timeout and an election."""
SESSION_S = 12
"""After this time a stopped broker is fenced, and a stopped node may be declared gone."""


class Process(NamedTuple):
    controller: Controller
    server: Server
    nursery: trio.Nursery
    ended: trio.Event


def build_controller_listener(node: NodeSpec) -> ListenerConfig:
    return ListenerConfig("CONTROLLER", "controller", Address(f"node-{node.node_id}.test", CONTROLLER_PORT))


def build_broker_listener(node: NodeSpec) -> ListenerConfig:
    return ListenerConfig("PLAINTEXT", "broker", Address(f"node-{node.node_id}.test", BROKER_PORT))


def list_listeners(node: NodeSpec) -> list[ListenerConfig]:
    listeners = []
    if node.is_controller:
        listeners.append(build_controller_listener(node))
    if node.is_broker:
        listeners.append(build_broker_listener(node))
    return listeners


def read_clock() -> float:
    return NOW_S + trio.current_time()


class SimulatedCluster:
    """The hosts of a spec. ``nodes`` has what is installed on each, and ``processes`` the nodes that run."""

    def __init__(self, spec: ClusterSpec, nursery: trio.Nursery) -> None:
        self.spec = spec
        self.raft = Raft()
        self.nodes = {node.node_id: node for node in spec.nodes}
        self.processes: dict[int, Process] = {}
        self._nursery = nursery
        self._random = random.Random(1)
        self._latest_image = Image()
        for node in spec.nodes:
            if node.is_controller:
                self.raft.addresses[node.node_id] = build_controller_listener(node).listen

    @property
    def leader(self) -> Controller | None:
        process = self.processes.get(self.raft.leader_id)
        return process.controller if process and process.controller.state.is_active else None

    @property
    def image(self) -> Image:
        """The committed metadata, also while no node has all of it."""
        images = [process.controller.state.committed for process in self.processes.values()]
        self._latest_image = max([*images, self._latest_image], key=lambda image: image.end_offset)
        return self._latest_image

    def list_candidates(self) -> list[int]:
        """The nodes that could lead now."""
        return [node_id for node_id, process in self.processes.items() if process.controller.state.may_lead]

    def list_addresses(self, kind: str) -> str:
        listeners = [listener for node in self.nodes.values() for listener in list_listeners(node)]
        return ",".join(str(listener.listen) for listener in listeners if listener.kind == kind)

    async def connect(self, host: str, port: int) -> trio.abc.Stream:
        """Stands in for ``trio.open_tcp_stream``."""
        await trio.lowlevel.checkpoint()
        for process in self.processes.values():
            for listener in process.controller.state.listeners:
                if listener.listen == (host, port):
                    client, served = trio.testing.memory_stream_pair()
                    process.nursery.start_soon(process.server.serve_stream, served, "127.0.0.1:50000", listener)
                    return client
        if self.spec.drops_packets:
            await trio.sleep_forever()
        raise ConnectionRefusedError(f"nothing listens at {host}:{port}")

    async def start(self, node_id: int, release: str | None = None, drop_voters: Sequence[int] = ()) -> None:
        """Start a node, optionally with another release or without some ids in its voter list."""
        node = self.nodes[node_id]
        voter_list = tuple(voter_id for voter_id in node.voter_list if voter_id not in drop_voters)
        node = replace(node, release=release or node.release, voter_list=voter_list)
        self.nodes[node_id] = node
        config = self._build_config(node)
        listeners = list_listeners(node)
        if node.is_broker:
            self.raft.broker_state.endpoints[node_id] = (endpoint_of(build_broker_listener(node)),)
            self.raft.broker_state.releases[node_id] = config.facts
        controller = Controller(
            config,
            clock=read_clock,
            random=self._random,
            dial=lambda *target: probe_api_versions({}, *target),
            raft=self.raft,
        )
        controller.state.listeners = tuple(listeners)
        await self._nursery.start(self._run, controller)
        if node.is_controller:
            await controller.register_self(endpoint_of(build_controller_listener(node)))
        await controller.register_brokers()

    async def stop(self, node_id: int) -> None:
        """End the node as a crash would."""
        self._latest_image = self.image
        process = self.processes.pop(node_id)
        state = process.controller.state
        # Like a real leader, this one remembers the node's last fetch.
        directory_id = self.raft.directory_id(node_id, self._random)
        followers = self.raft.replication.followers
        followers.fetched(node_id, directory_id, state.committed.end_offset, self.raft.high_watermark, state.now_ms)
        self.raft.broker_state.lagging.discard(node_id)
        self.raft.kill(node_id)
        process.nursery.cancel_scope.cancel()
        await process.ended.wait()

    async def elect(self, node_id: int) -> None:
        await self.processes[node_id].controller.lead()
        await trio.testing.wait_all_tasks_blocked()

    async def write(self, *records: messages.base.Message) -> None:
        await self.leader.append(PendingBatch.data(*records))

    async def settle(self) -> None:
        """Wait for elections, registrations and the fencing of stopped brokers."""
        await trio.sleep(ELECTION_S)
        # The mock tries one successor. With different voter lists, another voter may be the only one that can win.
        if self.leader is None:
            await self._elect_any()
        await trio.sleep(SESSION_S)
        # A controller that started before any broker does not do this by itself.
        await reconcile(self.raft)

    @property
    def has_lag(self) -> bool:
        return bool(self.raft.lagging or self.raft.broker_state.lagging)

    async def end_lag(self) -> None:
        """Let all running nodes and replicas catch up."""
        self.raft.broker_state.lagging.clear()
        for node_id in list(self.raft.lagging):
            self.raft.stop_lagging(node_id)
        await self.settle()

    async def set_up(self) -> None:
        """Start the nodes, create the topics, and bring each node into the condition that the spec gives it."""
        for node in self.spec.nodes:
            if node.condition not in NEVER_RAN:
                await self.start(node.node_id)
        await self._create_topics()
        await self._impair_running_nodes()
        await self._stop_nodes()

    async def _create_topics(self) -> None:
        """Set the brokers' min.insync.replicas, then create the topics."""
        # The empty resource name stands for all brokers.
        broker_values = {"": self.spec.min_isr} | {str(node.node_id): node.min_isr for node in self.spec.nodes}
        for name, value in broker_values.items():
            if value is not None:
                resource = {"resource_type": int(ConfigResourceType.BROKER), "resource_name": name}
                await self.write(messages.ConfigRecord(**resource, name=MIN_INSYNC_REPLICAS, value=str(value)))
        for topic in self.spec.topics:
            created = CreatableTopic(name=topic.name, num_partitions=-1, replication_factor=-1)
            for index, replicas in enumerate(topic.assignments):
                created.assignments.append(CreatableReplicaAssignment(partition_index=index, broker_ids=list(replicas)))
            if topic.min_isr is not None:
                created.configs.append(CreatableTopicConfig(name=MIN_INSYNC_REPLICAS, value=str(topic.min_isr)))
            request = messages.CreateTopicsRequest(topics=[created])
            response = await Peer(self.leader).ask(messages.CreateTopicsResponse, request, version=7)
            assert response.topics[0].error_code == ErrorCode.NONE, response

    async def _impair_running_nodes(self) -> None:
        await self._put_brokers_out_of_sync()
        await self._mark_controllers()
        await self._reformat_controllers()
        await self._start_lag()

    async def _put_brokers_out_of_sync(self) -> None:
        for node_id in self._list_ids_in(Condition.OUT_OF_SYNC):
            await self.stop(node_id)
            await self.settle()
            self.raft.broker_state.lagging.add(node_id)
            await self.start(node_id)
            await self.settle()
            if not self._is_out_of_sync(node_id):
                # Its stop cost the majority, so it was never fenced. The fault would strike later, without any sign.
                self.raft.broker_state.lagging.discard(node_id)

    async def _mark_controllers(self) -> None:
        for node_id in self._list_ids_in(Condition.MARKED):
            config = self.leader.config
            marked = mark_decommissioned(self.image.registrations[node_id], config.behaviour.encoding, config.facts)
            await self.write(marked.record())

    async def _reformat_controllers(self) -> None:
        for node_id in self._list_ids_in(Condition.REFORMATTED):
            await self.stop(node_id)
            self.raft.replace_directory(node_id)
            await self.start(node_id)
            await self.settle()

    async def _start_lag(self) -> None:
        for node_id in self._list_ids_in(Condition.LAGGING):
            if node_id == self.raft.leader_id:
                self.leader.hand_over()
                await self.settle()
            # A sole voter leads again, and so cannot lag.
            if node_id != self.raft.leader_id:
                self.raft.start_lagging(node_id, int(read_clock() * 1000))

    def _is_out_of_sync(self, node_id: int) -> bool:
        partitions = [partition for topic in self.image.topics.all() for partition in topic.partitions.values()]
        return any(node_id in partition.replicas and node_id not in partition.isr for partition in partitions)

    async def _stop_nodes(self) -> None:
        # Until now the mock has simulated these voters, so that the setup had a majority.
        self.raft.dead.update(self._list_ids_in(*NEVER_RAN))
        if self.leader is not None and not self.leader.state.may_lead:
            self.raft.vacate()
        for node_id in self._list_ids_in(Condition.DOWN):
            await self.stop(node_id)
        await self.settle()
        if self.leader is not None:
            # A lagging node is behind only once there is a newer record.
            await self.write(messages.NoOpRecord())
        for node_id in self._list_ids_in(Condition.JUST_KILLED):
            was_leader = node_id == self.raft.leader_id
            await self.stop(node_id)
            if was_leader or self.leader is None:
                await self._elect_any()

    async def _elect_any(self) -> None:
        if candidates := self.list_candidates():
            await self.elect(candidates[0])

    def _list_ids_in(self, *conditions: Condition) -> list[int]:
        return [node.node_id for node in self.spec.nodes if node.condition in conditions]

    def _build_config(self, node: NodeSpec) -> NodeConfig:
        spec = self.spec
        stale = []
        # The node that starts the log writes the stale registrations.
        if self.raft.log.end_offset == 0:
            for node_id in self._list_ids_in(Condition.STALE):
                host, port = self.raft.addresses[node_id]
                stale.append(StaleRegistration(node_id, self.nodes[node_id].release, host, port))
        return NodeConfig.of(
            node_id=node.node_id,
            cluster_id=CLUSTER_ID,
            release=node.release,
            behaviour=spec.behaviour,
            metadata_version=spec.metadata_version,
            quorum="dynamic" if spec.is_dynamic else "static",
            voters=spec.voters,
            static_voters=node.voter_list or None,
            register=stale,
            observer=True,
        )

    async def _run(self, controller: Controller, *, task_status: trio.TaskStatus[None]) -> None:
        ended = trio.Event()
        async with trio.open_nursery() as nursery:
            await nursery.start(controller.run)
            self.processes[controller.node_id] = Process(controller, Server(controller), nursery, ended)
            task_status.started()
        ended.set()


@asynccontextmanager
async def simulate(spec: ClusterSpec) -> AsyncIterator[SimulatedCluster]:
    """Run the cluster. Meanwhile every TCP connection of this process goes to it."""
    async with trio.open_nursery() as nursery:
        cluster = SimulatedCluster(spec, nursery)
        with mock.patch("trio.open_tcp_stream", cluster.connect):
            await cluster.set_up()
            yield cluster
        nursery.cancel_scope.cancel()


def run_virtually(function, *arguments):
    """Run an async function on a clock that jumps whenever all tasks wait."""
    return trio.run(function, *arguments, clock=trio.testing.MockClock(autojump_threshold=0))
