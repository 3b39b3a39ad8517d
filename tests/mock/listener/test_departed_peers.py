"""Tests the detection of a peer's close, with this system's method and with the portable one."""

import socket
import sys
from types import SimpleNamespace

import pytest

from mockcontroller.listener import departed_peers


@pytest.mark.parametrize("platform", [sys.platform, "another system"])
def test_close_is_detected_without_consuming_data(platform, monkeypatch):
    monkeypatch.setattr(departed_peers, "sys", SimpleNamespace(platform=platform))
    served, peer = socket.socketpair()
    with served, peer:
        assert not departed_peers.has_peer_closed(served.fileno())
        peer.sendall(b"x")
        assert not departed_peers.has_peer_closed(served.fileno())
        assert served.recv(1) == b"x"
        peer.close()
        assert departed_peers.has_peer_closed(served.fileno())
