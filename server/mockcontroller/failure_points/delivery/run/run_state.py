"""The one owner of what changes during a run. Its tasks change that only through the methods here."""

from __future__ import annotations

import time
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager
from typing import TYPE_CHECKING, Protocol

import trio

from mockcontroller.failure_points.delivery.model.fault_log import FaultLog, Intervention
from mockcontroller.failure_points.delivery.model.ledger import Attempt
from mockcontroller.failure_points.delivery.run.application_process import ApplicationProcess
from mockcontroller.failure_points.delivery.run.second_instance import SecondInstance
from mockcontroller.failure_points.delivery.run.staging import Staging

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.failure_points.delivery.kafka.transactions import Transaction
    from mockcontroller.failure_points.delivery.model.calls import Call
    from mockcontroller.failure_points.delivery.observe.traffic import Traffic
    from mockcontroller.failure_points.delivery.run.receipts import Receipts


class Trigger(Protocol):
    """An armed fault, such as one of the mock. It need not wait for a request to Kafka."""

    hits: int
    """How often it has triggered."""
    failure: str | None
    """Why it has had no effect, if it knows that."""

    def remove(self) -> None:
        """Disarm it, and release what it holds."""


class RunState:
    """The input, the processes and the faults of one run.

    With ``expects_further_input``, a service gets further input when it would first be stopped.
    """

    def __init__(self, traffic: Traffic, *, expects_further_input: bool = False) -> None:
        self.staging = Staging()
        self.second = SecondInstance()
        self._traffic = traffic
        self._has_input = False
        self._expects_further_input = expects_further_input
        self._has_further_input = False
        self._receipts: Receipts | None = None
        self._processes: list[ApplicationProcess] = []
        self._attempts: list[Attempt] = []
        self._interventions: list[Intervention] = []
        self._open_transactions: frozenset[Transaction] = frozenset()
        self._earlier_hit_count = 0
        """The hits of the faults before the newest process."""
        self._cluster_lock = trio.Lock()
        self._busy_count = 0
        self._triggers: list[Trigger] = []
        self._fatal_triggers: list[Trigger] = []
        self._reported = FaultLog()
        """What the faults have reported. Their triggers show the rest."""

    # The input

    @property
    def has_input(self) -> bool:
        """Whether the input has been written, as far as it is due at the start."""
        return self._has_input

    @property
    def expects_further_input(self) -> bool:
        """Whether the further input is yet to be written."""
        return self._expects_further_input

    @property
    def has_further_input(self) -> bool:
        """Whether the further input has been written."""
        return self._has_further_input

    def record_input(self) -> None:
        """Note that the input is in its topics."""
        self._has_input = True

    def record_further_input(self) -> None:
        """Note that the further input is being written, which happens only once."""
        self._expects_further_input = False
        self._has_further_input = True

    @property
    def receipts(self) -> Receipts | None:
        """The ids that the outputs lack, once the service is about to get copies of its input."""
        return self._receipts

    def follow_copies(self, receipts: Receipts) -> None:
        """Let these receipts show the progress of the service from now on."""
        self._receipts = receipts

    # The processes

    @property
    def attempts(self) -> Sequence[Attempt]:
        """Those that have ended."""
        return tuple(self._attempts)

    @contextmanager
    def open_process(self, timeout: float) -> Iterator[ApplicationProcess]:
        """Yield a process to run during the block, which a fault or the timeout ends."""
        process = ApplicationProcess(timeout)
        self._processes.append(process)
        self._earlier_hit_count = self._count_hits()
        self._traffic.begin_attempt()
        try:
            yield process
        finally:
            self._traffic.end_attempt()
            process.ended.set()

    def record_attempt(self, attempt: Attempt) -> None:
        """Add a process that has ended."""
        self._attempts.append(attempt)

    @property
    def interventions(self) -> Sequence[Intervention]:
        """What the runner has done beside the faults."""
        return tuple(self._interventions)

    def record_intervention(self, text: str, *, is_fault: bool = False, is_marked: bool = False) -> None:
        """Add a line to the timeline, after the newest request or the end of its process."""
        if self._list_running():
            place = (len(self._processes) - 1, self._traffic.activity.request_count)
        else:
            place = (len(self._processes), 0)
        self._interventions.append(Intervention(*place, text, is_fault, time.time(), is_marked))

    @property
    def open_transactions(self) -> frozenset[Transaction]:
        """Those that ended processes have left, as of the last look."""
        return self._open_transactions

    def record_open_transactions(self, transactions: Iterable[Transaction]) -> None:
        """Replace them."""
        self._open_transactions = frozenset(transactions)

    def find_sender(self, request: ReceivedRequest | Call) -> ApplicationProcess:
        """Return the process of a request that has just arrived. Such faults never meet a second instance."""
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
        """Whether a fault keeps the application waiting, so that its silence means nothing."""
        return self._busy_count > 0

    @contextmanager
    def keep_waiting(self) -> Iterator[None]:
        """Return a context in which `is_busy` holds."""
        self._busy_count += 1
        try:
            yield
        finally:
            self._busy_count -= 1

    @asynccontextmanager
    async def change_cluster(self) -> AsyncIterator[None]:
        """Return a context in which a fault has the cluster for itself. That time is not the application's."""
        async with self._cluster_lock:
            for process in self._list_running():
                process.suspend_timeout()
            with self.keep_waiting():
                yield
            for process in self._list_running():
                process.restart_timeout()

    def keep_cluster(self) -> AbstractAsyncContextManager[None]:
        """Return a context in which no fault moves a leader or kills a broker."""
        return self._cluster_lock

    async def wait_for_recovery(self) -> None:
        """Wait until a move has ended, and a crashed broker is back."""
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
        """Whether the application runs once more, after its faults were removed."""
        return bool(self._attempts) and not self._triggers

    def _count_hits(self) -> int:
        return sum(trigger.hits for trigger in self._triggers)

    @contextmanager
    def track_faults(self) -> Iterator[None]:
        """Begin a new log, and remove the triggers that were added during the block at its end."""
        self._triggers = []
        self._fatal_triggers = []
        self._reported = FaultLog()
        try:
            yield
        finally:
            for trigger in self._triggers:
                trigger.remove()

    def add_trigger(self, trigger: Trigger, *, is_fatal_error: bool) -> None:
        """Add that of an armed fault. The case counts only if each has had a hit."""
        self._triggers.append(trigger)
        if is_fatal_error:
            self._fatal_triggers.append(trigger)

    def add_obstacle(self, reason: str) -> None:
        """Note why a fault has had no effect. Without that, its case would count as passed."""
        self._reported = self._reported._replace(obstacles=[*self._reported.obstacles, reason])

    def expect_crash(self) -> None:
        """Let the case count only if one more process is killed. It may exit before its crash."""
        self._reported = self._reported._replace(crash_count=self._reported.crash_count + 1)

    def record_shortened_hold(self) -> None:
        """Note that a commit has ended the hold before a crash, or a long outage."""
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
        """Note that the application has outlasted a long outage. It gets the whole timeout for its next retry."""
        self._reported = self._reported._replace(may_back_off=True)

    def record_reached_lines(self) -> None:
        """Note that the compared lines seem to depend on that call."""
        self._reported = self._reported._replace(has_reached_lines=True)
