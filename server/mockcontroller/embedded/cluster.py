"""Handles for an embedded quorum of several nodes.

The nodes share one log, so its records and registrations are the same at each node. Commits are held, or fail, for all
nodes.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Generic, TypeVar

import trio

from mockcontroller.embedded.broker_control import _AsyncBrokerControl, _SyncBrokerControl
from mockcontroller.embedded.handle import _Handle
from mockcontroller.embedded.node import (
    AsyncMockController,
    MockController,
    MockNode,
    bootstrap_server_of,
    list_records,
    list_registrations,
)
from mockcontroller.embedded.portal import call_directly
from mockcontroller.embedded.request_history import ReceivedRequests
from mockcontroller.node.cluster import create_cluster
from mockcontroller.options.table import name_keywords

if TYPE_CHECKING:
    from kafkaproto.messages import RegisterControllerRecord
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.addresses import Address
    from kafkaproto.trio_bridge import TrioBridge
    from mockcontroller.embedded.portal import Portal
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.node.plan import Plan

N = TypeVar("N", bound=MockNode)


class Nodes(_Handle, Generic[N]):
    """The common part of the cluster handles. Safe to use from any thread."""

    _node_type: type[N]

    def __init__(self, plan: Plan, in_its_run: Portal) -> None:
        self._received = {node.node_id: ReceivedRequests() for node in plan.nodes}
        self._all_received = ReceivedRequests()
        self._proxy_histories = [self._all_received]
        if not plan.several:
            # The handle of a single node is all that its user has, so it shows the proxies' requests too.
            self._proxy_histories.extend(self._received.values())
        for received in self._proxy_histories:
            received.proxied_ids = plan.proxied_ids
        super().__init__(create_cluster(plan, on_request=self._record_request), in_its_run)

    def limit_request_history(self, limit: int) -> None:
        """Keep only the newest requests in `received`. With 0, the default, all are kept."""
        for received in (self._all_received, *self._received.values()):
            received.limit = limit

    async def start_in(self, nursery: trio.Nursery) -> None:
        """Start the nodes in a nursery, and return once clients can connect."""
        await self._cluster.start_in(nursery)

    def node(self, node_id: int) -> N:
        """Return the handle of a running node. Call it only in the trio run that the mock belongs to."""
        return self._node_type(self._cluster, node_id, self._get_history(node_id), self._portal)

    @property
    def bootstrap(self) -> str:
        """The addresses of all controllers, including killed ones, for ``--bootstrap-controller``."""
        return ",".join(map(str, self.controller_addresses.values()))

    @property
    def controller_addresses(self) -> Mapping[int, Address]:
        """The ``host`` and ``port`` of each controller by id, including those that are down."""
        return self._portal(self._cluster.addresses)

    @property
    def bootstrap_server(self) -> str:
        """The addresses of the ``real_brokers``, or else of all broker listeners, for ``bootstrap.servers``.

        Raises LookupError if there are none.
        """
        return bootstrap_server_of(self._cluster.list_bootstrap_servers())

    @property
    def cluster_id(self) -> str:
        """The id of the cluster."""
        return self._cluster.cluster_id

    @property
    def nodes(self) -> Mapping[int, N]:
        """The running nodes by id. Each has its own ``bootstrap`` and ``received``."""
        return self._portal(lambda: {node_id: self.node(node_id) for node_id in self._cluster.running_ids})

    @property
    def active_id(self) -> int:
        """The leader's id, or -1 without a leader. It may be a voter that was never started."""
        return self._portal(lambda: self._cluster.active_id)

    @property
    def active(self) -> N:
        """The active controller. Raises LookupError if no running node is the leader."""
        return self.nodes[self.active_id]

    @property
    def received(self) -> ReceivedRequests:
        """The requests that any node received, as `MockController.received`. Each has its ``node_id``."""
        return self._all_received

    @property
    def registrations(self) -> Mapping[int, RegisterControllerRecord]:
        """The committed controller registrations, by id in ascending order."""
        return self._portal(lambda: list_registrations(self._cluster.committed))

    @property
    def records(self) -> list[Message]:
        """Every committed record of the metadata log, in order."""
        return self._portal(lambda: list_records(self._cluster, self._cluster.committed))

    def clear(self) -> None:
        """Forget the requests that any node received."""
        for received in (self._all_received, *self._received.values()):
            received.reset(self._cluster.high_watermark)

    def hold_commits(self) -> None:
        """Stop committing, whichever node leads. Writes then wait, and so do their responses."""
        self._portal(self._cluster.hold_commits)

    def release_commits(self) -> None:
        """Commit the waiting writes, and stop holding later ones."""
        self._portal(self._cluster.release_commits)

    def fail_commits(self) -> None:
        """Fail the leader's next commit, like `MockController.fail_commits`. Raises LookupError without a leader."""
        self.active.fail_commits()

    def _get_history(self, node_id: int) -> ReceivedRequests:
        """Return the requests of a node, which may have been added just now."""
        if node_id not in self._received:
            self._received[node_id] = ReceivedRequests()
            self._received[node_id].limit = self._all_received.limit
        return self._received[node_id]

    def _prepare_reset(self) -> None:
        self._cluster.check_resettable()
        self.clear()
        self.release_commits()

    async def _reset_nodes(self) -> None:
        await self._cluster.reset()
        # The new log is shorter, so the offset from before the reset would hide its next records from ``wait_for``.
        for received in (self._all_received, *self._received.values()):
            received.records_since = self._cluster.high_watermark

    def _record_request(self, node_id: int, context: RequestContext) -> None:
        if self.real_nodes:
            for received in (self._get_history(node_id), self._all_received):
                received.record_proxied(context, node_id)
        elif context.client.proxied:
            for received in self._proxy_histories:
                received.record_proxied(context, node_id)
        else:
            for received in (self._get_history(node_id), self._all_received):
                received.record(context, self.cluster.nodes[node_id].controller.state)
        self._cluster.changes.notify()


class AsyncMockCluster(Nodes[AsyncMockController], _AsyncBrokerControl):
    """A cluster in the trio run that uses it."""

    _node_type = AsyncMockController

    def __init__(self, plan: Plan) -> None:
        super().__init__(plan, call_directly)

    async def elect(self, node_id: int) -> None:
        """Make that node the leader of a new epoch. Uncommitted writes get NOT_CONTROLLER.

        While commits are held, this returns with a leader that becomes active only at their release.
        Raises ValueError if the node cannot lead, for example without a majority.
        """
        await self._cluster.elect(node_id)

    async def resign(self) -> int:
        """Let the active node resign, so that the next voter leads.

        Returns the new leader's id once it is active, or -1 at once without a majority. A real node cannot resign, so
        it is stopped and started again.
        """
        return await self._cluster.resign()

    async def add(self, node: str) -> AsyncMockController:
        """Start a further node with an empty disk, given as in ``nodes``: ``add("4=4.4/roles=controller")``.

        It has the cluster's other options, and the address that its id has had before, if any. A controller starts as
        an observer. Returns its handle once it has registered, or at once if the quorum cannot commit. Raises
        ValueError if the id is taken, or if the node could not start on Kafka.
        """
        with name_keywords():
            return self.node(await self._cluster.add(node))

    async def delete(self, node_id: int) -> None:
        """Delete a node that is down, together with its disk. Its registration and its voter stay, as in Kafka.

        Raises ValueError if the node is not down, or is the last controller.
        """
        await self._cluster.delete(node_id)

    async def reset(self) -> None:
        """Restore the cluster's initial state, with the same addresses and cluster id.

        This closes connections, runs exactly the first nodes again, and clears `received`. Raises ValueError with a
        ``data_dir`` or ``real_brokers``. Raises OSError if a killed node's port is taken: the other nodes keep running
        then, but `received` is cleared and held commits are released.
        """
        self._prepare_reset()
        await self._reset_nodes()

    async def fork(self, nursery: trio.Nursery, *, new_cluster_id: bool = False) -> AsyncMockCluster:
        """Start another cluster with the same nodes and the same committed state, in that nursery.

        The copy has the same leaders, epochs and log, apart from the addresses of its nodes. Nodes that are down or
        paused are down there. The two are independent. They have the same cluster id unless ``new_cluster_id`` is
        set.
        """
        forked = AsyncMockCluster(await self._cluster.fork(new_cluster_id=new_cluster_id))
        await forked.start_in(nursery)
        return forked


class MockCluster(Nodes[MockController], _SyncBrokerControl):
    """A cluster in a thread of its own. Its methods may be called from any other thread."""

    _node_type = MockController

    def __init__(self, plan: Plan, bridge: TrioBridge) -> None:
        super().__init__(plan, bridge.call)
        self._bridge = bridge

    def elect(self, node_id: int) -> None:
        """Make that node the leader. See `AsyncMockCluster.elect`."""
        self._run_task(lambda: self._cluster.elect(node_id))

    def resign(self) -> int:
        """Let the leader resign, and return its successor's id. See `AsyncMockCluster.resign`."""
        return self._run_task(self._cluster.resign)

    def add(self, node: str) -> MockController:
        """Start a further node, and return its handle. See `AsyncMockCluster.add`."""

        async def add() -> MockController:
            with name_keywords():
                return self.node(await self._cluster.add(node))

        return self._run_task(add)

    def delete(self, node_id: int) -> None:
        """Delete a node that is down. See `AsyncMockCluster.delete`."""
        self._run_task(lambda: self._cluster.delete(node_id))

    def reset(self) -> None:
        """Restore the initial state. See `AsyncMockCluster.reset`."""
        self._prepare_reset()
        self._run_task(self._reset_nodes)

    def fork(self, *, new_cluster_id: bool = False) -> MockCluster:
        """Start an independent copy, which stops with this cluster. See `AsyncMockCluster.fork`."""

        async def fork() -> MockCluster:
            plan = await self._cluster.fork(new_cluster_id=new_cluster_id)
            forked = MockCluster(plan, self._bridge)
            await forked.start_in(self._bridge.nursery)
            return forked

        return self._run_task(fork)
