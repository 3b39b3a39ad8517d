"""Runs ``kafka-upgrade`` on a pseudo-terminal."""

import errno
import os
import re
import subprocess
import sys
import termios
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

ROWS = 24
ERASE_LINE = "\x1b[2K"

_PROGRAM = Path(sys.executable).with_name("kafka-upgrade")
_COMMAND = re.compile(r"(\$| +) (kafka-[a-z-]+|sh) ")
_TABLE_ROW = re.compile(r"  \w.*\S  +\S")


@contextmanager
def running_on_terminal(arguments: Sequence[str], columns: int, directory: Path) -> Iterator[Iterator[str]]:
    """Start the command without input, and yield the lines of its stdout and stderr."""
    controller, terminal = os.openpty()
    termios.tcsetwinsize(terminal, (ROWS, columns))
    options = {"stdin": subprocess.DEVNULL, "stdout": terminal, "stderr": terminal, "cwd": directory}
    with (
        os.fdopen(controller, "rb") as screen,
        subprocess.Popen([_PROGRAM, *arguments], env=os.environ | {"TERM": "dumb"}, **options) as process,
    ):
        os.close(terminal)
        try:
            yield _iter_lines(screen)
        finally:
            process.terminate()


def _iter_lines(screen: BinaryIO) -> Iterator[str]:
    try:
        for line in screen:
            yield line.decode().rstrip()
    except OSError as error:
        # Linux reports the end of the output in this way.
        if error.errno != errno.EIO:
            raise


def list_wide_prose(lines: Iterable[str], columns: int) -> list[str]:
    """Return the lines that a terminal would break, other than commands and the rows of tables."""
    return [line for line in lines if len(line) > columns and not _COMMAND.match(line) and not _TABLE_ROW.match(line)]
