"""The two forms of the operator's own check: the command of ``--verify``, and a function of a program."""

from __future__ import annotations

import inspect
import tempfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from typing import Protocol

import trio

from kafkaupgrade.rollout.errors import RolloutError
from kafkaupgrade.rollout.processes.command_output import CommandOutput
from kafkaupgrade.rollout.processes.command_template import CommandTemplate, NodeRestart, describe_exit
from kafkaupgrade.rollout.processes.process_groups import end_group


class Verifier(Protocol):
    """Runs the check. Unlike a restart, it may be cancelled at any time."""

    uses_host: bool

    async def verify(self, node: NodeRestart) -> list[str]:
        """Run the check once, and return why it has failed. The list is empty if it has passed."""


class FunctionVerifier:
    """Calls a function, in a thread unless it is async. It fails by raising an exception or returning ``False``."""

    uses_host = False

    def __init__(self, function: Callable[[NodeRestart], object]) -> None:
        self._function = function

    async def verify(self, node: NodeRestart) -> list[str]:
        """Call the function, and await its result if that is awaitable."""
        result: object
        try:
            if inspect.iscoroutinefunction(self._function):
                result = self._function(node)
            else:
                result = await trio.to_thread.run_sync(self._function, node, abandon_on_cancel=True)
            if inspect.isawaitable(result):
                result = await result
        except Exception as error:
            return [f"The verify function raised {error!r}."]
        return ["The verify function returned False."] if result is False else []


class CommandVerifier:
    """Runs a command, which fails by its exit code. Raises ``RolloutError`` as `CommandTemplate` does."""

    def __init__(self, arguments: Sequence[str]) -> None:
        self._template = CommandTemplate(arguments, "--verify")
        self.uses_host = self._template.uses_host

    async def verify(self, node: NodeRestart) -> list[str]:
        """Run the command. Only the last lines of a failure are kept, since it may be repeated hundreds of times."""
        with ExitStack() as stack:
            try:
                output_file = stack.enter_context(tempfile.TemporaryFile("a+b", buffering=0))
                process = await self._template.start(node, output_file)
            except (OSError, RolloutError) as error:
                return [f"The check of --verify could not be started: {error}."]
            output = CommandOutput(output_file, lambda _: None)
            try:
                exit_code = await output.follow(process)
            except trio.Cancelled:
                await end_group(process)
                raise
        if exit_code == 0:
            return []
        return [
            describe_exit("The check of --verify", exit_code),
            *(f"Its output: {line}" for line in output.last_lines),
        ]
