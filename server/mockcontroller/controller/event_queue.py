"""The controller's event queue: one task calls the queued functions in order.

No event blocks, so each sees the state exactly as the previous one left it.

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

V = TypeVar("V")
Work = Callable[[], Awaitable[None]]


class EventQueue:
    """Call `run` once. The queue needs no bound, because each producer waits for its event's result."""

    def __init__(self) -> None:
        self.idle = False
        """Whether the task waits for something to do."""
        self._events: deque[Callable[[], None]] = deque()
        self._attendant = trio.lowlevel.ParkingLot()
        self._nursery: trio.Nursery | None = None
        self._ended = False
        self._unresolved: set[Promise[Any]] = set()
        self._on_commit: list[Callable[[], None]] = []

    async def run(self, begin: Callable[[], None]) -> None:
        """Call ``begin``, and then the functions in the queue, until cancelled. Other tasks have a turn before each.

        Events still queued at the end never run, and their waiters get ``trio.ClosedResourceError``.
        """
        try:
            async with trio.open_nursery() as self._nursery:
                begin()
                while True:
                    if self._events:
                        await trio.lowlevel.checkpoint()
                        self._events.popleft()()
                    else:
                        self.idle = True
                        await self._attendant.park()
        finally:
            self.idle, self._ended, self._nursery = False, True, None
            self._events.clear()
            for promise in self._unresolved:
                promise.fail(trio.ClosedResourceError(ENDED))

    # -- Events

    def put(self, event: Callable[[], None]) -> None:
        """Append an event. Raises ``trio.ClosedResourceError`` after the queue has stopped."""
        if self._ended:
            raise trio.ClosedResourceError(ENDED)
        self.idle = False
        self._events.append(event)
        self._attendant.unpark()

    async def do(self, event: Callable[[], None]) -> None:
        """Put a function into the queue, and return once it was called."""
        done = trio.Event()
        self.put(event)
        self.put(done.set)
        await done.wait()

    async def ask(self, event: Callable[[Promise[V]], None]) -> V:
        """Append an event that receives a new promise, and return that promise's result."""
        promise: Promise[V] = Promise()
        self.put(partial(event, promise))
        return await self.wait(promise)

    async def wait(self, promise: Promise[V]) -> V:
        """Wait for a promise that the task has given. Raises ``trio.ClosedResourceError`` if the task ends before."""
        self._unresolved.add(promise)
        try:
            return await promise.wait()
        finally:
            self._unresolved.discard(promise)

    def later(self, seconds: float, event: Callable[[], None]) -> None:
        """Put a function into the queue after a delay."""

        async def wait() -> None:
            await trio.sleep(seconds)
            self.put(event)

        self.start_soon(wait)

    # -- Background tasks

    def start_soon(self, function: Callable[[], Awaitable[None]]) -> None:
        """Run a background task until the queue stops. Does nothing after that."""
        if self._nursery is not None:
            self._nursery.start_soon(function)

    # -- Commit callbacks

    def on_commit(self, callback: Callable[[], None]) -> None:
        """Register a callback for each commit. Callbacks run in registration order."""
        self._on_commit.append(callback)

    def committed(self) -> None:
        """Call the functions that wait for a commit. The images must have what was committed already."""
        for callback in self._on_commit:
            callback()


class Timer:
    """Queues ``act`` whenever its deadline has passed.

    ``seconds_left`` returns the time until the deadline: 0 is now, and infinity never.

    It is evaluated again after each commit, so an idle mock without a deadline never wakes up.
    """

    def __init__(
        self,
        task: EventQueue,
        seconds_left: Callable[[], float],
        act: Callable[[], Work | None],
        is_steady: Callable[[], bool] = lambda: False,
    ) -> None:
        """``act`` may return longer work, which is awaited outside the queue. While ``is_steady``, a commit wakes the
        timer only if it brings the deadline forward.
        """
        self._task = task
        self._seconds_left = seconds_left
        self._act = act
        self._is_steady = is_steady
        self._deadline = float("inf")
        self._changed = trio.Event()
        task.on_commit(self.look)

    async def run(self) -> None:
        """Run until cancelled."""
        while True:
            self._changed = trio.Event()
            self._deadline = trio.current_time() + self._seconds_left()
            with trio.move_on_at(self._deadline):
                await self._changed.wait()
            if self._seconds_left() == 0:
                await self._fire()

    async def _fire(self) -> None:
        work: list[Work | None] = []
        await self._task.do(lambda: work.append(self._act()))
        if work[0] is not None:
            with suppress(NotLeaderError):
                await work[0]()

    def look(self) -> None:
        """Recompute the deadline."""
        if not self._is_steady() or self._seconds_left() + trio.current_time() + 0.001 < self._deadline:
            self._changed.set()
