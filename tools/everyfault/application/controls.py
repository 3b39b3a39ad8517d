"""Runs the controls, which show whether a situation can be judged.

A *situation* is a case that changes how the input arrives. A *control* is a run that gets the input of a situation, but
not its fault. If the control goes wrong too, the fault is not to blame.
"""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from everyfault.application.explain.remarks import Remark, describe_failure
from everyfault.application.explain.run_reports import report_run
from everyfault.application.faults.situations.backlog import Backlog
from everyfault.application.faults.situations.copies import InPortions, OneCopyEach
from everyfault.application.faults.situations.instances import Handover, SideBySide
from everyfault.application.faults.situations.unusual_input import InParts
from everyfault.application.faults.table import find_class, list_faults
from everyfault.application.model.copies import Copy
from everyfault.application.verdict.outcome.judge import Verdict, judge_run
from everyfault.application.verdict.rulebook.stops import has_stopped_alive
from everyfault.cases.outcomes import Outcome
from everyfault.process.client_output import last_lines
from everyfault.process.placeholders import INSTANCE
from everyfault.report.sentences import describe_outcome

if TYPE_CHECKING:
    from everyfault.application.faults.situations.situation import Situation
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.runner import ApplicationRunner
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.cases.points import Case, Point

_FENCING_ERROR = re.compile("PRODUCER_FENCED|INVALID_PRODUCER_EPOCH|FENCED_INSTANCE_ID|UNRELEASED_INSTANCE_ID")


class Controls:
    """Runs the controls of one trial: runs that get the input of a situation, but not its fault.

    Each control runs at most once, when a case first needs it.
    """

    def __init__(self, runner: ApplicationRunner, baseline: Baseline) -> None:
        self.waits_for_batches = False
        """Whether a control has shown that the service commits an incomplete batch only when more input arrives."""
        self._runner = runner
        self._baseline = baseline
        self._ledgers: dict[object, Ledger] = {}

    async def check_instances(self, case: Case) -> Remark | None:
        """Return the reason why the service cannot run with the second instance that a case needs.

        Return ``None`` if two instances can run side by side, or if the case needs no second instance.
        """
        if not find_class(case[0].fault).needs_second_instance:
            return None
        ledger = await self._run(SideBySide, case)
        problem = _describe_conflict(ledger)
        if problem is None and not self._may_be_rebalance_defect(case, ledger):
            problem = self._describe_problem(case, ledger)
        if problem is None:
            return None
        return await self._check_parts(case) or Remark("the second instance cannot run beside the first", problem)

    async def check_copies(self, case: Case) -> Remark | None:
        """Return the reason why a case with copies cannot be judged, or ``None`` if there is no such reason.

        The copies are input records with new ids. The case can be judged only if the service treats a copy like its
        original, which a control with one copy of each record shows.
        """
        if not _has_copies(case):
            return None
        ledger = await self._run(OneCopyEach, case)
        verdict = judge_run(case, ledger, self._baseline)
        has_doubt = any(rule.risk is not None for rule in verdict.findings.fates.list_rules())
        if not verdict.is_wrong and not has_doubt and ledger.all_triggered and ledger.attempts[0].stop is not None:
            return None
        if self._baseline.is_backlog_unusual(ledger) and (obstacle := await self._check_stall(case, ledger)):
            return obstacle
        if _has_stopped_before_copies(ledger):
            return None
        text = "copies of the input with other ids do not arrive like their originals, or replace them"
        return Remark(text, _describe_copies(verdict))

    def judge_controls(self, case: Case) -> list[Verdict]:
        """Return the verdicts on the controls that have already run for a case.

        In these verdicts, a missing record counts only as a risk and not as a loss.
        """
        controls: list[type[Situation]] = [InParts, InPortions]
        if find_class(case[0].fault).needs_second_instance:
            controls.append(SideBySide)
        ledgers = [self._ledgers.get(self._build_run_key(control, case)) for control in controls]
        first_copies = self._ledgers.get(self._build_run_key(OneCopyEach, case)) if _has_copies(case) else None
        if first_copies is not None and _has_stopped_before_copies(first_copies):
            ledgers.append(first_copies)
        return [judge_run(case, ledger, self._baseline, has_wrong_control=True) for ledger in ledgers if ledger]

    def has_join_problem(self, case: Case) -> bool:
        """Return whether the case needs a second instance, and the control with two undisturbed instances went wrong.

        The problem depends on timing, so the run of the case itself may not show it.
        """
        ledger = self._ledgers.get(self._build_run_key(SideBySide, case))
        if ledger is None or not find_class(case[0].fault).needs_second_instance:
            return False
        return self._describe_problem(case, ledger) is not None

    async def check_wrong_run(self, case: Case, verdict: Verdict) -> Remark | None:
        """Run the control of a situation, and return the reason why the situation's own run does not count.

        The run does not count if the control goes wrong too, since the way in which the input arrives then changes the
        output without any fault. Return ``None`` if the control passes.
        """
        has_hung = verdict.outcome is Outcome.HUNG
        needs_parts = not _has_copies(case) or has_hung or self.has_join_problem(case)
        if needs_parts and (obstacle := await self._check_parts(case)):
            return obstacle
        copies = [Copy(*pair) for pair in verdict.account.ledger.originals.items()]
        # A backlog that has hung is not checked with the control that sends the copies in small portions. A service
        # that stalls for good at some limit would stall in that control too, which would then excuse the stall.
        if not copies or not verdict.is_wrong or (has_hung and find_class(case[0].fault) is Backlog):
            return None
        problem = self._describe_problem(case, await self._run(InPortions, case, copies=copies))
        return None if problem is None else Remark("the copies do not arrive in small portions either", problem)

    async def _check_stall(self, case: Case, with_copies: Ledger) -> Remark | None:
        """Return a remark if the service, which has left copies uncommitted, does not finish real input in parts."""
        ledger = await self._run(InParts, case)
        if has_stopped_alive(with_copies):
            # The copies were enough to fill any batch, so a wait for a full batch does not explain a stop.
            ledger = self._ledgers[self._build_run_key(InParts, case)] = replace(ledger, waits_for_batches=False)
        return await self._check_parts(case) if has_stopped_alive(ledger) else None

    async def _check_parts(self, case: Case) -> Remark | None:
        ledger = await self._run(InParts, case)
        problem = self._describe_problem(case, ledger)
        if problem is None:
            return None
        if ledger.attempts[0].stop is None or has_stopped_alive(ledger):
            return Remark("the service exits or stalls when its input arrives in parts", problem)
        return Remark("the order of arrival changes the output", problem)

    async def _run(self, control: type[Situation], case: Case, **words: object) -> Ledger:
        key = self._build_run_key(control, case)
        if key not in self._ledgers:
            point = self._choose_point(control, case)
            ledger = await self._runner.run([control(control.name, point, {**case[0].words, **words})])
            self.waits_for_batches |= ledger.waits_for_batches
            self._ledgers[key] = ledger
        return self._ledgers[key]

    def _choose_point(self, control: type[Situation], case: Case) -> Point:
        # The point of a case with copies lies after the usual input, which both instances must share in their control.
        return Handover.find_point(self._baseline) if control is SideBySide and _has_copies(case) else case[0].point

    def _build_run_key(self, control: type[Situation], case: Case) -> object:
        """Return the key under which the run of a control is cached. Cases with the same key share that run."""
        if control is InPortions:
            return control, case[0].fault
        record_count = case[0].words["records"] if control is OneCopyEach else None
        return control, self._choose_point(control, case), record_count

    def _may_be_rebalance_defect(self, case: Case, ledger: Ledger) -> bool:
        """Whether the only problem of the control with two instances is that records are missing.

        The join of the second instance causes a rebalance, and a loss at a rebalance is a defect that the cases must
        judge. So such a control does not rule out the cases.

        The result is false if the output may be a file that both instances share, because they may then have
        overwritten each other's lines instead.
        """
        may_share_file = ledger.outputs.has_command and not self._baseline.settings.dependency
        if may_share_file or ledger.faults.obstacles or ledger.attempts[0].stop is None:
            return False
        findings = judge_run(case, ledger, self._baseline).findings
        # Any loss also changes a total, so a changed line without an id shows no conflict between the instances.
        changed_total_count = sum(not change.has_id for change in findings.changes)
        has_other_records = findings.difference.unexpected.total() > changed_total_count
        return bool(findings.difference.lost) and not has_other_records

    def _describe_problem(self, case: Case, ledger: Ledger) -> str | None:
        if ledger.attempts[0].stop is None:
            return f"without any fault, {describe_failure(ledger.attempts[0].result)}"
        result, _ = report_run(case, ledger, self._baseline)
        if result.right and result.is_counted:
            return None
        clauses = dict.fromkeys([describe_outcome(result), *result.difference[:2]])
        return f"without any fault, {'; '.join(clauses)}"


def _has_copies(case: Case) -> bool:
    return list_faults(case)[0].arrival.has_copies


def _has_stopped_before_copies(ledger: Ledger) -> bool:
    """Whether the service stayed alive without fetching any copy, and so cannot have rejected the copies."""
    return has_stopped_alive(ledger) and bool(ledger.originals) and not any(map(ledger.is_fetched, ledger.originals))


def _describe_copies(verdict: Verdict) -> str:
    """Return a clause on what went wrong in the control that gets one copy of each input record.

    The clause says "missing" instead of "lost", because "lost" would read as a verdict on the service.
    """
    ledger = verdict.account.ledger
    if ledger.attempts[0].stop is None:
        return f"with one copy of each record, {describe_failure(ledger.attempts[0].result)}"
    missing = Counter(record.text for record in verdict.findings.fates.missing)
    difference = verdict.findings.difference._replace(lost=missing)
    clauses = difference.describe(is_complete=False) or ["it did not finish"]
    return f"with one copy of each record, {clauses[0]}"


def _describe_conflict(ledger: Ledger) -> str | None:
    """Return a clause on why two instances of the service cannot run together, or ``None`` if nothing shows that.

    Either one instance gets a fencing error, or the second instance exits by itself.
    """
    outcomes = (request.completion.outcome or "" for request in ledger.requests if request.completion)
    if error := next(filter(None, map(_FENCING_ERROR.search, outcomes)), None):
        return f"one gets {error[0]}, so put {INSTANCE} into its transactional.id or group.instance.id"
    if ledger.second_instance is not None and (output := ledger.second_instance.failure) is not None:
        problem = f"it exits without any fault; if it needs its own port, file or id, use {INSTANCE}"
        return "; its last output was: ".join([problem, *last_lines(output)[-1:]])
    return None
