"""Prepares each run of an application, carries it out, and returns its ledger."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from itertools import count
from typing import TYPE_CHECKING

import trio

from everyfault.application.kafka.coordinators import prepare_coordinators
from everyfault.application.kafka.direct_client import POLL_S, DirectClient
from everyfault.application.model.arrival import PART_COUNT, Arrival
from everyfault.application.observe.traffic import Traffic
from everyfault.application.run.dependencies.endpoints import forbid_connections, open_endpoints
from everyfault.application.run.input_start import find_polled_topics, find_skipped_topics
from everyfault.application.run.ledger_builder import LedgerBuilder
from everyfault.application.run.open_transactions import abort_open_transactions
from everyfault.application.run.run_context import Hold, RunContext
from everyfault.application.run.run_fault import RunFault, count_restarts
from everyfault.application.run.run_state import RunState
from everyfault.application.run.run_topics import RunTopics
from everyfault.application.run.service.pace import Pace
from everyfault.application.run.supervisor import Supervisor
from everyfault.application.subject.output_command import OutputCommand
from everyfault.application.subject.workspace import Workspace, open_workspace
from everyfault.process.client_result import check_success
from kafkaproto.common.event_loops import unwrap_exception_group

if TYPE_CHECKING:
    from everyfault.application.model.calls import CallProfile
    from everyfault.application.model.copies import TracedOutput
    from everyfault.application.model.entries import Partition
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.application_process import ApplicationProcess
    from everyfault.application.run.dependencies.port import Port
    from everyfault.application.subject.application import Application
    from mockcontroller.embedded.cluster import AsyncMockCluster

_CONNECT_TIMEOUT_S = 30.0
"""How long the first run waits for the application to connect, which is enough for a JVM to start.

The wait is kept short, because an application that connects to another cluster by mistake does real work there.
"""
_CONNECT_SHARE = 1 / 3
"""The fraction of ``--timeout`` that the application gets to connect, if that is more than `_CONNECT_TIMEOUT_S`."""
_SUBSCRIPTION_WAIT_S = 2.0
"""How long a run continues after one consumer has skipped its input.

The application's other consumers will start at the latest offset too, and this wait lets the runner learn their groups.
"""


class ApplicationRunner:
    """Runs one application in a cluster that has started. Raises as `DirectClient` does if the cluster fails."""

    _topics: RunTopics

    def __init__(self, application: Application, mock: AsyncMockCluster, ports: Sequence[Port] = ()) -> None:
        self.reference: Ledger | None = None
        """The ledger of a baseline run, which also says which outputs are judged.

        This attribute and the next three are set once the baseline is complete.
        """
        self.call_profiles: Mapping[str, CallProfile] = {}
        self.work_topics: Collection[str] = ()
        self.traced_outputs: Mapping[str, TracedOutput] = {}
        self._ports = ports
        self._application = application
        self._settings = application.settings
        self._mock = mock
        self._client = DirectClient(mock.cluster)
        self._pace = Pace(application.settings)
        self._supervisor = Supervisor(mock)
        self._output_command = None if application.output_command is None else OutputCommand(application.output_command)
        self._open_workspace = partial(open_workspace, mock, application.settings)
        self._run_numbers = count(1)
        self._is_exploring = application.is_unadapted
        """True until a run has shown that the application connects to this cluster and reads its input."""

    @property
    def address(self) -> str:
        """Where the application must connect."""
        return str(self._mock.cluster.list_bootstrap_servers()[0])

    async def prepare(self) -> None:
        """Prepare the coordinators, and run ``--setup`` unless each run repeats it. Invoke this before any `run`."""
        await prepare_coordinators(self._client)
        if not self._application.has_setup_per_run:
            with self._open_workspace(0) as workspace:
                await self._run_setup(workspace)
        self._topics = RunTopics(self._client, self._application)

    async def run(
        self,
        faults: Sequence[RunFault] = (),
        hold: Hold = Hold.UNTIL_COMMIT,
        needs_rerun: Callable[[Ledger], bool] = lambda _: False,
        *,
        has_further_input: bool = False,
    ) -> Ledger:
        """Carry out one run with these faults, and return its ledger.

        If ``needs_rerun`` returns True for the ledger, the application is started once more on the same topics, without
        faults, and the returned ledger includes that rerun.
        """
        ledger = None
        while ledger is None:
            with self._open_workspace(next(self._run_numbers)) as workspace:
                traffic = Traffic(lambda: self._client.image.topics)
                run = RunContext(
                    application=self._application,
                    mock=self._mock,
                    client=self._client,
                    workspace=workspace,
                    traffic=traffic,
                    state=RunState(traffic, expects_further_input=has_further_input),
                    outputs=(self.reference or self._application).outputs,
                    reference=self.reference,
                    output_command=self._output_command,
                    has_faults=bool(faults),
                    restarts=count_restarts(self._settings, faults),
                    hold=hold,
                    pace=self._pace,
                    arrival=faults[0].arrival if faults else Arrival(),
                    work_topics=self.work_topics,
                    traced_outputs=self.traced_outputs,
                )
                async with _open_background() as nursery:
                    with open_endpoints(self._ports, self.call_profiles, nursery) as endpoints:
                        ledger = await self._try_run(replace(run, endpoints=endpoints), faults, needs_rerun, nursery)
            await self._topics.delete()
        self._is_exploring = False
        notes = [*self._application.describe(), *self._pace.describe()]
        return replace(
            ledger,
            notes=notes,
            endless_topics=set(self._pace.endless_topics),
            latest_remedy=self._topics.start.describe_remedy(),
        )

    async def _try_run(
        self, run: RunContext, faults: Sequence[RunFault], needs_rerun: Callable[[Ledger], bool], nursery: trio.Nursery
    ) -> Ledger | None:
        """Carry out a run and return its ledger, or ``None`` if the application has skipped its input.

        After ``None``, the caller must try again. The next try uses another way to get the input to the application.
        """
        builder = LedgerBuilder(run)
        await self._topics.create(run.workspace)
        await self._prepare_input(run)
        if self._application.has_setup_per_run:
            await self._run_setup(run.workspace)
        if self._output_command is not None:
            with forbid_connections(self._ports):
                await self._output_command.check_reset(run.workspace)
        await builder.exclude_existing_records(self._topics.lasting_names)
        for endpoint in run.endpoints.values():
            endpoint.begin_run(run.has_work)
        nursery.start_soon(run.caller.run)

        input_ends = {}
        if self._is_exploring and run.state.has_input:
            input_ends = await self._topics.list_end_offsets(run.input_topics)
        companion = partial(self._accompany, run, input_ends)
        fault_log = await self._supervisor.supervise(run, faults, companion)
        if find_skipped_topics(run.traffic.positions, input_ends):
            polls_ends = bool(find_polled_topics(run.traffic.positions, input_ends))
            self._topics.start.adapt(run.list_subscriptions(), polls_ends=polls_ends)
            self._pace.reset()
            await abort_open_transactions(run)
            return None

        if run.arrival.is_staged:
            # The service may have ended before the situation wrote the last part. The verdict must account for every
            # input, so the rest is written now.
            await run.write_input(PART_COUNT)
        ledger = await builder.build(fault_log)
        before_rerun = ledger if needs_rerun(ledger) else None
        if before_rerun is not None:
            # Wait for the acquisition locks to expire. Until then, a share group would not get the records that the
            # ended process had acquired.
            await trio.sleep(run.traffic.share_lock_s)
            await self._supervisor.supervise(run, (), companion)
        if before_rerun is not None or run.state.open_transactions:
            await abort_open_transactions(run)
            ledger = await builder.build(fault_log, before_rerun)
        return ledger

    async def _prepare_input(self, run: RunContext) -> None:
        """Commit the start offsets, and write the input that is due before the application starts."""
        subscriptions = self._topics.start.subscriptions
        if run.arrival.lacks_start_offsets:
            # Offset 0 is committed only for lookup tables, as in the baseline, since a service may read a lookup table
            # only when it starts.
            lookup_tables = set(self._application.input_topics).difference(run.work_topics)
            subscriptions = {(group, topic) for group, topic in subscriptions if topic in lookup_tables}
        await self._topics.commit_start_offsets(run.workspace, subscriptions)
        if subscriptions and not run.arrival.lacks_start_offsets:
            run.state.record_intervention("commits offset 0, since the application starts at the latest offset")
        if self._topics.start.is_late:
            return
        if run.arrival.lacks_start_offsets:
            await run.feed.write_whole_topics()
        else:
            await run.write_input(run.arrival.first_parts)

    async def _accompany(self, run: RunContext, input_ends: dict[Partition, int], process: ApplicationProcess) -> None:
        """Run beside each process: write the input if it had to wait for a Fetch, or else watch a first run.

        The process of a first run is aborted if it does not connect in time, if it skips its input, or if
        ``--input-command`` fails.
        """
        if not run.state.has_input:
            unwritten_topics = run.input_topics.difference(run.feed.written_counts)
            await self._topics.wait_for_fetches(unwritten_topics, run.traffic.positions)
            if not run.arrival.is_staged:
                run.state.record_intervention("writes the input")
            await run.write_input(run.arrival.first_parts)
        elif self._is_exploring:
            deadline = trio.current_time() + max(_CONNECT_TIMEOUT_S, _CONNECT_SHARE * self._settings.timeout)
            while run.traffic.activity.request_count or trio.current_time() < deadline:
                if find_skipped_topics(run.traffic.positions, input_ends):
                    await trio.sleep(_SUBSCRIPTION_WAIT_S)
                    # A reader that seemed only to poll may have fetched meanwhile.
                    if find_skipped_topics(run.traffic.positions, input_ends):
                        break
                if run.caller.has_failed:
                    break
                await trio.sleep(POLL_S)
            process.abort()

    async def _run_setup(self, workspace: Workspace) -> None:
        if self._application.setup is not None:
            check_success(await workspace.run(self._application.setup, keeps_stdout=False), "the setup")
            await self._supervisor.drain()
            await self._client.wait_for_metadata()


@asynccontextmanager
async def _open_background() -> AsyncIterator[trio.Nursery]:
    """Yield a nursery whose tasks are cancelled at the end of the block.

    A single error from the block or from a task is raised as it is, and not in an exception group.
    """
    with unwrap_exception_group():
        async with trio.open_nursery() as nursery:
            with unwrap_exception_group():
                yield nursery
            nursery.cancel_scope.cancel()
