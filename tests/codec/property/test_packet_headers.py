"""Tests that the headers of a captured packet are read or rejected, however they are nested or damaged."""

from contextlib import suppress
from typing import NamedTuple

import pytest

from kafkaproto.captures.headers import PacketError
from kafkaproto.captures.packets import ACK, guess_link, read_segment
from kafkaproto.captures.pcap_reader import Packet
from tests.support.captures import builders
from tests.support.captures.builders import CLIENT, SERVER
from tests.support.codec.random_messages import random_damage

from .random_packets import iter_rounds, random_route


def read_single_segment(link, data, *, original_size):
    return read_segment(Packet(number=1, time=0.0, link=link, data=data, size=original_size))


class Case(NamedTuple):
    """A TCP packet from ``CLIENT`` to ``SERVER`` inside random tunnels, in three conditions."""

    link: int
    payload: bytes
    intact: bytes
    truncated: bytes
    damaged: bytes
    seed: str


@pytest.fixture(scope="module")
def cases():
    drawn = []
    for rng, seed in iter_rounds(count=1000):
        payload = rng.randbytes(rng.randrange(30))
        wrap = random_route(rng)
        link, data = wrap(builders.tcp(CLIENT, SERVER, sequence=1, acknowledgement=2, flags=ACK, data=payload))
        headers_size = len(data) - len(payload)
        truncated = data[: rng.randrange(headers_size)]
        drawn.append(Case(link, payload, intact=data, truncated=truncated, damaged=random_damage(rng, data), seed=seed))
    return drawn


def test_intact_packet_gives_its_addresses_and_payload(cases):
    for case in cases:
        segment = read_single_segment(case.link, case.intact, original_size=len(case.intact))
        assert segment.source == CLIENT, case.seed
        assert segment.target == SERVER, case.seed
        assert segment.data == case.payload, case.seed


def test_truncated_headers_are_rejected(cases):
    for case in cases:
        with pytest.raises(PacketError, match="truncated headers"):
            read_single_segment(case.link, case.truncated, original_size=len(case.intact))


def test_guessing_the_link_type_of_a_damaged_packet_raises_nothing(cases):
    for case in cases:
        guess_link(case.damaged)


def test_damaged_packet_is_read_or_raises_packet_error(cases):
    for case in cases:
        with suppress(PacketError):
            segment = read_single_segment(case.link, case.damaged, original_size=len(case.damaged))
            assert len(segment.data) <= segment.size, case.seed
