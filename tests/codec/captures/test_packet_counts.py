"""Tests which packets and bytes the capture reader skips, and that a note counts those that may hide a request.

``FRAMES`` is a valid conversation, and ``PAIRS`` its exchanges. ``PLAIN`` is a TCP packet of another protocol, and
``PROBE`` an ApiVersions request in a version that no release has.
"""

import struct

import pytest

from kafkaproto.captures import capture as capture_module
from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import RAW
from kafkaproto.captures.packets import segment_of
from kafkaproto.captures.pcap_reader import Packet, read_packets
from kafkaproto.protocol.frames import with_length
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.captures.skipped_packets import ORDINARY, PLAIN, PROBE, SKIPPED
from tests.support.captures import builders
from tests.support.captures.builders import ESP, FIRST_REQUEST, ICMP, build_connection, ip, number_packets, udp
from tests.support.captures.conversations import (
    BUNDLED,
    BYTE_ORDER_MAGIC,
    INTERFACE_BLOCK,
    NAME_RESOLUTION_BLOCK,
    SECTION_BLOCK,
    SIMPLE_PACKET_BLOCK,
    STATISTICS_BLOCK,
    build_block,
    build_conversation,
    list_frame_pairs,
)
from tests.support.captures.routes import FRAMES, NO_RESPONSE, PAIRS, read_ip_packets


def assert_notes_beside_kafka(others, *, notes):
    """Check the notes of a capture with a Kafka connection and other packets, each a link type and its data."""
    packets = number_packets(build_connection(FRAMES))
    packets += [
        Packet(number, time=1.0, link=link, data=data, size=len(data))
        for number, (link, data) in enumerate(others, start=len(packets) + 1)
    ]
    capture = read_capture(BUNDLED, packets)
    assert list_frame_pairs(capture) == PAIRS
    assert capture.packets.total() == len(packets)
    assert capture.notes == notes


@pytest.mark.parametrize(("link", "data", "reason"), SKIPPED, ids=[reason for *_, reason in SKIPPED])
def test_skipped_packets_are_counted(link, data, reason):
    assert_notes_beside_kafka([(link, data)] * 2, notes=[f"skipped 2 packets: {reason}"])


def test_packets_that_cannot_hide_a_request_get_no_note():
    assert_notes_beside_kafka(ORDINARY, notes=[])


def test_note_has_a_bounded_number_of_examples():
    datagrams = [(RAW, udp(port, b"")) for port in range(1, 1001)]
    examples = "port 1, port 2, port 3, port 4, port 5 and others"
    note = f"skipped 1000 packets: UDP that is not a supported tunnel ({examples})"
    assert_notes_beside_kafka(datagrams, notes=[note])


@pytest.mark.parametrize("output_format", ["text", "json"])
def test_explain_prints_the_counts_and_succeeds(output_format, tmp_path, capsys):
    path = tmp_path / "mixed.pcap"
    path.write_bytes(builders.pcap([ip(ESP, bytes(40)), *build_connection(FRAMES)]))
    assert main(["explain", "--format", output_format, "--file", str(path)]) == 0
    assert capsys.readouterr().err == "kafkaproto: skipped 1 packet: encrypted tunnel (ESP)\n"


def test_udp_and_icmp_packets_yield_no_tcp_segment():
    udp_packet, icmp_packet = number_packets([udp(port=53, payload=b""), ip(ICMP, bytes(8))])
    assert segment_of(udp_packet) is None
    assert segment_of(icmp_packet) is None


def start_pcapng(snapshot_length):
    """Build a section header (version 1.0, unspecified length) and one raw IP interface."""
    section = build_block(SECTION_BLOCK, struct.pack("<IHHq", BYTE_ORDER_MAGIC, 1, 0, -1), "<")
    return section + build_block(INTERFACE_BLOCK, struct.pack("<HHI", RAW, 0, snapshot_length), "<")


def test_unknown_pcapng_blocks_are_counted():
    blocks = [build_block(kind, bytes(12), "<") for kind in (NAME_RESOLUTION_BLOCK, STATISTICS_BLOCK, 0xBAD)]
    capture = read_input(BUNDLED, [start_pcapng(snapshot_length=0) + b"".join(blocks)])
    assert capture.notes == ["skipped 1 packet: unsupported pcapng block type (0x00000bad)"]


def test_padding_of_a_truncated_simple_packet_is_skipped():
    original_length = struct.pack("<I", 9)
    block = build_block(SIMPLE_PACKET_BLOCK, original_length + b"ab\0\0", order="<")
    (packet,) = read_packets(start_pcapng(snapshot_length=2) + block)
    assert packet.data == b"ab"
    assert packet.size == 9


def test_pasted_blocks_that_are_not_packets_are_counted():
    capture = read_input(BUNDLED, [*build_connection(FRAMES), PLAIN[:-1]])
    assert capture.notes == ["skipped 1 packet: not recognized as a complete TCP packet"]


@pytest.mark.parametrize(
    "junk",
    [with_length(b"\xff" * 20), with_length(b"\xff" * 20)[:-1], b"\0\0"],
    ids=["complete frame", "truncated frame", "truncated length prefix"],
)
def test_unrecognized_bytes_are_counted(junk):
    note = f"{len(junk)} bytes belong to no recognizable request or response"
    assert read_ip_packets(build_connection([*FRAMES, junk])).notes == [f"connection 1: {note}"]
    assert read_input(BUNDLED, [FRAMES[0] + junk]).notes == [note]


@pytest.mark.parametrize("segment_size", [1, 1400])
def test_request_after_an_unrecognized_one_is_read(segment_size):
    capture = read_ip_packets(build_connection([PROBE + FRAMES[0], *FRAMES[1:]], segment_size=segment_size))
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == [f"connection 1: {len(PROBE)} bytes belong to no recognizable request or response"]


def test_plausible_header_after_an_unrecognized_frame_is_not_a_request():
    # An unknown API key and version, correlation id 1, and a null client id.
    plausible = with_length(struct.pack(">hhih", 900, 900, 1, -1))
    assert read_ip_packets(build_connection([PROBE + plausible])).exchanges == []


def test_bytes_of_windows_before_the_first_request_are_counted(monkeypatch):
    """The reader parses one window of packets at a time. Here the junk fills several, and the handshake is missing."""
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    junk = b"\xff" * 1000
    packets = build_connection([junk, NO_RESPONSE, *build_conversation(exchange_count=20)], segment_size=30)
    capture = read_ip_packets(packets[FIRST_REQUEST:])
    assert "connection 1: 1000 bytes belong to no recognizable request or response" in capture.notes
