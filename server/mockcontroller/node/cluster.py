"""The life cycle of a quorum in one process: its nodes have their own listeners, and share one log.

Once started, every node accepts clients, and if there is a leader, all are registered.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto.common.uuids import random_uuid, uuid_to_text
from kafkaproto.protocol.addresses import Address
from mockcontroller.listener.server import OpenListener
from mockcontroller.node.cluster_nodes import ClusterNodes
from mockcontroller.node.errors import ClusterStateError, RealBrokerError, RealNodeError  # noqa: F401 - public here
from mockcontroller.node.node_life import Action
from mockcontroller.node.ports import close_listeners, listen_for_each

if TYPE_CHECKING:
    from kafkaproto.sets import SchemaSet
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.node.base_cluster import BaseCluster
    from mockcontroller.node.cluster_faults import MockFaults
    from mockcontroller.node.plan import Plan


def create_cluster(plan: Plan, *, on_request: Callable[[int, RequestContext], None] | None = None) -> BaseCluster:
    """Return the cluster for a plan, whose nodes are mock ones or real ones."""
    if plan.real_nodes is None:
        return Cluster(plan, on_request=on_request)
    from mockcontroller.node.real_nodes.cluster import RealCluster

    return RealCluster(plan, on_request)


class Cluster(ClusterNodes):
    """Starts, resets, forks and stops all nodes of one quorum together. A cluster can be started once.

    Most mocks need no faults, restarts or brokers, so those modules are imported on first use.
    """

    def __init__(self, plan: Plan, *, on_request: Callable[[int, RequestContext], None] | None = None) -> None:
        super().__init__(plan, on_request)
        self._restore_initial_faults()

    @property
    def ready_facts(self) -> dict[str, object]:
        fields = super().ready_facts
        if self._real_brokers is not None:
            fields["broker_logs"] = {str(broker.node_id): str(broker.log_file) for broker in self._real_brokers.brokers}
        return fields

    @property
    def schema_set(self) -> SchemaSet:
        """The messages of an arbitrary node's listeners, which include those of ``--overlay``."""
        return self._running.latest.handler.schema_set

    def list_bootstrap_servers(self, node_id: int | None = None) -> list[Address]:
        """Return the addresses of the real brokers, or else of the broker listener of that node or of all nodes."""
        if self._real_brokers is not None:
            return [Address(broker.host, broker.port) for broker in self._real_brokers.brokers]
        return super().list_bootstrap_servers(node_id)

    async def start_in(self, nursery: trio.Nursery) -> None:
        """Start in a nursery, and run there until `stop`. Returns once clients can connect to every node.

        Raises `ListenError` if an address cannot be bound, ``DirectoryError`` if the log cannot be written, or
        `RealBrokerError`. Nothing is left open then.
        """
        self._nursery = nursery
        proxies = () if self.plan.real_brokers is None else self.plan.real_brokers.proxies
        try:
            open_listeners = await listen_for_each(self.listeners, reserved=proxies)
        except BaseException:
            self._close_files()
            raise
        for node_id, listeners in open_listeners.items():
            self._ports.record(node_id, self.listeners[node_id], listeners)
        self._adopt_listeners(open_listeners)
        with contextlib.nullcontext() if self.plan.store is None else self.plan.store.guard_start():
            await nursery.start(self._run, open_listeners)
        await self._start_real_brokers(nursery)

    async def reset(self) -> None:
        """Restore the initial state, with the same addresses and cluster id.

        Exactly the first nodes run again, each with its first release and properties, and connections are closed.
        Raises as `check_resettable` does, or `ListenError` if a port is taken. The nodes keep running then.
        """
        self.check_resettable()
        async with self._turns_of_all():
            self._check_not_stopping()
            open_listeners: dict[int, tuple[OpenListener, ...]] = {}
            try:
                # Binding may fail, so it comes first.
                for node in self._initial_plan.nodes:
                    open_listeners[node.node_id] = await self._listen(self._initial_plan, node.node_id)
                await self._end_all_nodes()
                self.raft.close()
                self._begin(self._initial_plan)
                self._adopt_listeners(open_listeners)
                self._restore_initial_faults()
                self._running.rewind_seed()
                await self._start_nodes(open_listeners)
            finally:
                await close_listeners(open_listeners.values())

    async def fork(self, *, new_cluster_id: bool = False) -> Plan:
        """Return the plan of another cluster with the same nodes and committed state, at any free ports.

        Nodes that are down or paused here are killed there.
        """
        from mockcontroller.node.fork import plan_fork

        async with self._membership_lock:
            cluster_id = uuid_to_text(random_uuid(self._random)) if new_cluster_id else self.cluster_id
            return plan_fork(self, cluster_id, frozenset(self._ports.advertised))

    def _create_faults(self) -> MockFaults:
        from mockcontroller.node.cluster_faults import MockFaults

        return MockFaults(self)

    def _on_node_built(self) -> None:
        if self._faults is not None and self._faults.registry:
            self._faults.route_requests()

    async def _run(
        self,
        listeners: dict[int, tuple[OpenListener, ...]],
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
                    self._node_nursery = node_nursery
                    try:
                        async with self._turns_of_all():
                            await self._start_nodes(listeners)
                        task_status.started()
                        await self._stopping.wait()
                        async with self._turns_of_all():
                            await self._stop_nodes()
                    finally:
                        # After a cancellation, actions may still be under way in the tasks of their callers.
                        self._node_nursery = None
                        self.stop()
                store_nursery.cancel_scope.cancel()
        finally:
            await self._stop_real_brokers()
            self._unregister_brokers_on_disk()
            self._close_files()
            await close_listeners(listeners.values())
            self._ended.set()

    def _adopt_listeners(self, open_listeners: Mapping[int, Sequence[OpenListener]]) -> None:
        """Make the nodes of these listeners the only ones of the cluster. None of them may have a task."""
        self.listeners.clear()
        for node_id, listeners in open_listeners.items():
            self.listeners[node_id] = tuple(listener.config for listener in listeners)
        for node_id, life in self._lives.items():
            life.set_membership(is_member=node_id in self.listeners)

    async def _start_nodes(self, open_listeners: dict[int, tuple[OpenListener, ...]]) -> None:
        """Start the nodes of the plan, except those that were already killed when the quorum was forked.

        Each node takes its listeners out of ``open_listeners``, so the caller must close only those that remain.
        """
        if self.plan.beginning is not None:
            from mockcontroller.node.fork import move_to_listeners

            move_to_listeners(self.raft, self.plan.beginning, self.listeners)
        killed_ids = frozenset(self.raft.dead)
        for node_id, (first_listener, *_) in self.listeners.items():
            if first_listener.kind == "controller":
                self.raft.addresses[node_id] = first_listener.advertised
        for node_config in self.plan.nodes:
            listeners = open_listeners.pop(node_config.node_id)
            if node_config.node_id in killed_ids:
                await close_listeners([listeners])
                self._hold_ports(node_config.node_id)
            else:
                await self._launch(node_config.node_id, listeners)

        if self.plan.real_brokers is None:
            await self._create_replicated_topics()
        if self.plan.killed:
            for node_id in self.plan.killed:
                await self._kill(self._lives[node_id])
            self.raft.settle()
            await self._quorum_wait.wait_for_active_leader()

    async def _end_all_nodes(self) -> None:
        """Cancel the tasks of all nodes, and wait for their end even if the caller is cancelled."""
        for life in self._lives.values():
            if life.is_up:
                life.apply(Action.KILL)
        with trio.CancelScope(shield=True):
            for life in self._lives.values():
                await life.wait_until_settled()

    async def _stop_nodes(self) -> None:
        """Stop the brokers first, while the controllers can still record that."""
        for node_id in list(self.raft.pauses):
            self._resume(self._lives[node_id])
        if self.raft.is_handing_over:
            self.raft.handover.finish()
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
            await self._stop_and_wait()
            raise

    async def _stop_real_brokers(self) -> None:
        if self._real_brokers is not None:
            await self._real_brokers.stop()

    async def _create_replicated_topics(self) -> None:
        """Create the topics of ``--topic`` that name their replicas. A fork has them already."""
        topics = [topic for topic in self.plan.nodes[0].configs.topics if topic.replicas is not None]
        if topics and self.plan.beginning is None:
            from mockcontroller.controller.initial_topics import create_replicated_topics

            await self._wait_for_work(partial(create_replicated_topics, self.raft, topics))

    def _close_files(self) -> None:
        # Even a quorum in memory may have snapshot files, which it wrote for remote nodes.
        self.raft.close()
        self._files.close()
        if self.plan.store is not None:
            self.plan.store.close()
