"""Connections are read in tunnels, and listed once on however many routes they were captured."""

import json
import math

import pytest

from kafkaproto.captures import capture as capture_module
from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import ETHERNET, PKTAP
from kafkaproto.captures.packets import ACK, SYN
from kafkaproto.protocol.api_keys import ApiKey
from tests.golden.captures import load_capture
from tests.unit.captures import builders
from tests.unit.captures.builders import (
    CLIENT,
    CLIENT_6,
    FIRST_FIN,
    FIRST_REQUEST,
    FIRST_RESPONSE,
    NODES,
    NODES_6,
    SECOND_REQUEST,
    SERVER,
    SERVER_6,
    TUNNELS,
    build_connection,
    interleave,
    number_packets,
    vxlan,
)
from tests.unit.captures.conversations import BUNDLED, list_frame_pairs, pair_frames
from tests.unit.captures.routes import FRAMES, MASQUERADED, PAIRS, SERVICE, read_ip_packets
from tests.unit.tools.inspect.explain_runs import run

DLT_RAW = 12
"""The link type of raw IP on macOS."""
VXLAN = "VXLAN 42 between 192.0.2.1 and 192.0.2.2"
PAUSE = [builders.tcp(CLIENT_6, SERVER_6, sequence=1, acknowledgement=0, flags=SYN)] * 30
"""Other traffic, after which all earlier bytes were read if a window has 5,000 bytes."""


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
    assert [json.loads(line)["tunnel"] for line in lines] == [VXLAN] * 3


def test_pasted_packet_is_read_in_its_tunnel():
    packets = [builders.ethernet(vxlan(packet)) for packet in build_connection(FRAMES)]
    assert list_frame_pairs(read_input(BUNDLED, packets)) == PAIRS


@pytest.mark.parametrize(("link", "wrap"), [(ETHERNET, builders.ethernet), (DLT_RAW, bytes)])
def test_pktap_names_the_link_type(link, wrap):
    packets = [builders.pktap(wrap(packet), link) for packet in build_connection(FRAMES)]
    assert list_frame_pairs(read_capture(BUNDLED, number_packets(packets, PKTAP))) == PAIRS


@pytest.mark.parametrize(
    ("protocol", "header"),
    # Each header starts with the next protocol, TCP.
    [(0, b"\6\1" + bytes(14)), (44, b"\6" + bytes(7)), (51, b"\6\4" + bytes(22))],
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
    assert [dialogue.tunnel[:7] for dialogue in capture.dialogues] == ["VXLAN 1", "VXLAN 2"]
    assert sorted(list_frame_pairs(capture)) == sorted(PAIRS * 2)


@pytest.mark.parametrize("skipped_count", range(6))
def test_each_direction_may_have_its_own_tunnel(skipped_count):
    def wrap(packet):
        source_port = int.from_bytes(packet[20:22])
        if source_port == CLIENT.port:
            return vxlan(packet, vni=1)
        return vxlan(packet, NODES[::-1], vni=2)

    capture = read_ip_packets(map(wrap, build_connection(FRAMES)[skipped_count:]))
    assert len(capture.dialogues) == 1
    assert list_frame_pairs(capture)[-2:] == PAIRS[-2:]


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


def test_packet_inside_and_outside_its_tunnel_counts_once():
    plain = build_connection(FRAMES)
    capture = read_ip_packets(interleave(plain, map(vxlan, plain)))
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == [f"connection 1: also captured as {CLIENT} to {SERVER} in {VXLAN}"]


@pytest.mark.parametrize("translated", [(CLIENT, SERVER), (MASQUERADED, SERVICE), (MASQUERADED, SERVER)])
def test_packet_before_and_after_nat_counts_once(translated):
    capture = read_ip_packets(
        interleave(build_connection(FRAMES, CLIENT, SERVICE), build_connection(FRAMES, *translated))
    )
    assert list_frame_pairs(capture) == PAIRS
    assert [(dialogue.client, dialogue.server) for dialogue in capture.dialogues] == [(CLIENT, SERVICE)]
    assert capture.notes == [f"connection 1: also captured as {translated[0]} to {translated[1]}"]


def test_real_traffic_of_haproxy_across_nat_and_vxlan_is_listed_once():
    capture = read_input(BUNDLED, [load_capture("nat-vxlan-proxy.pcap")])
    assert [(str(dialogue.client), str(dialogue.proxy), str(dialogue.server)) for dialogue in capture.dialogues] == [
        ("127.0.0.1:36412", "10.244.0.5:58184", "10.96.0.1:9093"),
        ("127.0.0.1:57908", "10.244.0.5:58188", "10.96.0.1:9093"),
    ]
    answered_apis = [exchange.api_key for _, exchange in capture.exchanges if exchange.answer]
    assert answered_apis == [ApiKey.API_VERSIONS, ApiKey.UNREGISTER_CONTROLLER] * 2
    assert len(capture.exchanges) == 4
    assert [note.endswith(VXLAN) for note in capture.notes] == [True, True]


def test_capture_across_nat_may_begin_anywhere():
    packets = interleave(build_connection(FRAMES, CLIENT, SERVICE), build_connection(FRAMES))
    last_request_index = 22
    for skipped_count in range(last_request_index + 1):
        capture = read_ip_packets(packets[skipped_count:])
        assert len(capture.dialogues) == 1, skipped_count
        assert list_frame_pairs(capture).count(PAIRS[-1]) == 1, skipped_count


def test_copies_may_be_segmented_differently_and_fill_gaps():
    before = build_connection(FRAMES, CLIENT, SERVICE)
    after = build_connection(FRAMES, segment_size=9)
    del before[SECOND_REQUEST]
    assert sorted(list_frame_pairs(read_ip_packets(before[:FIRST_FIN] + after))) == PAIRS


def test_equal_traffic_with_counted_sequence_numbers_is_not_a_copy():
    """Earlier releases of ``tap`` started each connection at 0, and clients of one kind send the same first request."""
    routes = [build_connection(FRAMES, client, numbers=(0, 0)) for client in (CLIENT, MASQUERADED)]
    for skipped_count in (0, len(routes) * SECOND_REQUEST):
        assert len(read_ip_packets(interleave(*routes)[skipped_count:]).dialogues) == 2


@pytest.mark.parametrize("initial_sequences", [(0x31415926, 0x60000000), (0x31415926 + 5000, 0x9E3779B9)])
def test_one_equal_initial_sequence_number_is_not_a_copy(initial_sequences):
    """Either the client's or the server's number is the default of ``build_connection``."""
    routes = build_connection(FRAMES), build_connection(FRAMES, MASQUERADED, numbers=initial_sequences)
    assert len(read_ip_packets(interleave(*routes)).dialogues) == 2


def list_by_client(capture):
    pairs_by_client = {}
    for (sender, _), pair in zip(capture.exchanges, list_frame_pairs(capture), strict=True):
        pairs_by_client.setdefault(sender.client, []).append(pair)
    return pairs_by_client


def change_frame(index):
    """Return the frames with another last field in one of them, both as a list and in pairs."""
    frames = list(FRAMES)
    frames[index] = frames[index][:-2] + b"\7\0"
    return frames, pair_frames(frames)


@pytest.mark.parametrize(
    ("skipped_count", "notes"),
    [
        pytest.param(0, [], id="with handshake"),
        pytest.param(FIRST_REQUEST, ["connection 1: begins before the capture"], id="without"),
    ],
)
@pytest.mark.parametrize("segment_size", [1, 1400])
@pytest.mark.parametrize("index", range(len(FRAMES)))
def test_equal_numbers_with_other_bytes_are_not_a_copy(index, segment_size, skipped_count, notes):
    frames, changed_pairs = change_frame(index)
    first = build_connection(FRAMES)[skipped_count:]
    second = build_connection(frames, MASQUERADED, segment_size=segment_size)
    capture = read_ip_packets(first[:FIRST_FIN] + second + first[FIRST_FIN:])
    assert list_by_client(capture) == {CLIENT: PAIRS, MASQUERADED: changed_pairs}
    assert capture.notes == notes


def test_connections_with_equal_numbers_each_keep_their_copies():
    frames, changed_pairs = change_frame(2)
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


def build_diverging_routes(late_client, late_frames):
    """Build two routes that look like copies up to the second request.

    Return their interleaved start, all packets of the early route, and the remaining packets of the late one.
    """
    routes = {client: build_connection(FRAMES, client) for client in (CLIENT, MASQUERADED)}
    routes[late_client] = build_connection(late_frames, late_client)
    start = interleave(routes[CLIENT][:SECOND_REQUEST], routes[MASQUERADED][:SECOND_REQUEST])
    late = routes.pop(late_client)
    (early,) = routes.values()
    return start, early, late[SECOND_REQUEST:]


@pytest.mark.parametrize("late_client", [CLIENT, MASQUERADED])
def test_route_that_differs_after_its_bytes_were_read_is_separated(late_client, monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    frames, changed_pairs = change_frame(2)
    start, early, late_rest = build_diverging_routes(late_client, frames)
    capture = read_ip_packets(start + early[SECOND_REQUEST:FIRST_FIN] + PAUSE + late_rest)
    assert list_frame_pairs(capture) == PAIRS + changed_pairs[1:]
    assert [dialogue.client for dialogue, _ in capture.exchanges[-2:]] == [late_client] * 2
    assert "connection 1: some requests may belong to a connection with equal sequence numbers" in capture.notes


def build_frame_segments(index, client, segment_size):
    """Return only the packets that carry ``FRAMES[index]``."""
    packets = build_connection(FRAMES[: index + 1], client, segment_size=segment_size)
    *packets, _ack, _client_fin, _server_fin = packets
    segment_count = math.ceil(len(FRAMES[index]) / segment_size)
    return packets[-segment_count:]


@pytest.mark.parametrize("segment_size", [9, 1400], ids=["segmented differently", "segmented equally"])
@pytest.mark.parametrize(
    ("index", "upstream_client", "downstream_client"),
    [pytest.param(2, CLIENT, MASQUERADED, id="request"), pytest.param(3, MASQUERADED, CLIENT, id="response")],
)
def test_packet_dropped_between_capture_points_does_not_separate_copies(
    index, upstream_client, downstream_client, segment_size, monkeypatch
):
    """``FRAMES[index]`` passes the upstream capture point, but only its retransmission reaches the downstream one."""
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    routes = {client: build_connection(FRAMES, client) for client in (CLIENT, MASQUERADED)}
    upstream = routes[upstream_client]
    downstream = routes[downstream_client]
    dropped = FIRST_REQUEST + 2 * index  # each frame is followed by its ACK
    start = interleave(routes[CLIENT][:dropped], routes[MASQUERADED][:dropped])
    retransmission = build_frame_segments(index, upstream_client, segment_size)
    rest = interleave(upstream[dropped + 1 :], downstream[dropped + 1 :])
    capture = read_ip_packets([*start, upstream[dropped], *PAUSE, *retransmission, downstream[dropped], *rest])
    assert list_by_client(capture) == {CLIENT: PAIRS}
    assert capture.notes == [f"connection 1: also captured as {MASQUERADED} to {SERVER}"]


@pytest.mark.parametrize(
    "retransmitted", [FIRST_REQUEST, SECOND_REQUEST], ids=["an earlier request", "the same position"]
)
@pytest.mark.parametrize("late_client", [CLIENT, MASQUERADED])
def test_retransmission_of_other_bytes_does_not_hide_a_late_request(late_client, retransmitted, monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    frames, changed_pairs = change_frame(2)
    start, early, late_rest = build_diverging_routes(late_client, frames)
    capture = read_ip_packets([*start, *early[SECOND_REQUEST:FIRST_FIN], *PAUSE, early[retransmitted], *late_rest])
    # A route that is moved to a new connection lists its retransmitted request again, without a response.
    complete_pairs = [(request, response) for request, response in list_frame_pairs(capture) if response is not None]
    assert complete_pairs == PAIRS + changed_pairs[1:]


@pytest.mark.parametrize("skipped_count", [0, FIRST_REQUEST], ids=["with handshake", "without"])
def test_equal_traffic_after_the_end_is_not_a_copy(skipped_count):
    capture = read_ip_packets(
        build_connection(FRAMES)[skipped_count:] + build_connection(FRAMES, MASQUERADED)[skipped_count:]
    )
    assert list_by_client(capture) == {CLIENT: PAIRS, MASQUERADED: PAIRS}


def test_equal_traffic_with_one_counted_number_past_16_mib_is_not_a_copy():
    routes = [
        build_connection(FRAMES, client, numbers=(2**24 + 5000, 70_000))[FIRST_REQUEST:]
        for client in (CLIENT, MASQUERADED)
    ]
    assert list_by_client(read_ip_packets(interleave(*routes))) == {CLIENT: PAIRS, MASQUERADED: PAIRS}


def test_connection_that_starts_where_another_one_stands_is_not_its_continuation():
    first = build_connection(FRAMES[:2], numbers=(2**30, 2**31))[:FIRST_FIN]
    second = build_connection(FRAMES[2:], MASQUERADED, numbers=(2**30 + len(FRAMES[0]), 2**31 + len(FRAMES[1])))
    assert list_by_client(read_ip_packets(first + second)) == {CLIENT: PAIRS[:1], MASQUERADED: PAIRS[1:]}


def test_keep_alive_does_not_separate_copies():
    def send(client):
        packets = build_connection(FRAMES, client, numbers=(2**30, 2**31))
        # A keep-alive repeats the last sequence number, with an arbitrary byte.
        keep_alive = builders.tcp(
            client, SERVER, sequence=2**30 + len(FRAMES[0]), acknowledgement=2**31 + 1, flags=ACK, data=b"?"
        )
        packets.insert(FIRST_RESPONSE, keep_alive)
        return packets

    assert list_by_client(read_ip_packets(interleave(send(CLIENT), send(MASQUERADED)))) == {CLIENT: PAIRS}


def test_retransmission_with_other_bytes_is_reported():
    frames, _ = change_frame(0)
    capture = read_ip_packets(interleave(build_connection(FRAMES), build_connection(frames)))
    assert list_frame_pairs(capture) == PAIRS
    assert "connection 1: 1 repeated packets differ from their first copies, which were used" in capture.notes


@pytest.mark.parametrize("size", [1, 10, len(FRAMES[0])])
def test_data_in_a_syn_is_read(size):
    capture = read_ip_packets(build_connection([FRAMES[0][size:], *FRAMES[1:]], syn_data=FRAMES[0][:size]))
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == []


def test_data_in_a_syn_counts_once_if_the_client_sends_it_again():
    syn = build_connection([], syn_data=FRAMES[0])[0]
    assert list_frame_pairs(read_ip_packets([syn, *build_connection(FRAMES)[1:]])) == PAIRS
