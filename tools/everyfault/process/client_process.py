"""One process of a command, which other tasks can stop or kill."""

from __future__ import annotations

import math
import os
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import IO

import trio

from everyfault.process.client_output import decode_output
from everyfault.process.client_result import ClientResult
from everyfault.process.fault_output import FaultOutput, read_fault_output
from everyfault.process.secrets import hide_secrets
from kafkaproto.common.command_options import OptionError
from mockcontroller.real_kafka.process_group import IN_NEW_GROUP, has_descendants, kill_session, terminate_descendants

OUTPUT_BYTES = 20_000
"""The number of bytes that are kept from the end of a client's output."""
_CUT_TEXT = re.compile(r".{0,1000}(?=\n)|\S*")
"""Matches the incomplete first line of a truncated output, or only its first word if that line is very long."""
_DESCENDANT_POLL_S = 0.05
_LAST_GRACE_S = 3.0
"""The seconds before the final kill at which the runner itself sends SIGTERM to descendants that still run.

If a fault holds a write during the shutdown, the fault releases the write before that moment.
"""


class ClientProcess:
    """A process in its own session. It is killed when `scope` is cancelled, or after ``timeout`` seconds."""

    def __init__(self, timeout: float = math.inf) -> None:
        self.scope = trio.CancelScope(relative_deadline=timeout)
        self.is_terminating = False
        self.has_late_descendants = False
        """Whether child processes still ran long after SIGTERM. Their parent may not have forwarded the signal."""
        self._running_scope = trio.CancelScope()
        self._process: trio.Process | None = None
        self._stdout: IO[bytes] | None = None
        self._output: IO[bytes] | None = None
        self._fault_position: int | None = None

    async def run(
        self, arguments: Sequence[str], *, keeps_stdout: bool, environment: Mapping[str, str] | None = None
    ) -> ClientResult:
        """Run the process until it exits, and then kill any remaining processes of its session.

        Raises `OptionError` if the process cannot start.
        """
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as separate_stdout:
            # A shared file keeps both streams in order. A comparison needs stdout alone, without retry warnings.
            stdout = separate_stdout if keeps_stdout else output
            try:
                process = await trio.lowlevel.open_process(
                    arguments, stdin=subprocess.DEVNULL, stdout=stdout, stderr=output, env=environment, **IN_NEW_GROUP
                )
            except OSError as error:
                raise OptionError(_explain_failed_start(arguments[0], error)) from None
            self._stdout = separate_stdout
            self._output = output
            await self._wait(process)

            exit_code = None if self.scope.cancelled_caught else process.returncode
            separate_stdout.seek(0)
            stdout_text = separate_stdout.read().decode("utf-8", "replace")
            tail = _read_tail(separate_stdout) + _read_tail(output)
            position = self._fault_position
            fault_output = FaultOutput() if position is None else read_fault_output(output, position)
            return ClientResult(exit_code, tail, stdout_text, fault_output)

    def mark_output(self) -> None:
        """Let the result's ``fault_output`` begin at what the process prints next. The last call counts."""
        if self._output is None:
            self._fault_position = 0
        elif not self._output.closed:
            self._fault_position = os.fstat(self._output.fileno()).st_size

    def terminate(self, grace_s: float) -> None:
        """Send SIGTERM, and kill the process if it still runs after ``grace_s`` seconds."""
        if self._process is not None and not self.is_terminating:
            self._process.terminate()
        self.is_terminating = True
        self._running_scope.cancel()
        self.scope.relative_deadline = grace_s

    def list_ports(self) -> set[int]:
        """Return the local TCP ports of the process and its descendants."""
        import psutil

        processes = []
        if self._process is not None:
            with suppress(psutil.Error):
                leader = psutil.Process(self._process.pid)
                processes = [leader, *leader.children(recursive=True)]
        ports: set[int] = set()
        for process in processes:
            # The process may have exited since it was listed.
            with suppress(psutil.Error):
                ports.update(connection.laddr.port for connection in process.net_connections("tcp") if connection.laddr)
        return ports

    def peek(self) -> ClientResult:
        """Return the standard output so far, as if the process were killed now."""
        if sys.platform == "win32":
            raise NotImplementedError("only a service is read while it runs, and Windows cannot run one")
        data = b""
        if self._stdout is not None and not self._stdout.closed:
            # The running process writes at the same file position, so read with pread, which does not move it.
            descriptor = self._stdout.fileno()
            data = os.pread(descriptor, os.fstat(descriptor).st_size, 0)
        return ClientResult(exit=None, value=data.decode("utf-8", "replace"))

    async def _wait(self, process: trio.Process) -> None:
        self._process = process
        try:
            with self.scope:
                with self._running_scope:
                    await process.wait()
                if self.is_terminating:
                    await self._wait_for_shutdown(process)
        finally:
            self._process = None
            kill_session(process)
            with trio.CancelScope(shield=True):
                await process.wait()

    async def _wait_for_shutdown(self, process: trio.Process) -> None:
        """Wait until the process and its descendants have exited after SIGTERM, and signal the descendants if needed.

        A plain shell dies of SIGTERM and leaves the service that it has started running, so the descendants then get
        SIGTERM at once. An entrypoint script forwards the signal itself, and a second SIGTERM would make many services
        skip their orderly shutdown. So in all other cases the descendants get SIGTERM only shortly before the kill.
        """
        has_forwarded = False
        while process.returncode is None or has_descendants(process):
            has_died = process.returncode == -signal.SIGTERM
            is_due = has_died or self.scope.relative_deadline <= _LAST_GRACE_S
            if is_due and not has_forwarded:
                self.has_late_descendants = not has_died and has_descendants(process)
                terminate_descendants(process)
                has_forwarded = True
            await trio.sleep(_DESCENDANT_POLL_S)


def _explain_failed_start(program: str, error: OSError) -> str:
    problem = f"cannot run {program}: {error.strerror}"
    if os.path.isfile(program):  # noqa: PTH113 - Path.is_file raises for a name that is too long
        if os.sep not in program:
            return f"{problem}; a script needs its interpreter before it, and an executable a path such as ./NAME"
        if isinstance(error, PermissionError):
            return f"{problem}; make it executable with chmod +x, or put its interpreter before it"
        return f"{problem}; a script must begin with #! and an installed interpreter, and must not have CRLF line ends"
    if first_word := re.match("[^ =]*[ =]", program):
        # The rest is a command line or the value of a variable, so it may hold secrets.
        problem = f"cannot run {first_word[0]}…: {error.strerror}"
        return f"{problem}; no shell runs the command, so give each word as an argument, and set variables with env"
    return problem


def _read_tail(output: IO[bytes]) -> str:
    size = output.seek(0, os.SEEK_END)
    output.seek(max(0, size - 2 * OUTPUT_BYTES))
    return decode_tail(output.read())


def decode_tail(output: bytes) -> str:
    """Return the last `OUTPUT_BYTES` bytes of an output as text, without secrets and colours.

    The earlier bytes serve to recognize a secret that the cut splits. If the cut splits a line, the rest of that line
    is dropped too, or in a very long line the rest of the word.
    """
    cut = len(decode_output(output[:-OUTPUT_BYTES]))
    tail = hide_secrets(decode_output(output), start=cut)
    return _CUT_TEXT.sub("…", tail, count=1) if len(output) > OUTPUT_BYTES else tail
