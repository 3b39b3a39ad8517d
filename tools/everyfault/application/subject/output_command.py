"""Runs ``--output-command``, which shows what has reached a file or a database."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from everyfault.application.model.entries import Entry, count_texts
from everyfault.application.model.output import format_examples
from everyfault.cases.errors import UnjudgedRunError
from everyfault.process.client_result import ClientResult, describe_exit, format_failure

if TYPE_CHECKING:
    from everyfault.application.subject.workspace import Workspace
    from everyfault.process.client_under_test import Command


class OutputCommandError(UnjudgedRunError):
    """``--output-command`` has failed or printed stale data, so the output of a run is unknown."""


class OutputCommand:
    """Runs ``--output-command`` to read the lines that each run adds. Its methods raise `OutputCommandError`.

    The command may fail before the first run, since the file or table does not exist yet. The same failure at a later
    time then means that there are no lines.
    """

    def __init__(self, command: Command) -> None:
        self._command = command
        self._first_result: ClientResult | None = None
        self._initial_lines: Counter[str] = Counter()

    async def check_reset(self, workspace: Workspace) -> None:
        """Check that the command prints what it printed before the first run, since old rows would hide a loss."""
        result = await self._run(workspace)
        lines = count_texts(workspace.reader.read_lines(result))
        if self._first_result is None:
            self._first_result = result
            self._initial_lines = lines
        self._check_exit(result, may_be_absent=True)
        changes = {"has": lines - self._initial_lines, "lacks": self._initial_lines - lines}
        if change := " and ".join(f"{verb} {format_examples(texts)}" for verb, texts in changes.items() if texts):
            raise OutputCommandError(
                "--output-command: before each run it must print what it printed before the first, but it now "
                f"{change}; old rows would hide a loss, so keep the output in {{work_dir}}, or reset it with --setup"
            )

    async def read(self, workspace: Workspace, *, may_be_absent: bool) -> list[Entry]:
        """Return the lines that are new since the start of the run, and an entry for each initial line that is gone."""
        result = await self._run(workspace)
        self._check_exit(result, may_be_absent=may_be_absent)
        return self._subtract_initial_lines(workspace.reader.read_lines(result))

    async def peek(self, workspace: Workspace) -> list[Entry] | None:
        """Return the new lines while the application is still running, or ``None`` if the command fails.

        A failure is no error here, since the application may hold a lock on the file or the database.
        """
        result = await self._run(workspace)
        return self._subtract_initial_lines(workspace.reader.read_lines(result)) if result.exit == 0 else None

    async def _run(self, workspace: Workspace) -> ClientResult:
        result = await workspace.run(self._command, keeps_stdout=True)
        return ClientResult(result.exit, workspace.restore(result.output), workspace.restore(str(result.value)))

    def _check_exit(self, result: ClientResult, *, may_be_absent: bool) -> None:
        if result.exit is None:
            raise OutputCommandError("--output-command: times out; it must print the records and exit")
        if result.exit != 0 and not (may_be_absent and result == self._first_result):
            raise OutputCommandError(format_failure(f"--output-command: {describe_exit(result)}", result))

    def _subtract_initial_lines(self, lines: list[Entry]) -> list[Entry]:
        remaining = self._initial_lines.copy()
        new_lines = []
        for line in lines:
            if remaining[line.text]:
                remaining[line.text] -= 1
            else:
                new_lines.append(line)
        return [*new_lines, *(Entry(f"the removal of {text}") for text in remaining.elements())]
