"""Runs ``--input-command``, which calls a service and prints a line for each call that was accepted."""

from __future__ import annotations

from typing import TYPE_CHECKING

from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.output import quote_text
from everyfault.application.model.sources import ACCEPTED_CALLS
from everyfault.process.client_process import ClientProcess

if TYPE_CHECKING:
    from everyfault.application.subject.workspace import Workspace
    from everyfault.process.client_result import ClientResult
    from everyfault.process.client_under_test import Command


class Caller:
    """The process of ``--input-command`` in one run. Without a ``command``, this object does nothing.

    The process keeps running while the service restarts, so no incoming call is repeated.
    """

    def __init__(self, command: Command | None, workspace: Workspace) -> None:
        self._command = command
        self._workspace = workspace
        self._process = ClientProcess()
        self._result: ClientResult | None = None

    async def run(self) -> None:
        """Run ``--input-command`` until it exits. Raises ``OptionError`` if the command cannot start.

        The command needs no timeout, since the service counts as stalled if the command prints nothing.
        """
        if self._command is not None:
            self._result = await self._workspace.run(
                self._command, self._process, keeps_stdout=True, is_unbuffered=True
            )

    @property
    def is_running(self) -> bool:
        """Whether ``--input-command`` has yet to exit, so that the service may get further incoming calls."""
        return self._command is not None and self._result is None

    @property
    def has_failed(self) -> bool:
        """Whether ``--input-command`` has exited with an error, or without printing any accepted call."""
        return self._result is not None and (self._result.exit != 0 or not str(self._result.value).strip())

    @property
    def result(self) -> ClientResult | None:
        """The result of ``--input-command``, or its output so far while the command is still running."""
        return self._process.peek() if self.is_running else self._result

    def list_accepted(self) -> list[Input]:
        """Return an input for each line that ``--input-command`` has printed so far. The offset is the line's index."""
        result = self.result
        lines = [] if result is None else self._workspace.reader.split_lines(result)
        entries = [Entry(quote_text(line), value=line.encode(), offset=index) for index, line in enumerate(lines)]
        return [Input(ACCEPTED_CALLS, entry) for entry in entries]
