"""Opens and runs the proxies of ``--proxy-brokers``. Imported only for that option."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.addresses import Address
from mockcontroller.faults.injector import FaultInjector
from mockcontroller.node.ports import close_listeners, listen_for
from mockcontroller.node.real_brokers.config import BrokerAddresses
from mockcontroller.options.listener_config import loopback_of
from mockcontroller.proxy.server import BrokerProxy
from mockcontroller.proxy.session import ProxyHooks
from mockcontroller.real_kafka.process import reserve_port

if TYPE_CHECKING:
    from collections.abc import Awaitable, Mapping, Sequence

    from mockcontroller.exchange.requests import Reply, RequestContext
    from mockcontroller.faults.actions import Responder
    from mockcontroller.listener.limits import Limits
    from mockcontroller.listener.server import OpenListener
    from mockcontroller.node.real_brokers.config import RealBrokerConfig
    from mockcontroller.node.real_brokers.host import BrokerHost
    from mockcontroller.options.listener_config import ListenerConfig


async def open_proxies(cluster: BrokerHost, config: RealBrokerConfig) -> dict[int, ProxyRunner]:
    """Bind the listeners of all proxies, and return the proxies by broker id. Raises ``ListenError``."""
    listeners = await listen_for(config.node_ids, config.proxies)
    proxies = {}
    for node_id, own_listeners in listeners.items():
        hooks = ProxyHooks(partial(cluster.report_request, node_id), partial(_respond, cluster))
        configs = [listener.config for listener in own_listeners]
        proxies[node_id] = ProxyRunner(node_id, cluster.plan.limits, hooks, configs, own_listeners)
    return proxies


def _respond(cluster: BrokerHost, broker: Responder, context: RequestContext) -> Reply | Awaitable[Reply]:
    if not cluster.faults:
        return broker.answer(context)
    return FaultInjector(broker, cluster.faults, cluster).answer(context)


class ProxyRunner:
    """Runs the proxy of one real broker, which listens only while the broker does. `aclose` must be called.

    ``listeners`` are those of ``configs``, if they are already open.
    """

    def __init__(
        self,
        node_id: int,
        limits: Limits,
        hooks: ProxyHooks,
        configs: Sequence[ListenerConfig],
        listeners: Sequence[OpenListener] = (),
    ) -> None:
        self._limits = limits
        self._hooks = hooks
        self._node_id = node_id
        self._listeners = listeners
        self._configs = configs
        self._cancel_scope = trio.CancelScope()
        self._has_ended = trio.Event()
        self._has_ended.set()

    @property
    def addresses(self) -> list[Address]:
        """The addresses at which clients on this machine reach its listeners."""
        return [loopback_of(config.listen) for config in self._configs]

    def choose_broker_addresses(self) -> dict[str, BrokerAddresses]:
        """Return the addresses that the broker must use, by listener name."""
        return {
            config.name: BrokerAddresses(Address("127.0.0.1", reserve_port()), config.advertised)
            for config in self._configs
        }

    def copy_to_new_ports(self) -> ProxyRunner:
        """Return a proxy for the same broker at other ports. Raises `OptionError` if clients could not reach them."""
        configs = []
        for config in self._configs:
            if config.advertised.port != config.listen.port:
                raise OptionError(f"new_port: the broker advertises {config.advertised}, which leads to its old port")
            configs.append(config.anywhere()._replace(listen=config.listen._replace(port=reserve_port())))
        return ProxyRunner(self._node_id, self._limits, self._hooks, configs)

    async def start(self, broker_addresses: Mapping[str, Address], nursery: trio.Nursery) -> None:
        """Serve clients until `aclose`. After that, this binds the same ports again, or raises ``ListenError``."""
        if not self._listeners:
            self._listeners = (await listen_for([self._node_id], self._configs))[self._node_id]
        proxy = BrokerProxy(self._node_id, broker_addresses, self._limits, self._hooks)
        self._cancel_scope = trio.CancelScope()
        self._has_ended = trio.Event()
        nursery.start_soon(self._serve, proxy)

    async def aclose(self) -> None:
        """Close the listeners and connections, as the broker's exit would."""
        self._cancel_scope.cancel()
        await self._has_ended.wait()
        await close_listeners([self._listeners])
        self._listeners = ()

    async def _serve(self, proxy: BrokerProxy) -> None:
        try:
            with self._cancel_scope:
                await proxy.serve(self._listeners)
        finally:
            self._has_ended.set()
