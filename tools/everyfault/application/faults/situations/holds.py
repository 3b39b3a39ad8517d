"""Holds a service's Kafka requests and dependency calls, so that a situation can act while work is in progress."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

import trio

from everyfault.application.faults.mock_triggers import hold_requests
from everyfault.application.run.dependencies.endpoint import CallTrigger, Endpoint
from everyfault.cases.points import HTTP_API

if TYPE_CHECKING:
    from everyfault.application.model.calls import Call
    from everyfault.application.run.run_context import RunContext
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.faults.fault import Fault

_COMMIT_APIS = ("OffsetCommit", "ShareAcknowledge")


class HeldWrites:
    """The Kafka requests and dependency calls that `hold_work` holds. By default, they are forwarded at the end."""

    def __init__(self, requests: Fault, calls: Sequence[_HeldWork]) -> None:
        self._requests = requests
        self._calls = calls

    def has_hits(self) -> bool:
        """Return whether any write has been held."""
        return bool(self._requests.hits) or any(trigger.hits for trigger in self._calls)

    def discard_at_end(self) -> None:
        """Make the end of the hold discard the held writes, and close their connections."""
        self._requests.parameters = {**self._requests.parameters, "drop": "before"}
        for trigger in self._calls:
            trigger.discards = True


@contextmanager
def hold_work(
    run: RunContext, is_write: Callable[[ReceivedRequest], bool], is_sender: Callable[[str], bool]
) -> Iterator[HeldWrites]:
    """During the block, hold the Kafka requests that ``is_write`` selects, and the calls that store the output.

    ``is_sender`` gets the address of the connection of each such write, and returns whether to hold that write.
    """
    with ExitStack() as stack:
        requests = hold_requests(run, lambda request: is_write(request) and is_sender(request.peer), discards=False)
        calls = [_HeldWork(endpoint, is_sender) for endpoint in _list_stores(run)]
        for trigger in calls:
            stack.callback(trigger.remove)
        yield HeldWrites(stack.enter_context(requests), calls)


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
    candidates = apis if _list_stores(run) else [*apis, *_COMMIT_APIS]
    api = next((api for api in candidates if api in run.reference.apis), None)
    with hold_work(run, lambda request: request.api == api, is_sender) as writes:
        if discards:
            writes.discard_at_end()
        yield writes.has_hits


def _list_stores(run: RunContext) -> list[Endpoint]:
    """Return the endpoints through which the service stores its output."""
    # If no database is judged, a call to --dependency is probably a lookup, and holding it would keep the service from
    # reaching its write.
    has_database = run.outputs.has_command or run.outputs.is_printed
    return [endpoint for name, endpoint in run.endpoints.items() if has_database or name == HTTP_API]


class _HeldWork(CallTrigger):
    def __init__(self, endpoint: Endpoint, is_sender: Callable[[str], bool]) -> None:
        super().__init__(endpoint, nth=1)
        self.discards = False
        self._is_sender = is_sender
        self._removed = trio.Event()

    async def pass_request(self, call: Call) -> None:
        if self.endpoint.profile.is_work(call) and self._is_sender(call.peer):
            self.hits += 1
            await self._removed.wait()
            if self.discards:
                raise trio.BrokenResourceError

    def remove(self) -> None:
        super().remove()
        self._removed.set()
