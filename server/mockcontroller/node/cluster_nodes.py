"""The actions on one node of a cluster.

A killed node drops its connections at once, and neither leads nor acknowledges until it restarts. A stopped node hands
over first, and a paused one keeps its connections but responds to nothing.

The actions on one node take turns, and ``node_life`` says which of them a state permits. No action waits for a stalled
quorum, so each turn ends.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Mapping, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING

import trio

from mockcontroller.node.base_cluster import BaseCluster
from mockcontroller.node.errors import ClusterStateError
from mockcontroller.node.node import derive_seed
from mockcontroller.node.node_life import Action, NodeLife, NodeStatus, OutsideStatus
from mockcontroller.node.ports import ListenError, NodePorts, close_listeners, hold_ports
from mockcontroller.node.quorum_wait import QuorumWait
from mockcontroller.node.running_nodes import RunningNodes
from mockcontroller.state.raft import NO_LEADER

if TYPE_CHECKING:
    from uuid import UUID

    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.kraft.metadata.log import Batch
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.node.node import Node
    from mockcontroller.node.plan import Plan
    from mockcontroller.state.committer import HeldCommitter
    from mockcontroller.state.node import NodeState
    from mockcontroller.state.raft import Raft


class ClusterNodes(BaseCluster):
    """The nodes of a `Cluster`. An action raises `ClusterStateError` if the node's state does not permit it."""

    raft: Raft
    _random: Random
    """The source of the ids of new log directories and of forks."""

    def __init__(self, plan: Plan, on_request: Callable[[int, RequestContext], None] | None) -> None:
        super().__init__(plan, on_request)
        self._ports = NodePorts()
        self._files = contextlib.ExitStack()
        self._running = RunningNodes(plan, on_request=on_request, on_hold=self.changes.notify)
        self._lives = {node.node_id: NodeLife(node.node_id) for node in plan.nodes}
        self._membership_lock = trio.Lock()
        """Keeps `add` and a fork waiting while an action has the turns of all nodes."""
        self._holds_commits = False
        self._node_nursery: trio.Nursery | None = None
        """The nursery of the nodes' tasks, for as long as it takes new ones."""
        self._begin(plan)

    @property
    def cluster_id(self) -> str:
        """The cluster id: 22 characters of URL-safe base64, unless an option set another text."""
        return self._running.latest.cluster_id

    @property
    def state(self) -> NodeState:
        """The state of an arbitrary node that has all committed records."""
        return self._running.latest.controller.state

    @property
    def nodes(self) -> Mapping[int, Node]:
        """The running nodes by id, in the order of their starts."""
        return self._running.by_id

    @property
    def committed(self) -> Image:
        return self.state.committed

    @property
    def high_watermark(self) -> int:
        return self.raft.high_watermark

    @property
    def epoch(self) -> int:
        return self.raft.epoch

    @property
    def voter_ids(self) -> Collection[int]:
        return self._leader_state.voter_ids

    @property
    def running_ids(self) -> Collection[int]:
        return self.nodes

    @property
    def statuses(self) -> Mapping[int, NodeStatus]:
        statuses = {node_id: life.status for node_id, life in self._lives.items()}
        return statuses | {node_id: runner.status for node_id, runner in self.real_brokers.items()}

    @property
    def directory_ids(self) -> Mapping[int, UUID]:
        return {node_id: member.directory_id for node_id, member in self.raft.members.items()}

    @property
    def process_revision(self) -> int:
        incarnations = [node.controller.state.incarnation_id for node in self.nodes.values()]
        return hash((*incarnations, *self.statuses.items()))

    def find_outside_statuses(self, controller_ids: Collection[int]) -> Mapping[int, OutsideStatus]:
        # Imported late, since only the control port's reports need it.
        from mockcontroller.node.outside_controllers import find_outside_statuses

        return find_outside_statuses(self._leader_state, controller_ids)

    def list_batches(self, offset: int) -> Sequence[Batch]:
        log = self.raft.log
        return log.between(log.batch_start(offset), self.raft.high_watermark)

    @property
    def active_id(self) -> int:
        """The leader's id, or -1 if there is no leader. It may be a voter that was never started."""
        return self.raft.leader_id

    @property
    def responsive_leader_id(self) -> int:
        return self.raft.leader_id if self.raft.has_responsive_leader else NO_LEADER

    def committer_of(self, node_id: int) -> HeldCommitter:
        """Return the committer that can hold or fail a node's commits."""
        return self._running.get_committer(node_id)

    async def elect(self, node_id: int) -> None:
        """Make a node the leader in a new epoch. Returns once it is active or stalled, or another node was elected.

        Raises `ClusterStateError` for a node that the voters would not elect.
        """
        if node_id in self.real_brokers:
            raise ClusterStateError(f"node {node_id} is a broker, so it can't lead")
        async with self._turn(node_id, Action.ELECT):
            controller = self.nodes[node_id].controller
            if not controller.state.may_lead:
                raise ClusterStateError(f"node {node_id} {_explain_ineligibility(controller.state)}, so it can't lead")
            await self._wait_for_work(controller.lead, leader_id=node_id)
        if self.raft.is_handing_over:
            await self._quorum_wait.wait_for_active_leader()

    async def resign(self) -> int:
        """Make the leader resign. Returns the next leader's id once it is active or stalled, or -1 without one."""
        life = self._lives.get(self.active_id)
        if life is not None:
            async with life.turn():
                # The action that had the turn may have ended the node's leadership, which is then no error.
                if self.active_id == life.node_id and life.is_up:
                    life.check(Action.RESIGN)
                    self.nodes[life.node_id].controller.hand_over()
        await self._quorum_wait.wait_for_active_leader()
        return self.active_id

    async def kill(self, node_id: int) -> int:
        """End a node or a real broker at once, as a crash would. Its registration stays.

        Returns the leader's id, or -1 if this node led.
        """
        if node_id in self.real_brokers:
            await self.real_brokers[node_id].kill()
        else:
            async with self._turn(node_id, Action.KILL) as life:
                await self._kill(life)
        return self.active_id

    async def shut_down(self, node_id: int) -> None:
        """End a node or a real broker gracefully. Returns once a leader has its successor, and a broker is fenced."""
        if node_id in self.real_brokers:
            await self.real_brokers[node_id].stop()
            return
        if node_id in self.raft.broker_state.endpoints:
            # A controlled shutdown needs a leader. A handover may be long, so no wait for one has the node's turn.
            await self._quorum_wait.wait_for_active_leader()
        async with self._turn(node_id, Action.STOP) as life:
            if node_id in self.raft.pauses:
                self._resume(life)
            if node_id in self.raft.broker_state.endpoints:
                await self._shut_down_broker(node_id)
            was_leader = node_id == self.active_id
            self.raft.stop(node_id)
            life.apply(Action.STOP)
            await life.wait_until_settled()
        if was_leader:
            await self._quorum_wait.wait_for_active_leader()

    async def pause(self, node_id: int) -> None:
        """Suspend a node or a real broker."""
        if node_id in self.real_brokers:
            self.real_brokers[node_id].pause()
            return
        async with self._turn(node_id, Action.PAUSE) as life:
            self.raft.pause(node_id)
            life.apply(Action.PAUSE)

    async def resume(self, node_id: int) -> None:
        """Continue a paused node or real broker."""
        if node_id in self.real_brokers:
            self.real_brokers[node_id].resume()
            return
        async with self._turn(node_id, Action.RESUME) as life:
            self._resume(life)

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
        """Start a node or a real broker that is down. It registers as a new incarnation.

        A node leads if it restores the majority.
        """
        from mockcontroller.node.log_directory import DirectoryChange
        from mockcontroller.node.property_changes import parse_property_changes
        from mockcontroller.node.release_change import change_release, parse_release

        if release is not None:
            release = parse_release(release)
        property_changes = {} if properties is None else parse_property_changes(properties)
        directory_change = DirectoryChange(new_log_directory, original_log_directory, free_bytes)
        directory_change.check()
        is_real_broker = node_id in self.real_brokers
        simulates_directory = original_log_directory or free_bytes is not None
        needs_mock_broker = simulates_directory or (new_log_directory and not is_real_broker)
        if needs_mock_broker and node_id not in self.addresses("broker"):
            raise ClusterStateError(f"node {node_id!r} is not a mock broker, so it has no simulated log directory")
        if is_real_broker or new_port:
            runner = self._get_real_broker(node_id)
            from mockcontroller.node.real_brokers.restart import BrokerChanges

            changes = BrokerChanges.parse(
                new_port=new_port, new_log_directory=new_log_directory, properties=property_changes, release=release
            )
            await runner.start(changes)
            return

        async with self._turn(node_id, Action.START):
            directory = directory_change.apply(self.raft.broker_state.get_directory(node_id), self._random)
            config = self.plan.get_node(node_id)
            if release is not None:
                config = change_release(config, release, self.state.committed.features)
            changed_plan = self.plan.with_node(config)
            if property_changes:
                from mockcontroller.node.node_properties import change_properties

                changed_plan = change_properties(self.plan, config, property_changes, self.committed)
            listeners = await self._listen(changed_plan, node_id)
            self.raft.broker_state.directories[node_id] = directory
            self._take_node_from(changed_plan, node_id)
            await self._launch(node_id, listeners)

    async def add(self, entry: str) -> int:
        """Start a further node with an empty disk, given in the form of ``--nodes``, and return its id."""
        from mockcontroller.node.added_node import check_can_join, configure_node

        leader = self._leader_state
        config = configure_node(self.plan, entry, leader.config, leader.committed, leader.voter_ids, self.cluster_id)
        node_id = config.node_id
        async with self._membership_lock:
            self._lives.setdefault(node_id, NodeLife(node_id))
        async with self._turn(node_id, Action.ADD) as life:
            if node_id in self._leader_state.voter_ids and self.raft.acknowledges(node_id):
                raise ClusterStateError(
                    f"cannot add: node {node_id} is a voter that runs elsewhere, or that --absent-voters up simulates"
                )
            check_can_join(self.plan, config, self.committed)
            changed_plan = self.plan.with_node(config)
            listeners = await self._listen(changed_plan, node_id)
            # Like a node that restarts, it has no metadata until it hears from a leader.
            self.raft.dead.add(node_id)
            self.raft.replace_directory(node_id)
            self._take_node_from(changed_plan, node_id)
            if self._holds_commits:
                self.committer_of(node_id).hold()
            life.apply(Action.ADD)
            await self._launch(node_id, listeners)
        return node_id

    async def delete(self, node_id: int) -> None:
        """Remove a node that is down, together with its disks. Its registrations and its voter stay."""
        if node_id in self.real_brokers:
            raise ClusterStateError(f"cannot delete: node {node_id} is a real broker")
        from mockcontroller.node.log_directory import create_directory

        async with self._turn(node_id, Action.DELETE) as life:
            self._remove_from_plan(node_id)
            self.raft.replace_directory(node_id)
            self.raft.broker_state.directories[node_id] = create_directory(self._random)
            life.apply(Action.DELETE)
            self.changes.notify()

    def hold_commits(self) -> None:
        """Hold the commits of every node, also of one that is added later."""
        self._holds_commits = True
        for node_id in self._lives:
            self.committer_of(node_id).hold()

    def release_commits(self) -> None:
        """End all holds on commits."""
        self._holds_commits = False
        for node_id in self._lives:
            self.committer_of(node_id).release()

    @property
    def _leader_state(self) -> NodeState:
        """The state of the leader, or else of any node. The voters of a static quorum may differ between them."""
        leader = self.nodes.get(self.active_id)
        return self.state if leader is None else leader.controller.state

    def _take_node_from(self, changed_plan: Plan, node_id: int) -> None:
        """Copy one node from a plan that may lack the latest changes of other nodes."""
        config = changed_plan.get_node(node_id)
        # A voter that only this node lists does not run, unless it sends a request.
        known_ids = {*self._lives, *self.raft.remote_voter_ids}.union(*(node.voters for node in self.plan.nodes))
        self.raft.dead |= set(config.static_voters) - known_ids
        self.plan = self.plan.with_node(config, changed_plan.own_listeners.get(node_id))

    def _begin(self, plan: Plan) -> None:
        """Take the plan's initial state. With ``--absent-voters down``, the voters that do not run here are dead."""
        self.plan = plan
        self.raft = plan.quorum()
        self.raft.on_change = self.changes.notify
        if not plan.nodes[0].absent_voters_up:
            voter_ids = set().union(*(node.voters for node in plan.nodes))
            local_ids = {node.node_id for node in plan.nodes}
            self.raft.dead |= voter_ids - local_ids
        self._quorum_wait = QuorumWait(self.raft, self._running, self.changes, self._stopping)
        seed = None if plan.seed is None else f"{plan.id_seed}/cluster"
        self._random = Random(derive_seed(seed, self.raft))

    @contextlib.asynccontextmanager
    async def _turn(self, node_id: int, action: Action) -> AsyncIterator[NodeLife]:
        """Take a node's turn, for an action that its state then permits."""
        life = self._lives.get(node_id) or NodeLife(node_id)
        async with life.turn():
            self._check_not_stopping()
            life.check(action)
            yield life

    @contextlib.asynccontextmanager
    async def _turns_of_all(self) -> AsyncIterator[None]:
        """Take the turns of all nodes. Every caller takes them in the same order, so no two wait for each other."""
        async with self._membership_lock, contextlib.AsyncExitStack() as turns:
            for life in self._lives.values():
                await turns.enter_async_context(life.turn())
            yield

    async def _launch(self, node_id: int, listeners: Sequence[OpenListener]) -> None:
        """Start a node during its turn, and return once it accepts clients. It then owns the listeners."""
        if self._node_nursery is None:
            await close_listeners([listeners])
            raise ClusterStateError("the mock has stopped")
        life = self._lives[node_id]
        config = self.plan.get_node(node_id)
        self.listeners[node_id] = tuple(listener.config for listener in listeners)
        node = self._running.add(config, listeners, self.plan.security_of(config), self.raft)
        self._on_node_built()
        on_exit = partial(self._on_node_exit, node_id)
        life.launch(self._node_nursery, node, listeners, wait_for=self._quorum_wait.wait_for_work, on_exit=on_exit)
        await life.wait_until_settled()
        if not life.is_up:
            # The cluster has ended. A caller that is cancelled with it must not add an error to the cause.
            await trio.lowlevel.checkpoint()
            raise ClusterStateError("the mock has stopped")

    def _on_node_built(self) -> None:
        """Prepare a node that has been added to `nodes`, before it serves its first request."""

    def _on_node_exit(self, node_id: int) -> None:
        self._running.remove(node_id)
        self._hold_ports(node_id)

    async def _shut_down_broker(self, node_id: int) -> None:
        """Fence the broker of a node that is about to stop. As in Kafka, its controller role ends only afterwards."""
        from mockcontroller.controller.combined_nodes import fence_stopping_broker

        stopping_ids = self.raft.broker_state.stopping_ids
        stopping_ids.add(node_id)
        try:
            await self._wait_for_work(partial(fence_stopping_broker, self.raft, node_id))
        finally:
            stopping_ids.discard(node_id)
        self._check_not_stopping()

    async def _kill(self, life: NodeLife) -> None:
        self.raft.kill(life.node_id)
        life.apply(Action.KILL)
        await life.wait_until_settled()

    def _resume(self, life: NodeLife) -> None:
        self.raft.resume(life.node_id)
        life.apply(Action.RESUME)

    async def _wait_for_work(self, work: Callable[[], Awaitable[None]], leader_id: int | None = None) -> None:
        """Wait as `QuorumWait.wait_for_work` does. A cluster that has ended does no work."""
        if self._node_nursery is not None:
            await self._quorum_wait.wait_for_work(self._node_nursery, work, leader_id)

    def _hold_ports(self, node_id: int) -> None:
        if not self.plan.holds_killed_ports or node_id not in self.raft.dead:
            return
        ports = [config.listen.port for config in self.listeners[node_id]]
        # Another program may have been quicker, which must not end the cluster.
        with contextlib.suppress(ListenError):
            self._files.enter_context(hold_ports(ports))

    async def _listen(self, plan: Plan, node_id: int) -> tuple[OpenListener, ...]:
        """Open the listeners that a node has in this plan. Raises `ListenError`."""
        life = self._lives[node_id]
        still_open = life.listeners if life.is_up and not self._stopping.is_set() else ()
        return await self._ports.listen(node_id, plan.listeners_of(plan.get_node(node_id)), still_open)


def _explain_ineligibility(node: NodeState) -> str:
    """Return why a running node cannot be elected."""
    if not node.config.is_controller:
        return "has only the broker role"
    if node.node_id not in node.voter_ids:
        return "is not a voter"
    if node.raft.has_majority(node.voter_ids) and node.raft.acknowledges(node.node_id):
        return "lacks records that other voters have"
    return "has no majority of the voters"
