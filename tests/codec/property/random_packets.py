"""Draws the packets of TCP connections, inside random tunnels and link layers."""

import random

from kafkaproto.captures.headers import ETHERNET, PKTAP, RAW
from kafkaproto.captures.packets import ACK, FIN, RST, SYN
from kafkaproto.captures.pcap_reader import Packet
from tests.support.captures import builders
from tests.support.captures.builders import CLIENT, NODES, NODES_6, PROXY_HEADERS, SERVER, TUNNELS, build_connection
from tests.support.captures.conversations import build_conversation
from tests.support.codec.random_messages import random_damage
from tests.support.seeding import ROUNDS, SEED

FRAMES = build_conversation(exchange_count=6)
"""Requests and responses in turn, all different."""
PROXY_HEADER_BYTES = [header for header, _ in PROXY_HEADERS.values()]
LINKS = {RAW: bytes, ETHERNET: builders.ethernet, PKTAP: lambda packet: builders.pktap(builders.ethernet(packet))}


def iter_rounds(count):
    """Yield a seeded generator for each round, with the text that reproduces it."""
    for number in range(count * ROUNDS):
        yield random.Random(f"{SEED} {number}"), f"KAFKAPROTO_SEED={SEED}, round {number}"


def random_route(rng):
    """Return a function that wraps an IP packet in up to four tunnels and a link, and returns link type and bytes."""
    tunnels = rng.choices(list(TUNNELS.values()), k=rng.randrange(5))
    layers = [(wrap, rng.choice([NODES, NODES_6])) for wrap, _, _ in tunnels]
    link = rng.choice(list(LINKS))

    def send(packet):
        for wrap, hosts in layers:
            packet = wrap(packet, hosts)
        return link, LINKS[link](packet)

    return send


def random_connection(rng, port):
    """Draw a connection that was captured on up to three routes, each of which translates the client's port.

    Returns a group of copies for each packet. A group must stay together, since the reader does not recognize a copy
    that arrives more than a window after the original.
    """
    frames = [rng.choice([b"", *PROXY_HEADER_BYTES]) + FRAMES[0], *FRAMES[1:]]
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


def group_singly(packets):
    """Put each packet into a group of its own."""
    return [[packet] for packet in packets]


def interleave(rng, streams):
    """Merge streams at random into numbered packets, and keep the order within each stream.

    A stream is a list of groups. A group is a list of packets that stay adjacent, each as link type and bytes.
    """
    turns = []
    for stream in streams:
        # The stream's iterator gets one turn for each of its groups.
        turns += [iter(stream)] * len(stream)
    rng.shuffle(turns)

    packets = []
    for groups in turns:
        for link, data in next(groups):
            number = len(packets) + 1
            packets.append(Packet(number, time=number / 1000, link=link, data=data, size=len(data)))
    return packets


def draw_colliding_packet(rng):
    """Draw a TCP packet from so few addresses and sequence numbers that it often collides with others."""
    addresses = [CLIENT, SERVER, CLIENT._replace(port=1), SERVER._replace(port=1)]
    advances = [0, 1, 1 + len(FRAMES[0])]  # at the SYN, after it, and after the first frame
    sequence, acknowledgement = (base + rng.choice(advances) for base in rng.sample([2**30, 2**31], 2))
    (flags,) = rng.choices([ACK, SYN, SYN | ACK, FIN | ACK, RST], weights=[40, 1, 1, 1, 1])
    data = rng.choice([b"", *FRAMES[:3]])
    source, target = rng.choices(addresses, k=2)
    return builders.tcp(source, target, sequence=sequence, acknowledgement=acknowledgement, flags=flags, data=data)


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
