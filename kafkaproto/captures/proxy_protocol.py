"""Parses the PROXY protocol header, versions 1 and 2, in which a load balancer names the client of a connection."""

from __future__ import annotations

import struct
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import NamedTuple

from kafkaproto.protocol.addresses import PORT_MAX, Address

_V1_SIGNATURE = b"PROXY "
_V2_SIGNATURE = b"\r\n\r\n\0\r\nQUIT\n"
SIGNATURES = (_V1_SIGNATURE, _V2_SIGNATURE)
"""The first bytes of each version. Read as length prefixes, both exceed Kafka's default limit for a request."""

_V1_END = b"\r\n"
_V1_MAX_SIZE = 107
_V1_FAMILIES: dict[str, type[IPv4Address | IPv6Address]] = {"TCP4": IPv4Address, "TCP6": IPv6Address}

_V2_HEAD = struct.Struct(f">{len(_V2_SIGNATURE)}xBBH")
"""Version with command, address family with transport, and the length of the rest."""
_V2_LOCAL_COMMAND = 0x20
_V2_PROXY_COMMAND = 0x21
_V2_UNSPECIFIED_FAMILY = 0
_V2_ADDRESS_LAYOUTS = {
    _V2_UNSPECIFIED_FAMILY: None,
    1: struct.Struct(">4s4xH2x"),  # IPv4
    2: struct.Struct(">16s16xH2x"),  # IPv6
    3: None,  # Unix socket
}
"""The layout of the client's host and port for each address family, or ``None`` if the family has neither."""


class ProxyHeaderError(ValueError):
    """The bytes after the signature are not a valid header."""


class ProxyHeader(NamedTuple):
    """A parsed PROXY protocol header."""

    size: int
    """The size of the header in bytes."""
    client: Address | None
    """The client, or ``None`` for the load balancer's own connections and for clients without an IP address."""


def parse_proxy_header(data: bytes) -> ProxyHeader | None:
    """Parse bytes that start with one of `SIGNATURES`, or return ``None`` if the header is incomplete.

    Raises ``ProxyHeaderError`` if the header is invalid.
    """
    if data.startswith(_V1_SIGNATURE):
        return _parse_v1(data)
    return _parse_v2(data)


def _parse_v1(data: bytes) -> ProxyHeader | None:
    line, line_end, _ = data[:_V1_MAX_SIZE].partition(_V1_END)
    if not line_end:
        if len(data) >= _V1_MAX_SIZE:
            raise ProxyHeaderError(f"no line end within {_V1_MAX_SIZE} bytes")
        return None

    size = len(line) + len(line_end)
    text = line.removeprefix(_V1_SIGNATURE).decode("ascii", "replace")
    family, *fields = text.split(" ")
    if family == "UNKNOWN":
        return ProxyHeader(size, client=None)

    try:
        host, _, port, _ = fields
        address_class = _V1_FAMILIES[family]
        client_host = address_class(host)
    except (KeyError, ValueError):
        raise ProxyHeaderError("expected TCP4 or TCP6, two addresses and two ports") from None
    # Python accepts any text after a percent sign, as the zone of an IPv6 address.
    if "%" in host or not port.isdigit() or int(port) > PORT_MAX:
        raise ProxyHeaderError("invalid source address or port")
    return ProxyHeader(size, Address(str(client_host), int(port)))


def _parse_v2(data: bytes) -> ProxyHeader | None:
    if len(data) < _V2_HEAD.size:
        return None

    command, family_and_transport, length = _V2_HEAD.unpack_from(data)
    if command == _V2_PROXY_COMMAND:
        family = family_and_transport >> 4
    elif command == _V2_LOCAL_COMMAND:
        # The addresses of a LOCAL header have no meaning.
        family = _V2_UNSPECIFIED_FAMILY
    else:
        raise ProxyHeaderError(f"unknown version and command 0x{command:02x}")

    if family not in _V2_ADDRESS_LAYOUTS:
        raise ProxyHeaderError(f"unknown address family {family}")
    layout = _V2_ADDRESS_LAYOUTS[family]
    if layout is not None and length < layout.size:
        raise ProxyHeaderError(f"{length} bytes are too few for the addresses")

    size = _V2_HEAD.size + length
    if len(data) < size:
        return None
    if layout is None:
        return ProxyHeader(size, client=None)
    host, port = layout.unpack_from(data, _V2_HEAD.size)
    return ProxyHeader(size, Address(str(ip_address(host)), port))
