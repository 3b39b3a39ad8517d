"""Runs a client without faults, and then with each fault at each of its requests, every time in a fresh cluster.

A *case* is one or more faults, each injected at a particular request. A *run* is one execution of the client under
test. The *baseline* is the two runs without faults.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

import trio

from everyfault.admin.case_faults import build_fault
from everyfault.admin.client_runs import ClientRun, ClientRunner
from everyfault.admin.cluster_state import wait_until_idle
from everyfault.admin.envelope_cases import (
    build_envelope_cases,
    is_false_failure,
    map_envelopes,
    warn_of_false_failures,
)
from everyfault.admin.item_errors import select_item_writes, warn_of_untested_items
from everyfault.admin.judge import Judge
from everyfault.admin.offline_partitions import list_offline_partitions, move_partitions
from everyfault.admin.settings import AdminSettings
from everyfault.admin.slots import Slots
from everyfault.admin.stale_cases import (
    build_advisory_cases,
    check_stale_cases,
    warn_of_advisories,
    warn_of_late_reads,
    warn_of_omitted_advisories,
)
from everyfault.cases.errors import NOTHING_TRIGGERED, BaselineFailedError
from everyfault.cases.fault_specs import DEFAULT_FAULTS, FaultSpec, build_cases
from everyfault.cases.item_writes import ITEM_ERROR
from everyfault.cases.outcomes import Outcome
from everyfault.cases.pairs import sample_pairs
from everyfault.cases.points import ENVELOPE_API, BaselineRequest, Case, format_case, number_requests
from everyfault.process.client_result import check_success, format_failure
from everyfault.process.client_under_test import AsyncLibraryError, Command
from everyfault.report.case_runs import CaseRuns
from everyfault.report.monitor import Monitor
from everyfault.report.results import Report, Result
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.event_loops import unwrap_exception_group
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import Request
from mockcontroller.embedded.start import plan_of_any
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import Client, Reply, RequestContext

if TYPE_CHECKING:
    from everyfault.process.client_under_test import AnyCluster, ClientUnderTest
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.faults.fault import Fault
    from mockcontroller.node.cluster import Cluster
    from mockcontroller.node.plan import Plan

T = TypeVar("T")

_FOLLOWER_ERRORS = frozenset({ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_LEADER_OR_FOLLOWER})


async def run_admin_trial(
    client: ClientUnderTest,
    options: Mapping[str, Any],
    settings: AdminSettings,
    monitor: Monitor,
    setup: ClientUnderTest | None,
) -> Report:
    """Run the cases of an admin client. The arguments and errors are those of ``run_trial``."""
    plan = await _build_plan(options)
    if setup is not None:
        plan = await _retry_in_other_library(partial(_run_setup, setup, plan, settings.timeout))
    return await _Trial(client, plan, settings, monitor).run()


async def _retry_in_other_library(first_run: Callable[[], Awaitable[T]]) -> T:
    """Return the result of ``first_run``, and invoke it again if the client turns out to need the other async library.

    The two libraries are trio and asyncio.
    """
    try:
        with unwrap_exception_group():
            return await first_run()
    except AsyncLibraryError:
        pass
    return await first_run()


async def _build_plan(options: Mapping[str, Any]) -> Plan:
    """Return the plan that all clusters share, so that they begin in the same state."""
    async with trio.open_nursery() as nursery:
        from mockcontroller.embedded.cluster import AsyncMockCluster

        plan = await plan_of_any(options)
        cluster = AsyncMockCluster(plan)
        await cluster.start_in(nursery)
        await wait_until_idle(cluster.cluster)
        # Whatever changes from here on is the client's doing.
        cluster.cluster.raft.background_changes = False
        plan = await cluster.cluster.fork()
        nursery.cancel_scope.cancel()
    # Keep the ports of killed nodes reserved. The clusters run at the same time and share their id, so a client would
    # not notice that such a port now belongs to another cluster.
    return plan._replace(holds_killed_ports=True)


async def _run_setup(setup: ClientUnderTest, plan: Plan, seconds: float) -> Plan:
    """Run the setup once. Returns the plan of clusters that begin with its changes."""
    async with trio.open_nursery() as nursery:
        cluster = setup.cluster(plan, nursery)
        await cluster.start_in(nursery)
        await wait_until_idle(cluster.cluster)
        check_success(await setup.run(cluster, seconds), "the setup")
        await wait_until_idle(cluster.cluster)
        plan = await cluster.cluster.fork()
        nursery.cancel_scope.cancel()
    return plan


class _Trial:
    """The baseline runs and all cases of one client."""

    def __init__(self, client: ClientUnderTest, plan: Plan, settings: AdminSettings, monitor: Monitor) -> None:
        self._client_under_test = client
        self._plan = plan
        self._settings = settings
        self._runner = ClientRunner(client, settings.timeout, compare_output=settings.compare_output)
        # A function's thread cannot be ended, so it would go on after its case was cancelled.
        may_overlap = isinstance(client, Command) or not settings.fail_fast
        jobs = settings.jobs or client.usual_jobs
        self._slots = Slots(jobs if may_overlap else 1, client.most_waiting)
        self._monitor = monitor
        self._start_time = trio.current_time()
        self._envelope_cases: list[Case] = []
        """The default cases in which a false failure is only a warning."""
        self._misses: Counter[str] = Counter()
        """By the name of a case, the number of its runs that were ``not-met``."""

    async def run(self) -> Report:
        """Run the baseline, and then all cases concurrently."""
        self._monitor.show_stage("without faults")
        requests, item_writes, judge = await _retry_in_other_library(self._run_baseline)
        cases = build_cases(self._settings.faults or DEFAULT_FAULTS, requests, partial(_select_requests, requests))
        if self._settings.pairs:
            cases += sample_pairs(cases, self._settings.pairs, self._plan.seed)
        if not self._settings.faults:
            self._envelope_cases = build_envelope_cases(requests)
            cases += [(injection,) for injection in FaultSpec.parse(ITEM_ERROR).iter_injections(item_writes)]
            cases += self._envelope_cases
        # Entries of --faults may overlap, and a report has one result for each name.
        cases = list({format_case(case): case for case in cases}.values())
        check_stale_cases(cases, requests, self._settings.timeout)
        runs = CaseRuns(cases, self._monitor, repeat=self._settings.repeat, fail_fast=self._settings.fail_fast)
        advisory_cases = [] if self._settings.faults else build_advisory_cases(requests)
        advisories = CaseRuns(advisory_cases, Monitor(), repeat=self._settings.repeat)
        build_report = partial(self._build_report, requests, judge, runs, advisories)
        self._monitor.build_report = build_report

        await self._run_cases(runs, judge)
        # The advisory cases run after the other cases, whose load could delay a read until the lag has ended.
        if not runs.not_run:
            await self._run_cases(advisories, judge)
        return build_report()

    async def _run_cases(self, runs: CaseRuns, judge: Judge) -> None:
        async with trio.open_nursery() as nursery:
            for index in range(len(runs.cases)):
                nursery.start_soon(runs.run_case, index, partial(self._run_case_once, judge=judge))

    def _build_report(
        self, requests: Sequence[BaselineRequest], judge: Judge, runs: CaseRuns, advisories: CaseRuns
    ) -> Report:
        false_failures = [result for result in runs.results if result.is_warning]
        is_untested = not runs.not_run and all(result.outcome is Outcome.NOT_MET for result in runs.results)
        warnings = [
            *self._list_warnings(),
            *_warn_of_unmatched_faults(self._settings.faults or "", requests),
            *warn_of_untested_items([] if self._settings.faults else runs.results),
            *warn_of_false_failures(false_failures),
            *warn_of_advisories(advisories.results),
            *warn_of_omitted_advisories(advisories.not_run),
            *warn_of_late_reads([*runs.results, *advisories.results], requests),
        ]
        return Report(
            points=[request.point for request in requests],
            results=[result for result in runs.results if not result.is_warning],
            seconds=trio.current_time() - self._start_time,
            changes_state=judge.changes_state,
            compares_output=judge.judges_output(runs.cases),
            has_output=judge.has_output,
            warnings=warnings,
            error=NOTHING_TRIGGERED if is_untested else None,
            advisories=[*false_failures, *advisories.results],
            not_run=runs.not_run,
            output_limits=list(judge.describe_output_limits(runs.cases)),
            planned=[*map(format_case, (*runs.cases, *advisories.cases))],
        )

    def _list_warnings(self) -> list[str]:
        client = self._client_under_test
        unreplaced = sorted(client.run_placeholders) if isinstance(client, Command) else []
        return [f"{placeholder} was passed as it is, since it needs --real-brokers" for placeholder in unreplaced]

    async def _run_baseline(self) -> tuple[list[BaselineRequest], list[BaselineRequest], Judge]:
        """Run the client twice without faults.

        Returns its requests, those of them that get ``item-error`` by default, and the judge that compares with these
        runs.
        """
        runs: list[ClientRun] = []
        requests: list[BaselineRequest] = []
        # The second run shows which fields and output differ even without a fault, so that the judge ignores them.
        for _ in range(2):
            async with self._start_cluster() as cluster:
                run = await self._runner.run(cluster, reads_output=self._settings.compare_output is not False)
                check_success(run.result, "without any fault it")
                requests = await _describe_baseline(cluster.cluster, run.requests)
            runs.append(run)
        first, second = runs
        judge = Judge(self._runner, first, second, self._settings.compare_output)
        if not judge.comparison.are_equal(first.after, second.after):
            lines = "\n".join(judge.comparison.difference(second.after, first.after))
            raise BaselineFailedError(f"without any fault, two runs left different states:\n{lines}")
        if lines := "\n".join(judge.outputs.difference(second.output_lines)):
            raise BaselineFailedError(f"--compare-output: without any fault, two runs had different output:\n{lines}")
        if not requests:
            raise BaselineFailedError(format_failure("it sent no request to the cluster", second.result))
        item_points = select_item_writes(second.requests, judge.changed_values)
        return requests, [request for request in requests if request.point in item_points], judge

    async def _run_case_once(self, case: Case, judge: Judge) -> Result:
        """Run and judge a case once.

        If the client fails while the fault has left some of its partitions offline, the case runs again with these
        partitions on a surviving broker. If the client fails there too, the case is wrong.
        """
        async with self._start_cluster() as cluster:
            run, faults = await self._run_with_faults(cluster, case, judge)
            result = await judge.judge(case, cluster, run, all_triggered=all(fault.hits for fault in faults))
            result = result._replace(stale_count=sum(fault.stale_count for fault in faults))
            survivor_id = min(cluster.cluster.raft.broker_state.endpoints, default=None)
        if result.outcome is Outcome.NOT_MET:
            self._misses[format_case(case)] += 1
        if case in self._envelope_cases and is_false_failure(result):
            return result._replace(outcome=Outcome.FALSE_FAILURE, is_warning=True)
        is_excused_failure = bool(result.offline) and result.exit != 0
        if not is_excused_failure or survivor_id is None:
            return result
        is_own_failure = await self._fails_with_partitions_online(case, judge, result.offline, survivor_id)
        return result._replace(offline=(), wrong=1) if is_own_failure else result

    async def _run_with_faults(self, cluster: AnyCluster, case: Case, judge: Judge) -> tuple[ClientRun, list[Fault]]:
        """Run the client with the faults of a case, and then remove the faults. Return the run and the faults."""
        faults = [build_fault(injection, judge.changed_values, self._misses[format_case(case)]) for injection in case]
        for fault in faults:
            cluster.cluster.faults.add(fault)
        run = await self._runner.run(cluster, reads_output=judge.compares_output(case))
        for fault in faults:
            fault.remove()
        return run, faults

    async def _fails_with_partitions_online(
        self, case: Case, judge: Judge, offline: Sequence[str], survivor_id: int
    ) -> bool:
        """Whether the client also fails under the case's faults when the ``offline`` partitions stay online.

        The partitions are first moved to the broker ``survivor_id``, which the faults do not kill. If the client still
        fails, the offline partitions were not the cause of its failure.
        """
        partitions = []
        for name in offline:
            topic, _, index = name.rpartition("-")
            partitions.append((topic, int(index)))

        async def fails(faults: Case) -> bool:
            async with self._start_cluster() as cluster:
                await move_partitions(cluster.cluster, partitions, survivor_id)
                run, _ = await self._run_with_faults(cluster, faults, judge)
                # The client may have put a partition back on the broker that the fault kills.
                is_offline_again = bool(list_offline_partitions(cluster.cluster, run.requests))
            return run.result.exit != 0 and not is_offline_again

        try:
            # A client that fails after the move even without faults depends on the placement of the partitions, so its
            # failure with the faults proves nothing.
            return await fails(faults=case) and not await fails(faults=())
        except ApiError:
            # The client creates such a partition itself, so it cannot be moved beforehand.
            return False

    @asynccontextmanager
    async def _start_cluster(self) -> AsyncIterator[AnyCluster]:
        with unwrap_exception_group():
            async with self._slots.acquire() as slot, trio.open_nursery() as nursery:
                cluster = self._client_under_test.cluster(self._plan, nursery)
                await cluster.start_in(nursery)
                await wait_until_idle(cluster.cluster)
                nursery.start_soon(slot.release_when_idle, cluster.received)
                yield cluster
                nursery.cancel_scope.cancel()


def _select_requests(requests: Sequence[BaselineRequest], spec: FaultSpec) -> Sequence[BaselineRequest]:
    """Return the client's requests, or for a fault at Envelope, the Envelopes in which brokers forward them."""
    return list(map_envelopes(requests)) if spec.api == ENVELOPE_API else requests


def _warn_of_unmatched_faults(faults: str, requests: Sequence[BaselineRequest]) -> Iterator[str]:
    """Yield a warning for each entry of ``--faults`` that names a request, but has selected no case."""
    for entry in faults.split(","):
        if "@" in entry:
            try:
                build_cases(entry, requests, partial(_select_requests, requests))
            except OptionError as error:
                yield str(error)


async def _describe_baseline(cluster: Cluster, requests: Sequence[ReceivedRequest]) -> list[BaselineRequest]:
    """Number the requests of each API, and find out how a follower would reject each."""
    baseline = []
    for point, request in zip(number_requests(requests), requests, strict=True):
        follower_error = await _find_follower_error(cluster, request)
        assert request.completion is not None
        at_broker = request.listener == "broker"
        baseline.append(BaselineRequest(point, follower_error, at_broker, time=request.completion.time))
    return baseline


async def _find_follower_error(cluster: Cluster, received: ReceivedRequest) -> str | None:
    """Return the error with which a follower controller rejects this request, or ``None`` if it does not reject it.

    A request to a broker has no such error, because a broker forwards the request instead of rejecting it.
    """
    controllers = (node for node in cluster.nodes.values() if node.config.is_controller)
    follower = next((node for node in controllers if node.config.node_id != cluster.active_id), None)
    if follower is None or received.listener == "broker":
        return None
    host, _, _ = received.peer.rpartition(":")
    client = Client(received.peer, host, principal=received.principal)
    request = Request(received.header, header_version=1, body=received.body)
    response = follower.controller.answer(RequestContext(request, client))
    reply = response if isinstance(response, Reply) else await response
    return next((ErrorCode(code).name for code in errors_of(reply.body) if code in _FOLLOWER_ERRORS), None)
