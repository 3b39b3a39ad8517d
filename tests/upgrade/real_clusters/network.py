"""Gives each node its own host name and loopback address, as if it ran on its own machine."""

from __future__ import annotations

import socket
from contextlib import ExitStack


def format_host_name(node_id):
    return f"node-{node_id}.test"


def format_ip(node_id):
    """Return the node's loopback address. The offset keeps it apart from 127.0.0.1, where the ports are reserved."""
    return f"127.0.0.{10 + node_id}"


class Network(ExitStack):
    """The host names and reserved ports of a cluster.

    Java resolves the names through a hosts file. The Python tools get ``connect_to`` instead.
    """

    def __init__(self):
        super().__init__()
        self.connect_to = {}
        self._node_ids = set()
        self._redirects = {}

    def reserve_port(self):
        """Hold a port on 127.0.0.1, where it rejects connections. Nodes bind it on their own addresses."""
        holder = self.enter_context(socket.socket())
        holder.bind(("127.0.0.1", 0))
        return holder.getsockname()[1]

    def add_endpoint(self, node_id):
        """Reserve a port for a node's controller listener, and return it."""
        port = self.reserve_port()
        self._node_ids.add(node_id)
        self.connect_to[f"{format_host_name(node_id)}:{port}"] = f"{format_ip(node_id)}:{port}"
        return port

    def redirect(self, *, client_id, server_id, ip):
        """Make one node resolve another's host name to ``ip``, from its next start on."""
        self._redirects.setdefault(client_id, {})[server_id] = ip

    def format_hosts_file(self, own_id):
        """Return a node's hosts file. It maps ``localhost`` to that node, so the name never leads to a peer."""
        ips = {node_id: format_ip(node_id) for node_id in sorted(self._node_ids)} | self._redirects.get(own_id, {})
        lines = [f"{ip} {format_host_name(node_id)}\n" for node_id, ip in ips.items()]
        lines.append(f"{format_ip(own_id)} localhost {socket.gethostname()}\n")
        return "".join(lines)
