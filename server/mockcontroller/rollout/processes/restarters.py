"""The two ways to restart a node: the operator's COMMAND, and a function of a program."""

from __future__ import annotations

import codecs
import inspect
import json
import os
import re
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from difflib import get_close_matches
from typing import IO, Protocol

import trio

from mockcontroller.rollout.errors import RESUME, UNSUPPORTED_PLATFORM, RolloutError, StepError
from mockcontroller.rollout.processes.locks import StateLocks, record_owner
from mockcontroller.upgrade.planning.steps import Restart

KEEP = "keep"
_PLACEHOLDERS = ("node_id", "host", "roles", "release")
_SYNONYMS = {"id": "node_id", "broker_id": "node_id", "version": "release"}
_PLACEHOLDER_PATTERN = re.compile(r"(?<!\$)\{([\w-]+)\}")
"""A word in braces, unless it is a shell's variable."""
_OUTPUT_POLL_S = 0.2
_TERMINATION_S = 5


@dataclass(frozen=True)
class NodeRestart:
    """The request to stop, change and start one node, which may be down already."""

    node_id: int
    host: str | None
    """``None`` if no host is known to lead to this node alone."""
    roles: str
    """As in ``process.roles``."""
    release: str
    """The version to install, such as ``4.4.0``, or ``keep``."""
    planned: Restart
    """The entry of the plan, with the ``properties`` to change and the ``drop_voters``."""

    def as_json(self) -> dict[str, object]:
        """Return the object that COMMAND gets on stdin."""
        return {**self.planned.as_json(), "host": self.host, "roles": self.roles}


class Restarter(Protocol):
    """Restarts nodes."""

    uses_host: bool

    def list_arguments(self, node: NodeRestart) -> list[str] | None:
        """Return the command line that restarts the node, if there is one."""

    async def restart(self, node: NodeRestart) -> None:
        """Restart the node. Raises ``StepError``."""


class FunctionRestarter:
    """Calls a function, in a thread unless it is async. Any exception of it is a failed restart."""

    uses_host = False

    def __init__(self, function: Callable[[NodeRestart], object]) -> None:
        self._function = function

    def list_arguments(self, node: NodeRestart) -> None:
        """Return ``None``, since a function has no command line."""

    async def restart(self, node: NodeRestart) -> None:
        """Call the function, and await its result if that is awaitable."""
        result: object
        try:
            if inspect.iscoroutinefunction(self._function):
                result = self._function(node)
            else:
                result = await trio.to_thread.run_sync(self._function, node)
            if inspect.isawaitable(result):
                await result
        except Exception as error:
            raise _build_failure(node, f"The function raised {error!r}.") from error


class CommandRestarter:
    """Runs COMMAND without a shell. Raises ``RolloutError`` if it has a misspelled placeholder or cannot be found."""

    def __init__(self, template: Sequence[str], locks: StateLocks) -> None:
        self._template = template
        self._locks = locks
        names = [name for argument in template for name in _PLACEHOLDER_PATTERN.findall(argument)]
        self.uses_host = "host" in names
        for name in names:
            # Other words in braces may belong to a script.
            similar = get_close_matches(_SYNONYMS.get(name, name.lower()), _PLACEHOLDERS, n=1, cutoff=0.65)
            if similar and name not in _PLACEHOLDERS:
                raise RolloutError(f"COMMAND: unknown placeholder {{{name}}} (did you mean {{{similar[0]}}}?)")
        if not _PLACEHOLDER_PATTERN.search(template[0]):
            _require_program(template[0])

    def list_arguments(self, node: NodeRestart) -> list[str]:
        """Return COMMAND with the node's values. Raises ``RolloutError`` if its program cannot be found."""
        values = {name: str(getattr(node, name)) for name in _PLACEHOLDERS}

        def expand(placeholder: re.Match[str]) -> str:
            return values.get(placeholder[1], placeholder[0])

        arguments = [_PLACEHOLDER_PATTERN.sub(expand, argument) for argument in self._template]
        _require_program(arguments[0])
        return arguments

    async def restart(self, node: NodeRestart) -> None:
        """Run COMMAND to its end, and copy its output to stderr. A cancellation terminates it."""
        try:
            exit_code = await self._run(node)
        except OSError as error:
            raise _build_failure(node, f"COMMAND could not be run: {error}.") from None
        if exit_code < 0:
            raise _build_failure(node, f"COMMAND was ended by signal {-exit_code}.")
        if exit_code > 0:
            raise _build_failure(node, f"COMMAND exited with {exit_code}.")

    async def _run(self, node: NodeRestart) -> int:
        if sys.platform == "win32":
            # The lock of the run has refused Windows, which mypy cannot know.
            raise RolloutError(UNSUPPORTED_PLATFORM)
        # With pipes in place of these files, COMMAND would die half-way if this process or its reader did.
        with (
            self._locks.hold_for_command() as lock,
            tempfile.TemporaryFile() as request,
            tempfile.TemporaryFile("a+b", buffering=0) as output,
        ):
            request.write(f"{json.dumps(node.as_json())}\n".encode())
            request.seek(0)
            # Its own session keeps the terminal's Ctrl-C away from it.
            process = await trio.lowlevel.open_process(
                self.list_arguments(node),
                stdin=request,
                stdout=output,
                stderr=output,
                # The process's own environment may have the client's krb5.conf, which must not affect SSH.
                env=dict(os.environ),
                pass_fds=[lock],
                start_new_session=True,
            )
            record_owner(lock, process.pid)
            try:
                return await _copy_output_until_exit(process, output)
            except trio.Cancelled:
                await _terminate(process)
                raise


def _require_program(program: str) -> None:
    if shutil.which(program) is None:
        raise RolloutError(f"COMMAND: {program!r} is not an executable program; no shell interprets COMMAND")


def _build_failure(node: NodeRestart, reason: str) -> StepError:
    remedy = f"Repair the cause, and {RESUME}. That repeats the restart, unless the node shows the new release by then."
    return StepError(f"The restart of node {node.node_id} failed.", [reason], node_id=node.node_id, remedy=remedy)


async def _copy_output_until_exit(process: trio.Process, output: IO[bytes]) -> int:
    decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")
    position = 0
    exit_code = None
    while exit_code is None:
        with trio.move_on_after(_OUTPUT_POLL_S):
            exit_code = await process.wait()
        data = _read_from(output, position)
        position += len(data)
        with suppress(OSError):
            sys.stderr.write(decoder.decode(data))
            sys.stderr.flush()
    return exit_code


def _read_from(file: IO[bytes], position: int) -> bytes:
    """Read the rest of a file without moving the offset, which its writer shares."""
    if sys.platform == "win32":
        raise RolloutError(UNSUPPORTED_PLATFORM)
    size = os.fstat(file.fileno()).st_size
    return os.pread(file.fileno(), max(0, size - position), position)


async def _terminate(process: trio.Process) -> None:
    if sys.platform == "win32":
        raise RolloutError(UNSUPPORTED_PLATFORM)
    for number in (signal.SIGTERM, signal.SIGKILL):
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(process.pid, number)
        with trio.move_on_after(_TERMINATION_S, shield=True):
            await process.wait()
            return
