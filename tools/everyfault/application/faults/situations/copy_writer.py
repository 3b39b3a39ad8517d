"""Writes copies of the input for a situation, and waits until the service has stored them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import trio

from everyfault.application.kafka.direct_client import POLL_S
from everyfault.application.run.staging import Progress

if TYPE_CHECKING:
    from everyfault.application.model.copies import Copy
    from everyfault.application.run.receipts import Receipts
    from everyfault.application.run.run_context import RunContext


class CopyWriter:
    """The copies that one run has written, and the service's lag behind them. Raises as `DirectClient` does."""

    def __init__(self, run: RunContext, receipts: Receipts) -> None:
        self.run = run
        self._receipts = receipts
        self._excused_ids = receipts.list_missing()

    @property
    def excused_count(self) -> int:
        """The number of ids that were missing when the service was last done, for example in an incomplete batch."""
        return max(map(len, self._excused_ids.values()), default=0)

    @property
    def holds_output(self) -> bool:
        """Whether the service seems to flush its output only when it stops."""
        return self._receipts.holds_output

    @property
    def lag(self) -> int:
        """The number of ids that the service has yet to store, without the excused ones."""
        missing = self._receipts.list_missing()
        return max((len(ids - self._excused_ids[source]) for source, ids in missing.items()), default=0)

    async def write(self, copies: Sequence[Copy]) -> None:
        """Append copies to the input."""
        await self.run.write_copies(copies)

    def has_output(self, copy: Copy) -> bool:
        """Return whether a copy must reach an output, unlike one that the service filters out."""
        return any(self._receipts.iter_ids(copy))

    async def wait_until_stored(self) -> bool:
        """Wait until the service has stored the copies so far, or is done without them. Commits are not awaited.

        Returns whether the service has committed further copies without storing them.
        """
        progress: Progress | None = None

        async def wait_until_done() -> None:
            nonlocal progress
            progress = await self.run.state.staging.wait_for(Progress.DONE)
            nursery.cancel_scope.cancel()

        async with trio.open_nursery() as nursery:
            nursery.start_soon(wait_until_done)
            while self.lag:  # noqa: ASYNC110 - no single event tells that
                await trio.sleep(POLL_S)
            nursery.cancel_scope.cancel()
        has_passed_copies = progress is Progress.COMMITTED and self.lag > 0 and not self.holds_output
        self._excused_ids = self._receipts.list_missing()
        return has_passed_copies
