"""Runs the processes of an application with the faults of a case, and restarts it as a supervisor would."""

from __future__ import annotations

import math
import time
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING

import trio

from everyfault.application.kafka.coordinators import prepare_coordinators, remove_members
from everyfault.application.model.attempts import Attempt, ServiceStop, StopReason
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.run.application_process import ApplicationProcess
from everyfault.application.run.dependencies.endpoints import drain_endpoints
from everyfault.application.run.open_transactions import (
    abort_open_transactions,
    abort_when_forgotten,
    record_open_transactions,
)
from everyfault.application.run.run_context import RunContext, list_application_requests
from everyfault.application.run.second_supervisor import supervise_second
from everyfault.application.run.service.watch import ServiceWatch
from everyfault.cases.broker_apis import READ_APIS
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.client_result import ClientResult
from kafkaproto.common.event_loops import unwrap_exception_group

if TYPE_CHECKING:
    from everyfault.application.run.run_fault import RunFault
    from mockcontroller.embedded.cluster import AsyncMockCluster
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.exchange.requests import Reply, RequestContext

Companion = Callable[[ApplicationProcess], Awaitable[None]]
"""A task that runs beside each process of the application, and is cancelled when the process ends."""

_WAITING_APIS = READ_APIS | {"JoinGroup", "SyncGroup"}
"""The APIs whose responses `drain` does not wait for.

A broker may hold these requests for seconds, and they store no record or offset.
"""
_QUIET_S = 0.05
_DRAIN_TIMEOUT_S = 5.0
"""The longest time that `drain` waits, since a fault may still hold or delay a request."""
_WATCHED_CRASHES = 3
"""The number of crashes after which the runner checks that the application is really dead.

Whether an application survives the kill depends on its command and not on the case, so the first crashes are enough.
"""
_SURVIVAL_WATCH_S = 2.0
"""How long the runner watches for requests after a crash, to detect an application that has survived.

The time is longer than the first reconnect backoff of the common clients.
"""


class Supervisor:
    """Runs the attempts of all runs of one application."""

    def __init__(self, mock: AsyncMockCluster) -> None:
        self._mock = mock
        self._list_requests = partial(list_application_requests, mock)
        self._watches_left = _WATCHED_CRASHES
        mock.received.with_completions = True

    async def supervise(self, run: RunContext, faults: Sequence[RunFault], companion: Companion) -> FaultLog:
        """Run the application with these faults, and add its attempts to the run."""
        self._mock.clear()
        self._mock.received.proxy_observer = partial(_observe, run)
        async with trio.open_nursery() as nursery:
            with run.state.track_faults():
                for fault in faults:
                    run.state.add_trigger(fault.arm(run, nursery), is_fatal_error=fault.is_fatal_error)
                if run.state.second.was_started:
                    # In the rerun without faults, the second instance is started too, since it may have the missing
                    # records in its local state.
                    await nursery.start(supervise_second, run)
                await self._restart_until_done(run, faults, companion)
            await run.state.second.stop()
            # Disarming the faults has released the requests that they held.
            await self.drain()
            await run.state.wait_for_recovery()
            nursery.cancel_scope.cancel()
        self._mock.received.proxy_observer = None
        return run.state.fault_log

    async def drain(self) -> None:
        """Wait until the brokers have handled what an ended process had sent."""
        with trio.move_on_after(_DRAIN_TIMEOUT_S):
            request_count = -1
            while request_count < len(requests := self._list_requests()) or any(map(_is_pending, requests)):
                request_count = len(requests)
                await trio.sleep(_QUIET_S)

    async def _restart_until_done(self, run: RunContext, faults: Sequence[RunFault], companion: Companion) -> None:
        """Restart the application until it succeeds, hangs or has no restart left.

        A restart after an injected crash or SIGTERM does not count against the allowed restarts.
        """
        settings = run.application.settings
        restarts = run.restarts
        # A service has no time limit while it makes progress. For a command, the time for which a fault holds a request
        # is added to the limit.
        limit_s = math.inf if settings.service else settings.timeout + sum(fault.crash_delay_s for fault in faults)
        # A service may exit at each bad record and still get past it, so extra restarts are allowed while it advances.
        renewals = 2 * len(run.input_topics) if run.arrival.has_bad_records else 0
        while True:
            earlier_advances = run.traffic.positions.advances.total()
            process, attempt = await self._attempt(run, limit_s, companion)
            if renewals and not restarts and run.traffic.positions.advances.total() > earlier_advances:
                renewals -= 1
                restarts += 1
            # If the process exits with an error while a crash fault holds its request, that exit replaces the crash,
            # and uses up no restart.
            if attempt.has_crashed or process.was_deployed or (process.has_ended_in_hold and attempt.result.exit):
                continue
            if attempt.stop is None and await run.excuses_exit(instance=1):
                continue
            if attempt.result.exit in (0, None) or not restarts:
                return
            restarts -= 1

    async def _attempt(
        self, run: RunContext, limit_s: float, companion: Companion
    ) -> tuple[ApplicationProcess, Attempt]:
        await prepare_coordinators(run.client)
        if not run.state.second.is_up:
            self._mock.clear()
        start_time = time.time()
        process, result, stop = await self._run_process(run, limit_s, companion)
        end_time = time.time()
        if stop is not None:
            await run.state.second.stop()
        has_crashed = process.has_crashed and result.exit is None
        if has_crashed:
            stop = None
        elif stop is not None:
            result = result._replace(exit=None if stop.reason in (StopReason.STALLED, StopReason.DEPLOYMENT) else 0)
        if has_crashed and self._watches_left:
            self._watches_left -= 1
            await self._verify_death()
        await self.drain()
        # Otherwise an application that fails fast would use up its restarts while a broker is down.
        await run.state.wait_for_recovery()
        if not run.state.second.is_up:
            await drain_endpoints(run.endpoints.values())
        run.client.check_brokers()
        requests = self._list_requests()
        # An application that connects only while it is being ended has not connected in time.
        counted_requests = [] if process.was_aborted else requests
        attempt = Attempt(result, has_crashed, counted_requests, stop, start_time, end_time, process.signal_time)
        run.state.record_attempt(attempt)
        second = run.traffic.second if run.state.second.is_up else None
        if second is not None:
            # The later requests of the second instance are recorded with the next attempt.
            self._mock.clear()
            requests = [request for request in requests if not second.owns(request.peer)]
        if await remove_members(run.client, requests, is_alone=second is None):
            run.state.record_intervention("removes the ended process from its group")
        if result.exit == 0:
            # The application has finished, so it will not commit the transactions that earlier processes left open.
            await abort_open_transactions(run)
        await record_open_transactions(run, requests)
        return process, attempt

    async def _run_process(
        self, run: RunContext, limit_s: float, companion: Companion
    ) -> tuple[ApplicationProcess, ClientResult, ServiceStop | None]:
        watch = None
        with unwrap_exception_group():
            async with trio.open_nursery() as nursery:
                with run.state.open_process(limit_s) as process:
                    nursery.start_soon(companion, process)
                    nursery.start_soon(abort_when_forgotten, run, process)
                    if run.application.settings.service:
                        watch = ServiceWatch(run, process)
                        nursery.start_soon(watch.stop_when_done)
                    command = run.application.command
                    result = await run.workspace.run(command, process, keeps_stdout=run.outputs.is_printed)
                nursery.cancel_scope.cancel()
        if process.was_aborted:
            return process, result._replace(exit=None), None
        stop = None if watch is None else watch.finish()
        if process.was_deployed:
            stop = ServiceStop(StopReason.DEPLOYMENT)
        if stop is not None:
            stop = stop._replace(was_killed=result.exit is None, has_late_descendants=process.has_late_descendants)
        return process, result, stop

    async def _verify_death(self) -> None:
        """Raise `BaselineFailedError` if the application has survived its crash, which would hide any loss.

        A dead client may have left requests in transit. But it cannot send one after a new connection's ApiVersions,
        since it would first need the response.
        """
        earlier_peers = {request.peer for request in self._list_requests()}
        await trio.sleep(_SURVIVAL_WATCH_S)
        new_requests = [request for request in self._list_requests() if request.peer not in earlier_peers]
        greeted_peers = {request.peer for request in new_requests if request.api == "ApiVersions"}
        if any(request.peer in greeted_peers and request.api != "ApiVersions" for request in new_requests):
            raise BaselineFailedError(
                "the application still sends requests after a crash has killed the command, as it does in a container; "
                "end it, and run it directly or leave crash out of --faults"
            )


def _observe(run: RunContext, context: RequestContext) -> Callable[[Reply | None], None]:
    run.state.record_request()
    return run.traffic.observe(context)


def _is_pending(request: ReceivedRequest) -> bool:
    # Another client may have reached --broker-listen before the trial began. Its requests have no completion.
    completion = request.completion
    return completion is not None and completion.duration is None and request.api not in _WAITING_APIS
