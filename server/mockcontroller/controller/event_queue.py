"""The controller's event queue: one task calls the queued functions in order.

No event blocks, so each event sees the state exactly as the previous event left it.

Trio switches tasks only at checkpoints, so a task that finds the queue ``idle`` may run an event itself, with the same
effect and order.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Any, TypeVar

import trio

from mockcontroller.controller.promise import Promise
from mockcontroller.state.raft import NotLeaderError

ENDED = "the controller has stopped"
"""The message of the ``trio.ClosedResourceError`` that callers get after the queue has stopped."""

_DEADLINE_TOLERANCE_S = 0.001
"""How much earlier a recomputed deadline must be to count as changed, since the clock advances between readings."""

V = TypeVar("V")
Work = Callable[[], Awaitable[None]]


class EventQueue:
    """Runs events, which are plain functions, one at a time in the order of their submission.

    Call `run` once. The queue needs no bound, because each producer waits for its event's result.
    """

    def __init__(self) -> None:
        self.idle = False
        """Whether the queue's task is waiting for an event."""
        self._events: deque[Callable[[], None]] = deque()
        self._parking_lot = trio.lowlevel.ParkingLot()
        self._nursery: trio.Nursery | None = None
        self._stopped = False
        self._resumed: trio.Event | None = None
        """Exists while the queue is paused."""
        self._unresolved: set[Promise[Any]] = set()
        self._commit_callbacks: list[Callable[[], None]] = []

    @property
    def is_running(self) -> bool:
        """Whether `run` has begun and not ended."""
        return self._nursery is not None

    async def run(self, begin: Callable[[], None]) -> None:
        """Call ``begin``, and then the queued events, until cancelled.

        Other tasks get a turn before each event. Events that are still queued at the end never run, and their waiters
        get ``trio.ClosedResourceError``.
        """
        try:
            async with trio.open_nursery() as self._nursery:
                try:
                    begin()
                    await self._run_events()
                finally:
                    # Other tasks may get a turn after the nursery has closed, and before its block ends.
                    self._nursery = None
        finally:
            self.idle = False
            self._stopped = True
            self._events.clear()
            self.resume()
            for promise in self._unresolved:
                promise.fail(trio.ClosedResourceError(ENDED))

    async def _run_events(self) -> None:
        while True:
            if self._resumed is not None:
                await self._resumed.wait()
            elif self._events:
                await trio.lowlevel.checkpoint()
                if self._resumed is None:
                    event = self._events.popleft()
                    event()
            else:
                self.idle = True
                await self._parking_lot.park()

    def pause(self) -> None:
        """Run no event, and return no result from `wait`, until `resume`."""
        self.idle = False
        self._resumed = trio.Event()

    def resume(self) -> None:
        """End the pause, if there is one."""
        if self._resumed is not None:
            self._resumed.set()
            self._resumed = None
            self._parking_lot.unpark()

    def put(self, event: Callable[[], None]) -> None:
        """Append an event. Raises ``trio.ClosedResourceError`` after the queue has stopped."""
        if self._stopped:
            raise trio.ClosedResourceError(ENDED)
        self.idle = False
        self._events.append(event)
        self._parking_lot.unpark()

    def abort(self, error: Exception) -> None:
        """Make `run` raise ``error`` before any further event, whichever task calls this."""

        def raise_error() -> None:
            raise error

        self.idle = False
        self._events.appendleft(raise_error)
        self._parking_lot.unpark()

    async def put_and_wait(self, event: Callable[[], None]) -> None:
        """Append an event, and return once it has run."""
        has_run = trio.Event()
        self.put(event)
        self.put(has_run.set)
        await has_run.wait()

    async def submit(self, event: Callable[[Promise[V]], None]) -> V:
        """Append an event that receives a new promise, and return that promise's result."""
        promise: Promise[V] = Promise()
        self.put(partial(event, promise))
        return await self.wait(promise)

    async def wait(self, promise: Promise[V]) -> V:
        """Return the result of a promise that an event will resolve.

        Raises ``trio.ClosedResourceError`` if the queue stops first.
        """
        self._unresolved.add(promise)
        try:
            result = await promise.wait()
            while self._resumed is not None:
                await self._resumed.wait()
            return result
        finally:
            self._unresolved.discard(promise)

    def put_later(self, seconds: float, event: Callable[[], None]) -> None:
        """Append an event after a delay."""

        async def put_after_delay() -> None:
            await trio.sleep(seconds)
            self.put(event)

        self.start_soon(put_after_delay)

    def start_soon(self, function: Callable[[], Awaitable[None]]) -> None:
        """Run a background task until the queue stops. Does nothing after that."""
        if self._nursery is not None:
            self._nursery.start_soon(function)

    def on_commit(self, callback: Callable[[], None]) -> None:
        """Register a callback for each commit. Callbacks run in registration order."""
        self._commit_callbacks.append(callback)

    def notify_commit(self) -> None:
        """Call the commit callbacks. The images must already include the committed records."""
        for callback in self._commit_callbacks:
            callback()


class CommitWatcher:
    """Runs ``work`` in the background after each commit that leaves ``is_needed`` true.

    A commit that arrives during the work is checked when the work returns. The work may already have made its last
    decision by then, and an idle mock has no further commit that would start it again.
    """

    def __init__(self, queue: EventQueue, is_needed: Callable[[], bool], work: Work) -> None:
        self._queue = queue
        self._is_needed = is_needed
        self._work = work
        self._running_count = 0
        self._has_unchecked_commit = False
        queue.on_commit(self._check_commit)

    async def run_now(self, work: Work) -> None:
        """Run ``work`` in the caller's task, and start no background work until it ends."""
        self._running_count += 1
        await self._run_and_recheck(work)

    def _check_commit(self) -> None:
        if self._running_count > 0:
            self._has_unchecked_commit = True
            return

        self._has_unchecked_commit = False
        if self._is_needed():
            # Counted before the task starts, since another commit may come first.
            self._running_count += 1
            self._queue.start_soon(partial(self._run_and_recheck, self._work))

    async def _run_and_recheck(self, work: Work) -> None:
        try:
            await work()
        finally:
            self._running_count -= 1
        if self._has_unchecked_commit:
            self._check_commit()


class Timer:
    """Queues ``act`` as an event whenever a deadline has passed.

    * ``seconds_left`` returns the time until the deadline: 0 is now, and infinity is never. It is called again after
      each commit, so an idle mock without a deadline never wakes up.
    * ``act`` may return an async function for longer work, which is awaited outside the queue.
    * While ``is_steady`` returns true, a commit wakes the timer only if it brings the deadline forward.
    """

    def __init__(
        self,
        queue: EventQueue,
        seconds_left: Callable[[], float],
        act: Callable[[], Work | None],
        is_steady: Callable[[], bool] = lambda: False,
    ) -> None:
        self._queue = queue
        self._get_seconds_left = seconds_left
        self._act = act
        self._is_steady = is_steady
        self._deadline = float("inf")
        self._deadline_changed = trio.Event()
        queue.on_commit(self.reschedule)

    async def run(self) -> None:
        """Run until cancelled."""
        while True:
            self._deadline_changed = trio.Event()
            self._deadline = trio.current_time() + self._get_seconds_left()
            with trio.move_on_at(self._deadline):
                await self._deadline_changed.wait()
            if self._get_seconds_left() == 0:
                await self._fire()

    async def _fire(self) -> None:
        # The queue discards an event's return value, so the event stores it here.
        results: list[Work | None] = []
        await self._queue.put_and_wait(lambda: results.append(self._act()))

        work = results[0]
        if work is not None:
            # Leadership may be lost during the work, which is then the next leader's to do.
            with suppress(NotLeaderError):
                await work()

    def reschedule(self) -> None:
        """Wake the timer so that it recomputes its deadline, unless it is steady and the deadline is no earlier."""
        if self._is_steady():
            new_deadline = self._get_seconds_left() + trio.current_time()
            if new_deadline + _DEADLINE_TOLERANCE_S >= self._deadline:
                return
        self._deadline_changed.set()
