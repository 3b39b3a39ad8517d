"""The two ways to restart a node: the operator's COMMAND, and a function of a program."""

from __future__ import annotations

import errno
import inspect
import json
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from difflib import get_close_matches
from typing import IO, Protocol

import trio

from mockcontroller.rollout.errors import UNSUPPORTED_PLATFORM, CommandError, LaunchError, RolloutError
from mockcontroller.rollout.processes.command_output import CommandOutput
from mockcontroller.rollout.processes.locks import CommandLock, StateLocks
from mockcontroller.rollout.processes.process_groups import end_group
from mockcontroller.upgrade.planning.steps import Restart

KEEP = "keep"
_PLACEHOLDERS = ("node_id", "host", "roles", "release")
_SYNONYMS = {"id": "node_id", "broker_id": "node_id", "version": "release"}
_PLACEHOLDER_PATTERN = re.compile(r"(?<!\$)\{([\w-]+)\}")
"""A word in braces, unless it is a shell's variable."""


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
    stop_notice: str
    """What a first and a second interruption do during a restart."""
    cancellation: str | None
    """What has become of a restart that was cancelled."""

    def list_arguments(self, node: NodeRestart) -> list[str] | None:
        """Return the command line that restarts the node, if there is one."""

    async def restart(self, node: NodeRestart) -> None:
        """Restart the node. Raises ``StepError``."""


class FunctionRestarter:
    """Calls a function, in a thread unless it is async. Any exception of it is a failed restart."""

    uses_host = False

    def __init__(self, function: Callable[[NodeRestart], object]) -> None:
        self._function = function
        self.stop_notice = "Stopping once the restart function has returned."
        # Nothing can end a thread, and the lock must outlast it.
        if inspect.iscoroutinefunction(function):
            self.stop_notice += " Interrupt again to cancel it, which may leave the node down."
        self.cancellation: str | None = None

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
        except trio.Cancelled:
            self.cancellation = f"The restart function was cancelled, so node {node.node_id} may be down."
            raise
        except Exception as error:
            raise CommandError(node.node_id, f"The function raised {error!r}.") from error


class CommandRestarter:
    """Runs COMMAND without a shell. Raises ``RolloutError`` if it has a misspelled placeholder or cannot be found."""

    stop_notice = "Stopping once COMMAND has ended. Interrupt again to terminate it, which may leave the node down."

    def __init__(self, template: Sequence[str], locks: StateLocks, on_output: Callable[[str], object]) -> None:
        self.cancellation: str | None = None
        self._on_output = on_output
        self._template = template
        self._locks = locks
        names = [name for argument in template for name in _PLACEHOLDER_PATTERN.findall(argument)]
        self.uses_host = "host" in names
        self._uses_roles = "roles" in names
        for name in names:
            # Other words in braces may belong to a script.
            similar = get_close_matches(_SYNONYMS.get(name, name.lower()), _PLACEHOLDERS, n=1, cutoff=0.65)
            if similar and name not in _PLACEHOLDERS:
                raise RolloutError(f"COMMAND: unknown placeholder {{{name}}} (did you mean {{{similar[0]}}}?)")
        if not _PLACEHOLDER_PATTERN.search(template[0]):
            _require_program(template[0])

    def can_expand(self, node: NodeRestart) -> bool:
        """Return whether the value of each placeholder is known."""
        return (node.host is not None or not self.uses_host) and (bool(node.roles) or not self._uses_roles)

    def expand(self, node: NodeRestart) -> list[str]:
        """Return COMMAND with the node's values."""
        values = {name: str(getattr(node, name)) for name in _PLACEHOLDERS}

        def substitute(placeholder: re.Match[str]) -> str:
            return values.get(placeholder[1], placeholder[0])

        return [_PLACEHOLDER_PATTERN.sub(substitute, argument) for argument in self._template]

    def list_arguments(self, node: NodeRestart) -> list[str]:
        """Return the result of `expand`. Raises ``RolloutError`` if its program cannot be found."""
        arguments = self.expand(node)
        _require_program(arguments[0])
        return arguments

    async def restart(self, node: NodeRestart) -> None:
        """Run COMMAND to its end, and pass on its output. A cancellation terminates its process group."""
        with ExitStack() as stack:
            try:
                lock = stack.enter_context(self._locks.hold_for_command())
                # With pipes in place of these files, COMMAND would die half-way if this process or its reader did.
                request = stack.enter_context(tempfile.TemporaryFile(buffering=0))
                output_file = stack.enter_context(tempfile.TemporaryFile("a+b", buffering=0))
                process = await self._start(node, lock, request, output_file)
            except (OSError, RolloutError) as error:
                message = f"COMMAND could not be started for node {node.node_id}."
                raise LaunchError(message, [f"{error}."]) from None

            lock.guard(process.pid)
            output = CommandOutput(output_file, self._on_output)
            try:
                exit_code = await output.follow(process)
            except trio.Cancelled:
                await self._terminate(node, process, lock)
                raise
            lock.release()

        if exit_code < 0:
            raise CommandError(node.node_id, f"COMMAND was ended by signal {-exit_code}.", output.last_lines)
        if exit_code > 0:
            raise CommandError(node.node_id, f"COMMAND exited with {exit_code}.", output.last_lines)

    async def _start(self, node: NodeRestart, lock: CommandLock, request: IO[bytes], output: IO[bytes]) -> trio.Process:
        if sys.platform == "win32":
            # The lock of the run has rejected Windows, which mypy cannot know.
            raise RolloutError(UNSUPPORTED_PLATFORM)
        data = f"{json.dumps(node.as_json())}\n".encode()
        if request.write(data) < len(data):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), tempfile.gettempdir())
        request.seek(0)
        # Its own session keeps the terminal's Ctrl-C away from it.
        return await trio.lowlevel.open_process(
            self.list_arguments(node),
            stdin=request,
            stdout=output,
            stderr=output,
            # The process's own environment may have the client's krb5.conf, which must not affect SSH.
            env=dict(os.environ),
            pass_fds=[lock.descriptor],
            start_new_session=True,
        )

    async def _terminate(self, node: NodeRestart, process: trio.Process, lock: CommandLock) -> None:
        if process.poll() is not None:
            # It has just finished, and what it leaves running may be the node itself.
            lock.release()
            self.cancellation = f"COMMAND has ended with {process.returncode}, but node {node.node_id} is not verified."
            return
        lock.guard(process.pid, whole_group=True)
        if await end_group(process):
            lock.release()
            self.cancellation = f"COMMAND was terminated, so node {node.node_id} may be down."
        else:
            self.cancellation = (
                f"COMMAND has not ended even after SIGKILL, and may still stop node {node.node_id}. "
                f"No run begins until its process group {process.pid} has ended."
            )


def _require_program(program: str) -> None:
    if shutil.which(program) is None:
        raise RolloutError(f"COMMAND: {program!r} is not an executable program; no shell interprets COMMAND")
