"""Tests random captures: tunnels and copies change no request, and every packet and byte is used or counted.

The reader lists exchanges (a request and its response), counts packets by outcome, and writes notes on what it left
out. ``SKIPPED`` has packets that need a note, such as encrypted tunnels. ``ORDINARY`` has packets that need none, such
as those of an idle connection. ``FRAMES`` has distinct requests and responses in turn.
"""

import io
import re

import pytest

from kafkaproto.captures import capture as capture_module
from kafkaproto.captures import sequence_index
from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import RAW
from kafkaproto.captures.packet_counts import Outcome
from kafkaproto.captures.packets import read_segment
from kafkaproto.captures.pcap_writer import CaptureWriter
from tests.codec.captures.skipped_packets import ORDINARY, SKIPPED
from tests.support.captures.builders import CLIENT, SERVER, build_connection, number_packets
from tests.support.captures.conversations import list_frame_pairs
from tests.support.codec.random_messages import BUNDLED, random_damage

from .random_packets import (
    FRAMES,
    damage_packets,
    draw_colliding_packet,
    group_singly,
    interleave,
    iter_rounds,
    random_connection,
)

EXCHANGES = list(zip(FRAMES[::2], FRAMES[1::2], strict=True))
ZERO_SEQUENCES = (0, 0)
INITIAL_SEQUENCE_PAIRS = [
    ZERO_SEQUENCES,
    (sequence_index.MIN_RANDOM_SEQUENCE + 5000, 70_000),  # only the client's is large enough to count as random
    (0x31415926, 0x9E3779B9),  # both count as random
    (2**30, 2**32 - 20),  # the server's is about to wrap around
]
"""The initial TCP sequence numbers of client and server."""
CLIENT_PORTS = (1000, 2000)
"""So few that connections often reuse a port."""


def count_noted(notes, pattern):
    """Sum the numbers that the pattern's group matches in the notes."""
    matches = [re.search(pattern, note) for note in notes]
    return sum(int(match[1]) for match in matches if match)


@pytest.fixture(params=[capture_module.WINDOW_BYTES, 20_000], ids=["one window", "many windows"])
def each_window_size(request, monkeypatch):
    """Run a test with the default size of the reader's window, and with one that splits the traffic."""
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", request.param)


@pytest.mark.extended
@pytest.mark.usefixtures("each_window_size")
def test_requests_are_listed_once_and_unsupported_packets_are_counted(monkeypatch):
    # Make the reader forget old sequence numbers even in these small captures.
    monkeypatch.setattr(sequence_index, "_GENERATION_SIZE", 200)
    for rng, seed in iter_rounds(count=30):
        connections = [random_connection(rng, port) for port in (1000, 2000, 3000)]
        unsupported = [(link, data) for link, data, _ in rng.choices(SKIPPED, k=rng.randrange(20))]
        packets = interleave(rng, [*connections, group_singly(unsupported), group_singly(ORDINARY)])
        capture = read_capture(BUNDLED, packets)
        assert sorted(list_frame_pairs(capture)) == sorted(EXCHANGES * len(connections)), seed
        assert count_noted(capture.notes, r"^skipped (\d+) packet") == len(unsupported), seed
        assert capture.packets.total() == len(packets), seed


def draw_exchanges(rng):
    """Draw the exchanges of a connection. The first is always the same, as with clients of one library."""
    return [EXCHANGES[0], *rng.sample(EXCHANGES[1:], rng.randrange(3))]


def flatten(sequences):
    return [entry for sequence in sequences for entry in sequence]


def draw_initial_sequences(rng, *, previous):
    """Draw the sequence numbers of a port's next connection. Repeating random ones would be a retransmission."""
    return rng.choice([pair for pair in INITIAL_SEQUENCE_PAIRS if pair == ZERO_SEQUENCES or pair != previous])


@pytest.mark.extended
@pytest.mark.usefixtures("each_window_size")
def test_consecutive_connections_are_all_listed_even_on_the_same_port():
    for rng, seed in iter_rounds(count=60):
        sent = [draw_exchanges(rng) for _ in range(6)]
        packets = []
        latest_sequences = {}
        for exchanges in sent:
            client = CLIENT._replace(port=rng.choice(CLIENT_PORTS))
            latest_sequences[client] = draw_initial_sequences(rng, previous=latest_sequences.get(client))
            packets += build_connection(flatten(exchanges), client, SERVER, latest_sequences[client])
        capture = read_capture(BUNDLED, number_packets(packets))
        assert list_frame_pairs(capture) == flatten(sent), seed
        assert len(capture.dialogues) == len(sent), seed
        assert capture.notes == [], seed


def draw_concurrent_connections(rng, conversations, sequence_numbers):
    """Return the interleaved packets of one connection for each list of exchanges, each from its own port."""
    streams = []
    for port, exchanges in enumerate(conversations, start=1000):
        client = CLIENT._replace(port=port)
        segment_size = rng.choice([30, 1400])
        packets = build_connection(flatten(exchanges), client, SERVER, sequence_numbers, segment_size)
        streams.append(group_singly((RAW, packet) for packet in packets))
    return interleave(rng, streams)


@pytest.mark.extended
@pytest.mark.usefixtures("each_window_size")
def test_concurrent_connections_with_equal_numbers_lose_no_request_that_differs():
    for rng, seed in iter_rounds(count=100):
        sequence_numbers = rng.choice(INITIAL_SEQUENCE_PAIRS)
        distinct_exchanges = rng.sample(EXCHANGES[1:], k=3)
        common_start = rng.choice([[], [EXCHANGES[0]]])
        conversations = [[*common_start, exchange] for exchange in distinct_exchanges]
        packets = draw_concurrent_connections(rng, conversations, sequence_numbers)

        capture = read_capture(BUNDLED, packets)

        listed = [request for request, _ in list_frame_pairs(capture)]
        assert [listed.count(request) for request, _ in distinct_exchanges] == [1, 1, 1], seed
        assert capture.packets.total() == len(packets), seed
        # The common exchange can look like a copy of another connection's. It may only be dropped with a note.
        is_complete = sorted(list_frame_pairs(capture)) == sorted(flatten(conversations))
        assert is_complete or capture.notes, seed


@pytest.mark.extended
@pytest.mark.usefixtures("each_window_size")
def test_every_packet_has_one_outcome_when_addresses_and_numbers_collide():
    for rng, seed in iter_rounds(count=100):
        packets = [draw_colliding_packet(rng) for _ in range(150)]
        assert read_capture(BUNDLED, number_packets(packets)).packets.total() == len(packets), seed


def save_connection(writer, client, exchanges):
    """Write one more step of the connection at each ``next``."""
    time_s = 0
    connection = writer.connection(client, SERVER, time_s)
    for request, response in exchanges:
        yield
        connection.add(request, time_s, by_client=True)
        yield
        connection.add(response, time_s, by_client=False)
    for by_client in (True, False):
        yield
        connection.end(time_s, by_client=by_client)


def run_interleaved(rng, generators):
    """Exhaust the generators in random turns, with at most two in progress at once."""
    while generators:
        generator = rng.choice(generators[:2])
        try:
            next(generator)
        except StopIteration:
            generators.remove(generator)


@pytest.mark.usefixtures("each_window_size")
def test_saved_connections_are_all_listed_however_they_reuse_ports():
    for rng, seed in iter_rounds(count=60):
        file = io.BytesIO()
        sent = [draw_exchanges(rng) for _ in range(8)]
        writer = CaptureWriter(file)
        steps = []
        for exchanges in sent:
            client = CLIENT._replace(port=rng.choice(CLIENT_PORTS))
            steps.append(save_connection(writer, client, exchanges))
        run_interleaved(rng, steps)
        capture = read_input(BUNDLED, [file.getvalue()])
        assert sorted(list_frame_pairs(capture)) == sorted(flatten(sent)), seed
        assert capture.notes == [], seed


@pytest.mark.extended
@pytest.mark.usefixtures("each_window_size")
def test_every_packet_of_a_damaged_capture_has_one_outcome():
    for rng, seed in iter_rounds(count=40):
        intact = interleave(rng, [random_connection(rng, port=1000), group_singly(ORDINARY)])
        packets = damage_packets(rng, intact, rate=rng.choice([0.02, 0.3]))
        capture = read_capture(BUNDLED, packets)
        harmless = sum(capture.packets[kind] for kind in (Outcome.READ, Outcome.NO_PAYLOAD, Outcome.NETWORK_CONTROL))
        assert harmless + count_noted(capture.notes, r"^skipped (\d+) packet") == len(packets), seed
        assert bool(capture.packets[Outcome.READ]) == bool(capture.exchanges), seed


def check_no_bytes_are_lost_silently(capture, packets, *, seed):
    """Check that each byte is listed or counted. A connection without exchanges is counted in packets instead."""
    if not capture.exchanges:
        assert count_noted(capture.notes, r"^skipped (\d+) packet") > 0, seed
        return
    sent_bytes = sum(read_segment(packet).size for packet in packets)
    listed_bytes = sum(len(frame) for frame in flatten(list_frame_pairs(capture)) if frame is not None)
    assert listed_bytes + count_noted(capture.notes, r"(\d+) bytes belong to no") == sent_bytes, seed


@pytest.mark.extended
@pytest.mark.usefixtures("each_window_size")
def test_every_byte_of_a_listed_connection_is_in_a_frame_or_counted():
    for rng, seed in iter_rounds(count=200):
        frames = [random_damage(rng, frame) if rng.random() < 0.2 else frame for frame in FRAMES]
        whole = build_connection(frames, segment_size=rng.choice([3, 16, 1400]))
        missed_count = rng.choice([0, 3, 6])
        packets = number_packets(whole[missed_count:])
        check_no_bytes_are_lost_silently(read_capture(BUNDLED, packets), packets, seed=seed)
