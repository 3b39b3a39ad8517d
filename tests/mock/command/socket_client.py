"""Sends single requests to a mock over a socket."""

from __future__ import annotations

import socket

from kafkaproto import SchemaSet
from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.frames import LENGTH_BYTES
from tests.support.mocks.controller_process import TIMEOUT_S

SCHEMA_SET = SchemaSet.bundled()


def send_request(
    port: int, request: Message, version: int, *, client_id: str | None = "test", host: str = "127.0.0.1"
) -> Message:
    """Send one request on a new connection, and return the response."""
    api_key = type(request).schema().api_key
    assert api_key is not None
    with socket.create_connection((host, port), timeout=TIMEOUT_S) as client:
        client.sendall(SCHEMA_SET.encode_request(request, version, correlation_id=1, client_id=client_id))
        with client.makefile("rb") as stream:
            length = stream.read(LENGTH_BYTES)
            frame = length + stream.read(int.from_bytes(length, "big"))
    return SCHEMA_SET.decode_response(frame, api_key, version).body


def describe_cluster(port: int) -> DescribeClusterResponse:
    body = send_request(port, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2)
    assert isinstance(body, DescribeClusterResponse)
    return body
