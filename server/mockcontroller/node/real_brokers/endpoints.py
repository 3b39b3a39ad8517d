"""The addresses of one real broker, and of its proxy if it has one."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import ExitStack
from typing import TYPE_CHECKING

from kafkaproto.protocol.addresses import Address
from mockcontroller.node.ports import hold_ports
from mockcontroller.node.real_brokers.config import BrokerAddresses
from mockcontroller.real_kafka.process import reserve_port

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.brokers import BrokerRegistration
    from mockcontroller.node.real_brokers.proxies import ProxyRunner


class BrokerEndpoints:
    """Where a broker listens. ``hosts`` has the host of each listener by name, and a client listener comes first."""

    def __init__(self, hosts: Mapping[str, str], proxy: ProxyRunner | None) -> None:
        self._hosts = hosts
        self.proxy = proxy
        self.by_listener = {} if proxy is None else proxy.choose_broker_addresses()
        """A listener without a proxy is added once the first process has registered its port."""

    @property
    def bound_addresses(self) -> dict[str, Address]:
        """The addresses that the process itself binds, by listener name."""
        return {name: addresses.bound for name, addresses in self.by_listener.items()}

    @property
    def client_address(self) -> Address:
        """The broker's entry in ``bootstrap.servers``."""
        if self.proxy is not None:
            return self.proxy.addresses[0]
        return self.by_listener[next(iter(self._hosts))].bound

    def record_ports(self, registration: BrokerRegistration) -> None:
        """Keep the ports that the process has chosen, for its later starts."""
        for endpoint in registration.endpoints:
            self._add_listener(endpoint.name, Address(endpoint.host, endpoint.port))

    def copy_to_new_ports(self) -> BrokerEndpoints:
        """Return endpoints with another port for every listener, as on another machine. Raises ``OptionError``."""
        moved = BrokerEndpoints(self._hosts, None if self.proxy is None else self.proxy.copy_to_new_ports())
        for name, host in self._hosts.items():
            moved._add_listener(name, Address(host, reserve_port()))
        return moved

    def hold(self) -> ExitStack:
        """Keep other sockets off the ports until the result is closed. Raises ``ListenError`` if one is taken."""
        proxy_addresses = [] if self.proxy is None else self.proxy.addresses
        ports = [address.port for address in self.bound_addresses.values()]
        ports += [address.port for address in proxy_addresses if address.host in ("127.0.0.1", "localhost")]
        return hold_ports(ports)

    def _add_listener(self, name: str, address: Address) -> None:
        self.by_listener.setdefault(name, BrokerAddresses(bound=address, advertised=address))
