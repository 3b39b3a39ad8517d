"""A forwarder to a real controller that can drop requests, or inject a fault at one."""

from __future__ import annotations

import select
import socket
import struct
import threading

from tests.support.forwarding import RECEIVE_BYTES, Forwarder

FILTER_IP = "127.0.0.2"
"""No node has this address, so a filter can listen on its controller's port."""
_SIZE = struct.Struct(">i")
_API_KEY = struct.Struct(">h")


class RequestFilter(Forwarder):
    """Forwards each request for which ``admit(api_key)`` is true, and drops the others. It is a context manager."""

    def __init__(self, controller, admit):
        self._port = controller.port
        self._admit = admit
        super().__init__(controller.bootstrap)

    def server_bind(self):
        self.server_address = (FILTER_IP, self._port)
        super().server_bind()

    def __enter__(self):
        threading.Thread(target=self.serve_forever).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def _copy(self, client, server):
        while True:
            readable, _, _ = select.select([client, server], [], [])
            if server in readable:
                data = server.recv(RECEIVE_BYTES)
                if not data:
                    return
                client.sendall(data)
            if client in readable:
                prefix = _receive_exactly(client, _SIZE.size)
                request = _receive_exactly(client, *_SIZE.unpack(prefix))
                if self._admit(*_API_KEY.unpack_from(request)):
                    server.sendall(prefix + request)


def _receive_exactly(connection, size):
    data = connection.recv(size, socket.MSG_WAITALL)
    if len(data) < size:
        raise ConnectionError("the client has closed the connection")
    return data
