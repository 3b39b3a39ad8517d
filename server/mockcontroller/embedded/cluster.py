"""Handles for an embedded quorum of several nodes.

The nodes share one log, so its records and registrations are the same at each node. Commits are held, or fail, for all
nodes.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import Future
from typing import TYPE_CHECKING, Generic, TypeVar

import trio

from mockcontroller.embedded.handle import _AsyncHandle, _Handle, _SyncHandle
from mockcontroller.embedded.node import AsyncMockController, MockController, MockNode, bootstrap_server_of
from mockcontroller.embedded.portal import call_directly, open_portal
from mockcontroller.embedded.request_history import ReceivedRequests
from mockcontroller.node.cluster import Cluster
from mockcontroller.state.committer import HeldCommitter

if TYPE_CHECKING:
    from kafkaproto.messages import RegisterControllerRecord
    from kafkaproto.messages.base import Message
    from mockcontroller.embedded.portal import Portal
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.node.plan import Plan

N = TypeVar("N", bound=MockNode)
T = TypeVar("T")


class Nodes(_Handle, Generic[N]):
    """The common part of the cluster handles. Safe to use from any thread."""

    _node_type: type[N]

    def __init__(self, plan: Plan, in_its_run: Portal) -> None:
        self._received = {node.node_id: ReceivedRequests() for node in plan.nodes}
        self._all_received = ReceivedRequests()
        # The handle of a single node is all that its user has, so it shows the proxies' requests too.
        self._histories_of_proxies = [self._all_received, *(() if plan.several else self._received.values())]
        for received in self._histories_of_proxies:
            received.proxied_ids = plan.proxied_ids
        super().__init__(Cluster(plan, on_request=self._note), in_its_run)

    def limit_request_history(self, limit: int) -> None:
        """Keep only the newest requests in `received`. With 0, the default, all are kept."""
        for received in (self._all_received, *self._received.values()):
            received.limit = limit

    async def start_in(self, nursery: trio.Nursery) -> None:
        """See `Cluster.start_in`."""
        await self._cluster.start_in(nursery)

    def node(self, node_id: int) -> N:
        """A node that runs. May be called only in the trio run that the mock belongs to."""
        return self._node_type(self._cluster, node_id, self._received[node_id], self._in_its_run)

    @property
    def bootstrap(self) -> str:
        """For ``--bootstrap-controller``: the addresses of all nodes, also of those that were killed."""
        return ",".join(str(address) for address in self._cluster.addresses().values())

    @property
    def bootstrap_server(self) -> str:
        """For ``--bootstrap-server`` and ``bootstrap.servers``: the ``real_brokers``, or else all broker listeners.

        Raises LookupError if there are none.
        """
        return bootstrap_server_of(self._cluster.list_bootstrap_servers())

    @property
    def cluster_id(self) -> str:
        """See `MockController.cluster_id`."""
        return self._cluster.cluster_id

    @property
    def nodes(self) -> Mapping[int, N]:
        """The nodes that run, by id: each with its own ``bootstrap`` and ``received``."""
        return self._in_its_run(lambda: {node_id: self.node(node_id) for node_id in self._cluster.nodes})

    @property
    def active_id(self) -> int:
        """The id of the node that leads, -1 as long as none does.  It may be a voter that was never started."""
        return self._in_its_run(lambda: self._cluster.active_id)

    @property
    def active(self) -> N:
        """The node that leads. Raises LookupError if no node that runs does."""
        return self.nodes[self.active_id]

    @property
    def received(self) -> ReceivedRequests:
        """The requests that any node received, as `MockController.received`. Each has its ``node_id``."""
        return self._all_received

    @property
    def registrations(self) -> Mapping[int, RegisterControllerRecord]:
        """See `MockController.registrations`."""
        return next(iter(self.nodes.values())).registrations

    @property
    def records(self) -> list[Message]:
        """See `MockController.records`."""
        return next(iter(self.nodes.values())).records

    def clear(self) -> None:
        """Forget the requests that any node received."""
        for received in (self._all_received, *self._received.values()):
            received.forget(self._cluster.raft.high_watermark)

    def hold_commits(self) -> None:
        """Do what `MockController.hold_commits` does, whichever node leads."""
        self._for_committers(HeldCommitter.hold)

    def release_commits(self) -> None:
        """Do what `MockController.release_commits` does."""
        self._for_committers(HeldCommitter.release)

    def fail_commits(self) -> None:
        """As `MockController.fail_commits`, at the node that leads; LookupError where none that runs does."""
        self.active.fail_commits()

    def _for_committers(self, function: Callable[[HeldCommitter], None]) -> None:
        def for_each() -> None:
            for node in self._cluster.plan.nodes:
                function(self._cluster.committer_of(node.node_id))

        self._in_its_run(for_each)

    def _forget(self) -> None:
        self._cluster.check_resettable()
        self.clear()
        self.release_commits()

    def _note(self, node_id: int, context: RequestContext) -> None:
        if context.client.proxied:
            for received in self._histories_of_proxies:
                received.note_proxied(context, node_id)
        else:
            for received in (self._received[node_id], self._all_received):
                received.note(context, self._cluster.nodes[node_id].controller.state)
        self._cluster.changes.happened()


class AsyncMockCluster(Nodes[AsyncMockController], _AsyncHandle):
    """A cluster in the trio run that uses it."""

    _node_type = AsyncMockController

    def __init__(self, plan: Plan) -> None:
        super().__init__(plan, call_directly)

    async def elect(self, node_id: int) -> None:
        """Make that node the leader of a new epoch; uncommitted writes get NOT_CONTROLLER. Raises ValueError if it
        cannot lead, for example without a majority.
        """
        await self._cluster.elect(node_id)

    async def resign(self) -> int:
        """Let the active node resign, so that the next voter leads.

        Returns the new leader's id once it is active, or -1 at once without a majority.
        """
        return await self._cluster.resign()

    async def kill(self, node_id: int) -> int:
        """Crash a node. It stays registered and a voter, but neither leads nor acknowledges until `start`.

        Returns the leader's id, or -1 if this node was the leader. The others still report it as the leader for
        ``controller_quorum_fetch_timeout_ms``, then elect another one.
        """
        return await self._cluster.kill(node_id)

    async def start(self, node_id: int) -> None:
        """Restart a killed node at its address. It registers again, and leads if it restores the majority."""
        await self._cluster.start(node_id)

    async def reset(self) -> None:
        """Restore the cluster's initial state, with the same addresses and cluster id.

        This closes connections, restarts killed nodes and clears `received`. Raises ValueError with a ``data_dir``
        or ``real_brokers``.
        """
        self._forget()
        await self._cluster.reset()

    async def fork(self, nursery: trio.Nursery, *, new_cluster_id: bool = False) -> AsyncMockCluster:
        """Start another cluster with the same nodes and the same committed state, in that nursery.

        The two are independent. The copy has the same cluster id unless ``new_cluster_id`` is set.
        """
        made = AsyncMockCluster(self._cluster.fork(new_cluster_id=new_cluster_id))
        await made.start_in(nursery)
        return made


class MockCluster(Nodes[MockController], _SyncHandle):
    """A cluster in a thread of its own.  Its methods may be called from any other thread."""

    _node_type = MockController

    def __init__(self, plan: Plan, token: trio.lowlevel.TrioToken, nursery: trio.Nursery) -> None:
        super().__init__(plan, open_portal(token))
        self._token = token
        self._nursery = nursery

    def elect(self, node_id: int) -> None:
        """See `AsyncMockCluster.elect`."""
        self._do(lambda: self._cluster.elect(node_id))

    def resign(self) -> int:
        """See `AsyncMockCluster.resign`."""
        return self._do(self._cluster.resign)

    def kill(self, node_id: int) -> int:
        """See `AsyncMockCluster.kill`."""
        return self._do(lambda: self._cluster.kill(node_id))

    def start(self, node_id: int) -> None:
        """See `AsyncMockCluster.start`."""
        self._do(lambda: self._cluster.start(node_id))

    def reset(self) -> None:
        """See `AsyncMockCluster.reset`."""
        self._forget()
        self._do(self._cluster.reset)

    def fork(self, *, new_cluster_id: bool = False) -> MockCluster:
        """See `AsyncMockCluster.fork`. The other cluster ends with this one."""

        async def fork() -> MockCluster:
            made = MockCluster(self._cluster.fork(new_cluster_id=new_cluster_id), self._token, self._nursery)
            await made.start_in(self._nursery)
            return made

        return self._do(fork)

    def _do(self, function: Callable[[], Awaitable[T]]) -> T:
        result: Future[T] = Future()

        async def run() -> None:
            try:
                result.set_result(await function())
            except trio.Cancelled:
                result.set_exception(trio.RunFinishedError("the cluster has ended"))
                raise
            except Exception as error:
                result.set_exception(error)

        self._token.run_sync_soon(self._nursery.start_soon, run)
        return result.result()
