"""Tests that a connection is listed once, however many routes it was captured on.

A route is the addresses and tunnel with which packets were captured. Routes of one connection, such as before and after
NAT, are copies. ``build_connection`` uses the same TCP sequence numbers each time, unless it is given ``numbers``.
``FRAMES`` are three requests, each followed by its response, and ``PAIRS`` groups them by exchange.
"""

import pytest

from kafkaproto.captures.capture import read_input
from kafkaproto.captures.packets import ACK
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.captures import builders
from tests.support.captures.builders import (
    CLIENT,
    FIRST_FIN,
    FIRST_RESPONSE,
    NODES,
    SECOND_REQUEST,
    SERVER,
    build_connection,
    interleave,
    vxlan,
)
from tests.support.captures.conversations import BUNDLED, list_frame_pairs
from tests.support.captures.routes import (
    FRAMES,
    MASQUERADED,
    PAIRS,
    SERVICE,
    change_frame,
    list_by_client,
    read_ip_packets,
)
from tests.support.recordings.captures import load_capture

VXLAN = f"VXLAN {builders.DEFAULT_VNI} between {NODES[0]} and {NODES[1]}"
"""The reader's description of the tunnel that ``vxlan`` builds by default."""


def test_packet_inside_and_outside_its_tunnel_counts_once():
    plain = build_connection(FRAMES)
    capture = read_ip_packets(interleave(plain, map(vxlan, plain)))
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == [f"connection 1: also captured as {CLIENT} to {SERVER} in {VXLAN}"]


@pytest.mark.parametrize(
    ("client", "server"),
    [(CLIENT, SERVER), (MASQUERADED, SERVICE), (MASQUERADED, SERVER)],
    ids=["destination NAT", "source NAT", "both"],
)
def test_packet_before_and_after_nat_counts_once(client, server):
    before = build_connection(FRAMES, CLIENT, SERVICE)
    after = build_connection(FRAMES, client, server)
    capture = read_ip_packets(interleave(before, after))
    assert list_frame_pairs(capture) == PAIRS
    assert [(dialogue.client, dialogue.server) for dialogue in capture.dialogues] == [(CLIENT, SERVICE)]
    assert capture.notes == [f"connection 1: also captured as {client} to {server}"]


def test_real_traffic_of_haproxy_across_nat_and_vxlan_is_listed_once():
    """The recording has two connections with these addresses, and two exchanges in each."""
    capture = read_input(BUNDLED, [load_capture("nat-vxlan-proxy.pcap")])
    assert [(str(dialogue.client), str(dialogue.proxy), str(dialogue.server)) for dialogue in capture.dialogues] == [
        ("127.0.0.1:36412", "10.244.0.5:58184", "10.96.0.1:9093"),
        ("127.0.0.1:57908", "10.244.0.5:58188", "10.96.0.1:9093"),
    ]
    answered_apis = [exchange.api_key for _, exchange in capture.exchanges if exchange.response]
    assert answered_apis == [ApiKey.API_VERSIONS, ApiKey.UNREGISTER_CONTROLLER] * 2
    assert len(capture.exchanges) == 4
    assert len(capture.notes) == 2
    assert all(note.endswith(VXLAN) for note in capture.notes)


def test_capture_across_nat_may_begin_anywhere():
    packets = interleave(build_connection(FRAMES, CLIENT, SERVICE), build_connection(FRAMES))
    last_request, _ = PAIRS[-1]
    last_request_index = next(index for index, packet in enumerate(packets) if packet.endswith(last_request))
    for skipped_count in range(last_request_index + 1):
        capture = read_ip_packets(packets[skipped_count:])
        assert len(capture.dialogues) == 1, skipped_count
        assert list_frame_pairs(capture).count(PAIRS[-1]) == 1, skipped_count


def test_copies_may_be_segmented_differently_and_fill_gaps():
    before = build_connection(FRAMES, CLIENT, SERVICE)
    after = build_connection(FRAMES, segment_size=9)
    del before[SECOND_REQUEST]
    assert sorted(list_frame_pairs(read_ip_packets(before[:FIRST_FIN] + after))) == PAIRS


def test_keep_alive_does_not_separate_copies():
    def build_route(client):
        packets = build_connection(FRAMES, client, numbers=(2**30, 2**31))
        # A keep-alive repeats the last sequence number, with an arbitrary byte.
        keep_alive = builders.tcp(
            client, SERVER, sequence=2**30 + len(FRAMES[0]), acknowledgement=2**31 + 1, flags=ACK, data=b"?"
        )
        packets.insert(FIRST_RESPONSE, keep_alive)
        return packets

    assert list_by_client(read_ip_packets(interleave(build_route(CLIENT), build_route(MASQUERADED)))) == {CLIENT: PAIRS}


def test_retransmission_with_other_bytes_is_reported():
    frames, _ = change_frame(index=0)
    capture = read_ip_packets(interleave(build_connection(FRAMES), build_connection(frames)))
    assert list_frame_pairs(capture) == PAIRS
    assert "connection 1: 1 repeated packets differ from their first copies, which were used" in capture.notes
