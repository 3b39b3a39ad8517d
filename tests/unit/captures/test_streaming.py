"""A capture that is read in windows gives the same result as one that is read at once."""

import random

import pytest

from kafkaproto.captures import capture as module
from kafkaproto.captures.capture import read_capture, stream_capture
from kafkaproto.captures.pcap_reader import read_packets
from tests.golden.captures import capture
from tests.seeding import SEED
from tests.unit.captures.conversations import BUNDLED, packets, pairs, talk


@pytest.mark.parametrize(("backlog", "skipped"), [(2**30, 0), (50_000, 0), (2**30, 999)])
def test_real_traffic(monkeypatch, backlog, skipped):
    sent = list(read_packets(capture("programs.pcap")))[skipped:]
    whole = read_capture(BUNDLED, sent)
    monkeypatch.setattr(module, "WINDOW_BYTES", 20_000)
    monkeypatch.setattr(module, "BACKLOG_BYTES", backlog)
    released = [
        (exchange.number, exchange.request, exchange.answer)
        for part in stream_capture(BUNDLED, sent)
        for _, exchange in part.exchanges
    ]
    assert sorted(released) == [(exchange.number, exchange.request, exchange.answer) for _, exchange in whole.exchanges]
    assert (released == sorted(released)) == (backlog == 2**30)


def test_reordering_across_windows(monkeypatch):
    monkeypatch.setattr(module, "WINDOW_BYTES", 20_000)
    source = random.Random(SEED)
    frames = talk(100)
    sent = packets(frames, most=9)
    sent[3:] = sorted(sent[3:] + sent[3::7], key=lambda packet: packet.number + source.randrange(10))
    found = read_capture(BUNDLED, (packet._replace(number=number) for number, packet in enumerate(sent, 1)))
    assert pairs(found) == list(zip(frames[::2], frames[1::2], strict=True)), SEED


def test_output_starts_before_the_end(monkeypatch):
    monkeypatch.setattr(module, "WINDOW_BYTES", 5_000)
    sent = iter(packets(talk(100)))
    assert next(stream_capture(BUNDLED, sent)).exchanges
    assert len(list(sent)) > 150
