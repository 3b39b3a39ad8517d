"""Records the calls of one run to one dependency, and passes them through its faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import TYPE_CHECKING

import trio

from mockcontroller.failure_points.cases.errors import UnjudgedRunError
from mockcontroller.failure_points.delivery.model.calls import Call, CallLog, CallProfile, Phase

if TYPE_CHECKING:
    from kafkaproto.records import Record
    from mockcontroller.failure_points.delivery.run.dependencies.port import Port

_CLEANUP_S = 0.5
"""The last record may take further calls after its write or commit, as to clear an outbox."""


class Endpoint:
    """The server of one run. A subclass speaks to each connection in `serve`."""

    def __init__(self, port: Port, profile: CallProfile, nursery: trio.Nursery) -> None:
        self.port = port
        self.profile = profile
        self.triggers: list[CallTrigger] = []
        self.stored: list[Record] = []
        """The records of the requests to ``--output-http`` that have succeeded."""
        self._nursery = nursery
        self._has_work: Callable[[], bool] = lambda: False
        self._phase = Phase.STARTUP
        self._calls: list[Call] = []
        self._invalid_count = 0
        self._undecoded_encodings: set[str] = set()
        self._statuses: Counter[tuple[str, int | None]] = Counter()
        self._forwarded_count = 0
        """The requests for which the target is yet to send its response."""

    @property
    def log(self) -> CallLog:
        """The calls so far."""
        encodings = sorted(self._undecoded_encodings)
        return CallLog(self.port.dependency, list(self._calls), self._invalid_count, encodings, dict(self._statuses))

    @property
    def is_busy(self) -> bool:
        """Whether a connection is open, or the target is still handling a request."""
        return bool(self.port.connections or self._forwarded_count)

    @property
    def pending_count(self) -> int:
        """The number of calls that still wait for their response."""
        return sum(not call.has_response and call.size not in self.profile.closing_sizes for call in self._calls)

    def open(self) -> None:
        """Accept connections."""
        self.port.accept(self.serve, self._nursery)

    def begin_run(self, has_work: Callable[[], bool]) -> None:
        """Forget the calls of the setup. ``has_work`` tells whether the application has got any input."""
        self._has_work = has_work
        self._calls.clear()
        self.stored.clear()
        self._statuses.clear()

    def record_stop(self, idle_since: float, *, may_flush: bool) -> None:
        """Note that a service is stopped, and since when it has had nothing to do."""
        if not may_flush:
            self._phase = Phase.SHUTDOWN
        for call in self._calls:
            if call.time > idle_since + _CLEANUP_S:
                call.phase = Phase.IDLE

    async def serve(self, client: trio.SocketStream) -> None:
        """Serve a connection. Raises ``trio.BrokenResourceError`` if it breaks."""
        raise NotImplementedError

    async def _reject_target(self) -> None:
        """End the run, since the target cannot be reached. Only the first such error of any dependency is raised."""
        dependency = self.port.dependency
        if not self._nursery.cancel_scope.cancel_called:
            raise UnjudgedRunError(
                f"{dependency}: cannot connect to {dependency.target}; check that its server is running"
            )

    def _begin_call(self, peer: str, size: int, *, previous: Call | None = None, route: str | None = None) -> Call:
        if self._phase is Phase.STARTUP and self._has_work():
            self._phase = Phase.WORK
        previous_size = None if previous is None else previous.size
        call = Call(size, trio.current_time(), self._phase, previous_size=previous_size, route=route, peer=peer)
        self._calls.append(call)
        if self.profile.is_work(call):
            for trigger in self.triggers:
                trigger.count(call)
        return call

    async def _pass_request(self, call: Call) -> None:
        for trigger in self._list_started():
            await trigger.pass_request(call)

    async def _pass_response(self, call: Call) -> None:
        for trigger in self._list_started():
            await trigger.pass_response(call)
        call.has_response = True

    def _list_started(self) -> list[CallTrigger]:
        return [trigger for trigger in self.triggers if trigger.call is not None]


def read_peer(client: trio.SocketStream) -> str:
    """Return the address of a client, or nothing if it has reset its connection already."""
    try:
        host, port, *_ = client.socket.getpeername()
    except OSError:
        return ""
    return f"{host}:{port}"


class CallTrigger:
    """An armed fault. From the ``nth`` call that is work until its removal, it sees the data of all connections."""

    def __init__(self, endpoint: Endpoint, nth: int, route: str | None = None) -> None:
        self.endpoint = endpoint
        self._calls_left = nth
        self._route = route
        self.call: Call | None = None
        """That call, once it has come."""
        self.hits = 0
        self.failure: str | None = None
        endpoint.triggers.append(self)

    @property
    def is_armed(self) -> bool:
        """Whether it has not been removed."""
        return self in self.endpoint.triggers

    def count(self, call: Call) -> None:
        """Take in a call that is work. With a route, only the calls of that one count."""
        if self.call is None and self._route in (None, call.route):
            self._calls_left -= 1
            if not self._calls_left:
                self.call = call

    async def pass_request(self, call: Call) -> None:
        """Return once the dependency may get the data."""

    async def pass_response(self, call: Call) -> None:
        """Return once the application may get the data."""

    def remove(self) -> None:
        """Disarm it."""
        if self.is_armed:
            self.endpoint.triggers.remove(self)
