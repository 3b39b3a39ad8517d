"""Keeps copies of the input arriving during the steps of a churn, at a pace that follows the service's speed."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from itertools import accumulate
from typing import TYPE_CHECKING

import trio

from kafkaproto.common.event_loops import unwrap_exception_group

if TYPE_CHECKING:
    from everyfault.application.faults.situations.copy_writer import CopyWriter
    from everyfault.application.model.copies import Copy
    from everyfault.application.model.entries import Partition

LAG = 60
"""The number of copies that a service is kept behind. A higher lag has revealed no further defects."""
PORTION_SIZE = 4
_FLOW_INTERVAL_S = 0.2
_FAULT_SHARE = 2 / 3
"""The share of a step's copies that may arrive during its faults. The others are kept for `CopyStream.catch_up`."""


class CopyStream:
    """Writes the copies of a churn in their order. The methods raise the errors of `DirectClient`.

    Copies that belong together, such as an order and its payment, are in the same one of the ``blocks``. Each of the
    ``step_count`` steps may use an equal share of the copies that are left, and must end with `catch_up`.
    """

    def __init__(self, writer: CopyWriter, blocks: Sequence[Sequence[Copy]], step_count: int) -> None:
        self.writer = writer
        self.has_lost_copies = False
        """Whether the service ended the previous step with committed copies that are missing from an output."""
        self._copies = [copy for block in blocks for copy in block]
        self._block_ends = list(accumulate(map(len, blocks)))
        self._position = 0
        self._step_start = 0
        self._steps_left = step_count

    @property
    def _step_size(self) -> int:
        return (len(self._copies) - self._step_start) // self._steps_left

    async def write(self, count: int) -> None:
        """Write the next ``count`` copies, or as many of them as the faults of this step may use."""
        await self._write_until(min(self._position + count, self._step_start + int(self._step_size * _FAULT_SHARE)))

    async def keep_lag(self) -> None:
        """Write as many copies as bring the service's lag to `LAG`, and at least a small portion."""
        await self.write(max(LAG - self.writer.lag, PORTION_SIZE))

    @asynccontextmanager
    async def flow(self) -> AsyncIterator[None]:
        """During the block, write small portions at short intervals, unless the service lags by `LAG` already."""
        has_ended = trio.Event()

        async def write_portions() -> None:
            while not has_ended.is_set():
                if self.writer.lag < LAG:
                    await self.write(PORTION_SIZE)
                with trio.move_on_after(_FLOW_INTERVAL_S):
                    await has_ended.wait()

        with unwrap_exception_group():
            async with trio.open_nursery() as nursery:
                nursery.start_soon(write_portions)
                yield
                has_ended.set()

    async def catch_up(self) -> None:
        """End a step: write on until each partition has got a copy with an output, and wait until all are stored.

        The service may have fetched all earlier copies before the fault. Only the last ones show that it still reads.
        """
        step_end = self._step_start + self._step_size
        ends: dict[Partition, int] = {}
        for end, copy in enumerate(self._copies[self._position : step_end], start=self._position + 1):
            if self.writer.has_output(copy):
                ends.setdefault((copy.record.topic, copy.record.entry.partition), end)
        earliest = max(ends.values(), default=step_end)
        # The output of a divided block may wait for the rest of that block, but a block can be longer than a step. The
        # last step may use all copies, so it always ends with a whole block.
        await self._write_until(next((end for end in self._block_ends if earliest <= end <= step_end), earliest))
        has_passed_copies = await self.writer.wait_until_stored()
        self.has_lost_copies = has_passed_copies and self._position in self._block_ends
        self._step_start = self._position
        self._steps_left -= 1

    async def _write_until(self, end: int) -> None:
        start, self._position = self._position, end
        await self.writer.write(self._copies[start:end])
