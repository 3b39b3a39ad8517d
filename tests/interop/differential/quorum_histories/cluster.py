"""What the driver needs of a cluster, whether that is real or a mock."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Protocol

from tests.interop.differential.quorum_histories.steps import Fault

HOST = "127.0.0.1"
FORWARDING_TIMEOUT = 2.5
"""How many fetch timeouts the broker waits for a paused controller. Kafka's default of 30 s would slow each history."""


class Cluster(Protocol):
    """Three controllers, which begin as the voters of a dynamic quorum, and a broker."""

    fetch_timeout_s: float
    """The quorum's fetch timeout, which is the unit of the driver's waits."""
    ports: Mapping[int, int]
    """The port at which each node accepts clients."""
    advertised_ports: Mapping[int, int]
    """The port at which the other nodes reach each controller."""

    def kill(self, node_id: int) -> object: ...

    def stop(self, node_id: int) -> None: ...

    def pause(self, node_id: int) -> None: ...

    def resume(self, node_id: int) -> None: ...

    def start(self, node_id: int) -> None:
        """Start a node that is down, and return once it listens."""

    def inject(self, fault: Fault, node_id: int) -> None:
        """Let the fault hit the next request of its API that this node receives."""
