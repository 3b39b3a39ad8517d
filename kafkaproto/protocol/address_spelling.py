"""Gives each host one spelling, so that addresses can be compared. No name is resolved."""

from __future__ import annotations

import ipaddress
import socket
from contextlib import suppress

from kafkaproto.protocol.addresses import Address


def normalize_address(host: str, port: int) -> Address:
    """Return an address that equals each other spelling of it."""
    return Address(normalize_host(host), port)


def normalize_host(host: str) -> str:
    """Return one spelling for each name and address."""
    with suppress(ValueError):
        address = ipaddress.IPv6Address(host)
        return str(address.ipv4_mapped or address)
    with suppress(OSError, ValueError):
        # This also reads short forms such as 127.1.
        return socket.inet_ntoa(socket.inet_aton(host))
    return host.lower().removesuffix(".")
