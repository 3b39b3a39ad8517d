"""Tests that a PROXY protocol header is removed from its connection, and names the client.

``CLIENT`` is the TCP peer of the server, which here is the proxy. ``ORIGINAL_CLIENT`` is the client behind it.
``FRAMES`` is a conversation, and ``PAIRS`` its exchanges.
"""

import json

import pytest

from kafkaproto.captures.capture import read_capture, read_input
from tests.codec.command.explain_runs import run
from tests.support.captures.builders import (
    CLIENT,
    FIRST_REQUEST,
    ORIGINAL_CLIENT,
    ORIGINAL_CLIENT_6,
    PROXY_HEADERS,
    SERVER,
    build_connection,
    number_packets,
    pcap,
    proxy_v1,
    proxy_v2,
    proxy_v2_tcp,
)
from tests.support.captures.conversations import BUNDLED, list_frame_pairs
from tests.support.captures.routes import FRAMES, NO_RESPONSE, PAIRS, read_ip_packets

HEADER = proxy_v1(ORIGINAL_CLIENT, SERVER)
HEADERS_WITH_CLIENT = [
    pytest.param(header, client, id=name) for name, (header, client) in PROXY_HEADERS.items() if client is not None
]
HEADERS_WITHOUT_CLIENT = [
    pytest.param(header, id=name) for name, (header, client) in PROXY_HEADERS.items() if client is None
]


def build_proxied_connection(header, **options):
    return build_connection([header + FRAMES[0], *FRAMES[1:]], **options)


@pytest.mark.parametrize("segment_size", [1, 5, 1400])
@pytest.mark.parametrize(("header", "client"), HEADERS_WITH_CLIENT)
def test_header_names_the_client(header, client, segment_size):
    capture = read_ip_packets(build_proxied_connection(header, segment_size=segment_size))
    (dialogue,) = capture.dialogues
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == []
    assert dialogue.client == client
    assert dialogue.proxy == CLIENT


@pytest.mark.parametrize("segment_size", [1, 5, 1400])
@pytest.mark.parametrize("header", HEADERS_WITHOUT_CLIENT)
def test_header_without_a_client_leaves_the_tcp_peer_as_the_client(header, segment_size):
    capture = read_ip_packets(build_proxied_connection(header, segment_size=segment_size))
    (dialogue,) = capture.dialogues
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == []
    assert dialogue.client == CLIENT
    assert dialogue.proxy is None


def test_header_is_found_without_the_handshake():
    capture = read_ip_packets(build_proxied_connection(HEADER)[FIRST_REQUEST:])
    assert list_frame_pairs(capture) == PAIRS
    assert capture.dialogues[0].client == ORIGINAL_CLIENT


def test_last_header_of_a_chain_names_the_client():
    capture = read_ip_packets(build_proxied_connection(HEADER + proxy_v2_tcp(ORIGINAL_CLIENT_6, ORIGINAL_CLIENT_6)))
    assert list_frame_pairs(capture) == PAIRS
    assert capture.dialogues[0].client == ORIGINAL_CLIENT_6


@pytest.mark.parametrize("segment_size", [40, 1400])
def test_chain_of_16_headers_is_accepted(segment_size):
    assert read_ip_packets(build_proxied_connection(HEADER * 16, segment_size=segment_size)).notes == []


@pytest.mark.parametrize("segment_size", [40, 1400])
def test_chain_of_17_headers_is_reported(segment_size):
    capture = read_ip_packets(build_connection([HEADER * 17, NO_RESPONSE, *PAIRS[0]], segment_size=segment_size))
    assert list_frame_pairs(capture) == PAIRS[:1]
    assert capture.notes[0] == "connection 1: invalid PROXY protocol header: more than 16 headers in a row"


def test_pasted_stream_may_start_with_a_header():
    assert list_frame_pairs(read_input(BUNDLED, [HEADER + FRAMES[0], FRAMES[1]])) == PAIRS[:1]


def test_text_and_json_show_client_and_proxy(tmp_path, capsys):
    path = tmp_path / "proxy.pcap"
    path.write_bytes(pcap(build_proxied_connection(HEADER)))
    assert run(capsys, "explain", "--file", path).startswith(
        f"connection 1: {ORIGINAL_CLIENT} via {CLIENT} to {SERVER}\n"
    )
    first_exchange = json.loads(run(capsys, "explain", "--format", "json", "--file", path).splitlines()[0])
    assert first_exchange["client"] == str(ORIGINAL_CLIENT)
    assert first_exchange["proxy"] == str(CLIENT)
    assert first_exchange["server"] == str(SERVER)


@pytest.mark.parametrize("segment_size", [1, 1400])
def test_tls_after_a_header_is_reported(segment_size):
    tls_client_hello = bytes.fromhex("16030100050100000100")
    capture = read_ip_packets(build_connection([HEADER + tls_client_hello], segment_size=segment_size))
    assert capture.exchanges == []
    (note,) = capture.notes
    _packet_count, reason = note.split(": ")
    assert reason == f"TLS, which cannot be read ({CLIENT} to {SERVER})"


@pytest.mark.parametrize(
    ("header", "reason"),
    [
        (b"PROXY " + b"x" * 101, "no line end within 107 bytes"),
        (b"PROXY TCP4 ::1 ::1 1 2\r\n", "expected TCP4 or TCP6, two addresses and two ports"),
        (b"PROXY TCP4 10.0.0.1 10.0.0.2 65536 2\r\n", "invalid source address or port"),
        (b"PROXY TCP6 ::1%\x1b ::1 1 2\r\n", "invalid source address or port"),
        (proxy_v2(bytes(12), command=0x31), "unknown version and command 0x31"),
        (proxy_v2(bytes(12), family=0x41), "unknown address family 4"),
        (proxy_v2(bytes(11)), "11 bytes are too few for the addresses"),
    ],
    ids=[
        "line too long",
        "IPv6 address as TCP4",
        "port too high",
        "control character in the address",
        "version 3",
        "unknown family",
        "addresses one byte short",
    ],
)
def test_invalid_header_is_reported_and_later_requests_are_read(header, reason):
    capture = read_ip_packets(build_connection([header, NO_RESPONSE, *FRAMES]))
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == [
        f"connection 1: invalid PROXY protocol header: {reason}",
        f"connection 1: {len(header)} bytes belong to no recognizable request or response",
    ]


def test_truncated_header_is_reported_and_later_requests_are_read():
    packets = number_packets(build_connection([HEADER, NO_RESPONSE, *FRAMES]))
    packets[FIRST_REQUEST] = packets[FIRST_REQUEST]._replace(data=packets[FIRST_REQUEST].data[:-5])
    capture = read_capture(BUNDLED, packets)
    assert list_frame_pairs(capture) == PAIRS
    assert "connection 1: the PROXY protocol header was not captured completely" in capture.notes
