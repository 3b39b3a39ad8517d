"""The requests with which the harness probes real nodes, encoded independently of the codec under test."""

from __future__ import annotations

import socket
import struct
import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field

CONTROLLER_ENDPOINT = 2
BROKER_ENDPOINT = 1
CLUSTER_AUTHORIZATION_FAILED = 31
UNSUPPORTED_VERSION = 35

_CLIENT_ID = b"real-kafka-harness"
_PLAINTEXT = 0
_API_VERSIONS = 18
_DESCRIBE_QUORUM = 55
_DESCRIBE_CLUSTER = 60
_CONTROLLER_REGISTRATION = 70

_FALSE = b"\0"
_NO_TAGS = b"\0"
_ONE_ELEMENT = b"\2"  # A compact array starts with its length plus one.


def _encode_compact_string(text: str) -> bytes:
    raw = text.encode()
    assert len(raw) < 127, "one byte of length is enough for what tests send"
    return bytes([len(raw) + 1]) + raw


def _encode_request(api_key: int, version: int, body: bytes, correlation_id: int = 1) -> bytes:
    """Encode a size-prefixed frame with request header v2."""
    header = struct.pack(">hhih", api_key, version, correlation_id, len(_CLIENT_ID)) + _CLIENT_ID + _NO_TAGS
    return struct.pack(">i", len(header) + len(body)) + header + body


def exchange(host: str, port: int, frame: bytes, timeout: float = 2.0) -> bytes:
    """Send one frame on a new connection, and return the response without its size prefix.

    Raises OSError or EOFError if there is no response. `timeout` is in seconds and applies to each step.
    """
    with socket.create_connection((host, port), timeout=timeout) as connection:
        connection.sendall(frame)
        (size,) = struct.unpack(">i", receive_exactly(connection, count=4))
        return receive_exactly(connection, size)


def receive_exactly(connection: socket.socket, count: int) -> bytes:
    """Read `count` bytes. Raises EOFError if the connection closes first."""
    received = bytearray()
    while len(received) < count:
        chunk = connection.recv(count - len(received))
        if not chunk:
            raise EOFError(f"connection closed after {len(received)} of {count} bytes")
        received += chunk
    return bytes(received)


class _Reader:
    """Just enough of the flexible encoding to read a DescribeCluster response."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._position = 0

    def read_bytes(self, count: int) -> bytes:
        self._position += count
        return self._data[self._position - count : self._position]

    def read_int(self, size: int) -> int:
        return int.from_bytes(self.read_bytes(size), signed=True)

    def read_uvarint(self) -> int:
        value = shift = 0
        while True:
            byte = self.read_bytes(1)[0]
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
            shift += 7

    def read_compact_string(self) -> str | None:
        length = self.read_uvarint()
        return self.read_bytes(length - 1).decode() if length else None


@dataclass(frozen=True, slots=True)
class ClusterView:
    """A DescribeCluster response: the active controller's id (-1 if none), and each node's host and port.

    The other fields are unset if `error` is not 0.
    """

    error: int
    active_id: int = -1
    nodes: Mapping[int, tuple[str, int]] = field(default_factory=dict)


def serves_api_versions(host: str, port: int) -> bool:
    """Return whether the node responds to ApiVersions v3 without an error."""
    software_name = _encode_compact_string("harness")
    software_version = _encode_compact_string("1")
    body = software_name + software_version + _NO_TAGS
    response = exchange(host, port, _encode_request(_API_VERSIONS, version=3, body=body))
    error_code = response[4:6]  # after the correlation id
    return error_code == b"\0\0"


def describe_cluster(host: str, port: int, endpoint_type: int = CONTROLLER_ENDPOINT) -> ClusterView:
    """List the controllers or the brokers with DescribeCluster v1."""
    include_authorized_operations = _FALSE
    body = include_authorized_operations + bytes([endpoint_type]) + _NO_TAGS
    response = _Reader(exchange(host, port, _encode_request(_DESCRIBE_CLUSTER, version=1, body=body)))
    response.read_bytes(4 + 1 + 4)  # correlation id, header tags, throttle time
    error = response.read_int(2)
    response.read_compact_string()  # error message
    if error:
        return ClusterView(error)
    response.read_bytes(1)  # endpoint type
    response.read_compact_string()  # cluster id
    active_id = response.read_int(4)
    nodes = {}
    for _ in range(response.read_uvarint() - 1):
        node_id = response.read_int(4)
        node_host = response.read_compact_string()
        node_port = response.read_int(4)
        response.read_compact_string()  # rack
        response.read_bytes(1)  # tags
        nodes[node_id] = (node_host or "", node_port)
    return ClusterView(error=0, active_id=active_id, nodes=nodes)


def leads_quorum(host: str, port: int) -> bool:
    """Return whether the node is the leader. Unlike DescribeCluster, DescribeQuorum works at any metadata.version."""
    partition = struct.pack(">i", 0) + _NO_TAGS
    topic = _encode_compact_string("__cluster_metadata") + _ONE_ELEMENT + partition + _NO_TAGS
    body = _ONE_ELEMENT + topic + _NO_TAGS
    response = _Reader(exchange(host, port, _encode_request(_DESCRIBE_QUORUM, version=0, body=body)))
    response.read_bytes(4 + 1)  # correlation id, header tags
    error = response.read_int(2)
    topic_count = response.read_uvarint() - 1
    if error or topic_count != 1:
        return False
    response.read_compact_string()  # topic name
    response.read_bytes(1 + 4)  # partition count, partition index
    partition_error = response.read_int(2)
    return partition_error == 0


def register_controller(
    host: str, port: int, controller_id: int, features: Mapping[str, tuple[int, int]], listener: tuple[str, str, int]
) -> int:
    """Register a new incarnation of a controller, and return the error code. `listener` is name, host and port."""
    name, listener_host, listener_port = listener
    zk_migration_ready = _FALSE
    body = struct.pack(">i", controller_id) + uuid.uuid4().bytes + zk_migration_ready
    body += _ONE_ELEMENT + _encode_compact_string(name) + _encode_compact_string(listener_host)
    body += struct.pack(">Hh", listener_port, _PLAINTEXT) + _NO_TAGS
    body += bytes([len(features) + 1])
    for feature, (lowest, highest) in features.items():
        body += _encode_compact_string(feature) + struct.pack(">hh", lowest, highest) + _NO_TAGS
    response = exchange(host, port, _encode_request(_CONTROLLER_REGISTRATION, version=0, body=body + _NO_TAGS))
    reader = _Reader(response)
    reader.read_bytes(4 + 1 + 4)  # correlation id, header tags, throttle time
    error_code: int = struct.unpack(">h", reader.read_bytes(2))[0]
    return error_code
