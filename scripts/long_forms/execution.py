"""Runs one command under the supervisor, and shows its log as it grows."""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

from scripts.long_forms import supervisor
from scripts.long_forms.form import Command
from scripts.long_forms.parts import RESULTS_VARIABLE

_POLL_S = 0.2


def execute(command: Command, *, directory: Path, log_path: Path, parts_path: Path, lock_descriptor: int) -> int:
    """Return the command's exit code. An exception, such as that of Ctrl-C, first ends all of its processes.

    The command writes to the log and not to a pipe, so that it can still clean up if this process is killed.
    The supervisor shares the lock, so that no further run of the form begins before that has ended.
    """
    # Where CI is true, a test that lacks Java or another program fails instead of being skipped.
    environment = {**os.environ, "CI": "true", RESULTS_VARIABLE: str(parts_path), **command.variables}
    log_path.write_text(f"$ {command}\n", "utf-8")
    with log_path.open("ab") as log_writer, log_path.open("rb") as log_reader:
        process = subprocess.Popen(
            [sys.executable, "-I", supervisor.__file__, *command.arguments],
            cwd=directory,
            env=environment,
            stdin=subprocess.PIPE,
            stdout=log_writer,
            stderr=subprocess.STDOUT,
            pass_fds=[lock_descriptor],
            start_new_session=True,
        )
        try:
            _follow_log(process, log_reader)
        finally:
            assert process.stdin is not None
            process.stdin.close()
            _follow_log(process, log_reader)
    return process.returncode


def _follow_log(process: subprocess.Popen[bytes], log: BinaryIO) -> None:
    while process.returncode is None:
        with suppress(subprocess.TimeoutExpired):
            process.wait(_POLL_S)
        sys.stdout.buffer.write(log.read())
        sys.stdout.buffer.flush()
