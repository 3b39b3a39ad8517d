"""The processes of the second instance. Its requests count among those of the first instance's attempts."""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import trio

from mockcontroller.failure_points.delivery.run.application_process import ApplicationProcess
from mockcontroller.failure_points.delivery.run.service.pace import SHUTDOWN_TIMEOUT_S

if TYPE_CHECKING:
    from mockcontroller.failure_points.process.client_result import ClientResult


class SecondInstance:
    """Its state in one run. It is *up* from its start until it is stopped, or has no restart left."""

    def __init__(self) -> None:
        self.results: list[ClientResult] = []
        self.failure: str | None = None
        """The output of its first process that has exited by itself."""
        self.was_killed = False
        """Whether one of its processes has not exited in time after SIGTERM."""
        self.was_started = False
        self.is_stopping = False
        self._process: ApplicationProcess | None = None
        self._down = trio.Event()

    @property
    def is_up(self) -> bool:
        """Whether it runs, or is being restarted."""
        return self.was_started and not self._down.is_set()

    @contextmanager
    def keep_up(self) -> Iterator[None]:
        """Return the context of a start and its restarts."""
        self.was_started = True
        self.is_stopping = False
        self._down = trio.Event()
        try:
            yield
        finally:
            self._down.set()

    def begin_process(self) -> ApplicationProcess:
        """Return its next process."""
        self._process = ApplicationProcess(math.inf)
        return self._process

    def end_process(self, result: ClientResult) -> None:
        """Note that its current process has ended."""
        assert self._process is not None
        self.was_killed |= result.exit is None and not self._process.has_crashed
        self._process = None
        self.results.append(result)
        if not self.is_stopping and self.failure is None:
            self.failure = result.output

    def list_results(self) -> list[ClientResult]:
        """Return the results of its processes, with the output so far of a running one."""
        return [*self.results, *([] if self._process is None else [self._process.peek()])]

    async def stop(self, *, is_crash: bool = False) -> None:
        """End it with SIGTERM or a crash, and return once it is down."""
        if not self.is_up:
            return
        self.is_stopping = True
        if self._process is not None and is_crash:
            self._process.crash()
        elif self._process is not None:
            self._process.terminate(SHUTDOWN_TIMEOUT_S)
        await self._down.wait()
