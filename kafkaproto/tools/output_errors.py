"""What a program does if its output cannot be written: the reader has gone, or the disk is full."""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TextIO, TypeGuard

OUTPUT_FAILED = 120
"""Python's own exit code if it can't flush stdout. Code 1 would be a verdict, such as a blocked upgrade."""

_NO_SPACE = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EFBIG})
"""Only writing raises these, so they need no file name to be attributed to the output."""


def is_output_error(error: BaseException) -> bool:
    """Whether the error is about the program's output, and not about a file that it reads."""
    return isinstance(error, BrokenPipeError) or _is_out_of_space(error)


@contextmanager
def exit_if_output_is_full() -> Iterator[None]:
    """Exit with `OUTPUT_FAILED` and a one-line error if there is no space for the output."""
    try:
        yield
    except (OSError, ExceptionGroup) as raised:
        error = _unwrap(raised)
        if not _is_out_of_space(error):
            raise
        try:
            sys.stdout.flush()
        except OSError:
            _discard(sys.stdout)
        program = Path(sys.argv[0]).name
        with suppress(OSError):
            print(f"{program}: cannot write the output: {error.strerror}", file=sys.stderr)
        sys.exit(OUTPUT_FAILED)


@exit_if_output_is_full()
def flush_output() -> None:
    """Flush, or discard the output if the pipe is closed."""
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except BrokenPipeError:
            _discard(stream)


def _unwrap(error: Exception) -> Exception:
    """The first error in a group, such as trio raises for the tasks of ``tap``."""
    while isinstance(error, ExceptionGroup):
        error = error.exceptions[0]
    return error


def _is_out_of_space(error: BaseException) -> TypeGuard[OSError]:
    return isinstance(error, OSError) and error.errno in _NO_SPACE and error.filename is None


def _discard(stream: TextIO) -> None:
    """Python flushes the stream again at exit, and would report the same error."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
