"""One process of the application, and what the runner or a fault has done to it."""

from __future__ import annotations

import math
import time

import trio

from mockcontroller.failure_points.delivery.run.service.pace import SHUTDOWN_TIMEOUT_S
from mockcontroller.failure_points.process.client_process import ClientProcess

_ABORT_GRACE_S = 2.0


class ApplicationProcess(ClientProcess):
    """The process of one attempt. It counts as hung after ``timeout`` seconds."""

    def __init__(self, timeout: float) -> None:
        super().__init__(timeout)
        self.ended = trio.Event()
        """Set by the run's state, once no response can reach the process."""
        self.signal_time: float | None = None
        """When it has got SIGTERM, in seconds since 1970."""
        self._timeout = timeout
        self._suspension_count = 0
        self._has_crashed = False
        self._was_deployed = False
        self._was_aborted = False
        self._has_ended_in_hold = False

    @property
    def has_crashed(self) -> bool:
        """Whether a fault has killed it."""
        return self._has_crashed

    @property
    def was_deployed(self) -> bool:
        """Whether a fault has sent it SIGTERM."""
        return self._was_deployed

    @property
    def was_aborted(self) -> bool:
        """Whether the runner has ended it, since the run cannot succeed."""
        return self._was_aborted

    @property
    def has_ended_in_hold(self) -> bool:
        """Whether it has ended while a crash held its request."""
        return self._has_ended_in_hold

    def terminate(self, grace_s: float) -> None:
        if not self.is_terminating:
            self.signal_time = time.time()
        super().terminate(grace_s)

    def crash(self) -> None:
        """Kill it. The proxy runs in this event loop, so it dies before it can react to its closed connection."""
        self._has_crashed = True
        self.scope.cancel()

    def crash_unless_ended(self) -> None:
        """Kill it, unless it has ended during the hold."""
        if self.ended.is_set():
            self._has_ended_in_hold = True
        else:
            self.crash()

    def deploy(self, hold_s: float) -> None:
        """Stop it as a deployment does. The time for which its request is held does not count against its shutdown."""
        self._was_deployed = True
        self.terminate(hold_s + SHUTDOWN_TIMEOUT_S)

    def abort(self) -> None:
        """End it with SIGTERM, which reaches a service in a container too."""
        self._was_aborted = True
        self.terminate(_ABORT_GRACE_S)

    def allow_for_hold(self, hold_s: float) -> None:
        """Extend its shutdown. A service may send a request only then, and must not be killed for its hold."""
        if self.is_terminating:
            self.terminate(hold_s + SHUTDOWN_TIMEOUT_S)

    def suspend_timeout(self) -> None:
        """Let it run without a limit until as many calls of `restart_timeout`."""
        self._suspension_count += 1
        self.scope.relative_deadline = math.inf

    def restart_timeout(self) -> None:
        """Give it the whole time again, for its work or its shutdown."""
        self._suspension_count = max(self._suspension_count - 1, 0)
        if self._suspension_count:
            return
        seconds = SHUTDOWN_TIMEOUT_S if self.is_terminating else self._timeout
        self.scope.relative_deadline = seconds
