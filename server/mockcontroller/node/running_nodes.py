"""The tasks in which the nodes of a cluster run, and the committers that outlive their restarts."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import trio

from mockcontroller.listener.server import OpenListener
from mockcontroller.node.node import Node, endpoint_of

if TYPE_CHECKING:
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.node import NodeConfig
    from mockcontroller.state.committer import Committer, HeldCommitter
    from mockcontroller.state.raft import Raft


class _NodeTask(NamedTuple):
    """A running node, its open listeners, and the means to cancel its task and wait for the end."""

    node: Node
    listeners: Sequence[OpenListener]
    cancel_scope: trio.CancelScope
    ended: trio.Event


class RunningNodes:
    """Starts and cancels the nodes of one cluster, each in its own task.

    ``on_request`` receives the node's id and each request. ``on_start`` is called when a node has been added to
    `by_id`, before it serves its first request. ``on_end`` receives the id of a node that has closed its listeners.
    """

    def __init__(
        self,
        plan: Plan,
        *,
        on_request: Callable[[int, RequestContext], None] | None,
        on_start: Callable[[], None],
        on_end: Callable[[int], None],
    ) -> None:
        self.nursery: trio.Nursery | None = None
        """The nursery of the nodes' tasks, which the owner sets before the first start."""
        self._plan = plan
        self._on_request = on_request
        self._on_start = on_start
        self._on_end = on_end
        self._tasks: dict[int, _NodeTask] = {}
        self._committers: dict[int, HeldCommitter] = {}
        self._start_count = 0
        self._latest: Node | None = None

    @property
    def by_id(self) -> Mapping[int, Node]:
        """A copy of the running nodes by id, in the order of their starts."""
        return {node_id: task.node for node_id, task in self._tasks.items()}

    @property
    def serving_ids(self) -> set[int]:
        """The ids of the running nodes, except those that were cancelled and may have closed their listeners."""
        return {node_id for node_id, task in self._tasks.items() if not task.cancel_scope.cancel_called}

    @property
    def latest(self) -> Node:
        """The running node that was started last, or else the last one that has ended."""
        assert self._latest is not None, "start the cluster first"
        return self._latest

    def get_committer(self, node_id: int) -> HeldCommitter:
        """Return the committer that can hold or fail a node's commits.

        It is created on first use, since commits are cheaper without one.
        """
        if node_id not in self._committers:
            from mockcontroller.state.committer import HeldCommitter

            committer = HeldCommitter(holding=False)
            self._committers[node_id] = committer
            if node_id in self.serving_ids:
                controller = self._tasks[node_id].node.controller
                controller.commit_by(self._add_disk_flush(committer) or committer)
        return self._committers[node_id]

    async def start(self, config: NodeConfig, listeners: Sequence[OpenListener], raft: Raft) -> None:
        """Start a node as a member of ``raft``, and return once it accepts clients."""
        assert self.nursery is not None, "start the cluster first"
        if config.cluster_id is None and self._start_count:
            # The first node has drawn the cluster id.
            config = config._replace(cluster_id=self.latest.cluster_id)
        self._start_count += 1

        endpoints = tuple(endpoint_of(listener.config) for listener in listeners if listener.config.kind == "broker")
        if endpoints:
            rack = config.values["broker_rack"]
            offset = raft.log.end_offset
            raft.broker_state.add(config.node_id, endpoints, rack=rack, release=config.facts, offset=offset)

        self._latest = self._build_node(config, raft)
        await self.nursery.start(self._run_node, self._latest, listeners)

    async def cancel(self, node_id: int) -> None:
        """Cancel a running node's task, and wait until it has ended."""
        await self._cancel_task(self._tasks[node_id])

    async def wait_until_ended(self, node_id: int) -> None:
        """Wait until a node's task has ended, if it still has one."""
        if node_id in self._tasks:
            await self._tasks[node_id].ended.wait()

    async def cancel_all(self) -> dict[int, tuple[OpenListener, ...]]:
        """Cancel every node, and return its listeners, which are still open.

        The sockets stay open so that no other program takes a port, and no connection attempt is rejected.
        """
        tasks = dict(self._tasks)
        listeners = {node_id: tuple(map(OpenListener.duplicate, task.listeners)) for node_id, task in tasks.items()}
        # If the caller's cancellation interrupted this, nothing would close the duplicates.
        with trio.CancelScope(shield=True):
            for task in tasks.values():
                await self._cancel_task(task)
        return listeners

    def rewind_seed(self) -> None:
        """Give the next nodes of a seeded cluster the random values that the first nodes had."""
        if self._plan.seed is not None:
            self._start_count = 0

    @staticmethod
    async def _cancel_task(task: _NodeTask) -> None:
        task.cancel_scope.cancel()
        await task.ended.wait()

    def _build_node(self, config: NodeConfig, raft: Raft) -> Node:
        seed = None
        if self._plan.seed is not None:
            # Each start has its own random values, which are the same in each run with this seed.
            seed = f"{self._plan.seed}/{self._start_count}"
        on_request = None
        if self._on_request is not None:
            on_request = partial(self._on_request, config.node_id)
        return Node(
            config,
            limits=self._plan.limits,
            seed=seed,
            committer=self._add_disk_flush(self._committers.get(config.node_id)),
            on_request=on_request,
            raft=raft,
            security=self._plan.security,
        )

    def _add_disk_flush(self, committer: Committer | None) -> Committer | None:
        """Wrap a committer so that records commit only after they are flushed, if the log is on disk."""
        if self._plan.store is None:
            return committer
        return self._plan.store.committer(committer)

    async def _run_node(
        self,
        node: Node,
        listeners: Sequence[OpenListener],
        *,
        task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
    ) -> None:
        node_id = node.config.node_id
        task = _NodeTask(node, listeners, cancel_scope=trio.CancelScope(), ended=trio.Event())
        self._tasks[node_id] = task
        self._on_start()
        try:
            with task.cancel_scope:
                await node.run(listeners, task_status=task_status)
        finally:
            del self._tasks[node_id]
            if node is self._latest and self._tasks:
                # The image of a killed node no longer follows the log.
                self._latest = next(reversed(self._tasks.values())).node
            self._on_end(node_id)
            task.ended.set()
