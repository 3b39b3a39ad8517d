"""Finds the TCP segment in a packet, after the headers that ``headers`` parses."""

from __future__ import annotations

import struct
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.captures.headers import (
    ETHERNET,
    LINK_TYPES,
    LINUX,
    LINUX_2,
    NULL,
    RAW,
    Cursor,
    OtherProtocolError,
    PacketError,
    parse_ip,
    split_hosts,
)
from kafkaproto.captures.packet_counts import Outcome
from kafkaproto.captures.pcap_reader import Packet, new_tuple
from kafkaproto.protocol.addresses import Address

FIN, SYN, RST, PSH, ACK = 0x01, 0x02, 0x04, 0x08, 0x10
"""Flags of TCP."""

MAX_HEADERS = 32
"""The limit for the headers before TCP. A VXLAN tunnel takes four."""

_TCP = struct.Struct(">4sIIBB6x")
"""Both ports, sequence number, acknowledgement number, header length and flags."""

_MIN_PACKET = 40
_MAX_PADDED = 50
"""Ethernet pads a short packet, at most to this size."""


class Segment(NamedTuple):
    """What one packet adds to a connection.

    ``size`` is the number of bytes that were sent. ``data`` may have fewer, if the capture cut the packet.
    ``tunnel`` describes the tunnels that the packet was captured in, if any.
    """

    packet: int
    time: float
    source: Address
    target: Address
    sequence: int
    flags: int
    data: bytes
    size: int
    acknowledgement: int = 0
    tunnel: str = ""


def read_segment(packet: Packet) -> Segment:
    """The segment in a packet. Raises ``PacketError`` if there is none."""
    number, time, link, data, size = packet
    cursor = Cursor(data, size)
    parser, depth = LINK_TYPES[link], 0
    try:
        while parser is not None:
            depth += 1
            if depth > MAX_HEADERS:
                raise PacketError(Outcome.TOO_MANY_HEADERS)
            parser = parser(cursor)
        ports, sequence, acknowledgement, offset, flags = _TCP.unpack_from(data, cursor.at)
    except (struct.error, IndexError):
        raise PacketError(Outcome.TRUNCATED_HEADER) from None
    header_size = 4 * (offset >> 4)
    start, end = cursor.at + header_size, cursor.end
    if header_size < _TCP.size or start > end:
        raise PacketError(Outcome.INVALID_HEADER, "TCP")
    source, target = _addresses(cursor.hosts, ports)
    payload = data[start:end]
    fields = number, time, source, target, sequence, flags, payload, end - start, acknowledgement, cursor.tunnel
    return new_tuple(Segment, fields)


def segment_of(packet: Packet) -> Segment | None:
    """Like `read_segment`, but ``None`` for another protocol than TCP."""
    try:
        return read_segment(packet)
    except OtherProtocolError:
        return None


@lru_cache(maxsize=16_384)
def _addresses(hosts: bytes, ports: bytes) -> tuple[Address, Address]:
    source, target = split_hosts(hosts)
    return Address(source, int.from_bytes(ports[:2])), Address(target, int.from_bytes(ports[2:]))


def guess_link(data: bytes) -> int | None:
    """Guess the link type of a single TCP packet. ``None`` if the bytes are not one.

    A packet is only believed if its headers agree on its length.
    """
    for link in (RAW, ETHERNET, LINUX, LINUX_2, NULL):
        try:
            if segment_of(Packet(1, 0.0, link, data, len(data))) is not None and _is_whole(link, data):
                return link
        except PacketError:
            continue
    return None


def payload_of(data: bytes) -> bytes:
    """The payload of a complete packet. Other bytes are returned unchanged."""
    link = guess_link(data)
    return data if link is None else read_segment(Packet(1, 0.0, link, data, len(data))).data


def _is_whole(link: int, data: bytes) -> bool:
    """Whether the outermost IP header of a TCP packet states the length that the packet has."""
    cursor = Cursor(data, 0)
    parser = LINK_TYPES[link]
    while parser is not None and parser is not parse_ip:
        parser = parser(cursor)
    start = cursor.at
    parse_ip(cursor)
    stated, actual = cursor.end - start, len(data) - start
    return _MIN_PACKET <= stated <= actual <= max(stated, _MAX_PADDED)
