"""Starts the cluster, and runs the baseline and then each case in it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

import trio

from kafkaproto.event_loops import unwrap_exception_group
from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.embedded.cluster import AsyncMockCluster
from mockcontroller.embedded.start import plan_of_any
from mockcontroller.failure_points.case_runs import Progress, check_success, combine_runs, count_progress, needs_run
from mockcontroller.failure_points.client_under_test import ClientUnderTest, Command
from mockcontroller.failure_points.delivery.application import Application, ApplicationRunner
from mockcontroller.failure_points.delivery.baseline import Baseline
from mockcontroller.failure_points.delivery.cases import CaseSelection, check_fault_names, select_cases
from mockcontroller.failure_points.delivery.judge import judge_run, needs_rerun
from mockcontroller.failure_points.delivery.ledger import Ledger
from mockcontroller.failure_points.delivery.summary import Summary
from mockcontroller.failure_points.delivery.triggers import Hold, get_crash_delay
from mockcontroller.failure_points.points import Case, format_case, sample_pairs
from mockcontroller.failure_points.report import Outcome, Report, Result
from mockcontroller.node.errors import ClusterStateError, RealBrokerError
from mockcontroller.options.table import check

if TYPE_CHECKING:
    from mockcontroller.failure_points.settings import Settings
    from mockcontroller.node.plan import Plan

_MAX_REPLICAS = 3
_PARTITIONS = 2
"""Several partitions expose code that tracks a single offset."""
_BROKER_PROPERTIES = (
    # Few partitions start and move quickly.
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
)
_HEARTBEAT_INTERVAL_MS = 500
"""A member of a consumer or share group learns its assignment from a heartbeat, by default only every 5 s."""


async def run_delivery_trial(
    client: ClientUnderTest,
    options: Mapping[str, Any],
    settings: Settings,
    report_progress: Callable[[Progress], None],
    setup: ClientUnderTest | None,
) -> Report:
    """Run the cases of an application. The arguments and errors are those of ``run_every_fault``."""
    if not isinstance(client, Command) or not isinstance(setup, Command | None):
        raise OptionError("--real-brokers: expected a command as a list of strings, since a function cannot be killed")
    start_time = trio.current_time()
    application = Application(client, setup, settings)
    options = _add_defaults(options)
    replica_count = options["default_replication_factor"]
    if settings.faults is not None:
        check_fault_names(settings.faults, replica_count)
    plan = await plan_of_any(options)

    async with trio.open_nursery() as nursery:
        mock = AsyncMockCluster(plan)
        await mock.start_in(nursery)
        runner = ApplicationRunner(application, mock)
        await runner.prepare()
        trial = await Trial.begin(runner, settings)
        report = await trial.run(plan, replica_count, report_progress)
        nursery.cancel_scope.cancel()
    return report._replace(seconds=trio.current_time() - start_time)


def _add_defaults(options: Mapping[str, Any]) -> dict[str, Any]:
    check(options)
    if options.get("proxy_brokers") is False:
        raise OptionError("--proxy-brokers: every-fault needs the proxies to inject its faults")
    properties = options.get("real_broker_property", ())
    if isinstance(properties, str):
        properties = [properties]
    defaults = {
        "num_partitions": _PARTITIONS,
        "default_replication_factor": min(options["real_brokers"], _MAX_REPLICAS),
        "proxy_brokers": True,
    }
    # A later value of a property replaces an earlier one.
    all_properties = [*_BROKER_PROPERTIES, *_list_heartbeat_properties(properties), *properties]
    completed = {**defaults, **options, "real_broker_property": all_properties}
    if completed["default_replication_factor"] > options["real_brokers"]:
        raise OptionError("--default-replication-factor: must not be above --real-brokers")
    return completed


def _list_heartbeat_properties(user_properties: Sequence[str]) -> Iterator[str]:
    for prefix in ("group.consumer", "group.share"):
        minimum = f"{prefix}.min.heartbeat.interval.ms"
        # A broker would not start with our interval below the user's minimum.
        if not any(minimum in entry for entry in user_properties):
            yield f"{minimum}={_HEARTBEAT_INTERVAL_MS}"
            yield f"{prefix}.heartbeat.interval.ms={_HEARTBEAT_INTERVAL_MS}"


class Trial:
    """The baseline and all cases of one application. Create it with `begin`."""

    def __init__(self, runner: ApplicationRunner, baseline: Baseline) -> None:
        self._runner = runner
        self._baseline = baseline
        self._settings = baseline.settings
        self._summary = Summary(baseline)

    @classmethod
    async def begin(cls, runner: ApplicationRunner, settings: Settings) -> Trial:
        """Run the application twice without faults. Raises `BaselineFailedError` if it fails."""
        first = await _run_without_faults(runner)
        second = await _run_without_faults(runner)
        return cls(runner, Baseline(first, second, settings))

    async def run(self, plan: Plan, replica_count: int, report_progress: Callable[[Progress], None]) -> Report:
        """Return the report, without its time. If the cluster fails, it has the cases that have run until then."""
        ledgers = self._baseline.ledgers
        without_faults = combine_runs([self._judge((), ledger) for ledger in ledgers])
        if not without_faults.right:
            # An output that lacks records is no reference for the cases.
            return self._summary.build_report([without_faults], CaseSelection(cases=[], warnings=[]))
        self._baseline.check()
        selection = select_cases(self._settings.faults, [ledger.requests for ledger in ledgers], plan, replica_count)
        cases = selection.cases
        cases.extend(sample_pairs(cases, self._settings.pairs, plan.seed))

        results: list[Result] = []
        error = None
        report_progress(count_progress(results, len(cases)))
        for number, case in enumerate(cases, start=1):
            runs: list[Result] = []
            try:
                await self._run_case(case, runs)
            except (ClusterStateError, RealBrokerError, TimeoutError) as failure:
                error = f"the cluster failed in case {number} of {len(cases)}, {format_case(case)}: {failure}"
            if runs:
                results.append(combine_runs(runs))
            if error is not None:
                break
            report_progress(count_progress(results, len(cases)))
        return self._summary.build_report(results, selection, error)

    async def _run_case(self, case: Case, runs: list[Result]) -> None:
        """Append the result of each run at once, so that a later failure of the cluster cannot discard a wrong one."""
        # Each further run of a case that hangs would take the whole timeout again.
        while needs_run(runs, self._settings.repeat, slow_outcomes=[Outcome.HUNG]):
            runs.append(await self._run_case_once(case))

    async def _run_case_once(self, case: Case) -> Result:
        """Run and judge a case. If it passes although the hold before its crash was cut short, try another hold."""
        results = []
        hold: Hold | None = Hold.UNTIL_COMMIT
        while hold is not None:
            with unwrap_exception_group():
                ledger = await self._runner.run(case, hold, partial(needs_rerun, case, baseline=self._baseline))
            results.append(self._judge(case, ledger))
            hold = _choose_next_hold(case, hold, ledger) if results[-1].right else None
        return combine_runs(results)

    def _judge(self, case: Case, ledger: Ledger) -> Result:
        verdict = judge_run(case, ledger, self._baseline)
        self._summary.add_run(case, ledger, verdict.remarks)
        return verdict.result


async def _run_without_faults(runner: ApplicationRunner) -> Ledger:
    ledger = await runner.run()
    reminder = "the command must end by itself, but " if ledger.result.exit is None else ""
    check_success(ledger.result, f"{reminder}without any fault it")
    return ledger


def _choose_next_hold(case: Case, hold: Hold, ledger: Ledger) -> Hold | None:
    if ledger.faults.has_shortened_hold:
        # That commit did no harm, as in an application that filters. A later one still can.
        return Hold.WHOLE_DELAY
    if hold is not Hold.NONE and not ledger.all_triggered and any(map(get_crash_delay, case)):
        # The application may have given up the held request, and ended before its crash.
        return Hold.NONE
    return None
