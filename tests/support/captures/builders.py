"""Builds packets header by header. ``tests/interop/test_capture_formats.py`` checks them against tshark.

A builder is named after the layer that it adds, so that nested calls read like the protocol stack.
"""

import struct
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from ipaddress import ip_address
from typing import NamedTuple

from kafkaproto.captures.headers import ETHERNET, RAW
from kafkaproto.captures.packets import ACK, FIN, PSH, SYN
from kafkaproto.captures.pcap_reader import Packet
from kafkaproto.protocol.addresses import Address

CLIENT = Address("10.244.0.5", 40000)
SERVER = Address("10.244.1.7", 9092)
CLIENT_6 = Address("fd00::5", 40000)
SERVER_6 = Address("fd00::7", 9092)
# The hosts at the ends of a tunnel.
NODES = ("192.0.2.1", "192.0.2.2")
NODES_6 = ("2001:db8::1", "2001:db8::2")
# The client that a PROXY protocol header names.
ORIGINAL_CLIENT = Address("203.0.113.9", 51234)
ORIGINAL_CLIENT_6 = Address("2001:db8::9", 51234)

# Arbitrary initial sequence numbers, large enough for the capture reader to treat them as random.
CLIENT_SEQUENCE = 0x31415926
SERVER_SEQUENCE = 0x9E3779B9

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
_LINUX_VXLAN_PORT = 8472
GENEVE_PORT = 6081
DEFAULT_VNI = 42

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

# Header layouts, each with the fields that the builders set. All other fields are zero.
_IPV4_HEADER = struct.Struct(">BxHxxHBBxx")  # version and header length, total length, fragment, TTL, protocol
_IPV6_HEADER = struct.Struct(">IHBB")  # version, payload length, next header, hop limit
_UDP_HEADER = struct.Struct(">HHHxx")  # ports, length
_TCP_HEADER = struct.Struct(">HHIIBBH4x")  # ports, sequence, acknowledgement, data offset, flags, window
_VXLAN_HEADER = struct.Struct(">B3x3sx")  # flags, VNI
_GENEVE_HEADER = struct.Struct(">BxH3sx")  # length of the options in 4-byte words, EtherType, VNI
_PCAP_HEADER = struct.Struct("<IHH8xII")  # magic, major and minor version, snapshot length, link type
_PCAP_RECORD_HEADER = struct.Struct("<4xIII")  # microseconds, captured length, original length

_MAC_ADDRESSES = bytes.fromhex("020000000002 020000000001")
_IPV4_VERSION_AND_LENGTH = 0x45
_IPV4_HEADER_BYTES = 20
_IPV6_VERSION = 6 << 28
_TTL = 64
_UDP_SOURCE_PORT = 55555
_TCP_DATA_OFFSET = 5 << 4  # five words: no options
_TCP_WINDOW = 65535
_SEQUENCE_MODULUS = 2**32
_VXLAN_VNI_FLAG = 0x08
_PKTAP_PACKET_RECORD = 1
_PKTAP_HEADER_BYTES = 156
_PCAP_MAGIC = 0xA1B2C3D4
_PCAP_VERSION = (2, 4)
_SNAPSHOT_LENGTH = 262_144
_PROXY_V2_SIGNATURE = b"\r\n\r\n\0\r\nQUIT\n"
_GENEVE_OPTION = bytes.fromhex("ffff 01 01 00000007")  # class, type, length in words, data
_AUTHORITY_EXTENSION = b"\x02\0\x05kafka"  # type, length, host name
_UNIX_ADDRESSES = bytes(216)  # two empty socket paths


def ip(protocol, payload, hosts=NODES, fragment=0):
    source, target = map(ip_address, hosts)
    if source.version == 4:
        header = _IPV4_HEADER.pack(
            _IPV4_VERSION_AND_LENGTH, _IPV4_HEADER_BYTES + len(payload), fragment, _TTL, protocol
        )
    else:
        header = _IPV6_HEADER.pack(_IPV6_VERSION, len(payload), protocol, _TTL)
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
    ether_type = ether_type or get_ether_type(payload)
    return _MAC_ADDRESSES + ether_type.to_bytes(2) + payload


def udp(port, payload, hosts=NODES):
    header = _UDP_HEADER.pack(_UDP_SOURCE_PORT, port, _UDP_HEADER.size + len(payload))
    return ip(UDP, header + payload, hosts)


def vxlan(packet, hosts=NODES, vni=DEFAULT_VNI, port=VXLAN_PORT):
    header = _VXLAN_HEADER.pack(_VXLAN_VNI_FLAG, vni.to_bytes(3))
    return udp(port, header + ethernet(packet), hosts)


def geneve(packet, hosts=NODES, vni=DEFAULT_VNI, options=b"", is_bridged=True):
    ether_type, payload = _encapsulate(packet, is_bridged)
    header = _GENEVE_HEADER.pack(len(options) // 4, ether_type, vni.to_bytes(3))
    return udp(GENEVE_PORT, header + options + payload, hosts)


def gre(packet, hosts=NODES, flags=0, is_bridged=False):
    """Wrap the packet in GRE. Where ``flags`` announces them, the checksum is 1, the key 2 and the sequence 3."""
    ether_type, payload = _encapsulate(packet, is_bridged)
    header = struct.pack(">HH", flags, ether_type)
    for flag, value in ((GRE_CHECKSUM, 1), (GRE_KEY, 2), (GRE_SEQUENCE, 3)):
        if flags & flag:
            header += value.to_bytes(4)
    return ip(GRE, header + payload, hosts)


def ip_in_ip(packet, hosts=NODES):
    return ip(IP_IN_IP_BY_VERSION[_get_ip_version(packet)], packet, hosts)


def pktap(payload, link=ETHERNET, size=_PKTAP_HEADER_BYTES):
    header = struct.pack("<III", size, _PKTAP_PACKET_RECORD, link)
    return header.ljust(size, b"\0") + payload


class Tunnel(NamedTuple):
    """A way to encapsulate IP packets."""

    wrap: Callable[..., bytes]
    name: str
    """The name that the capture reader reports."""
    tshark_protocols: str
    """The protocols that tshark lists between the outer and the inner IP header."""


TUNNELS = {
    "vxlan": Tunnel(vxlan, "VXLAN 42", "udp:vxlan:eth:ethertype"),
    "vxlan on Linux's port": Tunnel(partial(vxlan, port=_LINUX_VXLAN_PORT), "VXLAN 42", "udp:vxlan:eth:ethertype"),
    "geneve": Tunnel(geneve, "Geneve 42", "udp:geneve:eth:ethertype"),
    "geneve with options": Tunnel(partial(geneve, options=_GENEVE_OPTION), "Geneve 42", "udp:geneve:eth:ethertype"),
    "geneve without Ethernet": Tunnel(partial(geneve, is_bridged=False), "Geneve 42", "udp:geneve"),
    "gre": Tunnel(gre, "GRE", "gre"),
    "gre with a key": Tunnel(partial(gre, flags=GRE_KEY), "GRE 2", "gre"),
    "gre with all fields": Tunnel(partial(gre, flags=GRE_CHECKSUM | GRE_KEY | GRE_SEQUENCE), "GRE 2", "gre"),
    "gre with Ethernet": Tunnel(partial(gre, is_bridged=True), "GRE", "gre:eth:ethertype"),
    "ip in ip": Tunnel(ip_in_ip, "IP-in-IP", ""),
}


def tcp(source, target, sequence, acknowledgement, flags, data=b""):
    sequence %= _SEQUENCE_MODULUS
    acknowledgement %= _SEQUENCE_MODULUS
    header = _TCP_HEADER.pack(source.port, target.port, sequence, acknowledgement, _TCP_DATA_OFFSET, flags, _TCP_WINDOW)
    return ip(TCP, header + data, (source.host, target.host))


@dataclass
class _Peer:
    """One end of a TCP connection."""

    address: Address
    next_sequence: int

    def send(self, receiver, flags, data=b""):
        """Return a packet to the receiver, and advance the sequence number past it."""
        acknowledgement = receiver.next_sequence if flags & ACK else 0
        packet = tcp(self.address, receiver.address, self.next_sequence, acknowledgement, flags, data)
        self.next_sequence += len(data)
        if flags & (SYN | FIN):
            self.next_sequence += 1
        return packet


def build_connection(
    frames, client=CLIENT, server=SERVER, numbers=(CLIENT_SEQUENCE, SERVER_SEQUENCE), segment_size=1400, syn_data=b""
):
    """Return the IP packets of a connection in which client and server send the frames in turn, and acknowledge each.

    ``numbers`` are the initial sequence numbers, and ``segment_size`` is the maximum payload of a packet.
    """
    client_sequence, server_sequence = numbers
    client_peer = _Peer(client, client_sequence)
    server_peer = _Peer(server, server_sequence)
    packets = [
        client_peer.send(server_peer, SYN, syn_data),
        server_peer.send(client_peer, SYN | ACK),
        client_peer.send(server_peer, ACK),
    ]
    sender, receiver = client_peer, server_peer
    for frame in frames:
        segments = [frame[start : start + segment_size] for start in range(0, len(frame), segment_size)]
        packets += [sender.send(receiver, PSH | ACK, segment) for segment in segments]
        packets.append(receiver.send(sender, ACK))
        sender, receiver = receiver, sender
    packets.append(client_peer.send(server_peer, FIN | ACK))
    packets.append(server_peer.send(client_peer, FIN | ACK))
    return packets


def build_one_direction(frames, source, target, segment_size=1400):
    """Return the IP packets in which the source sends the frames, without a handshake or any packet of the target."""
    sender = _Peer(source, CLIENT_SEQUENCE)
    receiver = _Peer(target, SERVER_SEQUENCE)
    segments = [frame[start : start + segment_size] for frame in frames for start in range(0, len(frame), segment_size)]
    return [sender.send(receiver, PSH | ACK, segment) for segment in segments]


def interleave(*routes):
    """Alternate the packets of the routes, as in a capture of several interfaces."""
    return [packet for copies in zip(*routes, strict=True) for packet in copies]


def number_packets(packets, link=RAW):
    """Number and timestamp the packets, as the capture reader returns them."""
    return [
        Packet(number, time=number / 1000, link=link, data=data, size=len(data))
        for number, data in enumerate(packets, start=1)
    ]


def pcap(packets, link=RAW):
    """Build a pcap file in which the packets are one microsecond apart."""
    records = (_PCAP_RECORD_HEADER.pack(index, len(data), len(data)) + data for index, data in enumerate(packets))
    return _PCAP_HEADER.pack(_PCAP_MAGIC, *_PCAP_VERSION, _SNAPSHOT_LENGTH, link) + b"".join(records)


def proxy_v1(client, server):
    family = "TCP6" if ":" in client.host else "TCP4"
    return f"PROXY {family} {client.host} {server.host} {client.port} {server.port}\r\n".encode()


def proxy_v2(body, command=PROXY_COMMAND, family=TCP4_FAMILY):
    return _PROXY_V2_SIGNATURE + struct.pack(">BBH", command, family, len(body)) + body


def proxy_v2_tcp(client, server, extensions=b"", command=PROXY_COMMAND):
    hosts = ip_address(client.host).packed + ip_address(server.host).packed
    family = TCP6_FAMILY if ":" in client.host else TCP4_FAMILY
    return proxy_v2(hosts + struct.pack(">HH", client.port, server.port) + extensions, command, family)


PROXY_HEADERS = {
    "v1 TCP4": (proxy_v1(ORIGINAL_CLIENT, SERVER), ORIGINAL_CLIENT),
    "v1 TCP6": (proxy_v1(ORIGINAL_CLIENT_6, SERVER_6), ORIGINAL_CLIENT_6),
    "v1 UNKNOWN": (b"PROXY UNKNOWN\r\n", None),
    "v1 UNKNOWN with addresses": (b"PROXY UNKNOWN ::1 ::2 1 2\r\n", None),
    "v2 TCP4": (proxy_v2_tcp(ORIGINAL_CLIENT, SERVER), ORIGINAL_CLIENT),
    "v2 TCP6": (proxy_v2_tcp(ORIGINAL_CLIENT_6, SERVER_6), ORIGINAL_CLIENT_6),
    "v2 with extensions": (proxy_v2_tcp(ORIGINAL_CLIENT, SERVER, _AUTHORITY_EXTENSION), ORIGINAL_CLIENT),
    "v2 LOCAL": (proxy_v2(b"", command=LOCAL_COMMAND, family=0), None),
    "v2 LOCAL with addresses": (proxy_v2_tcp(ORIGINAL_CLIENT, SERVER, command=LOCAL_COMMAND), None),
    "v2 Unix socket": (proxy_v2(_UNIX_ADDRESSES, family=UNIX_FAMILY), None),
}
"""Each header, with the client that it names."""
