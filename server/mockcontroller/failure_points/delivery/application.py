"""Runs the application on new topics, as a supervisor would, and collects its output."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

import trio

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.broker_apis import READ_APIS
from mockcontroller.failure_points.case_runs import BaselineFailedError, check_success
from mockcontroller.failure_points.client_under_test import (
    GROUP,
    INPUT_TOPIC,
    OUTPUT_TOPIC,
    RUN_PLACEHOLDER,
    ClientResult,
    Command,
    run_process,
)
from mockcontroller.failure_points.delivery.coordinators import end_sessions, prepare_coordinators
from mockcontroller.failure_points.delivery.direct_client import DirectClient
from mockcontroller.failure_points.delivery.input_records import load_input_records
from mockcontroller.failure_points.delivery.output import OutputReader
from mockcontroller.failure_points.delivery.topics import TopicAccess
from mockcontroller.failure_points.delivery.triggers import CaseFaults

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
_UNACKNOWLEDGED_QUIET_S = 0.5
"""How long the output topic must not grow after acks=0, for which no response tells that a record is stored."""


class Attempt(NamedTuple):
    """One process of the application. If a fault or the timeout has killed it, it has no exit code."""

    result: ClientResult
    has_crashed: bool
    requests: Sequence[ReceivedRequest]


class ApplicationRun(NamedTuple):
    """The observations of one run. ``records`` are the compared parts of its output records or lines."""

    attempts: Sequence[Attempt]
    records: Sequence[str]
    all_triggered: bool
    obstacles: Sequence[str]
    """The reasons why faults had no effect."""
    seconds: float

    @property
    def requests(self) -> list[ReceivedRequest]:
        """The requests of all attempts."""
        return [request for attempt in self.attempts for request in attempt.requests]

    @property
    def result(self) -> ClientResult:
        """The result of the last attempt."""
        return self.attempts[-1].result

    @property
    def acks(self) -> set[int]:
        """The values of ``acks`` in its Produce requests."""
        return _collect_acks(self.requests)


class Application:
    """The command under test, with its input and its setup. The constructor raises `OptionError`."""

    def __init__(self, command: Command, setup: Command | None, settings: Settings) -> None:
        self.command = command
        self.setup = setup
        self.settings = settings
        self.has_output_topic = OUTPUT_TOPIC in command.run_placeholders
        self.input_records = load_input_records(settings.input)
        if not command.wants_broker:
            raise OptionError("--real-brokers: the command must contain {bootstrap_server}")
        if settings.input is not None and INPUT_TOPIC not in command.run_placeholders:
            raise OptionError(f"--input: the command must contain {INPUT_TOPIC}")
        if not self.input_records and (setup is None or INPUT_TOPIC not in setup.run_placeholders):
            raise OptionError(f"--input {settings.input}: has no records, and no --setup fills {INPUT_TOPIC}")
        if settings.compare != "record" and not self.has_output_topic:
            raise OptionError(f"--compare: requires {OUTPUT_TOPIC}; to compare a part of a line, use --compare-pattern")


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

    async def run(self, case: Case = ()) -> ApplicationRun:
        """Run the application with these faults. Without any, it is not restarted."""
        start_time = trio.current_time()
        earlier_topics = self._topics.list_names()
        names = await self._create_topics()
        faults = CaseFaults(self._mock.cluster, case, self._settings.timeout)
        arguments = self._resolve(self._application.command, names)

        async with trio.open_nursery() as nursery:
            with faults.inject(nursery):
                attempts = await self._supervise(arguments, faults, self._settings.restarts if case else 0)
            # The removal has released the requests that the faults held.
            await self._drain()
            await faults.wait_for_recovery()
            nursery.cancel_scope.cancel()

        records = await self._read_output(attempts, names)
        # The application may have created topics too, and each slows down the cluster.
        await self._topics.delete(self._topics.list_names() - earlier_topics)
        # A process that does not wait for a response may exit before the crash at that request.
        has_missed_crash = sum(attempt.has_crashed for attempt in attempts) < faults.crash_count
        all_triggered = faults.all_triggered and not has_missed_crash
        return ApplicationRun(attempts, records, all_triggered, faults.obstacles, trio.current_time() - start_time)

    async def _create_topics(self) -> dict[str, str]:
        """Prepare the topics of a new run, and return the value of each placeholder."""
        # The names are distinctive and of equal length, so that they can be found and replaced in any output.
        prefix = f"every-fault-{next(self._run_numbers):05}"
        names = {INPUT_TOPIC: f"{prefix}-input", OUTPUT_TOPIC: f"{prefix}-output", GROUP: f"{prefix}-group"}
        self._client.check_brokers()
        await self._mock.cluster.leadership.wait_until_in_sync()
        await self._topics.create([names[INPUT_TOPIC], names[OUTPUT_TOPIC]])
        await self._topics.fill(names[INPUT_TOPIC], self._application.input_records)
        setup = self._application.setup
        if setup is not None and setup.run_placeholders:
            await self._run_setup(setup, names)
        return names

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
            if attempt.has_crashed:
                continue
            if attempt.result.exit in (0, None) or not restarts:
                return attempts
            restarts -= 1

    async def _attempt(self, arguments: Sequence[str], faults: CaseFaults) -> Attempt:
        await prepare_coordinators(self._client)
        self._mock.clear()
        keeps_stdout = not self._application.has_output_topic
        result = await run_process(arguments, faults.begin_attempt(), keeps_stdout=keeps_stdout)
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

    async def _read_output(self, attempts: Sequence[Attempt], names: Mapping[str, str]) -> list[str]:
        reader = OutputReader(self._settings, names)
        if not self._application.has_output_topic:
            return [line for attempt in attempts for line in reader.read_lines(attempt.result)]
        topic = names[OUTPUT_TOPIC]
        if any(0 in _collect_acks(attempt.requests) for attempt in attempts):
            await self._topics.wait_until_quiet(topic, _UNACKNOWLEDGED_QUIET_S)
        return reader.read_records(await self._topics.read_committed(topic))


def _is_pending(request: ReceivedRequest) -> bool:
    assert request.completion is not None
    return request.completion.duration is None and request.api not in _WAITING_APIS


def _collect_acks(requests: Sequence[ReceivedRequest]) -> set[int]:
    return {request.body.acks for request in requests if request.api == "Produce"}  # type: ignore[attr-defined]
