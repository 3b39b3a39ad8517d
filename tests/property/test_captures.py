"""Random captures: tunnels and copies do not change the requests, and every packet and byte is used or counted."""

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
from kafkaproto.captures.tcp_reassembly import Piece
from tests.seeding import SEED
from tests.unit.captures import builders
from tests.unit.captures.builders import CLIENT, NODES, NODES_6, PROXY_HEADERS, SERVER, TUNNELS, captured, connection
from tests.unit.captures.conversations import pairs, talk
from tests.unit.captures.skipped_packets import ORDINARY, SKIPPED

from .random_messages import BUNDLED, ROUNDS, random_damage

FRAMES = talk(6)
PAIRS = list(zip(FRAMES[::2], FRAMES[1::2], strict=True))
HEADERS = [header for header, _ in PROXY_HEADERS.values()]
EQUAL_NUMBERS = [(0, 0), (2**24 + 5000, 70_000), (0x31415926, 0x9E3779B9), (2**30, 2**32 - 20)]
LINKS = {RAW: bytes, ETHERNET: builders.ethernet, PKTAP: lambda packet: builders.pktap(builders.ethernet(packet))}


def sources(count):
    for number in range(count * ROUNDS):
        yield random.Random(f"{SEED} {number}"), f"KAFKAPROTO_SEED={SEED}, round {number}"


def random_route(source):
    """A function that wraps an IP packet in up to four tunnels and a link, and returns the link type too."""
    tunnels = source.choices(list(TUNNELS.values()), k=source.randrange(5))
    layers = [(wrap, source.choice([NODES, NODES_6])) for wrap, _, _ in tunnels]
    link = source.choice(list(LINKS))

    def send(packet):
        for wrap, hosts in layers:
            packet = wrap(packet, hosts)
        return link, LINKS[link](packet)

    return send


def random_connection(source, port):
    """The packets of a connection on up to three routes, each with its own translated address.

    The copies of a packet are in one list, since those that lag by more than a window are listed twice.
    """
    frames = [source.choice([b"", *HEADERS]) + FRAMES[0], *FRAMES[1:]]
    # The numbers are far apart, as nearly all real ones are. The server's may wrap around.
    numbers = source.randrange(2**25, 2**31), source.choice([2**32 - 20, source.randrange(2**31 + 2**25, 2**32)])
    most = source.choice([7, 30, 1400])
    routes = []
    for number in range(source.randint(1, 3)):
        packets = connection(frames, CLIENT._replace(port=port + number), SERVER, numbers, most)
        routes.append(list(map(random_route(source), packets)))
    return [list(copies) for copies in zip(*routes, strict=True)]


def shuffle_together(source, sequences):
    """The packets of all sequences, each in its own order. A list of packets stays together."""
    turns = [iterator for sequence in sequences for iterator in [iter(sequence)] * len(sequence)]
    source.shuffle(turns)
    bursts = (entry if isinstance(entry, list) else [entry] for entry in map(next, turns))
    entries = enumerate(flatten(bursts), 1)
    return [Packet(number, number / 1000, link, data, len(data)) for number, (link, data) in entries]


def count_noted(notes, pattern):
    return sum(int(match[1]) for note in notes if (match := re.search(pattern, note)))


@pytest.fixture(params=[capture_module.WINDOW_BYTES, 20_000], ids=["one window", "many windows"])
def windows(request, monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", request.param)


@pytest.mark.usefixtures("windows")
def test_requests_are_listed_once_and_foreign_packets_are_counted(monkeypatch):
    monkeypatch.setattr(sequence_index, "_GENERATION_SIZE", 200)
    for source, seed in sources(30):
        connections = [random_connection(source, port) for port in (1000, 2000, 3000)]
        foreign = [(link, data) for link, data, _ in source.choices(SKIPPED, k=source.randrange(20))]
        packets = shuffle_together(source, [*connections, foreign, ORDINARY])
        found = read_capture(BUNDLED, packets)
        assert sorted(pairs(found)) == sorted(PAIRS * 3), seed
        assert count_noted(found.notes, r"^skipped (\d+) packet") == len(foreign), seed
        assert found.packets.total() == len(packets), seed


def random_pairs(source):
    """Clients of one kind start with the same request."""
    return [PAIRS[0], *source.sample(PAIRS[1:], source.randrange(3))]


def flatten(sequences):
    return [entry for sequence in sequences for entry in sequence]


@pytest.mark.usefixtures("windows")
def test_consecutive_connections_are_all_listed_unless_they_repeat_a_port_and_large_numbers():
    for source, seed in sources(60):
        sent = [random_pairs(source) for _ in range(6)]
        packets = []
        latest_numbers = {}
        for exchanges in sent:
            client = CLIENT._replace(port=source.choice([1000, 2000]))
            # On the same port, equal large numbers are a retransmission.
            previous = latest_numbers.get(client)
            choices = [numbers for numbers in EQUAL_NUMBERS if numbers == (0, 0) or numbers != previous]
            latest_numbers[client] = source.choice(choices)
            packets += connection(flatten(exchanges), client, SERVER, latest_numbers[client])
        found = read_capture(BUNDLED, captured(packets))
        assert pairs(found) == flatten(sent), seed
        assert len(found.dialogues) == len(sent), seed
        assert found.notes == [], seed


@pytest.mark.usefixtures("windows")
def test_concurrent_connections_with_equal_numbers_lose_no_request_that_differs():
    for source, seed in sources(100):
        numbers = source.choice(EQUAL_NUMBERS)
        own_pairs = source.sample(PAIRS[1:], 3)
        common = PAIRS[: source.randrange(2)]
        connections = []
        for port, pair in enumerate(own_pairs, 1000):
            frames = flatten([*common, pair])
            packets = connection(frames, CLIENT._replace(port=port), SERVER, numbers, source.choice([30, 1400]))
            connections.append([(RAW, packet) for packet in packets])
        packets = shuffle_together(source, connections)
        found = read_capture(BUNDLED, packets)
        listed = [request for request, _ in pairs(found)]
        assert [listed.count(request) for request, _ in own_pairs] == [1, 1, 1], seed
        assert found.packets.total() == len(packets), seed
        if not found.notes:
            assert sorted(pairs(found)) == sorted(common * 3 + own_pairs), seed


@pytest.mark.usefixtures("windows")
def test_every_packet_has_one_outcome_when_addresses_and_numbers_collide():
    addresses = [CLIENT, SERVER, CLIENT._replace(port=1), SERVER._replace(port=1)]
    for source, seed in sources(100):
        packets = []
        for _ in range(150):
            numbers = [base + source.choice([0, 1, 1 + len(FRAMES[0])]) for base in source.sample([2**30, 2**31], 2)]
            (flags,) = source.choices([ACK, SYN, SYN | ACK, FIN | ACK, RST], weights=[40, 1, 1, 1, 1])
            data = source.choice([b"", *FRAMES[:3]])
            packets.append(builders.tcp(*source.choices(addresses, k=2), *numbers, flags, data))
        assert read_capture(BUNDLED, captured(packets)).packets.total() == len(packets), seed


def save_connection(writer, client, exchanges):
    """Writes one more step of the connection at each ``next``."""
    saved = writer.connection(client, SERVER, 0)
    for number, frame in enumerate(flatten(exchanges)):
        yield
        saved.add(frame, 0, by_client=number % 2 == 0)
    for by_client in (True, False):
        yield
        saved.end(0, by_client=by_client)


@pytest.mark.usefixtures("windows")
def test_saved_connections_are_all_listed_however_they_reuse_ports():
    for source, seed in sources(60):
        file = io.BytesIO()
        sent = [random_pairs(source) for _ in range(8)]
        writer = CaptureWriter(file)
        steps = [save_connection(writer, CLIENT._replace(port=source.choice([1000, 2000])), one) for one in sent]
        while steps:
            chosen = source.choice(steps[:2])
            try:
                next(chosen)
            except StopIteration:
                steps.remove(chosen)
        found = read_input(BUNDLED, [file.getvalue()])
        assert sorted(pairs(found)) == sorted(flatten(sent)), seed
        assert found.notes == [], seed


@pytest.mark.usefixtures("windows")
def test_every_packet_of_a_damaged_capture_has_one_outcome():
    for source, seed in sources(40):
        packets = shuffle_together(source, [random_connection(source, 1000), ORDINARY])
        rate = source.choice([0.02, 0.3])
        packets = [
            packet._replace(data=random_damage(source, packet.data)) if source.random() < rate else packet
            for packet in packets
            if source.random() > rate
        ]
        found = read_capture(BUNDLED, packets)
        harmless = sum(found.packets[kind] for kind in (Outcome.READ, Outcome.NO_PAYLOAD, Outcome.NETWORK_CONTROL))
        assert harmless + count_noted(found.notes, r"^skipped (\d+) packet") == len(packets), seed
        assert bool(found.packets[Outcome.READ]) == bool(found.exchanges), seed


@pytest.mark.usefixtures("windows")
def test_every_byte_of_a_listed_connection_is_in_a_frame_or_counted():
    for source, seed in sources(200):
        frames = [random_damage(source, frame) if source.random() < 0.2 else frame for frame in FRAMES]
        packets = captured(connection(frames, most=source.choice([3, 16, 1400]))[source.choice([0, 3, 6]) :])
        sent = sum(read_segment(packet).size for packet in packets)
        found = read_capture(BUNDLED, packets)
        listed = sum(len(frame) for pair in pairs(found) for frame in pair if frame is not None)
        if found.exchanges:
            assert listed + count_noted(found.notes, r"(\d+) bytes belong to no") == sent, seed
        else:
            assert count_noted(found.notes, r"^skipped (\d+) packet") > 0, seed


def test_headers_give_the_payload_or_raise_their_own_error():
    for source, seed in sources(1000):
        payload = source.randbytes(source.randrange(30))
        link, data = random_route(source)(builders.tcp(CLIENT, SERVER, 1, 2, 0x10, payload))
        segment = read_segment(Packet(1, 0.0, link, data, len(data)))
        assert segment.source == CLIENT, seed
        assert segment.target == SERVER, seed
        assert segment.data == payload, seed
        cut = source.randrange(len(data) - len(payload))
        with pytest.raises(PacketError, match="truncated headers"):
            read_segment(Packet(1, 0.0, link, data[:cut], len(data)))
        damaged = random_damage(source, data)
        guess_link(damaged)
        with suppress(PacketError):
            segment = read_segment(Packet(1, 0.0, link, damaged, len(damaged)))
            assert len(segment.data) <= segment.size, seed


def test_a_damaged_proxy_header_parses_or_raises_its_own_error():
    for source, seed in sources(2000):
        header = source.choice(HEADERS)
        (signature,) = filter(header.startswith, SIGNATURES)
        data = signature + random_damage(source, header.removeprefix(signature))
        with suppress(ProxyHeaderError):
            parsed = parse_proxy_header(data)
            assert parsed is None or parse_proxy_header(data[: parsed.size]) == parsed, seed


def read_preamble(chunks):
    preamble = Preamble(from_begin=True)
    rest = b""
    for chunk in chunks:
        piece = Piece(1, 0.0, chunk)
        stripped = piece if preamble.is_complete else preamble.strip(piece)
        rest += b"" if stripped is None else stripped.data
    return preamble.client, preamble.error, preamble.is_tls, preamble.held + rest


def test_a_preamble_does_not_depend_on_how_it_is_split():
    for source, seed in sources(500):
        data = b"".join(source.choices(HEADERS, k=source.randrange(3))) + source.choice([FRAMES[0], b"\x16\3\1"])
        if source.random() < 0.5:
            data = random_damage(source, data)
        size = source.randint(1, 20)
        chunks = [data[start : start + size] for start in range(0, len(data), size)]
        assert read_preamble(chunks) == read_preamble([data]), seed
