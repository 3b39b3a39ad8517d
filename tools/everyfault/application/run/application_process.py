"""One process of the application, and what the runner or a fault has done to that process."""

from __future__ import annotations

import math
import time

import trio

from everyfault.application.run.service.pace import SHUTDOWN_TIMEOUT_S
from everyfault.process.client_process import ClientProcess

_ABORT_GRACE_S = 2.0


class ApplicationProcess(ClientProcess):
    """The process of one attempt. The process counts as hung after ``timeout`` seconds."""

    def __init__(self, timeout: float) -> None:
        super().__init__(timeout)
        self.ended = trio.Event()
        """Set by `RunState` once the process has ended, so that no response can reach the process any more."""
        self.signal_time: float | None = None
        """When the process was first sent SIGTERM, in seconds since 1970."""
        self._timeout = timeout
        self._suspension_count = 0
        self._has_crashed = False
        self._was_deployed = False
        self._was_aborted = False
        self._has_ended_in_hold = False

    @property
    def has_crashed(self) -> bool:
        """Whether a fault has killed the process."""
        return self._has_crashed

    @property
    def was_deployed(self) -> bool:
        """Whether a fault has sent SIGTERM to the process, as a deployment does."""
        return self._was_deployed

    @property
    def was_aborted(self) -> bool:
        """Whether the runner has ended the process early, because the run cannot succeed."""
        return self._was_aborted

    @property
    def has_ended_in_hold(self) -> bool:
        """Whether the process ended before a crash fault could kill it, while that fault was holding its request."""
        return self._has_ended_in_hold

    def terminate(self, grace_s: float) -> None:
        if not self.is_terminating:
            self.signal_time = time.time()
        super().terminate(grace_s)

    def crash(self) -> None:
        """Kill the process, to simulate a crash.

        The proxy runs in the same event loop as this method, so the process dies before it can react to its closed
        connection.
        """
        self._has_crashed = True
        self.scope.cancel()

    def crash_unless_ended(self) -> None:
        """Kill the process after a fault has held its request. If the process has already ended, only record that."""
        if self.ended.is_set():
            self._has_ended_in_hold = True
        else:
            self.crash()

    def deploy(self, hold_s: float) -> None:
        """Stop the process with SIGTERM, as a deployment does.

        A fault holds a request of the process for ``hold_s`` seconds. That time is added to the shutdown timeout.
        """
        self._was_deployed = True
        self.terminate(hold_s + SHUTDOWN_TIMEOUT_S)

    def abort(self) -> None:
        """End the process of a run that cannot succeed. This uses SIGTERM, which also reaches a container."""
        self._was_aborted = True
        self.terminate(_ABORT_GRACE_S)

    def allow_for_hold(self, hold_s: float) -> None:
        """If the process is shutting down, give it ``hold_s`` seconds plus the whole shutdown timeout to exit.

        A service may send a request only during its shutdown. It must not be killed for being slow while a fault holds
        that request.
        """
        if self.is_terminating:
            self.terminate(hold_s + SHUTDOWN_TIMEOUT_S)

    def suspend_timeout(self) -> None:
        """Remove the time limit of the process, until each suspension has been ended by a `restart_timeout`."""
        self._suspension_count += 1
        self.scope.relative_deadline = math.inf

    def restart_timeout(self) -> None:
        """End one suspension of the time limit. After the last one, the time limit starts again from zero.

        The limit is the shutdown timeout if the process is shutting down, and otherwise the timeout for its work.
        """
        self._suspension_count = max(self._suspension_count - 1, 0)
        if self._suspension_count:
            return
        seconds = SHUTDOWN_TIMEOUT_S if self.is_terminating else self._timeout
        self.scope.relative_deadline = seconds
