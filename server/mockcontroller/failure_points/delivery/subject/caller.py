"""Runs ``--input-command``, which calls a service and prints a line for each call that was accepted."""

from __future__ import annotations

from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.model.ledger import Entry, Input
from mockcontroller.failure_points.delivery.model.output import quote_text
from mockcontroller.failure_points.delivery.model.sources import ACCEPTED_CALLS
from mockcontroller.failure_points.process.client_process import ClientProcess

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.subject.workspace import Workspace
    from mockcontroller.failure_points.process.client_result import ClientResult
    from mockcontroller.failure_points.process.client_under_test import Command


class Caller:
    """The caller of one run, if there is a ``command``. It outlives the service's restarts, and so repeats no call."""

    def __init__(self, command: Command | None, workspace: Workspace) -> None:
        self._command = command
        self._workspace = workspace
        self._process = ClientProcess()
        self._result: ClientResult | None = None

    async def run(self) -> None:
        """Run it without a limit, since a service stalls if its caller prints nothing. Raises ``OptionError``."""
        if self._command is not None:
            self._result = await self._workspace.run(
                self._command, self._process, keeps_stdout=True, is_unbuffered=True
            )

    @property
    def is_running(self) -> bool:
        """Whether further calls may come."""
        return self._command is not None and self._result is None

    @property
    def has_failed(self) -> bool:
        """Whether it has ended with an error, or without an accepted call."""
        return self._result is not None and (self._result.exit != 0 or not str(self._result.value).strip())

    @property
    def result(self) -> ClientResult | None:
        """Its result so far."""
        return self._process.peek() if self.is_running else self._result

    def list_accepted(self) -> list[Input]:
        """Return its lines so far. The offset of each is the number of those before it."""
        result = self.result
        lines = [] if result is None else self._workspace.reader.split_lines(result)
        entries = [Entry(quote_text(line), value=line.encode(), offset=index) for index, line in enumerate(lines)]
        return [Input(ACCEPTED_CALLS, entry) for entry in entries]
