"""The life cycle of a cluster of real nodes, and the actions on one of them."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, NoReturn

import trio
import trio.testing

from kafkaproto.common.event_loops import unwrap_exception_group
from kafkaproto.records.storage_format import first_voter
from kafkaproto.sets import SchemaSet
from mockcontroller.node.added_node import check_can_join, check_entry, configure_node
from mockcontroller.node.base_cluster import BaseCluster
from mockcontroller.node.cluster_faults import ClusterFaults
from mockcontroller.node.errors import ClusterStateError, RealNodeError
from mockcontroller.node.log_directory import DirectoryChange
from mockcontroller.node.node_life import UP_STATUSES, Action, NodeStatus, OutsideStatus, find_next_status
from mockcontroller.node.node_properties import change_properties
from mockcontroller.node.ports import ListenError
from mockcontroller.node.process_runner import close_all, wait_until_all_ready
from mockcontroller.node.property_changes import parse_property_changes
from mockcontroller.node.real_nodes.addresses import NodeAddresses
from mockcontroller.node.real_nodes.config import RealNodeConfig, check_listeners, check_node_options
from mockcontroller.node.real_nodes.initial_state import write_initial_state
from mockcontroller.node.real_nodes.log_follower import LogFollower
from mockcontroller.node.real_nodes.process import create_directory_id
from mockcontroller.node.real_nodes.readiness import Readiness
from mockcontroller.node.real_nodes.restart import split_changes
from mockcontroller.node.real_nodes.runner import NodeRunner
from mockcontroller.node.real_nodes.traffic import Traffic
from mockcontroller.node.release_change import change_release, parse_release
from mockcontroller.options.mock_only import MockOnly
from mockcontroller.real_kafka.process import random_uuid
from mockcontroller.state.raft import NO_LEADER

if TYPE_CHECKING:
    from uuid import UUID

    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.kraft.metadata.log import Batch
    from kafkaproto.messages.voters_record import Voter
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.node import NodeConfig
    from mockcontroller.real_kafka.process import RealNode
    from mockcontroller.real_kafka.tools import KafkaTools


class RealCluster(BaseCluster):
    """Runs each node as a process of Kafka. The actions on one node take turns, as on the mock."""

    def __init__(self, plan: Plan, on_request: Callable[[int, RequestContext], None] | None) -> None:
        assert plan.real_nodes is not None
        super().__init__(plan, on_request)
        self.runners: dict[int, NodeRunner] = {}
        """The nodes by id, including those that are down."""
        self._config: RealNodeConfig = plan.real_nodes
        self._cluster_id = plan.nodes[0].cluster_id or random_uuid()
        self._addresses = NodeAddresses([listener for listener in plan.listeners if listener.kind == "controller"])
        self._follower = LogFollower(self._cluster_id, self._list_responsive_controllers)
        self._traffic = Traffic(self, self._follower)
        self._readiness = Readiness(self, self.runners)
        self._membership_lock = trio.Lock()
        """Keeps `add` and `reset` waiting for one another."""
        self._restore_initial_faults()

    @property
    def cluster_id(self) -> str:
        return self._cluster_id

    @property
    def active_id(self) -> int:
        leader = self.runners.get(self._follower.leader_id)
        return NO_LEADER if leader is None or leader.is_dying else leader.node_id

    @property
    def responsive_leader_id(self) -> int:
        return NO_LEADER if self.statuses.get(self.active_id) is NodeStatus.PAUSED else self.active_id

    @property
    def epoch(self) -> int:
        return self._follower.epoch

    @property
    def high_watermark(self) -> int:
        return self.committed.end_offset

    @property
    def committed(self) -> Image:
        return self._follower.image

    @property
    def voter_ids(self) -> Sequence[int]:
        recorded_ids = [voter.voter_id for voter in self.committed.quorum.recorded_voters]
        return recorded_ids or self.leader_config.voters

    @property
    def leader_config(self) -> NodeConfig:
        """The config of the last leader, or else of any controller. The voters of a static quorum may differ."""
        controllers = [node for node in self.plan.nodes if node.is_controller]
        return next((node for node in controllers if node.node_id == self._follower.leader_id), controllers[0])

    @property
    def running_ids(self) -> Collection[int]:
        return [node_id for node_id, runner in self.runners.items() if runner.status in UP_STATUSES]

    @property
    def statuses(self) -> Mapping[int, NodeStatus]:
        # During a reset, the plan has nodes without a runner.
        statuses = dict.fromkeys((node.node_id for node in self.plan.nodes), NodeStatus.DOWN)
        return statuses | {node_id: runner.status for node_id, runner in self.runners.items()}

    @property
    def directory_ids(self) -> Mapping[int, UUID]:
        return {node_id: self.runners[node_id].process.directory_id for node_id in self.running_ids}

    @property
    def process_revision(self) -> int:
        return hash(tuple(self.statuses.items()))

    @property
    def schema_set(self) -> SchemaSet:
        return SchemaSet.bundled(*self.plan.nodes[0].overlays)

    @property
    def ready_facts(self) -> dict[str, object]:
        processes = {}
        for node_id, runner in self.runners.items():
            tools = runner.process.tools
            build = "stock" if tools.is_stock else str(tools.distribution.directory)
            processes[str(node_id)] = {"version": tools.version, "build": build, "log": str(runner.process.log_file)}
        return {**super().ready_facts, "real_nodes": processes}

    def find_outside_statuses(self, controller_ids: Collection[int]) -> Mapping[int, OutsideStatus]:
        """Return that each controller is absent, since real nodes contact only one another."""
        return dict.fromkeys(controller_ids, OutsideStatus.ABSENT)

    def list_batches(self, offset: int) -> Sequence[Batch]:
        return self._follower.list_batches(offset)

    def list_processes(self) -> list[RealNode]:
        return [runner.process for runner in list(self.runners.values())]

    async def start_in(self, nursery: trio.Nursery) -> None:
        """Return once all nodes have registered. Raises ``ListenError`` or `RealNodeError`, and leaves nothing then."""
        if isinstance(trio.lowlevel.current_clock(), trio.testing.MockClock):
            raise MockOnly.SIMULATED_CLOCK.build_error()
        self._nursery = nursery
        await nursery.start(self._run)
        try:
            await self._addresses.reserve_first(self.listeners)
            await self._start_first_nodes()
        except BaseException as error:
            await self._stop_and_wait()
            if isinstance(error, OSError) and not isinstance(error, ListenError):
                raise RealNodeError(str(error)) from error
            raise

    async def reset(self) -> None:
        """Replace all nodes by new processes with empty disks, at the same addresses."""
        async with self._membership_lock:
            self._check_not_stopping()
            await close_all(list(self.runners.values()))
            # An action that was cut short may still undo its changes to the plan.
            for runner in list(self.runners.values()):
                await runner.wait_for_actions()
            self.runners.clear()
            await self._follower.refresh()
            self._follower.forget()
            self.plan = self._initial_plan
            self.listeners.clear()
            for node in self.plan.nodes:
                await self._addresses.reserve(node.node_id, self.plan.listeners_of(node))
            await self._start_first_nodes()
            self._restore_initial_faults()

    async def resign(self) -> int:
        """Stop the leader and start it again, since a real one cannot be asked to resign."""
        leader_id = self.active_id
        if leader_id != NO_LEADER:
            async with self._turn(leader_id, Action.RESIGN) as runner:
                await runner.stop()
                await self._readiness.wait_for_election()
                await self._launch(runner)
        await self._readiness.wait_for_election()
        return self.active_id

    async def kill(self, node_id: int) -> int:
        async with self._turn(node_id, Action.KILL) as runner:
            await runner.kill()
        return self.active_id

    async def shut_down(self, node_id: int) -> None:
        was_leader = node_id == self.active_id
        async with self._turn(node_id, Action.STOP) as runner:
            await runner.stop()
        await self._follower.refresh()
        if was_leader:
            await self._readiness.wait_for_election()

    async def pause(self, node_id: int) -> None:
        async with self._turn(node_id, Action.PAUSE) as runner:
            runner.pause()

    async def resume(self, node_id: int) -> None:
        async with self._turn(node_id, Action.RESUME) as runner:
            runner.resume()

    async def start(
        self,
        node_id: int,
        *,
        new_log_directory: bool = False,
        original_log_directory: bool = False,
        free_bytes: int | None = None,
        release: str | None = None,
        new_port: bool = False,
        properties: Mapping[str, object] | None = None,
    ) -> None:
        """Start a node that is down. If it fails, `RealNodeError` has its own error, and the changes are undone."""
        release = None if release is None else parse_release(release)
        changes = {} if properties is None else parse_property_changes(properties)
        DirectoryChange(new_log_directory, original_log_directory, free_bytes).check()
        if original_log_directory or free_bytes is not None:
            raise MockOnly.SIMULATED_DISK.build_error()
        if new_log_directory and node_id not in self.addresses("broker"):
            raise ClusterStateError(f"node {node_id!r} is not a broker, so it has no log directory for partitions")
        if new_port:
            self._get_real_broker(node_id)

        async with self._turn(node_id, Action.START) as runner:
            process = runner.process
            config, tools = runner.config, process.tools
            if release is not None:
                config = change_release(config, release, self.committed.features)
                tools = await runner.fetch_tools(self._config.choose_tools(config))
            changes, own_properties = split_changes(changes, runner.own_properties, self._addresses)
            config = change_properties(self.plan, config, changes, self.committed).get_node(node_id)
            await self._addresses.reserve_voters(config.static_voters)
            # A reset may have deleted the node's directory meanwhile.
            runner.check(Action.START)

            previous_config = runner.config
            previous = (process.tools, process.data_folder, runner.own_properties)
            directory = process.format_log_directory() if new_log_directory else process.data_folder
            self.plan = self.plan.with_node(config)
            process.tools, process.data_folder, runner.own_properties = tools, directory, own_properties
            try:
                await self._launch(runner)
            except (RealNodeError, OSError):
                self.plan = self.plan.with_node(previous_config)
                process.tools, process.data_folder, runner.own_properties = previous
                raise
            # A handle lists the nodes in the order of their last starts, as on the mock.
            self.runners[node_id] = self.runners.pop(node_id)

    async def add(self, entry: str) -> int:
        """Start a further node with empty disks. If it fails, `RealNodeError` has its own error, and it is deleted."""
        check_node_options(check_entry(entry))
        config = configure_node(self.plan, entry, self.leader_config, self.committed, self.voter_ids, self.cluster_id)
        node_id = config.node_id
        listeners = self.plan.listeners_of(config)
        check_listeners(listeners)
        tools = await NodeRunner.fetch_tools(self._config.choose_tools(config))

        async with self._membership_lock:
            self._check_not_stopping()
            self._check_status(node_id, Action.ADD)
            check_can_join(self.plan, config, self.committed)
            await self._addresses.reserve(node_id, listeners)
            await self._addresses.reserve_voters(config.static_voters)
            self.plan = self.plan.with_node(config)
            runner = self._create_runner(config, tools)
            runner.process.format_disks(config)
        try:
            async with runner.turn(Action.START):
                await self._launch(runner)
        except (RealNodeError, OSError):
            if not self._stopping.is_set():
                await self.delete(node_id)
            raise
        return node_id

    async def delete(self, node_id: int) -> None:
        async with self._turn(node_id, Action.DELETE) as runner:
            self._remove_from_plan(node_id)
            del self.runners[node_id]
            await close_all([runner])
        self.changes.notify()

    @property
    def state(self) -> NoReturn:
        raise MockOnly.INTERNALS.build_error()

    async def fork(self, *, new_cluster_id: bool = False) -> NoReturn:
        raise MockOnly.FORK.build_error()

    async def elect(self, node_id: int) -> NoReturn:
        raise MockOnly.ELECT.build_error()

    def committer_of(self, node_id: int) -> NoReturn:
        raise MockOnly.COMMITS.build_error()

    def hold_commits(self) -> NoReturn:
        raise MockOnly.COMMITS.build_error()

    def release_commits(self) -> None:
        """Do nothing, since no commit can be held."""

    def _require_real_brokers(self) -> NoReturn:
        raise MockOnly.BROKER_CONTROL.build_error()

    def _create_faults(self) -> ClusterFaults:
        return ClusterFaults(self)

    async def _run(self, *, task_status: trio.TaskStatus[None]) -> None:
        """Follow the log until `stop`, then kill the nodes and delete their data."""
        try:
            with unwrap_exception_group():
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(self._follower.run, self.changes.notify)
                    task_status.started()
                    await self._stopping.wait()
                    nursery.cancel_scope.cancel()
        finally:
            self.stop()
            await close_all(list(self.runners.values()))
            self._addresses.close()
            self._ended.set()

    async def _start_first_nodes(self) -> None:
        """Start the nodes of the plan together, and bring the cluster into the plan's initial state."""
        plan = self.plan
        first = plan.nodes[0]
        all_tools = [await NodeRunner.fetch_tools(self._config.choose_tools(node)) for node in plan.nodes]
        for node in plan.nodes:
            await self._addresses.reserve_voters({*node.voters, *node.static_voters})

        # Nothing is awaited from here to the last launch, so that two clusters cannot pass the limit together.
        NodeRunner.check_limit(added_count=len(plan.nodes))
        runners = [self._create_runner(node, tools) for node, tools in zip(plan.nodes, all_tools, strict=True)]
        voters = [self._describe_first_voter(voter_id) for voter_id in first.voters] if first.dynamic else []
        self._traffic.only_candidate_id = first.node_id
        for runner in runners:
            runner.process.format_disks(runner.config, voters if runner.node_id in first.voters else ())
            # A single voter elects itself at once, and on 3.9 it fails if it starts as a candidate.
            if runner.node_id == first.node_id and len(first.voters) > 1:
                runner.process.make_candidate()
            self._begin_launch(runner, needs_leader=True)
        try:
            await wait_until_all_ready(runners)
        finally:
            self._traffic.only_candidate_id = None

        leader = await self._readiness.wait_for_first_leader()
        await write_initial_state(plan, leader.find_address("controller"))
        await self._follower.refresh()
        await self._readiness.wait_until_applied(is_required=True)
        for node_id in plan.killed:
            await self.kill(node_id)
        await self._readiness.wait_for_election(is_required=True)
        runners[0].process.tools.prepare_class_archive()

    def _describe_first_voter(self, voter_id: int) -> Voter:
        runner = self.runners.get(voter_id)
        directory_id = create_directory_id() if runner is None else runner.process.directory_id
        host, port = self._addresses.find_voter(voter_id)
        return first_voter(voter_id, directory_id, self.plan.nodes[0].listener_name, host, port)

    def _create_runner(self, config: NodeConfig, tools: KafkaTools) -> NodeRunner:
        self._check_not_stopping()
        self.listeners[config.node_id] = self._addresses.get_listeners(config.node_id)
        runner = self.runners[config.node_id] = NodeRunner(self, config, self._addresses, tools)
        runner.process.supervise_directory()
        return runner

    def _begin_launch(self, runner: NodeRunner, *, needs_leader: bool) -> None:
        if self._follower.leader_id == runner.node_id:
            # No successor was seen, but a new process never leads at first.
            self._follower.leader_id = NO_LEADER
        is_ready = self._readiness.build_start_condition(runner, needs_leader=needs_leader)
        runner.launch(self._traffic.build_hooks(runner.config), is_ready)

    async def _launch(self, runner: NodeRunner) -> None:
        """Start a node during its turn, and return once all nodes know it, or no leader can be expected."""
        await self._follower.refresh()
        self._begin_launch(runner, needs_leader=False)
        await runner.wait_until_ready()
        await self._readiness.wait_until_applied()

    @asynccontextmanager
    async def _turn(self, node_id: int, action: Action) -> AsyncIterator[NodeRunner]:
        """Take a node's turn, for an action that its state then permits."""
        if node_id not in self.runners:
            self._check_status(node_id, action)
        runner = self.runners[node_id]
        async with runner.turn(action):
            yield runner

    def _check_status(self, node_id: int, action: Action) -> None:
        status = self.runners[node_id].status if node_id in self.runners else NodeStatus.ABSENT
        find_next_status(f"node {node_id!r}", status, action)

    def _list_responsive_controllers(self) -> dict[int, Address]:
        return {
            node_id: runner.find_address("controller")
            for node_id, runner in self.runners.items()
            if runner.status not in (NodeStatus.DOWN, NodeStatus.PAUSED)
            and runner.config.is_controller
            and runner.serves("controller")
        }
