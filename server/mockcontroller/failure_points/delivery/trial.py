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
from mockcontroller.failure_points.case_runs import Progress, check_success, count_progress, run_case
from mockcontroller.failure_points.client_under_test import ClientUnderTest, Command
from mockcontroller.failure_points.delivery.application import Application, ApplicationRun, ApplicationRunner
from mockcontroller.failure_points.delivery.cases import check_fault_names, remove_crash_delays, select_cases
from mockcontroller.failure_points.delivery.judge import DeliveryJudge
from mockcontroller.failure_points.points import Case, format_case, number_requests, sample_pairs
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
        report = await _Trial(application, mock, report_progress).run(plan, replica_count)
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
    completed = {**defaults, **options, "real_broker_property": [*_BROKER_PROPERTIES, *properties]}
    if completed["default_replication_factor"] > options["real_brokers"]:
        raise OptionError("--default-replication-factor: must not be above --real-brokers")
    return completed


class _Trial:
    """The baseline and all cases of one application."""

    def __init__(
        self, application: Application, mock: AsyncMockCluster, report_progress: Callable[[Progress], None]
    ) -> None:
        self._application = application
        self._settings = application.settings
        self._runner = ApplicationRunner(application, mock)
        self._report_progress = report_progress

    async def run(self, plan: Plan, replica_count: int) -> Report:
        """Return the report, without its time. If the cluster fails, it has the cases that have run until then."""
        settings = self._settings
        await self._runner.prepare()
        baseline = [await self._run_without_faults(), await self._run_without_faults()]
        judge = DeliveryJudge(
            *baseline, exactly_once=settings.exactly_once, has_output_topic=self._application.has_output_topic
        )
        cases, warnings = select_cases(settings.faults, [run.requests for run in baseline], plan, replica_count)
        cases += sample_pairs(cases, settings.pairs, plan.seed)

        results: list[Result] = []
        error = None
        self._report_progress(count_progress(results, len(cases)))
        for case in cases:
            try:
                run_once = partial(self._run_case_once, case, judge)
                # Each further run of a case that hangs would take the whole timeout again.
                results.append(await run_case(run_once, settings.repeat, slow_outcomes=[Outcome.HUNG]))
            except (ClusterStateError, RealBrokerError, TimeoutError) as failure:
                error = f"the cluster failed in case {len(results) + 1} of {len(cases)}, {format_case(case)}: {failure}"
                break
            self._report_progress(count_progress(results, len(cases)))
        if error is None and not any(result.is_counted for result in results):
            error = "no fault triggered, so nothing was tested"

        warnings += [
            f"{result.name} is not counted since it did not trigger, but the run failed or its output differed"
            for result in results
            if result.is_unexplained
        ]
        return Report(
            points=list(number_requests(baseline[0].requests)),
            results=results,
            seconds=0.0,
            record_count=len(judge.expected),
            warnings=[*judge.list_warnings(), *warnings, *self._warn_of_short_timeout(baseline, results)],
            error=error,
        )

    async def _run_without_faults(self) -> ApplicationRun:
        run = await self._runner.run()
        reminder = "the command must end by itself, but " if run.result.exit is None else ""
        check_success(run.result, f"{reminder}without any fault it")
        return run

    async def _run_case_once(self, case: Case, judge: DeliveryJudge) -> Result:
        with unwrap_exception_group():
            run = await self._runner.run(case)
            prompt_case = remove_crash_delays(case)
            if not run.all_triggered and prompt_case != case:
                # The application may have given up the delayed request, and ended before its crash.
                run = await self._runner.run(prompt_case)
        return judge.judge(case, run)

    def _warn_of_short_timeout(self, baseline: Sequence[ApplicationRun], results: Sequence[Result]) -> Iterator[str]:
        clean_seconds = max(run.seconds for run in baseline)
        has_hung = any(result.outcome is Outcome.HUNG for result in results)
        if has_hung and 2 * clean_seconds > self._settings.timeout:
            yield f"a run without faults takes {clean_seconds:.0f} s, so hung may only mean slow; raise --timeout"
