"""Parses the headers that precede TCP: links, IP and tunnels.

A parser moves the cursor past its header and returns the parser of the next one, which it finds in a table. So headers
nest in any order, and a new one needs only a parser and a table entry. Whatever no table lists raises ``PacketError``.
A parser raises ``IndexError`` or ``struct.error`` if the packet ends within its header.
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from functools import lru_cache
from ipaddress import ip_address
from typing import Any, NoReturn

from kafkaproto.captures.packet_counts import Outcome
from kafkaproto.captures.pcap_reader import UNKNOWN_BLOCK

NULL, ETHERNET, RAW, LOOP, LINUX, IPV4, IPV6, PKTAP, LINUX_2 = 0, 1, 101, 108, 113, 228, 229, 258, 276
"""Link types, by the numbers of libpcap. ``NULL`` and ``LOOP`` are loopback interfaces of BSD and macOS."""

_UINT16 = struct.Struct(">H")
_PKTAP = struct.Struct("<III")
"""Header length, record type and link type."""
_IPV4 = struct.Struct(">BxH2xHxB2x8s")
"""Version with header length, total length, fragment flags with offset, protocol, and both hosts."""
_IPV6 = struct.Struct(">4xHBx32s")
"""Payload length, next header, and both hosts."""
_UDP = struct.Struct(">HH4x")
_VXLAN = struct.Struct(">B3x3sx")
_GENEVE = struct.Struct(">BBH3sx")
_GRE = struct.Struct(">HH")
_GRE_FIELD = struct.Struct(">I")

_PKTAP_PACKET = 1
_IPV4_MORE_AND_OFFSET, _IPV6_OFFSET_AND_MORE = 0x3FFF, 0xFFF9
_VXLAN_HAS_VNI = 0x08
_GENEVE_IS_CONTROL = 0x80
_GRE_HAS_CHECKSUM, _GRE_HAS_KEY, _GRE_HAS_SEQUENCE = 0x8000, 0x2000, 0x1000
_GRE_OTHER_LAYOUT = 0x4C07
"""The version, and the flags of source routing, for which RFC 2784 discards a packet."""


class PacketError(Exception):
    """The packet has no readable TCP segment. ``example`` names the header or number that is the cause."""

    def __init__(self, outcome: Outcome, example: str = "") -> None:
        super().__init__(outcome, example)
        self.outcome, self.example = outcome, example

    def __str__(self) -> str:
        return f"{self.outcome.value} ({self.example})" if self.example else self.outcome.value


class OtherProtocolError(PacketError):
    """The packet holds another protocol than TCP."""


class Cursor:
    """A position in a packet, and what the headers before it said.

    * ``end`` is where the innermost IP packet ends. ``data`` is shorter if the capture truncated the packet.
    * ``hosts`` are the source and destination of the innermost IP header.
    * ``tunnel`` describes the tunnels around it, and is the same for both directions of a symmetric tunnel.
    """

    __slots__ = ("at", "data", "end", "hosts", "tunnel")

    def __init__(self, data: bytes, size: int) -> None:
        self.data = data
        self.at = 0
        self.end = size
        self.hosts = b""
        self.tunnel = ""

    def unpack(self, layout: struct.Struct) -> tuple[Any, ...]:
        """Read fields, and move past them."""
        fields = layout.unpack_from(self.data, self.at)
        self.at += layout.size
        return fields

    def enter_tunnel(self, name: str) -> None:
        tunnel = f"{name} between {_format_endpoints(self.hosts)}"
        self.tunnel = f"{tunnel} in {self.tunnel}" if self.tunnel else tunnel


Parser = Callable[[Cursor], "Parser | None"]
"""Returns ``None`` if the next header is TCP's."""


def split_hosts(hosts: bytes) -> tuple[str, str]:
    """The source and destination in `Cursor.hosts`."""
    middle = len(hosts) // 2
    return str(ip_address(hosts[:middle])), str(ip_address(hosts[middle:]))


@lru_cache(maxsize=4096)
def _format_endpoints(hosts: bytes) -> str:
    return " and ".join(sorted(split_hosts(hosts)))


class _Table(dict[int, Parser | None]):
    """The parsers for the values of a field that names the next header. Other values raise ``error``."""

    def __init__(
        self, error: type[PacketError], outcome: Outcome, example: str, parsers: dict[int, Parser | None]
    ) -> None:
        super().__init__(parsers)
        self._error, self._outcome, self._example = error, outcome, example

    def __missing__(self, number: int) -> NoReturn:
        raise self._error(self._outcome, self._example.format(number))


def _stop(outcome: Outcome, name: str) -> Parser:
    """The parser for a known protocol that holds no readable TCP."""

    def reject(_: Cursor) -> NoReturn:
        raise OtherProtocolError(outcome, name)

    return reject


def _fixed_link(size: int, type_at: int) -> Parser:
    """The parser for a header of a fixed size with an EtherType."""
    layout = struct.Struct(f">{type_at}xH{size - type_at - _UINT16.size}x")

    def parse(cursor: Cursor) -> Parser | None:
        (ether_type,) = layout.unpack_from(cursor.data, cursor.at)
        cursor.at += size
        return _ETHER_TYPES[ether_type]

    return parse


_parse_ethernet = _fixed_link(14, type_at=12)
_parse_vlan = _fixed_link(4, type_at=2)


def _parse_loopback(cursor: Cursor) -> Parser:
    # The address family's number differs between systems, so the IP version decides.
    cursor.at += 4
    return parse_ip


def _parse_pktap(cursor: Cursor) -> Parser | None:
    size, record_type, link = _PKTAP.unpack_from(cursor.data, cursor.at)
    if size < _PKTAP.size or record_type != _PKTAP_PACKET:
        raise PacketError(Outcome.INVALID_HEADER, "PKTAP")
    cursor.at += size
    return LINK_TYPES[link]


def _reject_block(cursor: Cursor) -> NoReturn:
    raise PacketError(Outcome.BLOCK_TYPE, f"0x{cursor.data.hex()}")


def parse_ip(cursor: Cursor) -> Parser | None:
    """Parse an IPv4 or IPv6 header."""
    data, start = cursor.data, cursor.at
    version = data[start] >> 4
    if version == 4:
        first_byte, length, fragment, protocol, hosts = _IPV4.unpack_from(data, start)
        header_size = 4 * (first_byte & 0x0F)
        end = start + length
        if header_size < _IPV4.size:
            raise PacketError(Outcome.INVALID_HEADER, "IP")
        if fragment & _IPV4_MORE_AND_OFFSET:
            raise PacketError(Outcome.FRAGMENT)
    elif version == 6:
        length, protocol, hosts = _IPV6.unpack_from(data, start)
        header_size = _IPV6.size
        end = start + header_size + length
    else:
        raise OtherProtocolError(Outcome.INVALID_HEADER, f"IP version {version}")
    # With segmentation offload, the length is not set yet.
    if length:
        is_in_tunnel = cursor.hosts
        if is_in_tunnel and end > cursor.end:
            raise PacketError(Outcome.INVALID_HEADER, "IP")
        cursor.end = end
    cursor.at = start + header_size
    cursor.hosts = hosts
    return _IP_PROTOCOLS[protocol]


def _ip_extension(unit: int) -> Parser:
    """The parser for a header that gives the next protocol, and in ``unit`` bytes how much it has beyond 8."""

    def parse(cursor: Cursor) -> Parser | None:
        protocol, units = cursor.data[cursor.at], cursor.data[cursor.at + 1]
        cursor.at += 8 + unit * units
        return _IP_PROTOCOLS[protocol]

    return parse


def _parse_ipv6_fragment(cursor: Cursor) -> Parser | None:
    protocol = cursor.data[cursor.at]
    (fragment,) = _UINT16.unpack_from(cursor.data, cursor.at + 2)
    # A first fragment that is also the last is the whole packet.
    if fragment & _IPV6_OFFSET_AND_MORE:
        raise PacketError(Outcome.FRAGMENT)
    cursor.at += 8
    return _IP_PROTOCOLS[protocol]


def _parse_ip_in_ip(cursor: Cursor) -> Parser:
    cursor.enter_tunnel("IP-in-IP")
    return parse_ip


def _parse_gre(cursor: Cursor) -> Parser | None:
    flags, ether_type = cursor.unpack(_GRE)
    if flags & _GRE_OTHER_LAYOUT:
        raise PacketError(Outcome.INVALID_HEADER, "GRE")
    name = "GRE"
    if flags & _GRE_HAS_CHECKSUM:
        cursor.unpack(_GRE_FIELD)
    if flags & _GRE_HAS_KEY:
        (key,) = cursor.unpack(_GRE_FIELD)
        name = f"GRE {key}"
    if flags & _GRE_HAS_SEQUENCE:
        cursor.unpack(_GRE_FIELD)
    cursor.enter_tunnel(name)
    return _ETHER_TYPES[ether_type]


def _parse_udp(cursor: Cursor) -> Parser:
    source_port, target_port = cursor.unpack(_UDP)
    if target_port in _UDP_PORTS:
        return _UDP_PORTS[target_port]
    # The lower port is usually the service's, in both directions.
    raise OtherProtocolError(Outcome.UDP, f"port {min(source_port, target_port)}")


def _parse_vxlan(cursor: Cursor) -> Parser:
    flags, vni = cursor.unpack(_VXLAN)
    if not flags & _VXLAN_HAS_VNI:
        raise PacketError(Outcome.INVALID_HEADER, "VXLAN")
    cursor.enter_tunnel(f"VXLAN {int.from_bytes(vni)}")
    return _parse_ethernet


def _parse_geneve(cursor: Cursor) -> Parser | None:
    first_byte, flags, ether_type, vni = cursor.unpack(_GENEVE)
    version, option_words = first_byte >> 6, first_byte & 0x3F
    if version != 0 or flags & _GENEVE_IS_CONTROL:
        raise PacketError(Outcome.INVALID_HEADER, "Geneve")
    cursor.at += 4 * option_words
    cursor.enter_tunnel(f"Geneve {int.from_bytes(vni)}")
    return _ETHER_TYPES[ether_type]


LINK_TYPES = _Table(
    PacketError,
    Outcome.LINK_TYPE,
    "{}",
    {
        **dict.fromkeys((RAW, IPV4, IPV6, 12, 14), parse_ip),  # 12 and 14 are the BSDs' numbers for RAW
        **dict.fromkeys((NULL, LOOP), _parse_loopback),
        ETHERNET: _parse_ethernet,
        LINUX: _fixed_link(16, type_at=14),
        LINUX_2: _fixed_link(20, type_at=0),
        PKTAP: _parse_pktap,
        UNKNOWN_BLOCK: _reject_block,
    },
)

_ETHER_TYPES = _Table(
    OtherProtocolError,
    Outcome.ETHER_TYPE,
    "0x{:04x}",
    {
        **dict.fromkeys((0x0800, 0x86DD), parse_ip),
        **dict.fromkeys((0x8100, 0x88A8, 0x9100), _parse_vlan),
        0x6558: _parse_ethernet,  # transparent Ethernet bridging
        0x0806: _stop(Outcome.NETWORK_CONTROL, "ARP"),
        0x88CC: _stop(Outcome.NETWORK_CONTROL, "LLDP"),
    },
)

_IP_PROTOCOLS = _Table(
    OtherProtocolError,
    Outcome.IP_PROTOCOL,
    "{}",
    {
        6: None,
        17: _parse_udp,
        **dict.fromkeys((4, 41), _parse_ip_in_ip),
        47: _parse_gre,
        **dict.fromkeys((0, 43, 60, 135), _ip_extension(unit=8)),  # hop-by-hop, routing, destination, mobility
        44: _parse_ipv6_fragment,
        51: _ip_extension(unit=4),  # IPsec's authentication header, which does not encrypt
        50: _stop(Outcome.ENCRYPTED_TUNNEL, "ESP"),
        **dict.fromkeys((1, 58), _stop(Outcome.NETWORK_CONTROL, "ICMP")),
        2: _stop(Outcome.NETWORK_CONTROL, "IGMP"),
    },
)

_UDP_PORTS: dict[int, Parser] = {
    **dict.fromkeys((4789, 8472), _parse_vxlan),  # 8472 is Linux's default
    6081: _parse_geneve,
    4500: _stop(Outcome.ENCRYPTED_TUNNEL, "ESP"),
    51820: _stop(Outcome.ENCRYPTED_TUNNEL, "WireGuard"),
}
