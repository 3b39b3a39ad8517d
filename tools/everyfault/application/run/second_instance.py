"""The processes of the application's second instance.

The second instance has no attempts of its own. Its requests are recorded with the attempts of the first instance.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import trio

from everyfault.application.run.application_process import ApplicationProcess
from everyfault.application.run.service.pace import SHUTDOWN_TIMEOUT_S

if TYPE_CHECKING:
    from everyfault.process.client_result import ClientResult


class SecondInstance:
    """The state of the application's second instance in one run.

    The instance is *up* from its start until it is stopped or has no restart left.
    """

    def __init__(self) -> None:
        self.results: list[ClientResult] = []
        self.failure: str | None = None
        """The output of the first process of this instance that exited without being stopped, if there was one."""
        self.was_killed = False
        """Whether a process of this instance had to be killed, because it did not exit in time after SIGTERM."""
        self.was_started = False
        self.is_stopping = False
        self._process: ApplicationProcess | None = None
        self._down = trio.Event()

    @property
    def is_up(self) -> bool:
        """Whether the second instance is running or being restarted."""
        return self.was_started and not self._down.is_set()

    @contextmanager
    def keep_up(self) -> Iterator[None]:
        """Return a context in which the second instance counts as up. The block starts and restarts the instance."""
        self.was_started = True
        self.is_stopping = False
        self._down = trio.Event()
        try:
            yield
        finally:
            self._down.set()

    def begin_process(self) -> ApplicationProcess:
        """Create and return the object for the next process of the second instance."""
        self._process = ApplicationProcess(math.inf)
        return self._process

    def end_process(self, result: ClientResult) -> None:
        """Record that the current process of the second instance has ended."""
        assert self._process is not None
        self.was_killed |= result.exit is None and not self._process.has_crashed
        self._process = None
        self.results.append(result)
        if not self.is_stopping and self.failure is None:
            self.failure = result.output

    def list_results(self) -> list[ClientResult]:
        """Return the result of each process of the second instance, including the output so far of a running one."""
        return [*self.results, *([] if self._process is None else [self._process.peek()])]

    async def stop(self, *, is_crash: bool = False) -> None:
        """Stop the second instance with SIGTERM, or kill it if ``is_crash``. Return once the instance is down."""
        if not self.is_up:
            return
        self.is_stopping = True
        if self._process is not None and is_crash:
            self._process.crash()
        elif self._process is not None:
            self._process.terminate(SHUTDOWN_TIMEOUT_S)
        await self._down.wait()
