"""The line on which a terminal shows the progress of long work, or what a command is waiting for."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

from kafkaproto.tools.runner import visible

if TYPE_CHECKING:
    from rich.live import Live

SHOWN_AFTER_S = 1.0
"""How long work runs before its progress is shown."""
EVERY_S = 0.2
"""The minimum interval between updates of the progress."""

_Report = TypeVar("_Report")


class StatusLine:
    """One line on stderr, if that is a terminal that can rewrite a line. Erase it before any other output.

    A terminal that has been closed must not abort the work, so each method ignores errors of the stream.
    """

    def __init__(self) -> None:
        self.is_terminal = sys.stderr is not None and sys.stderr.isatty()
        self._live: Live | None = None

    @property
    def is_shown(self) -> bool:
        """Whether the line is on the screen."""
        return self._live is not None

    def show(self, text: str) -> None:
        """Replace the line by this text, which is cut off at the terminal's width."""
        if not self.is_terminal:
            return
        from rich.text import Text

        with suppress(OSError):
            self._live = self._live or _start_display()
            if self._live is not None:
                self._live.update(Text(visible(text), no_wrap=True, overflow="crop"), refresh=True)

    def follow(self, format_report: Callable[[_Report], str]) -> Callable[[_Report], None]:
        """Return a callback for frequent reports of progress. It shows none of work that ends soon after its first."""
        next_update: float | None = None

        def show_report(report: _Report) -> None:
            nonlocal next_update
            now = time.monotonic()
            if next_update is None:
                next_update = now + SHOWN_AFTER_S
            if now >= next_update:
                next_update = now + EVERY_S
                self.show(format_report(report))

        return show_report

    def erase(self) -> None:
        """Remove the line, if it is shown."""
        live, self._live = self._live, None
        if live is not None:
            with suppress(OSError):
                live.stop()


def _start_display() -> Live | None:
    """Return a running display, or ``None`` if the terminal cannot rewrite a line."""
    from rich.console import Console
    from rich.live import Live

    console = Console(stderr=True)
    if not console.is_interactive:
        return None
    live = Live(console=console, auto_refresh=False, transient=True, redirect_stdout=False, redirect_stderr=False)
    live.start()
    # rich hides the cursor, which would stay hidden if the process were killed or suspended.
    console.show_cursor()
    return live
