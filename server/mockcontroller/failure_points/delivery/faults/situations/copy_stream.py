"""Keeps copies of the input arriving during one step of a churn, at a pace that follows the service's speed."""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

import trio

from kafkaproto.event_loops import unwrap_exception_group

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.faults.situations.copy_writer import CopyWriter
    from mockcontroller.failure_points.delivery.model.copies import Copy
    from mockcontroller.failure_points.delivery.model.ledger import Partition

LAG = 60
"""The number of copies that a service is kept behind. A higher lag has revealed no further defects."""
PORTION_SIZE = 4
_FLOW_INTERVAL_S = 0.2


class CopyStream:
    """The copies of one step. The methods raise the errors of `DirectClient`.

    Each of the ``groups`` has copies that belong together, such as an order and its payment, and is written whole. One
    group for each partition is kept back for `catch_up`.
    """

    def __init__(self, writer: CopyWriter, groups: Sequence[Sequence[Copy]]) -> None:
        self._writer = writer
        self._groups: deque[Sequence[Copy]] = deque()
        self._last_copies: list[Copy] = []
        covered: set[Partition] = set()
        for group in groups:
            partitions = {(copy.record.topic, copy.record.entry.partition) for copy in group}
            if partitions <= covered:
                self._groups.append(group)
            else:
                self._last_copies += group
                covered |= partitions

    async def keep_lag(self) -> None:
        """Write as many copies as bring the service's lag to `LAG`, and at least a small portion."""
        await self.write(max(LAG - self._writer.lag, PORTION_SIZE))

    @asynccontextmanager
    async def flow(self) -> AsyncIterator[None]:
        """During the block, write small portions at short intervals, unless the service lags by `LAG` already."""
        has_ended = trio.Event()

        async def write_portions() -> None:
            while not has_ended.is_set():
                if self._writer.lag < LAG:
                    await self.write(PORTION_SIZE)
                with trio.move_on_after(_FLOW_INTERVAL_S):
                    await has_ended.wait()

        with unwrap_exception_group():
            async with trio.open_nursery() as nursery:
                nursery.start_soon(write_portions)
                yield
                has_ended.set()

    async def catch_up(self) -> None:
        """Write a last copy to each partition, and wait until the service has stored all copies.

        The service may have fetched all earlier copies before the fault. Only the last ones show that it still reads.
        """
        await self._writer.write(self._last_copies)
        await self._writer.wait_until_stored()

    async def write(self, count: int) -> None:
        """Write the next groups with at least ``count`` copies, or all that are left."""
        copies: list[Copy] = []
        while self._groups and len(copies) < count:
            copies += self._groups.popleft()
        await self._writer.write(copies)
