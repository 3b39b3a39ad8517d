"""Checks the tests' synthetic captures with tshark: it must find their headers and the same requests as ``explain``."""

from itertools import product

import pytest

from kafkaproto.captures.capture import read_input
from kafkaproto.captures.headers import PKTAP, RAW
from tests.interop.tshark import Tshark
from tests.unit.captures import builders
from tests.unit.captures.builders import CLIENT, CLIENT_6, NODES, NODES_6, PROXY_HEADERS, SERVER, SERVER_6, TUNNELS
from tests.unit.captures.conversations import BUNDLED
from tests.unit.captures.routes import FRAMES

IP_NAMES = {NODES: "ip", NODES_6: "ipv6", CLIENT: "ip", CLIENT_6: "ipv6"}


def read_fields(tshark, condition, *fields):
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
    packets = []
    expected = {}
    cases = product(TUNNELS.values(), [NODES, NODES_6], [(CLIENT, SERVER), (CLIENT_6, SERVER_6)])
    for port, (tunnel, outer, (client, server)) in enumerate(cases, start=40000):
        wrap, _, protocols = tunnel
        inner = builders.build_connection(FRAMES, client._replace(port=port), server, numbers=(0, 0))
        packets += [wrap(packet, outer) for packet in inner]
        layers = "raw", IP_NAMES[outer], protocols, IP_NAMES[client], "tcp:kafkaproto"
        expected[port] = ":".join(filter(None, layers))
    assert compare_requests(tmp_path, packets) == expected


def test_requests_in_nested_tunnels_under_pktap_match_tshark(tmp_path):
    tunnelled = [builders.vxlan(builders.gre(builders.geneve(packet))) for packet in builders.build_connection(FRAMES)]
    packets = [builders.pktap(builders.ethernet(packet)) for packet in tunnelled]
    tunnels = "ip:udp:vxlan:eth:ethertype:ip:gre:ip:udp:geneve:eth:ethertype"
    protocols = f"pktap:pcap_pktdata:eth:ethertype:{tunnels}:ip:tcp:kafkaproto"
    assert compare_requests(tmp_path, packets, PKTAP) == {CLIENT.port: protocols}


def test_request_in_syn_packet_matches_tshark(tmp_path):
    packets = builders.build_connection([b"", *FRAMES[1:]], syn_data=FRAMES[0])
    assert compare_requests(tmp_path, packets) == {CLIENT.port: "raw:ip:tcp:kafkaproto"}


def read_proxy_fields(directory, header, *fields):
    """Return the fields that tshark finds in a connection that starts with this PROXY header."""
    # tshark looks for the header only on a port that no other dissector has.
    packets = builders.build_connection([header + FRAMES[0]], server=SERVER._replace(port=40001))
    (row,) = read_fields(Tshark(directory, builders.pcap(packets)), "proxy", *fields)
    return row


@pytest.mark.parametrize("name", [name for name, (_, client) in PROXY_HEADERS.items() if client is not None])
def test_tshark_reads_client_address_from_proxy_header(tmp_path, name):
    header, client = PROXY_HEADERS[name]
    fields = "proxy.src.ipv4", "proxy.src.ipv6", "proxy.srcport", "_ws.malformed"
    ipv4, ipv6, port, malformed = read_proxy_fields(tmp_path, header, *fields)
    assert not malformed
    assert (ipv4 or ipv6, int(port)) == client


@pytest.mark.parametrize("name", [name for name, (_, client) in PROXY_HEADERS.items() if client is None])
def test_tshark_recognizes_proxy_header_without_client_address(tmp_path, name):
    header, _ = PROXY_HEADERS[name]
    _, malformed = read_proxy_fields(tmp_path, header, "frame.number", "_ws.malformed")
    # The specification lets the line end after UNKNOWN, but Wireshark 4.0 expects a space there.
    assert not malformed or name == "v1 UNKNOWN"
