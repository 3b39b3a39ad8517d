"""The fault ``stale-read``: a ``lag`` that begins with each write, and ends some time after its response."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

import trio

from mockcontroller.exchange.requests import Reply, RequestContext

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from mockcontroller.faults.actions import Quorum, Responder
    from mockcontroller.faults.fault import Fault


@dataclass
class _HiddenWrite:
    """The log is hidden from ``offset`` on, until ``deadline``."""

    offset: int
    deadline: float = math.inf


class DelayedReplica:
    """The metadata of a broker that applies each write ``seconds`` after its response, in the order of the log.

    It has one image, which replays the log. A copy for each write would take too much memory in a large cluster.
    """

    def __init__(self, quorum: Quorum, seconds: float) -> None:
        self._quorum = quorum
        self._seconds = seconds
        self._writes: list[_HiddenWrite] = []
        self._image: Image | None = None

    @contextmanager
    def hide_write(self, on_hidden: Callable[[], None]) -> Iterator[None]:
        """Hide what is committed inside the block, and then call ``on_hidden``. If nothing is, there is no lag."""
        committed = self._quorum.state.committed
        if self.find_image() is None:
            self._image = committed.clone()
        write = _HiddenWrite(committed.end_offset)
        self._writes.append(write)
        try:
            yield
        finally:
            has_changed = self._quorum.state.committed.end_offset > write.offset
            write.deadline = trio.current_time() + self._seconds if has_changed else -math.inf
            if has_changed:
                on_hidden()

    def find_image(self) -> Image | None:
        """Return the metadata before the oldest hidden write, or ``None`` if the broker has caught up."""
        now = trio.current_time()
        while self._writes and self._writes[0].deadline <= now:
            del self._writes[0]
        log = self._quorum.state.raft.log
        # A snapshot from a remote leader replaces the log. A real broker would load it too.
        if not self._writes or self._image is None or self._image.end_offset < log.start_offset:
            self._image = None
        elif self._image.end_offset < self._writes[0].offset:
            for batch in log.between(self._image.end_offset, self._writes[0].offset):
                self._image.replay(batch)
        return self._image


class HidingResponder:
    """Passes a write on, and hides it. So the lag begins only once any other fault lets the write pass."""

    def __init__(self, responder: Responder, fault: Fault, on_hidden: Callable[[], None]) -> None:
        self.node_id = responder.node_id
        self.schema_set = responder.schema_set
        self._responder = responder
        self._fault = fault
        self._on_hidden = on_hidden

    async def answer(self, context: RequestContext) -> Reply:
        """Return the response to the write."""
        fault = self._fault
        # Since this write arrived, the fault may have been released, or used up by other writes.
        if fault.replica is None or fault.is_exhausted:
            return await self._pass_on(context)
        fault.pending_count += 1
        try:
            with fault.replica.hide_write(self._on_hidden):
                return await self._pass_on(context)
        finally:
            fault.pending_count -= 1

    async def _pass_on(self, context: RequestContext) -> Reply:
        response = self._responder.answer(context)
        return response if isinstance(response, Reply) else await response
