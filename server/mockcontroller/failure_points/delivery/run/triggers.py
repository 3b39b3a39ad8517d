"""Injects the faults of a case, and carries out those that the mock has no action for, such as moves and crashes."""

from __future__ import annotations

import enum
import math
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import AbstractAsyncContextManager, contextmanager
from typing import TYPE_CHECKING, Any

import trio

from kafkaproto.constants import COORDINATOR_TOPICS, OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from mockcontroller.failure_points.cases.broker_apis import GROUP_APIS, TRANSACTION_APIS
from mockcontroller.failure_points.cases.points import (
    BROKER_CRASH,
    CRASH_AFTER,
    CRASH_BEFORE,
    MOVE,
    REBALANCE,
    REJECTED_WRITE,
    SIGTERM,
    Case,
    Injection,
)
from mockcontroller.failure_points.delivery.kafka.direct_client import POLL_S
from mockcontroller.failure_points.delivery.model.ledger import FaultLog
from mockcontroller.failure_points.delivery.observe.traffic import Traffic, list_written_partitions
from mockcontroller.failure_points.delivery.run.service.pace import SHUTDOWN_TIMEOUT_S
from mockcontroller.failure_points.process.client_process import ClientProcess
from mockcontroller.faults.fault import Fault
from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.cluster import Cluster

_DROPS = {CRASH_BEFORE: "before", CRASH_AFTER: "after"}
"""For each crash, the ``drop`` that decides whether the broker gets the request."""


class Hold(enum.Enum):
    """How long a crash with a delay holds its request."""

    UNTIL_COMMIT = enum.auto()
    """Until a commit seems to cover the held write, or at most for the delay."""
    WHOLE_DELAY = enum.auto()
    NONE = enum.auto()


def get_crash_delay(injection: Injection) -> float:
    """Return the seconds for which a crash holds its request, or 0 for any other fault."""
    return float(injection.words.get("delay", 0)) if injection.action == CRASH_BEFORE else 0.0


class _HoldingFault(Fault):
    """Holds a request, and tells which one."""

    request: ReceivedRequest

    def __init__(self, words: Mapping[str, Any]) -> None:
        super().__init__({**words, "hold": True})
        self.triggered = trio.Event()

    def matches(self, request: ReceivedRequest) -> bool:
        if not self.hits:
            self.request = request
        return super().matches(request)

    def hit(self) -> None:
        super().hit()
        self.triggered.set()


class CaseFaults:
    """The faults of one run. ``timeout`` is the time in seconds after which an attempt counts as hung.

    ``leave_groups`` removes the running process from its groups, and returns whether it was in any.
    """

    def __init__(
        self,
        cluster: Cluster,
        case: Case,
        *,
        timeout: float,
        hold: Hold,
        traffic: Traffic,
        leave_groups: Callable[[], Awaitable[bool]],
    ) -> None:
        self._cluster = cluster
        self._case = case
        # The time for which a crash is delayed is not the application's.
        self._timeout = timeout + sum(map(get_crash_delay, case))
        self._hold = hold
        self._traffic = traffic
        self._leave_groups = leave_groups
        self._faults: list[Fault] = []
        self._process = ClientProcess()
        self._attempt_end = trio.Event()
        self._cluster_lock = trio.Lock()
        """Held while a fault changes the cluster."""
        self._is_changing_cluster = False
        self._hold_count = 0
        self.has_deployed = False
        """Whether a fault has sent SIGTERM to the current attempt."""
        self.has_crashed = False
        """Whether a fault has killed the current attempt."""
        self.has_left_hold = False
        """Whether the current attempt has ended while a crash held its request."""
        self._obstacles: list[str] = []
        self._has_shortened_hold = False

    @property
    def log(self) -> FaultLog:
        """What has become of the faults."""
        return FaultLog(
            all_matched=all(fault.hits for fault in self._faults),
            crash_count=sum(injection.action in _DROPS for injection in self._case),
            obstacles=[*self._obstacles, *(fault.failure for fault in self._faults if fault.failure)],
            has_shortened_hold=self._has_shortened_hold,
            has_fatal_error=any(
                injection.is_fatal_error and fault.hits
                for injection, fault in zip(self._case, self._faults, strict=True)
            ),
        )

    @property
    def is_busy(self) -> bool:
        """Whether a fault is changing the cluster, or holds a request before it ends the process."""
        return self._is_changing_cluster or self._hold_count > 0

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

    @contextmanager
    def watch_attempt(self) -> Iterator[ClientProcess]:
        """Yield the process to run during the block, which a fault or the timeout ends."""
        self.has_deployed = False
        self.has_crashed = False
        self.has_left_hold = False
        self._process = ClientProcess(self._timeout)
        self._attempt_end = trio.Event()
        self._traffic.begin_attempt()
        try:
            yield self._process
        finally:
            self._traffic.end_attempt()
            self._attempt_end.set()

    def keep_cluster(self) -> AbstractAsyncContextManager[None]:
        """Return a context in which no fault moves a leader or kills a broker."""
        return self._cluster_lock

    async def wait_for_recovery(self) -> None:
        """Wait until a move has ended, and a crashed broker is back."""
        async with self._cluster_lock:
            pass

    def _build_fault(self, injection: Injection, nursery: trio.Nursery) -> Fault:
        action = injection.action
        if action in _DROPS:
            return self._build_crash(injection, nursery)
        if action in (MOVE, BROKER_CRASH, REBALANCE):
            holding_fault = _HoldingFault(injection.words)
            nursery.start_soon(self._change_cluster, action, holding_fault)
            return holding_fault
        if action == SIGTERM:
            holding_fault = _HoldingFault({**injection.words, "delay": 0, "drop": "before"})
            nursery.start_soon(self._deploy, holding_fault, injection.words["delay"])
            return holding_fault
        if action == REJECTED_WRITE:
            return Fault({**injection.words, "error": "TOPIC_AUTHORIZATION_FAILED"})
        return Fault(injection.words)

    def _build_crash(self, injection: Injection, nursery: trio.Nursery) -> Fault:
        words = {**injection.words, "delay": 0, "drop": _DROPS[injection.action]}
        seconds = get_crash_delay(injection)
        if seconds and self._hold is not Hold.NONE:
            holding_fault = _HoldingFault(words)
            nursery.start_soon(self._crash_after_hold, holding_fault, seconds)
            return holding_fault
        fault = Fault(words)
        fault.on_response = self._crash
        return fault

    async def _crash_after_hold(self, fault: _HoldingFault, seconds: float) -> None:
        """Kill the process that waits for a held request. The request is discarded, even if the process exits first."""
        await fault.triggered.wait()
        attempt_end = self._attempt_end
        ends_at_commit = self._hold is Hold.UNTIL_COMMIT and fault.request.api == "Produce"
        # A service may send this request only while it shuts down, and must not be killed for the hold.
        if self._process.is_terminating:
            self._process.terminate(seconds + SHUTDOWN_TIMEOUT_S)
        with self._hold_retries(fault.request):
            with trio.move_on_after(seconds):
                while not attempt_end.is_set():
                    if ends_at_commit and self._traffic.has_early_commit:
                        self._has_shortened_hold = True
                        break
                    await trio.sleep(POLL_S)
            if attempt_end.is_set():
                self.has_left_hold = True
            else:
                self._crash()
            await attempt_end.wait()
        fault.release()

    async def _deploy(self, fault: _HoldingFault, seconds: float) -> None:
        """Stop the process that waits for a held request. Forwarding that after its exit would hide a loss."""
        await fault.triggered.wait()
        attempt_end = self._attempt_end
        if attempt_end.is_set():
            self._obstacles.append("the service had exited before it could get SIGTERM")
        self.has_deployed = True
        self._process.terminate(seconds + SHUTDOWN_TIMEOUT_S)
        with self._hold_retries(fault.request) as retries:
            with trio.move_on_after(seconds):
                await attempt_end.wait()
            if not attempt_end.is_set():
                for holder in (fault, retries):
                    holder.parameters = {**holder.parameters, "drop": None}
            fault.release()

    @contextmanager
    def _hold_retries(self, held: ReceivedRequest) -> Iterator[Fault]:
        """Hold further writes to a held write's partitions, or a client with a short timeout would get past it."""
        partitions = list_written_partitions(held.body) if held.api == "Produce" else set()

        def is_retry(request: ReceivedRequest) -> bool:
            return bool(partitions & list_written_partitions(request.body))

        fault = Fault({"api": "Produce", "where": is_retry, "times": None, "hold": True, "drop": "before"})
        self._cluster.faults.add(fault)
        self._hold_count += 1
        try:
            yield fault
        finally:
            self._hold_count -= 1
            fault.remove()

    def _crash(self) -> None:
        # The proxy runs in this event loop, so the process dies before it can react to its closed connection.
        self.has_crashed = True
        self._process.scope.cancel()

    async def _change_cluster(self, name: str, fault: _HoldingFault) -> None:
        await fault.triggered.wait()
        async with self._cluster_lock:
            # The time that the cluster takes is not the application's.
            self._process.scope.deadline = math.inf
            self._is_changing_cluster = True
            if name == MOVE:
                await self._move(fault.request)
                fault.release()
            elif name == REBALANCE:
                if not await self._leave_groups():
                    self._obstacles.append("the application is in no group at that request")
                fault.release()
            else:
                await self._cluster.kill(fault.request.node_id)
                fault.release()
                await self._cluster.start(fault.request.node_id)
                await self._cluster.leadership.wait_until_in_sync()
            self._is_changing_cluster = False
            seconds = SHUTDOWN_TIMEOUT_S if self._process.is_terminating else self._timeout
            self._process.scope.deadline = trio.current_time() + seconds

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
