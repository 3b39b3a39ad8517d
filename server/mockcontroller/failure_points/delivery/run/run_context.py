"""What the parts of the runner share during one run."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from mockcontroller.failure_points.cases.points import Case
    from mockcontroller.failure_points.delivery.kafka.direct_client import DirectClient
    from mockcontroller.failure_points.delivery.model.ledger import Attempt, Entry, Outputs
    from mockcontroller.failure_points.delivery.observe.traffic import Traffic
    from mockcontroller.failure_points.delivery.subject.application import Application
    from mockcontroller.failure_points.delivery.subject.output_command import OutputCommand
    from mockcontroller.failure_points.delivery.subject.workspace import Workspace
    from mockcontroller.failure_points.process.client_process import ClientProcess


@dataclass
class RunContext:
    """A run in progress. Unlike a ledger, its traffic and its properties have the real names of topics and groups."""

    application: Application
    client: DirectClient
    workspace: Workspace
    traffic: Traffic
    outputs: Outputs
    output_command: OutputCommand | None
    case: Case
    has_further_input: bool = False
    """Whether a service gets further input when it would first be stopped."""
    attempts: list[Attempt] = field(default_factory=list)
    """Those that have ended."""
    awaits_input: bool = False
    """Whether the input is yet to be written."""
    is_aborted: bool = False
    """Whether the runner has ended the application, since the run cannot succeed."""

    @property
    def input_topics(self) -> set[str]:
        """The topics that get the input."""
        return set(map(self.workspace.expand, self.application.input_topics))

    @property
    def output_topics(self) -> set[str]:
        """The topics that are known to be judged."""
        return set(map(self.workspace.expand, self.outputs.topics))

    def list_subscriptions(self) -> set[tuple[str, str]]:
        """Return each group with each topic that it reads. Both have placeholders."""
        restore = self.workspace.restore
        positions = self.traffic.positions
        return {
            (restore(group), restore(topic)) for topic in positions.consumed_topics for group in positions.groups[topic]
        }

    async def read_lines(self) -> list[Entry]:
        """Return the compared lines, after the application has ended. Raises ``OutputCommandError``."""
        if self.output_command is None:
            return [line for attempt in self.attempts for line in self.workspace.reader.read_lines(attempt.result)]
        # An application that has failed or lost all its records may not have created its file.
        last = self.attempts[-1]
        may_be_absent = bool(self.case) or last.result.exit != 0 or not last.requests
        return await self.output_command.read(self.workspace, may_be_absent=may_be_absent)

    async def peek_lines(self, process: ClientProcess) -> list[Entry] | None:
        """Return the compared lines while the application runs, or ``None`` if they cannot be read now."""
        if self.output_command is not None:
            return await self.output_command.peek(self.workspace)
        if self.outputs.is_undecided and self.traffic.sent:
            # A topic will be judged, so it prints only its log.
            return []
        return [*await self.read_lines(), *self.workspace.reader.read_lines(process.peek())]
