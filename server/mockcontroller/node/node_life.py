"""The states of a node, what each action does in each state, and the task in which a mock node runs."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from enum import StrEnum
from typing import TYPE_CHECKING

import trio

from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.node.node import Node, WaitForWork


class NodeStatus(StrEnum):
    """The state of a mock node or of a real broker."""

    ABSENT = "not in the cluster"
    DOWN = "down"
    STARTING = "starting"
    RUNNING = "running"
    PAUSED = "paused"
    STOPPING = "stopping"


UP_STATUSES = (NodeStatus.RUNNING, NodeStatus.PAUSED)
"""The states of a node that has started, and has not begun to stop."""


class OutsideStatus(StrEnum):
    """What a cluster knows about a voter or a registered controller that is not one of its nodes."""

    SIMULATED = "simulated"
    """A voter that acknowledges every record, because of ``--absent-voters up``."""
    RUNNING = "running elsewhere"
    """It leads or fetches, or the connection by which it registered is open."""
    ABSENT = "absent"
    UNKNOWN = "unknown"
    """Only the leader sees who fetches, and none of the cluster's nodes leads."""


class Action(StrEnum):
    """What a program or a fault asks of a node. The node's own task reports ``SERVE`` and ``EXIT``."""

    ADD = "add"
    DELETE = "delete"
    START = "start"
    STOP = "stop"
    KILL = "kill"
    PAUSE = "pause"
    RESUME = "resume"
    ELECT = "elect"
    RESIGN = "resign"
    SERVE = "serve"
    EXIT = "exit"


TRANSITIONS: Mapping[NodeStatus, Mapping[Action, NodeStatus]] = {
    NodeStatus.ABSENT: {
        Action.ADD: NodeStatus.DOWN,
    },
    NodeStatus.DOWN: {
        Action.START: NodeStatus.STARTING,
        Action.DELETE: NodeStatus.ABSENT,
    },
    NodeStatus.STARTING: {
        Action.SERVE: NodeStatus.RUNNING,
        Action.KILL: NodeStatus.STOPPING,
        Action.EXIT: NodeStatus.DOWN,
    },
    NodeStatus.RUNNING: {
        Action.STOP: NodeStatus.STOPPING,
        Action.KILL: NodeStatus.STOPPING,
        Action.PAUSE: NodeStatus.PAUSED,
        Action.ELECT: NodeStatus.RUNNING,
        Action.RESIGN: NodeStatus.RUNNING,
        Action.EXIT: NodeStatus.DOWN,
    },
    NodeStatus.PAUSED: {
        Action.STOP: NodeStatus.STOPPING,
        Action.KILL: NodeStatus.STOPPING,
        Action.RESUME: NodeStatus.RUNNING,
        Action.EXIT: NodeStatus.DOWN,
    },
    NodeStatus.STOPPING: {
        Action.KILL: NodeStatus.STOPPING,
        Action.EXIT: NodeStatus.DOWN,
    },
}
"""The state that each action leads to. An action that a state lacks is rejected.

A mock node starts and stops within moments, so an action waits for that. A real broker takes seconds, so only ``KILL``
reaches it meanwhile.
"""


def find_next_status(subject: str, status: NodeStatus, action: Action) -> NodeStatus:
    """Return the state after an action. Raises `ClusterStateError`, which names ``subject``, if it is rejected."""
    next_status = TRANSITIONS[status].get(action)
    if next_status is None:
        raise ClusterStateError(f"cannot {action}: {subject} is {status}")
    return next_status


class NodeLife:
    """Owns the state of one mock node, and its task, across its restarts.

    A caller takes a `turn`, and only then changes the state. The task completes a start or a stop by itself, so a
    cancelled caller leaves neither half done.
    """

    def __init__(self, node_id: int) -> None:
        self.node_id = node_id
        self.listeners: Sequence[OpenListener] = ()
        """The listeners of the node's last start."""
        self._status = NodeStatus.ABSENT
        self._turns = trio.Lock()
        self._status_changed = trio.Event()
        self._cancel_scope = trio.CancelScope()

    @property
    def status(self) -> NodeStatus:
        """The node's state."""
        return self._status

    @property
    def is_up(self) -> bool:
        """Whether the node runs or is paused."""
        return self._status in UP_STATUSES

    @asynccontextmanager
    async def turn(self) -> AsyncIterator[None]:
        """Keep other actions waiting during the block, which begins once the node neither starts nor stops."""
        async with self._turns:
            await self.wait_until_settled()
            yield

    async def wait_until_settled(self) -> None:
        """Return once the node neither starts nor stops."""
        while self._status in (NodeStatus.STARTING, NodeStatus.STOPPING):
            await self._status_changed.wait()

    def check(self, action: Action) -> NodeStatus:
        """Return the state that an action would lead to. Raises `ClusterStateError` if it is rejected."""
        return find_next_status(f"node {self.node_id!r}", self._status, action)

    def apply(self, action: Action) -> None:
        """Change the state. An action that leads to ``STOPPING`` cancels the node's task. Raises as `check` does."""
        self._status = self.check(action)
        if self._status is NodeStatus.STOPPING:
            self._cancel_scope.cancel()
        self._status_changed.set()
        self._status_changed = trio.Event()

    def set_membership(self, *, is_member: bool) -> None:
        """Add or delete a node that has no task, unless it has that state already."""
        if is_member != (self._status is NodeStatus.DOWN):
            self.apply(Action.ADD if is_member else Action.DELETE)

    def started(self, value: None = None) -> None:
        """Record that the node accepts clients. This is trio's ``TaskStatus``, which saves each node a task."""
        self.apply(Action.SERVE)

    def launch(
        self,
        nursery: trio.Nursery,
        node: Node,
        listeners: Sequence[OpenListener],
        *,
        wait_for: WaitForWork,
        on_exit: Callable[[], None],
    ) -> None:
        """Start the node's task. ``on_exit`` is called once that task has closed the listeners."""

        async def run() -> None:
            try:
                with self._cancel_scope:
                    await node.run(listeners, wait_for, task_status=self)
            finally:
                self.apply(Action.EXIT)
                on_exit()

        self.apply(Action.START)
        self.listeners = listeners
        self._cancel_scope = trio.CancelScope()
        nursery.start_soon(run)
