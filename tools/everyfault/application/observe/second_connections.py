"""Distinguishes the second instance's connections from the first's by local port, since client ids may be the same."""

from __future__ import annotations

from collections.abc import Callable, Collection


class SecondConnections:
    """The connections of one process of the second instance. ``list_ports`` returns that process's local ports."""

    def __init__(self, list_ports: Callable[[], Collection[int]]) -> None:
        self.is_running = True
        self.apis: set[str] = set()
        self.polled_topics: set[str] = set()
        self.delivery_count = 0
        """How often the process has received records from a partition."""
        self._list_ports = list_ports
        self._ownership: dict[str, bool] = {}

    def owns(self, peer: str) -> bool:
        """Whether the connection from the address ``peer`` belongs to this process of the second instance.

        The first invocation for a connection must happen while the connection is open. The result is then cached.
        """
        if self.is_running and peer not in self._ownership:
            _, _, port = peer.rpartition(":")
            self._ownership[peer] = port in map(str, self._list_ports())
        return self._ownership.get(peer, False)
