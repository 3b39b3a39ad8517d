"""Hosts as ACLs name them: addresses in Java's form, and ranges of them (CIDR, from 4.4 on).

Ranges are parsed as Kafka parses them, which differs from both Java and Python:

* Numbers may have leading zeros.
* Bits beyond the prefix are ignored.
* The prefix length of an IPv6 range may have a sign.
* A zone must be a number, and is ignored.
* 0.0.0.0 is in no range.
"""

from __future__ import annotations

import re
from functools import lru_cache
from ipaddress import AddressValueError, IPv4Address, IPv6Address, ip_address
from typing import NamedTuple

from kafkaproto.kraft.metadata.acls import is_range

_IPV4_RANGE = re.compile(r"([0-9]{1,3})\.([0-9]{1,3})\.([0-9]{1,3})\.([0-9]{1,3})/([0-9]{1,2})")
_PREFIX_LENGTH = re.compile(r"[+-]?[0-9]+")
_ZONE = re.compile(r"[0-9]+")
_IPV4_BITS = 32
_IPV6_BITS = 128
_BYTE_MAX = 255
_UNSPECIFIED = IPv4Address(0)


class HostRange(NamedTuple):
    """The addresses of one IP version whose first ``prefix_length`` bits equal those of ``address``."""

    address: IPv4Address | IPv6Address
    prefix_length: int

    def __contains__(self, address: object) -> bool:
        if type(address) is not type(self.address) or address == _UNSPECIFIED:
            return False
        assert isinstance(address, IPv4Address | IPv6Address)
        host_bits = address.max_prefixlen - self.prefix_length
        return int(address) >> host_bits == int(self.address) >> host_bits


@lru_cache(maxsize=1024)
def parse_range(text: str) -> HostRange:
    """Parse a range such as ``10.0.0.0/8`` or ``fe80::/10``. Raises ValueError."""
    return _parse_ipv6_range(text) if ":" in text else _parse_ipv4_range(text)


def is_in_range(host: str, pattern: str) -> bool:
    """Return whether ``pattern`` is a range that contains the host. An invalid range contains no host."""
    if not is_range(pattern):
        return False
    address, _, _zone = host.partition("%")
    try:
        return ip_address(address) in parse_range(pattern)
    except ValueError:
        return False


@lru_cache(maxsize=64)
def ranges_around(host: str, patterns: frozenset[str]) -> tuple[str, ...]:
    """Return the ranges among ``patterns`` that contain the host.

    The result is cached, because a request needs it for each of its resources.
    """
    return tuple(pattern for pattern in patterns if is_in_range(host, pattern))


def client_host(peer: str) -> str:
    """Return the host of a peer name, such as ``127.0.0.1:40123`` or ``[::1]:40123``, in the form that ACLs use."""
    host, _, _port = peer.rpartition(":")
    return java_host(host.removeprefix("[").removesuffix("]"))


def java_host(host: str) -> str:
    """Format a client's address as Java does, which is the form that ACLs use: ``::1`` is ``0:0:0:0:0:0:0:1``.

    An IPv4 address in an IPv6 socket is written as IPv4.
    """
    address, percent, zone = host.partition("%")
    try:
        parsed = IPv6Address(address)
    except AddressValueError:
        return host
    if parsed.ipv4_mapped is not None:
        return str(parsed.ipv4_mapped)

    groups = [f"{int(group, 16):x}" for group in parsed.exploded.split(":")]
    return ":".join(groups) + percent + zone


def _parse_ipv4_range(text: str) -> HostRange:
    match = _IPV4_RANGE.fullmatch(text)
    if match is None:
        raise ValueError(f"invalid address range {text!r}: expected CIDR notation, such as 10.0.0.0/8")
    *octets, prefix_length = map(int, match.groups())
    if max(octets) > _BYTE_MAX:
        raise ValueError(f"{text!r}: a part of the address is over {_BYTE_MAX}")
    if prefix_length > _IPV4_BITS:
        raise ValueError(f"{text!r}: the prefix length is over {_IPV4_BITS}")
    return HostRange(IPv4Address(bytes(octets)), prefix_length)


def _parse_ipv6_range(text: str) -> HostRange:
    address, _, prefix_length = text.partition("/")
    if not _PREFIX_LENGTH.fullmatch(prefix_length) or not 0 <= int(prefix_length) <= _IPV6_BITS:
        raise ValueError(f"{text!r}: the prefix length must be a number from 0 to {_IPV6_BITS}")

    if address.startswith("[") and address.endswith("]"):
        address = address[1:-1]
    parsed = IPv6Address(address)
    has_named_zone = parsed.scope_id is not None and not _ZONE.fullmatch(parsed.scope_id)
    if has_named_zone or parsed.ipv4_mapped is not None:
        raise ValueError(f"{text!r}: a range must not have a named zone or an IPv4-mapped address")
    # The conversion through an integer drops the zone.
    return HostRange(IPv6Address(int(parsed)), int(prefix_length))
