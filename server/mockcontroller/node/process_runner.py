"""Follows the process of a real broker or a real node, and pauses, stops or kills it.

A task follows each process from its launch to its end. Callers only signal that task and wait for it, so a cancelled
call leaves no operation half done, and no call waits for another process.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Generic, Protocol, TypeVar

import trio

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from mockcontroller.node.errors import ClusterStateError, RealNodeError
from mockcontroller.node.node_life import Action, NodeStatus, find_next_status
from mockcontroller.options.table import MAX_REAL_NODES
from mockcontroller.real_kafka.process import POLL_S, READY_TIMEOUT_S, running_nodes
from mockcontroller.real_kafka.supervised_node import SupervisedNode
from mockcontroller.real_kafka.tools import KafkaTools

if TYPE_CHECKING:
    from mockcontroller.node.notifier import Notifier

P = TypeVar("P", bound=SupervisedNode)

_WATCH_INTERVAL_S = 0.1
_TIMEOUT_PER_PROCESS_S = 20.0

_log = logging.getLogger("mockcontroller.real_brokers")


class RunnerHost(Protocol):
    """The members of a cluster that a runner needs."""

    @property
    def nursery(self) -> trio.Nursery: ...
    @property
    def changes(self) -> Notifier: ...


@dataclass
class _Launch:
    """One process of the node. ``scope`` has the deadline of its shutdown."""

    scope: trio.CancelScope = field(default_factory=trio.CancelScope)
    ready_or_ended: trio.Event = field(default_factory=trio.Event)
    ended: trio.Event = field(default_factory=trio.Event)
    was_ready: bool = False
    error: Exception | None = None
    """Why it did not become ready, unless it was killed."""
    is_killed: bool = False

    def kill(self) -> None:
        self.is_killed = True
        self.scope.cancel()


def compute_start_timeout_s(process_count: int) -> float:
    """Return the time for a start in a cluster of that many processes, which may all start together."""
    return READY_TIMEOUT_S + _TIMEOUT_PER_PROCESS_S * process_count


class ProcessRunner(Generic[P]):
    """One real node across its restarts. A subclass launches the process. `aclose` must be called."""

    error_type: type[RealNodeError] = RealNodeError

    def __init__(self, host: RunnerHost, process: P) -> None:
        self.process = process
        self.status = NodeStatus.DOWN
        self._host = host
        self._launch = _Launch()
        self._is_closed = False

    @property
    def is_dying(self) -> bool:
        """Whether the last process has ended or is being killed."""
        return self._launch.is_killed

    @classmethod
    def check_limit(cls, added_count: int) -> None:
        """Raise ``error_type`` if this process may not start that many further ones."""
        running_count = sum(isinstance(node, SupervisedNode) for node in running_nodes())
        if running_count + added_count > MAX_REAL_NODES:
            raise cls.error_type(f"this process already runs {running_count}, and the limit is {MAX_REAL_NODES}")

    @classmethod
    async def fetch_tools(cls, create: Callable[[], KafkaTools]) -> KafkaTools:
        """Call a function that may download Kafka, in a thread. Raises ``error_type``."""
        try:
            return await trio.to_thread.run_sync(create, abandon_on_cancel=True)
        except (KafkaUnavailable, OSError) as error:
            raise cls.error_type(str(error)) from error

    async def wait_until_ready(self) -> None:
        """Wait for the last launch. Raises ``error_type`` or `ListenError`, and the node is then down."""
        launch = self._launch
        await launch.ready_or_ended.wait()
        if launch.was_ready:
            return
        reason = "the mock has stopped" if self._is_closed else f"{self.process.name} was killed while it started"
        raise launch.error or self.error_type(reason)

    def pause(self) -> None:
        """Suspend the process. Its connections stay open, and a broker is fenced once its session expires."""
        self.check(Action.PAUSE)
        self._set_paused(True)

    def resume(self) -> None:
        """Continue the suspended process."""
        self.check(Action.RESUME)
        self._set_paused(False)

    async def kill(self) -> None:
        """End the process at once, even while it starts, stops or is paused."""
        self.check(Action.KILL)
        self._launch.kill()
        await self._launch.ended.wait()

    async def aclose(self) -> None:
        """Kill the process for good, and delete its data."""
        self._is_closed = True
        if self.status is not NodeStatus.DOWN:
            self._launch.kill()
            await self._launch.ended.wait()
        await trio.to_thread.run_sync(self.process.end)

    def check(self, action: Action) -> None:
        """Raise `ClusterStateError` if the node's state does not permit the action."""
        if self._is_closed:
            raise ClusterStateError("the mock has stopped")
        find_next_status(self.process.name, self.status, action)

    async def _follow_listeners(self) -> None:
        """Open or close the proxies as the process opens or closes its ports. This is called while it runs."""

    async def _close_proxies(self) -> None:
        """Close the proxies, since the process is being killed."""

    async def _clean_up(self, *, was_ready: bool) -> None:
        """Prepare for the next start, once the process has ended."""

    async def _wait_for_dead_process(self) -> None:
        """Let the end of a process that has exited or is being killed complete, so that a start may follow."""
        if self.status is not NodeStatus.DOWN and (self.is_dying or not self.process.alive):
            await self._launch.ended.wait()

    async def _shut_down(self, timeout_s: float) -> bool:
        """Send SIGTERM, and return whether the process has ended in time. If not, it was killed."""
        if sys.platform == "win32":
            raise ClusterStateError("Windows has no signal for a controlled shutdown; use kill")
        if self.status is NodeStatus.PAUSED:
            self.resume()
        launch = self._launch
        launch.scope.deadline = trio.current_time() + timeout_s
        self._set_status(NodeStatus.STOPPING)
        self.process.begin_shutdown()
        await launch.ended.wait()
        if launch.scope.cancelled_caught and trio.current_time() < launch.scope.deadline:
            raise ClusterStateError(f"{self.process.name} was killed during its controlled shutdown")
        return not launch.scope.cancelled_caught

    def _set_paused(self, is_paused: bool) -> None:
        if sys.platform == "win32":
            raise ClusterStateError("Windows has no signal that pauses a process")
        try:
            self.process.set_paused(is_paused)
        except OSError:
            raise ClusterStateError(f"{self.process.name} has exited") from None
        self._set_status(NodeStatus.PAUSED if is_paused else NodeStatus.RUNNING)

    def _set_status(self, status: NodeStatus) -> None:
        self.status = status
        self._host.changes.notify()

    def _follow_launch(self, complete_start: Callable[[], Awaitable[None]], timeout_s: float) -> None:
        """Follow the process that was just launched. It is ready once ``complete_start`` has returned."""
        process = self.process
        _log.info("starting real %s (Kafka %s); its log is %s", process.name, process.version, process.log_file)
        self._launch = _Launch()
        self._set_status(NodeStatus.STARTING)
        self._host.nursery.start_soon(self._follow_process, self._launch, complete_start, timeout_s)

    async def _follow_process(
        self, launch: _Launch, complete_start: Callable[[], Awaitable[None]], timeout_s: float
    ) -> None:
        try:
            with launch.scope:
                with trio.move_on_after(timeout_s) as timeout:
                    await complete_start()
                if timeout.cancelled_caught:
                    raise await self._build_error(f"is not ready after {timeout_s:.0f} s")
                self._set_status(NodeStatus.RUNNING)
                launch.was_ready = True
                launch.ready_or_ended.set()
                await self._wait_for_exit()
        except (RealNodeError, OSError) as error:
            launch.error = error
            if launch.was_ready:
                _log.error("real %s is killed: %s", self.process.name, error)
        finally:
            with trio.CancelScope(shield=True):
                await self._end_process()
            launch.ready_or_ended.set()
            launch.ended.set()

    async def _poll(self, condition: Callable[[], Awaitable[bool]]) -> None:
        """Wait for a condition of a start. Raises ``error_type``, with the node's own error, if the process exits."""
        while not await condition():
            if not self.process.alive:
                raise await self._build_error("exited")
            await trio.sleep(POLL_S)

    async def _build_error(self, event: str) -> RealNodeError:
        return self.error_type(await trio.to_thread.run_sync(self.process.describe_failure, event))

    async def _wait_for_exit(self) -> None:
        while self.process.alive:
            await self._follow_listeners()
            await trio.sleep(_WATCH_INTERVAL_S)
        if self.status is not NodeStatus.STOPPING:
            # The log is deleted with the cluster, so the message quotes it.
            failure = await trio.to_thread.run_sync(self.process.describe_failure, "exited")
            _log.error("real %s; its log is %s", failure, self.process.log_file)

    async def _end_process(self) -> None:
        self._launch.kill()
        self._set_status(NodeStatus.STOPPING)
        if not self._is_closed:
            # Failing to start that process must not keep the node alive.
            with suppress(OSError):
                self.process.supervise_directory()
        self.process.terminate()
        await self._close_proxies()
        # If only its supervisor has died, the node itself still runs.
        await trio.to_thread.run_sync(self.process.kill)
        await self._clean_up(was_ready=self._launch.was_ready)
        self._set_status(NodeStatus.DOWN)


async def wait_until_all_ready(runners: Iterable[ProcessRunner[P]]) -> None:
    """Wait for the launch of every runner, and raise the first failure at once."""
    try:
        async with trio.open_nursery() as nursery:
            for runner in runners:
                nursery.start_soon(runner.wait_until_ready)
    except ExceptionGroup as failures:
        raise failures.exceptions[0] from None


async def close_all(runners: Iterable[ProcessRunner[P]]) -> None:
    """Kill the processes and delete their data, even if the caller is cancelled."""
    with trio.CancelScope(shield=True):
        async with trio.open_nursery() as nursery:
            for runner in runners:
                nursery.start_soon(runner.aclose)
