"""Tests routes whose packets arrive after the reader has parsed the same positions of another route.

A route is the addresses and tunnel with which packets were captured. Routes of one connection, such as before and after
NAT, are copies. ``build_connection`` uses the same TCP sequence numbers each time, unless it is given ``numbers``.
``FRAMES`` are three requests, each followed by its response, and ``PAIRS`` groups them by exchange.
"""

import math

import pytest

from kafkaproto.captures import capture as capture_module
from kafkaproto.captures.packets import SYN
from tests.support.captures import builders
from tests.support.captures.builders import (
    CLIENT,
    CLIENT_6,
    FIRST_FIN,
    FIRST_REQUEST,
    SECOND_REQUEST,
    SERVER,
    SERVER_6,
    build_connection,
    interleave,
)
from tests.support.captures.conversations import list_frame_pairs
from tests.support.captures.routes import (
    FRAMES,
    MASQUERADED,
    PAIRS,
    REQUEST_2_FRAME,
    RESPONSE_2_FRAME,
    change_frame,
    list_by_client,
    read_ip_packets,
)

SMALL_WINDOW_BYTES = 5_000
PAUSE = [builders.tcp(CLIENT_6, SERVER_6, sequence=1, acknowledgement=0, flags=SYN)] * 30
"""Enough unrelated traffic to make a reader with a small window parse all earlier bytes."""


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
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", SMALL_WINDOW_BYTES)
    frames, changed_pairs = change_frame(REQUEST_2_FRAME)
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
    [
        pytest.param(REQUEST_2_FRAME, CLIENT, MASQUERADED, id="request"),
        pytest.param(RESPONSE_2_FRAME, MASQUERADED, CLIENT, id="response"),
    ],
)
def test_packet_dropped_between_capture_points_does_not_separate_copies(
    index, upstream_client, downstream_client, segment_size, monkeypatch
):
    """``FRAMES[index]`` passes the upstream capture point, but only its retransmission reaches the downstream one."""
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", SMALL_WINDOW_BYTES)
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
    monkeypatch.setattr(capture_module, "WINDOW_BYTES", SMALL_WINDOW_BYTES)
    frames, changed_pairs = change_frame(REQUEST_2_FRAME)
    start, early, late_rest = build_diverging_routes(late_client, frames)
    capture = read_ip_packets([*start, *early[SECOND_REQUEST:FIRST_FIN], *PAUSE, early[retransmitted], *late_rest])
    # A route that is moved to a new connection lists its retransmitted request again, without a response.
    complete_pairs = [(request, response) for request, response in list_frame_pairs(capture) if response is not None]
    assert complete_pairs == PAIRS + changed_pairs[1:]
