"""Builds packets header by header. ``tests/interop/test_capture_formats.py`` checks them against tshark."""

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
TCP = 6
UDP = 17
GRE = 47
BRIDGED = 0x6558


def ip(protocol, payload, hosts=NODES, fragment=0):
    source, target = map(ip_address, hosts)
    if source.version == 4:
        header = struct.pack(">BxHxxHBBxx", 0x45, 20 + len(payload), fragment, 64, protocol)
    else:
        header = struct.pack(">IHBB", 6 << 28, len(payload), protocol, 64)
    return header + source.packed + target.packed + payload


def ether_type_of(packet):
    return {4: 0x0800, 6: 0x86DD}[packet[0] >> 4]


def ethernet(payload, ether_type=None):
    return bytes.fromhex("020000000002 020000000001") + (ether_type or ether_type_of(payload)).to_bytes(2) + payload


def udp(port, payload, hosts=NODES):
    return ip(UDP, struct.pack(">HHHxx", 55555, port, 8 + len(payload)) + payload, hosts)


def vxlan(packet, hosts=NODES, vni=42, port=4789):
    return udp(port, struct.pack(">II", 0x08 << 24, vni << 8) + ethernet(packet), hosts)


def geneve(packet, hosts=NODES, vni=42, options=b"", is_bridged=True):
    ether_type, payload = (BRIDGED, ethernet(packet)) if is_bridged else (ether_type_of(packet), packet)
    return udp(6081, struct.pack(">BxHI", len(options) // 4, ether_type, vni << 8) + options + payload, hosts)


def gre(packet, hosts=NODES, flags=0, is_bridged=False):
    """Each optional field that ``flags`` announces has its position, from 1, as its value."""
    ether_type, payload = (BRIDGED, ethernet(packet)) if is_bridged else (ether_type_of(packet), packet)
    fields = [number.to_bytes(4) for number, flag in enumerate((0x8000, 0x2000, 0x1000), 1) if flags & flag]
    return ip(GRE, struct.pack(">HH", flags, ether_type) + b"".join(fields) + payload, hosts)


def ip_in_ip(packet, hosts=NODES):
    return ip({4: 4, 6: 41}[packet[0] >> 4], packet, hosts)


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
    "gre with a key": (lambda *args: gre(*args, flags=0x2000), "GRE 2", "gre"),
    "gre with all fields": (lambda *args: gre(*args, flags=0xB000), "GRE 2", "gre"),
    "gre with Ethernet": (lambda *args: gre(*args, is_bridged=True), "GRE", "gre:eth:ethertype"),
    "ip in ip": (ip_in_ip, "IP-in-IP", ""),
}
"""Per tunnel: the function that wraps an IP packet, our name for it, and tshark's protocols between the IP headers."""


def tcp(source, target, sequence, acknowledgement, flags, data=b""):
    numbers = sequence % 2**32, acknowledgement % 2**32
    header = struct.pack(">HHIIBBH4x", source.port, target.port, *numbers, 5 << 4, flags, 65535)
    return ip(TCP, header + data, (source.host, target.host))


def connection(frames, client=CLIENT, server=SERVER, numbers=(0x31415926, 0x9E3779B9), most=1400, syn_data=b""):
    """The IP packets of a connection in which client and server send the frames in turn, and acknowledge each."""
    addresses = (client, server)
    positions = list(numbers)
    packets = []

    def send(side, flags, data=b""):
        acknowledgement = positions[1 - side] if flags & ACK else 0
        packets.append(tcp(addresses[side], addresses[1 - side], positions[side], acknowledgement, flags, data))
        positions[side] += len(data) + bool(flags & (SYN | FIN))

    send(0, SYN, syn_data)
    send(1, SYN | ACK)
    send(0, ACK)
    for number, frame in enumerate(frames):
        for start in range(0, len(frame), most):
            send(number % 2, PSH | ACK, frame[start : start + most])
        send(1 - number % 2, ACK)
    send(0, FIN | ACK)
    send(1, FIN | ACK)
    return packets


def interleave(*routes):
    """Each packet on every route, as a capture of several interfaces has them."""
    return [packet for copies in zip(*routes, strict=True) for packet in copies]


def captured(packets, link=RAW):
    return [Packet(number, number / 1000, link, data, len(data)) for number, data in enumerate(packets, 1)]


def pcap(packets, link=RAW):
    records = (struct.pack("<IIII", 0, number, len(data), len(data)) + data for number, data in enumerate(packets))
    return struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 262_144, link) + b"".join(records)


def proxy_v1(client, server):
    family = "TCP6" if ":" in client.host else "TCP4"
    return f"PROXY {family} {client.host} {server.host} {client.port} {server.port}\r\n".encode()


def proxy_v2(body, command=0x21, family=0x11):
    return b"\r\n\r\n\0\r\nQUIT\n" + struct.pack(">BBH", command, family, len(body)) + body


def proxy_v2_tcp(client, server, extensions=b"", command=0x21):
    hosts = ip_address(client.host).packed + ip_address(server.host).packed
    family = 0x21 if ":" in client.host else 0x11
    return proxy_v2(hosts + struct.pack(">HH", client.port, server.port) + extensions, command, family)


REAL = Address("203.0.113.9", 51234)
REAL_6 = Address("2001:db8::9", 51234)

PROXY_HEADERS = {
    "v1 TCP4": (proxy_v1(REAL, SERVER), REAL),
    "v1 TCP6": (proxy_v1(REAL_6, SERVER_6), REAL_6),
    "v1 UNKNOWN": (b"PROXY UNKNOWN\r\n", None),
    "v1 UNKNOWN with addresses": (b"PROXY UNKNOWN ::1 ::2 1 2\r\n", None),
    "v2 TCP4": (proxy_v2_tcp(REAL, SERVER), REAL),
    "v2 TCP6": (proxy_v2_tcp(REAL_6, SERVER_6), REAL_6),
    "v2 with extensions": (proxy_v2_tcp(REAL, SERVER, b"\x02\0\x05kafka"), REAL),
    "v2 LOCAL": (proxy_v2(b"", command=0x20, family=0), None),
    "v2 LOCAL with addresses": (proxy_v2_tcp(REAL, SERVER, command=0x20), None),
    "v2 Unix socket": (proxy_v2(bytes(216), family=0x31), None),
}
"""Each header, with the client that it names."""
