"""Tests random captures: tunnels and copies change no request, and every packet and byte is used or counted."""

import io
import random
import re
from contextlib import suppress

import pytest

from kafkaproto.captures import capture as capture_module
from kafkaproto.captures import sequence_index
from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import ETHERNET, PKTAP, RAW, PacketError
from kafkaproto.captures.packet_counts import Outcome
from kafkaproto.captures.packets import ACK, FIN, RST, SYN, guess_link, read_segment
from kafkaproto.captures.pcap_reader import Packet
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.captures.preamble import Preamble
from kafkaproto.captures.proxy_protocol import SIGNATURES, ProxyHeaderError, parse_proxy_header
from kafkaproto.captures.tcp_stream import Piece
from tests.seeding import SEED
from tests.unit.captures import builders
from tests.unit.captures.builders import (
    CLIENT,
    NODES,
    NODES_6,
    PROXY_HEADERS,
    SERVER,
    TUNNELS,
    build_connection,
    number_packets,
)
from tests.unit.captures.conversations import build_conversation, list_frame_pairs
from tests.unit.captures.skipped_packets import ORDINARY, SKIPPED

from .random_messages import BUNDLED, ROUNDS, random_damage

FRAMES = build_conversation(6)
PAIRS = list(zip(FRAMES[::2], FRAMES[1::2], strict=True))
HEADERS = [header for header, _ in PROXY_HEADERS.values()]
# Of client and server: both small, one small, both large, and about to wrap around.
INITIAL_SEQUENCE_PAIRS = [(0, 0), (2**24 + 5000, 70_000), (0x31415926, 0x9E3779B9), (2**30, 2**32 - 20)]
LINKS = {RAW: bytes, ETHERNET: builders.ethernet, PKTAP: lambda packet: builders.pktap(builders.ethernet(packet))}
TLS_RECORD_START = b"\x16\3\1"


def iter_rounds(count):
    """Yield a seeded generator for each round, with the text that reproduces it."""
    for number in range(count * ROUNDS):
        yield random.Random(f"{SEED} {number}"), f"KAFKAPROTO_SEED={SEED}, round {number}"


def random_route(rng):
    """A function that wraps an IP packet in up to four tunnels and a link, and returns the link type too."""
    tunnels = rng.choices(list(TUNNELS.values()), k=rng.randrange(5))
    layers = [(wrap, rng.choice([NODES, NODES_6])) for wrap, _, _ in tunnels]
    link = rng.choice(list(LINKS))

    def send(packet):
        for wrap, hosts in layers:
            packet = wrap(packet, hosts)
        return link, LINKS[link](packet)

    return send


def random_connection(rng, port):
    """The packets of a connection on up to three routes, each with its own translated address.

    The copies of a packet are in one list, since those that lag by more than a window are listed twice.
    """
    frames = [rng.choice([b"", *HEADERS]) + FRAMES[0], *FRAMES[1:]]
    # The sequence numbers are far apart, as nearly all real ones are. The server's may wrap around.
    client_sequence = rng.randrange(2**25, 2**31)
    server_sequence = rng.choice([2**32 - 20, rng.randrange(2**31 + 2**25, 2**32)])
    sequence_numbers = (client_sequence, server_sequence)
    segment_size = rng.choice([7, 30, 1400])
    routes = []
    for number in range(rng.randint(1, 3)):
        packets = build_connection(frames, CLIENT._replace(port=port + number), SERVER, sequence_numbers, segment_size)
        send = random_route(rng)
        routes.append([send(packet) for packet in packets])
    return [list(copies) for copies in zip(*routes, strict=True)]


def shuffle_together(rng, sequences):
    """The packets of all sequences, each in its own order. A list of packets stays together."""
    turns = []
    for sequence in sequences:
        turns += [iter(sequence)] * len(sequence)
    rng.shuffle(turns)

    entries = []
    for iterator in turns:
        entry = next(iterator)
        entries += entry if isinstance(entry, list) else [entry]
    return [Packet(number, number / 1000, link, data, len(data)) for number, (link, data) in enumerate(entries, 1)]


def count_noted(notes, pattern):
    """Sum the numbers that the pattern's group matches in the notes."""
    matches = [re.search(pattern, note) for note in notes]
    return sum(int(match[1]) for match in matches if match)


@pytest.fixture(params=[capture_module.WINDOW_BYTES, 20_000], ids=["one window", "many windows"])
def windows(request, monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", request.param)


@pytest.mark.usefixtures("windows")
def test_requests_are_listed_once_and_foreign_packets_are_counted(monkeypatch):
    monkeypatch.setattr(sequence_index, "_GENERATION_SIZE", 200)
    for rng, seed in iter_rounds(30):
        connections = [random_connection(rng, port) for port in (1000, 2000, 3000)]
        foreign = [(link, data) for link, data, _ in rng.choices(SKIPPED, k=rng.randrange(20))]
        packets = shuffle_together(rng, [*connections, foreign, ORDINARY])
        capture = read_capture(BUNDLED, packets)
        assert sorted(list_frame_pairs(capture)) == sorted(PAIRS * 3), seed
        assert count_noted(capture.notes, r"^skipped (\d+) packet") == len(foreign), seed
        assert capture.packets.total() == len(packets), seed


def random_pairs(rng):
    """Clients of one kind start with the same request."""
    return [PAIRS[0], *rng.sample(PAIRS[1:], rng.randrange(3))]


def flatten(sequences):
    return [entry for sequence in sequences for entry in sequence]


@pytest.mark.usefixtures("windows")
def test_consecutive_connections_are_all_listed_unless_they_repeat_a_port_and_large_numbers():
    for rng, seed in iter_rounds(60):
        sent = [random_pairs(rng) for _ in range(6)]
        packets = []
        latest_sequences = {}
        for exchanges in sent:
            client = CLIENT._replace(port=rng.choice([1000, 2000]))
            # On the same port, equal large numbers are a retransmission.
            previous = latest_sequences.get(client)
            choices = [
                sequence_numbers
                for sequence_numbers in INITIAL_SEQUENCE_PAIRS
                if sequence_numbers == (0, 0) or sequence_numbers != previous
            ]
            latest_sequences[client] = rng.choice(choices)
            packets += build_connection(flatten(exchanges), client, SERVER, latest_sequences[client])
        capture = read_capture(BUNDLED, number_packets(packets))
        assert list_frame_pairs(capture) == flatten(sent), seed
        assert len(capture.dialogues) == len(sent), seed
        assert capture.notes == [], seed


@pytest.mark.usefixtures("windows")
def test_concurrent_connections_with_equal_numbers_lose_no_request_that_differs():
    for rng, seed in iter_rounds(100):
        sequence_numbers = rng.choice(INITIAL_SEQUENCE_PAIRS)
        own_pairs = rng.sample(PAIRS[1:], 3)
        common = PAIRS[: rng.randrange(2)]
        connections = []
        for port, pair in enumerate(own_pairs, 1000):
            frames = flatten([*common, pair])
            packets = build_connection(
                frames, CLIENT._replace(port=port), SERVER, sequence_numbers, rng.choice([30, 1400])
            )
            connections.append([(RAW, packet) for packet in packets])
        packets = shuffle_together(rng, connections)
        capture = read_capture(BUNDLED, packets)
        listed = [request for request, _ in list_frame_pairs(capture)]
        assert [listed.count(request) for request, _ in own_pairs] == [1, 1, 1], seed
        assert capture.packets.total() == len(packets), seed
        # The common exchange can look like a copy of another connection's. It may only be dropped with a note.
        if not capture.notes:
            assert sorted(list_frame_pairs(capture)) == sorted(common * 3 + own_pairs), seed


def draw_colliding_packet(rng):
    """Draw a TCP packet from so few addresses and sequence numbers that it often collides with others."""
    addresses = [CLIENT, SERVER, CLIENT._replace(port=1), SERVER._replace(port=1)]
    advances = [0, 1, 1 + len(FRAMES[0])]  # at the SYN, after it, and after the first frame
    sequence, acknowledgement = (base + rng.choice(advances) for base in rng.sample([2**30, 2**31], 2))
    (flags,) = rng.choices([ACK, SYN, SYN | ACK, FIN | ACK, RST], weights=[40, 1, 1, 1, 1])
    data = rng.choice([b"", *FRAMES[:3]])
    source, target = rng.choices(addresses, k=2)
    return builders.tcp(source, target, sequence=sequence, acknowledgement=acknowledgement, flags=flags, data=data)


@pytest.mark.usefixtures("windows")
def test_every_packet_has_one_outcome_when_addresses_and_numbers_collide():
    for rng, seed in iter_rounds(100):
        packets = [draw_colliding_packet(rng) for _ in range(150)]
        assert read_capture(BUNDLED, number_packets(packets)).packets.total() == len(packets), seed


def save_connection(writer, client, exchanges):
    """Write one more step of the connection at each ``next``."""
    time_s = 0
    connection = writer.connection(client, SERVER, time_s)
    for index, frame in enumerate(flatten(exchanges)):
        yield
        connection.add(frame, time_s, by_client=index % 2 == 0)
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


@pytest.mark.usefixtures("windows")
def test_saved_connections_are_all_listed_however_they_reuse_ports():
    for rng, seed in iter_rounds(60):
        file = io.BytesIO()
        sent = [random_pairs(rng) for _ in range(8)]
        writer = CaptureWriter(file)
        steps = []
        for exchanges in sent:
            client = CLIENT._replace(port=rng.choice([1000, 2000]))
            steps.append(save_connection(writer, client, exchanges))
        run_interleaved(rng, steps)
        capture = read_input(BUNDLED, [file.getvalue()])
        assert sorted(list_frame_pairs(capture)) == sorted(flatten(sent)), seed
        assert capture.notes == [], seed


def damage_packets(rng, intact, *, rate):
    """Drop each packet with probability ``rate``, and damage each remaining one with the same probability."""
    packets = []
    for packet in intact:
        is_lost = rng.random() <= rate
        if is_lost:
            continue
        data = random_damage(rng, packet.data) if rng.random() < rate else packet.data
        packets.append(packet._replace(data=data))
    return packets


@pytest.mark.usefixtures("windows")
def test_every_packet_of_a_damaged_capture_has_one_outcome():
    for rng, seed in iter_rounds(40):
        intact = shuffle_together(rng, [random_connection(rng, port=1000), ORDINARY])
        packets = damage_packets(rng, intact, rate=rng.choice([0.02, 0.3]))
        capture = read_capture(BUNDLED, packets)
        harmless = sum(capture.packets[kind] for kind in (Outcome.READ, Outcome.NO_PAYLOAD, Outcome.NETWORK_CONTROL))
        assert harmless + count_noted(capture.notes, r"^skipped (\d+) packet") == len(packets), seed
        assert bool(capture.packets[Outcome.READ]) == bool(capture.exchanges), seed


@pytest.mark.usefixtures("windows")
def test_every_byte_of_a_listed_connection_is_in_a_frame_or_counted():
    """If the damage leaves no exchange to list, the packets must be counted as skipped instead."""
    for rng, seed in iter_rounds(200):
        frames = [random_damage(rng, frame) if rng.random() < 0.2 else frame for frame in FRAMES]
        whole = build_connection(frames, segment_size=rng.choice([3, 16, 1400]))
        missed_count = rng.choice([0, 3, 6])
        packets = number_packets(whole[missed_count:])
        sent = sum(read_segment(packet).size for packet in packets)
        capture = read_capture(BUNDLED, packets)
        listed = sum(len(frame) for pair in list_frame_pairs(capture) for frame in pair if frame is not None)
        if capture.exchanges:
            assert listed + count_noted(capture.notes, r"(\d+) bytes belong to no") == sent, seed
        else:
            assert count_noted(capture.notes, r"^skipped (\d+) packet") > 0, seed


def read_single_segment(link, data, *, original_size):
    return read_segment(Packet(number=1, time=0.0, link=link, data=data, size=original_size))


def check_intact_packet_gives_its_payload(link, data, *, payload, seed):
    segment = read_single_segment(link, data, original_size=len(data))
    assert segment.source == CLIENT, seed
    assert segment.target == SERVER, seed
    assert segment.data == payload, seed


def check_truncated_headers_are_rejected(link, data, *, captured_size):
    with pytest.raises(PacketError, match="truncated headers"):
        read_single_segment(link, data[:captured_size], original_size=len(data))


def check_damaged_packet_raises_only_packet_error(link, data, *, seed):
    guess_link(data)
    with suppress(PacketError):
        segment = read_single_segment(link, data, original_size=len(data))
        assert len(segment.data) <= segment.size, seed


def test_headers_give_the_payload_or_raise_their_own_error():
    for rng, seed in iter_rounds(1000):
        payload = rng.randbytes(rng.randrange(30))
        wrap = random_route(rng)
        link, data = wrap(builders.tcp(CLIENT, SERVER, sequence=1, acknowledgement=2, flags=ACK, data=payload))
        headers_size = len(data) - len(payload)

        check_intact_packet_gives_its_payload(link, data, payload=payload, seed=seed)
        check_truncated_headers_are_rejected(link, data, captured_size=rng.randrange(headers_size))
        check_damaged_packet_raises_only_packet_error(link, random_damage(rng, data), seed=seed)


def test_damaged_proxy_header_parses_or_raises_its_own_error():
    for rng, seed in iter_rounds(2000):
        header = rng.choice(HEADERS)
        (signature,) = filter(header.startswith, SIGNATURES)
        data = signature + random_damage(rng, header.removeprefix(signature))
        with suppress(ProxyHeaderError):
            parsed = parse_proxy_header(data)
            assert parsed is None or parse_proxy_header(data[: parsed.size]) == parsed, seed


def read_preamble(chunks):
    preamble = Preamble(from_begin=True)
    rest = b""
    for chunk in chunks:
        piece = Piece(packet=1, time=0.0, data=chunk)
        stripped = piece if preamble.is_complete else preamble.strip(piece)
        rest += b"" if stripped is None else stripped.data
    return {"client": preamble.client, "error": preamble.error, "is_tls": preamble.is_tls, "rest": preamble.held + rest}


def test_preamble_does_not_depend_on_how_it_is_split():
    for rng, seed in iter_rounds(500):
        data = b"".join(rng.choices(HEADERS, k=rng.randrange(3))) + rng.choice([FRAMES[0], TLS_RECORD_START])
        if rng.random() < 0.5:
            data = random_damage(rng, data)
        size = rng.randint(1, 20)
        chunks = [data[start : start + size] for start in range(0, len(data), size)]
        assert read_preamble(chunks) == read_preamble([data]), seed
