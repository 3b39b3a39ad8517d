"""Leaves out the addresses of nodes when the metadata of another cluster is copied for a rehearsal.

A client goes on using the addresses that it was told, even when the rehearsal is over. If one of them came from the
copied metadata, the client would change the real cluster. So no image of a rehearsal has such an address, and no log or
snapshot that is written from it.
"""

from __future__ import annotations

from typing import Protocol, runtime_checkable

LEFT_OUT_HOST = "copied-cluster.invalid"
"""Stands for the host of such a node, until it registers here. Names that end in ``.invalid`` are never resolved (RFC
6761).
"""
LEFT_OUT_PORT = 1


@runtime_checkable
class HoldsAddresses(Protocol):
    """A part of the image that says where nodes are."""

    def leave_addresses_out(self) -> None:
        """Forget where the nodes are."""
