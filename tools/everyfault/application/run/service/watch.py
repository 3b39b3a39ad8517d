"""Watches one process of a service, and sends it SIGTERM once it is done or has stalled."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import TYPE_CHECKING

import trio

from everyfault.application.kafka.input_producer import InputProducer
from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.entries import count_texts
from everyfault.application.model.sources import LINES
from everyfault.application.run.run_state import OutputMark
from everyfault.application.run.service.backlog import BacklogReader, TopicBacklog
from everyfault.application.run.service.clock import ActivityClock
from everyfault.application.run.service.pace import RETRY_WAIT_S, SHUTDOWN_TIMEOUT_S, Status
from everyfault.application.run.service.throughput import Throughput
from everyfault.application.run.staging import Progress

if TYPE_CHECKING:
    from everyfault.application.run.run_context import RunContext
    from everyfault.process.client_process import ClientProcess

_POLL_S = 0.05
_STATUS_INTERVAL_S = 0.25
_MIN_INTERVAL_S = 0.001
"""The shortest sleep between checks. Rounding could otherwise leave one too short to advance a virtual clock."""
_STARTING_INTERVAL_S = 2.0
"""The interval between checks while a service is starting.

Each check sends several requests to the brokers, which takes processor time away from the service.
"""
_LINES_INTERVAL_S = 1.0
_TRACING_DELAY_S = 2.0
"""How long after the service's last advance in its input the watch begins to match outputs to inputs, which is slow."""
_ENDLESS_S = 20.0
"""A topic is endless if it is still written this long after all other activity has ended."""
_ENDLESS_WRITES = 4
"""In how many different seconds an endless topic must have been written."""

# The sources of the `ActivityClock` are the names of the written topics, and the keys below. Each key contains a space,
# so it cannot collide with a topic name.
_CONNECTION = "first request"
_READS = "reads and commits"
_LINES = "compared lines"
_HTTP = "stored requests"
_CALLS = "accepted calls"
_POLLS = "all fetches"
_FAULT = "busy fault"
_INPUT = "position in the input"
_PARTS = "parts and first fetch"
_RESULTS = "inputs with a result"


class ServiceWatch:
    """Measures the `Status` of one process of a service repeatedly, and stops the process when `Pace` says so.

    The methods raise the errors of ``DirectClient``.
    """

    def __init__(self, run: RunContext, process: ClientProcess) -> None:
        self._run = run
        self._pace = run.pace
        self._process = process
        self._state = run.state
        self._activity = run.traffic.activity
        self._backlog = BacklogReader(run.client, run.traffic, may_skip=run.arrival.resets_position)
        self._throughput = Throughput(run, self._backlog)
        self._clock = ActivityClock(trio.current_time())
        self._endless_topics = set(map(run.workspace.expand, run.pace.endless_topics))
        self._is_baseline = not run.has_faults and not run.state.expects_further_input
        self._lines: Counter[str] = Counter()
        self._lines_time = 0.0
        self._busy_request_count = 0
        self._history: list[tuple[float, Status]] = []
        self._stop: ServiceStop | None = None

    async def stop_when_done(self) -> None:
        """Watch the process until it is terminating. Send SIGTERM to the process once it is done or has stalled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._keep_time)
            while not self._process.is_terminating:
                await trio.sleep(self._choose_interval_s())
                if self._is_check_due():
                    await self._check()
            nursery.cancel_scope.cancel()

    def finish(self) -> ServiceStop | None:
        """Return how this watch stopped the process, or ``None`` if it did not. Invoke this when the process exits."""
        if self._stop is None:
            return None
        stop_time, _ = self._history[-1]
        return self._stop._replace(shutdown_s=trio.current_time() - stop_time)

    @property
    def _read_topics(self) -> set[str]:
        """The topics that the service must read: the input topics, and the topics between its stages.

        The topics known from the first run are included, because the stage that reads one may not have started yet.
        """
        known_topics = map(self._run.workspace.expand, self._pace.group_counts)
        positions = self._run.traffic.positions
        # Changelogs are left out. Quix Streams restores its changelog with the consumer of its group, and commits
        # nothing there. A changelog differs from a retry topic in that the baseline writes to it too.
        changelogs = set(map(self._run.workspace.expand, self._pace.written_topics))
        changelogs -= {*positions.committing_groups, *positions.shared_topics}
        return {*self._run.input_topics, *(positions.consumed_topics - changelogs), *known_topics}

    @property
    def _written_topics(self) -> set[str]:
        return self._activity.writes.keys() - self._endless_topics

    @property
    def _sources(self) -> set[str]:
        return {_CONNECTION, _READS, _LINES, _HTTP, _CALLS, _FAULT, _PARTS, *self._written_topics}

    def _is_check_due(self) -> bool:
        """Whether to check the status of the service now.

        Checks are rare while the service has unread input but has sent no Fetch, since a check could then find nothing
        but a stall.
        """
        # The pace learns its times from the checks of the runs without faults.
        if self._is_baseline or self._activity.poll_count or not self._history:
            return True
        check_time, status = self._history[-1]
        has_unfetched = any(not backlog.is_fetched for backlog in status.backlog.values())
        return not has_unfetched or trio.current_time() - check_time >= _STARTING_INTERVAL_S

    def _choose_interval_s(self) -> float:
        """Return the seconds until the next check, shortened so that one check falls on the end of the quiet time."""
        if not self._history:
            return _STATUS_INTERVAL_S
        _, status = self._history[-1]
        remaining_s = self._pace.compute_remaining_quiet_s(status)
        return max(remaining_s, _MIN_INTERVAL_S) if 0 < remaining_s < _STATUS_INTERVAL_S else _STATUS_INTERVAL_S

    async def _keep_time(self) -> None:
        while True:
            self._update_clock()
            await trio.sleep(_POLL_S)

    def _update_clock(self) -> None:
        now = trio.current_time()
        activity = self._activity
        receipts = self._state.receipts
        values: dict[str, object] = {
            _CONNECTION: activity.request_count > 0,
            _READS: sum(activity.reads[topic] for topic in self._read_topics),
            _INPUT: self._count_advances(),
            _RESULTS: self._throughput.input_counts.total() + (0 if receipts is None else receipts.arrival_count),
            _HTTP: len(self._run.http_records),
            _POLLS: activity.poll_count,
            **activity.writes,
        }
        if self._state.is_busy:
            values[_FAULT] = now
        if self._run.arrival.is_staged:
            values[_PARTS] = (self._run.feed.part_count, len(self._run.feed.originals), activity.poll_count > 0)
        self._clock.update(values, now)
        if self._clock.get_last_change(self._sources) == now:
            self._busy_request_count = activity.request_count

    def _count_advances(self) -> int:
        run = self._run
        topics = run.input_topics
        if run.arrival.has_bad_records:
            # A service that puts a bad record back into its input would advance for ever.
            topics = topics - self._activity.writes.keys()
        return sum(run.traffic.positions.advances[topic] for topic in topics)

    async def _check(self) -> None:
        status = await self._read_status()
        # The output command may lock a database, so it runs only while the service seems to have nothing to do.
        seems_done = self._pace.is_caught_up(status) or status.idle_s > RETRY_WAIT_S
        # A situation that waits for its copies cannot wait for the service's commit interval each time.
        seems_done |= status.expects_input and status.missing_id_count > 0 and status.is_fetched
        is_due = trio.current_time() - self._lines_time >= _LINES_INTERVAL_S
        if (seems_done and is_due) or self._pace.choose_stop(status) is not None:
            await self._read_lines()
            status = await self._read_status()
        self._history.append((trio.current_time(), status))
        if status.is_fetched and self._is_baseline:
            self._find_endless_topics()
        reason = self._pace.choose_stop(status)
        if status.expects_input and reason is not StopReason.STALLED:
            self._report_progress(status, reason)
        elif reason is not None and self._state.expects_further_input:
            await self._write_further_input()
        elif reason is not None and not self._process.is_terminating:
            self._stop = self._conclude(reason, status)
            self._process.terminate(SHUTDOWN_TIMEOUT_S)

    def _report_progress(self, status: Status, reason: StopReason | None) -> None:
        is_undisturbed = not self._state.attempts and not self._state.second.was_started
        has_usual_input = not self._run.arrival.has_gaps and not status.may_reject_input
        if reason is StopReason.UNCOMMITTED and is_undisturbed and has_usual_input:
            self._pace.waits_for_batches = True
        if reason is not None:
            self._state.staging.report(Progress.COMMITTED if reason is StopReason.COMMITTED else Progress.DONE)
        elif self._run.has_work() and self._pace.has_taken_input(status):
            self._state.staging.report(Progress.TAKEN)

    async def _write_further_input(self) -> None:
        self._state.record_further_input(
            OutputMark(len(self._run.traffic.sent), len(self._run.http_records), self._lines)
        )
        self._state.record_intervention("writes a copy of each input partition's first record")
        async with self._state.keep_cluster():
            for topic in self._run.input_topics:
                await InputProducer(self._run.client).repeat_first_records(topic)
        now = trio.current_time()
        self._clock.update({_FAULT: now}, now)

    async def _read_status(self) -> Status:
        run = self._run
        async with self._state.keep_cluster():
            read_topics = self._read_topics
            has_input = self._state.has_input
            is_called = run.caller.is_running
            call_count = len(run.caller.list_accepted())
            # The idle time ends here, since the backlog may not show what happens while it is read.
            start_time = trio.current_time()
            self._clock.update({_CALLS: call_count}, start_time)
            is_stable = await self._backlog.catch_up(read_topics | self._written_topics)
            backlog = await self._backlog.measure(read_topics)
            receipts = self._state.receipts
            if receipts is not None:
                await receipts.read_records(run)
        if start_time - self._clock.get_last_change([_INPUT]) > _TRACING_DELAY_S:
            self._throughput.update(self._written_topics - run.input_topics)
        self._update_clock()
        written_counts = run.traffic.written_counts
        written_count = sum(written_counts[topic] for topic in written_counts.keys() - self._endless_topics)
        # After a restart, a service without input may have nothing left to connect for.
        has_connected = self._activity.request_count > 0 or (bool(self._state.attempts) and not backlog)
        return Status(
            {run.workspace.restore(topic): topic_backlog for topic, topic_backlog in backlog.items()},
            idle_s=start_time - self._clock.get_last_change(self._sources),
            stuck_s=start_time - self._clock.get_last_change([_INPUT, _CALLS, _RESULTS, _FAULT, _PARTS]),
            output_count=self._lines.total() + len(run.http_records) + written_count,
            input_count=call_count + self._count_inputs(backlog),
            is_ready=has_connected and has_input,
            is_called=is_called,
            has_pending_write=self._activity.pending_count > 0 or not is_stable,
            has_failed_write=bool(self._activity.unacknowledged),
            has_fatal_error=self._state.fault_log.has_fatal_error,
            may_back_off=self._state.fault_log.may_back_off,
            is_rerun=self._state.is_rerun,
            has_lagging_topic=self._throughput.has_lagging_topic,
            is_staged=run.arrival.is_staged,
            expects_input=self._state.staging.is_active,
            must_catch_up=run.arrival.must_catch_up,
            is_recovering=self._state.recovery.is_pending,
            has_polled=self._activity.poll_count > 0,
            may_reject_input=run.arrival.has_bad_records or run.arrival.may_reject_copies,
            missing_id_count=0 if receipts is None else receipts.missing_count,
            holds_output=receipts is not None and receipts.holds_output,
        )

    def _count_inputs(self, backlog: Mapping[str, TopicBacklog]) -> int:
        """Return the number of input records that should have an output.

        Records that a situation has deleted are counted too, because the output so far includes their results.
        """
        stored_count = sum(backlog[topic].record_count for topic in self._run.input_topics & backlog.keys())
        return stored_count + sum(map(len, self._run.feed.deleted.values()))

    async def _read_lines(self) -> None:
        lines = await self._run.peek_lines(self._process)
        self._lines_time = trio.current_time()
        if lines is not None:
            self._lines = count_texts(lines)
            if self._state.receipts is not None:
                self._state.receipts.add(LINES, lines)
            self._clock.update({_LINES: self._lines}, self._lines_time)

    def _find_endless_topics(self) -> None:
        """Find topics that the service writes endlessly, such as heartbeats, and stop waiting for them to go quiet.

        A topic is endless if it is still written repeatedly long after all other activity has ended, provided that the
        service has some other output.
        """
        horizon = trio.current_time() - min(_ENDLESS_S, self._run.application.settings.timeout / 2)
        recent = {source for source in self._sources if self._clock.get_last_change([source]) > horizon}
        candidates = self._written_topics - self._run.output_topics - self._read_topics
        has_other_output = bool(self._lines or self._run.http_records or self._written_topics - recent)
        # A single late write is more likely the flush at a commit than a heartbeat.
        is_repeated = all(self._clock.count_busy_seconds(topic) >= _ENDLESS_WRITES for topic in recent)
        # A slow service commits after its last write, which shows that those writes were not endless.
        # A topic that gets the results of further inputs is no heartbeat either, however slow it is.
        if _READS in recent or self._clock.get_last_change([_RESULTS]) > horizon:
            self._endless_topics = set(map(self._run.workspace.expand, self._pace.endless_topics))
        elif recent <= candidates and has_other_output and is_repeated:
            self._endless_topics |= recent

    def _conclude(self, reason: StopReason, status: Status) -> ServiceStop:
        """Return the description of the stop. In a baseline run, also pass what was observed to `Pace`."""
        pace = self._pace
        is_polling = trio.current_time() - self._clock.get_last_change([_POLLS]) < RETRY_WAIT_S
        may_go_on = status.is_fetched and is_polling
        if reason is StopReason.STALLED:
            unfinished, remedy = pace.describe_unfinished(status)
            return ServiceStop(reason, unfinished, remedy, may_go_on=may_go_on, quiet_s=status.idle_s)
        commit_wait_s = 0.0
        if self._is_baseline:
            pace.learn_end(status)
            pace.written_topics.update(map(self._run.workspace.restore, self._activity.writes))
            pace.endless_topics.update(map(self._run.workspace.restore, self._endless_topics))
            idle_since = self._clock.get_last_change(self._sources)
            for endpoint in self._run.endpoints.values():
                endpoint.record_stop(idle_since, may_flush=status.output_count < status.input_count)
            commit_wait_s = self._teach_times(status)
        return ServiceStop(
            reason,
            may_go_on=may_go_on,
            busy_request_count=self._busy_request_count,
            quiet_s=status.idle_s,
            has_awaited_retry=status.idle_s >= RETRY_WAIT_S,
            startup_s=self._clock.get_last_change([_CONNECTION]) - self._clock.start_time,
            commit_wait_s=commit_wait_s,
        )

    def _teach_times(self, last_status: Status) -> float:
        """Pass the idle times of a baseline run to `Pace`, and return for how long the service idled before commits."""
        pace = self._pace
        gaps = self._clock.list_gaps(self._sources)
        pauses = [0.0]
        commit_wait_s = 0.0
        for start, end in gaps:
            statuses = [earlier for time, earlier in self._history if start < time < end and earlier.is_fetched]
            if any(map(pace.is_caught_up, statuses)):
                pauses.append(end - start)
            elif statuses:
                commit_wait_s += end - start
            if statuses and statuses[-1].output_count < last_status.output_count:
                pace.learn_output_wait(end - start)
        longest_idle_s = max((end - start for start, end in gaps), default=0.0)
        stuck_times = [each.stuck_s - (each.idle_s if pace.is_caught_up(each) else 0) for _, each in self._history]
        pace.learn_times(longest_pause_s=max(pauses), longest_idle_s=longest_idle_s, longest_stuck_s=max(stuck_times))
        return commit_wait_s
