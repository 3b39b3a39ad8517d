"""The operator's COMMAND for simulated hosts."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable

import trio

from kafkaupgrade import NodeRestart
from tests.upgrade.property.hosts import Hosts
from tests.upgrade.property.simulation import SESSION_S

_INSTALLATIONS_S = (0, 0, 2, 2, SESSION_S)
_DEFERRAL_S = 5
"""Long enough for the old process to pass all gates that do not ask for a new one."""


class RestartCommand:
    """Stops, installs and launches a node. By default it returns before the new process has started."""

    def __init__(self, hosts: Hosts, rng: random.Random, nursery: trio.Nursery) -> None:
        self.waits = False
        """Whether it keeps the promise of ``--command-waits``."""
        self.deferred_ids: set[int] = set()
        """The nodes for which it returns even before the stop."""
        self.launch_counts: Counter[int] = Counter()
        self.on_phase: Callable[[str], None] = lambda phase: None
        self._hosts = hosts
        self._rng = rng
        self._nursery = nursery

    async def run(self, node: NodeRestart) -> None:
        if node.node_id in self._hosts.skipped_ids:
            return
        if node.node_id in self.deferred_ids and not self.waits:
            self._nursery.start_soon(self._restart_later, node)
            return
        await self._restart(node)
        if self.waits:
            await self._hosts.wait_for_launch(node.node_id)

    async def _restart_later(self, node: NodeRestart) -> None:
        await trio.sleep(_DEFERRAL_S)
        await self._restart(node)

    async def _restart(self, node: NodeRestart) -> None:
        self.on_phase("COMMAND, before the stop")
        await self._hosts.stop(node.node_id)
        self.on_phase("COMMAND, after the stop")
        await trio.sleep(self._rng.choice(_INSTALLATIONS_S))
        self._hosts.launch(node.as_json())
        self.launch_counts[node.node_id] += 1
        self.on_phase("COMMAND, after the launch")
