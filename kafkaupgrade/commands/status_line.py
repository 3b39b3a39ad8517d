"""The line on which a terminal shows what ``kafka-upgrade`` is waiting for."""

from __future__ import annotations

import os
import sys
from contextlib import suppress

from kafkaproto.kraft.log_reading.progress import ProgressLine
from kafkaproto.tools.runner import visible
from kafkaupgrade.inspection.wait_clock import WaitStatus

_DEFAULT_COLUMNS = 80


class StatusLine:
    """Shows a wait on stderr, if that is a terminal. Erase it before any other output.

    A terminal that has been closed must not abort a restart, so each method ignores errors of the stream.
    """

    def __init__(self) -> None:
        self.is_terminal = sys.stderr is not None and sys.stderr.isatty()
        self.is_shown = False
        self._line = ProgressLine("") if self.is_terminal else None

    def show(self, status: WaitStatus) -> None:
        """Replace the line by a wait."""
        node = "" if status.node_id is None else f"[node {status.node_id}] "
        text = f"({status.format_times()}) {node}{status.reason}"
        if status.progress:
            text = f"{status.progress} | {text}"
        self.show_text(text)

    def show_text(self, text: str) -> None:
        """Replace the line by this text."""
        if self._line is None:
            return
        with suppress(OSError):
            # A line that wraps could not be rewritten.
            columns = os.get_terminal_size(sys.stderr.fileno()).columns or _DEFAULT_COLUMNS
            self._line.show(visible(text)[: columns - 1])
            self.is_shown = True

    def erase(self) -> None:
        """Remove the line, if it is shown."""
        self.is_shown = False
        if self._line is not None:
            with suppress(OSError):
                self._line.end()
