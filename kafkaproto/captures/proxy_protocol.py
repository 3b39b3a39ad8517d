"""Parses the PROXY protocol header, versions 1 and 2, in which a load balancer names the client of a connection."""

from __future__ import annotations

import struct
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import NamedTuple

from kafkaproto.protocol.addresses import PORT_MAX, Address

_V1, _V2 = b"PROXY ", b"\r\n\r\n\0\r\nQUIT\n"
SIGNATURES = _V1, _V2
"""As length prefixes, both exceed Kafka's default limit for a request."""

_V1_END = b"\r\n"
_V1_MAX_SIZE = 107
_V1_FAMILIES: dict[str, type[IPv4Address | IPv6Address]] = {"TCP4": IPv4Address, "TCP6": IPv6Address}

_V2_HEAD = struct.Struct(f">{len(_V2)}xBBH")
"""Version with command, address family with transport, and the length of the rest."""
_V2_LOCAL, _V2_PROXY = 0x20, 0x21
_V2_FAMILIES = {0: None, 1: struct.Struct(">4s4xH2x"), 2: struct.Struct(">16s16xH2x"), 3: None}
"""Where the client's host and port are. The families without them are "unspecified" and Unix sockets."""


class ProxyHeaderError(ValueError):
    """The bytes after the signature are not a valid header."""


class ProxyHeader(NamedTuple):
    """``client`` is ``None`` for the load balancer's own connections, and for clients without an IP address."""

    size: int
    client: Address | None


def parse_proxy_header(data: bytes) -> ProxyHeader | None:
    """Parse bytes that start with one of `SIGNATURES`. ``None`` if more are needed. Raises ``ProxyHeaderError``."""
    return _parse_v1(data) if data.startswith(_V1) else _parse_v2(data)


def _parse_v1(data: bytes) -> ProxyHeader | None:
    line, end, _ = data[:_V1_MAX_SIZE].partition(_V1_END)
    if not end:
        if len(data) >= _V1_MAX_SIZE:
            raise ProxyHeaderError(f"no line end within {_V1_MAX_SIZE} bytes")
        return None
    size = len(line) + len(end)
    family, *fields = line.removeprefix(_V1).decode("ascii", "replace").split(" ")
    if family == "UNKNOWN":
        return ProxyHeader(size, None)
    try:
        host, _, port, _ = fields
        client_host = _V1_FAMILIES[family](host)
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
    if command not in (_V2_LOCAL, _V2_PROXY):
        raise ProxyHeaderError(f"unknown version and command 0x{command:02x}")
    # The addresses of a LOCAL header have no meaning.
    family = 0 if command == _V2_LOCAL else family_and_transport >> 4
    if family not in _V2_FAMILIES:
        raise ProxyHeaderError(f"unknown address family {family}")
    layout = _V2_FAMILIES[family]
    if layout is not None and length < layout.size:
        raise ProxyHeaderError(f"{length} bytes are too few for the addresses")
    size = _V2_HEAD.size + length
    if len(data) < size:
        return None
    if layout is None:
        return ProxyHeader(size, None)
    host, port = layout.unpack_from(data, _V2_HEAD.size)
    return ProxyHeader(size, Address(str(ip_address(host)), port))
