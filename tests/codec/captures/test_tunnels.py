"""Tests that connections are read inside tunnels and other enclosing headers.

``FRAMES`` are three requests, each followed by its response, and ``PAIRS`` groups them by exchange.
``skipped_count`` is the number of packets that were sent before the capture began.
"""

import json
import socket

import pytest

from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import ETHERNET, PKTAP
from kafkaproto.captures.packets import ACK
from tests.codec.command.explain_runs import run
from tests.support.captures import builders
from tests.support.captures.builders import (
    CLIENT,
    CLIENT_6,
    FIRST_REQUEST,
    FIRST_RESPONSE,
    NODES,
    NODES_6,
    SERVER,
    SERVER_6,
    TUNNELS,
    build_connection,
    interleave,
    number_packets,
    vxlan,
)
from tests.support.captures.conversations import BUNDLED, list_frame_pairs
from tests.support.captures.routes import FRAMES, PAIRS, read_ip_packets

DLT_RAW = 12
"""The link type of raw IP on macOS."""
VXLAN = f"VXLAN {builders.DEFAULT_VNI} between {NODES[0]} and {NODES[1]}"
"""The reader's description of the tunnel that ``vxlan`` builds by default."""


@pytest.mark.parametrize("inner", [(CLIENT, SERVER), (CLIENT_6, SERVER_6)])
@pytest.mark.parametrize("outer", [NODES, NODES_6])
@pytest.mark.parametrize("tunnel", TUNNELS)
def test_tunnel_is_read_and_named(tunnel, outer, inner):
    wrap, name, _ = TUNNELS[tunnel]
    capture = read_ip_packets(wrap(packet, outer) for packet in build_connection(FRAMES, *inner))
    (dialogue,) = capture.dialogues
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == []
    assert (dialogue.client, dialogue.server) == inner
    assert dialogue.tunnel == f"{name} between {outer[0]} and {outer[1]}"


def test_text_and_json_name_the_tunnel(tmp_path, capsys):
    path = tmp_path / "tunnel.pcap"
    path.write_bytes(builders.pcap(map(vxlan, build_connection(FRAMES))))
    assert run(capsys, "explain", "--file", path).startswith(f"connection 1: {CLIENT} to {SERVER} in {VXLAN}\n")
    lines = run(capsys, "explain", "--format", "json", "--file", path).splitlines()
    assert [json.loads(line)["tunnel"] for line in lines] == [VXLAN] * len(PAIRS)


def test_pasted_packet_is_read_in_its_tunnel():
    packets = [builders.ethernet(vxlan(packet)) for packet in build_connection(FRAMES)]
    assert list_frame_pairs(read_input(BUNDLED, packets)) == PAIRS


@pytest.mark.parametrize(("link", "wrap"), [(ETHERNET, builders.ethernet), (DLT_RAW, bytes)])
def test_pktap_names_the_link_type(link, wrap):
    packets = [builders.pktap(wrap(packet), link) for packet in build_connection(FRAMES)]
    assert list_frame_pairs(read_capture(BUNDLED, number_packets(packets, PKTAP))) == PAIRS


@pytest.mark.parametrize(
    ("protocol", "header"),
    # Each header starts with the next protocol (6, TCP) and its own encoded length.
    [
        (socket.IPPROTO_HOPOPTS, b"\6\1" + bytes(14)),
        (socket.IPPROTO_FRAGMENT, b"\6\0" + bytes(6)),
        (socket.IPPROTO_AH, b"\6\4" + bytes(22)),
    ],
    ids=["hop-by-hop options", "the only fragment", "authentication header"],
)
def test_ip_extension_headers_are_skipped(protocol, header):
    def extend(packet):
        ipv6_header_size = 40
        source_host = packet[8:24]
        target_host = packet[24:40]
        return builders.ip(protocol, header + packet[ipv6_header_size:], hosts=(source_host, target_host))

    assert list_frame_pairs(read_ip_packets(map(extend, build_connection(FRAMES, CLIENT_6, SERVER_6)))) == PAIRS


@pytest.mark.parametrize("skipped_count", [0, FIRST_REQUEST], ids=["with handshake", "without"])
@pytest.mark.parametrize("initial_sequences", [(0x50000000, 0x70000000), (0, 0)])
def test_equal_addresses_in_different_tunnels_stay_apart(initial_sequences, skipped_count):
    first = [vxlan(packet, vni=1) for packet in build_connection(FRAMES)]
    second = [vxlan(packet, vni=2) for packet in build_connection(FRAMES, numbers=initial_sequences)]
    capture = read_ip_packets(interleave(first[skipped_count:], second[skipped_count:]))
    tunnel_names = [dialogue.tunnel.partition(" between ")[0] for dialogue in capture.dialogues]
    assert tunnel_names == ["VXLAN 1", "VXLAN 2"]
    assert sorted(list_frame_pairs(capture)) == sorted(PAIRS * 2)


@pytest.mark.parametrize("skipped_count", range(FIRST_RESPONSE + 1))
def test_each_direction_may_have_its_own_tunnel(skipped_count):
    def wrap(packet):
        source_port = int.from_bytes(packet[20:22])
        if source_port == CLIENT.port:
            return vxlan(packet, vni=1)
        return vxlan(packet, NODES[::-1], vni=2)

    capture = read_ip_packets(map(wrap, build_connection(FRAMES)[skipped_count:]))
    assert len(capture.dialogues) == 1
    # Only the first exchange may have lost packets.
    later_pairs = PAIRS[1:]
    assert list_frame_pairs(capture)[-len(later_pairs) :] == later_pairs


def test_directions_in_different_tunnels_are_joined_while_data_is_in_flight():
    client_sequence = 0x30000000
    server_sequence = 0x70000000
    bytes_in_flight = 500
    request = builders.tcp(
        CLIENT, SERVER, sequence=client_sequence, acknowledgement=server_sequence, flags=ACK, data=FRAMES[0]
    )
    response = builders.tcp(
        SERVER,
        CLIENT,
        sequence=server_sequence + bytes_in_flight,
        acknowledgement=client_sequence + len(FRAMES[0]),
        flags=ACK,
        data=FRAMES[1],
    )
    assert list_frame_pairs(read_ip_packets([vxlan(request, vni=1), vxlan(response, vni=2)])) == PAIRS[:1]
