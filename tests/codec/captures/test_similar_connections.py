"""Tests that distinct connections with equal traffic or sequence numbers are not merged.

A route is the addresses and tunnel with which packets were captured. Routes of one connection, such as before and after
NAT, are copies. ``build_connection`` uses the same TCP sequence numbers each time, unless it is given ``numbers``.
``FRAMES`` are three requests, each followed by its response, and ``PAIRS`` groups them by exchange.
"""

import pytest

from kafkaproto.captures.sequence_index import MIN_RANDOM_SEQUENCE
from tests.support.captures.builders import (
    CLIENT,
    CLIENT_SEQUENCE,
    FIRST_FIN,
    FIRST_REQUEST,
    SECOND_REQUEST,
    SERVER,
    SERVER_SEQUENCE,
    build_connection,
    interleave,
)
from tests.support.captures.routes import (
    FRAMES,
    MASQUERADED,
    PAIRS,
    REQUEST_2_FRAME,
    SERVICE,
    change_frame,
    list_by_client,
    read_ip_packets,
)


@pytest.mark.parametrize("skipped_count", [0, SECOND_REQUEST], ids=["with handshake", "without"])
def test_equal_traffic_with_sequence_numbers_from_zero_is_not_a_copy(skipped_count):
    """Earlier releases of the ``tap`` command saved connections from 0, and similar clients send equal requests."""
    routes = [build_connection(FRAMES, client, numbers=(0, 0))[skipped_count:] for client in (CLIENT, MASQUERADED)]
    assert len(read_ip_packets(interleave(*routes)).dialogues) == 2


@pytest.mark.parametrize(
    "initial_sequences",
    [(CLIENT_SEQUENCE, 0x60000000), (CLIENT_SEQUENCE + 5000, SERVER_SEQUENCE)],
    ids=["the client's is equal", "the server's is equal"],
)
def test_one_equal_initial_sequence_number_is_not_a_copy(initial_sequences):
    first = build_connection(FRAMES, CLIENT, numbers=(CLIENT_SEQUENCE, SERVER_SEQUENCE))
    second = build_connection(FRAMES, MASQUERADED, numbers=initial_sequences)
    assert len(read_ip_packets(interleave(first, second)).dialogues) == 2


@pytest.mark.parametrize(
    ("skipped_count", "notes"),
    [
        pytest.param(0, [], id="with handshake"),
        pytest.param(FIRST_REQUEST, ["connection 1: begins before the capture"], id="without"),
    ],
)
@pytest.mark.parametrize("segment_size", [1, 1400])
@pytest.mark.parametrize("index", range(len(FRAMES)))
def test_equal_sequence_numbers_with_other_bytes_are_not_a_copy(index, segment_size, skipped_count, notes):
    frames, changed_pairs = change_frame(index)
    first = build_connection(FRAMES)[skipped_count:]
    second = build_connection(frames, MASQUERADED, segment_size=segment_size)
    capture = read_ip_packets(first[:FIRST_FIN] + second + first[FIRST_FIN:])
    assert list_by_client(capture) == {CLIENT: PAIRS, MASQUERADED: changed_pairs}
    assert capture.notes == notes


def test_connections_with_equal_sequence_numbers_each_keep_their_copies():
    frames, changed_pairs = change_frame(REQUEST_2_FRAME)
    routes = [
        build_connection(FRAMES, CLIENT, SERVICE),
        build_connection(frames, MASQUERADED, SERVICE),
        build_connection(FRAMES, CLIENT, SERVER),
        build_connection(frames, MASQUERADED, SERVER),
    ]
    capture = read_ip_packets(interleave(*routes))
    assert list_by_client(capture) == {CLIENT: PAIRS, MASQUERADED: changed_pairs}
    assert capture.notes == [
        f"connection 1: also captured as {CLIENT} to {SERVER}",
        f"connection 2: also captured as {MASQUERADED} to {SERVER}",
    ]


@pytest.mark.parametrize("skipped_count", [0, FIRST_REQUEST], ids=["with handshake", "without"])
def test_equal_traffic_after_the_end_is_not_a_copy(skipped_count):
    capture = read_ip_packets(
        build_connection(FRAMES)[skipped_count:] + build_connection(FRAMES, MASQUERADED)[skipped_count:]
    )
    assert list_by_client(capture) == {CLIENT: PAIRS, MASQUERADED: PAIRS}


def test_equal_traffic_with_only_one_large_sequence_number_is_not_a_copy():
    """Equal numbers are evidence only if both are large enough to have been chosen at random."""
    initial_sequences = (MIN_RANDOM_SEQUENCE + 5000, 70_000)
    routes = [
        build_connection(FRAMES, client, numbers=initial_sequences)[FIRST_REQUEST:] for client in (CLIENT, MASQUERADED)
    ]
    assert list_by_client(read_ip_packets(interleave(*routes))) == {CLIENT: PAIRS, MASQUERADED: PAIRS}


def test_connection_that_starts_at_the_next_sequence_numbers_of_another_is_separate():
    first = build_connection(FRAMES[:2], numbers=(2**30, 2**31))[:FIRST_FIN]
    second = build_connection(FRAMES[2:], MASQUERADED, numbers=(2**30 + len(FRAMES[0]), 2**31 + len(FRAMES[1])))
    assert list_by_client(read_ip_packets(first + second)) == {CLIENT: PAIRS[:1], MASQUERADED: PAIRS[1:]}
