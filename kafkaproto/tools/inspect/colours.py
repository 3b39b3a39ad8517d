"""Prints lines of styled segments: in colour and through a pager on a terminal, and as plain text elsewhere."""

from __future__ import annotations

import gc
import io
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import chain, islice
from typing import IO

from kafkaproto.tools.runner import visible

_STYLES = {
    "title": "bold",
    "head": "dim",
    "place": "cyan",
    "bytes": "yellow",
    "name": "bold",
    "type": "dim",
    "value": "green",
    "note": "magenta",
    "fault": "bold red",
    "added": "green",
    "removed": "red",
    "changed": "yellow",
}
"""The ``rich`` style for each style name that a segment may have. A segment with any other name is printed plain."""

_BULK_GC_THRESHOLD = 100_000
"""The net number of allocations between two garbage collections during long output."""


@contextmanager
def bulk_output() -> Iterator[None]:
    """Prepare for long output: buffer it even under PYTHONUNBUFFERED, and collect garbage less often."""
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout is sys.__stdout__:
        sys.stdout.reconfigure(write_through=sys.stdout.isatty())
    thresholds = gc.get_threshold()
    gc.set_threshold(_BULK_GC_THRESHOLD)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)


def wants_colours() -> bool:
    """Return whether stdout is a terminal that shows colours, and ``NO_COLOR`` does not forbid them."""
    return sys.stdout.isatty() and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def terminal_width() -> int | None:
    """Return the width of stdout in columns, or ``None`` if it is not a terminal."""
    return shutil.get_terminal_size().columns if sys.stdout.isatty() else None


def print_lines(lines: Iterable[Sequence[tuple[str, str]]], *, in_pages: bool = True) -> None:
    """Print lines of (style, text) segments, with terminal control characters escaped.

    With ``in_pages``, output that fills the terminal goes through the user's pager.
    """
    if not in_pages or not sys.stdout.isatty():
        _write_lines(lines, sys.stdout)
        return

    height = shutil.get_terminal_size().lines
    remaining_lines = iter(lines)
    first_page = list(islice(remaining_lines, height))
    all_lines = chain(first_page, remaining_lines)
    fills_terminal = height > 0 and len(first_page) == height
    if fills_terminal:
        with _open_pager() as pager:
            _write_lines(all_lines, pager)
    else:
        _write_lines(all_lines, sys.stdout)


def _write_lines(lines: Iterable[Sequence[tuple[str, str]]], output: IO[str]) -> None:
    if wants_colours():
        _write_coloured_lines(lines, output)
        return
    for line in lines:
        plain_text = "".join([text for _, text in line])
        output.write(visible(plain_text).rstrip() + "\n")


def _write_coloured_lines(lines: Iterable[Sequence[tuple[str, str]]], output: IO[str]) -> None:
    from rich.console import Console
    from rich.text import Text

    console = Console(file=output, force_terminal=True, highlight=False, soft_wrap=True)
    if console.legacy_windows or console.color_system is None:
        # These terminals have no escape sequences. On others, a call for each line would take most of the time.
        for line in lines:
            console.print(Text.assemble(*[(visible(text), _STYLES.get(style, "")) for style, text in line]))
        return

    templates = {name: console.get_style(style).render("%s") for name, style in _STYLES.items()}
    for line in lines:
        output.write("".join([templates.get(style, "%s") % visible(text) for style, text in line if text]) + "\n")


@contextmanager
def _open_pager() -> Iterator[IO[str]]:
    """Start ``PAGER``, or less by default, and yield its input. Yields stdout if the pager is not installed."""
    command = shlex.split(os.environ.get("PAGER", "less"))
    if not command or shutil.which(command[0]) is None:
        yield sys.stdout
        return

    sys.stdout.flush()
    # These are git's defaults: less shows colours, and leaves its output on the terminal.
    environment = {"LESS": "FRX", **os.environ}
    # The user may quit the pager before the output ends.
    with (
        suppress(BrokenPipeError, KeyboardInterrupt),
        subprocess.Popen(
            command, stdin=subprocess.PIPE, encoding="utf-8", errors="backslashreplace", env=environment
        ) as process,
    ):
        assert process.stdin is not None
        yield process.stdin
