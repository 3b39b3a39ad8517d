"""Starts and stops one real node, together with the proxies of its listeners."""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from mockcontroller.node.errors import RealNodeError
from mockcontroller.node.node_life import Action, NodeStatus
from mockcontroller.node.process_runner import ProcessRunner, compute_start_timeout_s
from mockcontroller.node.real_brokers.probe import accepts_connections
from mockcontroller.node.real_brokers.proxies import ProxyRunner
from mockcontroller.node.real_nodes.process import NodeProcess
from mockcontroller.node.real_nodes.properties import build_properties

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.node.base_cluster import BaseCluster
    from mockcontroller.node.real_nodes.addresses import NodeAddresses
    from mockcontroller.options.listener_config import ListenerKind
    from mockcontroller.options.node import NodeConfig
    from mockcontroller.proxy.session import ProxyHooks
    from mockcontroller.real_kafka.tools import KafkaTools

_GRACE_PERIOD_S = 30.0
"""How long a shutdown may take, as by default in Kubernetes. Without a leader, a broker would wait five minutes."""

_log = logging.getLogger("mockcontroller.real_nodes")


class NodeRunner(ProcessRunner[NodeProcess]):
    """One real node across its restarts, from its empty disks until they are deleted."""

    def __init__(self, cluster: BaseCluster, config: NodeConfig, addresses: NodeAddresses, tools: KafkaTools) -> None:
        self.node_id = config.node_id
        self.own_properties: Mapping[str, str] = {}
        """The properties of its restarts that no option of the mock covers."""
        self._cluster = cluster
        self._addresses = addresses
        self._listeners = addresses.get_listeners(config.node_id)
        self._proxies: dict[str, ProxyRunner] = {}
        """The proxies that listen, by listener name."""
        self._hooks: ProxyHooks | None = None
        self._turns = trio.Lock()
        super().__init__(cluster, NodeProcess(config, cluster.cluster_id, self._listeners[0].listen, tools))

    @property
    def config(self) -> NodeConfig:
        """The config with which the node last started."""
        return self._cluster.plan.get_node(self.node_id)

    def find_address(self, kind: ListenerKind) -> Address:
        """Return the address behind the proxy of its first listener of that kind."""
        listener = next(listener for listener in self._listeners if listener.kind == kind)
        return self._addresses.find_bound(self.node_id, listener.name)

    def serves(self, kind: ListenerKind) -> bool:
        """Return whether clients can connect to all its listeners of that kind."""
        return all(listener.name in self._proxies for listener in self._listeners if listener.kind == kind)

    @asynccontextmanager
    async def turn(self, action: Action) -> AsyncIterator[None]:
        """Keep other actions waiting during the block, which begins once the node neither starts nor stops."""
        async with self._turns:
            if self.status is NodeStatus.STARTING:
                await self._launch.ready_or_ended.wait()
            if self.status is NodeStatus.STOPPING:
                await self._launch.ended.wait()
            await self._wait_for_dead_process()
            self.check(action)
            yield

    async def wait_for_actions(self) -> None:
        """Return once the actions that have or await a turn have ended."""
        async with self._turns:
            pass

    def launch(self, hooks: ProxyHooks, is_ready: Callable[[], Awaitable[bool]]) -> None:
        """Launch a process, and return at once. Raises `RealNodeError`."""
        self.check(Action.START)
        self.check_limit(added_count=1)
        plan = self._cluster.plan
        self._hooks = hooks
        self.process.version = self.process.tools.version
        self.process.settings = build_properties(plan, self.config, self._addresses, self.own_properties)
        try:
            self.process.launch()
        except (KafkaUnavailable, OSError) as error:
            raise RealNodeError(str(error)) from error

        async def has_started() -> bool:
            await self._follow_listeners()
            return await is_ready()

        timeout_s = compute_start_timeout_s(len(plan.nodes)) + self._session_timeout_s
        self._follow_launch(partial(self._poll, has_started), timeout_s)

    async def stop(self) -> None:
        """Return after a controlled shutdown, or after killing a node that takes too long."""
        timeout_s = _GRACE_PERIOD_S + self._session_timeout_s
        if not await self._shut_down(timeout_s):
            _log.warning("real node %d did not shut down within %g s, and was killed", self.node_id, timeout_s)

    @property
    def _session_timeout_s(self) -> float:
        """A broker's start may have to wait this long for its old session, and its stop for that of a dead broker."""
        return float(self.config.values["broker_session_timeout_ms"]) / 1000

    async def _follow_listeners(self) -> None:
        # Kafka opens its listeners one by one, a broker's only with a leader, and closes them before it exits.
        assert self._hooks is not None
        is_stopping = self.status is NodeStatus.STOPPING
        for listener in self._listeners:
            address = self._addresses.find_bound(self.node_id, listener.name)
            if listener.name in self._proxies:
                if is_stopping and not await accepts_connections([address]):
                    await self._proxies[listener.name].aclose()
            elif not is_stopping and await accepts_connections([address]):
                proxy = ProxyRunner(self.node_id, self._cluster.plan.limits, self._hooks, [listener])
                await proxy.start({listener.name: address}, self._cluster.nursery)
                self._proxies[listener.name] = proxy

    async def _close_proxies(self) -> None:
        while self._proxies:
            _, proxy = self._proxies.popitem()
            await proxy.aclose()
