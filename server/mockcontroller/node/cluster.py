"""The life cycle of a quorum in one process: its nodes have their own listeners, and share one log.

Once started, every node accepts clients, and if there is a leader, all are registered. A killed node drops its
connections at once, and neither leads nor acknowledges until it restarts; the others keep running. A stopped
node hands over first, and a paused one keeps its connections but responds to nothing.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Mapping, Sequence
from random import Random
from typing import TYPE_CHECKING

import trio

from kafkaproto.common.uuids import random_uuid, uuid_to_text
from kafkaproto.protocol.addresses import Address
from mockcontroller.node.errors import ClusterStateError, RealBrokerError  # noqa: F401 - the API reference has both here
from mockcontroller.node.node import derive_seed
from mockcontroller.node.ports import ListenError, close_listeners, hold_ports, listen_for
from mockcontroller.node.running_nodes import RunningNodes
from mockcontroller.options.listener_config import ListenerConfig, loopback_of

if TYPE_CHECKING:
    from kafkaproto.sets import SchemaSet
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.faults.registry import FaultRegistry
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.node.cluster_faults import ClusterFaults
    from mockcontroller.node.node import Node
    from mockcontroller.node.notifier import Notifier
    from mockcontroller.node.plan import Plan
    from mockcontroller.node.real_brokers.brokers import RealBrokers
    from mockcontroller.node.real_brokers.leadership import BrokerLeadership
    from mockcontroller.node.real_brokers.runner import BrokerRunner
    from mockcontroller.options.listener_config import ListenerKind
    from mockcontroller.state.committer import HeldCommitter
    from mockcontroller.state.node import NodeState
    from mockcontroller.state.raft import Raft


class Cluster:
    """Starts, stops, kills and elects the nodes of one quorum. A cluster can be started once.

    ``on_request`` receives the id of the receiving node and each request, before the controller does.

    Most mocks need no faults, notifications, restarts or brokers, so those modules are imported on first use.
    """

    def __init__(self, plan: Plan, *, on_request: Callable[[int, RequestContext], None] | None = None) -> None:
        self.plan = plan
        """The plan, with the release and properties that each node last started with."""
        self._initial_plan = plan
        self._notifier: Notifier | None = None
        self.raft = self._build_initial_quorum()
        self._random = self._create_random()
        self.listeners: dict[int, tuple[ListenerConfig, ...]] = {}
        """The listeners of each node, killed ones included, with their bound ports."""
        self.client_files: Mapping[str, str] = {}
        """The paths of ``ca_file`` and ``client_properties``, if there are any."""
        self._files = contextlib.ExitStack()
        self._on_request = on_request
        self._running = RunningNodes(
            plan, on_request=on_request, on_start=self._apply_faults_to_nodes, on_end=self._hold_ports
        )
        self._faults: ClusterFaults | None = None
        self._real_brokers: RealBrokers | None = None
        self._nursery: trio.Nursery | None = None
        self._stopping = trio.Event()
        self._ended = trio.Event()
        self._restart_lock = trio.Lock()
        self._restore_initial_faults()

    @property
    def ready_facts(self) -> dict[str, object]:
        """The fields of the ready line."""
        addresses = {str(node_id): str(address) for node_id, address in self.addresses().items()}
        fields: dict[str, object] = {
            "bootstrap_controller": ",".join(addresses.values()),
            "cluster_id": self.cluster_id,
            "node_id": self.active_id,
            **self.client_files,
        }
        servers = self.list_bootstrap_servers()
        if servers:
            fields["bootstrap_server"] = ",".join(map(str, servers))
        if self._real_brokers is not None:
            fields["broker_logs"] = {str(broker.node_id): str(broker.log_file) for broker in self._real_brokers.brokers}
        if self.plan.several:
            fields["nodes"] = addresses
        return fields

    @property
    def cluster_id(self) -> str:
        """The cluster id: 22 characters of URL-safe base64, unless an option set another text."""
        return self._running.latest.cluster_id

    @property
    def state(self) -> NodeState:
        """The state of an arbitrary node. The committed image is the same on every node."""
        return self._running.latest.controller.state

    @property
    def schema_set(self) -> SchemaSet:
        """The messages of an arbitrary node's listeners, which include those of ``--overlay``."""
        return self._running.latest.handler.schema_set

    @property
    def nodes(self) -> Mapping[int, Node]:
        """The running nodes by id, in the order of their starts."""
        return self._running.by_id

    @property
    def real_brokers(self) -> Mapping[int, BrokerRunner]:
        """The brokers of ``--real-brokers`` by id, including those that are down."""
        return {} if self._real_brokers is None else self._real_brokers.runners

    @property
    def leadership(self) -> BrokerLeadership:
        """The partition leaders and coordinators of the real brokers. Raises `ClusterStateError` without any."""
        return self._require_real_brokers().leadership

    @property
    def nursery(self) -> trio.Nursery:
        """The nursery that the cluster was started in. Raises ``trio.RunFinishedError`` once the cluster has ended."""
        assert self._nursery is not None, "start the cluster first"
        if self._ended.is_set():
            raise trio.RunFinishedError("the cluster has ended")
        return self._nursery

    @property
    def active_id(self) -> int:
        """The leader's id, or -1 if there is no leader. It may be a voter that was never started."""
        return self.raft.leader_id

    def addresses(self, kind: ListenerKind = "controller") -> dict[int, Address]:
        """Return the local address of each node's first listener of a kind, killed nodes included."""
        addresses = {}
        for node_id, listeners in self.listeners.items():
            matching = [listener for listener in listeners if listener.kind == kind]
            if matching:
                addresses[node_id] = loopback_of(matching[0].listen)
        return addresses

    def list_bootstrap_servers(self, node_id: int | None = None) -> list[Address]:
        """Return the addresses of the real brokers, or else of the broker listener of that node or of all nodes."""
        if self._real_brokers is not None:
            return [Address(broker.host, broker.port) for broker in self._real_brokers.brokers]
        return [address for owner_id, address in self.addresses("broker").items() if node_id in (None, owner_id)]

    @property
    def changes(self) -> Notifier:
        """The notifier of each commit, election and triggered fault."""
        if self._notifier is None:
            from mockcontroller.node.notifier import Notifier

            self._notifier = Notifier()
        return self._notifier

    @property
    def faults(self) -> FaultRegistry:
        """The active faults of all nodes."""
        return self._get_cluster_faults().registry

    def report_request(self, node_id: int, context: RequestContext) -> None:
        """Report a request to ``on_request``."""
        if self._on_request is not None:
            self._on_request(node_id, context)

    def take_failed_faults(self) -> list[str]:
        """Describe the required faults that failed since the last call, each with the reason."""
        if self._faults is None:
            return []
        return self._faults.take_failed()

    def take_unmet_faults(self) -> list[str]:
        """Remove the required faults that never triggered, and describe them."""
        if self._faults is None:
            return []
        return self._faults.take_untriggered()

    def committer_of(self, node_id: int) -> HeldCommitter:
        """Return the committer that can hold or fail a node's commits."""
        return self._running.get_committer(node_id)

    async def start_in(self, nursery: trio.Nursery) -> None:
        """Start in a nursery, and run there until `stop`. Returns once clients can connect to every node.

        Raises `ListenError` if an address cannot be bound, or `RealBrokerError`. Nothing is left open then.
        """
        self._nursery = nursery
        node_ids = [node.node_id for node in self.plan.nodes]
        proxies = () if self.plan.real_brokers is None else self.plan.real_brokers.proxies
        try:
            open_listeners = await listen_for(node_ids, self.plan.listeners, reserved=proxies)
        except BaseException:
            self._close_files()
            raise
        for node_id, listeners in open_listeners.items():
            self.listeners[node_id] = tuple(listener.config for listener in listeners)
        await nursery.start(self._run, open_listeners)
        await self._start_real_brokers(nursery)

    def stop(self) -> None:
        """Stop every node, as `Node.stop` does. May be called more than once."""
        self._stopping.set()

    async def elect(self, node_id: int) -> None:
        """Make a node the leader in a new epoch. Returns once it is active, or once another node was elected.

        Raises `ClusterStateError` for a node that does not run, or that the voters would not elect.
        """
        if node_id in self.real_brokers:
            raise ClusterStateError(f"node {node_id} is a broker, so it can't lead")
        self._check_running(node_id)
        controller = self.nodes[node_id].controller
        if not controller.state.may_lead:
            raise ClusterStateError(f"node {node_id} {_explain_ineligibility(controller.state)}, so it can't lead")
        await controller.lead()

    async def resign(self) -> int:
        """Make the leader resign. Returns the next leader's id once it is active, or -1 without a majority."""
        leader = self.nodes.get(self.raft.leader_id)
        if self.raft.leader_id in self.raft.pauses:
            raise ClusterStateError(f"node {self.raft.leader_id} is paused, so it can't resign")
        if leader is not None:
            leader.controller.hand_over()
        return await self._wait_for_active_leader()

    async def kill(self, node_id: int) -> int:
        """End a node or a real broker at once, as a crash would. Its registration stays.

        Returns the leader's id, or -1 if this node led. Raises `ClusterStateError` if the node does not run.
        """
        if node_id in self.real_brokers:
            await self.real_brokers[node_id].kill()
        else:
            self._check_running(node_id)
            self.raft.kill(node_id)
            await self._running.cancel(node_id)
        return self.active_id

    async def shut_down(self, node_id: int) -> None:
        """End a node or a real broker gracefully. Raises `ClusterStateError` if the node does not run."""
        if node_id in self.real_brokers:
            await self.real_brokers[node_id].stop()
            return
        self._check_running(node_id)
        if node_id in self.raft.pauses:
            self.raft.resume(node_id)
        is_broker = node_id in self.raft.broker_state.endpoints
        self.raft.stop(node_id)
        await self._running.cancel(node_id)
        if is_broker:
            from mockcontroller.controller.combined_nodes import fence_stopped_broker

            await fence_stopped_broker(self.raft, node_id)

    def pause(self, node_id: int) -> None:
        """Suspend a node or a real broker. Raises `ClusterStateError` if the node does not run, or is paused."""
        if node_id in self.real_brokers:
            self.real_brokers[node_id].pause()
            return
        self._check_running(node_id)
        if node_id in self.raft.pauses:
            raise ClusterStateError(f"node {node_id} is paused")
        self.raft.pause(node_id)

    def resume(self, node_id: int) -> None:
        """Continue a node or a real broker. Raises `ClusterStateError` if the node is not paused."""
        if node_id in self.real_brokers:
            self.real_brokers[node_id].resume()
            return
        self._check_running(node_id)
        if node_id not in self.raft.pauses:
            raise ClusterStateError(f"node {node_id} is not paused")
        self.raft.resume(node_id)

    async def roll(self) -> None:
        """Restart the real brokers, one at a time. Raises `ClusterStateError` without any."""
        await self._require_real_brokers().roll()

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
        """Restart a killed node, or a real broker that is down. It registers as a new incarnation.

        It leads if it restores the majority. Raises `ClusterStateError` for a running or unknown node.
        """
        from mockcontroller.node.log_directory import change_directory
        from mockcontroller.node.release_change import change_release, parse_release

        if release is not None:
            release = parse_release(release)
        directory = self.raft.broker_state.get_directory(node_id)
        directory = change_directory(
            directory,
            is_new=new_log_directory,
            is_original=original_log_directory,
            free_bytes=free_bytes,
            random=self._random,
        )
        is_real_broker = node_id in self.real_brokers
        simulates_directory = original_log_directory or free_bytes is not None
        needs_mock_broker = simulates_directory or (new_log_directory and not is_real_broker)
        if needs_mock_broker and node_id not in self.addresses("broker"):
            raise ClusterStateError(f"node {node_id!r} is not a mock broker, so it has no simulated log directory")
        if is_real_broker or new_port or properties is not None:
            runner = self._get_real_broker(node_id)
            from mockcontroller.node.real_brokers.restart import BrokerChanges

            changes = BrokerChanges.parse(
                new_port=new_port, new_log_directory=new_log_directory, properties=properties, release=release
            )
            await runner.start(changes)
            return
        async with self._restart_lock:
            config = next((node for node in self.plan.nodes if node.node_id == node_id), None)
            if config is None:
                raise ClusterStateError(f"node {node_id!r} is not one of the cluster")
            if node_id in self._running.serving_ids:
                raise ClusterStateError(f"node {node_id} runs")
            if release is not None:
                config = change_release(config, release, self.state.committed.features)
            listeners = await self._reopen_listeners(node_id)
            self.raft.broker_state.directories[node_id] = directory
            self.plan = self.plan.replace_node(config)
            await self._running.start(config, listeners, self.raft)

    def check_resettable(self) -> None:
        """Raise `ClusterStateError` if part of the state is outside this process."""
        if self.plan.store is not None and self.plan.store.disk_log is not None:
            raise ClusterStateError("a log in a --data-dir can't be reset")
        if self.plan.real_brokers is not None:
            raise ClusterStateError("a cluster with real brokers cannot be reset; start a new one")

    async def reset(self) -> None:
        """Restore the initial state, with the same addresses and cluster id.

        Killed nodes run again, each node has its first release, and connections are closed. Raises as
        `check_resettable` does, or `ListenError` if a killed node's port is taken. The other nodes keep running then.
        """
        self.check_resettable()
        async with self._restart_lock:
            open_listeners: dict[int, tuple[OpenListener, ...]] = {}
            try:
                # Binding may fail, so it comes first. Another node may be killed meanwhile.
                while unbound_ids := self._killed_ids.difference(open_listeners):
                    node_id = min(unbound_ids)
                    open_listeners[node_id] = await self._reopen_listeners(node_id)
                open_listeners |= await self._running.cancel_all()
                self.raft.close()
                self.plan = self._initial_plan
                self.raft = self._build_initial_quorum()
                self._restore_initial_faults()
                self._random = self._create_random()
                self._running.rewind_seed()
                await self._start_nodes(open_listeners)
            except BaseException:
                unstarted_ids = open_listeners.keys() - self._running.serving_ids
                await close_listeners(open_listeners[node_id] for node_id in unstarted_ids)
                raise

    def fork(self, *, new_cluster_id: bool = False) -> Plan:
        """Return the plan of another cluster with the same nodes and committed state, at any free ports.

        The same node leads. Nodes that are down or paused here are killed there.
        """
        if self.plan.real_brokers is not None:
            raise ClusterStateError("a cluster with real brokers cannot be forked; start a new one")
        if self.raft.members.keys() <= self.raft.dead:
            raise ClusterStateError("a cluster whose nodes are all down or paused cannot be forked")
        if new_cluster_id:
            cluster_id = uuid_to_text(random_uuid(self._random))
        else:
            cluster_id = self.cluster_id
        nodes = [node._replace(cluster_id=cluster_id) for node in self.plan.nodes]
        # The first node of a plan leads.
        nodes.sort(key=lambda node: node.node_id != self.active_id)
        return self.plan._replace(
            nodes=tuple(nodes),
            listeners=tuple(map(ListenerConfig.anywhere, self.plan.listeners)),
            store=None,
            beginning=self.raft.fork(self.state.committed.clone()),
            faults=(),
            killed=(),
        )

    @property
    def _killed_ids(self) -> set[int]:
        return self.listeners.keys() - self._running.serving_ids

    def _hold_ports(self, node_id: int) -> None:
        if not self.plan.holds_killed_ports or node_id not in self.raft.dead:
            return
        ports = [config.listen.port for config in self.listeners[node_id]]
        # Another program may have been quicker, which must not end the cluster.
        with contextlib.suppress(ListenError):
            self._files.enter_context(hold_ports(ports))

    async def _reopen_listeners(self, node_id: int) -> tuple[OpenListener, ...]:
        """Bind a killed node's addresses, once its task has released them. Raises `ListenError`."""
        await self._running.wait_until_ended(node_id)
        listeners_by_node = await listen_for([node_id], self.listeners[node_id])
        return listeners_by_node[node_id]

    def _build_initial_quorum(self) -> Raft:
        """Build the plan's quorum. With ``--absent-voters down``, the voters that do not run here are dead."""
        plan = self.plan
        raft = plan.quorum()
        raft.on_change = self._notify_change
        if not plan.nodes[0].absent_voters_up:
            voter_ids = set().union(*(node.voters for node in plan.nodes))
            local_ids = {node.node_id for node in plan.nodes}
            raft.dead |= voter_ids - local_ids
        return raft

    def _create_random(self) -> Random:
        """Create the source of the ids of new log directories and of forks, for a quorum that has yet to start.

        A fork starts in a later epoch than its original did, so it does not repeat the ids that it has inherited.
        """
        seed = None if self.plan.seed is None else f"{self.plan.seed}/cluster"
        return Random(derive_seed(seed, self.raft))

    def _notify_change(self) -> None:
        if self._notifier is not None:
            self._notifier.notify()

    def _get_cluster_faults(self) -> ClusterFaults:
        if self._faults is None:
            from mockcontroller.node.cluster_faults import ClusterFaults

            self._faults = ClusterFaults(self, on_trigger=self._notify_change)
        return self._faults

    def _restore_initial_faults(self) -> None:
        if self._faults is not None or self.plan.faults:
            self._get_cluster_faults().restore_initial_faults()

    def _apply_faults_to_nodes(self) -> None:
        if self._faults is not None and self._faults.registry:
            self._faults.route_requests()

    async def _run(
        self,
        listeners: Mapping[int, Sequence[OpenListener]],
        *,
        task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
    ) -> None:
        """Run the nodes and the store until `stop`, then release everything that the cluster holds."""
        try:
            if self.plan.security.client_files is not None:
                self.client_files = self._files.enter_context(self.plan.security.client_files.written())
            # The store has the outer nursery, so that it flushes the records that nodes write while they stop.
            async with trio.open_nursery() as store_nursery:
                if self.plan.store is not None:
                    store_nursery.start_soon(self.plan.store.run, lambda: self.state.committed)
                async with trio.open_nursery() as node_nursery:
                    self._running.nursery = node_nursery
                    await self._start_nodes(listeners)
                    task_status.started()
                    await self._stopping.wait()
                    await self._stop_nodes()
                store_nursery.cancel_scope.cancel()
        finally:
            await self._stop_real_brokers()
            self._unregister_brokers_on_disk()
            self._close_files()
            await close_listeners(listeners.values())
            self._ended.set()

    async def _start_nodes(self, open_listeners: Mapping[int, Sequence[OpenListener]]) -> None:
        """Start the nodes of the plan, except those that were already killed when the quorum was forked."""
        killed_ids = frozenset(self.raft.dead)
        for node_id, configs in self.listeners.items():
            self.raft.addresses[node_id] = next(config.advertised for config in configs if config.kind == "controller")
        for node_config in self.plan.nodes:
            listeners = open_listeners[node_config.node_id]
            if node_config.node_id in killed_ids:
                for listener in listeners:
                    await listener.aclose()
                self._hold_ports(node_config.node_id)
            else:
                await self._running.start(node_config, listeners, self.raft)

        if self.plan.real_brokers is None:
            await self._create_replicated_topics()
        if self.plan.killed:
            for node_id in self.plan.killed:
                await self.kill(node_id)
            self.raft.settle()
            await self._wait_for_active_leader()

    async def _stop_nodes(self) -> None:
        """Stop the brokers first, while the controllers can still record that."""
        for node_id in list(self.raft.pauses):
            self.raft.resume(node_id)
        await self._stop_real_brokers()
        if self.raft.broker_state.endpoints:
            from mockcontroller.controller.combined_nodes import unregister_brokers

            await unregister_brokers(self.raft)
        for node in self.nodes.values():
            node.stop()

    def _unregister_brokers_on_disk(self) -> None:
        """Write to a log on disk that the mock's brokers are gone, if cancellation skipped `_stop_nodes`."""
        store = self.plan.store
        if self.raft.broker_state.endpoints and store is not None and store.disk_log is not None:
            from mockcontroller.controller.combined_nodes import unregister_brokers_now

            unregister_brokers_now(self.state)

    async def _start_real_brokers(self, nursery: trio.Nursery) -> None:
        """Start the brokers of ``--real-brokers``, if any. If that fails, stop the cluster before raising."""
        if self.plan.real_brokers is None:
            return
        from mockcontroller.node.real_brokers.brokers import RealBrokers

        self._real_brokers = RealBrokers(self, self.plan.real_brokers)
        try:
            await self._real_brokers.start(nursery)
            await self._create_replicated_topics()
        except BaseException:
            self.stop()
            with trio.CancelScope(shield=True):
                await self._ended.wait()
            raise

    def _get_real_broker(self, node_id: int) -> BrokerRunner:
        if node_id not in self.real_brokers:
            broker_ids = ", ".join(map(str, self.real_brokers)) or "none"
            raise ClusterStateError(
                f"node {node_id!r} is not one of the real brokers ({broker_ids}), which new_port and properties are for"
            )
        return self.real_brokers[node_id]

    def _require_real_brokers(self) -> RealBrokers:
        if self._real_brokers is None:
            raise ClusterStateError("the mock has no real brokers; start it with --real-brokers")
        return self._real_brokers

    async def _stop_real_brokers(self) -> None:
        if self._real_brokers is not None:
            await self._real_brokers.stop()

    async def _create_replicated_topics(self) -> None:
        """Create the topics of ``--topic`` that name their replicas. A fork has them already."""
        topics = [topic for topic in self.plan.nodes[0].configs.topics if topic.replicas is not None]
        if topics and self.plan.beginning is None:
            from mockcontroller.controller.initial_topics import create_replicated_topics

            await create_replicated_topics(self.raft, topics)

    def _check_running(self, node_id: int) -> None:
        if node_id not in self.raft.members:
            raise ClusterStateError(f"node {node_id!r} does not run here")

    async def _wait_for_active_leader(self) -> int:
        """Return the leader's id once it is active. If it is killed meanwhile, wait for its successor, if any."""
        while self.raft.committing_leader is not None:
            leader = self.nodes[self.raft.leader_id].controller
            if leader.state.is_active:
                break
            with contextlib.suppress(trio.ClosedResourceError):
                await leader.lead()
        return self.raft.leader_id

    def _close_files(self) -> None:
        # Even a quorum in memory may have snapshot files, which it wrote for remote nodes.
        self.raft.close()
        self._files.close()
        if self.plan.store is not None:
            self.plan.store.close()


def _explain_ineligibility(node: NodeState) -> str:
    """Return why a running node cannot be elected."""
    if node.node_id in node.raft.pauses:
        return "is paused"
    if node.node_id not in node.voter_ids:
        return "is not a voter"
    if node.raft.has_majority(node.voter_ids) and node.raft.acknowledges(node.node_id):
        return "lacks records that other voters have"
    return "has no majority of the voters"
