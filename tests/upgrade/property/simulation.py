"""A cluster of mock nodes on trio's clock, which clients reach through in-memory streams."""

from __future__ import annotations

import copy
import random
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple
from unittest import mock

import trio
import trio.testing

from kafkaproto import messages
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.addresses import Address
from mockcontroller.controller.combined_nodes import reconcile
from mockcontroller.controller.controller import Controller
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.listener.server import Server
from mockcontroller.node.node import endpoint_of
from mockcontroller.node.peer_client import probe_api_versions
from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.options.node import NodeConfig, StaleRegistration
from mockcontroller.state.broker_state import BrokerState
from mockcontroller.state.raft import Raft
from tests.support.mocks.controller_harness import NOW_S
from tests.support.mocks.single_streams import serve_stream
from tests.upgrade.property.specs import ClusterSpec, Condition, NodeSpec

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
CONTROLLER_PORT = 9093
BROKER_PORT = 9092
CLIENT_ADDRESS = "127.0.0.1:50000"
ALL_BROKERS = ""
"""The name of the config resource that holds the cluster-wide broker configs."""
ELECTION_S = 3
"""The fetch timeout and an election."""
SESSION_S = 12
"""After this time a stopped broker is fenced, and a stopped node may be declared gone."""
_VOTERS_PROPERTY = "controller.quorum.voters"


class Process(NamedTuple):
    """A running node. Cancelling ``nursery`` kills it, and ``ended`` is set once its tasks have exited."""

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
    """Return the simulated wall-clock time, in seconds."""
    return NOW_S + trio.current_time()


class SimulatedCluster:
    """The hosts of a spec. ``nodes`` has what is installed on each, and ``processes`` the nodes that run."""

    def __init__(self, spec: ClusterSpec, nursery: trio.Nursery) -> None:
        self.spec = spec
        self.raft = Raft()
        self.nodes = {node.node_id: node for node in spec.nodes}
        self.processes: dict[int, Process] = {}
        self.isolated_ids: set[int] = set()
        """The running nodes that are cut off from the quorum."""
        self.handle_request = Controller.answer
        """Handles each request of a client at any node. A test may replace it."""
        self._nursery = nursery
        self._random = random.Random(1)  # Any fixed seed makes a run repeatable.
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
        self._remember_latest_image()
        return self._latest_image

    def _remember_latest_image(self) -> None:
        """Keep the newest committed image, so that it outlives the nodes that hold it."""
        images = [process.controller.state.committed for process in self.processes.values()]
        self._latest_image = max([*images, self._latest_image], key=lambda image: image.end_offset)

    def list_candidates(self) -> list[int]:
        """The nodes that could lead now."""
        return [node_id for node_id, process in self.processes.items() if process.controller.state.may_lead]

    def list_addresses(self, kind: str) -> str:
        """Return the comma-separated addresses of all "broker" or "controller" listeners, even of stopped nodes."""
        listeners = [listener for node in self.nodes.values() for listener in list_listeners(node)]
        return ",".join(str(listener.listen) for listener in listeners if listener.kind == kind)

    async def connect(self, host: str, port: int) -> trio.abc.Stream:
        """Stands in for ``trio.open_tcp_stream``."""
        await trio.lowlevel.checkpoint()
        is_hidden = self.spec.hides_controllers and port == CONTROLLER_PORT
        for process in self.processes.values():
            for listener in process.controller.state.listeners:
                if listener.listen == (host, port) and not is_hidden:
                    client, served = trio.testing.memory_stream_pair()
                    process.nursery.start_soon(serve_stream, process.server, served, CLIENT_ADDRESS, listener)
                    return client
        if self.spec.drops_packets:
            await trio.sleep_forever()
        raise ConnectionRefusedError(f"nothing listens at {host}:{port}")

    def install(
        self, node_id: int, release: str | None, drop_voters: Sequence[int], properties: Mapping[str, str | None]
    ) -> None:
        """Change what a node starts with next. Without a ``release`` it keeps its binaries."""
        assert properties.keys() <= {_VOTERS_PROPERTY}, "no generated node needs other properties"
        node = self.nodes[node_id]
        listed_ids = node.voter_list
        if properties:
            listed_ids = self._parse_voter_list(properties[_VOTERS_PROPERTY])
        voter_list = tuple(voter_id for voter_id in listed_ids if voter_id not in drop_voters)
        self.nodes[node_id] = replace(node, release=release or node.release, voter_list=voter_list)

    def _parse_voter_list(self, value: str) -> list[int]:
        """Return the ids in a controller.quorum.voters, whose addresses must be those of the nodes."""
        ids_by_entry = {f"{node_id}@{Address(*address)}": node_id for node_id, address in self.raft.addresses.items()}
        return [ids_by_entry[entry] for entry in value.split(",")]

    async def start(self, node_id: int) -> None:
        node = self.nodes[node_id]
        config = self._build_config(node)
        listeners = list_listeners(node)
        if node.is_broker:
            endpoints = (endpoint_of(build_broker_listener(node)),)
            offset = self.raft.log.end_offset
            self.raft.broker_state.add(node_id, endpoints, rack=node.rack, release=config.facts, offset=offset)
        plaintext_settings: dict[str, str] = {}
        controller = Controller(
            config,
            clock=read_clock,
            random=self._random,
            dial=partial(probe_api_versions, plaintext_settings),
            raft=self.raft,
        )
        controller.state.listeners = tuple(listeners)
        await self._nursery.start(self._run, controller)
        if node.is_controller:
            await controller.register_self(endpoint_of(build_controller_listener(node)))
        await controller.register_brokers()

    async def stop(self, node_id: int) -> None:
        """End the node as a crash would."""
        if node_id not in self.isolated_ids:
            self._leave_quorum(node_id)
        self.isolated_ids.discard(node_id)
        process = self.processes.pop(node_id)
        process.nursery.cancel_scope.cancel()
        await process.ended.wait()

    def isolate(self, node_id: int) -> None:
        """End a node's fetches and heartbeats until it restarts. It still serves clients from its last metadata."""
        # A mock node reads its own roles and listeners from the shared state, which is about to forget them.
        last_view = copy.copy(self.raft)
        last_view.broker_state = BrokerState()
        last_view.broker_state.endpoints.update(self.raft.broker_state.endpoints)
        self._leave_quorum(node_id)
        self.processes[node_id].controller.state.raft = last_view
        self.isolated_ids.add(node_id)

    def _leave_quorum(self, node_id: int) -> None:
        self._remember_latest_image()
        state = self.processes[node_id].controller.state
        # A real leader remembers the last fetch of a node that is silent.
        directory_id = self.raft.directory_id(node_id, self._random)
        followers = self.raft.replication.followers
        followers.record_fetch(
            node_id, directory_id, state.committed.end_offset, self.raft.high_watermark, state.now_ms
        )
        self.raft.broker_state.lagging.discard(node_id)
        self.raft.kill(node_id)

    async def elect(self, node_id: int) -> None:
        await self.processes[node_id].controller.lead()
        await trio.testing.wait_all_tasks_blocked()

    async def write(self, *records: messages.base.Message) -> None:
        await self.leader.append(data_batch(self.leader.state, *records))

    async def settle(self) -> None:
        """Wait for elections, registrations and the fencing of stopped brokers."""
        await trio.sleep(ELECTION_S)
        # The mock tries one successor. With different voter lists, another voter may be the only one that can win.
        if self.leader is None:
            await self.elect_any()
        await trio.sleep(SESSION_S)
        # A controller that started before any broker does not update the broker registrations by itself.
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

    async def elect_any(self) -> None:
        """Elect the first node that could lead, if there is one."""
        if candidates := self.list_candidates():
            await self.elect(candidates[0])

    def _build_config(self, node: NodeSpec) -> NodeConfig:
        spec = self.spec
        stale = []
        # The node that starts the log writes the stale registrations.
        if self.raft.log.end_offset == 0:
            for node_id in spec.list_ids_in(Condition.STALE):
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
            observer=True,  # Permits a node that is not a voter.
        )

    async def _run(self, controller: Controller, *, task_status: trio.TaskStatus[None]) -> None:
        ended = trio.Event()
        async with trio.open_nursery() as nursery:
            await nursery.start(controller.run)
            server = Server(controller)
            server.set_request_handler(lambda context: self.handle_request(controller, context))
            self.processes[controller.node_id] = Process(controller, server, nursery, ended)
            task_status.started()
        ended.set()


def run_virtually(function, *arguments):
    """Run an async function on a clock that jumps whenever all tasks wait."""
    # Trio shuffles its tasks. With these hooks, which it has for Hypothesis, a seed repeats a race too.
    with mock.patch.multiple("trio._core._run", _ALLOW_DETERMINISTIC_SCHEDULING=True, _r=random.Random(1)):
        return trio.run(function, *arguments, clock=trio.testing.MockClock(autojump_threshold=0))
