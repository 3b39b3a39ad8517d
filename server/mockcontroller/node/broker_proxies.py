"""Opens and runs the proxies of ``--proxy-brokers``. Imported only for that option."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto.protocol.addresses import Address
from mockcontroller.faults.injector import FaultInjector
from mockcontroller.node.cluster import Cluster
from mockcontroller.node.ports import listen_for
from mockcontroller.node.real_broker_config import BrokerAddresses
from mockcontroller.options.listener_config import loopback_of
from mockcontroller.proxy.server import BrokerProxy
from mockcontroller.proxy.session import ProxyHooks
from mockcontroller.real_kafka.process import reserve_port

if TYPE_CHECKING:
    from collections.abc import Awaitable, Sequence

    from mockcontroller.exchange.requests import Reply, RequestContext
    from mockcontroller.faults.actions import Responder
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.node.real_broker_config import RealBrokerConfig


class BrokerProxies:
    """Runs one proxy for each real broker. `aclose` must be called even if `open` fails."""

    def __init__(self, cluster: Cluster, config: RealBrokerConfig) -> None:
        self._cluster = cluster
        self._config = config
        self._listeners: dict[int, Sequence[OpenListener]] = {}
        self._broker_addresses: dict[int, dict[str, Address]] = {}
        self._cancel_scopes = {node_id: trio.CancelScope() for node_id in config.node_ids}

    async def open(self) -> None:
        """Bind the listeners of all proxies. Raises ``ListenError``."""
        self._listeners |= await listen_for(self._config.node_ids, self._config.proxies)

    def start(self, node_id: int, nursery: trio.Nursery) -> dict[str, BrokerAddresses]:
        """Start a broker's proxy, and return the addresses that the broker must use, by listener name."""
        addresses = {}
        for listener in self._listeners[node_id]:
            bound = Address("127.0.0.1", reserve_port())
            addresses[listener.config.name] = BrokerAddresses(bound, listener.config.advertised)
        bound_addresses = {name: pair.bound for name, pair in addresses.items()}
        self._broker_addresses[node_id] = bound_addresses

        hooks = ProxyHooks(partial(self._cluster.report_request, node_id), self._respond)
        proxy = BrokerProxy(node_id, bound_addresses, self._cluster.plan.limits, hooks)
        nursery.start_soon(self._serve, node_id, proxy)
        return addresses

    def find_address(self, node_id: int) -> Address:
        """Return the address at which clients on this machine reach a broker's proxy."""
        first_listener = self._listeners[node_id][0]
        return loopback_of(first_listener.config.listen)

    async def can_connect(self, node_id: int) -> bool:
        """Return whether the broker itself accepts connections on all its proxied listeners.

        Kafka binds a fixed port only at the very end of its start.
        """
        for address in self._broker_addresses[node_id].values():
            try:
                stream = await trio.open_tcp_stream(*address)
            except OSError:
                return False
            await stream.aclose()
        return True

    def stop(self, node_id: int) -> None:
        """Close the listeners and connections of a broker's proxy, as the broker's exit would."""
        self._cancel_scopes[node_id].cancel()

    async def aclose(self) -> None:
        """Stop all proxies, and close their listeners."""
        for node_id, listeners in self._listeners.items():
            self.stop(node_id)
            for listener in listeners:
                await listener.aclose()

    async def _serve(self, node_id: int, proxy: BrokerProxy) -> None:
        with self._cancel_scopes[node_id]:
            await proxy.serve(self._listeners[node_id])

    def _respond(self, broker: Responder, context: RequestContext) -> Reply | Awaitable[Reply]:
        faults = self._cluster.faults
        if not faults:
            return broker.answer(context)
        return FaultInjector(broker, faults, self._cluster).answer(context)
