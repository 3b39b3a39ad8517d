"""Sample packets that the capture reader counts without reading them."""

import struct
from typing import NamedTuple

from kafkaproto.captures.headers import ETHERNET, PKTAP, RAW
from kafkaproto.captures.packets import ACK, RST, SYN
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import with_length
from tests.support.captures import builders
from tests.support.captures.builders import (
    CLIENT,
    ESP,
    GENEVE_PORT,
    GRE,
    ICMP,
    ICMPV6,
    IPV6_FRAGMENT,
    NODES_6,
    SERVER,
    TCP,
    UDP,
    VXLAN_PORT,
    ethernet,
    ip,
    tcp,
    udp,
)

# Protocols and link types that the reader does not decode.
_DNS_PORT = 53
_VXLAN_GPE_PORT = 4790
_WIREGUARD_PORT = 51820
_SCTP_PROTOCOL = 132
_ARP_ETHER_TYPE = 0x0806
_MPLS_ETHER_TYPE = 0x8847
_ERSPAN_ETHER_TYPE = 0x88BE
_WIFI_LINK = 105
_RADIOTAP_LINK = 127

_ZEROS = bytes(40)
_IP_AND_TCP_HEADER_BYTES = 40
_MORE_FRAGMENTS_FLAG = 0x2000
_LAST_FRAGMENT_OFFSET = 185
_IPV6_FIRST_FRAGMENT = struct.pack(">BxH", TCP, 1)  # next header; offset 0 with the "more fragments" bit
_GRE_ERSPAN_HEADER = struct.pack(">HH", 0, _ERSPAN_ETHER_TYPE)  # flags, EtherType
_GRE_VERSION_1 = 1

# Invalid first bytes of a header.
_GENEVE_VERSION_1 = b"\x40"
_IP_VERSION_5 = b"\x55"
_IPV4_WITH_16_BYTE_HEADER = b"\x44"

INVALID = "invalid or unsupported header"
_FRAGMENTED = "IP fragments, which are not reassembled"

PLAIN = tcp(CLIENT._replace(port=1), SERVER, sequence=1, acknowledgement=1, flags=ACK, data=b"hello")
"""A valid TCP segment whose payload is not Kafka's protocol."""

_UNKNOWN_VERSION = 32767
_CORRELATION_ID = 1
PROBE = with_length(
    struct.pack(">hhi", ApiKey.API_VERSIONS, _UNKNOWN_VERSION, _CORRELATION_ID)
    + b"\0\1c\0"  # client id "c", no tagged fields
    + b"\2a\2b\0"  # software name "a", software version "b", no tagged fields
)
"""ApiVersions in a version that no release has."""


class SkippedPacket(NamedTuple):
    """A packet that may hide a request, and the reason that the reader's note gives for skipping it."""

    link_type: int
    data: bytes
    reason: str


def nest(packet, depth):
    """Wrap the packet in ``depth`` IP-in-IP tunnels."""
    for _ in range(depth):
        packet = builders.ip_in_ip(packet)
    return packet


SKIPPED = [
    SkippedPacket(RAW, ip(ESP, _ZEROS), "encrypted tunnel (ESP)"),
    SkippedPacket(RAW, udp(_WIREGUARD_PORT, _ZEROS), "encrypted tunnel (WireGuard)"),
    SkippedPacket(RAW, udp(_VXLAN_GPE_PORT, _ZEROS), "UDP that is not a supported tunnel (port 4790)"),
    SkippedPacket(RAW, builders.vxlan(udp(_DNS_PORT, bytes(12))), "UDP that is not a supported tunnel (port 53)"),
    SkippedPacket(RAW, ip(_SCTP_PROTOCOL, _ZEROS), "unsupported IP protocol (132)"),
    SkippedPacket(RAW, ip(UDP, _ZEROS, fragment=_MORE_FRAGMENTS_FLAG), _FRAGMENTED),
    SkippedPacket(RAW, ip(TCP, _ZEROS, fragment=_LAST_FRAGMENT_OFFSET), _FRAGMENTED),
    SkippedPacket(RAW, ip(IPV6_FRAGMENT, _IPV6_FIRST_FRAGMENT + _ZEROS, NODES_6), _FRAGMENTED),
    SkippedPacket(RAW, ip(GRE, _GRE_ERSPAN_HEADER + _ZEROS), "unsupported EtherType (0x88be)"),
    SkippedPacket(RAW, builders.gre(PLAIN, flags=_GRE_VERSION_1), f"{INVALID} (GRE)"),
    SkippedPacket(RAW, udp(VXLAN_PORT, _ZEROS), f"{INVALID} (VXLAN)"),  # the VNI flag is not set
    SkippedPacket(RAW, udp(GENEVE_PORT, _GENEVE_VERSION_1 + _ZEROS), f"{INVALID} (Geneve)"),
    SkippedPacket(RAW, _IP_VERSION_5 + PLAIN[1:], f"{INVALID} (IP version 5)"),
    SkippedPacket(RAW, _IPV4_WITH_16_BYTE_HEADER + PLAIN[1:], f"{INVALID} (IP)"),
    SkippedPacket(RAW, builders.ip_in_ip(PLAIN[:-1]), f"{INVALID} (IP)"),  # the inner length exceeds the outer payload
    SkippedPacket(RAW, ip(TCP, _ZEROS), f"{INVALID} (TCP)"),  # the header length is 0
    SkippedPacket(RAW, nest(PLAIN, depth=16), "too many nested headers"),
    SkippedPacket(RAW, PLAIN[: _IP_AND_TCP_HEADER_BYTES - 1], "truncated headers"),
    SkippedPacket(RAW, b"", "truncated headers"),
    SkippedPacket(RAW, PLAIN, f"TCP without a recognizable Kafka request (10.244.0.5:1 to {SERVER})"),
    SkippedPacket(
        RAW, PLAIN[:-1], f"truncated payload without a recognizable Kafka request (10.244.0.5:1 to {SERVER})"
    ),
    SkippedPacket(ETHERNET, ethernet(PLAIN, _MPLS_ETHER_TYPE), "unsupported EtherType (0x8847)"),
    SkippedPacket(PKTAP, builders.pktap(PLAIN, link=_WIFI_LINK), "unsupported link type (105)"),
    SkippedPacket(PKTAP, bytes(200), f"{INVALID} (PKTAP)"),  # the header length is 0
    SkippedPacket(_RADIOTAP_LINK, PLAIN, "unsupported link type (127)"),
]

ORDINARY = [
    # An idle connection.
    (RAW, tcp(CLIENT._replace(port=2), SERVER, sequence=1, acknowledgement=1, flags=ACK)),
    # A refused connection.
    (RAW, tcp(CLIENT._replace(port=3), SERVER, sequence=1, acknowledgement=0, flags=SYN)),
    (RAW, tcp(SERVER, CLIENT._replace(port=3), sequence=0, acknowledgement=2, flags=RST | ACK)),
    # Network control traffic.
    (RAW, ip(ICMP, bytes(8))),
    (RAW, ip(ICMPV6, bytes(8), NODES_6)),
    (ETHERNET, ethernet(bytes(28), _ARP_ETHER_TYPE)),
]
"""Link types and packets that cannot hide a request, and so get no note."""
