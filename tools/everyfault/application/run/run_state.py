"""Holds the mutable state of a run. The tasks of the run change that state only through the methods of `RunState`."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager
from typing import TYPE_CHECKING, NamedTuple, Protocol

import trio

from everyfault.application.model.attempts import Attempt
from everyfault.application.model.fault_log import FaultLog, Intervention
from everyfault.application.run.application_process import ApplicationProcess
from everyfault.application.run.recovery import Recovery
from everyfault.application.run.second_instance import SecondInstance
from everyfault.application.run.staging import Staging

if TYPE_CHECKING:
    from everyfault.application.kafka.topic_reader import EndOffsets
    from everyfault.application.kafka.transactions import Transaction
    from everyfault.application.model.calls import Call
    from everyfault.application.observe.traffic import Traffic
    from everyfault.application.run.receipts import Receipts
    from mockcontroller.exchange.received import ReceivedRequest


class Trigger(Protocol):
    """A fault that is armed for one run, such as a ``Fault`` of the mock that waits for a Kafka request.

    A trigger may also wait for something else, such as a dependency call.
    """

    hits: int
    """How often the fault has triggered."""
    failure: str | None
    """The reason why the fault has had no effect, if a reason is known."""

    def remove(self) -> None:
        """Disarm the fault, and release any requests that it holds."""


class OutputMark(NamedTuple):
    """The number of sent batches, the number of pieces of HTTP requests, and the texts of the lines, at one moment."""

    batch_count: int
    piece_count: int
    lines: Counter[str]


class RunState:
    """The mutable state of one run: its input, its processes and its faults.

    With ``expects_further_input``, the runner does not stop a service the first time that it seems done. Instead, the
    runner writes the *further input*, which is a copy of the first record of each input partition.
    """

    def __init__(self, traffic: Traffic, *, expects_further_input: bool = False) -> None:
        self.staging = Staging()
        self.recovery = Recovery()
        self.second = SecondInstance()
        self._traffic = traffic
        self._has_input = False
        self._expects_further_input = expects_further_input
        self._earlier_output: OutputMark | None = None
        self._earlier_offsets: EndOffsets = {}
        self._receipts: Receipts | None = None
        self._processes: list[ApplicationProcess] = []
        self._attempts: list[Attempt] = []
        self._interventions: list[Intervention] = []
        self._open_transactions: frozenset[Transaction] = frozenset()
        self._earlier_hit_count = 0
        """How often the faults had triggered before the newest process started."""
        self._cluster_lock = trio.Lock()
        self._busy_count = 0
        self._triggers: list[Trigger] = []
        self._fatal_triggers: list[Trigger] = []
        self._reported = FaultLog()
        """What the faults have reported through the methods of this class. `fault_log` adds what the triggers show."""

    # The input

    @property
    def has_input(self) -> bool:
        """Whether the initial input has been written. In a situation, more parts may follow."""
        return self._has_input

    @property
    def expects_further_input(self) -> bool:
        """Whether the runner has yet to write extra input records at the moment when the service first seems done."""
        return self._expects_further_input

    @property
    def earlier_output(self) -> OutputMark | None:
        """How far the output had come when the runner wrote the extra input records, or ``None`` if it has not."""
        return self._earlier_output

    def record_input(self) -> None:
        """Note that the input is in its topics."""
        self._has_input = True

    def record_further_input(self, earlier_output: OutputMark) -> None:
        """Record that the runner is writing the extra input records, which happens only once in a run."""
        self._expects_further_input = False
        self._earlier_output = earlier_output

    @property
    def earlier_offsets(self) -> EndOffsets:
        """The end offsets, at the start of this run, of the topics that are kept between runs."""
        return self._earlier_offsets

    def record_earlier_offsets(self, offsets: EndOffsets) -> None:
        """Record where the output of earlier runs ends."""
        self._earlier_offsets = offsets

    @property
    def receipts(self) -> Receipts | None:
        """The tracker of the ids that the outputs still lack, or ``None`` until copies of the input are written."""
        return self._receipts

    def follow_copies(self, receipts: Receipts) -> None:
        """From now on, measure the service's progress also by the ids that ``receipts`` sees arrive in the outputs."""
        self._receipts = receipts

    # The processes

    @property
    def attempts(self) -> Sequence[Attempt]:
        """The attempts of this run that have ended."""
        return tuple(self._attempts)

    @contextmanager
    def open_process(self, timeout: float) -> Iterator[ApplicationProcess]:
        """Begin an attempt, and yield the process object with which the block runs the application.

        A fault can kill the process, and so does the expiry of ``timeout``. After the block, the process counts as
        ended.
        """
        process = ApplicationProcess(timeout)
        process.mark_output()
        self._processes.append(process)
        self._earlier_hit_count = self._count_hits()
        self._traffic.begin_attempt()
        try:
            yield process
        finally:
            self._traffic.end_attempt()
            process.ended.set()

    def record_attempt(self, attempt: Attempt) -> None:
        """Add an attempt whose process has ended."""
        self._attempts.append(attempt)

    @property
    def interventions(self) -> Sequence[Intervention]:
        """The runner's own actions in this run, such as writing input or aborting a transaction, for the timeline."""
        return tuple(self._interventions)

    def record_intervention(self, text: str, *, is_fault: bool = False, is_marked: bool = False) -> None:
        """Add an action of the runner to the timeline.

        The line follows the newest request of the running process. If no process is running, the line follows the end
        of the last process.
        """
        if is_fault and not any(intervention.is_fault for intervention in self._interventions):
            self._mark_output()
        if self._list_running():
            place = (len(self._processes) - 1, self._traffic.activity.request_count)
        else:
            place = (len(self._processes), 0)
        self._interventions.append(Intervention(*place, text, is_fault, time.time(), is_marked))

    def record_request(self) -> None:
        """Note how much the application has printed so far, since the request that has arrived may get a fault."""
        has_fault_begun = self._count_hits() or any(intervention.is_fault for intervention in self._interventions)
        if self._triggers and not has_fault_begun:
            self._mark_output()

    def _mark_output(self) -> None:
        for process in self._list_running():
            process.mark_output()

    @property
    def open_transactions(self) -> frozenset[Transaction]:
        """The transactions that ended processes have left open, as of the last time that the brokers were asked."""
        return self._open_transactions

    def record_open_transactions(self, transactions: Iterable[Transaction]) -> None:
        """Replace the recorded set of transactions that ended processes have left open."""
        self._open_transactions = frozenset(transactions)

    def find_sender(self, request: ReceivedRequest | Call) -> ApplicationProcess:
        """Return the process that has sent a Kafka request or dependency call which has just arrived.

        That is always the newest process of the first instance, because the faults that use this method are never
        combined with a second instance.
        """
        return self.newest_process

    @property
    def newest_process(self) -> ApplicationProcess:
        """The newest process of the first instance."""
        return self._processes[-1]

    def _list_running(self) -> list[ApplicationProcess]:
        return [process for process in self._processes if not process.ended.is_set()]

    # The cluster

    @property
    def is_busy(self) -> bool:
        """Whether a fault or the runner is making the application wait.

        The application's silence then does not show that it is done or has stalled.
        """
        return self._busy_count > 0

    @contextmanager
    def keep_waiting(self) -> Iterator[None]:
        """Return a context in which `is_busy` is true, because the application is being made to wait."""
        self._busy_count += 1
        try:
            yield
        finally:
            self._busy_count -= 1

    @asynccontextmanager
    async def change_cluster(self) -> AsyncIterator[None]:
        """Return a context in which a fault holds the cluster lock, so that it can change the cluster undisturbed.

        The application's timeout is suspended during the block, and starts again from zero afterwards.
        """
        async with self._cluster_lock:
            for process in self._list_running():
                process.suspend_timeout()
            with self.keep_waiting():
                yield
            for process in self._list_running():
                process.restart_timeout()

    def keep_cluster(self) -> AbstractAsyncContextManager[None]:
        """Return a context that holds the cluster lock, so that no fault moves a leader or kills a broker meanwhile."""
        return self._cluster_lock

    async def wait_for_recovery(self) -> None:
        """Wait until no fault is changing the cluster: any leader move has ended, and any killed broker is back."""
        async with self._cluster_lock:
            pass

    # The faults

    @property
    def fault_log(self) -> FaultLog:
        """What has become of the faults since the last `track_faults`."""
        failures = [trigger.failure for trigger in self._triggers if trigger.failure]
        return self._reported._replace(
            all_matched=all(trigger.hits for trigger in self._triggers),
            obstacles=[*self._reported.obstacles, *failures],
            has_fatal_error=any(trigger.hits for trigger in self._fatal_triggers),
            has_clean_restart=len(self._processes) > 1 and self._count_hits() == self._earlier_hit_count,
        )

    @property
    def is_rerun(self) -> bool:
        """Whether the application is being run once more in the same run, after the faults were removed."""
        return bool(self._attempts) and not self._triggers

    def _count_hits(self) -> int:
        return sum(trigger.hits for trigger in self._triggers)

    @contextmanager
    def track_faults(self) -> Iterator[None]:
        """Begin a new fault log. At the end of the block, disarm all triggers that were added during the block."""
        self._triggers = []
        self._fatal_triggers = []
        self._reported = FaultLog()
        try:
            yield
        finally:
            for trigger in self._triggers:
                trigger.remove()

    def add_trigger(self, trigger: Trigger, *, is_fatal_error: bool) -> None:
        """Register the trigger of an armed fault. The case counts as tried only if every trigger has had a hit."""
        self._triggers.append(trigger)
        if is_fatal_error:
            self._fatal_triggers.append(trigger)

    def add_obstacle(self, reason: str) -> None:
        """Record why a fault has had no effect. Without this record, the case would wrongly count as passed."""
        self._reported = self._reported._replace(obstacles=[*self._reported.obstacles, reason])

    def expect_crash(self) -> None:
        """Record that a fault intends to kill a process, so that the case counts only if that crash really happens.

        The process may exit by itself before the fault can kill it.
        """
        self._reported = self._reported._replace(crash_count=self._reported.crash_count + 1)

    def record_shortened_hold(self) -> None:
        """Record that a commit has made a fault end early: either the hold before a crash, or a long outage."""
        self._reported = self._reported._replace(has_shortened_hold=True)

    def record_failed_call(self, text: str, *, is_held: bool = False) -> None:
        """Note that a fault has held or failed a call to a dependency, with a line for the timeline."""
        log = self._reported._replace(has_failed_call=True)
        if is_held:
            self._reported = log._replace(call_hold_time=log.call_hold_time or time.time())
        else:
            self._reported = log._replace(call_failure_time=log.call_failure_time or time.time())
        self.record_intervention(text, is_fault=True)

    def record_backoff(self) -> None:
        """Record that the application had not given up by the end of a long outage.

        The application may be in a long backoff, so the runner waits the whole timeout for its next retry.
        """
        self._reported = self._reported._replace(may_back_off=True)

    def record_reached_lines(self) -> None:
        """Record that the output lines seem to be stored through the dependency call that a fault has interrupted."""
        self._reported = self._reported._replace(has_reached_lines=True)
