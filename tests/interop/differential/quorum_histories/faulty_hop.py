"""A forwarder in front of a real controller, which can spoil a request that a broker has forwarded."""

from __future__ import annotations

import select
import socket
import socketserver
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import kafkaproto
from kafkaproto.messages import EnvelopeResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import peek
from tests.interop.differential.quorum_histories.cluster import HOST
from tests.interop.differential.quorum_histories.connection import receive_frame
from tests.interop.differential.quorum_histories.steps import Fault


class FaultyHop(socketserver.ThreadingTCPServer):
    """Forwards frames to a port. If ``fault`` is set, it hits the next Envelope, and is cleared."""

    daemon_threads = True

    def __init__(self, target_port: int) -> None:
        super().__init__((HOST, 0), RequestHandlerClass=None)
        self.port = self.server_address[1]
        self.fault: Fault | None = None
        self._target_port = target_port

    def finish_request(self, client: socket.socket, _address: object) -> None:
        with suppress(OSError, EOFError), socket.create_connection((HOST, self._target_port)) as server:
            while True:
                readable, _, _ = select.select([client, server], [], [])
                if server in readable:
                    client.sendall(receive_frame(server))
                    continue
                frame = receive_frame(client)
                fault = self._take_fault(frame)
                if fault == Fault.NOT_CONTROLLER:
                    client.sendall(_reject(frame))
                    continue
                server.sendall(frame)
                if fault == Fault.LOST_RESPONSE:
                    receive_frame(server)
                    return

    def _take_fault(self, frame: bytes) -> Fault | None:
        api_key, _ = peek(frame)
        if api_key != ApiKey.ENVELOPE:
            return None
        fault, self.fault = self.fault, None
        return fault


def _reject(frame: bytes) -> bytes:
    """Encode the response of a controller that is not active, which has the error in the envelope."""
    request = kafkaproto.decode_request(frame)
    response = EnvelopeResponse(error_code=ErrorCode.NOT_CONTROLLER)
    return kafkaproto.encode_response(response, request.api_version, correlation_id=request.correlation_id)


@contextmanager
def running_hop(target_port: int) -> Iterator[FaultyHop]:
    with FaultyHop(target_port) as hop:
        thread = threading.Thread(target=hop.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield hop
        finally:
            hop.shutdown()
            thread.join()
