"""Connections are read in tunnels, and listed once on however many routes they were captured."""

import json
import math

import pytest

from kafkaproto.captures import capture as capture_module
from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.headers import ETHERNET, PKTAP
from kafkaproto.captures.packets import ACK, SYN
from tests.golden.captures import capture
from tests.unit.captures import builders
from tests.unit.captures.builders import (
    CLIENT,
    CLIENT_6,
    NODES,
    NODES_6,
    SERVER,
    SERVER_6,
    TUNNELS,
    captured,
    connection,
    interleave,
    vxlan,
)
from tests.unit.captures.conversations import BUNDLED, pairs
from tests.unit.captures.routes import FRAMES, MASQUERADED, PAIRS, SERVICE, read
from tests.unit.tools.inspect.explain_runs import run

VXLAN = "VXLAN 42 between 192.0.2.1 and 192.0.2.2"
PAUSE = [builders.tcp(CLIENT_6, SERVER_6, 1, 0, SYN)] * 30
"""Other traffic, after which all earlier bytes were read if a window has 5,000 bytes."""


@pytest.mark.parametrize("inner", [(CLIENT, SERVER), (CLIENT_6, SERVER_6)])
@pytest.mark.parametrize("outer", [NODES, NODES_6])
@pytest.mark.parametrize("tunnel", TUNNELS)
def test_a_tunnel_is_read_and_named(tunnel, outer, inner):
    wrap, name, _ = TUNNELS[tunnel]
    found = read(wrap(packet, outer) for packet in connection(FRAMES, *inner))
    (listed,) = found.dialogues
    assert pairs(found) == PAIRS
    assert found.notes == []
    assert (listed.client, listed.server, listed.tunnel) == (*inner, f"{name} between {outer[0]} and {outer[1]}")


def test_text_and_json_name_the_tunnel(tmp_path, capsys):
    path = tmp_path / "tunnel.pcap"
    path.write_bytes(builders.pcap(map(vxlan, connection(FRAMES))))
    assert run(capsys, "explain", "--file", path).startswith(f"connection 1: {CLIENT} to {SERVER} in {VXLAN}\n")
    lines = run(capsys, "explain", "--format", "json", "--file", path).splitlines()
    assert [json.loads(line)["tunnel"] for line in lines] == [VXLAN] * 3


def test_a_pasted_packet_is_read_in_its_tunnel():
    packets = [builders.ethernet(vxlan(packet)) for packet in connection(FRAMES)]
    assert pairs(read_input(BUNDLED, packets)) == PAIRS


@pytest.mark.parametrize(("link", "wrap"), [(ETHERNET, builders.ethernet), (12, bytes)])
def test_pktap_names_the_link_type(link, wrap):
    packets = [builders.pktap(wrap(packet), link) for packet in connection(FRAMES)]
    assert pairs(read_capture(BUNDLED, captured(packets, PKTAP))) == PAIRS


@pytest.mark.parametrize(
    ("protocol", "header"),
    [(0, b"\6\1" + bytes(14)), (44, b"\6" + bytes(7)), (51, b"\6\4" + bytes(22))],
    ids=["hop-by-hop options", "the only fragment", "authentication header"],
)
def test_ip_extension_headers_are_passed(protocol, header):
    def extend(packet):
        plain = builders.ip(protocol, header + packet[40:], NODES_6)
        return plain[:8] + packet[8:40] + plain[40:]

    assert pairs(read(map(extend, connection(FRAMES, CLIENT_6, SERVER_6)))) == PAIRS


@pytest.mark.parametrize("skipped", [0, 3], ids=["with handshake", "without"])
@pytest.mark.parametrize("numbers", [(0x50000000, 0x70000000), (0, 0)])
def test_equal_addresses_in_different_tunnels_stay_apart(numbers, skipped):
    first = [vxlan(packet, vni=1) for packet in connection(FRAMES)]
    second = [vxlan(packet, vni=2) for packet in connection(FRAMES, numbers=numbers)]
    found = read(interleave(first[skipped:], second[skipped:]))
    assert [listed.tunnel[:7] for listed in found.dialogues] == ["VXLAN 1", "VXLAN 2"]
    assert sorted(pairs(found)) == sorted(PAIRS * 2)


@pytest.mark.parametrize("skipped", range(6))
def test_each_direction_may_have_its_own_tunnel(skipped):
    def wrap(packet):
        is_from_client = int.from_bytes(packet[20:22]) == CLIENT.port
        return vxlan(packet, vni=1) if is_from_client else vxlan(packet, NODES[::-1], vni=2)

    found = read(map(wrap, connection(FRAMES)[skipped:]))
    assert len(found.dialogues) == 1
    assert pairs(found)[-2:] == PAIRS[-2:]


def test_directions_in_different_tunnels_are_joined_while_data_is_in_flight():
    request = builders.tcp(CLIENT, SERVER, 0x30000000, 0x70000000, ACK, FRAMES[0])
    response = builders.tcp(SERVER, CLIENT, 0x70000000 + 500, 0x30000000 + len(FRAMES[0]), ACK, FRAMES[1])
    assert pairs(read([vxlan(request, vni=1), vxlan(response, vni=2)])) == PAIRS[:1]


def test_a_packet_inside_and_outside_its_tunnel_counts_once():
    plain = connection(FRAMES)
    found = read(interleave(plain, map(vxlan, plain)))
    assert pairs(found) == PAIRS
    assert found.notes == [f"connection 1: also captured as {CLIENT} to {SERVER} in {VXLAN}"]


@pytest.mark.parametrize("translated", [(CLIENT, SERVER), (MASQUERADED, SERVICE), (MASQUERADED, SERVER)])
def test_a_packet_before_and_after_nat_counts_once(translated):
    found = read(interleave(connection(FRAMES, CLIENT, SERVICE), connection(FRAMES, *translated)))
    assert pairs(found) == PAIRS
    assert [(listed.client, listed.server) for listed in found.dialogues] == [(CLIENT, SERVICE)]
    assert found.notes == [f"connection 1: also captured as {translated[0]} to {translated[1]}"]


def test_real_traffic_of_haproxy_across_nat_and_vxlan_is_listed_once():
    found = read_input(BUNDLED, [capture("nat-vxlan-proxy.pcap")])
    assert [(str(listed.client), str(listed.proxy), str(listed.server)) for listed in found.dialogues] == [
        ("127.0.0.1:36412", "10.244.0.5:58184", "10.96.0.1:9093"),
        ("127.0.0.1:57908", "10.244.0.5:58188", "10.96.0.1:9093"),
    ]
    assert [exchange.api_key for _, exchange in found.exchanges if exchange.answer] == [18, 94, 18, 94]
    assert len(found.exchanges) == 4
    assert [note.endswith(VXLAN) for note in found.notes] == [True, True]


def test_a_capture_across_nat_may_begin_anywhere():
    packets = interleave(connection(FRAMES, CLIENT, SERVICE), connection(FRAMES))
    for skipped in range(23):
        found = read(packets[skipped:])
        assert len(found.dialogues) == 1, skipped
        assert pairs(found).count(PAIRS[-1]) == 1, skipped


def test_copies_may_be_segmented_differently_and_fill_gaps():
    before = connection(FRAMES, CLIENT, SERVICE)
    after = connection(FRAMES, most=9)
    del before[7]
    assert sorted(pairs(read(before[:-2] + after))) == PAIRS


def test_equal_traffic_with_counted_sequence_numbers_is_not_a_copy():
    """Earlier releases of ``tap`` started each connection at 0, and clients of one kind send the same first request."""
    routes = [connection(FRAMES, client, numbers=(0, 0)) for client in (CLIENT, MASQUERADED)]
    for skipped in (0, 14):
        assert len(read(interleave(*routes)[skipped:]).dialogues) == 2


@pytest.mark.parametrize("numbers", [(0x31415926, 0x60000000), (0x31415926 + 5000, 0x9E3779B9)])
def test_one_equal_initial_sequence_number_is_not_a_copy(numbers):
    routes = connection(FRAMES), connection(FRAMES, MASQUERADED, numbers=numbers)
    assert len(read(interleave(*routes)).dialogues) == 2


def list_by_client(found):
    listed = {}
    for (sender, _), pair in zip(found.exchanges, pairs(found), strict=True):
        listed.setdefault(sender.client, []).append(pair)
    return listed


def change_frame(index):
    """The frames, one of which has another last field."""
    frames = list(FRAMES)
    frames[index] = frames[index][:-2] + b"\7\0"
    return frames, list(zip(frames[::2], frames[1::2], strict=True))


@pytest.mark.parametrize("skipped", [0, 3], ids=["with handshake", "without"])
@pytest.mark.parametrize("most", [1, 1400])
@pytest.mark.parametrize("index", range(len(FRAMES)))
def test_equal_numbers_with_other_bytes_are_not_a_copy(index, most, skipped):
    frames, changed = change_frame(index)
    first = connection(FRAMES)[skipped:]
    second = connection(frames, MASQUERADED, most=most)
    found = read(first[:-2] + second + first[-2:])
    assert list_by_client(found) == {CLIENT: PAIRS, MASQUERADED: changed}
    assert found.notes == ["connection 1: begins before the capture"] * bool(skipped)


def test_connections_with_equal_numbers_each_keep_their_copies():
    frames, changed = change_frame(2)
    senders = (FRAMES, CLIENT), (frames, MASQUERADED)
    found = read(
        interleave(*(connection(sent, client, server) for server in (SERVICE, SERVER) for sent, client in senders))
    )
    assert list_by_client(found) == {CLIENT: PAIRS, MASQUERADED: changed}
    assert found.notes == [
        f"connection 1: also captured as {CLIENT} to {SERVER}",
        f"connection 2: also captured as {MASQUERADED} to {SERVER}",
    ]


@pytest.mark.parametrize("late", [CLIENT, MASQUERADED])
def test_a_route_that_differs_after_its_bytes_were_read_is_separated(late, monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    frames, changed = change_frame(2)
    routes = {client: connection(frames if client == late else FRAMES, client) for client in (CLIENT, MASQUERADED)}
    start = interleave(*(packets[:7] for packets in routes.values()))
    late_rest = routes.pop(late)[7:]
    (early,) = routes.values()
    found = read(start + early[7:-2] + PAUSE + late_rest)
    assert pairs(found) == PAIRS + changed[1:]
    assert [listed.client for listed, _ in found.exchanges[-2:]] == [late] * 2
    assert "connection 1: some requests may belong to a connection with equal sequence numbers" in found.notes


@pytest.mark.parametrize("most", [9, 1400], ids=["segmented differently", "segmented equally"])
@pytest.mark.parametrize("index", [2, 3], ids=["request", "response"])
def test_a_packet_dropped_between_capture_points_does_not_separate_copies(index, most, monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    client_side = connection(FRAMES)
    server_side = connection(FRAMES, MASQUERADED)
    is_request = index % 2 == 0
    upstream, downstream = (client_side, server_side) if is_request else (server_side, client_side)
    dropped = 3 + 2 * index
    start = interleave(client_side[:dropped], server_side[:dropped])
    resegmented = connection(FRAMES[: index + 1], CLIENT if is_request else MASQUERADED, most=most)
    segment_count = math.ceil(len(FRAMES[index]) / most)
    retransmission = resegmented[-3 - segment_count : -3]
    rest = interleave(upstream[dropped + 1 :], downstream[dropped + 1 :])
    found = read([*start, upstream[dropped], *PAUSE, *retransmission, downstream[dropped], *rest])
    assert list_by_client(found) == {CLIENT: PAIRS}
    assert found.notes == [f"connection 1: also captured as {MASQUERADED} to {SERVER}"]


@pytest.mark.parametrize("retransmitted", [3, 7], ids=["an earlier request", "the same position"])
@pytest.mark.parametrize("late", [CLIENT, MASQUERADED])
def test_a_retransmission_of_other_bytes_does_not_hide_a_late_request(late, retransmitted, monkeypatch):
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", 5_000)
    frames, changed = change_frame(2)
    routes = {client: connection(frames if client == late else FRAMES, client) for client in (CLIENT, MASQUERADED)}
    start = interleave(*(packets[:7] for packets in routes.values()))
    late_rest = routes.pop(late)[7:]
    (early,) = routes.values()
    found = read([*start, *early[7:-2], *PAUSE, early[retransmitted], *late_rest])
    # A route that is moved to a new connection lists its retransmitted request again, without a response.
    answered = [(request, response) for request, response in pairs(found) if response is not None]
    assert answered == PAIRS + changed[1:]


@pytest.mark.parametrize("skipped", [0, 3], ids=["with handshake", "without"])
def test_equal_traffic_after_the_end_is_not_a_copy(skipped):
    found = read(connection(FRAMES)[skipped:] + connection(FRAMES, MASQUERADED)[skipped:])
    assert list_by_client(found) == {CLIENT: PAIRS, MASQUERADED: PAIRS}


def test_equal_traffic_with_one_counted_number_past_16_mib_is_not_a_copy():
    routes = [connection(FRAMES, client, numbers=(2**24 + 5000, 70_000))[3:] for client in (CLIENT, MASQUERADED)]
    assert list_by_client(read(interleave(*routes))) == {CLIENT: PAIRS, MASQUERADED: PAIRS}


def test_a_connection_that_starts_where_another_one_stands_is_not_its_continuation():
    first = connection(FRAMES[:2], numbers=(2**30, 2**31))[:-2]
    second = connection(FRAMES[2:], MASQUERADED, numbers=(2**30 + len(FRAMES[0]), 2**31 + len(FRAMES[1])))
    assert list_by_client(read(first + second)) == {CLIENT: PAIRS[:1], MASQUERADED: PAIRS[1:]}


def test_a_keep_alive_does_not_separate_copies():
    def send(client):
        packets = connection(FRAMES, client, numbers=(2**30, 2**31))
        packets.insert(5, builders.tcp(client, SERVER, 2**30 + len(FRAMES[0]), 2**31 + 1, ACK, b"?"))
        return packets

    assert list_by_client(read(interleave(send(CLIENT), send(MASQUERADED)))) == {CLIENT: PAIRS}


def test_a_retransmission_with_other_bytes_is_reported():
    frames, _ = change_frame(0)
    found = read(interleave(connection(FRAMES), connection(frames)))
    assert pairs(found) == PAIRS
    assert "connection 1: 1 repeated packets differ from their first copies, which were used" in found.notes


@pytest.mark.parametrize("size", [1, 10, len(FRAMES[0])])
def test_data_in_a_syn_is_read(size):
    found = read(connection([FRAMES[0][size:], *FRAMES[1:]], syn_data=FRAMES[0][:size]))
    assert pairs(found) == PAIRS
    assert found.notes == []


def test_data_in_a_syn_counts_once_if_the_client_sends_it_again():
    syn = connection([], syn_data=FRAMES[0])[0]
    assert pairs(read([syn, *connection(FRAMES)[1:]])) == PAIRS
