"""Handles output that cannot be written, because the pipe is closed or the disk is full."""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TextIO, TypeGuard

OUTPUT_FAILED = 120
"""Python's own exit code if it cannot flush stdout. Code 1 would be read as a result, such as a blocked upgrade."""

_NO_SPACE = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EFBIG})
"""Only a write causes these errors, so without a file name they are attributed to the output."""


def is_output_error(error: BaseException) -> bool:
    """Return whether the error concerns the program's output, and not a file that it reads."""
    return isinstance(error, BrokenPipeError) or _is_out_of_space(error)


@contextmanager
def exit_if_output_is_full() -> Iterator[None]:
    """Exit with `OUTPUT_FAILED` and a one-line error if there is no space for the output."""
    try:
        yield
    except (OSError, ExceptionGroup) as raised:
        error = find_first_error(raised)
        if not _is_out_of_space(error):
            raise

        try:
            sys.stdout.flush()
        except OSError:
            redirect_to_devnull(sys.stdout)

        program = Path(sys.argv[0]).name
        # stderr may be on the same full disk.
        with suppress(OSError):
            print(f"{program}: cannot write the output: {error.strerror}", file=sys.stderr)
        sys.exit(OUTPUT_FAILED)


@exit_if_output_is_full()
def flush_output() -> None:
    """Flush stdout and stderr. The output of a stream whose pipe is closed is discarded."""
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except BrokenPipeError:
            redirect_to_devnull(stream)


def find_first_error(error: Exception) -> Exception:
    """Return the first error of a possibly nested group, such as trio raises for the tasks of ``tap``."""
    while isinstance(error, ExceptionGroup):
        error = error.exceptions[0]
    return error


def _is_out_of_space(error: BaseException) -> TypeGuard[OSError]:
    return isinstance(error, OSError) and error.errno in _NO_SPACE and error.filename is None


def redirect_to_devnull(stream: TextIO) -> None:
    """Discard the stream's output, since Python flushes it again at exit and would report the same error."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
