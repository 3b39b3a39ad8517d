"""Starts, watches, pauses, stops and kills one broker of ``--real-brokers``, together with its proxy.

A task follows each process from its launch to its end. Callers only signal that task and wait for it, so a cancelled
call leaves no operation half done, and no call waits for another broker.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Awaitable, Callable, Collection, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import trio

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from mockcontroller.node.errors import ClusterStateError, RealBrokerError
from mockcontroller.node.node_life import Action, NodeStatus, find_next_status
from mockcontroller.node.ports import ListenError
from mockcontroller.node.real_brokers.config import BrokerSettings, RealBrokerConfig
from mockcontroller.node.real_brokers.endpoints import BrokerEndpoints
from mockcontroller.node.real_brokers.probe import accepts_connections
from mockcontroller.node.real_brokers.readiness import BrokerReadiness
from mockcontroller.node.real_brokers.restart import BrokerChanges, change_settings
from mockcontroller.options.table import MAX_REAL_BROKERS
from mockcontroller.real_kafka.process import POLL_S, READY_TIMEOUT_S, running_nodes
from mockcontroller.real_kafka.supervised_broker import SupervisedBroker
from mockcontroller.real_kafka.tools import KafkaTools

if TYPE_CHECKING:
    from mockcontroller.node.real_brokers.host import BrokerHost
    from mockcontroller.node.real_brokers.proxies import ProxyRunner
    from mockcontroller.real_kafka.quorum_member import Quorum

_WATCH_INTERVAL_S = 0.1
_TIMEOUT_PER_BROKER_S = 20.0
"""How much each broker of the cluster extends the time for a start, since all may start together."""
_SHUTDOWN_TIMEOUT_S = 60.0

_log = logging.getLogger("mockcontroller.real_brokers")


class _Machine(NamedTuple):
    """All that a restart can replace, except the disk."""

    settings: BrokerSettings
    tools: KafkaTools
    endpoints: BrokerEndpoints


@dataclass
class _Launch:
    """One process of the broker. Cancelling ``scope`` kills it."""

    scope: trio.CancelScope = field(default_factory=trio.CancelScope)
    ready_or_ended: trio.Event = field(default_factory=trio.Event)
    ended: trio.Event = field(default_factory=trio.Event)
    was_ready: bool = False
    error: Exception | None = None
    """Why it did not become ready, unless it was killed."""
    previous: _Machine | None = None
    """What a restart has replaced. Unless it becomes ready, that and the disk are restored, so nothing is lost."""


def check_broker_limit(added_count: int) -> None:
    """Raise `RealBrokerError` if this process may not start that many further brokers."""
    running_count = sum(isinstance(node, SupervisedBroker) for node in running_nodes())
    if running_count + added_count > MAX_REAL_BROKERS:
        raise RealBrokerError(f"this process already runs {running_count}, and the limit is {MAX_REAL_BROKERS}")


async def fetch_tools(version: str) -> KafkaTools:
    """Return the tools of a version. This may download Kafka, so it runs in a thread. Raises `RealBrokerError`."""
    try:
        return await trio.to_thread.run_sync(KafkaTools, version, abandon_on_cancel=True)
    except (KafkaUnavailable, OSError) as error:
        raise RealBrokerError(str(error)) from error


class BrokerRunner:
    """One real broker across its restarts. `aclose` must be called."""

    def __init__(
        self, cluster: BrokerHost, config: RealBrokerConfig, quorum: Quorum, node_id: int, proxy: ProxyRunner | None
    ) -> None:
        self.status = NodeStatus.DOWN
        self._cluster = cluster
        self._node_id = node_id
        self._endpoints = BrokerEndpoints(config.hosts, proxy)
        self._launch = _Launch()
        self._held_ports = ExitStack()
        self._is_closed = False
        self.broker = SupervisedBroker(config.version, quorum, node_id, self._build_properties())

    def launch(self) -> None:
        """Format the storage, and launch the first process, which joins together with all other brokers."""
        self.broker.format()
        self.broker.launch()
        self._follow_launch(joining_ids=self._config.node_ids)

    async def wait_until_ready(self) -> None:
        """Wait for the last launch. Raises `RealBrokerError` or `ListenError`, and the broker is then down."""
        launch = self._launch
        await launch.ready_or_ended.wait()
        if launch.was_ready:
            return
        reason = "the mock has stopped" if self._is_closed else f"broker {self._node_id} was killed while it started"
        raise launch.error or RealBrokerError(reason)

    async def start(self, changes: BrokerChanges) -> None:
        """Start the broker again, and keep the changes for later starts unless this one fails.

        Raises as `wait_until_ready` does.
        """
        new_tools = None if changes.version is None else await fetch_tools(changes.version)
        if self.status is not NodeStatus.DOWN and (self._launch.scope.cancel_called or not self.broker.alive):
            await self._launch.ended.wait()
        self._check(Action.START)
        check_broker_limit(added_count=1)
        previous = _Machine(self._config.settings_by_id[self._node_id], self.broker.tools, self._endpoints)
        machine = _Machine(
            settings=change_settings(self._cluster, self._config, self._node_id, changes),
            tools=new_tools or previous.tools,
            endpoints=previous.endpoints.copy_to_new_ports() if changes.new_port else previous.endpoints,
        )
        # Kafka would find a taken port only after it is unfenced, and the port's owner would pass for the broker.
        self._hold_ports(machine.endpoints)
        self._install(machine)
        try:
            if changes.new_log_directory:
                self.broker.replace_disk()
            self.broker.relaunch(self._build_properties())
        except (KafkaUnavailable, OSError) as error:
            self._install(previous)
            self.broker.restore_old_disk()
            raise RealBrokerError(str(error)) from error
        self._follow_launch(joining_ids=[self._node_id], previous=previous)
        await self.wait_until_ready()

    def pause(self) -> None:
        """Suspend the process. Its connections stay open, and it is fenced once its session expires."""
        self._check(Action.PAUSE)
        self._set_paused(True)

    def resume(self) -> None:
        """Continue the suspended process."""
        self._check(Action.RESUME)
        self._set_paused(False)

    async def stop(self) -> None:
        """Return after a controlled shutdown. If that takes too long, kill the broker and raise TimeoutError."""
        self._check(Action.STOP)
        if sys.platform == "win32":
            raise ClusterStateError("Windows has no signal for a controlled shutdown; use kill")
        if self._node_id not in self._cluster.state.committed.brokers:
            raise ClusterStateError(
                f"broker {self._node_id} is unregistered, so it cannot shut down in order; use kill"
            )
        if self.status is NodeStatus.PAUSED:
            self.resume()
        launch = self._launch
        timeout_s = _SHUTDOWN_TIMEOUT_S + self._session_timeout_s
        launch.scope.deadline = trio.current_time() + timeout_s
        self._set_status(NodeStatus.STOPPING)
        self.broker.begin_shutdown()
        await launch.ended.wait()
        if not launch.scope.cancelled_caught:
            self._verify_shutdown()
            return
        if trio.current_time() < launch.scope.deadline:
            raise ClusterStateError(f"broker {self._node_id} was killed during its controlled shutdown")
        raise TimeoutError(
            f"broker {self._node_id} did not shut down within {timeout_s:g} s, and was killed; "
            "a controlled shutdown needs an active controller, and heartbeats of the other unfenced brokers"
        )

    async def kill(self) -> None:
        """End the process at once, even while it starts, stops or is paused."""
        self._check(Action.KILL)
        self._launch.scope.cancel()
        await self._launch.ended.wait()

    async def aclose(self) -> None:
        """Kill the broker for good, and delete its data."""
        self._is_closed = True
        if self.status is not NodeStatus.DOWN:
            self._launch.scope.cancel()
            await self._launch.ended.wait()
        self._held_ports.close()
        await trio.to_thread.run_sync(self.broker.end)

    @property
    def _config(self) -> RealBrokerConfig:
        config = self._cluster.plan.real_brokers
        assert config is not None
        return config

    def _build_properties(self) -> Mapping[str, str]:
        return self._config.build_properties(self._node_id, self._endpoints.by_listener)

    def _install(self, machine: _Machine) -> None:
        config = self._config.replace_settings(self._node_id, machine.settings)
        self._cluster.plan = self._cluster.plan._replace(real_brokers=config)
        self._endpoints = machine.endpoints
        self.broker.tools = machine.tools
        self.broker.version = machine.settings.version
        self.broker.host, self.broker.port = machine.endpoints.client_address

    def _set_paused(self, is_paused: bool) -> None:
        if sys.platform == "win32":
            raise ClusterStateError("Windows has no signal that pauses a process")
        try:
            self.broker.set_paused(is_paused)
        except OSError:
            raise ClusterStateError(f"broker {self._node_id} has exited") from None
        self._set_status(NodeStatus.PAUSED if is_paused else NodeStatus.RUNNING)

    @property
    def _session_timeout_s(self) -> float:
        """A start may have to wait this long for the broker's old session, and a stop for that of a dead broker."""
        return self._cluster.state.sessions.timeout_s

    def _verify_shutdown(self) -> None:
        """Raise `ClusterStateError` if the broker has exited before the controller let it, and so fenced it."""
        registration = self._cluster.state.committed.brokers.get(self._node_id)
        is_enabled = self._build_properties().get("controlled.shutdown.enable", "").lower() != "false"
        if is_enabled and registration is not None and not registration.fenced:
            raise ClusterStateError(
                f"broker {self._node_id} exited before its controlled shutdown was complete; "
                f"its log is {self.broker.log_file}"
            )

    def _check(self, action: Action) -> None:
        if self._is_closed:
            raise ClusterStateError("the mock has stopped")
        find_next_status(f"broker {self._node_id}", self.status, action)

    def _set_status(self, status: NodeStatus) -> None:
        self.status = status
        self._cluster.changes.notify()

    def _follow_launch(self, joining_ids: Collection[int], previous: _Machine | None = None) -> None:
        broker = self.broker
        _log.info("starting real broker %d (Kafka %s); its log is %s", self._node_id, broker.version, broker.log_file)
        self._launch = _Launch(previous=previous)
        self._set_status(NodeStatus.STARTING)
        readiness = BrokerReadiness(self._cluster, self._config, self._node_id, joining_ids)
        self._cluster.nursery.start_soon(self._follow_process, self._launch, readiness)

    async def _follow_process(self, launch: _Launch, readiness: BrokerReadiness) -> None:
        try:
            with launch.scope:
                await self._complete_start(readiness)
                await trio.to_thread.run_sync(self.broker.discard_old_disk)
                self._held_ports.close()
                self._set_status(NodeStatus.RUNNING)
                launch.was_ready = True
                launch.ready_or_ended.set()
                await self._wait_for_exit()
        except (RealBrokerError, OSError) as error:
            launch.error = error
        finally:
            with trio.CancelScope(shield=True):
                await self._end_process()
            launch.ready_or_ended.set()
            launch.ended.set()

    async def _complete_start(self, readiness: BrokerReadiness) -> None:
        timeout_s = READY_TIMEOUT_S + _TIMEOUT_PER_BROKER_S * len(self._config.node_ids)
        if self._node_id in self._cluster.state.committed.brokers:
            timeout_s += self._session_timeout_s
        with trio.move_on_after(timeout_s):
            await self._poll(partial(self._is_listening, readiness))
            if self._endpoints.proxy is not None:
                await self._endpoints.proxy.start(self._endpoints.bound_addresses, self._cluster.nursery)
            await self._poll(readiness.has_caught_up)
            self.broker.host, self.broker.port = self._endpoints.client_address
            return
        raise await self._build_error(f"is not ready after {timeout_s:.0f} s")

    async def _poll(self, condition: Callable[[], Awaitable[bool]]) -> None:
        while not await condition():
            if not self.broker.alive:
                raise await self._build_error("exited")
            await trio.sleep(POLL_S)

    async def _build_error(self, event: str) -> RealBrokerError:
        return RealBrokerError(await trio.to_thread.run_sync(self.broker.describe_failure, event))

    async def _is_listening(self, readiness: BrokerReadiness) -> bool:
        """Return whether the process is unfenced and has bound its ports, and record those that it has chosen."""
        registration = readiness.find_registration()
        if registration is None or not await accepts_connections(self._endpoints.bound_addresses.values()):
            return False
        self._endpoints.record_ports(registration)
        return True

    async def _wait_for_exit(self) -> None:
        while self.broker.alive:
            # A broker that shuts down closes its listeners some time before it exits.
            is_stopping = self.status is NodeStatus.STOPPING
            proxy = self._endpoints.proxy
            if is_stopping and proxy and not await accepts_connections(self._endpoints.bound_addresses.values()):
                await proxy.aclose()
            await trio.sleep(_WATCH_INTERVAL_S)
        if self.status is not NodeStatus.STOPPING:
            _log.error("real broker %d exited; its log is %s", self._node_id, self.broker.log_file)

    async def _end_process(self) -> None:
        self._launch.scope.cancel()
        self._set_status(NodeStatus.STOPPING)
        if not self._is_closed:
            # Failing to start that process must not keep the broker alive.
            with suppress(OSError):
                self.broker.supervise_directory()
        self.broker.terminate()
        if self._endpoints.proxy is not None:
            await self._endpoints.proxy.aclose()
        # If only its supervisor has died, the broker itself still runs.
        await trio.to_thread.run_sync(self.broker.kill)
        launch = self._launch
        if launch.previous is not None and not launch.was_ready:
            self._install(launch.previous)
            await trio.to_thread.run_sync(self.broker.restore_old_disk)
        else:
            await trio.to_thread.run_sync(self.broker.discard_old_disk)
        # The next start reports a port that is still taken then.
        with suppress(ListenError):
            self._hold_ports(self._endpoints)
        self._set_status(NodeStatus.DOWN)

    def _hold_ports(self, endpoints: BrokerEndpoints) -> None:
        held_ports = endpoints.hold()
        self._held_ports.close()
        self._held_ports = held_ports
