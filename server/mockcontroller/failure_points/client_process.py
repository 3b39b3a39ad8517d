"""One process of a command, which other tasks can stop or kill."""

from __future__ import annotations

import math
import os
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from typing import IO, NamedTuple

import trio

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.real_kafka.process_group import IN_NEW_GROUP, has_descendants, kill_session, terminate_session

OUTPUT_BYTES = 20_000
"""How much of the end of a client's output is kept."""
_DESCENDANT_POLL_S = 0.05


class ClientResult(NamedTuple):
    """The result of one run. ``exit`` is 0 for success, and ``None`` after a timeout.

    ``value`` is what ``--compare-output`` compares: a command's standard output, or a function's return value.
    """

    exit: int | None
    output: str = ""
    value: object = None


class ClientProcess:
    """A process in its own session. It is killed when `scope` is cancelled, or after ``timeout`` seconds."""

    def __init__(self, timeout: float = math.inf) -> None:
        self.scope = trio.CancelScope(relative_deadline=timeout)
        self.is_terminating = False
        self._process: trio.Process | None = None
        self._stdout: IO[bytes] | None = None

    async def run(
        self, arguments: Sequence[str], *, keeps_stdout: bool, environment: Mapping[str, str] | None = None
    ) -> ClientResult:
        """Run the process until it exits, and then kill what is left. Raises `OptionError` if it cannot start."""
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as separate_stdout:
            # A shared file keeps both streams in order. A comparison needs stdout alone, without retry warnings.
            stdout = separate_stdout if keeps_stdout else output
            try:
                process = await trio.lowlevel.open_process(
                    arguments, stdin=subprocess.DEVNULL, stdout=stdout, stderr=output, env=environment, **IN_NEW_GROUP
                )
            except OSError as error:
                raise OptionError(f"{arguments[0]}: {error.strerror}") from None
            self._stdout = separate_stdout
            await self._wait(process)

            exit_code = None if self.scope.cancelled_caught else process.returncode
            separate_stdout.seek(0)
            stdout_text = separate_stdout.read().decode("utf-8", "replace")
            return ClientResult(exit_code, output=stdout_text[-OUTPUT_BYTES:] + _read_tail(output), value=stdout_text)

    def terminate(self, grace_s: float) -> None:
        """Send SIGTERM, and kill the process if it still runs after that time."""
        # Many programs take a second signal for a request to skip their shutdown.
        if self._process is not None and not self.is_terminating:
            terminate_session(self._process)
        self.is_terminating = True
        self.scope.relative_deadline = grace_s

    def peek(self) -> ClientResult:
        """Return the standard output so far, as if the process were killed now."""
        data = b""
        if self._stdout is not None and not self._stdout.closed:
            # The process shares the file's position, so that must not move.
            descriptor = self._stdout.fileno()
            data = os.pread(descriptor, os.fstat(descriptor).st_size, 0)
        return ClientResult(exit=None, value=data.decode("utf-8", "replace"))

    async def _wait(self, process: trio.Process) -> None:
        self._process = process
        try:
            with self.scope:
                await process.wait()
                # A shell exits at once on SIGTERM, while the service that it has started is still shutting down.
                while self.is_terminating and has_descendants(process):  # noqa: ASYNC110 - they are no children
                    await trio.sleep(_DESCENDANT_POLL_S)
        finally:
            self._process = None
            kill_session(process)
            with trio.CancelScope(shield=True):
                await process.wait()


def _read_tail(output: IO[bytes]) -> str:
    size = output.seek(0, os.SEEK_END)
    output.seek(max(0, size - OUTPUT_BYTES))
    return output.read().decode("utf-8", "replace")
