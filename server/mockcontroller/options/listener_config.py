"""The configuration of one listener: its name, kind, security protocol and addresses."""

from __future__ import annotations

import socket
from collections.abc import Mapping
from types import MappingProxyType
from typing import Literal, NamedTuple, get_args

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.addresses import Address

ListenerKind = Literal["controller", "broker"]
"""The kinds of listeners, by their names in the release facts."""
LISTENER_KINDS: tuple[ListenerKind, ...] = get_args(ListenerKind)
LOCAL_HOSTS = ("localhost", "127.0.0.1", "::1")


class ListenerConfig(NamedTuple):
    """The configuration of one listener."""

    name: str
    kind: ListenerKind
    listen: Address
    """The address to bind. Port 0 means any free port."""
    advertise: Address | None = None
    """The address to advertise, by default ``listen``. Port 0 means the bound port."""
    protocol: str = "PLAINTEXT"
    """The name of a ``SecurityProtocol``."""
    settings: Mapping[str, str] = MappingProxyType({})
    """Kafka's ``ssl.*`` and ``sasl.*`` settings that apply to this listener, without a listener prefix."""
    binds_both_loopbacks: bool = False
    """Whether it also binds its port on 127.0.0.1 and ::1, so that no client of localhost reaches another server."""

    @property
    def advertised(self) -> Address:
        """The advertised address, with its defaults taken from ``listen``."""
        address = self.listen if self.advertise is None else self.advertise
        return address._replace(port=address.port or self.listen.port)

    def anywhere(self) -> ListenerConfig:
        """Return a copy of the listener that binds and advertises any free port."""
        advertise = None if self.advertise is None else self.advertise._replace(port=0)
        return self._replace(listen=self.listen._replace(port=0), advertise=advertise)


class ListenerAddresses(NamedTuple):
    """The addresses of a listener, and the options or settings that set them."""

    name: str
    listen: Address
    advertise: Address | None
    said_by: tuple[str, str]
    """The names of the options or settings for ``listen`` and for ``advertise``, which errors quote."""

    def config(self, kind: ListenerKind, *, several_nodes: bool, nodes_option: str = "--nodes") -> ListenerConfig:
        """Build a plaintext listener. Raises ``OptionError`` if its address cannot be advertised.

        ``nodes_option`` is the option that asks for several nodes, which an error quotes.
        """
        listener = ListenerConfig(self.name, kind, self.listen, self.advertise)
        listen_source, advertise_source = self.said_by
        if is_wildcard(listener.advertised.host):
            source = listen_source if self.advertise is None else advertise_source
            raise OptionError(
                f"{source}: clients can't connect to {listener.advertised}; set an address with {advertise_source}"
            )
        if several_nodes and self.advertise is not None and self.advertise.port:
            raise OptionError(
                f"{advertise_source}: each of {nodes_option} advertises its own port; give only the host, as in "
                f"{self.advertise.host}:0"
            )
        return listener


def for_lookup(host: str) -> str | bytes | None:
    """Convert a host to the argument of ``getaddrinfo``. An empty host becomes ``None``.

    Passing bytes avoids loading the IDNA tables for an IPv4 address.
    """
    try:
        socket.inet_pton(socket.AF_INET, host)
    except OSError:
        return host or None
    return host.encode("ascii")


def is_wildcard(host: str) -> bool:
    """Return whether the host is a wildcard address, to which no client can connect."""
    try:
        infos = socket.getaddrinfo(
            for_lookup(host), 0, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST | socket.AI_PASSIVE
        )
    except OSError:
        # Only numeric hosts are resolved here, and a host name is never a wildcard.
        return False
    socket_addresses = [socket_address for *_, socket_address in infos]
    return any(ip_address in {"0.0.0.0", "::"} for ip_address, *_ in socket_addresses)


def loopback_of(bound: Address) -> Address:
    """Return the address at which a local client reaches a listener: its own, or loopback for a wildcard."""
    if not is_wildcard(bound.host):
        return bound
    loopback_host = "::1" if ":" in bound.host else "127.0.0.1"
    return Address(loopback_host, bound.port)
