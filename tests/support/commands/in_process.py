"""Runs a program in this process."""

from __future__ import annotations

import contextlib
import io
from collections.abc import Callable
from typing import NamedTuple


class RunResult(NamedTuple):
    """The exit code, stdout and stderr of a program."""

    code: int
    out: str
    err: str


def run(main: Callable[[list[str]], int], *arguments: object) -> RunResult:
    """Call a program's ``main`` with the arguments as strings, and capture its output."""
    with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(io.StringIO()) as err:
        try:
            code: object = main([str(argument) for argument in arguments])
        except SystemExit as exit_request:
            code = exit_request.code
    return RunResult(int(str(code)), out.getvalue(), err.getvalue())
