"""The controller's task, which calls the functions that others put into its queue, one after the other.

None of these functions waits. So each finds what the task owns just as the one before left it.

Trio runs one task at a time, and changes to another only where a task waits. So a task that finds the controller's task
``idle`` may call a function itself instead of putting it into the queue. The effect and the order are the same.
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
    """`run` may be called once. The queue needs no limit, because whoever puts a function there waits for its
    outcome.
    """

    def __init__(self) -> None:
        self.idle = False
        """Whether the task waits for something to do."""
        self._events: deque[Callable[[], None]] = deque()
        self._attendant = trio.lowlevel.ParkingLot()
        self._nursery: trio.Nursery | None = None
        self._ended = False
        self._unkept: set[Promise[Any]] = set()
        self._on_commit: list[Callable[[], None]] = []

    async def run(self, begin: Callable[[], None]) -> None:
        """Call ``begin``, and then the functions in the queue, until cancelled. Other tasks have a turn before each.

        Functions that are still in the queue at the end are never called. Whoever waits for one gets
        ``trio.ClosedResourceError``.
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
            for promise in self._unkept:
                promise.fail(trio.ClosedResourceError(ENDED))

    # -- in the task

    def put(self, event: Callable[[], None]) -> None:
        """Have a function called after all that are in the queue. Raises ``trio.ClosedResourceError`` after the end."""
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
        """Put a function into the queue that gets a new promise. Returns the value that the promise is kept with."""
        promise: Promise[V] = Promise()
        self.put(partial(event, promise))
        return await self.wait(promise)

    async def wait(self, promise: Promise[V]) -> V:
        """Wait for a promise that the task has given. Raises ``trio.ClosedResourceError`` if the task ends before."""
        self._unkept.add(promise)
        try:
            return await promise.wait()
        finally:
            self._unkept.discard(promise)

    def later(self, seconds: float, event: Callable[[], None]) -> None:
        """Put a function into the queue after a delay."""

        async def wait() -> None:
            await trio.sleep(seconds)
            self.put(event)

        self.start_soon(wait)

    # -- beside it

    def start_soon(self, function: Callable[[], Awaitable[None]]) -> None:
        """Run a function beside this task, until that ends at the latest. Does nothing if it has ended."""
        if self._nursery is not None:
            self._nursery.start_soon(function)

    # -- after a commit

    def on_commit(self, callback: Callable[[], None]) -> None:
        """Have a function called after each commit, after those that were registered before."""
        self._on_commit.append(callback)

    def committed(self) -> None:
        """Call the functions that wait for a commit. The images must have what was committed already."""
        for callback in self._on_commit:
            callback()


class Timer:
    """Calls a function in the task whenever its time has come.

    ``seconds_left`` says how long it takes until ``act`` may have to be called: 0 is now, and infinity never.

    It is asked again after each commit. So while there is nothing to watch, nothing is timed, and an idle mock does not
    wake up.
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
