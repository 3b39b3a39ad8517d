"""Redacts the addresses of nodes when the metadata of another cluster is copied for a rehearsal.

A client keeps advertised addresses even after the rehearsal, and with a copied address it would change the real
cluster. So no image, log or snapshot of a rehearsal contains such an address.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Protocol, runtime_checkable

LEFT_OUT_HOST = "copied-cluster.invalid"
"""The host of a copied node until it registers. Names under ``.invalid`` never resolve (RFC 6761)."""
LEFT_OUT_PORT = 1

_ADVERTISED_LISTENERS = "advertised.listeners"
_LISTENER_ADDRESS = re.compile(r"(?<=://)[^,]*")

MoveAddress = Callable[[str, int], tuple[str, int]]
"""Returns the host and port that take the place of these."""


def leave_address_out(_host: str, _port: int) -> tuple[str, int]:
    """Return the placeholder for any address."""
    return LEFT_OUT_HOST, LEFT_OUT_PORT


def redact_config(name: str, value: str) -> str:
    """Return the value of a broker config without the addresses that it advertises."""
    return _LISTENER_ADDRESS.sub(f"{LEFT_OUT_HOST}:{LEFT_OUT_PORT}", value) if name == _ADVERTISED_LISTENERS else value


@runtime_checkable
class HoldsAddresses(Protocol):
    """An image section that holds node addresses."""

    def leave_addresses_out(self) -> None:
        """Replace every node's host and port with `LEFT_OUT_HOST` and `LEFT_OUT_PORT`."""
