"""Starts and stops one broker of ``--real-brokers``, together with its proxy."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import trio

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from mockcontroller.node.errors import ClusterStateError, RealBrokerError
from mockcontroller.node.node_life import Action, NodeStatus
from mockcontroller.node.ports import ListenError
from mockcontroller.node.process_runner import ProcessRunner, compute_start_timeout_s
from mockcontroller.node.real_brokers.config import BrokerSettings, RealBrokerConfig
from mockcontroller.node.real_brokers.endpoints import BrokerEndpoints
from mockcontroller.node.real_brokers.probe import accepts_connections
from mockcontroller.node.real_brokers.readiness import BrokerReadiness
from mockcontroller.node.real_brokers.restart import BrokerChanges, change_settings
from mockcontroller.real_kafka.supervised_broker import SupervisedBroker
from mockcontroller.real_kafka.tools import KafkaTools

if TYPE_CHECKING:
    from mockcontroller.node.real_brokers.host import BrokerHost
    from mockcontroller.node.real_brokers.proxies import ProxyRunner
    from mockcontroller.real_kafka.quorum_member import Quorum

_SHUTDOWN_TIMEOUT_S = 60.0


class _Machine(NamedTuple):
    """All that a restart can replace, except the disk."""

    settings: BrokerSettings
    tools: KafkaTools
    endpoints: BrokerEndpoints


class BrokerRunner(ProcessRunner[SupervisedBroker]):
    """One real broker across its restarts."""

    error_type = RealBrokerError

    def __init__(
        self, cluster: BrokerHost, config: RealBrokerConfig, quorum: Quorum, node_id: int, proxy: ProxyRunner | None
    ) -> None:
        self._cluster = cluster
        self._node_id = node_id
        self._endpoints = BrokerEndpoints(config.hosts, proxy)
        self._held_ports = ExitStack()
        self._previous: _Machine | None = None
        """What a restart has replaced. Unless it becomes ready, that and the disk are restored, so nothing is lost."""
        super().__init__(cluster, SupervisedBroker(config.version, quorum, node_id, self._build_properties()))

    def launch(self) -> None:
        """Format the storage, and launch the first process, which joins together with all other brokers."""
        self.process.format()
        self.process.launch()
        self._follow_start(joining_ids=self._config.node_ids)

    async def start(self, changes: BrokerChanges) -> None:
        """Start the broker again, and keep the changes for later starts unless this one fails.

        Raises as `wait_until_ready` does.
        """
        new_tools = None if changes.version is None else await self.fetch_tools(partial(KafkaTools, changes.version))
        await self._wait_for_dead_process()
        self.check(Action.START)
        self.check_limit(added_count=1)
        previous = _Machine(self._config.settings_by_id[self._node_id], self.process.tools, self._endpoints)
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
                self.process.replace_disk()
            self.process.overrides = self._build_properties()
            self.process.launch()
        except (KafkaUnavailable, OSError) as error:
            self._install(previous)
            self.process.restore_old_disk()
            raise RealBrokerError(str(error)) from error
        self._previous = previous
        self._follow_start(joining_ids=[self._node_id])
        await self.wait_until_ready()

    async def stop(self) -> None:
        """Return after a controlled shutdown. If that takes too long, kill the broker and raise TimeoutError."""
        self.check(Action.STOP)
        if self._node_id not in self._cluster.state.committed.brokers:
            raise ClusterStateError(
                f"broker {self._node_id} is unregistered, so it cannot shut down in order; use kill"
            )
        timeout_s = _SHUTDOWN_TIMEOUT_S + self._session_timeout_s
        if not await self._shut_down(timeout_s):
            raise TimeoutError(
                f"broker {self._node_id} did not shut down within {timeout_s:g} s, and was killed; "
                "a controlled shutdown needs an active controller, and heartbeats of the other unfenced brokers"
            )
        self._verify_shutdown()

    async def aclose(self) -> None:
        await super().aclose()
        self._held_ports.close()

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
        self.process.tools = machine.tools
        self.process.version = machine.settings.version
        self.process.host, self.process.port = machine.endpoints.client_address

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
                f"its log is {self.process.log_file}"
            )

    def _follow_start(self, joining_ids: Collection[int]) -> None:
        timeout_s = compute_start_timeout_s(len(self._config.node_ids))
        if self._node_id in self._cluster.state.committed.brokers:
            timeout_s += self._session_timeout_s
        readiness = BrokerReadiness(self._cluster, self._config, self._node_id, joining_ids)
        self._follow_launch(partial(self._complete_start, readiness), timeout_s)

    async def _complete_start(self, readiness: BrokerReadiness) -> None:
        await self._poll(partial(self._is_listening, readiness))
        if self._endpoints.proxy is not None:
            await self._endpoints.proxy.start(self._endpoints.bound_addresses, self._cluster.nursery)
        await self._poll(readiness.has_caught_up)
        self.process.host, self.process.port = self._endpoints.client_address
        await trio.to_thread.run_sync(self.process.discard_old_disk)
        self._held_ports.close()

    async def _is_listening(self, readiness: BrokerReadiness) -> bool:
        """Return whether the process is unfenced and has bound its ports, and record those that it has chosen."""
        registration = readiness.find_registration()
        if registration is None or not await accepts_connections(self._endpoints.bound_addresses.values()):
            return False
        self._endpoints.record_ports(registration)
        return True

    async def _follow_listeners(self) -> None:
        # A broker that shuts down closes its listeners some time before it exits.
        is_stopping = self.status is NodeStatus.STOPPING
        proxy = self._endpoints.proxy
        if is_stopping and proxy and not await accepts_connections(self._endpoints.bound_addresses.values()):
            await proxy.aclose()

    async def _close_proxies(self) -> None:
        if self._endpoints.proxy is not None:
            await self._endpoints.proxy.aclose()

    async def _clean_up(self, *, was_ready: bool) -> None:
        if self._previous is not None and not was_ready:
            self._install(self._previous)
            await trio.to_thread.run_sync(self.process.restore_old_disk)
        else:
            await trio.to_thread.run_sync(self.process.discard_old_disk)
        # The next start reports a port that is still taken then.
        with suppress(ListenError):
            self._hold_ports(self._endpoints)

    def _hold_ports(self, endpoints: BrokerEndpoints) -> None:
        held_ports = endpoints.hold()
        self._held_ports.close()
        self._held_ports = held_ports
