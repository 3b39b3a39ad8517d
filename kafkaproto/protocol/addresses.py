"""Parses ``HOST:PORT`` addresses, address lists, voter lists, and mappings between addresses."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

PORT_MAX = 65_535

LOOPBACK_HOSTS = ("127.0.0.1", "::1")
"""What localhost stands for."""

_PREFIX = r"^(?:[0-9]+@)?(?:[A-Za-z0-9%+._-]*://)?"
"""A node id as in ``controller.quorum.voters``, or a listener name. Both are ignored."""


class Address(NamedTuple):
    """The name or IP address of a host, and a TCP port. ``str()`` gives the form that ``parse`` reads."""

    host: str
    port: int

    def __str__(self) -> str:
        if ":" in self.host:
            return f"[{self.host}]:{self.port}"
        return f"{self.host}:{self.port}"

    @property
    def is_wildcard(self) -> bool:
        """Whether the host means every local address: empty, ``0.0.0.0``, or ``::`` in any spelling."""
        return not self.host.strip("0.:[]")

    @property
    def is_loopback(self) -> bool:
        """Whether only programs of the same machine reach the host. No name is resolved."""
        from ipaddress import ip_address

        try:
            return ip_address(self.host).is_loopback
        except ValueError:
            return self.host.lower() == "localhost"

    @classmethod
    def parse(cls, text: str, *, remote: bool = False) -> Address:
        """Parse ``HOST:PORT``, such as ``127.0.0.1:9093`` or ``[::1]:9093``. Raises ``ValueError`` if it is invalid.

        An address to listen on may omit the host, as in ``:9093``, which means every local address. Its port may be 0,
        which means any free port. A ``remote`` address is an address to connect to, so it needs a host and a non-zero
        port. As in Kafka, any host of a remote address may be in brackets.
        """
        host, colon, port = re.sub(_PREFIX, "", text).rpartition(":")
        if not colon:
            raise ValueError(f"{text!r} has no port (expected HOST:PORT, as 127.0.0.1:9093 or [::1]:9093)")

        if host.startswith("[") and host.endswith("]"):
            host = host[1:-1]
            if ":" not in host and not remote:
                raise ValueError(f"{text!r}: only an IPv6 address is written in brackets")
        elif ":" in host:
            raise ValueError(f"{text!r}: an IPv6 address is written in brackets, as [::1]:9093")
        if any(char in "[]/" or char.isspace() or not char.isprintable() for char in host):
            raise ValueError(f"{text!r}: invalid host name or address")
        if remote and not host:
            raise ValueError(f"{text!r}: an address to connect to needs a host")

        min_port = 1 if remote else 0
        # int() alone would also accept a sign, whitespace, underscores and non-ASCII digits.
        is_decimal = port.isascii() and port.isdigit()
        if not is_decimal or not min_port <= int(port) <= PORT_MAX:
            raise ValueError(f"{text!r}: the port must be a number from {min_port} to {PORT_MAX}")
        return cls(host, int(port))


def is_same_address(first: Address, second: Address) -> bool:
    """Return whether two addresses have the same port and host name.

    Host names are compared as text, since only the nodes' own resolvers know which machine a name refers to.
    """
    return first.port == second.port and first.host.lower() == second.host.lower()


def is_local_only(address: Address) -> bool:
    """Return whether every machine that connects to the address would reach only itself."""
    return address.is_wildcard or address.host.lower() in ("localhost", *LOOPBACK_HOSTS)


def parse_addresses(addresses: str | Iterable[str]) -> tuple[Address, ...]:
    """Parse a list of addresses, given as one comma-separated string or as several such strings.

    Empty and repeated entries are omitted. An entry may begin with a scheme, which is ignored. Raises ``ValueError``
    if an entry is invalid, or if there are no entries.
    """
    if isinstance(addresses, str):
        addresses = [addresses]
    entries = []
    for text in addresses:
        entries += [entry.strip() for entry in text.split(",")]

    parsed = [Address.parse(entry, remote=True) for entry in entries if entry]
    if not parsed:
        raise ValueError("no address given")
    # Clients try the addresses in order, so duplicates are removed with a dict, which keeps the order.
    return tuple(dict.fromkeys(parsed))


def parse_voter(entry: str) -> tuple[int, Address]:
    """Parse an entry of ``controller.quorum.voters`` into its node id and address.

    Raises ``ValueError`` unless the entry has the form ``ID@HOST:PORT``.
    """
    node_id, _, address = entry.strip().partition("@")
    # Kafka also accepts an IPv6 address without brackets here, and any host with them.
    host, colon, port = re.sub(_PREFIX, "", address).rpartition(":")
    host = host.removeprefix("[").removesuffix("]")
    if ":" in host:
        host = f"[{host}]"
    try:
        return int(node_id), Address.parse(f"{host}{colon}{port}")
    except ValueError:
        raise ValueError(f"{entry!r} is not of the form ID@HOST:PORT") from None


def parse_voter_list(text: str) -> dict[int, Address]:
    """Parse ``controller.quorum.voters`` into addresses by node id. Raises ``ValueError`` for an invalid entry."""
    return dict(parse_voter(entry) for entry in text.split(",") if entry.strip())


def parse_voter_id(entry: str) -> int:
    """Parse the node id from ``ID`` or ``ID@HOST:PORT``. Raises ``ValueError`` if the entry is invalid."""
    if "@" not in entry:
        return int(entry)
    node_id, _ = parse_voter(entry)
    return node_id


AddressMappings = str | Iterable[str] | Mapping[str, str] | Mapping[Address, Address]
"""``ADVERTISED=LOCAL`` entries, or a mapping from advertised to local addresses."""


class AddressMap:
    """Maps advertised addresses to the local addresses at which they are reachable.

    Host names match regardless of case, and mappings are not chained.
    """

    def __init__(self, local_addresses: Mapping[Address, Address]) -> None:
        self._local = {_lowercase_host(advertised): local for advertised, local in local_addresses.items()}
        self._pairs = tuple(local_addresses.items())

    @classmethod
    def parse(cls, mappings: AddressMappings) -> AddressMap:
        """Build a map from ``ADVERTISED=LOCAL`` entries, or from a mapping of advertised to local addresses.

        Raises ``ValueError`` for an invalid entry, and for an address that is mapped to two different addresses.
        """
        if isinstance(mappings, str):
            mappings = [mappings]
        elif isinstance(mappings, Mapping):
            mappings = [f"{advertised}={local}" for advertised, local in mappings.items()]

        local_addresses: dict[Address, Address] = {}
        for entry in mappings:
            if entry.count("=") != 1:
                raise ValueError("expected ADVERTISED=LOCAL, both as HOST:PORT, once for each address")
            advertised_text, local_text = entry.split("=")
            advertised = Address.parse(advertised_text.strip(), remote=True)
            local = Address.parse(local_text.strip(), remote=True)

            for earlier, earlier_local in local_addresses.items():
                if _lowercase_host(earlier) == _lowercase_host(advertised) and earlier_local != local:
                    raise ValueError(f"{advertised} is mapped to both {earlier_local} and {local}")
            local_addresses[advertised] = local
        return cls(local_addresses)

    def __contains__(self, advertised: Address) -> bool:
        return _lowercase_host(advertised) in self._local

    def to_local(self, address: Address) -> Address:
        """Return the local address for an advertised address, or the address itself if it is not mapped."""
        return self._local.get(_lowercase_host(address), address)

    def to_advertised(self, address: Address) -> Address:
        """Return the first advertised address that is mapped to a local address, or else the address itself."""
        for advertised, local in self._pairs:
            if _lowercase_host(local) == _lowercase_host(address):
                return advertised
        return address

    def format_entries(self) -> tuple[str, ...]:
        """Return the mappings as ``ADVERTISED=LOCAL`` entries."""
        return tuple(f"{advertised}={local}" for advertised, local in self._pairs)


def _lowercase_host(address: Address) -> Address:
    return Address(address.host.lower(), address.port)
