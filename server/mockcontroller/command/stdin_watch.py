"""Implements ``--end-with-stdin``, from before the log is loaded until the process ends."""

from __future__ import annotations

import contextlib
import os
import signal
import threading
from collections.abc import Callable

START_GRACE_S = 5.0
"""How long a start may go on after stdin was closed. With an empty stdin, a mock thus starts and then stops."""

_STDIN_FD = 0
_READ_SIZE = 65536


class StdinWatch:
    """Waits in a thread for the end of stdin, and then ends the process.

    A start that is still unfinished after `START_GRACE_S` is ended by SIGTERM, which works in each of its phases.
    """

    def __init__(self) -> None:
        self._is_armed = threading.Event()
        self._stop: Callable[[], None] = lambda: None
        # The read can't be interrupted, so the thread is abandoned when something else ends the process.
        threading.Thread(target=self._watch, name="stdin", daemon=True).start()

    def arm(self, stop: Callable[[], None]) -> None:
        """Note that ``stop`` can end the process from now on. It is called in the watch's thread."""
        self._stop = stop
        self._is_armed.set()

    def _watch(self) -> None:
        # A stdin that cannot be read counts as closed.
        with contextlib.suppress(OSError):
            while os.read(_STDIN_FD, _READ_SIZE):
                pass
        if self._is_armed.wait(START_GRACE_S):
            self._stop()
        else:
            os.kill(os.getpid(), signal.SIGTERM)
