"""Holds a service's Kafka requests and dependency calls, so that a situation can act while work is in progress."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

import trio

from mockcontroller.failure_points.cases.points import HTTP_API
from mockcontroller.failure_points.delivery.faults.mock_triggers import hold_requests
from mockcontroller.failure_points.delivery.run.dependencies.endpoint import CallTrigger, Endpoint

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.calls import Call
    from mockcontroller.failure_points.delivery.run.run_context import RunContext
    from mockcontroller.failure_points.delivery.run.run_state import Trigger

_COMMIT_APIS = ("OffsetCommit", "ShareAcknowledge")


@contextmanager
def hold_writes(
    run: RunContext, apis: Sequence[str], is_sender: Callable[[str], bool], *, discards: bool
) -> Iterator[Callable[[], bool]]:
    """Hold the writes of one instance during the block, and yield a function that tells whether any write is held.

    ``is_sender`` selects the connections of the instance by their address. The writes are the dependency calls that
    store the service's output, and the requests of the first API in ``apis`` that the service uses. If the service has
    neither, its commits are held instead, which at least keeps it from moving on to its next records.
    """
    assert run.reference is not None
    # If no database is judged, a call to --dependency is probably a lookup, and holding it would keep the service from
    # reaching its write.
    has_database = run.outputs.has_command or run.outputs.is_printed
    endpoints = [endpoint for name, endpoint in run.endpoints.items() if has_database or name == HTTP_API]
    candidates = apis if endpoints else [*apis, *_COMMIT_APIS]
    api = next((api for api in candidates if api in run.reference.apis), None)
    with ExitStack() as stack:
        requests = hold_requests(run, lambda request: request.api == api and is_sender(request.peer), discards=discards)
        triggers: list[Trigger] = [stack.enter_context(requests)]
        for endpoint in endpoints:
            triggers.append(_HeldWork(endpoint, is_sender, discards=discards))
            stack.callback(triggers[-1].remove)
        yield lambda: any(trigger.hits for trigger in triggers)


class _HeldWork(CallTrigger):
    def __init__(self, endpoint: Endpoint, is_sender: Callable[[str], bool], *, discards: bool) -> None:
        super().__init__(endpoint, nth=1)
        self._is_sender = is_sender
        self._discards = discards
        self._removed = trio.Event()

    async def pass_request(self, call: Call) -> None:
        if self.endpoint.profile.is_work(call) and self._is_sender(call.peer):
            self.hits += 1
            await self._removed.wait()
            if self._discards:
                raise trio.BrokenResourceError

    def remove(self) -> None:
        super().remove()
        self._removed.set()
