"""A capture that is read in windows gives the same result as one that is read at once."""

import random

import pytest

from kafkaproto.captures import capture as capture_module
from kafkaproto.captures.capture import read_capture, stream_capture
from kafkaproto.captures.pcap_reader import read_packets
from tests.golden.captures import load_capture
from tests.seeding import SEED
from tests.unit.captures.builders import FIRST_REQUEST
from tests.unit.captures.conversations import BUNDLED, build_conversation, build_packets, list_frame_pairs, pair_frames

UNLIMITED = 2**30


@pytest.mark.parametrize(("backlog", "skipped"), [(UNLIMITED, 0), (50_000, 0), (UNLIMITED, 999)])
def test_streamed_real_traffic_is_complete_and_ordered_unless_the_backlog_overflows(monkeypatch, backlog, skipped):
    sent = list(read_packets(load_capture("programs.pcap")))[skipped:]
    whole = read_capture(BUNDLED, sent)
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 20_000)
    monkeypatch.setattr(capture_module, "BACKLOG_BYTES", backlog)
    released = [
        (exchange.number, exchange.request, exchange.answer)
        for part in stream_capture(BUNDLED, sent)
        for _, exchange in part.exchanges
    ]
    assert sorted(released) == [(exchange.number, exchange.request, exchange.answer) for _, exchange in whole.exchanges]
    assert (released == sorted(released)) == (backlog == UNLIMITED)


def test_packets_reordered_across_windows_are_reassembled(monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 20_000)
    rng = random.Random(SEED)
    frames = build_conversation(100)
    sent = build_packets(frames, segment_size=9)
    segments = sent[FIRST_REQUEST:]
    retransmissions = segments[::7]
    sent[FIRST_REQUEST:] = sorted(segments + retransmissions, key=lambda packet: packet.number + rng.randrange(10))
    result = read_capture(BUNDLED, (packet._replace(number=number) for number, packet in enumerate(sent, 1)))
    assert list_frame_pairs(result) == pair_frames(frames), SEED


def test_output_starts_before_the_end(monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    sent = iter(build_packets(build_conversation(100)))
    assert next(stream_capture(BUNDLED, sent)).exchanges
    assert len(list(sent)) > 150
