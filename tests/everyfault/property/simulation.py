"""Runs such a service in memory, and knows which inputs it has really lost."""

from collections import defaultdict
from typing import NamedTuple

from everyfault.application.model.arrival import Arrival
from everyfault.application.model.attempts import ServiceStop, StopReason
from tests.everyfault.application.runs import build_attempt
from tests.everyfault.property.applications import DEAD_LETTERS, INPUT_COUNT, find_original

NUMBERS = range(1, INPUT_COUNT + 1)
COPIES = range(INPUT_COUNT + 1, 2 * INPUT_COUNT + 1)
_FIRST_HALF = NUMBERS[: INPUT_COUNT // 2]
_MIDDLE = NUMBERS[INPUT_COUNT // 2 :][:2]
"""The first input of each partition's second half. A bad record stands before it, or retention removes it."""

_EFFECTS = {
    "crash=before": ("crash", False),
    "crash-in-call": ("crash", False),
    "takeover": ("crash", False),
    "crash=after": ("crash", True),
    "rejected-write": ("error", False),
    "rejected-batch": ("error", False),
    "http-503": ("error", False),
    "lost-response": ("error", True),
}
"""What the service notices of a fault at a write, and whether that write is stored."""


class Sent(NamedTuple):
    """One write. Each result has a key and a value."""

    topic: str
    results: list[tuple[str | None, str]]
    is_acknowledged: bool
    attempt: int


class _ExitError(Exception):
    """Ends a process. Its argument says whether a crash has killed the process."""


class Run:
    """The topics, the offsets and the outbox, which outlast a process."""

    def __init__(self, application, random, fault=None):
        self.application = application
        self.fault = fault
        self.arrival = Arrival() if fault is None else fault.arrival
        self.arrived = set()
        self.fetched = set()
        self.committed = set()
        self.expired = set()
        self.stored = defaultdict(list)
        self.sent = []
        self.attempts = []
        self.is_stopped = False
        self.uuid_seed = None
        self._random = random
        self._hit_number = None
        """The number of the write that gets the fault."""
        self._outbox = []
        self._dead_lettered = set()
        self._failed_calls = set()
        self._unwritten = set()
        """The inputs that a defect commits without their results."""

    def locate(self, number):
        """Return the partition and the offset of an input."""
        step = 2 if self.arrival.has_gaps else 1
        return (number - 1) % 2, (number - 1) // 2 * step

    def arm(self):
        """Let a fault at a write count the writes from now on."""
        if self.fault is not None and not self.arrival.is_staged:
            self._hit_number = len(self.sent) + self.fault.point.nth

    def play(self):
        """Write the input as the case plans, and let the service process all of it."""
        if self.arrival.is_staged:
            self.arrived.update(_FIRST_HALF)
            self._serve()
            self._play_situation()
        self.arrived.update(NUMBERS)
        self.restart()

    def add_copies(self):
        """Give the service a generated copy of each input, in place of its stop."""
        self.attempts.pop()
        self.arrived.update(COPIES)
        # The same process goes on, so it does not send its outbox again.
        unsent, self._outbox = self._outbox, []
        self.restart()
        self._outbox += unsent

    def restart(self):
        """Run processes until one has nothing left to do, or fails as each further one would."""
        if self.is_stopped:
            self._end_attempt(exit_code=1)
            return
        self._serve()
        reason = StopReason.COMMITTED if self.committed == self.arrived else StopReason.QUIET
        self._end_attempt(stop=ServiceStop(reason, has_awaited_retry=True))

    def find_lost(self):
        """Return the committed inputs that no restart would deliver."""
        stored = {(topic, *result) for topic, records in self.stored.items() for each in records for result in each}
        due = self.committed - self.expired - self._dead_lettered.union(self._outbox)
        return {number for number in due if not stored.issuperset(self._list_results(number))}

    def _play_situation(self):
        application = self.application
        if self.fault.name in ("resume", "expired-offset"):
            self._end_attempt(stop=ServiceStop(StopReason.DEPLOYMENT))
            if application.defect == "skips a record at a start":
                self._unwritten.update(_MIDDLE)
        if self.fault.name == "takeover" and any(map(self._list_results, NUMBERS[len(_FIRST_HALF) :])):
            self._hit_number = len(self.sent) + 1
        if self.arrival.lacks_start_offsets:
            self._end_attempt(has_crashed=True)
            self.committed.clear()
        if self.arrival.has_expiry:
            self.expired = set(NUMBERS[: _MIDDLE[-1]]) - self.committed
            self.is_stopped = application.reset == "error"
        if self.arrival.resets_position and application.reset == "latest":
            self.committed.update(NUMBERS)
        elif not self.is_stopped:
            self.committed.update(self.expired)
        if self.arrival.has_bad_records:
            self.is_stopped = application.stops_at_bad_record
            if application.defect == "drops the batch of a bad record":
                self._unwritten.update(_MIDDLE)
        if application.defect == "drops later parts":
            self._unwritten.update(NUMBERS[-5:])

    def _end_attempt(self, stop=None, **result):
        apis = ["Produce"] if self.application.is_called else ["JoinGroup", "Fetch", "OffsetCommit", "Produce"]
        self.attempts.append(build_attempt(*apis, **result)._replace(stop=stop))

    def _serve(self):
        while True:
            try:
                return self._process()
            except _ExitError as error:
                self._end_attempt(exit_code=1, has_crashed=error.args[0])

    def _poll(self):
        """Yield the uncommitted inputs. The two partitions interleave at random, or follow each other."""
        numbers = sorted(self.arrived - self.committed - self._failed_calls)
        partitions = [[number for number in numbers if self.locate(number)[0] == index] for index in (0, 1)]
        switch_rate = self._random.choice([0, 0.5, 1])
        self._random.shuffle(partitions)
        while partitions := [numbers for numbers in partitions if numbers]:
            yield partitions[0].pop(0)
            if self._random.random() < switch_rate:
                partitions.reverse()

    def _process(self):
        application = self.application
        for number in list(self._outbox):
            self._send_from_outbox(number)
        batch = []
        for number in self._poll():
            self.fetched.add(number)
            batch.append(number)
            if application.is_called:
                # Nobody repeats a call.
                self._failed_calls.add(number)
            if application.defect == "commits first":
                self.committed.add(number)
            elif application.kind == "outbox":
                self._outbox.append(batch.pop())
                self.committed.add(number)
                self._send_from_outbox(number)
            if len(batch) == application.batch_size:
                self._deliver(batch)
        if application.packing is not None:
            self._deliver(batch)

    def _send_from_outbox(self, number):
        if self._write_results([number]):
            self._outbox.remove(number)

    def _deliver(self, batch):
        application = self.application
        for numbers in [batch] if application.packing else [[number] for number in batch]:
            if self._write_results(numbers):
                continue
            if application.splits_failed_batch:
                for number in numbers:
                    self._write_results([number])
            elif application.kind == "dead letters":
                for number in numbers:
                    self._write_dead_letter(number)
            else:
                raise _ExitError(False)
        self.committed.update(batch)
        batch.clear()

    def _write_dead_letter(self, number):
        self._write(DEAD_LETTERS, [(None, self.application.build_dead_letter(number))])
        if not (self.application.defect or "").startswith("letter"):
            self._dead_lettered.add(number)

    def _list_results(self, number):
        return self.application.list_results(number, offset=self.locate(number)[1])

    def _write_results(self, numbers):
        """Return whether the application takes the writes for successful."""
        application = self.application
        results = [
            result
            for number in numbers
            for result in self._list_results(number)
            if number not in self._unwritten and (find_original(number), result[0]) != (application.dropped, "invoices")
        ]
        writes = [(topic, [(key, value)]) for topic, key, value in results]
        if application.packing is not None:
            topics = dict.fromkeys(topic for topic, _ in writes)
            writes = [(topic, [result[1:] for result in results if result[0] == topic]) for topic in topics]
        successes = [self._write(*write) or self._repeat_previous_write() for write in writes]
        return all(successes) or application.defect == "ignores errors"

    def _repeat_previous_write(self):
        if self.application.defect != "repeats the previous write" or len(self.sent) < 2:
            return False
        return self._write(self.sent[-2].topic, self.sent[-2].results)

    def _write(self, topic, results):
        is_hit = self._hit_number == len(self.sent) + 1
        failure, is_stored = _EFFECTS.get(self.fault.action if is_hit else None, (None, True))
        self.sent.append(Sent(topic, results, failure is None, len(self.attempts)))
        if is_stored:
            self.stored[topic].append(results)
        if failure == "crash":
            raise _ExitError(True)
        return failure is None
