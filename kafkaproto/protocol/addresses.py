"""Reads addresses as ``HOST:PORT``, lists of them, voter lists, and mappings between addresses."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

PORT_MAX = 65_535

_PREFIX = r"^(?:[0-9]+@)?(?:[A-Za-z0-9%+._-]*://)?"
"""A node id as in ``controller.quorum.voters``, or a listener name. Both are ignored."""


class Address(NamedTuple):
    """The name or IP address of a host, and a TCP port. ``str()`` gives the form that ``parse`` reads."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def is_wildcard(self) -> bool:
        """Whether the host stands for every address of a machine: empty, ``0.0.0.0`` or ``::`` in any spelling."""
        return not self.host.strip("0.:[]")

    @classmethod
    def parse(cls, text: str, *, remote: bool = False) -> Address:
        """Read ``HOST:PORT``, such as ``127.0.0.1:9093`` or ``[::1]:9093``. Raises ``ValueError`` if it is invalid.

        An address to listen on may have no host, as in ``:9093``, which means every address of the machine. Its port
        may be 0, which means any free one. A ``remote`` address is one to connect to, and needs both. It may have any
        host in brackets, as in Kafka.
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
        if any(sign in "[]/" or sign.isspace() or not sign.isprintable() for sign in host):
            raise ValueError(f"{text!r}: invalid host name or address")
        if remote and not host:
            raise ValueError(f"{text!r}: an address to connect to needs a host")
        lowest = 1 if remote else 0
        # int() alone would also accept a sign, blanks, underscores and the digits of other scripts.
        if not (port.isascii() and port.isdigit()) or not lowest <= int(port) <= PORT_MAX:
            raise ValueError(f"{text!r}: the port must be a number from {lowest} to {PORT_MAX}")
        return cls(host, int(port))


def parse_addresses(addresses: str | Iterable[str]) -> tuple[Address, ...]:
    """Read a list of addresses, as one string with commas or as several strings.

    Empty and repeated entries are left out. An entry may begin with a scheme, which is ignored. Raises ``ValueError``
    if an entry is invalid, or if there is none.
    """
    texts = (
        addresses.split(",")
        if isinstance(addresses, str)
        else [part for address in addresses for part in address.split(",")]
    )
    # Clients try the addresses in their order, which a dict keeps.
    found = dict.fromkeys(Address.parse(text.strip(), remote=True) for text in texts if text.strip())
    if not found:
        raise ValueError("no address given")
    return tuple(found)


def parse_voter(entry: str) -> tuple[int, Address]:
    """Read an entry of ``controller.quorum.voters``. Raises ``ValueError`` unless it is ``ID@HOST:PORT``."""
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
    """Read ``controller.quorum.voters``. Raises ``ValueError`` for an invalid entry."""
    return dict(parse_voter(entry) for entry in text.split(",") if entry.strip())


def parse_voter_id(entry: str) -> int:
    """Read ``ID``, or the id in ``ID@HOST:PORT``. Raises ``ValueError``."""
    if "@" not in entry:
        return int(entry)
    node_id, _ = parse_voter(entry)
    return node_id


AddressMappings = str | Iterable[str] | Mapping[str, str] | Mapping[Address, Address]
"""``ADVERTISED=LOCAL`` entries, or a mapping from advertised to local addresses."""


class AddressMap:
    """Where to dial advertised addresses. Host names match regardless of case, and mappings are not chained."""

    def __init__(self, local_addresses: Mapping[Address, Address]) -> None:
        self._local = {_fold(advertised): local for advertised, local in local_addresses.items()}
        self._pairs = tuple(local_addresses.items())

    @classmethod
    def parse(cls, mappings: AddressMappings) -> AddressMap:
        """Raises ``ValueError`` for an invalid entry, and for an address that is mapped to two others."""
        if isinstance(mappings, str):
            mappings = [mappings]
        elif isinstance(mappings, Mapping):
            mappings = [f"{advertised}={local}" for advertised, local in mappings.items()]
        local_addresses: dict[Address, Address] = {}
        for entry in mappings:
            if entry.count("=") != 1:
                raise ValueError("expected ADVERTISED=LOCAL, both as HOST:PORT, once for each address")
            advertised, local = (Address.parse(side.strip(), remote=True) for side in entry.split("="))
            for earlier, earlier_local in local_addresses.items():
                if _fold(earlier) == _fold(advertised) and earlier_local != local:
                    raise ValueError(f"{advertised} is mapped to both {earlier_local} and {local}")
            local_addresses[advertised] = local
        return cls(local_addresses)

    def __contains__(self, advertised: Address) -> bool:
        return _fold(advertised) in self._local

    def to_local(self, address: Address) -> Address:
        """The address to dial."""
        return self._local.get(_fold(address), address)

    def to_advertised(self, address: Address) -> Address:
        """The first advertised address that is mapped to this one, or else the address itself."""
        for advertised, local in self._pairs:
            if _fold(local) == _fold(address):
                return advertised
        return address

    def format_entries(self) -> tuple[str, ...]:
        return tuple(f"{advertised}={local}" for advertised, local in self._pairs)


def _fold(address: Address) -> Address:
    return Address(address.host.lower(), address.port)
