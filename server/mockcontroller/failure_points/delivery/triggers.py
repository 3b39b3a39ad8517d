"""Injects the faults of a case, and carries out those that the mock has no action for: moves and crashes."""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import trio

from kafkaproto.constants import COORDINATOR_TOPICS, OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from mockcontroller.failure_points.broker_apis import GROUP_APIS, TRANSACTION_APIS
from mockcontroller.failure_points.points import BROKER_CRASH, CRASH_AFTER, CRASH_BEFORE, MOVE, Case, Injection
from mockcontroller.faults.fault import Fault
from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.cluster import Cluster

_DROPS = {CRASH_BEFORE: "before", CRASH_AFTER: "after"}
"""For each crash, the ``drop`` that decides whether the broker gets the request."""


class _HoldingFault(Fault):
    """Holds a request, and tells which one."""

    request: ReceivedRequest

    def __init__(self, injection: Injection) -> None:
        super().__init__({**injection.words, "hold": True})
        self.triggered = trio.Event()

    def matches(self, request: ReceivedRequest) -> bool:
        if not self.hits:
            self.request = request
        return super().matches(request)

    def hit(self) -> None:
        super().hit()
        self.triggered.set()


class CaseFaults:
    """The faults of one run. ``timeout`` is the time in seconds after which an attempt counts as hung."""

    def __init__(self, cluster: Cluster, case: Case, timeout: float) -> None:
        self._cluster = cluster
        self._case = case
        # The time for which a crash is delayed is not the application's.
        self._timeout = timeout + sum(crash.words.get("delay", 0) for crash in case if crash.fault in _DROPS)
        self._faults: list[Fault] = []
        self._attempt_scope = trio.CancelScope()
        self._cluster_lock = trio.Lock()
        """Held while a fault changes the cluster."""
        self.has_crashed = False
        """Whether a fault has killed the current attempt."""
        self._obstacles: list[str] = []

    @property
    def all_triggered(self) -> bool:
        """Whether each fault has triggered without an obstacle. A crash may still have come after the process's end."""
        return all(fault.hits for fault in self._faults) and not self.obstacles

    @property
    def crash_count(self) -> int:
        """The number of crashes in the case."""
        return sum(injection.fault in _DROPS for injection in self._case)

    @property
    def obstacles(self) -> list[str]:
        """The reasons why faults that triggered had no effect."""
        return [*self._obstacles, *(fault.failure for fault in self._faults if fault.failure)]

    @contextmanager
    def inject(self, nursery: trio.Nursery) -> Iterator[None]:
        """Keep the faults active during the block. The tasks that they start in ``nursery`` never end by themselves."""
        try:
            for injection in self._case:
                self._faults.append(self._build_fault(injection, nursery))
                self._cluster.faults.add(self._faults[-1])
            yield
        finally:
            for fault in self._faults:
                fault.remove()

    def begin_attempt(self) -> trio.CancelScope:
        """Return the scope of the next process, which a crash or the timeout cancels."""
        self.has_crashed = False
        self._attempt_scope = trio.CancelScope(relative_deadline=self._timeout)
        return self._attempt_scope

    async def wait_for_recovery(self) -> None:
        """Wait until a move has ended, and a crashed broker is back."""
        async with self._cluster_lock:
            pass

    def _build_fault(self, injection: Injection, nursery: trio.Nursery) -> Fault:
        if injection.fault in _DROPS:
            fault = Fault({**injection.words, "drop": _DROPS[injection.fault]})
            fault.on_response = self._crash
            return fault
        if injection.fault in (MOVE, BROKER_CRASH):
            holding_fault = _HoldingFault(injection)
            nursery.start_soon(self._change_cluster, injection.fault, holding_fault)
            return holding_fault
        return Fault(injection.words)

    def _crash(self) -> None:
        # The proxy runs in this event loop, so the process dies before it can react to its closed connection.
        self.has_crashed = True
        self._attempt_scope.cancel()

    async def _change_cluster(self, name: str, fault: _HoldingFault) -> None:
        await fault.triggered.wait()
        async with self._cluster_lock:
            # The time that the cluster takes is not the application's.
            self._attempt_scope.deadline = math.inf
            if name == MOVE:
                await self._move(fault.request)
                fault.release()
            else:
                await self._cluster.kill(fault.request.node_id)
                fault.release()
                await self._cluster.start(fault.request.node_id)
                await self._cluster.leadership.wait_until_in_sync()
            self._attempt_scope.deadline = trio.current_time() + self._timeout

    async def _move(self, request: ReceivedRequest) -> None:
        """Move all partitions that the request's broker leads, among those that requests of this API can be for."""
        led_partitions = [
            (topic.name, index)
            for topic in self._cluster.state.committed.topics.all()
            for index, partition in topic.partitions.items()
            if partition.leader == request.node_id and _serves(topic.name, request.api)
        ]
        if not led_partitions:
            self._obstacles.append(f"broker {request.node_id} leads nothing that {request.api} is for")
        for topic_name, index in led_partitions:
            try:
                await self._cluster.leadership.move_leader(topic_name, index)
            except ClusterStateError as error:
                self._obstacles.append(str(error))


def _serves(topic: str, api: str) -> bool:
    """Whether a client sends requests of that API to the leader of one of the topic's partitions."""
    if api in GROUP_APIS:
        return topic == OFFSETS_TOPIC
    if api in TRANSACTION_APIS:
        return topic == TRANSACTIONS_TOPIC
    return topic not in COORDINATOR_TOPICS
