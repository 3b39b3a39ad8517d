"""Checks the tests' synthetic packet captures with tshark, which must find the same requests as our capture reader.

Each connection carries FRAMES, which are alternating Kafka requests and responses. NODES are the two ends of a tunnel.
The suffix ``_6`` marks IPv6 addresses.
"""

from itertools import product

import pytest

from kafkaproto.captures.capture import read_input
from kafkaproto.captures.headers import PKTAP, RAW
from tests.interop.tshark import Tshark
from tests.support.captures import builders
from tests.support.captures.builders import CLIENT, CLIENT_6, NODES, NODES_6, PROXY_HEADERS, SERVER, SERVER_6, TUNNELS
from tests.support.captures.conversations import BUNDLED
from tests.support.captures.routes import FRAMES

IP_NAMES = {NODES: "ip", NODES_6: "ipv6", CLIENT: "ip", CLIENT_6: "ipv6"}
"""tshark's name for the IP version of each address."""
FIRST_CLIENT_PORT = 40000
INITIAL_SEQUENCE_NUMBERS = (0, 0)

BARE_UNKNOWN_HEADER = "v1 UNKNOWN"
HEADERS_WITH_CLIENT = [name for name, (_, client) in PROXY_HEADERS.items() if client is not None]
HEADERS_WITHOUT_CLIENT = [name for name in PROXY_HEADERS if name not in (*HEADERS_WITH_CLIENT, BARE_UNKNOWN_HEADER)]


def read_fields(tshark, condition, *fields):
    """Return the fields of each packet that matches a display filter."""
    # Wireshark gives Linux's VXLAN port to another protocol.
    options = ["-d", "udp.port==8472,vxlan", "-Y", condition, "-T", "fields", *(f"-e{field}" for field in fields)]
    return [tuple(line.split("\t")) for line in tshark.run(*options).splitlines()]


def compare_requests(directory, packets, link=RAW):
    """Check that tshark finds the same requests, and return its protocol stack for each client port."""
    capture = builders.pcap(packets, link)
    tshark = Tshark(directory, capture)
    fields = "tcp.srcport", "kafkaproto.api_key", "kafkaproto.correlation_id", "frame.protocols"
    tshark_rows = read_fields(tshark, "kafkaproto.client_id && !_ws.malformed", *fields)
    exchanges = read_input(BUNDLED, [capture]).exchanges
    requests = [
        (connection.client.port, exchange.api_key, exchange.correlation_id) for connection, exchange in exchanges
    ]
    assert requests == [
        (int(port), int(api_key), int(correlation_id)) for port, api_key, correlation_id, _ in tshark_rows
    ]
    return {int(port): protocols for port, _, _, protocols in tshark_rows}


def test_requests_in_each_tunnel_match_tshark(tmp_path):
    """One capture has a connection for each tunnel and each outer and inner IP version. Its port identifies it."""
    packets = []
    expected = {}
    cases = product(TUNNELS.values(), [NODES, NODES_6], [(CLIENT, SERVER), (CLIENT_6, SERVER_6)])
    for port, (tunnel, tunnel_ends, (client, server)) in enumerate(cases, start=FIRST_CLIENT_PORT):
        inner_packets = builders.build_connection(
            FRAMES, client._replace(port=port), server, numbers=INITIAL_SEQUENCE_NUMBERS
        )
        packets += [tunnel.wrap(packet, tunnel_ends) for packet in inner_packets]
        layers = ["raw", IP_NAMES[tunnel_ends], tunnel.tshark_protocols, IP_NAMES[client], "tcp", "kafkaproto"]
        expected[port] = ":".join(layer for layer in layers if layer)
    assert compare_requests(tmp_path, packets) == expected


def test_requests_in_nested_tunnels_under_pktap_match_tshark(tmp_path):
    tunnelled = [builders.vxlan(builders.gre(builders.geneve(packet))) for packet in builders.build_connection(FRAMES)]
    packets = [builders.pktap(builders.ethernet(packet)) for packet in tunnelled]
    tunnels = "ip:udp:vxlan:eth:ethertype:ip:gre:ip:udp:geneve:eth:ethertype"
    protocols = f"pktap:pcap_pktdata:eth:ethertype:{tunnels}:ip:tcp:kafkaproto"
    assert compare_requests(tmp_path, packets, PKTAP) == {CLIENT.port: protocols}


def test_request_in_syn_packet_matches_tshark(tmp_path):
    first_request, *later_frames = FRAMES
    # The client's first turn is empty, since the SYN has carried its request.
    packets = builders.build_connection([b"", *later_frames], syn_data=first_request)
    assert compare_requests(tmp_path, packets) == {CLIENT.port: "raw:ip:tcp:kafkaproto"}


def read_proxy_fields(directory, header, *fields):
    """Return the fields that tshark finds in a connection that starts with this PROXY header."""
    # tshark looks for the header only on a port that no other dissector has.
    packets = builders.build_connection([header + FRAMES[0]], server=SERVER._replace(port=40001))
    (row,) = read_fields(Tshark(directory, builders.pcap(packets)), "proxy", *fields)
    return row


@pytest.mark.parametrize("name", HEADERS_WITH_CLIENT)
def test_tshark_reads_client_address_from_proxy_header(tmp_path, name):
    header, client = PROXY_HEADERS[name]
    fields = "proxy.src.ipv4", "proxy.src.ipv6", "proxy.srcport", "_ws.malformed"
    ipv4, ipv6, port, malformed = read_proxy_fields(tmp_path, header, *fields)
    assert not malformed
    assert (ipv4 or ipv6, int(port)) == client


@pytest.mark.parametrize("name", HEADERS_WITHOUT_CLIENT)
def test_tshark_recognizes_proxy_header_without_client_address(tmp_path, name):
    header, _ = PROXY_HEADERS[name]
    _, malformed = read_proxy_fields(tmp_path, header, "frame.number", "_ws.malformed")
    assert not malformed


def test_tshark_recognizes_proxy_header_that_ends_after_unknown(tmp_path):
    """The specification allows this header, but Wireshark 4.0 expects a trailing space and flags it as malformed."""
    header, _ = PROXY_HEADERS[BARE_UNKNOWN_HEADER]
    (frame_number,) = read_proxy_fields(tmp_path, header, "frame.number")
    assert frame_number.isdigit()
