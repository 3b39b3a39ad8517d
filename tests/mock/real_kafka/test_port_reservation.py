"""Tests that a reserved port stays available for the server that it is meant for."""

import socket

import pytest

from mockcontroller import running
from mockcontroller.real_kafka.process import reserve_port


def bind_ephemeral_port():
    """Return the port that the system assigns to a server socket, which is closed again."""
    with socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.bind(("127.0.0.1", 0))
        _, port = server.getsockname()
    return port


def test_reserved_ports_are_not_assigned_to_other_sockets():
    """With the default port range of Linux, about 14 of the ports would collide without a reservation."""
    reserved_ports = {reserve_port() for _ in range(200)}
    assigned_ports = {bind_ephemeral_port() for _ in range(1000)}
    assert reserved_ports & assigned_ports == set()


def test_mock_can_listen_on_a_reserved_port():
    port = reserve_port()
    with running(listen=f"127.0.0.1:{port}") as mock:
        assert mock.port == port


def test_reserved_port_rejects_connections():
    port = reserve_port()
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", port))
