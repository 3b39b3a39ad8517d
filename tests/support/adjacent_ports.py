"""Reserves two consecutive ports, for tests of the mock's search for free ones."""

import socket

import pytest

from mockcontroller.real_kafka.process import reserve_port


def reserve_adjacent_addresses():
    """Return two loopback addresses with consecutive ports, both reserved as by `reserve_port`."""
    for _ in range(100):
        port = reserve_port()
        try:
            server = socket.create_server(("127.0.0.1", port + 1))
        except OSError:
            continue
        with server, socket.create_connection(server.getsockname()):
            server.accept()[0].close()
        return f"127.0.0.1:{port}", f"127.0.0.1:{port + 1}"
    pytest.fail("found no two consecutive free ports")
