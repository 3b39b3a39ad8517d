"""The clusters of one process. A failure in one does not affect the others."""

from __future__ import annotations

import logging
import secrets
from collections.abc import Iterator, Mapping
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

import trio

from kafkaproto.common.event_loops import unwrap_exception_group
from mockcontroller.embedded.cluster import AsyncMockCluster

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan

_log = logging.getLogger("mockcontroller.control")


class _RunningCluster(NamedTuple):
    """A started cluster. Cancelling ``scope`` stops it, and ``ended`` is set once all of its tasks have finished."""

    cluster: AsyncMockCluster
    scope: trio.CancelScope
    ended: trio.Event


class Clusters(Mapping[int, AsyncMockCluster]):
    """The running clusters by sequential number, from 1.

    They run in ``nursery``. Each keeps its newest ``max_request_history`` requests, or all requests if that is 0.
    """

    def __init__(self, nursery: trio.Nursery, max_request_history: int = 0) -> None:
        self.instance_id = secrets.token_hex(8)
        """Identifies this mock, since the clusters of another one at the same address have the same numbers."""
        self._max_request_history = max_request_history
        self._nursery = nursery
        self._numbers = count(1)
        self._running: dict[int, _RunningCluster] = {}

    def __getitem__(self, number: int) -> AsyncMockCluster:
        return self._running[number].cluster

    def __iter__(self) -> Iterator[int]:
        return iter(self._running)

    def __len__(self) -> int:
        return len(self._running)

    async def start(self, plan: Plan) -> int:
        """Start a cluster, and return its number once clients can connect. Raises ``ListenError`` for a busy port."""
        number: int = await self._nursery.start(self._run, plan)
        return number

    async def fork(self, number: int, *, new_cluster_id: bool = False) -> int:
        """Start a new cluster with the state of cluster ``number``, and return the new cluster's number."""
        return await self.start(await self[number].backend.fork(new_cluster_id=new_cluster_id))

    async def end(self, number: int) -> None:
        """End a cluster. Its ports are free afterwards."""
        running = self._running[number]
        running.scope.cancel()
        await running.ended.wait()

    async def _run(self, plan: Plan, *, task_status: trio.TaskStatus[int]) -> None:
        """Run one cluster until it ends. ``task_status`` reports its number once clients can connect."""
        number = next(self._numbers)
        ended = trio.Event()
        try:
            with unwrap_exception_group():
                async with trio.open_nursery() as nursery:
                    cluster = AsyncMockCluster(plan)
                    cluster.limit_request_history(self._max_request_history)
                    cluster.received.with_completions = True
                    await cluster.start_in(nursery)
                    self._running[number] = _RunningCluster(cluster, nursery.cancel_scope, ended)
                    task_status.started(number)
        except Exception:
            if number not in self._running:
                # It failed to start, which the caller reports.
                raise
            _log.exception("cluster %d failed; the others keep running", number)
        finally:
            self._running.pop(number, None)
            ended.set()
