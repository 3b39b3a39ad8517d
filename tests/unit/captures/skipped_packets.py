"""Sample packets that the capture reader counts without reading them."""

import struct

from kafkaproto.captures.headers import ETHERNET, PKTAP, RAW
from kafkaproto.captures.packets import ACK, RST, SYN
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import with_length
from tests.unit.captures import builders
from tests.unit.captures.builders import (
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

PLAIN = tcp(CLIENT._replace(port=1), SERVER, 1, 1, ACK, b"hello")
INVALID = "invalid or unsupported header"
PROBE = with_length(struct.pack(">hhih", ApiKey.API_VERSIONS, 32767, 1, 1) + b"c\0\2a\2b\0")
"""ApiVersions in a version that no release has."""


def nest(packet, depth):
    for _ in range(depth):
        packet = builders.ip_in_ip(packet)
    return packet


SKIPPED = [
    (RAW, ip(ESP, bytes(40)), "encrypted tunnel (ESP)"),
    (RAW, udp(51820, bytes(40)), "encrypted tunnel (WireGuard)"),
    (RAW, udp(4790, bytes(40)), "UDP that is not a supported tunnel (port 4790)"),
    (RAW, builders.vxlan(udp(53, bytes(12))), "UDP that is not a supported tunnel (port 53)"),
    (RAW, ip(132, bytes(40)), "unsupported IP protocol (132)"),
    (RAW, ip(UDP, bytes(40), fragment=0x2000), "IP fragments, which are not reassembled"),
    (RAW, ip(TCP, bytes(40), fragment=185), "IP fragments, which are not reassembled"),
    (RAW, ip(IPV6_FRAGMENT, b"\6\0\0\1" + bytes(40), NODES_6), "IP fragments, which are not reassembled"),
    (RAW, ip(GRE, b"\0\0\x88\xbe" + bytes(40)), "unsupported EtherType (0x88be)"),
    (RAW, builders.gre(PLAIN, flags=1), f"{INVALID} (GRE)"),
    (RAW, udp(VXLAN_PORT, bytes(40)), f"{INVALID} (VXLAN)"),
    (RAW, udp(GENEVE_PORT, b"\x40" + bytes(40)), f"{INVALID} (Geneve)"),
    (RAW, b"\x55" + PLAIN[1:], f"{INVALID} (IP version 5)"),
    (RAW, b"\x44" + PLAIN[1:], f"{INVALID} (IP)"),
    (RAW, builders.ip_in_ip(PLAIN[:-1]), f"{INVALID} (IP)"),
    (RAW, ip(TCP, bytes(40)), f"{INVALID} (TCP)"),
    (RAW, nest(PLAIN, 16), "too many nested headers"),
    (RAW, PLAIN[:39], "truncated headers"),
    (RAW, b"", "truncated headers"),
    (RAW, PLAIN, f"TCP without a recognizable Kafka request (10.244.0.5:1 to {SERVER})"),
    (RAW, PLAIN[:-1], f"truncated payload without a recognizable Kafka request (10.244.0.5:1 to {SERVER})"),
    (ETHERNET, ethernet(PLAIN, 0x8847), "unsupported EtherType (0x8847)"),
    (PKTAP, builders.pktap(PLAIN, link=105), "unsupported link type (105)"),
    (PKTAP, bytes(200), f"{INVALID} (PKTAP)"),
    (127, PLAIN, "unsupported link type (127)"),
]
"""Link type, packet, and the reason in its note."""

ORDINARY = [
    (RAW, tcp(CLIENT._replace(port=2), SERVER, 1, 1, ACK)),
    (RAW, tcp(CLIENT._replace(port=3), SERVER, 1, 0, SYN)),
    (RAW, tcp(SERVER, CLIENT._replace(port=3), 0, 2, RST | ACK)),
    (RAW, ip(ICMP, bytes(8))),
    (RAW, ip(ICMPV6, bytes(8), NODES_6)),
    (ETHERNET, ethernet(bytes(28), 0x0806)),  # ARP
]
"""Link types and packets that cannot hide a request, and so get no note."""
