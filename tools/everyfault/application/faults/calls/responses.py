"""The faults that drop or replace the response to one dependency call."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

import trio

from everyfault.application.faults.calls.call_fault import CallFault
from everyfault.application.faults.calls.stored_output import StoredOutput
from everyfault.application.model.omissions import Omission
from everyfault.application.run.dependencies.endpoint import CallTrigger
from everyfault.application.run.dependencies.http_api import UnavailableError
from everyfault.cases.points import HTTP_API
from kafkaproto.common.wording import format_list

if TYPE_CHECKING:
    from everyfault.application.faults.delivery_fault import FaultCoverage
    from everyfault.application.model.calls import Call, CallProfile
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_UNAVAILABLE_FORM = re.compile(r"http-503(?:\s+route=(?P<route>\S+))?")
_MAX_ROUTES = 6
_SEARCH_S = 20.0
"""The total time for which ``lost-response`` may delay dependency calls while it runs ``--output-command``."""


class LostCallResponse(CallFault):
    """Lets a call reach the dependency, and then resets the connections instead of delivering the response.

    This fault finds duplicates, which arise when the application repeats a call that has already taken effect.
    """

    name = "lost-response"
    effect = "a response is lost, at or after {request}"

    @classmethod
    def select_calls(cls, profile: CallProfile) -> Iterable[int]:
        return profile.later_record[-1:]

    def arm(self, run: RunContext, nursery: trio.Nursery) -> CallTrigger:
        can_see_writes = run.outputs.has_command and self.point.api != HTTP_API
        return _LostWriteResponse(run, self) if can_see_writes else _LostResponse(run, self)


class Unavailable(CallFault):
    """Responds to one HTTP request with the status 503, and does not store the request.

    This fault finds an application that does not check the status of a response.
    """

    name = "http-503"
    effect = "{request} gets the status 503"
    default_apis = only_apis = (HTTP_API,)
    usage = "'http-503 [route=METHOD:PATH]'"

    @classmethod
    def recognizes(cls, fault: str) -> bool:
        return _UNAVAILABLE_FORM.fullmatch(fault) is not None

    @classmethod
    def list_forms(cls) -> list[str]:
        return [cls.name, f"{cls.name} route=METHOD:PATH"]

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        """Return the default cases, plus one for each HTTP route if the application uses several routes.

        An application may check the response status on only some of its routes.
        """
        routes = _list_routes(baseline)[:_MAX_ROUTES]
        route_cases = [f"{cls.name} route={route}@{HTTP_API}#1" for route in routes if len(routes) > 1]
        return [*super().list_required_cases(baseline), *route_cases]

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[Omission]:
        if routes := _list_routes(coverage.baseline)[_MAX_ROUTES:]:
            option = f"--faults '{cls.name} route={routes[0]}@{HTTP_API}#1'"
            yield Omission.build_with_option(f"{cls.name} at {format_list(routes, _MAX_ROUTES)}", option)

    @property
    def route(self) -> str | None:
        """The HTTP route from ``route=``, or ``None``. With a route, only the requests to that route are counted."""
        match = _UNAVAILABLE_FORM.fullmatch(self.fault)
        assert match is not None
        return match["route"]

    def describe_point(self) -> str:
        request = super().describe_point()
        return request if self.route is None else f"{request} to {self.route}"

    def arm(self, run: RunContext, nursery: trio.Nursery) -> CallTrigger:
        return _Rejection(run, self, self.route)


def _list_routes(baseline: Baseline) -> list[str]:
    return [route for profile in baseline.call_profiles.values() for route in profile.routes]


class _SingleHit(CallTrigger):
    def __init__(self, run: RunContext, fault: CallFault, route: str | None = None) -> None:
        super().__init__(run.endpoints[fault.point.api], fault.point.nth, route)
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
    """Drops the first response of the dependency after which ``--output-command`` shows changed output.

    That is typically the response to a database commit. Dropping an earlier response would only roll back the
    transaction. All responses wait while the command runs, so that none reaches the application before the connections
    are reset.
    """

    def __init__(self, run: RunContext, fault: CallFault) -> None:
        super().__init__(run, fault)
        self._lock = trio.Lock()
        self._earlier_lines: Counter[str] | None = None
        self._search_s = 0.0
        self._is_bypassed = False
        """Whether the output lines changed between two dependency calls, which shows that they are stored elsewhere."""
        self._latest_call: Call | None = None

    async def pass_request(self, call: Call) -> None:
        async with self._lock:
            if not self.is_armed:
                return
            if self._earlier_lines is None:
                self._earlier_lines = await self._read_lines(call)
            elif call is not self._latest_call and self.endpoint.pending_count == 1:
                self._is_bypassed |= await self._has_changed(call)
            self._latest_call = call

    async def pass_response(self, call: Call) -> None:
        async with self._lock:
            if not self.is_armed:
                return
            if await self._has_changed(call):
                if not self._is_bypassed:
                    self._run.state.record_reached_lines()
                self._drop()
            elif self._search_s > _SEARCH_S:
                self.failure = "--output-command showed no change soon after that call"
                self.remove()

    async def _has_changed(self, call: Call) -> bool:
        if self._earlier_lines is None:
            return False
        return await self._read_lines(call) not in (None, self._earlier_lines)

    async def _read_lines(self, call: Call) -> Counter[str] | None:
        start_time = trio.current_time()
        stored = await StoredOutput.read(self._run, self._run.state.find_sender(call))
        self._search_s += trio.current_time() - start_time
        return stored.lines
