"""The objects that the components of the runner share during one run."""

from __future__ import annotations

import enum
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING

import trio

from everyfault.application.model.arrival import Arrival
from everyfault.application.run.input_feed import InputFeed
from everyfault.application.subject.caller import Caller

if TYPE_CHECKING:
    from everyfault.application.kafka.direct_client import DirectClient
    from everyfault.application.model.copies import Copy, TracedOutput
    from everyfault.application.model.entries import Entry
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.model.sources import Outputs
    from everyfault.application.observe.traffic import Traffic
    from everyfault.application.run.dependencies.endpoint import Endpoint
    from everyfault.application.run.run_state import RunState
    from everyfault.application.run.service.pace import Pace
    from everyfault.application.subject.application import Application
    from everyfault.application.subject.output_command import OutputCommand
    from everyfault.application.subject.workspace import Workspace
    from everyfault.process.client_process import ClientProcess
    from kafkaproto.records import Record
    from mockcontroller.embedded.cluster import AsyncMockCluster
    from mockcontroller.exchange.received import ReceivedRequest


class Hold(enum.Enum):
    """How long a delayed crash holds its request before it kills the process, and how long a long outage lasts."""

    UNTIL_COMMIT = enum.auto()
    """The fault ends early if a commit seems to cover a record whose write is held, and otherwise after its delay."""
    WHOLE_DELAY = enum.auto()
    NONE = enum.auto()


@dataclass(frozen=True, kw_only=True)
class RunContext:
    """The objects that belong to a run in progress.

    The traffic and the properties here use the real names of topics and groups, whereas a ledger uses placeholders.
    """

    application: Application
    mock: AsyncMockCluster
    client: DirectClient
    workspace: Workspace
    traffic: Traffic
    state: RunState
    pace: Pace
    outputs: Outputs
    output_command: OutputCommand | None = None
    has_faults: bool = False
    restarts: int = 0
    """How often the application may be restarted after it exits with an error.

    If the application is rerun without faults at the end of the run, the rerun gets the same number again.
    """
    hold: Hold = Hold.UNTIL_COMMIT
    endpoints: Mapping[str, Endpoint] = field(default_factory=dict)
    """The endpoint of each dependency, by the name that stands for the dependency after the ``@`` in ``--faults``."""
    reference: Ledger | None = None
    """The ledger of a baseline run, or ``None`` until the baseline is complete."""
    arrival: Arrival = field(default_factory=Arrival)
    work_topics: Collection[str] = ()
    """The input topics whose records the application processes, as opposed to lookup tables, with placeholders."""
    traced_outputs: Mapping[str, TracedOutput] = field(default_factory=dict)

    @cached_property
    def feed(self) -> InputFeed:
        """The writer of the input."""
        expand = self.workspace.expand
        records = {expand(name): records for name, records in self.application.input_records.items()}
        return InputFeed(self.client, records, self.arrival, set(map(expand, self.work_topics)))

    @cached_property
    def caller(self) -> Caller:
        """The process of ``--input-command``."""
        return Caller(self.application.input_command, self.workspace)

    @property
    def http_records(self) -> list[Record]:
        """The records from the HTTP requests that ``--output-http`` has stored so far."""
        return [record for endpoint in self.endpoints.values() for record in endpoint.stored]

    @property
    def input_topics(self) -> set[str]:
        """The topics that get the input."""
        return set(map(self.workspace.expand, self.application.input_topics))

    @property
    def output_topics(self) -> set[str]:
        """The output topics that the verdict will check, as far as they are known yet."""
        return set(map(self.workspace.expand, self.outputs.topics))

    def has_work(self) -> bool:
        """Whether the application has received any input, by fetching it or by accepting an incoming call.

        For an application without an input topic, any fetched or sent record counts.
        """
        fetched_topics = {topic for (topic, _), batches in self.traffic.fetched.items() if batches}
        if self.caller.list_accepted():
            return True
        if self.arrival.is_staged:
            return not fetched_topics.isdisjoint(map(self.workspace.expand, self.work_topics))
        if self.input_topics:
            return bool(fetched_topics & self.input_topics)
        return bool(fetched_topics or self.traffic.sent)

    def list_subscriptions(self) -> set[tuple[str, str]]:
        """Return a pair of group and topic for each topic that a group reads. The names contain placeholders."""
        restore = self.workspace.restore
        positions = self.traffic.positions
        return {
            (restore(group), restore(topic)) for topic in positions.consumed_topics for group in positions.groups[topic]
        }

    async def write_input(self, part_count: int) -> None:
        """Write the input until its first ``part_count`` parts are in the topics. Raises as `DirectClient` does."""
        async with self.state.keep_cluster():
            # After a cancellation, nothing would know which records of a part are written.
            with trio.CancelScope(shield=True):
                await self.feed.write_until(part_count)
        self.state.record_input()

    async def write_copies(self, copies: Sequence[Copy]) -> None:
        """Write copies of input records, and tell `Receipts` to expect their ids. Raises as `DirectClient` does."""
        assert self.state.receipts is not None
        async with self.state.keep_cluster():
            with trio.CancelScope(shield=True):
                self.state.receipts.expect(copies)
                for topic in dict.fromkeys(copy.record.topic for copy in copies):
                    own_copies = [copy for copy in copies if copy.record.topic == topic]
                    await self.feed.write_copies(self.workspace.expand(topic), own_copies)

    async def excuses_exit(self, instance: int) -> bool:
        """Return whether an instance that has just exited is restarted without using one of its `restarts`.

        An exit is a correct response to a churn, as long as the service advances or further faults hit it.
        """
        receipts = self.state.receipts
        if receipts is None or not self.state.recovery.is_pending:
            return False
        await receipts.read_outputs(self)
        return self.state.recovery.record_exit(instance, receipts.arrival_count)

    async def read_lines(self) -> list[Entry]:
        """Return the output lines to compare with the baseline, after the application has ended.

        The lines come from ``--output-command``, or else from what the application printed. Raises
        ``OutputCommandError``.
        """
        if self.output_command is None:
            results = [*(attempt.result for attempt in self.state.attempts), *self.state.second.list_results()]
            return [line for result in results for line in self.workspace.reader.read_lines(result)]
        # An application that has failed or lost all its records may not have created its file.
        last = self.state.attempts[-1]
        may_be_absent = self.has_faults or last.result.exit != 0 or not last.requests
        return await self.output_command.read(self.workspace, may_be_absent=may_be_absent)

    async def peek_lines(self, process: ClientProcess) -> list[Entry] | None:
        """Return the output lines so far while the application runs, or ``None`` if they cannot be read now."""
        if self.output_command is not None:
            return await self.output_command.peek(self.workspace)
        if self.outputs.is_undecided and self.traffic.sent:
            # The application writes to a topic, which will be judged. So the printed lines are only log messages.
            return []
        return [*await self.read_lines(), *self.workspace.reader.read_lines(process.peek())]


def list_application_requests(mock: AsyncMockCluster) -> list[ReceivedRequest]:
    """Return the requests that the newest process of the application has sent to the brokers.

    The mock's request history also contains the brokers' requests to the controller, which are left out.
    """
    return [request for request in mock.received if request.node_id in mock.cluster.real_brokers]
