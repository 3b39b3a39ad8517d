"""Tests reading captures: file formats, link types, TCP reassembly, and matching responses to requests (K4)."""

from __future__ import annotations

import contextlib
import random
import struct
from collections.abc import Callable

import pytest

from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import ETHERNET, IPV4, LINUX, LINUX_2, LOOP, NULL, RAW
from kafkaproto.captures.pcap_reader import CaptureError, Packet, is_capture, read_packets
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    MetadataRequest,
    MetadataResponse,
    ProduceRequest,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from tests.golden.captures import load_capture
from tests.seeding import SEED
from tests.unit.captures.builders import FIRST_REQUEST
from tests.unit.captures.conversations import (
    BUNDLED,
    BYTE_ORDER_MAGIC,
    CLIENT,
    ENHANCED_PACKET_BLOCK,
    INTERFACE_BLOCK,
    OBSOLETE_PACKET_BLOCK,
    SECTION_BLOCK,
    SERVER,
    SIMPLE_PACKET_BLOCK,
    STATISTICS_BLOCK,
    build_block,
    build_conversation,
    build_packets,
    encode_request,
    encode_response,
    list_frame_pairs,
    pair_frames,
)
from tests.unit.captures.dump_samples import REQUEST, RESPONSE

IPV4_ETHER_TYPE = b"\x08\x00"
MAC_ADDRESSES = bytes(12)
MICROSECOND_MAGIC = 0xA1B2C3D4
NANOSECOND_MAGIC = 0xA1B23C4D


@pytest.mark.parametrize("name", ["ethernet.pcap", "ethernet.pcapng", "ipv6.pcap", "cooked-1.pcap", "cooked-2.pcap"])
def test_tcpdump_captures_are_read(name: str) -> None:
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


@pytest.mark.parametrize("order", "<>")
def test_every_pcapng_packet_block_is_read_in_the_interfaces_time_unit(order: str) -> None:
    # Version 1.0, with an unspecified section length.
    section = build_block(SECTION_BLOCK, struct.pack(f"{order}IHHq", BYTE_ORDER_MAGIC, 1, 0, -1), order)
    # Timestamps are in milliseconds (if_tsresol), with an offset of 100 s (if_tsoffset).
    options = struct.pack(f"{order}HHBxxxHHqHH", 9, 1, 3, 14, 8, 100, 0, 0)
    data = section + build_block(INTERFACE_BLOCK, struct.pack(f"{order}HHI", RAW, 0, 0) + options, order)
    # Interface 0, a timestamp of 1500 or 2500 ms, and the captured and original length. A simple packet has no time.
    data += build_block(ENHANCED_PACKET_BLOCK, struct.pack(f"{order}IIIII", 0, 0, 1500, 4, 4) + b"abcd", order)
    data += build_block(OBSOLETE_PACKET_BLOCK, struct.pack(f"{order}HHIIII", 0, 0, 0, 2500, 4, 4) + b"abcd", order)
    data += build_block(SIMPLE_PACKET_BLOCK, struct.pack(f"{order}I", 4) + b"abcd", order)
    data += build_block(STATISTICS_BLOCK, bytes(12), order)
    assert is_capture(data)
    two_sections = list(read_packets(data + data))
    assert [packet.number for packet in two_sections] == [1, 2, 3, 4, 5, 6]
    assert [packet.time for packet in two_sections] == [101.5, 102.5, 0] * 2


@pytest.mark.parametrize("name", ["ethernet.pcap", "ethernet.pcapng"])
def test_truncated_file_yields_its_complete_packets(name: str) -> None:
    data = load_capture(name)
    all_packets = list(read_packets(data))
    for size in range(4, len(data)):
        readable: list[Packet] = []
        with contextlib.suppress(CaptureError):
            readable += read_packets(data[:size])
        assert readable == all_packets[: len(readable)]


@pytest.mark.parametrize("name", ["ethernet.pcap", "ethernet.pcapng"])
def test_truncated_file_is_reported(name: str) -> None:
    capture = read_input(BUNDLED, [load_capture(name)[:-1]])
    assert "the file ends in" in capture.notes[0]


def test_reordered_and_retransmitted_segments_are_reassembled() -> None:
    rng = random.Random(SEED)
    frames = build_conversation(20)
    sent = build_packets(frames, segment_size=7)
    sent += rng.sample(sent, 30)
    handshake = sent[:FIRST_REQUEST]
    rest = sent[FIRST_REQUEST:]
    rng.shuffle(rest)
    capture = read_capture(BUNDLED, handshake + rest)
    assert sorted(list_frame_pairs(capture)) == sorted(pair_frames(frames)), SEED
    assert capture.notes == ["connection 1: some packets were retransmitted"], SEED


def shift_sequence_number(packet: Packet, shift: int) -> Packet:
    sequence_at = 24  # after the IPv4 header and the ports
    data = bytearray(packet.data)
    (sequence,) = struct.unpack_from(">I", data, sequence_at)
    struct.pack_into(">I", data, sequence_at, (sequence + shift) % 2**32)
    return packet._replace(data=bytes(data))


def test_sequence_numbers_may_wrap_around() -> None:
    frames = build_conversation(3)
    sent = [shift_sequence_number(packet, shift=-30) for packet in build_packets(frames)]
    assert list_frame_pairs(read_capture(BUNDLED, sent)) == pair_frames(frames)


def test_capture_may_begin_in_the_middle_of_a_connection() -> None:
    frames = build_conversation(6)
    middle = build_packets(frames, segment_size=20)[6:]
    capture = read_capture(BUNDLED, middle)
    assert list_frame_pairs(capture)[-4:] == pair_frames(frames)[-4:]
    assert "connection 1: begins before the capture" in capture.notes


def test_missing_packet_loses_only_its_own_exchange_and_is_reported() -> None:
    frames = build_conversation(8)
    expected = set(pair_frames(frames))
    sent = build_packets(frames)
    for missing in range(FIRST_REQUEST, len(sent) - 2):
        capture = read_capture(BUNDLED, sent[:missing] + sent[missing + 1 :])
        assert len(expected - set(list_frame_pairs(capture))) == 1, missing
        assert f"connection 1: {len(frames[missing - FIRST_REQUEST])} bytes weren't captured" in capture.notes, missing


def test_frames_are_found_in_truncated_packets() -> None:
    """The packets of ``tcpdump -s 60`` still contain the length of each frame."""
    frames = build_conversation(8)
    sent = [packet._replace(data=packet.data[:60]) for packet in build_packets(frames)]
    exchanges = [exchange for _, exchange in read_capture(BUNDLED, sent).exchanges]
    assert [exchange.api_key for exchange in exchanges] == [ApiKey.UNREGISTER_CONTROLLER] * 8
    sizes = [(exchange.request.size, exchange.answer.size) for exchange in exchanges]
    assert sizes == [(len(request), len(response)) for request, response in pair_frames(frames)]


def corrupt_packet(packet: Packet, rng: random.Random) -> Packet:
    """Overwrite one byte, and truncate the packet to a random size."""
    data = bytearray(packet.data)
    data[rng.randrange(len(data))] = rng.randrange(256)
    size = rng.randrange(20, len(data) + 1)
    return packet._replace(data=bytes(data[:size]))


def test_k5_corrupt_and_missing_packets_never_raise() -> None:
    """Each round takes 50 consecutive packets, drops about a tenth, and corrupts every fifth of the rest."""
    recorded = list(read_packets(load_capture("programs.pcap")))
    for number in range(150):
        rng = random.Random(f"{SEED} {number}")
        start = rng.randrange(len(recorded) - 50)
        chosen = [packet for packet in recorded[start : start + 50] if rng.random() < 0.9]
        chosen[::5] = [corrupt_packet(packet, rng) for packet in chosen[::5]]
        read_capture(BUNDLED, chosen)


def test_every_request_of_real_programs_is_found() -> None:
    capture = read_input(BUNDLED, [load_capture("programs.pcap")])
    assert capture.notes == []
    frames = [frame for pair in list_frame_pairs(capture) for frame in pair if frame is not None]
    assert len(frames) == 2907
    assert all(exchange.api_key is not None for _, exchange in capture.exchanges)


def test_tls_is_reported() -> None:
    tls_client_hello = bytes.fromhex("16030100050100000100")
    capture = read_capture(BUNDLED, build_packets([tls_client_hello]))
    assert capture.exchanges == []
    assert capture.notes == [f"skipped 1 packet: TLS, which cannot be read ({CLIENT} to {SERVER})"]


def test_other_protocol_is_reported() -> None:
    capture = read_capture(BUNDLED, build_packets([b"GET / HTTP/1.1\r\n\r\n", b"HTTP/1.1 200 OK\r\n\r\n"]))
    assert capture.exchanges == []
    assert capture.notes == [f"skipped 2 packets: TCP without a recognizable Kafka request ({CLIENT} to {SERVER})"]


def test_responses_are_matched_by_correlation_id() -> None:
    """Produce with acks=0 has no response, and the response to an unsupported ApiVersions version has version 0."""
    produce_request = encode_request(ProduceRequest(acks=0), version=9, correlation_id=1)
    metadata_request = encode_request(MetadataRequest(), version=12, correlation_id=2)
    metadata_response = encode_response(MetadataResponse(), version=12, correlation_id=2)
    versions_request = encode_request(ApiVersionsRequest(), version=4, correlation_id=3)
    versions_rejection = encode_response(
        ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION), version=0, correlation_id=3
    )
    capture = read_capture(
        BUNDLED,
        build_packets([produce_request + metadata_request + versions_request, versions_rejection + metadata_response]),
    )
    assert list_frame_pairs(capture) == [
        (produce_request, None),
        (metadata_request, metadata_response),
        (versions_request, versions_rejection),
    ]
    assert [exchange.answered_version for _, exchange in capture.exchanges] == [None, 12, 0]


def test_raw_sasl_tokens_are_matched_without_a_header() -> None:
    handshake_request = encode_request(SaslHandshakeRequest(mechanism="PLAIN"), version=0, correlation_id=1)
    handshake_response = encode_response(SaslHandshakeResponse(mechanisms=["PLAIN"]), version=0, correlation_id=1)
    token = with_length(b"\0alice\0secret")
    token_response = with_length(b"")
    metadata_request = encode_request(MetadataRequest(), version=12, correlation_id=2)
    metadata_response = encode_response(MetadataResponse(), version=12, correlation_id=2)
    capture = read_capture(
        BUNDLED,
        build_packets(
            [handshake_request, handshake_response, token, token_response, metadata_request, metadata_response]
        ),
    )
    assert list_frame_pairs(capture) == [
        (handshake_request, handshake_response),
        (token, token_response),
        (metadata_request, metadata_response),
    ]
    assert [exchange.api_key for _, exchange in capture.exchanges] == [ApiKey.SASL_HANDSHAKE, None, ApiKey.METADATA]


def test_frames_are_read_without_packets() -> None:
    second = encode_request(MetadataRequest(), version=12, correlation_id=8)
    assert list_frame_pairs(read_input(BUNDLED, [REQUEST])) == [(REQUEST, None)]
    assert list_frame_pairs(read_input(BUNDLED, [REQUEST + second])) == [(REQUEST, None), (second, None)]
    assert list_frame_pairs(read_input(BUNDLED, [RESPONSE])) == [(None, RESPONSE)]
    assert list_frame_pairs(read_input(BUNDLED, [RESPONSE, REQUEST])) == [(REQUEST, RESPONSE)]


@pytest.mark.parametrize(("frame", "pair"), [(REQUEST, (REQUEST, None)), (RESPONSE, (None, RESPONSE))])
def test_missing_length_prefix_is_added(frame: bytes, pair: tuple[bytes | None, bytes | None]) -> None:
    capture = read_input(BUNDLED, [frame[4:]])
    assert list_frame_pairs(capture) == [pair]
    assert capture.notes == ["added the missing length prefix"]
