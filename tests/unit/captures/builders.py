"""Builds packets header by header. ``tests/interop/test_capture_formats.py`` checks them against tshark.

A builder is named after the layer that it adds, so that nested calls read like the protocol stack.
"""

import struct
from ipaddress import ip_address

from kafkaproto.captures.headers import ETHERNET, RAW
from kafkaproto.captures.packets import ACK, FIN, PSH, SYN
from kafkaproto.captures.pcap_reader import Packet
from kafkaproto.protocol.addresses import Address

CLIENT = Address("10.244.0.5", 40000)
SERVER = Address("10.244.1.7", 9092)
CLIENT_6 = Address("fd00::5", 40000)
SERVER_6 = Address("fd00::7", 9092)
NODES = ("192.0.2.1", "192.0.2.2")
NODES_6 = ("2001:db8::1", "2001:db8::2")

# IP protocol numbers.
ICMP = 1
TCP = 6
UDP = 17
IPV6_FRAGMENT = 44
GRE = 47
ESP = 50
ICMPV6 = 58
IP_IN_IP_BY_VERSION = {4: 4, 6: 41}

# EtherTypes.
BRIDGED = 0x6558
ETHER_TYPE_BY_IP_VERSION = {4: 0x0800, 6: 0x86DD}

VXLAN_PORT = 4789
GENEVE_PORT = 6081

# The flags of the optional GRE fields.
GRE_CHECKSUM = 0x8000
GRE_KEY = 0x2000
GRE_SEQUENCE = 0x1000

# Version 2 of the PROXY protocol.
LOCAL_COMMAND = 0x20
PROXY_COMMAND = 0x21
TCP4_FAMILY = 0x11
TCP6_FAMILY = 0x21
UNIX_FAMILY = 0x31

# Indexes of the packets of a connection whose frames each fit into one segment, which is followed by its ACK.
FIRST_REQUEST = 3
FIRST_RESPONSE = 5
SECOND_REQUEST = 7
FIRST_FIN = -2


def ip(protocol, payload, hosts=NODES, fragment=0):
    source, target = map(ip_address, hosts)
    if source.version == 4:
        header = struct.pack(">BxHxxHBBxx", 0x45, 20 + len(payload), fragment, 64, protocol)
    else:
        header = struct.pack(">IHBB", 6 << 28, len(payload), protocol, 64)
    return header + source.packed + target.packed + payload


def _get_ip_version(packet):
    return packet[0] >> 4


def get_ether_type(packet):
    return ETHER_TYPE_BY_IP_VERSION[_get_ip_version(packet)]


def _encapsulate(packet, is_bridged):
    """Return the EtherType and payload of a tunnel that carries the IP packet with or without an Ethernet header."""
    if is_bridged:
        return BRIDGED, ethernet(packet)
    return get_ether_type(packet), packet


def ethernet(payload, ether_type=None):
    return bytes.fromhex("020000000002 020000000001") + (ether_type or get_ether_type(payload)).to_bytes(2) + payload


def udp(port, payload, hosts=NODES):
    return ip(UDP, struct.pack(">HHHxx", 55555, port, 8 + len(payload)) + payload, hosts)


def vxlan(packet, hosts=NODES, vni=42, port=VXLAN_PORT):
    return udp(port, struct.pack(">II", 0x08 << 24, vni << 8) + ethernet(packet), hosts)


def geneve(packet, hosts=NODES, vni=42, options=b"", is_bridged=True):
    ether_type, payload = _encapsulate(packet, is_bridged)
    return udp(GENEVE_PORT, struct.pack(">BxHI", len(options) // 4, ether_type, vni << 8) + options + payload, hosts)


def gre(packet, hosts=NODES, flags=0, is_bridged=False):
    """Each optional field that ``flags`` announces has its position, from 1, as its value."""
    ether_type, payload = _encapsulate(packet, is_bridged)
    fields = [
        number.to_bytes(4) for number, flag in enumerate((GRE_CHECKSUM, GRE_KEY, GRE_SEQUENCE), 1) if flags & flag
    ]
    return ip(GRE, struct.pack(">HH", flags, ether_type) + b"".join(fields) + payload, hosts)


def ip_in_ip(packet, hosts=NODES):
    return ip(IP_IN_IP_BY_VERSION[_get_ip_version(packet)], packet, hosts)


def pktap(payload, link=ETHERNET, size=156):
    return struct.pack("<III", size, 1, link).ljust(size, b"\0") + payload


_GENEVE_OPTION = bytes.fromhex("ffff 01 01 00000007")

TUNNELS = {
    "vxlan": (vxlan, "VXLAN 42", "udp:vxlan:eth:ethertype"),
    "vxlan on Linux's port": (lambda *args: vxlan(*args, port=8472), "VXLAN 42", "udp:vxlan:eth:ethertype"),
    "geneve": (geneve, "Geneve 42", "udp:geneve:eth:ethertype"),
    "geneve with options": (
        lambda *args: geneve(*args, options=_GENEVE_OPTION),
        "Geneve 42",
        "udp:geneve:eth:ethertype",
    ),
    "geneve without Ethernet": (lambda *args: geneve(*args, is_bridged=False), "Geneve 42", "udp:geneve"),
    "gre": (gre, "GRE", "gre"),
    "gre with a key": (lambda *args: gre(*args, flags=GRE_KEY), "GRE 2", "gre"),
    "gre with all fields": (lambda *args: gre(*args, flags=GRE_CHECKSUM | GRE_KEY | GRE_SEQUENCE), "GRE 2", "gre"),
    "gre with Ethernet": (lambda *args: gre(*args, is_bridged=True), "GRE", "gre:eth:ethertype"),
    "ip in ip": (ip_in_ip, "IP-in-IP", ""),
}
"""Per tunnel: the function that wraps an IP packet, our name for it, and tshark's protocols between the IP headers."""


def tcp(source, target, sequence, acknowledgement, flags, data=b""):
    numbers = sequence % 2**32, acknowledgement % 2**32
    header = struct.pack(">HHIIBBH4x", source.port, target.port, *numbers, 5 << 4, flags, 65535)
    return ip(TCP, header + data, (source.host, target.host))


def build_connection(
    frames, client=CLIENT, server=SERVER, numbers=(0x31415926, 0x9E3779B9), segment_size=1400, syn_data=b""
):
    """Return the IP packets of a connection in which client and server send the frames in turn, and acknowledge each.

    ``numbers`` are the initial sequence numbers, and ``segment_size`` is the maximum payload of a packet.
    """
    client_side = 0
    server_side = 1
    addresses = (client, server)
    positions = list(numbers)
    packets = []

    def send(side, flags, data=b""):
        acknowledgement = positions[1 - side] if flags & ACK else 0
        packets.append(tcp(addresses[side], addresses[1 - side], positions[side], acknowledgement, flags, data))
        positions[side] += len(data)
        if flags & (SYN | FIN):
            positions[side] += 1

    send(client_side, SYN, syn_data)
    send(server_side, SYN | ACK)
    send(client_side, ACK)
    for number, frame in enumerate(frames):
        for start in range(0, len(frame), segment_size):
            send(number % 2, PSH | ACK, frame[start : start + segment_size])
        send(1 - number % 2, ACK)
    send(client_side, FIN | ACK)
    send(server_side, FIN | ACK)
    return packets


def interleave(*routes):
    """Alternate the packets of the routes, as in a capture of several interfaces."""
    return [packet for copies in zip(*routes, strict=True) for packet in copies]


def number_packets(packets, link=RAW):
    """Number and timestamp the packets, as the capture reader returns them."""
    return [Packet(number, number / 1000, link, data, len(data)) for number, data in enumerate(packets, 1)]


def pcap(packets, link=RAW):
    records = (struct.pack("<IIII", 0, number, len(data), len(data)) + data for number, data in enumerate(packets))
    return struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 262_144, link) + b"".join(records)


def proxy_v1(client, server):
    family = "TCP6" if ":" in client.host else "TCP4"
    return f"PROXY {family} {client.host} {server.host} {client.port} {server.port}\r\n".encode()


def proxy_v2(body, command=PROXY_COMMAND, family=TCP4_FAMILY):
    return b"\r\n\r\n\0\r\nQUIT\n" + struct.pack(">BBH", command, family, len(body)) + body


def proxy_v2_tcp(client, server, extensions=b"", command=PROXY_COMMAND):
    hosts = ip_address(client.host).packed + ip_address(server.host).packed
    family = TCP6_FAMILY if ":" in client.host else TCP4_FAMILY
    return proxy_v2(hosts + struct.pack(">HH", client.port, server.port) + extensions, command, family)


ORIGINAL_CLIENT = Address("203.0.113.9", 51234)
ORIGINAL_CLIENT_6 = Address("2001:db8::9", 51234)

PROXY_HEADERS = {
    "v1 TCP4": (proxy_v1(ORIGINAL_CLIENT, SERVER), ORIGINAL_CLIENT),
    "v1 TCP6": (proxy_v1(ORIGINAL_CLIENT_6, SERVER_6), ORIGINAL_CLIENT_6),
    "v1 UNKNOWN": (b"PROXY UNKNOWN\r\n", None),
    "v1 UNKNOWN with addresses": (b"PROXY UNKNOWN ::1 ::2 1 2\r\n", None),
    "v2 TCP4": (proxy_v2_tcp(ORIGINAL_CLIENT, SERVER), ORIGINAL_CLIENT),
    "v2 TCP6": (proxy_v2_tcp(ORIGINAL_CLIENT_6, SERVER_6), ORIGINAL_CLIENT_6),
    "v2 with extensions": (proxy_v2_tcp(ORIGINAL_CLIENT, SERVER, b"\x02\0\x05kafka"), ORIGINAL_CLIENT),
    "v2 LOCAL": (proxy_v2(b"", command=LOCAL_COMMAND, family=0), None),
    "v2 LOCAL with addresses": (proxy_v2_tcp(ORIGINAL_CLIENT, SERVER, command=LOCAL_COMMAND), None),
    "v2 Unix socket": (proxy_v2(bytes(216), family=UNIX_FAMILY), None),
}
"""Each header, with the client that it names."""
