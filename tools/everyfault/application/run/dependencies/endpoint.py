"""Records the calls that the application makes to one dependency in one run, and lets the armed faults act on them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import TYPE_CHECKING

import trio

from everyfault.application.model.calls import Call, CallLog, CallProfile, Phase
from everyfault.cases.errors import UnjudgedRunError

if TYPE_CHECKING:
    from everyfault.application.run.dependencies.port import Port
    from kafkaproto.records import Record

_CLEANUP_S = 0.5
"""How long after a service's last activity a dependency call still counts as work, and not as idle traffic.

The last record may need further calls after its write or commit, for example to clear an outbox table.
"""


class Endpoint:
    """The server that receives the application's calls to one dependency during one run.

    A subclass handles each connection in `serve`.
    """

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
        """The number of forwarded requests to which the target, the user's real server, has not yet responded."""

    @property
    def log(self) -> CallLog:
        """The dependency calls that this endpoint has received so far."""
        encodings = sorted(self._undecoded_encodings)
        return CallLog(self.port.dependency, list(self._calls), self._invalid_count, encodings, dict(self._statuses))

    @property
    def is_busy(self) -> bool:
        """Whether a connection is open, or the target is still handling a request."""
        return bool(self.port.connections or self._forwarded_count)

    @property
    def pending_count(self) -> int:
        """The number of dependency calls that wait for a response, without the closing calls that never get one."""
        return sum(not call.has_response and call.size not in self.profile.closing_sizes for call in self._calls)

    def open(self) -> None:
        """Accept connections."""
        self.port.accept(self.serve, self._nursery)

    def begin_run(self, has_work: Callable[[], bool]) -> None:
        """Forget the dependency calls that ``--setup`` has made, before the application starts.

        ``has_work`` returns whether the application has received any input. Calls before that belong to its startup.
        """
        self._has_work = has_work
        self._calls.clear()
        self.stored.clear()
        self._statuses.clear()

    def record_stop(self, idle_since: float, *, may_flush: bool) -> None:
        """Record that the runner is stopping the service, and mark the dependency calls that were not work.

        Calls made well after ``idle_since``, the time of the service's last activity, are marked as idle. Future calls
        belong to the shutdown, unless the service ``may_flush`` buffered output when it stops.
        """
        if not may_flush:
            self._phase = Phase.SHUTDOWN
        for call in self._calls:
            if call.time > idle_since + _CLEANUP_S:
                call.phase = Phase.IDLE

    async def serve(self, client: trio.SocketStream) -> None:
        """Serve one connection of the application. Raises ``trio.BrokenResourceError`` if the connection breaks."""
        raise NotImplementedError

    async def _reject_target(self) -> None:
        """End the run with `UnjudgedRunError`, because the dependency's real server cannot be reached.

        Only the first error of this kind is raised, even if several dependencies are unreachable.
        """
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
    """Return the client's address as ``host:port``, or an empty string if the client has reset the connection."""
    try:
        host, port, *_ = client.socket.getpeername()
    except OSError:
        return ""
    return f"{host}:{port}"


class CallTrigger:
    """An armed fault that waits for a particular dependency call.

    The trigger counts the calls that process records (see `CallProfile.is_work`). From the ``nth`` of those calls until
    the trigger is removed, the data of all connections goes through `pass_request` and `pass_response`.
    """

    def __init__(self, endpoint: Endpoint, nth: int, route: str | None = None) -> None:
        self.endpoint = endpoint
        self._calls_left = nth
        self._route = route
        self.call: Call | None = None
        """The ``nth`` dependency call, at which the fault starts, or ``None`` until that call has arrived."""
        self.hits = 0
        self.failure: str | None = None
        endpoint.triggers.append(self)

    @property
    def is_armed(self) -> bool:
        """Whether the trigger is still active, which it is until `remove`."""
        return self in self.endpoint.triggers

    def count(self, call: Call) -> None:
        """Count a dependency call that processes a record, and keep the call if it is the ``nth``.

        If the trigger has an HTTP route, only the calls to that route are counted.
        """
        if self.call is None and self._route in (None, call.route):
            self._calls_left -= 1
            if not self._calls_left:
                self.call = call

    async def pass_request(self, call: Call) -> None:
        """Return once the request data may be forwarded to the dependency. A subclass waits here to hold the call."""

    async def pass_response(self, call: Call) -> None:
        """Return once the response data may be forwarded to the application. A subclass may delay or drop it here."""

    def remove(self) -> None:
        """Disarm the trigger, so that it sees no further dependency calls."""
        if self.is_armed:
            self.endpoint.triggers.remove(self)
