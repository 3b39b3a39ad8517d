"""Replays the exchanges of ``kafkaproto/fixtures/key-94`` as raw frames, at a mock or at real Kafka."""

import json
import urllib.request

from kafkaproto.protocol.addresses import parse_addresses
from kafkaproto.protocol.frames import with_length
from tests.support.real_kafka import kafka_frames

TIMEOUT_S = 30.0


def send_request(address, step):
    """Send a step's request, and return the response frame in hex. ``None`` if the server closes the connection."""
    ((host, port),) = parse_addresses(address)
    try:
        payload = kafka_frames.exchange(host, port, bytes.fromhex(step["request"]["frame"]), TIMEOUT_S)
    except (EOFError, ConnectionResetError):
        return None
    return with_length(payload).hex()


def find_mock_address(mock_process, node_id):
    """Return a node's address. The ready line of a single mock does not list its nodes."""
    ready = mock_process.ready
    return ready["nodes"][str(node_id)] if "nodes" in ready else ready["bootstrap_controller"]


def read_mock_records(mock_process):
    """Read the name, version and value of every record in the log of a mock that has a control port."""
    with urllib.request.urlopen(f"{mock_process.ready['control']}/clusters/1/records", timeout=TIMEOUT_S) as response:
        return [(record["type"], record["version"], record["data"]) for record in json.load(response)]


def list_expected_records(step):
    return [(record["name"], record["version"], record["value"]) for record in step["records"]]
