"""Runs the application on new topics, as a supervisor would, and returns the ledger of each run."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import count
from typing import TYPE_CHECKING

import trio

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.broker_apis import READ_APIS
from mockcontroller.failure_points.case_runs import BaselineFailedError, check_success
from mockcontroller.failure_points.client_under_test import (
    GROUP,
    INPUT_TOPIC,
    OUTPUT_TOPIC,
    RUN_PLACEHOLDER,
    Command,
    run_process,
)
from mockcontroller.failure_points.delivery.coordinators import end_sessions, prepare_coordinators, remove_members
from mockcontroller.failure_points.delivery.direct_client import DirectClient
from mockcontroller.failure_points.delivery.input_records import load_input_records
from mockcontroller.failure_points.delivery.ledger import Attempt, FaultLog, Ledger
from mockcontroller.failure_points.delivery.ledger_builder import LedgerBuilder
from mockcontroller.failure_points.delivery.topics import TopicAccess
from mockcontroller.failure_points.delivery.traffic import Traffic
from mockcontroller.failure_points.delivery.triggers import CaseFaults, Hold
from mockcontroller.failure_points.points import ABORTABLE_ERROR

if TYPE_CHECKING:
    from mockcontroller.embedded.cluster import AsyncMockCluster
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.failure_points.points import Case
    from mockcontroller.failure_points.settings import Settings

_WAITING_APIS = READ_APIS | {"JoinGroup", "SyncGroup"}
"""A broker may hold these for seconds. They store no record or offset, so nothing needs to wait for them."""
_QUIET_S = 0.05
_DRAIN_TIMEOUT_S = 5.0
"""Limits the wait for a request that a fault holds or delays."""
_WATCHED_CRASHES = 3
"""Whether an application survives depends on its command and not on the case, so the first crashes show it."""
_SURVIVAL_WATCH_S = 2.0
"""Longer than the first reconnect backoff of the common clients."""


class Application:
    """The command under test, with its input and its setup. The constructor raises `OptionError`."""

    def __init__(self, command: Command, setup: Command | None, settings: Settings) -> None:
        self.command = command
        self.setup = setup
        self.settings = settings
        self.has_output_topic = OUTPUT_TOPIC in command.run_placeholders
        self.input_records = load_input_records(settings)
        if not command.wants_broker:
            raise OptionError("--real-brokers: the command must contain {bootstrap_server}")
        for option, value in (("--input", settings.input), ("--keys", settings.keys)):
            if value is not None and INPUT_TOPIC not in command.run_placeholders:
                raise OptionError(f"{option}: the command must contain {INPUT_TOPIC}")
        if not self.input_records and (setup is None or INPUT_TOPIC not in setup.run_placeholders):
            raise OptionError(f"--input {settings.input}: has no records, and no --setup fills {INPUT_TOPIC}")
        if settings.compare != "record" and not self.has_output_topic:
            raise OptionError(f"--compare: requires {OUTPUT_TOPIC}; to compare a part of a line, use --compare-pattern")
        if settings.ordered and not self.has_output_topic:
            raise OptionError(f"--ordered: requires {OUTPUT_TOPIC}, since a printed line has no key")

    def count_restarts(self, case: Case) -> int:
        """Return how often the application may run again after an error. Without faults, it must succeed at once."""
        if not case:
            return 0
        # Exiting is a right response to these faults, so each gets a restart even with --restarts 0.
        exit_causes = [injection for injection in case if injection.reaches_application]
        if self.settings.faults is not None:
            # An error that the user names is treated like any other error.
            exit_causes = [injection for injection in exit_causes if injection.fault != ABORTABLE_ERROR]
        return max(self.settings.restarts, len(exit_causes))


class ApplicationRunner:
    """Runs one application in a cluster that has started. Raises as `DirectClient` does if the cluster fails."""

    def __init__(self, application: Application, mock: AsyncMockCluster) -> None:
        self._application = application
        self._settings = application.settings
        self._mock = mock
        self._client = DirectClient(mock.cluster)
        self._topics = TopicAccess(self._client)
        self._run_numbers = count(1)
        self._watches_left = _WATCHED_CRASHES
        mock.received.with_completions = True

    async def prepare(self) -> None:
        """Run the setup, unless it belongs to each run."""
        await prepare_coordinators(self._client)
        setup = self._application.setup
        if setup is not None and not setup.run_placeholders:
            await self._run_setup(setup, names={})

    async def run(
        self, case: Case = (), hold: Hold = Hold.UNTIL_COMMIT, needs_rerun: Callable[[Ledger], bool] = lambda _: False
    ) -> Ledger:
        """Run the application with these faults, and then once more without them if its ledger ``needs_rerun``."""
        earlier_topics = self._topics.list_names()
        names = self._choose_names()
        builder = LedgerBuilder(self._client, self._application, names)
        await self._create_topics(names)
        await builder.exclude_existing_records(earlier_topics)
        arguments = self._resolve(self._application.command, names)
        restarts = self._application.count_restarts(case)

        attempts, fault_log = await self._run_attempts(arguments, case, hold, restarts, builder.traffic)
        ledger = await builder.build(attempts, fault_log)
        if needs_rerun(ledger):
            # Until then, a share group would not get the records that the ended process has acquired.
            await trio.sleep(builder.traffic.share_lock_s)
            further_attempts, _ = await self._run_attempts(arguments, (), hold, restarts, builder.traffic)
            ledger = await builder.build([*attempts, *further_attempts], fault_log, before_rerun=ledger)

        # The application may have created topics too, and each slows down the cluster.
        await self._topics.delete(self._topics.list_names() - earlier_topics)
        return ledger

    async def _run_attempts(
        self, arguments: Sequence[str], case: Case, hold: Hold, restarts: int, traffic: Traffic
    ) -> tuple[list[Attempt], FaultLog]:
        faults = CaseFaults(
            self._mock.cluster,
            case,
            timeout=self._settings.timeout,
            hold=hold,
            traffic=traffic,
            leave_groups=lambda: remove_members(self._client, self._list_requests()),
        )
        self._mock.received.proxy_observer = traffic.observe
        async with trio.open_nursery() as nursery:
            with faults.inject(nursery):
                attempts = await self._supervise(arguments, faults, restarts)
            # The removal has released the requests that the faults held.
            await self._drain()
            await faults.wait_for_recovery()
            nursery.cancel_scope.cancel()
        self._mock.received.proxy_observer = None
        return attempts, faults.log

    def _choose_names(self) -> dict[str, str]:
        """Return the value of each placeholder for a new run."""
        # The names are distinctive and of equal length, so that they can be found and replaced in any output.
        prefix = f"every-fault-{next(self._run_numbers):05}"
        return {INPUT_TOPIC: f"{prefix}-input", OUTPUT_TOPIC: f"{prefix}-output", GROUP: f"{prefix}-group"}

    async def _create_topics(self, names: Mapping[str, str]) -> None:
        self._client.check_brokers()
        await self._mock.cluster.leadership.wait_until_in_sync()
        await self._topics.create([names[INPUT_TOPIC], names[OUTPUT_TOPIC]])
        await self._topics.fill(names[INPUT_TOPIC], self._application.input_records)
        setup = self._application.setup
        if setup is not None and setup.run_placeholders:
            await self._run_setup(setup, names)

    async def _run_setup(self, setup: Command, names: Mapping[str, str]) -> None:
        scope = trio.CancelScope(relative_deadline=self._settings.timeout)
        check_success(await run_process(self._resolve(setup, names), scope, keeps_stdout=False), "the setup")
        await self._drain()
        await self._client.wait_for_metadata()

    def _resolve(self, command: Command, names: Mapping[str, str]) -> list[str]:
        return [RUN_PLACEHOLDER.sub(lambda match: names[match[0]], word) for word in command.resolve(self._mock)]

    async def _supervise(self, arguments: Sequence[str], faults: CaseFaults, restarts: int) -> list[Attempt]:
        """Run the application until it succeeds, hangs or has no restart left. A crash uses up none."""
        attempts: list[Attempt] = []
        while True:
            attempt = await self._attempt(arguments, faults)
            attempts.append(attempt)
            # An error during the hold takes the place of the crash that would have followed.
            if attempt.has_crashed or (faults.has_left_hold and attempt.result.exit):
                continue
            if attempt.result.exit in (0, None) or not restarts:
                return attempts
            restarts -= 1

    async def _attempt(self, arguments: Sequence[str], faults: CaseFaults) -> Attempt:
        await prepare_coordinators(self._client)
        self._mock.clear()
        keeps_stdout = not self._application.has_output_topic
        with faults.watch_attempt() as scope:
            result = await run_process(arguments, scope, keeps_stdout=keeps_stdout)
        has_crashed = faults.has_crashed and result.exit is None
        if has_crashed and self._watches_left:
            self._watches_left -= 1
            await self._verify_death()
        await self._drain()
        # Otherwise an application that fails fast would use up its restarts while a broker is down.
        await faults.wait_for_recovery()
        self._client.check_brokers()
        requests = self._list_requests()
        await end_sessions(self._client, requests)
        return Attempt(result, has_crashed, requests)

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

    def _list_requests(self) -> list[ReceivedRequest]:
        """Return the application's requests. The history also has those of the brokers to the controller."""
        return [request for request in self._mock.received if request.node_id in self._mock.cluster.real_brokers]

    async def _drain(self) -> None:
        """Wait until the brokers have handled what an ended process had sent."""
        with trio.move_on_after(_DRAIN_TIMEOUT_S):
            request_count = -1
            while request_count < len(requests := self._list_requests()) or any(map(_is_pending, requests)):
                request_count = len(requests)
                await trio.sleep(_QUIET_S)


def _is_pending(request: ReceivedRequest) -> bool:
    assert request.completion is not None
    return request.completion.duration is None and request.api not in _WAITING_APIS
