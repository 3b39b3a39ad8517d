"""The methods with which any handle moves the leaders of real brokers, and rolls those brokers."""

from __future__ import annotations

from functools import partial

from mockcontroller.embedded.handle import TIMEOUT_S, _Handle
from mockcontroller.embedded.node_control import _AsyncNodeControl, _SyncNodeControl


class _BrokerControl(_Handle):
    """The methods that never wait, and so are the same on both kinds of handle."""

    def find_leader(self, topic: str, partition: int = 0) -> int:
        """Return the id of the partition's leader, or -1. A crashed broker leads until it is fenced.

        Raises ValueError for an unknown partition, or without ``real_brokers``.
        """
        return self._portal(lambda: self._cluster.leadership.find_leader(topic, partition))


class _AsyncBrokerControl(_BrokerControl, _AsyncNodeControl):
    """Each method raises ValueError without ``real_brokers``, and TimeoutError if the brokers take too long."""

    async def find_coordinator(self, *, group: str | None = None, transactional_id: str | None = None) -> int:
        """Return the id of the real broker that coordinates a group or a transactional id, once it is ready.

        This creates the internal topic if it is missing, so a client that starts afterwards finds its coordinator.
        """
        return await self._cluster.leadership.find_coordinator(group=group, transactional_id=transactional_id)

    async def move_leader(self, topic: str, partition: int = 0, to: int | None = None) -> int:
        """Make the real broker ``to``, or else another in-sync replica, the partition's leader, and return its id.

        It becomes the preferred replica too, so the move lasts. On return the new leader serves, and the old one
        responds with NOT_LEADER_OR_FOLLOWER. Raises ValueError if there is no such in-sync replica.
        """
        return await self._cluster.leadership.move_leader(topic, partition, to)

    async def move_coordinator(
        self, *, group: str | None = None, transactional_id: str | None = None, to: int | None = None
    ) -> int:
        """Move the coordinator of a group or a transactional id as `move_leader` does, and return the new one's id.

        On return it has loaded its state, and the old one responds with NOT_COORDINATOR. Other groups or ids in the
        same partition of the internal topic move too.
        """
        return await self._cluster.leadership.move_coordinator(group=group, transactional_id=transactional_id, to=to)

    async def wait_until_in_sync(self, timeout: float = TIMEOUT_S) -> None:  # noqa: ASYNC109 - the error names the replicas
        """Wait until all replicas of all topics, also the internal ones, are in sync and on running brokers.

        After ``timeout`` seconds, a TimeoutError names those that are not.
        """
        await self._cluster.leadership.wait_until_in_sync(timeout)

    async def roll(self) -> None:
        """Restart the real brokers in the order of their ids: `stop`, `start` and `wait_until_in_sync` for each.

        Each start waits for the broker's old session, so a lower ``broker_session_timeout_ms`` makes this quicker.
        Raises ValueError unless all are running. A failed step ends the roll, and may leave its broker down.
        """
        await self._cluster.roll()


class _SyncBrokerControl(_BrokerControl, _SyncNodeControl):
    """The blocking forms of `_AsyncBrokerControl`."""

    def find_coordinator(self, *, group: str | None = None, transactional_id: str | None = None) -> int:
        """Return the coordinator of a group or a transactional id. See `AsyncMockCluster.find_coordinator`."""
        find = self._cluster.leadership.find_coordinator
        return self._run_task(partial(find, group=group, transactional_id=transactional_id))

    def move_leader(self, topic: str, partition: int = 0, to: int | None = None) -> int:
        """Move a partition's leader, and return the new one's id. See `AsyncMockCluster.move_leader`."""
        return self._run_task(partial(self._cluster.leadership.move_leader, topic, partition, to))

    def move_coordinator(
        self, *, group: str | None = None, transactional_id: str | None = None, to: int | None = None
    ) -> int:
        """Move a coordinator, and return the new one's id. See `AsyncMockCluster.move_coordinator`."""
        move = self._cluster.leadership.move_coordinator
        return self._run_task(partial(move, group=group, transactional_id=transactional_id, to=to))

    def wait_until_in_sync(self, timeout: float = TIMEOUT_S) -> None:
        """Wait until all replicas are in sync. See `AsyncMockCluster.wait_until_in_sync`."""
        self._run_task(partial(self._cluster.leadership.wait_until_in_sync, timeout))

    def roll(self) -> None:
        """Restart the real brokers, one at a time. See `AsyncMockCluster.roll`."""
        self._run_task(self._cluster.roll)
