"""Takes off what a packet has around the bytes of a TCP connection: the headers of link, IP and TCP."""

from __future__ import annotations

import struct
from functools import lru_cache
from ipaddress import ip_address
from typing import NamedTuple

from kafkaproto.captures.pcap_reader import Packet, new_tuple
from kafkaproto.protocol.addresses import Address

NULL, ETHERNET, RAW, LOOP, LINUX, IPV4, IPV6, LINUX_2 = 0, 1, 101, 108, 113, 228, 229, 276
"""Link types, by the numbers of libpcap. ``NULL`` and ``LOOP`` are loopback interfaces of BSD and macOS."""

FIN, SYN, RST, PSH, ACK = 0x01, 0x02, 0x04, 0x08, 0x10
"""Flags of TCP."""

_RAW_NUMBERS = {12, 14, RAW, IPV4, IPV6}
_TYPE_OF_VLAN = {0x8100, 0x88A8, 0x9100}
_TYPE_OF_IP = {0x0800, 0x86DD}
_TYPE_AT = {ETHERNET: 12, LINUX: 14, LINUX_2: 0}
_IPV4_HEADER = struct.Struct(">2xH2xHxB2x8s")
_TCP_HEADER = struct.Struct(">4sI4xBB")
_TCP = 6
_FRAGMENT = 44
_EXTENSIONS = {0, 43, 60, 135, _FRAGMENT}
"""IPv6 extension headers that may precede the TCP header."""


class PacketError(Exception):
    """The packet is truncated or uses an unsupported feature."""


class Segment(NamedTuple):
    """What one packet adds to a connection.

    ``size`` is the number of bytes that were sent. ``data`` may have fewer, if the capture cut the packet.
    """

    packet: int
    time: float
    source: Address
    target: Address
    sequence: int
    flags: int
    data: bytes
    size: int


def segment_of(packet: Packet) -> Segment | None:
    """The segment in a packet, or ``None`` if it isn't one of TCP. Raises ``PacketError``."""
    try:
        start = _ip_at(packet.link, packet.data)
        return None if start is None else _from_ip(packet, start)
    except (struct.error, IndexError):
        raise PacketError("truncated headers") from None


def _ip_at(link: int, data: bytes) -> int | None:
    """Where the header of IP begins, or ``None`` if there is another protocol."""
    if link in _RAW_NUMBERS:
        return 0
    if link in (NULL, LOOP):
        # The address family's number differs between systems, so the IP version decides.
        return 4
    if link not in _TYPE_AT:
        raise PacketError(f"unsupported link type {link}")
    at = _TYPE_AT[link]
    kind = _uint16(data, at)
    start = 20 if link == LINUX_2 else at + 2
    while kind in _TYPE_OF_VLAN:
        kind, start = _uint16(data, start + 2), start + 4
    return start if kind in _TYPE_OF_IP else None


def _uint16(data: bytes, at: int) -> int:
    return data[at] << 8 | data[at + 1]


def _from_ip(packet: Packet, at: int) -> Segment | None:
    data = packet.data
    version = data[at] >> 4
    # With segmentation offload, the length is not set yet.
    to_the_end = packet.size - at
    if version == 4:
        length, fragment, protocol, hosts = _IPV4_HEADER.unpack_from(data, at)
        start, end = at + 4 * (data[at] & 0x0F), at + (length or to_the_end)
        is_fragment = fragment & 0x3FFF != 0
    elif version == 6:
        start, protocol = at + 40, data[at + 6]
        end = start + (_uint16(data, at + 4) or to_the_end - 40)
        is_fragment = False
        hosts = data[at + 8 : at + 40]
        while protocol in _EXTENSIONS:
            is_fragment = is_fragment or protocol == _FRAGMENT
            protocol, start = data[start], start + (8 if protocol == _FRAGMENT else 8 * (data[start + 1] + 1))
    else:
        return None
    if protocol != _TCP:
        return None
    if is_fragment:
        raise PacketError("IP fragments are not reassembled")
    ports, sequence, offset, flags = _TCP_HEADER.unpack_from(data, start)
    start += 4 * (offset >> 4)
    source, target = _addresses(hosts, ports)
    size = end - start if end > start else 0
    return new_tuple(Segment, (packet.number, packet.time, source, target, sequence, flags, data[start:end], size))


@lru_cache(maxsize=16_384)
def _addresses(hosts: bytes, ports: bytes) -> tuple[Address, Address]:
    source, target = ip_address(hosts[: len(hosts) // 2]), ip_address(hosts[len(hosts) // 2 :])
    return Address(str(source), _uint16(ports, 0)), Address(str(target), _uint16(ports, 2))


def guess_link(data: bytes) -> int | None:
    """Guess the link type of a single TCP packet. ``None`` if the bytes are not one.

    A packet is only believed if its headers agree on its length.
    """
    for link in (RAW, ETHERNET, LINUX, LINUX_2, NULL):
        try:
            start = _ip_at(link, data)
            if start is None or not _is_whole(data, start):
                continue
            if segment_of(Packet(1, 0.0, link, data, len(data))) is not None:
                return link
        except (PacketError, struct.error, IndexError):
            continue
    return None


def payload_of(data: bytes) -> bytes:
    """The payload of a complete packet. Other bytes are returned unchanged."""
    link = guess_link(data)
    segment = None if link is None else segment_of(Packet(1, 0.0, link, data, len(data)))
    return data if segment is None else segment.data


def _is_whole(data: bytes, at: int) -> bool:
    version, left = data[at] >> 4, len(data) - at
    stated = {4: _uint16(data, at + 2), 6: _uint16(data, at + 4) + 40}.get(version)
    # Short packets of Ethernet are filled up.
    return stated is not None and 40 <= stated <= left <= max(stated, 50)
