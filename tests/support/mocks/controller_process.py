"""Runs `mock-controller` as a subprocess, as its users start it."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType
from typing import IO, Any, Self

from tests.support.forked_programs import run_module

COMMAND = (sys.executable, "-m", "mockcontroller")
TIMEOUT_S = 60.0


@dataclass(frozen=True, slots=True)
class ProcessResult:
    returncode: int
    stdout: str
    stderr: str


def run_mock_controller(*options: str, env: Mapping[str, str] | None = None) -> ProcessResult:
    """Run the program with options that make it exit by itself. With ``env`` it gets a new interpreter."""
    if env is None:
        completed = run_module("mockcontroller", *options)
    else:
        completed = subprocess.run(
            [*COMMAND, *options], capture_output=True, text=True, timeout=TIMEOUT_S, check=False, env=os.environ | env
        )
    return ProcessResult(completed.returncode, completed.stdout, completed.stderr)


class MockProcess:
    """A context manager that starts a mock, waits for its ready line, and sends SIGTERM on exit."""

    def __init__(self, *options: str, env: Mapping[str, str] | None = None) -> None:
        self._options = options
        self._env = os.environ | dict(env or {})
        self.ready: dict[str, Any] = {}
        self.process: subprocess.Popen[str]
        self._log: IO[str]

    def __enter__(self) -> Self:
        # A file, since an unread pipe would block the process once it is full.
        self._log = tempfile.TemporaryFile("w+", encoding="utf-8")
        command = [*COMMAND, "--listen", "127.0.0.1:0", *self._options]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=self._log, text=True, env=self._env)
        assert self.process.stdout is not None
        line = self.process.stdout.readline()
        assert line, f"the mock exited before it was ready: {self.log()}"
        self.ready = json.loads(line)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self.process.poll() is None:
            self.process.terminate()
            self.process.wait(TIMEOUT_S)
        assert self.process.stdout is not None
        self.process.stdout.close()
        self._log.close()

    @property
    def port(self) -> int:
        _, _, port = self.ready["bootstrap_controller"].rpartition(":")
        return int(port)

    def end(self, signal_number: signal.Signals = signal.SIGTERM) -> ProcessResult:
        """Send a signal and wait for the exit. The result's ``stdout`` excludes the ready line."""
        self.process.send_signal(signal_number)
        assert self.process.stdout is not None
        stdout = self.process.stdout.read()
        return ProcessResult(self.process.wait(TIMEOUT_S), stdout, self.log())

    def log(self) -> str:
        """Return what the process has written to stderr so far."""
        self._log.seek(0)
        return self._log.read()

    def peak_memory(self) -> int | None:
        """Return the peak resident memory in bytes, or None if the system does not report it."""
        status = Path(f"/proc/{self.process.pid}/status")
        if not status.exists():
            return None
        line = next(line for line in status.read_text(encoding="ascii").splitlines() if line.startswith("VmHWM"))
        _label, kibibytes, _unit = line.split()
        return int(kibibytes) * 1024
