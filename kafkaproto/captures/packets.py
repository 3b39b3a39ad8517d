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

# TCP flags.
FIN = 0x01
SYN = 0x02
RST = 0x04
PSH = 0x08
ACK = 0x10

MAX_HEADERS = 32
"""The maximum number of headers before TCP. A VXLAN tunnel takes four."""

_TCP_HEADER = struct.Struct(">4sIIBB6x")
"""Both ports, sequence number, acknowledgement number, header length and flags."""

_MIN_PACKET_BYTES = 40
"""The size of an IPv4 header and a TCP header without options."""
_MAX_PADDED_BYTES = 50
"""Ethernet pads a short packet, at most to this size."""


class Segment(NamedTuple):
    """The TCP segment in one packet.

    * ``packet`` is the packet's number in the capture.
    * ``size`` is the number of payload bytes that were sent. ``data`` is shorter if the capture truncated the packet.
    * ``tunnel`` describes the tunnels that the packet was captured in, if any.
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
    """Return the TCP segment in a packet. Raises ``PacketError`` if there is none."""
    number, time, link, data, size = packet
    cursor = Cursor(data, size)
    parser = LINK_TYPES[link]
    header_count = 0
    try:
        while parser is not None:
            header_count += 1
            if header_count > MAX_HEADERS:
                raise PacketError(Outcome.TOO_MANY_HEADERS)
            parser = parser(cursor)
        ports, sequence, acknowledgement, data_offset, flags = _TCP_HEADER.unpack_from(data, cursor.position)
    except (struct.error, IndexError):
        raise PacketError(Outcome.TRUNCATED_HEADER) from None

    # The upper four bits count the header's 32-bit words.
    header_size = 4 * (data_offset >> 4)
    payload_start = cursor.position + header_size
    payload_size = cursor.end - payload_start
    if header_size < _TCP_HEADER.size or payload_size < 0:
        raise PacketError(Outcome.INVALID_HEADER, "TCP")

    source, target = _parse_addresses(cursor.hosts, ports)
    payload = data[payload_start : cursor.end]
    fields = (number, time, source, target, sequence, flags, payload, payload_size, acknowledgement, cursor.tunnel)
    return new_tuple(Segment, fields)


def segment_of(packet: Packet) -> Segment | None:
    """Return the segment like `read_segment`, or ``None`` if the packet holds a protocol other than TCP."""
    try:
        return read_segment(packet)
    except OtherProtocolError:
        return None


@lru_cache(maxsize=16_384)
def _parse_addresses(hosts: bytes, ports: bytes) -> tuple[Address, Address]:
    source_host, target_host = split_hosts(hosts)
    source = Address(source_host, int.from_bytes(ports[:2]))
    target = Address(target_host, int.from_bytes(ports[2:]))
    return source, target


def guess_link(data: bytes) -> int | None:
    """Guess the link type of a single TCP packet, or return ``None`` if the bytes are not such a packet.

    A link type is accepted only if the length in the IP header matches the number of bytes.
    """
    for link in (RAW, ETHERNET, LINUX, LINUX_2, NULL):
        try:
            segment = segment_of(_make_packet(link, data))
            if segment is not None and _has_stated_length(link, data):
                return link
        except PacketError:
            continue
    return None


def payload_of(data: bytes) -> bytes:
    """Return the payload of a complete TCP packet. Other bytes are returned unchanged."""
    link = guess_link(data)
    if link is None:
        return data
    return read_segment(_make_packet(link, data)).data


def _make_packet(link: int, data: bytes) -> Packet:
    return Packet(number=1, time=0.0, link=link, data=data, size=len(data))


def _has_stated_length(link: int, data: bytes) -> bool:
    """Return whether a TCP packet has the length that its outermost IP header states, apart from padding."""
    cursor = Cursor(data, size=0)
    parser = LINK_TYPES[link]
    while parser is not None and parser is not parse_ip:
        parser = parser(cursor)

    ip_start = cursor.position
    parse_ip(cursor)
    stated_size = cursor.end - ip_start
    actual_size = len(data) - ip_start
    if stated_size < _MIN_PACKET_BYTES:
        return False
    is_padded = stated_size < actual_size <= _MAX_PADDED_BYTES
    return actual_size == stated_size or is_padded
