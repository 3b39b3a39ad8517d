"""Starts the cluster, and runs the baseline and then each case in it."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import AsyncExitStack, closing
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

import trio

from everyfault.application.controls import Controls
from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.failed_runs import check_run
from everyfault.application.explain.remarks import Remark
from everyfault.application.explain.run_reports import report_obstacle, report_verdict
from everyfault.application.explain.summary import Summary
from everyfault.application.faults.syntax import check_shared_cluster
from everyfault.application.faults.table import list_faults
from everyfault.application.kafka.cluster_options import add_defaults, bind_both_loopbacks
from everyfault.application.model.ledger import Ledger
from everyfault.application.run.dependencies.port import Port
from everyfault.application.run.run_context import Hold
from everyfault.application.run.runner import ApplicationRunner
from everyfault.application.selection.case_selection import CaseSelection, add_pairs, select_command_cases
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.application.subject.application import Application
from everyfault.application.verdict.comparison.compared_runs import Baseline
from everyfault.application.verdict.outcome.judge import Verdict, judge_run
from everyfault.application.verdict.outcome.reruns import (
    list_rewritten_losses,
    list_rewritten_outputs,
    may_skip_records,
    needs_rerun,
)
from everyfault.cases.errors import UnjudgedRunError
from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import Case, format_case
from everyfault.process.client_under_test import ClientUnderTest, Command
from everyfault.process.commands import check_broker_address, has_fixed_address
from everyfault.report.case_runs import CaseRuns, combine_runs
from everyfault.report.monitor import Monitor
from everyfault.report.results import Report, Result
from kafkaproto.common.command_options import OptionError
from mockcontroller.embedded.cluster import AsyncMockCluster
from mockcontroller.embedded.start import plan_of_any
from mockcontroller.node.errors import ClusterStateError, RealBrokerError

if TYPE_CHECKING:
    from everyfault.application.model.settings import DeliverySettings
    from mockcontroller.node.plan import Plan


async def run_delivery_trial(
    client: ClientUnderTest,
    options: Mapping[str, Any],
    settings: DeliverySettings,
    monitor: Monitor,
    setup: ClientUnderTest | None,
) -> Report:
    """Run the cases of an application. The arguments and errors are those of ``run_trial``."""
    if not isinstance(client, Command) or not isinstance(setup, Command | None):
        raise OptionError("--real-brokers: expected a command as a list of strings, since a function cannot be killed")
    check_broker_address(client, options)
    start_time = trio.current_time()
    application = Application(client, setup, settings)
    options = add_defaults(options)
    replica_count = options["default_replication_factor"]
    if settings.named_faults is not None:
        check_shared_cluster(settings.named_faults, replica_count)
    plan = await plan_of_any(options)
    if application.is_unadapted and has_fixed_address(options):
        plan = bind_both_loopbacks(plan)

    async with AsyncExitStack() as stack, trio.open_nursery() as nursery:
        ports = [stack.enter_context(closing(Port(dependency))) for dependency in settings.list_dependencies()]
        monitor.show_stage("starting Kafka")
        mock = AsyncMockCluster(plan)
        await mock.start_in(nursery)
        runner = ApplicationRunner(application, mock, ports)
        await runner.prepare()
        monitor.show_stage("without faults")
        trial = await Trial.begin(runner, settings)
        report = await trial.run(plan, replica_count, monitor)
        nursery.cancel_scope.cancel()
    return report._replace(seconds=trio.current_time() - start_time)


class Trial:
    """The baseline and all cases of one application. Create it with `begin`."""

    def __init__(self, runner: ApplicationRunner, baseline: Baseline) -> None:
        self._runner = runner
        self._baseline = baseline
        self._settings = baseline.settings
        self._summary = Summary(baseline)
        self._controls = Controls(runner, baseline)
        self._longer_reference: Baseline | None = None
        """A run without faults that has got additional input, as the reference for cases that get the same input."""
        self._repetition: Ledger | None = None
        """A run without faults in which the application was started again after it had finished.

        The second start shows whether the application starts over, and writes all its output again.
        """

    @classmethod
    async def begin(cls, runner: ApplicationRunner, settings: DeliverySettings) -> Trial:
        """Run the application twice without faults. Raises `BaselineFailedError` if it fails."""
        first = await _run_without_faults(runner, settings)
        second = await _run_without_faults(runner, settings)
        baseline = Baseline(first, second, settings)
        runner.reference = baseline.first.ledger
        runner.call_profiles = baseline.call_profiles
        runner.work_topics = baseline.work_topics
        runner.traced_outputs = baseline.traced_outputs
        return cls(runner, baseline)

    async def run(self, plan: Plan, replica_count: int, monitor: Monitor) -> Report:
        """Run all cases, and return the report with ``seconds`` left at 0.

        If the cluster fails, the report has the cases that have run until then.
        """
        ledgers = self._baseline.ledgers
        without_faults = combine_runs([self._judge((), ledger) for ledger in ledgers])
        if not without_faults.right:
            # The application loses records even without faults, so its output cannot be the reference for cases.
            no_cases = CaseSelection(cases=[], warnings=[])
            monitor.build_report = partial(self._summary.build_report, [without_faults], no_cases)
            return monitor.build_report()
        check_baseline(self._baseline)
        select_cases = select_service_cases if self._settings.service else select_command_cases
        selection = select_cases(self._baseline, plan, replica_count)
        selection = selection._replace(cases=add_pairs(selection.cases, self._settings.pairs, plan.seed))

        runs = CaseRuns(
            selection.cases,
            monitor,
            repeat=self._settings.repeat,
            fail_fast=self._settings.fail_fast,
            # Each further run of a case that hangs would take the whole timeout again.
            slow_outcomes=[Outcome.HUNG],
        )
        monitor.build_report = partial(self._build_report, runs, selection)
        error = await self._run_cases(runs)
        return self._build_report(runs, selection, error)

    async def _run_cases(self, runs: CaseRuns) -> str | None:
        """Run the cases one after another. Return the error that has ended them early, or ``None`` if all have run."""
        for index, case in enumerate(runs.cases):
            name = f"case {index + 1} of {len(runs.cases)}, {format_case(case)}"
            try:
                await runs.run_case(index, self._run_case_once)
            except (ClusterStateError, RealBrokerError, TimeoutError) as failure:
                return f"the cluster failed in {name}: {failure}"
            except UnjudgedRunError as failure:
                return f"{name}, cannot be judged: {failure}"
        return None

    def _build_report(self, runs: CaseRuns, selection: CaseSelection, error: str | None = None) -> Report:
        return self._summary.build_report(runs.results, selection, error)._replace(not_run=runs.not_run)

    async def _run_case_once(self, case: Case) -> Result:
        """Run and judge a case, and run it again with another `Hold` if the first result is not conclusive.

        A crash can first hold a request for some time, and a long outage lasts for some time. If the run passes
        although that time was cut short, the case runs again with the whole delay. If the application has ended before
        the crash, the case runs again without a hold.
        """
        if list_faults(case)[0].arrival.is_staged:
            return await self._run_situation(case)
        results = []
        hold: Hold | None = Hold.UNTIL_COMMIT
        while hold is not None:
            ledger = await self._run_until_decided(case, hold)
            results.append(await self._conclude(case, hold, ledger, judge_run(case, ledger, self._baseline)))
            hold = _choose_next_hold(case, hold, ledger) if results[-1].right else None
        return combine_runs(results)

    async def _run_until_decided(self, case: Case, hold: Hold = Hold.NONE) -> Ledger:
        is_undecided = partial(needs_rerun, case, baseline=self._baseline)
        ledger = await self._runner.run(list_faults(case), hold, is_undecided)
        return await self._discard_new_start(case, ledger)

    async def _run_situation(self, case: Case) -> Result:
        """Run and judge a situation, which is a case that changes how the input arrives.

        A wrong run counts only if the control passes, which gets the same input without the fault.
        """
        if obstacle := await self._controls.check_instances(case) or await self._controls.check_copies(case):
            return self._rule_out(case, obstacle)
        ledger = await self._run_until_decided(case)
        verdict = judge_run(case, ledger, self._baseline)
        needs_control = verdict.is_wrong or self._controls.has_join_problem(case)
        if needs_control and (obstacle := await self._controls.check_wrong_run(case, verdict)):
            return self._judge_beside_wrong_control(case, ledger, obstacle)
        if verdict.is_wrong and self._controls.waits_for_batches and not ledger.waits_for_batches:
            ledger = await self._allow_for_batches(case, ledger)
            verdict = judge_run(case, ledger, self._baseline)
        self._add_control_risks(case)
        if not verdict.is_wrong:
            return self._report(case, ledger, verdict)
        return await self._conclude(case, Hold.NONE, ledger, verdict)

    async def _conclude(self, case: Case, hold: Hold, ledger: Ledger, verdict: Verdict) -> Result:
        """Return the result of a run, or the loss that further input shows if the service only seemed to stall."""
        if may_skip_records(ledger, verdict):
            loss = await self._run_with_further_input(case, hold, is_hung=verdict.is_wrong)
            if loss is not None:
                return loss
        return self._report(case, ledger, verdict)

    async def _allow_for_batches(self, case: Case, ledger: Ledger) -> Ledger:
        """Return the ledger by which to judge a case, now that the service is known to wait for full batches.

        The runner may have mistaken the wait for a stall. So if the outcome is still ``hung``, the case runs again and
        the new ledger is returned. A run with any other outcome is not repeated.
        """
        ledger = replace(ledger, waits_for_batches=True)
        if judge_run(case, ledger, self._baseline).outcome is Outcome.HUNG:
            return await self._run_until_decided(case)
        return ledger

    def _judge_beside_wrong_control(self, case: Case, ledger: Ledger, obstacle: Remark) -> Result:
        verdict = judge_run(case, ledger, self._baseline, has_wrong_control=True)
        if verdict.is_wrong:
            return self._report(case, ledger, verdict)
        self._summary.risks.add_missing_records(case, verdict)
        return self._rule_out(case, obstacle)

    def _rule_out(self, case: Case, obstacle: Remark) -> Result:
        """Return a result that marks a case as not tested. Records that are missing in its controls become risks."""
        self._add_control_risks(case)
        self._summary.add_run(case, self._baseline.first.ledger, [obstacle])
        return report_obstacle(case, obstacle.text)

    def _add_control_risks(self, case: Case) -> None:
        for verdict in self._controls.judge_controls(case):
            self._summary.risks.add_missing_records(case, verdict)

    async def _discard_new_start(self, case: Case, ledger: Ledger) -> Ledger:
        """Return the ledger by which to judge a run, without the final restart if that restart would hide a loss.

        When records are missing, the runner starts the application once more without faults. An application that starts
        over then writes all its output again, including the lost records. For such an application, the ledger from
        before the restart is returned.
        """
        rewritten = list_rewritten_losses(ledger, self._baseline)
        if ledger.before_rerun is None or not rewritten:
            return ledger
        if self._repetition is None:
            # An application that resumes correctly also writes all its output after the restart, if all its earlier
            # writes had failed. To tell the two apart, restart the application after a complete run: only an
            # application that starts over repeats its output then.
            self._repetition = await self._runner.run((), Hold.NONE, lambda _: True)
        if rewritten.isdisjoint(list_rewritten_outputs(self._repetition, self._baseline)):
            if any(attempt.result.exit != 0 for attempt in self._repetition.attempts):
                text = "whether the application starts over, and so hides a loss, was not checked"
                self._summary.add_run(case, ledger, [Remark(text, "the run that was to show that failed or hung")])
            return ledger
        remark = Remark("a further run does not count, since the application starts over and repeats all its output")
        self._summary.add_run(case, ledger, [remark])
        return ledger.before_rerun

    async def _run_with_further_input(self, case: Case, hold: Hold, *, is_hung: bool) -> Result | None:
        """Run a case again with additional input, and return its result if the service loses records.

        A service that seemed to stall may go on when more input arrives, as input does in production, and may then
        pass records that it has not delivered. ``is_hung`` says that the stall alone has made the case wrong.
        """
        faults = list_faults(case)
        ledger = await self._runner.run(faults, hold, lambda ledger: ledger.has_caught_up, has_further_input=True)
        ledger = await self._discard_new_start(case, ledger)
        if not ledger.has_caught_up and not ledger.originals:
            problem = "the service did not finish further input either"
        elif (reference := await self._run_longer_reference(case)) is None:
            problem = "the service did not finish further input without faults"
        else:
            verdict = judge_run(case, ledger, reference)
            if verdict.outcome is Outcome.LOST and (verdict.is_wrong or not is_hung):
                return self._report_skip(case, verdict, reference)
            if not verdict.is_wrong:
                self._summary.risks.add_missing_records(case, verdict)
            findings = verdict.findings
            if not (findings.has_unchecked_changes or findings.difference.unexpected or findings.has_stopped_short):
                return None
            # Changed records are not counted as wrong, since they may depend on when the additional input arrived.
            problem = "further input gave other records than without faults"
        if not is_hung:
            self._summary.add_run(case, ledger, [Remark(f"{problem}, so a later commit was not checked")])
        return None

    def _report_skip(self, case: Case, verdict: Verdict, reference: Baseline) -> Result:
        self._summary.risks.add_run(case, verdict)
        result, remarks = report_verdict(case, verdict, reference)
        remark = Remark("without a restart, it got a copy of each partition's first record, and went on past the loss")
        self._summary.add_run(case, verdict.account.ledger, [*remarks, remark])
        return result

    async def _run_longer_reference(self, case: Case) -> Baseline | None:
        """Return a baseline from a run without faults that has got the additional input too.

        The first such baseline is reused. Return ``None`` if the service has not finished that input. A situation
        changes the input, so it keeps the usual baseline, beside which the additional records count as duplicates.
        """
        if list_faults(case)[0].arrival.is_staged:
            return self._baseline
        if self._longer_reference is None:
            first = second = await self._runner.run(has_further_input=True)
            if first.has_caught_up and self._baseline.varying_outputs:
                # Only a second run shows which text varies.
                second = await self._runner.run(has_further_input=True)
            if first.has_caught_up and second.has_caught_up:
                self._longer_reference = Baseline(first, second, self._settings)
        return self._longer_reference

    def _judge(self, case: Case, ledger: Ledger) -> Result:
        return self._report(case, ledger, judge_run(case, ledger, self._baseline))

    def _report(self, case: Case, ledger: Ledger, verdict: Verdict) -> Result:
        result, remarks = report_verdict(case, verdict, self._baseline)
        self._summary.risks.add_run(case, verdict)
        self._summary.add_run(case, ledger, remarks)
        return result


async def _run_without_faults(runner: ApplicationRunner, settings: DeliverySettings) -> Ledger:
    ledger = await runner.run()
    check_run(ledger, settings, runner.address)
    return ledger


def _choose_next_hold(case: Case, hold: Hold, ledger: Ledger) -> Hold | None:
    if ledger.faults.has_shortened_hold:
        # A commit has ended the hold early and has lost nothing, as happens if the application filters records. A later
        # commit can still lose a record, so the next run holds for the whole delay.
        return Hold.WHOLE_DELAY
    has_hold = any(fault.crash_delay_s for fault in list_faults(case))
    may_have_held = has_hold and (ledger.faults.all_matched or len(case) > 1)
    if hold is not Hold.NONE and not ledger.all_triggered and may_have_held:
        # The application may have given up on the held request, and exited before the runner could crash it.
        return Hold.NONE
    return None
