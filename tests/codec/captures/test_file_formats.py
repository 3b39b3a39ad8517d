"""Tests reading pcap and pcapng files of each link type (K4 in docs/dev/requirements.md)."""

from __future__ import annotations

import contextlib
import struct
from collections.abc import Callable

import pytest

from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import ETHERNET, IPV4, LINUX, LINUX_2, LOOP, NULL, RAW
from kafkaproto.captures.pcap_reader import CaptureError, Packet, is_capture, read_packets
from tests.codec.captures.dump_samples import REQUEST, RESPONSE
from tests.support.captures.conversations import (
    BUNDLED,
    BYTE_ORDER_MAGIC,
    ENHANCED_PACKET_BLOCK,
    INTERFACE_BLOCK,
    OBSOLETE_PACKET_BLOCK,
    SECTION_BLOCK,
    SIMPLE_PACKET_BLOCK,
    STATISTICS_BLOCK,
    build_block,
    build_packets,
    list_frame_pairs,
)
from tests.support.recordings.captures import load_capture

IPV4_ETHER_TYPE = b"\x08\x00"
MAC_ADDRESSES = bytes(12)
MICROSECOND_MAGIC = 0xA1B2C3D4
NANOSECOND_MAGIC = 0xA1B23C4D
MAGIC_BYTES = 4
END_OF_OPTIONS = 0
IF_TSRESOL_OPTION = 9
IF_TSOFFSET_OPTION = 14


@pytest.mark.parametrize("name", ["ethernet.pcap", "ethernet.pcapng", "ipv6.pcap", "cooked-1.pcap", "cooked-2.pcap"])
def test_tcpdump_captures_are_read(name: str) -> None:
    """Each file is a recording of the one exchange of ``REQUEST`` and ``RESPONSE``."""
    capture = read_input(BUNDLED, [load_capture(name)])
    assert list_frame_pairs(capture) == [(REQUEST, RESPONSE)]
    assert capture.notes == []


def add_ethernet_header(data: bytes, tags: bytes = b"") -> bytes:
    return MAC_ADDRESSES + tags + IPV4_ETHER_TYPE + data


@pytest.mark.parametrize(
    ("link", "wrap"),
    [
        (RAW, lambda data: data),
        (IPV4, lambda data: data),
        (NULL, lambda data: b"\x02\0\0\0" + data),  # AF_INET, little-endian
        (LOOP, lambda data: b"\0\0\0\x02" + data),  # AF_INET, big-endian
        (ETHERNET, add_ethernet_header),
        (ETHERNET, lambda data: add_ethernet_header(data, tags=b"\x81\0\0\x07")),  # a VLAN tag
        (ETHERNET, lambda data: add_ethernet_header(data, tags=b"\x88\xa8\0\x07\x81\0\0\x08")),  # two VLAN tags
        (ETHERNET, lambda data: add_ethernet_header(data) + bytes(6)),  # padding
        (LINUX, lambda data: bytes(14) + IPV4_ETHER_TYPE + data),
        (LINUX_2, lambda data: IPV4_ETHER_TYPE + bytes(18) + data),
    ],
)
def test_every_supported_link_type_is_read(link: int, wrap: Callable[[bytes], bytes]) -> None:
    sent = [packet._replace(link=link, data=wrap(packet.data)) for packet in build_packets([REQUEST, RESPONSE])]
    assert list_frame_pairs(read_capture(BUNDLED, sent)) == [(REQUEST, RESPONSE)]


@pytest.mark.parametrize("order", "<>")
@pytest.mark.parametrize(("magic", "ticks_per_second"), [(MICROSECOND_MAGIC, 10**6), (NANOSECOND_MAGIC, 10**9)])
def test_pcap_is_read_in_either_byte_order_and_time_unit(order: str, magic: int, ticks_per_second: int) -> None:
    # The file header: magic, version 2.4, two reserved fields, snapshot length, link type.
    data = struct.pack(f"{order}IHHiIII", magic, 2, 4, 0, 0, 65535, RAW)
    # A packet: seconds, fraction, captured length, original length.
    data += struct.pack(f"{order}IIII", 7, ticks_per_second // 2, 3, 9) + b"abc"
    assert is_capture(data)
    assert list(read_packets(data)) == [Packet(number=1, time=7.5, link=RAW, data=b"abc", size=9)]


def build_interface_block(order: str, *, decimal_places: int, offset_s: int) -> bytes:
    """Build a raw IP interface with this timestamp resolution and offset. An option is a code, a size and a value."""
    body = struct.pack(f"{order}H6x", RAW)
    body += struct.pack(f"{order}HHB3x", IF_TSRESOL_OPTION, 1, decimal_places)
    body += struct.pack(f"{order}HHq", IF_TSOFFSET_OPTION, 8, offset_s)
    body += struct.pack(f"{order}H2x", END_OF_OPTIONS)
    return build_block(INTERFACE_BLOCK, body, order)


def build_packet_block(kind: int, data: bytes, order: str, *, timestamp: int) -> bytes:
    """Build an enhanced or obsolete packet block. For interface 0, their bodies are equal."""
    header = struct.pack(f"{order}8xIII", timestamp, len(data), len(data))
    return build_block(kind, header + data, order)


@pytest.mark.parametrize("order", "<>")
def test_every_pcapng_packet_block_is_read_in_the_interfaces_time_unit(order: str) -> None:
    data = b"abcd"
    # Version 1.0, with an unspecified section length.
    section = build_block(SECTION_BLOCK, struct.pack(f"{order}IHHq", BYTE_ORDER_MAGIC, 1, 0, -1), order)
    section += build_interface_block(order, decimal_places=3, offset_s=100)
    section += build_packet_block(ENHANCED_PACKET_BLOCK, data, order, timestamp=1500)
    section += build_packet_block(OBSOLETE_PACKET_BLOCK, data, order, timestamp=2500)
    section += build_block(SIMPLE_PACKET_BLOCK, struct.pack(f"{order}I", len(data)) + data, order)
    section += build_block(STATISTICS_BLOCK, bytes(12), order)
    assert is_capture(section)
    packets = list(read_packets(section * 2))
    assert [packet.number for packet in packets] == [1, 2, 3, 4, 5, 6]
    # A simple packet block has no timestamp.
    assert [packet.time for packet in packets] == [101.5, 102.5, 0] * 2


@pytest.mark.parametrize("name", ["ethernet.pcap", "ethernet.pcapng"])
def test_truncated_file_yields_its_complete_packets(name: str) -> None:
    data = load_capture(name)
    all_packets = list(read_packets(data))
    for size in range(MAGIC_BYTES, len(data)):
        readable: list[Packet] = []
        with contextlib.suppress(CaptureError):
            readable += read_packets(data[:size])
        assert readable == all_packets[: len(readable)]


@pytest.mark.parametrize("name", ["ethernet.pcap", "ethernet.pcapng"])
def test_truncated_file_is_reported(name: str) -> None:
    capture = read_input(BUNDLED, [load_capture(name)[:-1]])
    assert "the file ends in" in capture.notes[0]
