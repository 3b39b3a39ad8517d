"""The listeners in front of one real broker."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

import trio

from kafkaproto.kraft.controller_rules.acl_hosts import client_host
from mockcontroller.exchange.requests import Client
from mockcontroller.listener.server import SessionServer
from mockcontroller.proxy.session import ProxyHooks, ProxySession

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.listener.limits import Limits
    from mockcontroller.options.listener_config import ListenerConfig


class BrokerProxy(SessionServer[ProxySession]):
    """Accepts the clients of one real broker, and runs a `ProxySession` for each.

    ``broker_addresses`` are the addresses at which the broker itself listens, by listener name.
    """

    def __init__(
        self, node_id: int, broker_addresses: Mapping[str, Address], limits: Limits, hooks: ProxyHooks
    ) -> None:
        super().__init__(limits)
        self._node_id = node_id
        self._broker_addresses = broker_addresses
        self._hooks = hooks

    def _create_session(
        self, stream: trio.abc.Stream, peer: str, listener: ListenerConfig, background_nursery: trio.Nursery
    ) -> ProxySession:
        assert isinstance(stream, trio.SocketStream), "a proxy serves only its own TCP listeners"
        return ProxySession(
            stream,
            Client(peer, client_host(peer), listener.name, kind=listener.kind, proxied=True),
            node_id=self._node_id,
            broker_address=self._broker_addresses[listener.name],
            limits=self.limits,
            hooks=self._hooks,
            requires_sasl=listener.protocol.startswith("SASL_"),
        )
