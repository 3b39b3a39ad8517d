"""The two ways to restart a node: the operator's COMMAND, and a function of a program."""

from __future__ import annotations

import inspect
import tempfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from typing import Protocol

import trio

from kafkaupgrade.rollout.errors import CommandError, LaunchError, RolloutError
from kafkaupgrade.rollout.processes.command_output import CommandOutput, LinePrefixer
from kafkaupgrade.rollout.processes.command_template import CommandTemplate, NodeRestart, describe_exit
from kafkaupgrade.rollout.processes.locks import CommandLock, StateLocks
from kafkaupgrade.rollout.processes.process_groups import end_group
from kafkaupgrade.rollout.processes.trailing_options import list_restraining_names


class Restarter(Protocol):
    """Restarts nodes."""

    uses_host: bool
    restraining_options: frozenset[str]
    """The options of COMMAND that would restrain a run if they preceded ``--``."""
    stop_notice: str
    """What a first and a second interruption do during a restart."""
    cancellations: list[str]
    """What has become of each restart that was cancelled."""

    def describe(self, node: NodeRestart) -> dict[str, object]:
        """Return the keys of an event that say what restarts the node."""

    async def restart(self, node: NodeRestart) -> None:
        """Restart the node. Raises ``StepError``."""


class FunctionRestarter:
    """Calls a function, in a thread unless it is async. Any exception of it is a failed restart."""

    uses_host = False
    restraining_options: frozenset[str] = frozenset()

    def __init__(self, function: Callable[[NodeRestart], object]) -> None:
        self._function = function
        self.stop_notice = "Stopping once the restart function has returned."
        # Nothing can end a thread, and the lock must outlast it.
        if inspect.iscoroutinefunction(function):
            self.stop_notice += " Interrupt again to cancel it, which may leave the node down."
        self.cancellations: list[str] = []

    def describe(self, node: NodeRestart) -> dict[str, object]:
        """Return ``None`` for each key, since a function has no command line."""
        return {"command": None, "placeholders": None}

    async def restart(self, node: NodeRestart) -> None:
        """Call the function, and await its result if that is awaitable."""
        result: object
        try:
            if inspect.iscoroutinefunction(self._function):
                result = self._function(node)
            else:
                # With the shared limiter, part of a large batch would wait for a thread.
                result = await trio.to_thread.run_sync(self._function, node, limiter=trio.CapacityLimiter(1))
            if inspect.isawaitable(result):
                await result
        except trio.Cancelled:
            self.cancellations.append(f"The restart function was cancelled, so node {node.node_id} may be down.")
            raise
        except Exception as error:
            raise CommandError(node.node_id, f"The function raised {error!r}.") from error


class CommandRestarter:
    """Runs COMMAND without a shell. Raises ``RolloutError`` if it has a misspelled placeholder or cannot be found.

    With ``names_nodes``, each line of its output begins with the node.
    """

    stop_notice = "Stopping once COMMAND has ended. Interrupt again to terminate it, which may leave the node down."

    def __init__(
        self,
        arguments: Sequence[str],
        locks: StateLocks,
        on_output: Callable[[str], object],
        *,
        names_nodes: bool = False,
    ) -> None:
        self.cancellations: list[str] = []
        self.template = CommandTemplate(arguments, "COMMAND")
        self.uses_host = self.template.uses_host
        self.restraining_options = list_restraining_names(arguments)
        self._on_output = on_output
        self._locks = locks
        self._names_nodes = names_nodes

    def describe(self, node: NodeRestart) -> dict[str, object]:
        """Return the program and the node's values, but no argument, since that may be a secret.

        Raises ``RolloutError`` if the program cannot be found.
        """
        return {"command": self.template.list_arguments(node)[:1], "placeholders": self.template.list_values(node)}

    async def restart(self, node: NodeRestart) -> None:
        """Run COMMAND to its end, and pass on its output. A cancellation terminates its process group."""
        with ExitStack() as stack:
            try:
                lock = stack.enter_context(self._locks.hold_for_command())
                output_file = stack.enter_context(tempfile.TemporaryFile("a+b", buffering=0))
                process = await self.template.start(node, output_file, [lock.descriptor])
            except (OSError, RolloutError) as error:
                message = f"COMMAND could not be started for node {node.node_id}."
                raise LaunchError(message, [f"{error}."]) from None

            lock.guard(process.pid)
            on_output = self._on_output
            if self._names_nodes:
                on_output = stack.enter_context(closing(LinePrefixer(f"[node {node.node_id}] ", on_output))).write
            output = CommandOutput(output_file, on_output)
            try:
                exit_code = await output.follow(process)
            except trio.Cancelled:
                self.cancellations.append(await self._terminate(node, process, lock))
                raise
            lock.release()

        if exit_code:
            raise CommandError(node.node_id, describe_exit("COMMAND", exit_code), output.last_lines)

    async def _terminate(self, node: NodeRestart, process: trio.Process, lock: CommandLock) -> str:
        """End COMMAND, and return a sentence on the result."""
        if process.poll() is not None:
            # It has just finished, and what it leaves running may be the node itself.
            lock.release()
            return f"COMMAND has ended with {process.returncode}, but node {node.node_id} is not verified."
        lock.guard(process.pid, whole_group=True)
        if await end_group(process):
            lock.release()
            return f"COMMAND was terminated, so node {node.node_id} may be down."
        return (
            f"COMMAND has not ended even after SIGKILL, and may still stop node {node.node_id}. "
            f"No run begins until its process group {process.pid} has ended."
        )
