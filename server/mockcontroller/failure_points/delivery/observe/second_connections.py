"""Tells the connections of a second instance from those of the first. Both may have the same client id."""

from __future__ import annotations

from collections.abc import Callable, Collection


class SecondConnections:
    """The connections of one process of the second instance. ``list_ports`` returns its current local ports."""

    def __init__(self, list_ports: Callable[[], Collection[int]]) -> None:
        self.is_running = True
        self.apis: set[str] = set()
        self.polled_topics: set[str] = set()
        self.delivery_count = 0
        """How often it has got records."""
        self._list_ports = list_ports
        self._ownership: dict[str, bool] = {}

    def owns(self, peer: str) -> bool:
        """Whether a connection is its own. The first call must come while that is open."""
        if self.is_running and peer not in self._ownership:
            _, _, port = peer.rpartition(":")
            self._ownership[peer] = port in map(str, self._list_ports())
        return self._ownership.get(peer, False)
