"""TCP listeners on loopback that stand in for a port-forward, or for a process that never responds."""

import select
import socket
import socketserver
import threading
from contextlib import contextmanager, suppress

from kafkaproto.protocol.addresses import Address

RECEIVE_BYTES = 65536


class Forwarder(socketserver.ThreadingTCPServer):
    """Forwards to ``target``, which may be changed. Without one it accepts connections and stays silent."""

    daemon_threads = True

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), RequestHandlerClass=None)
        self.target = target
        self.address = str(Address(*self.server_address))
        self.connections = 0
        self.received = bytearray()

    def finish_request(self, client, _):
        self.connections += 1
        with suppress(OSError):
            if self.target is None:
                while data := client.recv(RECEIVE_BYTES):
                    self.received += data
                return
            with socket.create_connection(Address.parse(self.target)) as server:
                self._copy(client, server)

    def _copy(self, client, server):
        peers = {client: server, server: client}
        for peer in peers:
            peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            readable, _, _ = select.select(peers, [], [])
            for source in readable:
                data = source.recv(RECEIVE_BYTES)
                if not data:
                    return
                if source is client:
                    self.received += data
                peers[source].sendall(data)


@contextmanager
def forwarding(target=None):
    """Run a `Forwarder` in a thread, and yield it."""
    with Forwarder(target) as forwarder:
        thread = threading.Thread(target=forwarder.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield forwarder
        finally:
            forwarder.shutdown()
            thread.join()
