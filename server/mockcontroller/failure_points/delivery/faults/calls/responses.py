"""The faults at the response to one call."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import TYPE_CHECKING

import trio

from mockcontroller.failure_points.cases.points import HTTP_API
from mockcontroller.failure_points.delivery.faults.calls.call_fault import CallFault
from mockcontroller.failure_points.delivery.faults.calls.stored_output import StoredOutput
from mockcontroller.failure_points.delivery.run.dependencies.endpoint import CallTrigger
from mockcontroller.failure_points.delivery.run.dependencies.http_api import UnavailableError

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.calls import Call
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.run.run_context import RunContext

_SEARCH_S = 20.0
"""For how long in total the responses may wait for the output command."""


class LostCallResponse(CallFault):
    """A call arrives, and the connections are reset in place of its response. That finds duplicates."""

    name = "lost-response"

    @classmethod
    def select_calls(cls, record: range) -> Iterable[int]:
        return record[-1:]

    def arm(self, run: RunContext, nursery: trio.Nursery) -> CallTrigger:
        can_see_writes = run.outputs.has_command and self.point.api != HTTP_API
        return _LostWriteResponse(run, self) if can_see_writes else _LostResponse(run, self)


class Unavailable(CallFault):
    """One request gets the status 503, and is not stored. That finds a status that is not checked."""

    name = "http-503"
    default_apis = only_apis = (HTTP_API,)

    def arm(self, run: RunContext, nursery: trio.Nursery) -> CallTrigger:
        return _Rejection(run, self)

    def explain_loss(self, ledger: Ledger) -> str | None:
        return "it does not check the status of a response, or goes on after an error; retry, or exit before the commit"


class _SingleHit(CallTrigger):
    def __init__(self, run: RunContext, fault: CallFault) -> None:
        super().__init__(run.endpoints[fault.point.api], fault.point.nth)
        self._run = run
        self._fault = fault

    def _hit(self, action: str) -> None:
        self.hits = 1
        self.remove()
        self._fault.announce(self._run, action)


class _Rejection(_SingleHit):
    async def pass_request(self, call: Call) -> None:
        self._hit("responds with 503 at")
        raise UnavailableError


class _LostResponse(_SingleHit):
    async def pass_response(self, call: Call) -> None:
        if call is self.call:
            self._drop()

    def _drop(self) -> None:
        self._hit("drops a response, and resets the connections to")
        self.endpoint.port.reset_connections()


class _LostWriteResponse(_LostResponse):
    """Waits for the first response after which ``--output-command`` shows a change, as that to a commit.

    An earlier one would only roll back a transaction. All responses wait for that look, so none escapes the reset.
    """

    def __init__(self, run: RunContext, fault: CallFault) -> None:
        super().__init__(run, fault)
        self._lock = trio.Lock()
        self._earlier_lines: Counter[str] | None = None
        self._search_s = 0.0

    async def pass_request(self, call: Call) -> None:
        async with self._lock:
            if self._earlier_lines is None:
                self._earlier_lines = await self._read_lines(call) or Counter()

    async def pass_response(self, call: Call) -> None:
        async with self._lock:
            if not self.is_armed or self._earlier_lines is None:
                return
            if await self._read_lines(call) not in (None, self._earlier_lines):
                self._run.state.record_reached_lines()
                self._drop()
            elif self._search_s > _SEARCH_S:
                self.failure = "--output-command showed no change soon after that call"
                self.remove()

    async def _read_lines(self, call: Call) -> Counter[str] | None:
        start_time = trio.current_time()
        stored = await StoredOutput.read(self._run, self._run.state.find_sender(call))
        self._search_s += trio.current_time() - start_time
        return stored.lines
