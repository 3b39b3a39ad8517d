"""Tests that a streamed capture gives the same result as one that is read at once.

The reader parses one window of ``WINDOW_BYTES`` at a time. To keep the output in order, a request that awaits its
response holds back later exchanges, up to a backlog of ``BACKLOG_BYTES``. The tests shrink both limits.
"""

import random

import pytest

from kafkaproto.captures import capture as capture_module
from kafkaproto.captures.capture import read_capture, stream_capture
from kafkaproto.captures.pcap_reader import read_packets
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

UNLIMITED = 2**30


def list_exchanges(capture):
    return [(exchange.number, exchange.request, exchange.response) for _, exchange in capture.exchanges]


def stream_exchanges(monkeypatch, packets, *, backlog_bytes):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 20_000)
    monkeypatch.setattr(capture_module, "BACKLOG_BYTES", backlog_bytes)
    exchanges = []
    for part in stream_capture(BUNDLED, packets):
        exchanges += list_exchanges(part)
    return exchanges


@pytest.mark.extended
@pytest.mark.parametrize("skipped_count", [0, 999], ids=["from the start", "from the middle"])
def test_streamed_real_traffic_is_complete_and_ordered(monkeypatch, skipped_count):
    packets = list(read_packets(load_capture("programs.pcap")))[skipped_count:]
    expected = list_exchanges(read_capture(BUNDLED, packets))
    streamed = stream_exchanges(monkeypatch, packets, backlog_bytes=UNLIMITED)
    assert streamed == expected
    assert streamed == sorted(streamed)


def test_backlog_overflow_reorders_exchanges_but_loses_none(monkeypatch):
    packets = list(read_packets(load_capture("programs.pcap")))
    expected = list_exchanges(read_capture(BUNDLED, packets))
    streamed = stream_exchanges(monkeypatch, packets, backlog_bytes=50_000)
    assert streamed != expected
    assert sorted(streamed) == expected


def test_packets_reordered_across_windows_are_reassembled(monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 20_000)
    rng = random.Random(SEED)
    frames = build_conversation(100)
    sent = build_packets(frames, segment_size=9)
    segments = sent[FIRST_REQUEST:]
    retransmissions = segments[::7]
    # Each packet is delayed by up to nine positions.
    delayed = sorted(segments + retransmissions, key=lambda packet: packet.number + rng.randrange(10))
    handshake = sent[:FIRST_REQUEST]
    captured = (packet._replace(number=number) for number, packet in enumerate(handshake + delayed, start=1))
    assert list_frame_pairs(read_capture(BUNDLED, captured)) == pair_frames(frames), SEED


def test_output_starts_within_the_first_quarter_of_the_frames(monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    frames = build_conversation(exchange_count=100)
    unread_packets = iter(build_packets(frames))  # one packet per frame
    first_part = next(stream_capture(BUNDLED, unread_packets))
    assert first_part.exchanges
    assert len(list(unread_packets)) > 0.75 * len(frames)
