"""Sends requests to an embedded mock controller over plain sockets."""

from __future__ import annotations

import socket

from kafkaproto import SchemaSet
from kafkaproto.messages import (
    FetchResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller import AsyncMockController, MockController
from tests.mock.controller.fetching import build_fetch_request

SCHEMA_SET = SchemaSet.bundled()
TIMEOUT_S = 30.0


class PendingRequest:
    """Sends one request on a new connection. `receive` waits for its response."""

    def __init__(self, mock: MockController | AsyncMockController, request: Message, version: int) -> None:
        self._request = request
        self._version = version
        self._socket = socket.create_connection((mock.host, mock.port), timeout=TIMEOUT_S)
        self._socket.sendall(SCHEMA_SET.encode_request(request, version, correlation_id=1, client_id="test"))

    def receive(self) -> Message:
        with self._socket, self._socket.makefile("rb") as stream:
            length = stream.read(LENGTH_BYTES)
            frame = length + stream.read(int.from_bytes(length, "big"))
        key = type(self._request).schema().api_key
        assert key is not None
        return SCHEMA_SET.decode_response(frame, key, self._version).body

    def is_closed_without_response(self) -> bool:
        """Wait for the end of the connection or the first byte of a response, then close the socket."""
        with self._socket:
            return self._socket.recv(1) == b""


def send_request(mock: MockController | AsyncMockController, request: Message, version: int) -> Message:
    """Send a request with the client id ``test``, and return its response."""
    return PendingRequest(mock, request, version).receive()


def unregister(mock: MockController | AsyncMockController, controller_id: int) -> int:
    """Unregister a controller, and return the error code."""
    return receive_error_code(PendingRequest(mock, UnregisterControllerRequest(controller_id=controller_id), version=0))


def receive_error_code(call: PendingRequest) -> int:
    body = call.receive()
    assert isinstance(body, UnregisterControllerResponse)
    return body.error_code


def fetch_epoch(mock: MockController) -> int:
    """Return the leader epoch that a node learns from its first fetch."""
    response = send_request(mock, build_fetch_request(epoch=0), version=18)
    assert isinstance(response, FetchResponse)
    return response.responses[0].partitions[0].current_leader.leader_epoch
