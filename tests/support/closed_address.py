"""Provides an address that rejects connections."""

import socket
from contextlib import contextmanager


@contextmanager
def reserve_address():
    """Yield a loopback address where nothing listens, for a stale registration that a command may probe."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"
