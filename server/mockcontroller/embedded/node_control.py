"""The methods with which any handle kills, stops, pauses and starts the nodes and real brokers of its cluster."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import CancelledError
from typing import TypeVar

import trio

from kafkaproto.trio_bridge import BridgedTask
from mockcontroller.embedded.handle import _AsyncHandle, _SyncHandle

T = TypeVar("T")


class _AsyncNodeControl(_AsyncHandle):
    """Each method raises ValueError for an unknown node, or one in the wrong state.

    The actions on one node take turns. None waits for a leader that is paused, has no majority, or is held.
    On real nodes, each method signals or starts a process of Kafka; docs/reference/real-nodes.md has what differs.
    """

    async def kill(self, node_id: int) -> int:
        """Crash a node or a real broker, which stays registered.

        A voter neither leads nor acknowledges until `start`. A broker is fenced after ``broker_session_timeout_ms``.

        Returns the id of the quorum's leader, or -1 if this node was the leader. The others still report it as the
        leader for ``controller_quorum_fetch_timeout_ms``, then elect another one. A leader that loses its majority
        resigns after 1.5 times that timeout, and its writes wait until then.

        A real broker's process has ended when this returns, even if it was starting, stopping or paused.
        """
        return await self._cluster.kill(node_id)

    async def stop(self, node_id: int) -> None:
        """Shut a node or a real broker down gracefully, as SIGTERM would. It stays registered.

        The quorum's leader hands over to the next voter, with no leader for ``leaderless_ms``, and a broker's
        partitions get other leaders. This returns after that. Requests that still wait get no response. A paused node
        is resumed first.

        A real broker that takes a minute longer than a session is killed, which raises TimeoutError. Raises ValueError
        if it crashes meanwhile, and on Windows, which has no controlled shutdown.
        """
        await self._cluster.shut_down(node_id)

    async def pause(self, node_id: int) -> None:
        """Suspend a node or a real broker, as a long garbage collection would, and return at once.

        The node accepts connections, but responds to nothing. The other nodes react as after `kill`. A real broker
        gets SIGSTOP, which Windows lacks.
        """
        await self._cluster.pause(node_id)

    async def resume(self, node_id: int) -> None:
        """Continue a paused node or real broker, and return at once. It handles the requests that have waited.

        A leader that was paused for 1.5 fetch timeouts resigns, and a node that restores the majority is elected only
        after ``leaderless_ms``. `wait_until_in_sync` waits for a real broker's recovery.
        """
        await self._cluster.resume(node_id)

    async def start(
        self,
        node_id: int,
        *,
        new_log_directory: bool = False,
        original_log_directory: bool = False,
        free_bytes: int | None = None,
        release: str | None = None,
        new_port: bool = False,
        properties: Mapping[str, str | int | float | bool | None] | None = None,
    ) -> None:
        """Start a node or a real broker that is down, at its address. Raises OSError if that is taken.

        A real node that fails to start raises ``RealNodeError`` with its own error, and stays down.

        A node registers again, and has no metadata until there is a leader. If it restores the majority, it leads,
        unless another voter has uncommitted records that it lacks. A real broker keeps its data. This returns once it
        is unfenced, or raises ``RealBrokerError`` and leaves it down.

        As in Kafka, a broker's old session must expire first; from 4.0 on, also after `stop`. Its replicas may still be
        catching up when this returns, until `wait_until_in_sync` does. Raises ValueError if the broker is not down.

        A mock broker gets a new epoch. With ``new_log_directory``, its log directory has a new id, as on a formatted
        disk. ``free_bytes`` sets the free space of its volume of 1 TiB. Both last through later starts, until
        ``original_log_directory`` gives it back its first directory.

        With ``release``, such as ``4.4`` or ``4.4.0``, the node runs that release from now on. ``keep`` changes
        nothing, so the ``{release}`` of ``kafka-upgrade apply`` can be passed as it is. As in Kafka, a node cannot
        start on a release that lacks a finalized feature level. That raises ValueError, and the node stays down.

        ``properties``, such as ``{"broker.rack": "b"}``, change the node's own server properties; ``None`` removes its
        own value. A mock node takes ``controller.quorum.voters`` and those of ``override``, and warns of any other.

        A real broker can also come back as another machine. With ``new_port`` it has another address, which
        ``bootstrap_server`` then lists, and with ``new_log_directory`` an empty disk. All these changes last through
        later starts. If the start fails, they are undone, and the broker has its old data. As in Kafka, a partition
        whose only replica was on the lost disk may need an election, which `move_leader` holds.
        """
        await self._cluster.start(
            node_id,
            new_log_directory=new_log_directory,
            original_log_directory=original_log_directory,
            free_bytes=free_bytes,
            release=release,
            new_port=new_port,
            properties=properties,
        )


class _SyncNodeControl(_SyncHandle):
    """The blocking forms of `_AsyncNodeControl`."""

    def kill(self, node_id: int) -> int:
        """Crash a node or a real broker. See `AsyncMockCluster.kill`."""
        return self._run_task(lambda: self._cluster.kill(node_id))

    def stop(self, node_id: int) -> None:
        """Shut a node or a real broker down gracefully. See `AsyncMockCluster.stop`."""
        self._run_task(lambda: self._cluster.shut_down(node_id))

    def pause(self, node_id: int) -> None:
        """Suspend a node or a real broker. See `AsyncMockCluster.pause`."""
        self._run_task(lambda: self._cluster.pause(node_id))

    def resume(self, node_id: int) -> None:
        """Continue a paused node or real broker. See `AsyncMockCluster.resume`."""
        self._run_task(lambda: self._cluster.resume(node_id))

    def start(
        self,
        node_id: int,
        *,
        new_log_directory: bool = False,
        original_log_directory: bool = False,
        free_bytes: int | None = None,
        release: str | None = None,
        new_port: bool = False,
        properties: Mapping[str, str | int | float | bool | None] | None = None,
    ) -> None:
        """Start a node or a real broker that is down. See `AsyncMockCluster.start`."""
        self._run_task(
            lambda: self._cluster.start(
                node_id,
                new_log_directory=new_log_directory,
                original_log_directory=original_log_directory,
                free_bytes=free_bytes,
                release=release,
                new_port=new_port,
                properties=properties,
            )
        )

    def _run_task(self, function: Callable[[], Awaitable[T]]) -> T:
        """Run an async function in the cluster's nursery, and block until it returns."""
        task = BridgedTask(function)
        self._portal(lambda: self._cluster.nursery.start_soon(task.run))
        try:
            return task.wait()
        except CancelledError:
            raise trio.RunFinishedError("the cluster has ended") from None
