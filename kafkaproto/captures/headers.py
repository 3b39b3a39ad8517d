"""Parses the headers that precede TCP: links, IP and tunnels.

A parser moves the cursor past its header and returns the parser of the next header, which it finds in a table. So
headers nest in any order, and a new header needs only a parser and a table entry. An unlisted header raises
``PacketError``.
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

# Link types, by the numbers of libpcap. NULL and LOOP are the loopback interfaces of BSD and macOS.
NULL = 0
ETHERNET = 1
RAW = 101
LOOP = 108
LINUX = 113
IPV4 = 228
IPV6 = 229
PKTAP = 258
LINUX_2 = 276

_UINT16 = struct.Struct(">H")
_LOOPBACK_HEADER_BYTES = 4
_WORD_BYTES = 4

_PKTAP_HEADER = struct.Struct("<III")
"""Header length, record type and link type."""
_PKTAP_PACKET = 1

_IPV4_HEADER = struct.Struct(">BxH2xHxB2x8s")
"""Version with header length, total length, fragment flags with offset, protocol, and both hosts."""
_IPV4_HEADER_WORDS_MASK = 0x0F
_IPV4_FRAGMENT_MASK = 0x3FFF
"""The "more fragments" flag and the fragment offset."""

_IPV6_HEADER = struct.Struct(">4xHBx32s")
"""Payload length, next header, and both hosts."""
_IPV6_FRAGMENT_HEADER = struct.Struct(">BxH")
"""Next header, and fragment offset with flags."""
_IPV6_FRAGMENT_MASK = 0xFFF9
"""The fragment offset and the "more fragments" flag."""
_MIN_EXTENSION_BYTES = 8

_UDP_HEADER = struct.Struct(">HH4x")
"""Source port and destination port."""

_VXLAN_HEADER = struct.Struct(">B3x3sx")
"""Flags and virtual network identifier (VNI)."""
_VXLAN_HAS_VNI = 0x08

_GENEVE_HEADER = struct.Struct(">BBH3sx")
"""Version with options length, flags, EtherType and VNI."""
_GENEVE_VERSION_SHIFT = 6
_GENEVE_OPTION_WORDS_MASK = 0x3F
_GENEVE_IS_CONTROL = 0x80

_GRE_HEADER = struct.Struct(">HH")
"""Flags with version, and EtherType."""
_GRE_OPTIONAL_FIELD = struct.Struct(">I")
_GRE_HAS_CHECKSUM = 0x8000
_GRE_HAS_KEY = 0x2000
_GRE_HAS_SEQUENCE = 0x1000
_GRE_UNSUPPORTED_BITS = 0x4C07
"""The version, and the flags of source routing, for which RFC 2784 discards a packet."""


class PacketError(Exception):
    """The packet has no readable TCP segment. ``example`` names the header or number that is the cause."""

    def __init__(self, outcome: Outcome, example: str = "") -> None:
        super().__init__(outcome, example)
        self.outcome = outcome
        self.example = example

    def __str__(self) -> str:
        if self.example:
            return f"{self.outcome.value} ({self.example})"
        return self.outcome.value


class OtherProtocolError(PacketError):
    """The packet holds a protocol other than TCP."""


class Cursor:
    """A position in a packet, with the information from the headers before that position.

    * ``end`` is where the innermost IP packet ends. ``data`` is shorter if the capture truncated the packet.
    * ``hosts`` holds the source and destination addresses of the innermost IP header.
    * ``tunnel`` describes the enclosing tunnels, and is the same for both directions of a symmetric tunnel.
    """

    __slots__ = ("data", "end", "hosts", "position", "tunnel")

    def __init__(self, data: bytes, size: int) -> None:
        self.data = data
        self.position = 0
        self.end = size
        self.hosts = b""
        self.tunnel = ""

    def unpack(self, layout: struct.Struct) -> tuple[Any, ...]:
        """Read fields, and move past them."""
        fields = layout.unpack_from(self.data, self.position)
        self.position += layout.size
        return fields

    def enter_tunnel(self, name: str) -> None:
        """Record that the following headers are inside a tunnel between the current hosts."""
        description = f"{name} between {_format_endpoints(self.hosts)}"
        if self.tunnel:
            description += f" in {self.tunnel}"
        self.tunnel = description


Parser = Callable[[Cursor], "Parser | None"]
"""A function that parses one header, and returns the next parser, or ``None`` if the TCP header follows."""


def split_hosts(hosts: bytes) -> tuple[str, str]:
    """Return the source and destination addresses in `Cursor.hosts`."""
    middle = len(hosts) // 2
    return str(ip_address(hosts[:middle])), str(ip_address(hosts[middle:]))


@lru_cache(maxsize=4096)
def _format_endpoints(hosts: bytes) -> str:
    return " and ".join(sorted(split_hosts(hosts)))


class _ParserTable(dict[int, Parser | None]):
    """The parsers for the values of a field that names the next header. Other values raise ``error_class``."""

    def __init__(
        self,
        parsers: dict[int, Parser | None],
        *,
        error_class: type[PacketError],
        outcome: Outcome,
        example_format: str = "{}",
    ) -> None:
        super().__init__(parsers)
        self._error_class = error_class
        self._outcome = outcome
        self._example_format = example_format

    def __missing__(self, number: int) -> NoReturn:
        raise self._error_class(self._outcome, self._example_format.format(number))


def _make_rejecting_parser(outcome: Outcome, name: str) -> Parser:
    """Return the parser for a known protocol that holds no readable TCP."""

    def reject(_: Cursor) -> NoReturn:
        raise OtherProtocolError(outcome, name)

    return reject


def _make_link_parser(size: int, ether_type_offset: int) -> Parser:
    """Return the parser for a header that has a fixed size and an EtherType."""
    trailing_bytes = size - ether_type_offset - _UINT16.size
    layout = struct.Struct(f">{ether_type_offset}xH{trailing_bytes}x")

    def parse(cursor: Cursor) -> Parser | None:
        (ether_type,) = layout.unpack_from(cursor.data, cursor.position)
        cursor.position += size
        return _ETHER_TYPES[ether_type]

    return parse


_parse_ethernet = _make_link_parser(size=14, ether_type_offset=12)
_parse_vlan = _make_link_parser(size=4, ether_type_offset=2)


def _parse_loopback(cursor: Cursor) -> Parser:
    # The address family's number differs between systems, so the IP version decides.
    cursor.position += _LOOPBACK_HEADER_BYTES
    return parse_ip


def _parse_pktap(cursor: Cursor) -> Parser | None:
    size, record_type, link = _PKTAP_HEADER.unpack_from(cursor.data, cursor.position)
    if size < _PKTAP_HEADER.size or record_type != _PKTAP_PACKET:
        raise PacketError(Outcome.INVALID_HEADER, "PKTAP")
    cursor.position += size
    return LINK_TYPES[link]


def _reject_unknown_block(cursor: Cursor) -> NoReturn:
    raise PacketError(Outcome.BLOCK_TYPE, f"0x{cursor.data.hex()}")


def parse_ip(cursor: Cursor) -> Parser | None:
    """Parse an IPv4 or IPv6 header."""
    data = cursor.data
    start = cursor.position
    version = data[start] >> 4
    if version == 4:
        first_byte, length, fragment, protocol, hosts = _IPV4_HEADER.unpack_from(data, start)
        header_size = _WORD_BYTES * (first_byte & _IPV4_HEADER_WORDS_MASK)
        end = start + length
        if header_size < _IPV4_HEADER.size:
            raise PacketError(Outcome.INVALID_HEADER, "IP")
        if fragment & _IPV4_FRAGMENT_MASK:
            raise PacketError(Outcome.FRAGMENT)
    elif version == 6:
        length, protocol, hosts = _IPV6_HEADER.unpack_from(data, start)
        header_size = _IPV6_HEADER.size
        end = start + header_size + length
    else:
        raise OtherProtocolError(Outcome.INVALID_HEADER, f"IP version {version}")

    # With segmentation offload, the length is not set yet.
    if length:
        is_in_tunnel = cursor.hosts != b""
        if is_in_tunnel and end > cursor.end:
            raise PacketError(Outcome.INVALID_HEADER, "IP")
        cursor.end = end
    cursor.position = start + header_size
    cursor.hosts = hosts
    return _IP_PROTOCOLS[protocol]


def _make_extension_parser(unit_bytes: int) -> Parser:
    """Return the parser for an IP extension header, which states its size beyond the minimum in ``unit_bytes``."""

    def parse(cursor: Cursor) -> Parser | None:
        protocol = cursor.data[cursor.position]
        extra_units = cursor.data[cursor.position + 1]
        cursor.position += _MIN_EXTENSION_BYTES + extra_units * unit_bytes
        return _IP_PROTOCOLS[protocol]

    return parse


def _parse_ipv6_fragment(cursor: Cursor) -> Parser | None:
    protocol, fragment = _IPV6_FRAGMENT_HEADER.unpack_from(cursor.data, cursor.position)
    # A first fragment that is also the last is the whole packet.
    if fragment & _IPV6_FRAGMENT_MASK:
        raise PacketError(Outcome.FRAGMENT)
    cursor.position += _MIN_EXTENSION_BYTES
    return _IP_PROTOCOLS[protocol]


def _parse_ip_in_ip(cursor: Cursor) -> Parser:
    cursor.enter_tunnel("IP-in-IP")
    return parse_ip


def _parse_gre(cursor: Cursor) -> Parser | None:
    flags, ether_type = cursor.unpack(_GRE_HEADER)
    if flags & _GRE_UNSUPPORTED_BITS:
        raise PacketError(Outcome.INVALID_HEADER, "GRE")

    name = "GRE"
    if flags & _GRE_HAS_CHECKSUM:
        cursor.unpack(_GRE_OPTIONAL_FIELD)
    if flags & _GRE_HAS_KEY:
        (key,) = cursor.unpack(_GRE_OPTIONAL_FIELD)
        name = f"GRE {key}"
    if flags & _GRE_HAS_SEQUENCE:
        cursor.unpack(_GRE_OPTIONAL_FIELD)
    cursor.enter_tunnel(name)
    return _ETHER_TYPES[ether_type]


def _parse_udp(cursor: Cursor) -> Parser:
    source_port, target_port = cursor.unpack(_UDP_HEADER)
    if target_port in _UDP_PORTS:
        return _UDP_PORTS[target_port]
    # The lower port is usually the service's, in both directions.
    raise OtherProtocolError(Outcome.UDP, f"port {min(source_port, target_port)}")


def _parse_vxlan(cursor: Cursor) -> Parser:
    flags, vni = cursor.unpack(_VXLAN_HEADER)
    if not flags & _VXLAN_HAS_VNI:
        raise PacketError(Outcome.INVALID_HEADER, "VXLAN")
    cursor.enter_tunnel(f"VXLAN {int.from_bytes(vni)}")
    return _parse_ethernet


def _parse_geneve(cursor: Cursor) -> Parser | None:
    first_byte, flags, ether_type, vni = cursor.unpack(_GENEVE_HEADER)
    version = first_byte >> _GENEVE_VERSION_SHIFT
    options_size = _WORD_BYTES * (first_byte & _GENEVE_OPTION_WORDS_MASK)
    if version != 0 or flags & _GENEVE_IS_CONTROL:
        raise PacketError(Outcome.INVALID_HEADER, "Geneve")
    cursor.position += options_size
    cursor.enter_tunnel(f"Geneve {int.from_bytes(vni)}")
    return _ETHER_TYPES[ether_type]


LINK_TYPES = _ParserTable(
    {
        NULL: _parse_loopback,
        LOOP: _parse_loopback,
        ETHERNET: _parse_ethernet,
        RAW: parse_ip,
        12: parse_ip,  # RAW on some BSDs
        14: parse_ip,  # RAW on other BSDs
        IPV4: parse_ip,
        IPV6: parse_ip,
        LINUX: _make_link_parser(size=16, ether_type_offset=14),
        LINUX_2: _make_link_parser(size=20, ether_type_offset=0),
        PKTAP: _parse_pktap,
        UNKNOWN_BLOCK: _reject_unknown_block,
    },
    error_class=PacketError,
    outcome=Outcome.LINK_TYPE,
)

_ETHER_TYPES = _ParserTable(
    {
        0x0800: parse_ip,  # IPv4
        0x86DD: parse_ip,  # IPv6
        0x8100: _parse_vlan,  # 802.1Q
        0x88A8: _parse_vlan,  # 802.1ad
        0x9100: _parse_vlan,  # double tagging before 802.1ad
        0x6558: _parse_ethernet,  # transparent Ethernet bridging
        0x0806: _make_rejecting_parser(Outcome.NETWORK_CONTROL, "ARP"),
        0x88CC: _make_rejecting_parser(Outcome.NETWORK_CONTROL, "LLDP"),
    },
    error_class=OtherProtocolError,
    outcome=Outcome.ETHER_TYPE,
    example_format="0x{:04x}",
)

_parse_ipv6_extension = _make_extension_parser(unit_bytes=8)

_IP_PROTOCOLS = _ParserTable(
    {
        6: None,  # TCP
        17: _parse_udp,
        4: _parse_ip_in_ip,  # IPv4
        41: _parse_ip_in_ip,  # IPv6
        47: _parse_gre,
        0: _parse_ipv6_extension,  # hop-by-hop options
        43: _parse_ipv6_extension,  # routing
        60: _parse_ipv6_extension,  # destination options
        135: _parse_ipv6_extension,  # mobility
        44: _parse_ipv6_fragment,
        51: _make_extension_parser(unit_bytes=4),  # IPsec's authentication header, which does not encrypt
        50: _make_rejecting_parser(Outcome.ENCRYPTED_TUNNEL, "ESP"),
        1: _make_rejecting_parser(Outcome.NETWORK_CONTROL, "ICMP"),
        58: _make_rejecting_parser(Outcome.NETWORK_CONTROL, "ICMP"),  # ICMPv6
        2: _make_rejecting_parser(Outcome.NETWORK_CONTROL, "IGMP"),
    },
    error_class=OtherProtocolError,
    outcome=Outcome.IP_PROTOCOL,
)

_UDP_PORTS: dict[int, Parser] = {
    4789: _parse_vxlan,
    8472: _parse_vxlan,  # Linux's default
    6081: _parse_geneve,
    4500: _make_rejecting_parser(Outcome.ENCRYPTED_TUNNEL, "ESP"),
    51820: _make_rejecting_parser(Outcome.ENCRYPTED_TUNNEL, "WireGuard"),
}
