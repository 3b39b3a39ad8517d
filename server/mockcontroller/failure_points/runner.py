"""Runs a client without faults, and then once for each fault at each of its requests, every time in a fresh cluster."""

from __future__ import annotations

import logging
import pprint
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

import trio

from kafkaproto.messages import RequestHeader
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import Request
from mockcontroller.embedded.json_views import request_shape
from mockcontroller.embedded.portal import unwrap_exception_group
from mockcontroller.embedded.start import plan_of_any
from mockcontroller.exchange.requests import Client, Reply, RequestContext
from mockcontroller.failure_points.broker_apis import LEADER_APIS
from mockcontroller.failure_points.client_under_test import AsyncLibraryError
from mockcontroller.failure_points.cluster_state import (
    Comparison,
    State,
    capture_state,
    omit_partitions,
    wait_until_fenced,
    wait_until_idle,
)
from mockcontroller.failure_points.offline_partitions import list_offline_partitions
from mockcontroller.failure_points.output_comparison import OutputComparison, normalize_output
from mockcontroller.failure_points.points import (
    DEFAULT_FAULTS,
    BaselineRequest,
    Case,
    Point,
    build_cases,
    check_faults,
    sample_pairs,
)
from mockcontroller.failure_points.report import Outcome, Report, Result
from mockcontroller.faults.fault import Fault
from mockcontroller.options.table import OptionError

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.failure_points.client_under_test import AnyCluster, ClientResult, ClientUnderTest
    from mockcontroller.node.cluster import Cluster
    from mockcontroller.node.plan import Plan

T = TypeVar("T")

_TRIES = 3
"""Runs of a failing case. Some clients pick a node at random, and fail only sometimes."""
_QUIET_S = 0.1
"""A client that stops sending requests for this long counts as waiting."""
_REJECTIONS = frozenset({ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_LEADER_OR_FOLLOWER})


class BaselineFailedError(Exception):
    """The client fails or is not deterministic without faults, so the effect of a fault cannot be judged."""


class Settings(NamedTuple):
    """The options of the runner."""

    faults: str = DEFAULT_FAULTS
    timeout: float = 90.0
    jobs: int = 0
    repeat: int = 1
    pairs: int = 0
    compare_output: bool = False

    def check(self) -> None:
        """Raise `OptionError` if something can't be."""
        check_faults(self.faults)
        for name, lowest in (("timeout", 0.001), ("jobs", 0), ("repeat", 1), ("pairs", 0)):
            if getattr(self, name) < lowest:
                raise OptionError(f"--{name}: must not be below {lowest:g}")


class Progress(NamedTuple):
    """How far it is."""

    done: int
    total: int
    wrong: int


class _Run(NamedTuple):
    ended: ClientResult
    requests: Sequence[ReceivedRequest]
    before: State
    after: State
    lines: Sequence[str]


async def run_every_fault(
    subject: ClientUnderTest,
    options: Mapping[str, Any],
    settings: Settings,
    report: Callable[[Progress], None] = lambda _: None,
    setup: ClientUnderTest | None = None,
) -> Report:
    """Run the cases of the settings, on clusters with these mock options and the state that ``setup`` leaves.

    Raises `OptionError` if an option is invalid, and `BaselineFailedError` if the client fails without faults.
    """
    settings.check()
    # Warnings about injected faults are expected, so they are dropped unless the program configures logging.
    logging.getLogger("mockcontroller").addHandler(logging.NullHandler())
    with unwrap_exception_group():
        plan = await _plan(options)
        if setup is not None:
            plan = await _retry_in_other_library(partial(_run_setup, setup, plan, settings.timeout))
        return await _Trial(subject, plan, settings, report).run()


async def _retry_in_other_library(first_run: Callable[[], Awaitable[T]]) -> T:
    """Start again if a client's first run shows that it needs the other async library."""
    try:
        with unwrap_exception_group():
            return await first_run()
    except AsyncLibraryError:
        pass
    return await first_run()


async def _plan(options: Mapping[str, Any]) -> Plan:
    """The plan of all clusters, which then begin in one state."""
    async with trio.open_nursery() as nursery:
        from mockcontroller.embedded.cluster import AsyncMockCluster

        plan = await plan_of_any(options)
        if plan.real_brokers is not None:
            raise OptionError("--real-brokers: every-fault forks its cluster, so use --broker-listen instead")
        cluster = AsyncMockCluster(plan)
        await cluster.start_in(nursery)
        await wait_until_idle(cluster.cluster)
        # Whatever changes from here on is the client's doing.
        cluster.cluster.raft.background_changes = False
        plan = cluster.cluster.fork()
        nursery.cancel_scope.cancel()
    # Each new leader would create the topics of --topic again, after the client deleted them.
    return plan._replace(nodes=tuple(node._replace(configs=node.configs._replace(topics=())) for node in plan.nodes))


async def _run_setup(setup: ClientUnderTest, plan: Plan, seconds: float) -> Plan:
    """Run the setup once. Returns the plan of clusters that begin with its changes."""
    async with trio.open_nursery() as nursery:
        cluster = setup.cluster(plan, nursery)
        await cluster.start_in(nursery)
        await wait_until_idle(cluster.cluster)
        _check_success(await setup.run(cluster, seconds), "the setup")
        await wait_until_idle(cluster.cluster)
        plan = cluster.cluster.fork()
        nursery.cancel_scope.cancel()
    return plan


def _check_success(ended: ClientResult, subject: str) -> None:
    if ended.exit != 0:
        how = "times out" if ended.exit is None else f"exits with {ended.exit}"
        raise BaselineFailedError(f"{subject} {how}:\n{ended.output}".rstrip(":\n"))


class _Trial:
    def __init__(
        self, subject: ClientUnderTest, plan: Plan, settings: Settings, report: Callable[[Progress], None]
    ) -> None:
        self._subject = subject
        self._plan = plan
        self._settings = settings
        self._places = _Places(settings.jobs or subject.usual_jobs, subject.most_waiting)
        self._report = report
        self._before = self._wanted = State()
        self._outputs = OutputComparison([])
        self._baseline_requests: Sequence[ReceivedRequest] = ()
        self._comparison = Comparison(self._before, self._wanted)

    async def run(self) -> Report:
        began = trio.current_time()
        points = await _retry_in_other_library(self._undisturbed)
        todo = build_cases(self._settings.faults, points)
        if self._settings.pairs:
            todo += sample_pairs(todo, self._settings.pairs, self._plan.seed)
        results: dict[int, Result] = {}

        async def one(number: int, case: Case) -> None:
            results[number] = await self._case(case)
            self._report(Progress(len(results), len(todo), sum(not result.right for result in results.values())))

        self._report(Progress(0, len(todo), 0))
        async with trio.open_nursery() as nursery:
            for number, case in enumerate(todo):
                nursery.start_soon(one, number, case)
        seconds = trio.current_time() - began
        ordered = [results[number] for number in range(len(todo))]
        sent = [request.point for request in points]
        return Report(sent, ordered, seconds, self._changes_state, self._settings.compare_output)

    @property
    def _changes_state(self) -> bool:
        return not self._comparison.same(self._before, self._wanted)

    async def _undisturbed(self) -> list[BaselineRequest]:
        """Run the client twice without faults. Returns its requests."""
        runs: list[_Run] = []
        seen: list[BaselineRequest] = []
        for _ in range(2):
            async with self._cluster() as cluster:
                run = await self._run(cluster)
                _check_success(run.ended, "without any fault it")
                seen = [
                    BaselineRequest(point, await _rejection(cluster.cluster, request), request.listener == "broker")
                    for point, request in zip(_points(run.requests), run.requests, strict=True)
                ]
            runs.append(run)
        first, second = runs
        self._comparison = Comparison(first.after, second.after)
        self._before, self._wanted = first.before, first.after
        self._baseline_requests = first.requests
        if not self._comparison.same(first.after, second.after):
            lines = "\n".join(self._comparison.difference(second.after, first.after))
            raise BaselineFailedError(f"without any fault, two runs left different states:\n{lines}")
        self._outputs = OutputComparison(first.lines, second.lines)
        if lines := "\n".join(self._outputs.difference(second.lines)):
            raise BaselineFailedError(f"--compare-output: without any fault, two runs had different output:\n{lines}")
        if not seen:
            raise BaselineFailedError("it sent no request to the cluster")
        return seen

    async def _case(self, case: Case) -> Result:
        found: list[Result] = []
        while len(found) < self._settings.repeat or (
            len(found) < _TRIES and any(not result.right or result.outcome is Outcome.NOT_MET for result in found)
        ):
            found.append(await self._once(case))
        met = [result for result in found if result.outcome is not Outcome.NOT_MET]
        wrong = [outcome for outcome in met if not outcome.right]
        judged = [result for result in met if not result.offline]
        return next(iter((*wrong, *judged, *met, *found)))._replace(wrong=len(wrong), tries=len(met) or len(found))

    async def _once(self, case: Case) -> Result:
        killed = any(injection.kills for injection in case)
        async with self._cluster() as cluster:
            faults = [Fault(injection.words) for injection in case]
            for fault in faults:
                cluster.cluster.faults.add(fault)
            run = await self._run(cluster)
            requested = [request_shape(number, request) for number, request in enumerate(run.requests)]
            difference = self._comparison.difference(run.after, self._wanted, killed=killed)
            exit_code, output = run.ended.exit, run.ended.output
            if not all(fault.hits for fault in faults):
                return Result(case, Outcome.NOT_MET, 0, 1, exit_code, output, requested, difference)
            outcome = self._outcome(run, killed=killed)
            result = Result(case, outcome, 0, 1, exit_code, output, requested, difference)
            is_permanent = any(injection.lasts for injection in case)
            for fault in faults:
                fault.remove()
            if outcome is Outcome.SAME:
                return await self._judge_output(cluster, run, result)
            if outcome is Outcome.CLEAN_FAILURE and is_permanent:
                return result
            return await self._judge_failure(cluster, run, result, killed=killed)

    async def _judge_output(self, cluster: AnyCluster, run: _Run, result: Result) -> Result:
        """Output must match the baseline, or show the cluster as the fault left it, such as with another leader."""
        if self._outputs.matches(run.lines):
            return result
        if self._can_rerun_as_reference(cluster.cluster):
            await wait_until_fenced(cluster.cluster)
            again = await self._run(cluster, earlier=run.requests)
            if again.ended.exit == 0 and OutputComparison(*self._outputs.references, again.lines).matches(run.lines):
                return result
        return result._replace(outcome=Outcome.WRONG_OUTPUT, wrong=1, difference=self._outputs.difference(run.lines))

    def _can_rerun_as_reference(self, cluster: Cluster) -> bool:
        """A rerun of a write has other output. One that reads an offline partition would be just as incomplete."""
        reads = [request for request in self._baseline_requests if request.api in LEADER_APIS]
        return not self._changes_state and not list_offline_partitions(cluster, reads)

    async def _judge_failure(self, cluster: AnyCluster, run: _Run, result: Result, *, killed: bool) -> Result:
        """Run the client again without faults, and decide whether the failure is the client's."""
        offline = list_offline_partitions(cluster.cluster, [*self._baseline_requests, *run.requests])
        again = await self._run(cluster, earlier=run.requests)
        is_done = self._comparison.same(again.after, self._wanted, killed=killed)
        result = result._replace(rerun=is_done, rerun_exit=again.ended.exit)
        if offline and self._is_explained_by(offline, run, rerun_succeeds=is_done and again.ended.exit == 0):
            return result._replace(offline=[f"{topic}-{index}" for topic, index in offline])
        return result._replace(wrong=1)

    def _is_explained_by(self, offline: Sequence[tuple[str, int]], run: _Run, *, rerun_succeeds: bool) -> bool:
        """Whether these offline partitions can be the cause of the run's outcome."""
        if run.ended.exit == 0:
            # They are no reason to report success for any other change that was not made.
            found, wanted = omit_partitions(run.after, offline), omit_partitions(self._wanted, offline)
            return self._comparison.same(found, wanted, killed=True)
        # A rerun that does all the work shows that the client does not need them.
        is_unchanged = self._comparison.same(run.after, self._before, killed=True)
        return not (is_unchanged and rerun_succeeds)

    def _outcome(self, run: _Run, *, killed: bool) -> Outcome:
        def now_like(state: State) -> bool:
            return self._comparison.same(run.after, state, killed=killed)

        if run.ended.exit is None:
            return Outcome.HUNG
        if run.ended.exit == 0:
            return Outcome.SAME if now_like(self._wanted) else Outcome.FALSE_SUCCESS
        if now_like(self._before):
            return Outcome.CLEAN_FAILURE
        return Outcome.FALSE_FAILURE if now_like(self._wanted) else Outcome.HALF_DONE

    async def _run(self, cluster: AnyCluster, earlier: Sequence[ReceivedRequest] = ()) -> _Run:
        """Let the client run, and everything come to rest. ``earlier`` are its previous requests to this cluster."""
        cluster.received.clear()
        cluster.received.with_completions = True
        base = cluster.cluster.raft.image
        before = capture_state(cluster.cluster, base, earlier)
        ended = await self._subject.run(cluster, self._settings.timeout)
        requests = list(cluster.received)
        await wait_until_idle(cluster.cluster)
        after = capture_state(cluster.cluster, base, [*earlier, *requests])
        lines = _read_output(ended, cluster.cluster) if self._settings.compare_output else []
        return _Run(ended, requests, before, after, lines)

    @asynccontextmanager
    async def _cluster(self) -> AsyncIterator[AnyCluster]:
        with unwrap_exception_group():
            async with self._places.one() as place, trio.open_nursery() as nursery:
                cluster = self._subject.cluster(self._plan, nursery)
                await cluster.start_in(nursery)
                await wait_until_idle(cluster.cluster)
                nursery.start_soon(place.give_back_when_idle, cluster.received)
                yield cluster
                nursery.cancel_scope.cancel()


class _Place:
    """A slot to use a CPU."""

    def __init__(self, free: trio.Semaphore, *, shared: bool) -> None:
        self._free = free
        self._shared = shared
        self._held = True

    async def give_back_when_idle(self, received: Sequence[object]) -> None:
        """Give it back as soon as the client only waits, unless the others must wait for its end."""
        known = 0
        while self._shared and self._held:
            await trio.sleep(_QUIET_S)
            if len(received) == known > 0:
                self.give_back()
            known = len(received)

    def give_back(self) -> None:
        if self._held:
            self._held = False
            self._free.release()


class _Places:
    """Limits the number of busy clients. With one slot, clients never overlap."""

    def __init__(self, jobs: int, most_waiting: int) -> None:
        self._shared = jobs > 1
        self._at_work = trio.Semaphore(jobs)
        self._here = trio.Semaphore(jobs + most_waiting if self._shared else 1)

    @asynccontextmanager
    async def one(self) -> AsyncIterator[_Place]:
        async with self._here:
            await self._at_work.acquire()
            place = _Place(self._at_work, shared=self._shared)
            try:
                yield place
            finally:
                place.give_back()


def _read_output(ended: ClientResult, cluster: Cluster) -> list[str]:
    text = ended.value if isinstance(ended.value, str) else pprint.pformat(ended.value)
    ports = [listener.listen.port for listeners in cluster.listeners.values() for listener in listeners]
    return normalize_output(text, ports)


def _points(requests: Sequence[ReceivedRequest]) -> list[Point]:
    counts: Counter[str] = Counter()
    found = []
    for request in requests:
        counts[request.api] += 1
        found.append(Point(request.api, counts[request.api]))
    return found


async def _rejection(cluster: Cluster, received: ReceivedRequest) -> str | None:
    """The error that a follower returns for this request, if any. Brokers forward instead."""
    follower = next((node for node_id, node in cluster.nodes.items() if node_id != cluster.active_id), None)
    if follower is None or received.listener == "broker":
        return None
    header = RequestHeader(
        request_api_key=received.api_key, request_api_version=received.api_version, client_id=received.client_id
    )
    client = Client(received.peer, received.peer.rpartition(":")[0], principal=received.principal)
    response = follower.controller.answer(RequestContext(Request(header, 1, received.body), client))
    reply = response if isinstance(response, Reply) else await response
    return next((ErrorCode(code).name for code in errors_of(reply.body) if code in _REJECTIONS), None)
