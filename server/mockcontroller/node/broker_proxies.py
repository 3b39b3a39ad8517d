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
    """One proxy for each real broker. `aclose` must be called even if `open` fails."""

    def __init__(self, cluster: Cluster, config: RealBrokerConfig) -> None:
        self._cluster = cluster
        self._config = config
        self._listeners: dict[int, Sequence[OpenListener]] = {}
        self._broker_addresses: dict[int, dict[str, Address]] = {}
        self._scopes = {node_id: trio.CancelScope() for node_id in config.node_ids}

    async def open(self) -> None:
        """Bind the addresses. Raises ``ListenError``."""
        self._listeners |= await listen_for(self._config.node_ids, self._config.proxies)

    def start(self, node_id: int, nursery: trio.Nursery) -> dict[str, BrokerAddresses]:
        """Serve that broker's clients. Returns what the broker must bind and advertise, by listener name."""
        addresses = {
            listener.config.name: BrokerAddresses(Address("127.0.0.1", reserve_port()), listener.config.advertised)
            for listener in self._listeners[node_id]
        }
        hooks = ProxyHooks(partial(self._cluster.note_request, node_id), self._answer)
        bound = {name: pair.bound for name, pair in addresses.items()}
        self._broker_addresses[node_id] = bound
        nursery.start_soon(self._serve, node_id, BrokerProxy(node_id, bound, self._cluster.plan.limits, hooks))
        return addresses

    def find_address(self, node_id: int) -> Address:
        """Where clients on this machine reach that broker."""
        return loopback_of(self._listeners[node_id][0].config.listen)

    async def can_connect(self, node_id: int) -> bool:
        """Whether the broker listens behind its proxy. Kafka binds a fixed port only at the very end of its start."""
        for address in self._broker_addresses[node_id].values():
            try:
                stream = await trio.open_tcp_stream(*address)
            except OSError:
                return False
            await stream.aclose()
        return True

    def stop(self, node_id: int) -> None:
        """Close that proxy's listeners and connections, as the end of its broker would."""
        self._scopes[node_id].cancel()

    async def aclose(self) -> None:
        """Stop all."""
        for node_id, listeners in self._listeners.items():
            self.stop(node_id)
            for listener in listeners:
                await listener.aclose()

    async def _serve(self, node_id: int, proxy: BrokerProxy) -> None:
        with self._scopes[node_id]:
            await proxy.serve(self._listeners[node_id])

    def _answer(self, broker: Responder, context: RequestContext) -> Reply | Awaitable[Reply]:
        faults = self._cluster.faults
        return FaultInjector(broker, faults, self._cluster).answer(context) if faults else broker.answer(context)
