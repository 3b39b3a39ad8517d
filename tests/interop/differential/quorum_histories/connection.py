"""A client's connection, whose response can be collected later, as that of a paused node must be."""

from __future__ import annotations

import select
import socket

import kafkaproto
from kafkaproto.messages.base import Message
from kafkaproto.protocol.frames import LENGTH_BYTES
from tests.support.differential.responses import CLOSED, Response
from tests.support.real_kafka.kafka_frames import receive_exactly

HOST = "127.0.0.1"
_SOCKET_TIMEOUT_S = 30.0


def _receive_frame(connection: socket.socket) -> bytes:
    """Read a frame with its size prefix. Raises EOFError if the connection closes first."""
    prefix = receive_exactly(connection, LENGTH_BYTES)
    return prefix + receive_exactly(connection, int.from_bytes(prefix))


class Connection:
    """A connection with one request at a time. The constructor raises ConnectionError if nothing listens."""

    def __init__(self, port: int) -> None:
        self._socket = socket.create_connection((HOST, port), timeout=_SOCKET_TIMEOUT_S)

    def send(self, request: Message, version: int) -> None:
        self._api_key = request.schema().api_key
        self._version = version
        self._socket.sendall(kafkaproto.encode_request(request, version, correlation_id=1, client_id="test"))

    def receive(self, timeout_s: float) -> Response | None:
        """Return the response, `CLOSED`, or ``None`` if the node stays silent for that long."""
        readable, _, _ = select.select([self._socket], [], [], timeout_s)
        if not readable:
            return None
        try:
            frame = _receive_frame(self._socket)
        except (EOFError, ConnectionError):
            return CLOSED
        return kafkaproto.to_json(kafkaproto.decode_response(frame, self._api_key, self._version).body, self._version)

    def close(self) -> None:
        self._socket.close()
