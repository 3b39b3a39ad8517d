"""One or several nodes of one quorum, in one process. Each has listeners of its own, and all share one log.

Once started, every node accepts clients, and if there is a leader, all are registered. A killed node drops its
connections at once, and neither leads nor acknowledges until it restarts; the others keep running.
"""

from __future__ import annotations

import contextlib
import logging
import os
import random
import socket
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

import trio

from kafkaproto.protocol.addresses import PORT_MAX, Address
from kafkaproto.uuids import random_uuid, uuid_from_text, uuid_to_text
from mockcontroller.listener.server import OpenListener, open_listeners
from mockcontroller.node.node import Node, endpoint_of
from mockcontroller.options.listener_config import ListenerConfig, loopback_of

if TYPE_CHECKING:
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.faults.fault import Fault
    from mockcontroller.faults.registry import FaultRegistry
    from mockcontroller.node.notifier import Notifier
    from mockcontroller.node.plan import Plan
    from mockcontroller.node.real_brokers import RealBrokers
    from mockcontroller.options.listener_config import ListenerKind
    from mockcontroller.options.node import NodeConfig
    from mockcontroller.state.committer import Committer, HeldCommitter
    from mockcontroller.state.node import NodeState
    from mockcontroller.state.raft import Raft


logger = logging.getLogger("mockcontroller.faults")

_PORTS_TRIED = 1000


class ListenError(OSError):
    """An address cannot be bound."""

    def __init__(self, address: Address, error: OSError) -> None:
        super().__init__(f"can't listen on {address}: {_reason(error)}")


class RealBrokerError(RuntimeError):
    """The brokers of ``--real-brokers`` did not start."""

    def __str__(self) -> str:
        return f"cannot start real brokers: {super().__str__()}"


class ClusterStateError(ValueError):
    """The operation is impossible in the cluster's current state."""


class _Running(NamedTuple):
    node: Node
    listeners: Sequence[OpenListener]
    scope: trio.CancelScope
    ended: trio.Event

    async def end(self) -> None:
        self.scope.cancel()
        await self.ended.wait()


class Cluster:
    """`start_in` may be called once."""

    def __init__(self, plan: Plan, *, on_request: Callable[[int, RequestContext], None] | None = None) -> None:
        """``on_request`` gets each request before the controller does, with the id of the receiving node."""
        self.plan = plan
        self._changes: Notifier | None = None
        self.raft = self._first_quorum()
        self.listeners: dict[int, tuple[ListenerConfig, ...]] = {}
        """The listeners of each node, also of one that was killed, with the ports that they have."""
        self.client_files: Mapping[str, str] = {}
        """The paths of ``ca_file`` and ``client_properties``, if there are any."""
        self._files = contextlib.ExitStack()
        self._committers: dict[int, HeldCommitter] = {}
        self._on_request = on_request
        self._faults: FaultRegistry | None = None
        self._running: dict[int, _Running] = {}
        self._real_brokers: RealBrokers | None = None
        self._ended = trio.Event()
        self._starts = 0
        self._latest: Node | None = None
        self._nursery: trio.Nursery | None = None
        self._stopping = trio.Event()
        self._set_first_faults()
        self._changing = trio.Lock()

    def _first_quorum(self) -> Raft:
        plan = self.plan
        raft = plan.quorum()
        raft.on_change = self._changed
        if not plan.nodes[0].absent_voters_up:
            named = {voter_id for node in plan.nodes for voter_id in node.voters}
            raft.dead |= named - {node.node_id for node in plan.nodes}
        return raft

    @property
    def ready_facts(self) -> dict[str, object]:
        """The fields of the ready line."""
        nodes = {str(node_id): str(address) for node_id, address in self.addresses().items()}
        found: dict[str, object] = {
            "bootstrap_controller": ",".join(nodes.values()),
            "cluster_id": self.cluster_id,
            "node_id": self.active_id,
            **self.client_files,
        }
        servers = self.list_bootstrap_servers()
        if servers:
            found["bootstrap_server"] = ",".join(map(str, servers))
        if self._real_brokers is not None:
            found["broker_logs"] = {str(broker.node_id): str(broker.log_file) for broker in self._real_brokers.brokers}
        return {**found, "nodes": nodes} if self.plan.several else found

    @property
    def cluster_id(self) -> str:
        """22 characters of URL-safe base64, unless an option gave another text."""
        return self._any_node.cluster_id

    @property
    def state(self) -> NodeState:
        """The state of one node. Its committed image is the same on every node."""
        return self._any_node.controller.state

    @property
    def nodes(self) -> Mapping[int, Node]:
        """The nodes that run, by id, in the order of their starts."""
        return {node_id: running.node for node_id, running in self._running.items()}

    @property
    def active_id(self) -> int:
        """The id of the node that leads, -1 where none does; it may be a voter that was never started."""
        return self.raft.leader_id

    def addresses(self, kind: ListenerKind = "controller") -> dict[int, Address]:
        """Where clients on this machine reach each node, also one that was killed, by its first listener of a kind."""
        found = {
            node_id: next((listener for listener in listeners if listener.kind == kind), None)
            for node_id, listeners in self.listeners.items()
        }
        return {node_id: loopback_of(listener.listen) for node_id, listener in found.items() if listener is not None}

    def list_bootstrap_servers(self, node_id: int | None = None) -> list[Address]:
        """The addresses of the real brokers, or else of the broker listener of that node or of all nodes."""
        if self._real_brokers is not None:
            return [Address(broker.host, broker.port) for broker in self._real_brokers.brokers]
        return [address for owner, address in self.addresses("broker").items() if node_id in (None, owner)]

    @property
    def changes(self) -> Notifier:
        """Notifies of each commit, election and triggered fault."""
        if self._changes is None:
            from mockcontroller.node.notifier import Notifier

            self._changes = Notifier()
        return self._changes

    def _changed(self) -> None:
        if self._changes is not None:
            self._changes.happened()

    @property
    def faults(self) -> FaultRegistry:
        """The active faults of all nodes."""
        if self._faults is None:
            # Imported only here, because most mocks have none.
            from mockcontroller.faults.registry import FaultRegistry

            broker_ids = () if self.plan.real_brokers is None else self.plan.real_brokers.node_ids
            self._faults = FaultRegistry(
                [*(node.node_id for node in self.plan.nodes), *broker_ids],
                changed=self._route,
                hit=self._changed,
                prepare=self._prepare_fault,
            )
        return self._faults

    def _prepare_fault(self, fault: Fault) -> None:
        self.plan.check_fault(fault.words)
        fault.warning = self.plan.describe_fault_reach().find_warning(fault.words)
        if fault.warning is not None:
            logger.warning("the fault %s may not reach its requests: %s", fault, fault.warning)
        fault.find_topic = lambda topic_id: self.state.committed.topics.get(uuid_from_text(topic_id))
        if fault["lag"] and self.raft.members:
            fault.image = self.state.committed.clone()

    def note_request(self, node_id: int, context: RequestContext) -> None:
        """Report a request to ``on_request``."""
        if self._on_request is not None:
            self._on_request(node_id, context)

    def take_failed_faults(self) -> list[str]:
        """The required faults that failed since the last call, as text with the reason."""
        return [] if self._faults is None else [f"{fault} ({fault.failure})" for fault in self._faults.take_failed()]

    def take_unmet_faults(self) -> list[str]:
        """Remove the required faults that never triggered, and return them as text with their warnings."""
        unmet = [] if self._faults is None else self._faults.take_unmet()
        return [str(fault) if fault.warning is None else f"{fault} ({fault.warning})" for fault in unmet]

    def committer_of(self, node_id: int) -> HeldCommitter:
        """The committer that can hold or fail that node's commits.

        It is created lazily, since commits are cheaper without one.
        """
        if node_id not in self._committers:
            from mockcontroller.state.committer import HeldCommitter

            made = self._committers[node_id] = HeldCommitter(holding=False)
            if node_id in self._running:
                self._running[node_id].node.controller.commit_by(self._on_the_disk(made) or made)
        return self._committers[node_id]

    async def start_in(self, nursery: trio.Nursery) -> None:
        """Start in a nursery, and run there until `stop`. Returns once clients can connect to every node.

        Raises ``ListenError`` if an address can't be listened on, or ``RealBrokerError``. Nothing is left open then.
        """
        try:
            opened = await listen_for([node.node_id for node in self.plan.nodes], self.plan.listeners)
        except BaseException:
            self._close_files()
            raise
        self.listeners = {node_id: tuple(opened.config for opened in several) for node_id, several in opened.items()}
        await nursery.start(self._run, opened)
        if self.plan.real_brokers is not None:
            from mockcontroller.node.real_brokers import RealBrokers

            self._real_brokers = RealBrokers(self, self.plan.real_brokers)
            try:
                await self._real_brokers.start(nursery)
                await self._create_replicated_topics()
            except BaseException:
                self.stop()
                with trio.CancelScope(shield=True):
                    await self._ended.wait()
                raise

    async def _run(
        self,
        listeners: Mapping[int, Sequence[OpenListener]],
        *,
        task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
    ) -> None:
        try:
            if self.plan.security.client_files is not None:
                self.client_files = self._files.enter_context(self.plan.security.client_files.written())
            async with trio.open_nursery() as beside:
                if self.plan.store is not None:
                    beside.start_soon(self.plan.store.run, lambda: self.state.committed)
                async with trio.open_nursery() as nursery:
                    self._nursery = nursery
                    await self._start_nodes(listeners)
                    task_status.started()
                    await self._stopping.wait()
                    await self._stop_real_brokers()
                    if self.raft.brokers:
                        from mockcontroller.controller.combined_nodes import unregister_brokers

                        await unregister_brokers(self.raft)
                    for node in self.nodes.values():
                        node.stop()
                beside.cancel_scope.cancel()
        finally:
            await self._stop_real_brokers()
            if self.raft.brokers and self.plan.store is not None and self.plan.store.disk_log is not None:
                from mockcontroller.controller.combined_nodes import unregister_brokers_now

                unregister_brokers_now(self._any_node.controller.state)
            self._close_files()
            with trio.CancelScope(shield=True):
                for opened in [listener for several in listeners.values() for listener in several]:
                    await opened.aclose()
            self._ended.set()

    async def _stop_real_brokers(self) -> None:
        if self._real_brokers is not None:
            await self._real_brokers.stop()

    async def _start_nodes(self, listeners: Mapping[int, Sequence[OpenListener]]) -> None:
        """Start all but those that were killed where the quorum was forked."""
        killed = frozenset(self.raft.dead)
        for node_id, several in self.listeners.items():
            self.raft.addresses[node_id] = next(opened.advertised for opened in several if opened.kind == "controller")
        for config in self.plan.nodes:
            if config.node_id in killed:
                for listener in listeners[config.node_id]:
                    await listener.aclose()
            else:
                await self._start_node(config, listeners[config.node_id])
        if self.plan.real_brokers is None:
            await self._create_replicated_topics()
        for node_id in self.plan.killed:
            await self.kill(node_id)
            self.raft.last_fetch_ms.pop(node_id, None)

    async def _create_replicated_topics(self) -> None:
        """Create the topics of ``--topic`` that name their replicas. A fork has them already."""
        topics = [topic for topic in self.plan.nodes[0].configs.topics if topic.replicas is not None]
        if topics and self.plan.beginning is None:
            from mockcontroller.controller.initial_topics import create_replicated_topics

            await create_replicated_topics(self.raft, topics)

    def stop(self) -> None:
        """Stop every node, as `Node.stop` does. May be called more than once."""
        self._stopping.set()

    async def elect(self, node_id: int) -> None:
        """Let that node lead in a new epoch. Returns once it is active, or once another one was elected.

        ``ValueError`` for a node that doesn't run, is not a voter, or has no majority.
        """
        controller = self._find(node_id).node.controller
        if not controller.state.may_lead:
            why = "has no majority of the voters" if node_id in controller.state.voter_ids else "is not a voter"
            raise ClusterStateError(f"node {node_id} {why}, so it can't lead")
        await controller.lead()

    async def resign(self) -> int:
        """Make the leader resign. Returns the next leader's id once it is active, or -1 without a majority."""
        leader = self.nodes.get(self.raft.leader_id)
        if leader is not None:
            leader.controller.hand_over()
        return await self._settle()

    async def kill(self, node_id: int) -> int:
        """End a node at once, as a crash would. Its registration stays.

        Returns the leader's id, or -1 if this node led. Raises ``ValueError`` if the node does not run.
        """
        running = self._find(node_id)
        self.raft.kill(node_id)
        await running.end()
        return self.active_id

    async def start(self, node_id: int) -> None:
        """Restart a killed node at its address. It registers as a new incarnation.

        It leads if it restores the majority. Raises ``ValueError`` for a running or unknown node.
        """
        async with self._changing:
            config = next((node for node in self.plan.nodes if node.node_id == node_id), None)
            if config is None or node_id in self._running:
                raise ClusterStateError(f"node {node_id} {'runs' if config else 'is not one of the cluster'}")
            opened = await listen_for([node_id], self.listeners[node_id])
            await self._start_node(config, opened[node_id])

    def check_resettable(self) -> None:
        """Raise `ClusterStateError` if part of the state is outside this process."""
        if self.plan.store is not None and self.plan.store.disk_log is not None:
            raise ClusterStateError("a log in a --data-dir can't be reset")
        if self.plan.real_brokers is not None:
            raise ClusterStateError("a cluster with real brokers cannot be reset; start a new one")

    async def reset(self) -> None:
        """Restore the initial state, with the same addresses and cluster id.

        Nodes that were killed are there again. Connections are closed. Raises as `check_resettable` does.
        """
        self.check_resettable()
        async with self._changing:
            # The sockets stay open, so that no other program gets the port, and no client is refused.
            opened = {
                node_id: tuple(map(OpenListener.again, running.listeners)) for node_id, running in self._running.items()
            }
            for running in list(self._running.values()):
                await running.end()
            self.raft.close()
            self.raft = self._first_quorum()
            self._set_first_faults()
            if self.plan.seed is not None:
                self._starts = 0
            for node_id in self.listeners.keys() - opened.keys():
                opened |= await listen_for([node_id], self.listeners[node_id])
            await self._start_nodes(opened)

    def fork(self, *, new_cluster_id: bool = False) -> Plan:
        """The plan of another cluster with the same nodes and the same committed state, at any free ports.

        The same node leads, and those that were killed are killed there too.
        """
        if self.plan.real_brokers is not None:
            raise ClusterStateError("a cluster with real brokers cannot be forked; start a new one")
        cluster_id = uuid_to_text(random_uuid(random.Random())) if new_cluster_id else self.cluster_id
        nodes = [node._replace(cluster_id=cluster_id) for node in self.plan.nodes]
        return self.plan._replace(
            # The first one leads.
            nodes=tuple(sorted(nodes, key=lambda member: member.node_id != self.active_id)),
            listeners=tuple(map(ListenerConfig.anywhere, self.plan.listeners)),
            store=None,
            beginning=self.raft.fork(self.state.committed.clone()),
            faults=(),
            killed=(),
        )

    # -- inside

    def _set_first_faults(self) -> None:
        if self._faults is not None:
            self._faults.clear()
        if self.plan.faults:
            from mockcontroller.faults.fault import Fault

            for words in self.plan.faults:
                self.faults.add(Fault(words))

    def _route(self) -> None:
        """Route requests through the injector while there are faults."""
        for node in self.nodes.values():
            if self._faults:
                from mockcontroller.faults.injector import FaultInjector

                injector = FaultInjector(
                    node.handler, self._faults, self, envelope_reader=node.controller, proxied_ids=self.plan.proxied_ids
                )
                node.server.answer_by(injector.answer)
            else:
                node.server.answer_by(node.handler.answer)

    def _on_the_disk(self, committer: Committer | None) -> Committer | None:
        """The same, and where there is a log on a disk, only once the records are there."""
        return committer if self.plan.store is None else self.plan.store.committer(committer)

    def _find(self, node_id: int) -> _Running:
        if node_id not in self.raft.members:
            raise ClusterStateError(f"node {node_id} does not run here")
        return self._running[node_id]

    async def _settle(self) -> int:
        """The leader's id once it is active. It may be killed meanwhile."""
        while self.raft.leader is not None:
            leader = self.nodes[self.raft.leader_id].controller
            if leader.state.is_active:
                break
            with contextlib.suppress(trio.ClosedResourceError):
                await leader.lead()
        return self.raft.leader_id

    async def _start_node(self, config: NodeConfig, listeners: Sequence[OpenListener]) -> None:
        assert self._nursery is not None, "start the cluster first"
        node_id, on_request = config.node_id, self._on_request
        if config.cluster_id is None and self._starts:
            config = config._replace(cluster_id=self.cluster_id)
        self._starts += 1
        endpoints = tuple(endpoint_of(listener.config) for listener in listeners if listener.config.kind == "broker")
        if endpoints:
            self.raft.brokers[node_id] = endpoints
            self.raft.racks[node_id] = config.values["broker_rack"]
            self.raft.broker_releases[node_id] = config.facts
        node = Node(
            config,
            limits=self.plan.limits,
            # Each start has random values of its own, and they are the same in each run with this seed.
            seed=None if self.plan.seed is None else f"{self.plan.seed}/{self._starts}",
            committer=self._on_the_disk(self._committers.get(node_id)),
            on_request=None if on_request is None else lambda context: on_request(node_id, context),
            raft=self.raft,
            security=self.plan.security,
        )
        self._latest = node
        await self._nursery.start(self._run_node, node, listeners)

    async def _run_node(
        self,
        node: Node,
        listeners: Sequence[OpenListener],
        *,
        task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
    ) -> None:
        node_id = node.config.node_id
        running = _Running(node, listeners, trio.CancelScope(), trio.Event())
        self._running[node_id] = running
        if self._faults:
            self._route()
        try:
            with running.scope:
                await node.run(listeners, task_status=task_status)
        finally:
            del self._running[node_id]
            running.ended.set()

    @property
    def _any_node(self) -> Node:
        """The node that was started last, even if it has ended. What is committed is the same on every node."""
        assert self._latest is not None, "start the cluster first"
        return self._latest

    def _close_files(self) -> None:
        # A quorum in memory may have one too, which it has sent to other nodes.
        self.raft.close()
        self._files.close()
        if self.plan.store is not None:
            self.plan.store.close()


async def listen_for(node_ids: Sequence[int], configs: Iterable[ListenerConfig]) -> dict[int, tuple[OpenListener, ...]]:
    """Open every listener for each node. The configs of the result have the ports that were found.

    The first node gets the addresses of the configs, and each other one the next free ports. Where a port is 0, each
    node gets any free one. Raises ``ListenError`` if that isn't possible. Nothing is left open then.
    """
    found: dict[int, tuple[OpenListener, ...]] = dict.fromkeys(node_ids, ())
    try:
        for config in configs:
            port = config.listen.port
            for node_id in node_ids:
                last = port + _PORTS_TRIED if node_id != node_ids[0] and port else port
                opened = await _open_between(config, port, min(last, PORT_MAX))
                found[node_id] += (opened,)
                port = opened.config.listen.port + 1 if config.listen.port else 0
    except BaseException:
        with trio.CancelScope(shield=True):
            for unused in [opened for several in found.values() for opened in several]:
                await unused.aclose()
        raise
    return found


async def _open_between(config: ListenerConfig, port: int, last: int) -> OpenListener:
    while True:
        try:
            sockets, port = await open_listeners(config.listen._replace(port=port))
            return OpenListener(config._replace(listen=config.listen._replace(port=port)), sockets)
        except OSError as error:
            if port >= last:
                raise ListenError(config.listen, error) from error
            port += 1


def _reason(error: OSError) -> str:
    # Trio raises a general error. Its cause is the error of the one address, or a group with those of all.
    cause = error.__cause__
    if isinstance(cause, ExceptionGroup):
        error = next((exception for exception in cause.exceptions if isinstance(exception, OSError)), error)
    elif isinstance(cause, OSError):
        error = cause
    return (
        os.strerror(error.errno)
        if error.errno and not isinstance(error, socket.gaierror)
        else error.strerror or str(error)
    )
