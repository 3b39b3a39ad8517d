"""Runs ``mock-broker`` as a subprocess."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import IO, Any, NamedTuple

COMMAND = (sys.executable, "-m", "mockcontroller.mock_broker")
TIMEOUT_S = 60.0


class ExitResult(NamedTuple):
    code: int
    stdout: str


class RunResult(NamedTuple):
    code: int
    stdout: str
    stderr: str


class Process:
    """A running mock broker whose stderr goes to ``log``."""

    def __init__(self, log: IO[str], *options: str) -> None:
        self._log = log
        self.popen = subprocess.Popen([*COMMAND, *options], stdout=subprocess.PIPE, stderr=log, text=True)

    def ready(self) -> dict[str, Any]:
        """Wait for the ready line, and return its fields."""
        assert self.popen.stdout is not None
        line = self.popen.stdout.readline()
        assert line, self.log()
        return json.loads(line)

    def end(self, signal_number: signal.Signals = signal.SIGTERM) -> ExitResult:
        """Send a signal and wait for the exit. The result's ``stdout`` excludes a ready line that was read."""
        self.popen.send_signal(signal_number)
        assert self.popen.stdout is not None
        stdout = self.popen.stdout.read()
        return ExitResult(self.popen.wait(TIMEOUT_S), stdout)

    def log(self) -> str:
        self._log.seek(0)
        return self._log.read()


@contextmanager
def running_broker_process(*options: str) -> Iterator[Process]:
    """Start a mock broker, and kill it on exit if it still runs."""
    with tempfile.TemporaryFile("w+", encoding="utf-8") as log:
        process = Process(log, *options)
        try:
            yield process
        finally:
            if process.popen.poll() is None:
                process.popen.kill()
                process.popen.wait(TIMEOUT_S)
            assert process.popen.stdout is not None
            process.popen.stdout.close()


def run(*options: str) -> RunResult:
    """Run a mock broker that exits by itself, and return its exit code, stdout and stderr."""
    result = subprocess.run([*COMMAND, *options], capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    return RunResult(result.returncode, result.stdout, result.stderr)


def poll_until(condition: Callable[[], bool]) -> None:
    """Poll until the condition holds, and fail after ``TIMEOUT_S``."""
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)
