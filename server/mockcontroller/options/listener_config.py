"""One listener: its name, kind, security protocol and addresses."""

from __future__ import annotations

import socket
from collections.abc import Mapping
from types import MappingProxyType
from typing import Literal, NamedTuple, get_args

from kafkaproto.protocol.addresses import Address
from mockcontroller.options.table import OptionError

ListenerKind = Literal["controller", "broker"]
"""The kinds of listeners, by their names in the release facts."""
LISTENER_KINDS: tuple[ListenerKind, ...] = get_args(ListenerKind)


class ListenerConfig(NamedTuple):
    """One listener.

    * ``listen`` is the address that it is bound to. Port 0 is any free one.
    * ``advertise`` is the advertised address, by default ``listen``. Port 0 stands for the bound port.
    * ``protocol`` is the name of a ``SecurityProtocol``.
    * ``settings`` are Kafka's own ``ssl.*`` and ``sasl.*`` settings, as they count for this listener.
    """

    name: str
    kind: ListenerKind
    listen: Address
    advertise: Address | None = None
    protocol: str = "PLAINTEXT"
    settings: Mapping[str, str] = MappingProxyType({})

    @property
    def advertised(self) -> Address:
        """The advertised address."""
        reported = self.listen if self.advertise is None else self.advertise
        return reported._replace(port=reported.port or self.listen.port)

    def anywhere(self) -> ListenerConfig:
        """The same listener at any free port."""
        advertise = None if self.advertise is None else self.advertise._replace(port=0)
        return self._replace(listen=self.listen._replace(port=0), advertise=advertise)


class ListenerAddresses(NamedTuple):
    """The addresses of a listener, and the options or settings that set them."""

    name: str
    listen: Address
    advertise: Address | None
    said_by: tuple[str, str]

    def config(self, kind: ListenerKind, *, several_nodes: bool, nodes_option: str = "--nodes") -> ListenerConfig:
        """The listener, as plaintext. Raises ``OptionError`` if its address cannot be advertised.

        ``nodes_option`` is the option that asks for the several nodes.
        """
        found = ListenerConfig(self.name, kind, self.listen, self.advertise)
        by, advertise_by = self.said_by
        if is_wildcard(found.advertised.host):
            by = by if self.advertise is None else advertise_by
            raise OptionError(f"{by}: clients can't connect to {found.advertised}; set an address with {advertise_by}")
        if several_nodes and self.advertise is not None and self.advertise.port:
            host = self.advertise.host
            raise OptionError(
                f"{advertise_by}: each of {nodes_option} advertises its own port; give only the host, as in {host}:0"
            )
        return found


def for_lookup(host: str) -> str | bytes | None:
    """The host as ``getaddrinfo`` takes it. It is ``None`` if there is none.

    Passing bytes avoids loading the IDNA tables for an IPv4 address.
    """
    try:
        socket.inet_pton(socket.AF_INET, host)
    except OSError:
        return host or None
    return host.encode("ascii")


def is_wildcard(host: str) -> bool:
    """Whether the host is a wildcard, so that no client can connect to it by that name."""
    try:
        infos = socket.getaddrinfo(
            for_lookup(host), 0, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST | socket.AI_PASSIVE
        )
    except OSError:
        return False
    return any(info[4][0] in {"0.0.0.0", "::"} for info in infos)


def loopback_of(bound: Address) -> Address:
    """The address by which a client on this machine reaches a listener. For a wildcard it is the loopback address."""
    if not is_wildcard(bound.host):
        return bound
    return Address("::1" if ":" in bound.host else "127.0.0.1", bound.port)
