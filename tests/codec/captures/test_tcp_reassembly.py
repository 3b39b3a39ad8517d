"""Tests that frames are recovered from reordered, missing and damaged TCP segments.

``build_packets`` returns the handshake, the segments from index ``FIRST_REQUEST`` on, and the client's FIN.
"""

from __future__ import annotations

import random
import struct

from kafkaproto.captures.capture import read_capture
from kafkaproto.captures.pcap_reader import Packet, read_packets
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.captures.builders import FIRST_REQUEST
from tests.support.captures.conversations import (
    BUNDLED,
    build_conversation,
    build_packets,
    list_frame_pairs,
    pair_frames,
)
from tests.support.recordings.captures import load_capture
from tests.support.seeding import SEED

IPV4_HEADER_BYTES = 20
PORTS_BYTES = 4


def test_reordered_and_retransmitted_segments_are_reassembled() -> None:
    rng = random.Random(SEED)
    frames = build_conversation(exchange_count=20)
    sent = build_packets(frames, segment_size=7)
    sent += rng.sample(sent, 30)
    handshake = sent[:FIRST_REQUEST]
    rest = sent[FIRST_REQUEST:]
    rng.shuffle(rest)
    capture = read_capture(BUNDLED, handshake + rest)
    assert sorted(list_frame_pairs(capture)) == sorted(pair_frames(frames)), SEED
    assert capture.notes == ["connection 1: some packets were retransmitted"], SEED


def shift_sequence_number(packet: Packet, shift: int) -> Packet:
    sequence_at = IPV4_HEADER_BYTES + PORTS_BYTES
    data = bytearray(packet.data)
    (sequence,) = struct.unpack_from(">I", data, sequence_at)
    struct.pack_into(">I", data, sequence_at, (sequence + shift) % 2**32)
    return packet._replace(data=bytes(data))


def test_sequence_numbers_may_wrap_around() -> None:
    frames = build_conversation(exchange_count=3)
    # The sequence numbers start near 0, so the shifted ones wrap around after about 30 bytes.
    sent = [shift_sequence_number(packet, shift=-30) for packet in build_packets(frames)]
    assert list_frame_pairs(read_capture(BUNDLED, sent)) == pair_frames(frames)


def test_capture_may_begin_in_the_middle_of_a_connection() -> None:
    frames = build_conversation(exchange_count=6)
    first_exchange_packets = 3  # two segments of the request, and one of the response
    middle = build_packets(frames, segment_size=20)[FIRST_REQUEST + first_exchange_packets :]
    capture = read_capture(BUNDLED, middle)
    # The exchanges well after the cut must be complete.
    assert list_frame_pairs(capture)[-4:] == pair_frames(frames)[-4:]
    assert "connection 1: begins before the capture" in capture.notes


def test_missing_packet_loses_only_its_own_exchange_and_is_reported() -> None:
    frames = build_conversation(exchange_count=8)
    expected = set(pair_frames(frames))
    sent = build_packets(frames)
    # Each frame is one packet. The last is never dropped, since no later packet of the server would reveal the gap.
    for missing, frame in enumerate(frames[:-1], start=FIRST_REQUEST):
        capture = read_capture(BUNDLED, sent[:missing] + sent[missing + 1 :])
        assert len(expected - set(list_frame_pairs(capture))) == 1, missing
        assert f"connection 1: {len(frame)} bytes weren't captured" in capture.notes, missing


def test_frames_are_found_in_truncated_packets() -> None:
    """The packets of ``tcpdump -s 60`` still contain the length of each frame."""
    frames = build_conversation(exchange_count=8)
    sent = [packet._replace(data=packet.data[:60]) for packet in build_packets(frames)]
    exchanges = [exchange for _, exchange in read_capture(BUNDLED, sent).exchanges]
    assert [exchange.api_key for exchange in exchanges] == [ApiKey.UNREGISTER_CONTROLLER] * 8
    sizes = [(exchange.request.size, exchange.response.size) for exchange in exchanges]
    assert sizes == [(len(request), len(response)) for request, response in pair_frames(frames)]


def corrupt_packet(packet: Packet, rng: random.Random) -> Packet:
    """Overwrite one byte, and truncate the packet to a random size."""
    data = bytearray(packet.data)
    data[rng.randrange(len(data))] = rng.randrange(256)
    size = rng.randrange(IPV4_HEADER_BYTES, len(data) + 1)
    return packet._replace(data=bytes(data[:size]))


def test_corrupt_and_missing_packets_never_raise() -> None:
    """Covers K5 in docs/dev/requirements.md.

    Each round takes 50 consecutive packets, drops about a tenth, and corrupts every fifth of the rest.
    """
    recorded = list(read_packets(load_capture("programs.pcap")))
    for number in range(150):
        rng = random.Random(f"{SEED} {number}")
        start = rng.randrange(len(recorded) - 50)
        chosen = [packet for packet in recorded[start : start + 50] if rng.random() < 0.9]
        chosen[::5] = [corrupt_packet(packet, rng) for packet in chosen[::5]]
        read_capture(BUNDLED, chosen)
