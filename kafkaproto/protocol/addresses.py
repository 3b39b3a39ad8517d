"""Reads addresses as ``HOST:PORT``, and lists of them as in Kafka's ``bootstrap.servers``."""

from __future__ import annotations

import re
from collections.abc import Iterable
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
