"""The base class of the faults that hold a dependency call, and then cut the application off from the dependency."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

import trio

from everyfault.application.faults.calls.call_fault import CallFault
from everyfault.application.faults.calls.stored_output import StoredOutput
from everyfault.application.run.dependencies.endpoint import CallTrigger, Endpoint

if TYPE_CHECKING:
    from everyfault.application.model.calls import Call
    from everyfault.application.run.application_process import ApplicationProcess
    from everyfault.application.run.run_context import RunContext


class _HeldCalls(CallTrigger):
    """Holds the ``nth`` dependency call, and with ``holds_all`` every later one, until their connections are reset."""

    def __init__(self, endpoint: Endpoint, nth: int, *, holds_all: bool) -> None:
        super().__init__(endpoint, nth)
        self.triggered = trio.Event()
        self._holds_all = holds_all

    async def pass_request(self, call: Call) -> None:
        if self._holds_all or call is self.call:
            self.hits = 1
            self.triggered.set()
            await trio.sleep_forever()


class Interruption(CallFault):
    """A fault that holds a dependency call, and then interrupts the application as the subclass's `_interrupt` defines.

    After the interruption, the held calls are discarded, and the dependency accepts connections again.
    """

    holds_all_calls: ClassVar[bool] = True
    """Whether the fault holds the dependency calls on all connections, and not only a single call.

    If only one call is held, a connection pool can continue on another connection.
    """

    def arm(self, run: RunContext, nursery: trio.Nursery) -> CallTrigger:
        held = _HeldCalls(run.endpoints[self.point.api], self.point.nth, holds_all=self.holds_all_calls)
        nursery.start_soon(self._interrupt_when_held, run, held)
        return held

    async def _interrupt(self, run: RunContext, process: ApplicationProcess, seconds: float) -> None:
        raise NotImplementedError

    async def _interrupt_when_held(self, run: RunContext, held: _HeldCalls) -> None:
        await held.triggered.wait()
        assert held.call is not None
        process = run.state.find_sender(held.call)
        # A restart of the application waits for this lock. Otherwise an application that exits on the error would use
        # up its restarts during the interruption.
        async with run.state.change_cluster():
            await self._interrupt(run, process, self.words["delay"] + held.endpoint.profile.longest_pause_s)
            held.endpoint.port.refuse()
            stored = await StoredOutput.read(run, process)
            if stored.lines is not None and stored.lacks_lines:
                run.state.record_reached_lines()
            held.remove()
            held.endpoint.open()

    async def _require_work(self, run: RunContext, process: ApplicationProcess) -> StoredOutput:
        """Return the output so far. If the output is already complete, record that the case does not count.

        The held dependency call then cannot have been work on a record. Calls are classified by their size, so a poll
        whose size varies can be mistaken for work.
        """
        stored = await StoredOutput.read(run, process)
        if stored.is_complete:
            run.state.add_obstacle("the output was already complete at that call")
        return stored
