"""Runs such a service in memory, and knows which inputs it has really lost."""

from collections import defaultdict
from random import Random

from mockcontroller.failure_points.delivery.model.fault_log import FaultLog
from mockcontroller.failure_points.delivery.model.ledger import (
    Entry,
    ServiceStop,
    StopReason,
    TopicLog,
    Write,
    WriteState,
)
from mockcontroller.failure_points.delivery.model.sources import Outputs
from mockcontroller.failure_points.process.placeholders import INPUT_TOPIC
from tests.property.delivery.applications import DEAD_LETTERS, INPUT_COUNT
from tests.unit.failure_points.delivery.runs import RELAY, TOPIC_ID, build_attempt, build_run

_NUMBERS = range(1, INPUT_COUNT + 1)
_CRASHED = build_attempt(*RELAY.requests, has_crashed=True)
_FAILED = build_attempt(*RELAY.requests, exit_code=1)


class _ExitError(Exception):
    """Ends a process. Its argument is the attempt."""


def _build_entry(key, value, partition, offset):
    return Entry(f"{key} {value}", key and key.encode(), value.encode(), partition=partition, offset=offset)


def _locate(number):
    return (number - 1) % 2, (number - 1) // 2


class Run:
    """The topics, the offsets and the outbox, which outlast a process."""

    def __init__(self, application, random, fault):
        self._application = application
        self._random = random
        self._fault = fault
        self._stored = defaultdict(list)
        self._committed = set()
        self._outbox = []
        self._dead_lettered = set()
        self._writes = []
        self._attempts = []

    def serve(self):
        """Run processes until one has nothing left to do."""
        try:
            self._process()
        except _ExitError as error:
            self._attempts.append(error.args[0])
            self.serve()
        else:
            reason = StopReason.COMMITTED if len(self._committed) == INPUT_COUNT else StopReason.QUIET
            self._attempts.append(RELAY._replace(stop=ServiceStop(reason, has_awaited_retry=True)))

    def find_lost(self):
        """Return the committed inputs that no restart would deliver."""
        restorable = self._dead_lettered.union(self._outbox)
        return {
            number
            for number in self._committed - restorable
            if any(
                (key, value) not in self._stored[topic] for topic, key, value in self._application.list_results(number)
            )
        }

    def build_ledger(self, before_rerun=None):
        inputs = [
            _build_entry(str(n), self._application.build_input(n), *_locate(n)) for n in sorted(_NUMBERS, key=_locate)
        ]
        logs = {INPUT_TOPIC: TopicLog(TOPIC_ID, inputs, {}, ())}
        for topic, records in self._stored.items():
            entries = [_build_entry(*record, 0, offset) for offset, record in enumerate(records)]
            logs[topic] = TopicLog(TOPIC_ID, entries, {}, ())
        faults = FaultLog(
            has_fatal_error=self._fault is not None and self._fault.is_fatal_error,
            has_clean_restart=len(self._attempts) > 1,
        )
        return build_run(
            "",
            *self._attempts,
            logs=logs,
            writes=self._writes,
            faults=faults,
            fetched={INPUT_TOPIC: set(map(_locate, _NUMBERS))},
            committed={INPUT_TOPIC: set(map(_locate, self._committed))},
            outputs=Outputs(self._application.topics),
            before_rerun=before_rerun,
        )

    def _poll(self):
        """Yield the uncommitted inputs. The two partitions interleave at random, or follow each other."""
        partitions = [[number for number in _NUMBERS[start::2] if number not in self._committed] for start in (0, 1)]
        switch_rate = self._random.choice([0, 0.5, 1])
        self._random.shuffle(partitions)
        while partitions := [numbers for numbers in partitions if numbers]:
            yield partitions[0].pop(0)
            if self._random.random() < switch_rate:
                partitions.reverse()

    def _process(self):
        application = self._application
        for number in list(self._outbox):
            self._send_from_outbox(number)
        batch = []
        for number in self._poll():
            batch.append(number)
            if application.defect == "commits first":
                self._committed.add(number)
            elif application.kind == "outbox":
                self._outbox.append(batch.pop())
                self._committed.add(number)
                self._send_from_outbox(number)
            if len(batch) == application.batch_size:
                for member in batch:
                    self._deliver(member)
                self._committed.update(batch)
                batch.clear()

    def _send_from_outbox(self, number):
        if self._write_results(number):
            self._outbox.remove(number)

    def _deliver(self, number):
        application = self._application
        if self._write_results(number):
            return
        if application.kind != "dead letters":
            raise _ExitError(_FAILED)
        self._write(DEAD_LETTERS, None, application.build_dead_letter(number))
        if not (application.defect or "").startswith("letter"):
            self._dead_lettered.add(number)

    def _write_results(self, number):
        """Return whether the application takes the writes for successful."""
        results = self._application.list_results(number)
        if number == self._application.dropped:
            results = [result for result in results if result[0] != "invoices"]
        successes = [self._write(*result) for result in results]
        return all(successes) or self._application.defect == "ignores errors"

    def _write(self, topic, key, value):
        nth = len(self._writes) + 1
        action = self._fault.action if self._fault is not None and self._fault.point.nth == nth else None
        state = WriteState.UNACKNOWLEDGED if action else WriteState.ACKNOWLEDGED
        entry = _build_entry(key, value, 0, len(self._stored[topic]))
        self._writes.append(Write(topic, TOPIC_ID, [entry], state, nth, len(self._attempts)))
        if action in (None, "crash=after"):
            self._stored[topic].append((key, value))
        if action in ("crash=before", "crash=after"):
            raise _ExitError(_CRASHED)
        return action is None


class SimulatedRunner:
    """Takes the place of ``ApplicationRunner``. ``losses`` has the truth about each run."""

    address = "127.0.0.1:9092"

    def __init__(self, application, random):
        self._application = application
        self._random = random
        self._baseline_seed = random.random()
        self.losses = []

    async def run(self, faults=(), _hold=None, needs_rerun=lambda _: False):
        # If runs without faults lose different records, the trial ends without a verdict.
        is_repeatable = not faults and self._application.defect is not None
        run = Run(self._application, Random(self._baseline_seed) if is_repeatable else self._random, *faults or [None])
        run.serve()
        ledger = run.build_ledger()
        if needs_rerun(ledger):
            run.serve()
            ledger = run.build_ledger(ledger)
        self.losses.append(run.find_lost())
        return ledger
