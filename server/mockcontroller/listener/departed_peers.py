"""Detects that a client has gone while its session does not read, for instance because a fault holds its request."""

from __future__ import annotations

import select
import socket
import sys


def has_peer_closed(descriptor: int) -> bool:
    """Return whether the peer of an open socket has closed or reset the connection. This consumes no data.

    Only Linux reports a close that is behind unread data.
    """
    if sys.platform == "linux":
        poller = select.poll()
        poller.register(descriptor, select.POLLRDHUP)
        has_closed = bool(poller.poll(0))
    else:
        has_closed = _is_at_end(descriptor)
    return has_closed


def _is_at_end(descriptor: int) -> bool:
    # A trio socket has no synchronous receive, so its descriptor is borrowed.
    borrowed = socket.socket(fileno=descriptor)
    try:
        borrowed.setblocking(False)
        return not borrowed.recv(1, socket.MSG_PEEK)
    except BlockingIOError:
        return False
    except OSError:
        return True
    finally:
        borrowed.detach()
