"""Tests when a second handshake between the same addresses starts a new connection.

``FRAMES`` is a conversation, and ``PAIRS`` its exchanges. ``FIRST_REQUEST``, ``FIRST_RESPONSE`` and ``FIRST_FIN`` are
indexes into the packets of a connection. A capture has one dialogue per connection.
"""

import io

import pytest

from kafkaproto.captures.capture import read_input
from kafkaproto.captures.packets import ACK, RST
from kafkaproto.captures.pcap_writer import CaptureWriter
from tests.support.captures.builders import (
    CLIENT,
    FIRST_FIN,
    FIRST_REQUEST,
    FIRST_RESPONSE,
    SERVER,
    build_connection,
    interleave,
    tcp,
)
from tests.support.captures.conversations import BUNDLED, list_frame_pairs
from tests.support.captures.routes import FRAMES, MASQUERADED, PAIRS, read_ip_packets


def build_reset_connection(frames, numbers):
    """Build a connection that ends with the server's RST instead of two FINs."""
    packets = build_connection(frames, numbers=numbers)
    reset = tcp(SERVER, CLIENT, sequence=0, acknowledgement=0, flags=RST | ACK)
    return [*packets[:FIRST_FIN], reset]


@pytest.mark.parametrize(
    ("initial_sequences", "later_sequences"),
    [((0, 0), (0, 0)), ((0x31415926, 0x9E3779B9), (0x50000000, 0x70000000))],
    ids=["equal small numbers", "other large numbers"],
)
@pytest.mark.parametrize("build_first", [build_connection, build_reset_connection], ids=["FIN", "RST"])
@pytest.mark.parametrize("skipped_count", [0, 1], ids=["with the client's SYN", "without"])
def test_handshake_after_the_end_starts_a_new_connection(
    skipped_count, build_first, initial_sequences, later_sequences
):
    packets = build_first(FRAMES, numbers=initial_sequences)
    later = build_connection(FRAMES, numbers=later_sequences)
    capture = read_ip_packets(packets + later[skipped_count:])
    assert list_frame_pairs(capture) == PAIRS * 2
    assert len(capture.dialogues) == 2
    assert capture.notes == []


def test_end_of_a_connection_may_follow_the_next_handshake():
    """Earlier releases of the ``tap`` command could save packets in this order, with sequence numbers from 0."""
    packets = build_connection(FRAMES, numbers=(0, 0))
    handshake = packets[:FIRST_REQUEST]
    traffic = packets[FIRST_REQUEST:FIRST_FIN]
    end = packets[FIRST_FIN:]
    capture = read_ip_packets([*handshake, *traffic, *handshake, *end, *traffic, *end])
    assert list_frame_pairs(capture) == PAIRS * 2
    assert len(capture.dialogues) == 2
    assert capture.notes == []


def test_delayed_copy_of_the_handshake_starts_no_connection():
    packets = build_connection(FRAMES)
    syn, syn_ack, *_ = packets
    capture = read_ip_packets([*packets[:FIRST_RESPONSE], syn, syn_ack, *packets[FIRST_RESPONSE:]])
    assert list_frame_pairs(capture) == PAIRS
    assert len(capture.dialogues) == 1
    assert capture.notes == []


@pytest.mark.parametrize("repeated_index", [0, 1], ids=["SYN", "SYN-ACK"])
def test_repeated_handshake_after_a_stray_rst_keeps_a_request_with_its_response(repeated_index):
    packets = build_connection(FRAMES)
    stray_reset = tcp(SERVER, CLIENT, sequence=7, acknowledgement=0, flags=RST)
    capture = read_ip_packets(
        [*packets[:FIRST_RESPONSE], stray_reset, packets[repeated_index], *packets[FIRST_RESPONSE:]]
    )
    assert list_frame_pairs(capture) == PAIRS
    assert len(capture.dialogues) == 1
    assert capture.notes == []


@pytest.mark.parametrize("repeated_index", [0, 1], ids=["SYN", "SYN-ACK"])
def test_repeated_handshake_and_request_after_the_end_are_retransmissions(repeated_index):
    packets = build_connection(FRAMES)
    first_request = packets[FIRST_REQUEST]
    capture = read_ip_packets([*packets, packets[repeated_index], first_request])
    assert list_frame_pairs(capture) == PAIRS
    assert len(capture.dialogues) == 1
    assert capture.notes == ["connection 1: some packets were retransmitted"]


def test_connection_whose_first_syn_was_refused_is_listed_once_across_nat():
    def build_retried_connection(client):
        packets = build_connection(FRAMES, client)
        reset = tcp(SERVER, client, sequence=0, acknowledgement=0, flags=RST | ACK)
        return [packets[0], reset, *packets]

    capture = read_ip_packets(interleave(build_retried_connection(CLIENT), build_retried_connection(MASQUERADED)))
    assert list_frame_pairs(capture) == PAIRS
    assert len(capture.dialogues) == 1


def write_concurrent_connections(writer, count):
    """Write connections that have the same addresses, are open at the same time, and carry one exchange each."""
    time_s = 0
    request, response = PAIRS[0]
    connections = [writer.connection(CLIENT, SERVER, time_s) for _ in range(count)]
    for connection in connections:
        connection.add(request, time_s, by_client=True)
        connection.end(time_s, by_client=True)
    for connection in connections:
        connection.add(response, time_s, by_client=False)
        connection.end(time_s, by_client=False)


def test_saved_connection_gets_another_port_only_while_its_own_is_in_use():
    file = io.BytesIO()
    writer = CaptureWriter(file)
    write_concurrent_connections(writer, count=3)
    write_concurrent_connections(writer, count=1)
    capture = read_input(BUNDLED, [file.getvalue()])
    assert list_frame_pairs(capture) == PAIRS[:1] * 4
    assert capture.notes == []
    # The writer substitutes the lowest free port.
    assert [dialogue.client.port for dialogue in capture.dialogues] == [CLIENT.port, 1, 2, CLIENT.port]
