"""A blocking client with the few calls that tests of a data directory make."""

from __future__ import annotations

import socket
import uuid
from types import TracebackType
from typing import Self

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.messages.decommission import DecommissionControllerRequest
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.sets import SchemaSet

TIMEOUT_S = 30.0
_FEATURE_RANGES = {
    "metadata.version": (7, 33),
    "kraft.version": (0, 1),
    "group.version": (0, 1),
    "share.version": (0, 1),
}
"""The ranges that `Client.register` announces: a subset of the features of Kafka 4.4."""


class Client:
    """A context manager for one connection. Its calls raise ``OSError`` once the connection is closed."""

    def __init__(self, port: int) -> None:
        self._codec = SchemaSet.bundled("decommission")
        self._socket = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._socket.close()

    def send(self, request: Message, version: int) -> Message:
        """Send a request, and return the body of its response."""
        api_key = request.schema().api_key
        assert api_key is not None
        return self._codec.decode_response(self.frame(request, version), api_key, version).body

    def frame(self, request: Message, version: int) -> bytes:
        """Send a request, and return the raw frame of its response."""
        self._socket.sendall(self._codec.encode_request(request, version, correlation_id=1, client_id="test"))
        length_prefix = self._receive(LENGTH_BYTES)
        return length_prefix + self._receive(int.from_bytes(length_prefix, "big"))

    def _receive(self, count: int) -> bytes:
        data = bytearray()
        while len(data) < count:
            part = self._socket.recv(count - len(data))
            if not part:
                raise ConnectionError("the server has closed")
            data += part
        return bytes(data)

    def register(self, node_id: int, port: int) -> int:
        """Register a controller with this port, and return the error code."""
        listener = Listener(name="CONTROLLER", host="there.example", port=port)
        features = [
            Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in _FEATURE_RANGES.items()
        ]
        request = ControllerRegistrationRequest(
            controller_id=node_id, incarnation_id=uuid.uuid4(), listeners=[listener], features=features
        )
        response = self.send(request, version=0)
        assert isinstance(response, ControllerRegistrationResponse)
        return response.error_code

    def unregister_controller(self, node_id: int) -> int:
        """Unregister or decommission a controller with API key 94, and return the error code."""
        response = self.send(DecommissionControllerRequest(controller_id=node_id), version=0)
        return int(response.error_code)  # type: ignore[attr-defined]

    def list_controller_ports(self) -> dict[int, int]:
        """Return the port of each registered controller, by id."""
        response = self.send(DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=1)
        assert isinstance(response, DescribeClusterResponse)
        return {node.broker_id: node.port for node in response.brokers}
