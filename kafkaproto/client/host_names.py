"""Looks up the canonical names of hosts, as Java does."""

from __future__ import annotations

from contextlib import suppress

import trio


async def find_canonical_names(host: str, deadline: float) -> list[str]:
    """Return each other name that a reverse lookup of the host's IP addresses finds (KIP-235)."""
    names = []
    with trio.move_on_at(deadline):
        for ip in await _resolve(host):
            with suppress(OSError):
                name, _service = await trio.socket.getnameinfo((ip, 0), flags=0)
                # As in Java, a name counts only if it resolves back to the address.
                if name != host and ip in await _resolve(name):
                    names.append(name)
    return names


async def _resolve(host: str) -> list[str]:
    """Return the IP addresses of a host, or an empty list if it can't be resolved."""
    try:
        results = await trio.socket.getaddrinfo(host, port=None, type=trio.socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return []
    return [str(socket_address[0]) for *_, socket_address in results]
