"""Print lines of styled segments: on a terminal in colours and through a pager, and plain everywhere else."""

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


@contextmanager
def bulk_output() -> Iterator[None]:
    """Prepare for long output: buffer it even under PYTHONUNBUFFERED, and collect garbage less often."""
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout is sys.__stdout__:
        sys.stdout.reconfigure(write_through=sys.stdout.isatty())
    thresholds = gc.get_threshold()
    gc.set_threshold(100_000)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)


def wants_colours() -> bool:
    """Whether stdout is a terminal that shows colours, and ``NO_COLOR`` does not forbid them."""
    return sys.stdout.isatty() and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def terminal_width() -> int | None:
    """The width of stdout, or ``None`` if it is not a terminal."""
    return shutil.get_terminal_size().columns if sys.stdout.isatty() else None


def print_lines(lines: Iterable[Sequence[tuple[str, str]]], *, in_pages: bool = True) -> None:
    """Print each line of (style, text) segments. What a terminal would obey is escaped.

    Output longer than the terminal goes through the user's pager, if ``in_pages`` is set.
    """
    lines = iter(lines)
    height = shutil.get_terminal_size().lines if in_pages and sys.stdout.isatty() else 0
    first = list(islice(lines, height))
    with _pager() if height and len(first) == height else _stdout() as output:
        _write(chain(first, lines), output)


def _write(lines: Iterable[Sequence[tuple[str, str]]], output: IO[str]) -> None:
    if not wants_colours():
        output.writelines(visible("".join([text for _, text in line])).rstrip() + "\n" for line in lines)
        return
    from rich.console import Console
    from rich.text import Text

    console = Console(file=output, force_terminal=True, highlight=False, soft_wrap=True)
    for line in lines:
        console.print(Text.assemble(*((visible(text), _STYLES.get(style, "")) for style, text in line)))


@contextmanager
def _stdout() -> Iterator[IO[str]]:
    yield sys.stdout


@contextmanager
def _pager() -> Iterator[IO[str]]:
    """The input of ``PAGER`` or less, if installed. The user may quit it early."""
    command = shlex.split(os.environ.get("PAGER", "less"))
    if not command or shutil.which(command[0]) is None:
        yield sys.stdout
        return
    sys.stdout.flush()
    # As for git: less shows colours, and leaves what it showed on the terminal.
    with (
        suppress(BrokenPipeError, KeyboardInterrupt),
        subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            encoding="utf-8",
            errors="backslashreplace",
            env={"LESS": "FRX", **os.environ},
        ) as process,
    ):
        assert process.stdin is not None
        yield process.stdin
