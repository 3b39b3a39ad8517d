"""Collects the risks that the runs of a trial show, and puts each into words."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from everyfault.application.explain.covered_records import Sighting, cite_rules, list_sightings
from everyfault.application.explain.failed_runs import describe_default_input
from everyfault.application.explain.inputs import (
    MAX_LISTED_INPUTS,
    MAX_NAMED_CASES,
    MAX_NAMED_INPUTS,
    describe_record,
    name_input,
)
from everyfault.application.explain.situation_risks import describe_skips, describe_stop, list_undelivered_inputs
from everyfault.application.explain.unconfirmed_losses import describe_unconfirmed_losses
from everyfault.application.explain.unreached_outputs import UnreachedOutputs
from everyfault.application.faults.calls.responses import LostCallResponse
from everyfault.application.faults.situations.restarts import NoOffset
from everyfault.application.model.entries import Input
from everyfault.application.model.ledger import Ledger
from everyfault.application.verdict.accounting.missing_records import Fate, Fates
from everyfault.application.verdict.rulebook import rules
from everyfault.application.verdict.rulebook.callers import has_exited_with_error
from everyfault.cases.outcomes import MEANINGS, Outcome
from everyfault.cases.points import DEPENDENCY_APIS, Case, format_case
from everyfault.cases.risks import NamedInput, Risk, RiskCode
from kafkaproto.common.wording import format_count, format_list, format_names

if TYPE_CHECKING:
    from everyfault.application.verdict.accounting.missing_records import Reason
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.application.verdict.outcome.judge import Verdict


class RiskLog:
    """Collects the risks of one trial, which are possible losses that only the user can judge.

    ``usual_fates`` says what became of each input in the first run without faults.
    """

    def __init__(self, baseline: Baseline, usual_fates: Fates) -> None:
        self._baseline = baseline
        self._work = baseline.list_work(baseline.first.ledger)
        self._case_names: dict[RiskCode, list[str]] = defaultdict(list)
        records = usual_fates.select_inputs(Fate.NO_OUTPUT, Fate.NOT_COMMITTED)
        self._usually_without_output = {record.identity: record for record in records}
        self._newly_without_output: dict[object, Input] = {}
        self._named_inputs = [name_input(record, baseline.first.ledger) for record in records[:MAX_LISTED_INPUTS]]
        self._unchecked_topics: set[str] = set()
        self._excused_outcomes: set[Outcome] = set()
        self._situations: dict[RiskCode, dict[str, Verdict]] = defaultdict(dict)
        """By risk code and then by case name, the verdict on the first run of a situation that has shown the risk."""
        self._sightings: list[Sighting] = []
        """The missing records of the runs that are not wrong, grouped by run and by the rule that covers them."""
        self._lossy_names: set[str] = set()
        self._reached_apis: set[str] = set()
        self._line_evidence: dict[str, bool] = defaultdict(bool)
        """For each tried fault at a dependency, by name: whether the compared lines seemed to depend on its call."""

    @property
    def has_reached_lines(self) -> bool:
        """Whether the application seems to store the compared lines through a ``--dependency``, where faults hit them.

        Only the fault that loses a response can distinguish a dependency call that writes from one that looks something
        up. So that fault decides if it was tried. Otherwise the evidence of any fault at a dependency is enough.
        """
        return self._line_evidence.get(LostCallResponse.name, any(self._line_evidence.values()))

    def add_run(self, case: Case, verdict: Verdict) -> None:
        """Record the risks that a run shows. A wrong run adds no risk, since its case is already reported as wrong."""
        ledger = verdict.account.ledger
        if ledger.all_triggered or verdict.is_wrong:
            self._reached_apis.update(injection.point.api for injection in case)
        if len(case) == 1 and case[0].point.api in DEPENDENCY_APIS:
            self._line_evidence[case[0].fault] |= ledger.faults.has_reached_lines
        if verdict.is_wrong and verdict.outcome is Outcome.LOST:
            self._lossy_names.add(format_case(case))
        if verdict.is_wrong or not case:
            return
        if verdict.risk is not None:
            self._situations[verdict.risk].setdefault(format_case(case), verdict)
            self._add_case(verdict.risk, case)
        if verdict.excused_outcome is not None:
            self._excused_outcomes.add(verdict.excused_outcome)
            self._add_case(RiskCode.FAILED_WRITE, case)
        self.add_missing_records(case, verdict)

    def add_missing_records(self, case: Case, verdict: Verdict) -> None:
        """Record the risks of the rules that have covered missing records in a run of a case, or in a control.

        Inputs that have no output in this run, but have one in the baseline, are recorded for the risk ``no-output``.
        """
        fates = verdict.findings.fates
        for sighting in list_sightings(format_case(case), verdict):
            self._sightings.append(sighting)
            if sighting.rule.risk is RiskCode.UNCHECKED_DEAD_LETTER:
                self._unchecked_topics.update(verdict.findings.grown_topics)
            # For the rule UNJUDGED_INPUT, the loop below adds the case, and only if the input does not also lack an
            # output in the baseline.
            if sighting.rule.risk is not None and sighting.rule is not rules.UNJUDGED_INPUT:
                self._add_case(sighting.rule.risk, case)
        guessed = fates.select_covered(rules.UNJUDGED_INPUT, rules.UNPROCESSED_SHARE)
        doubtful = [origin for record in guessed for origin in record.origins]
        if verdict.findings.interruption is None:
            doubtful += fates.select_inputs(Fate.NO_OUTPUT)
            if self._baseline.is_backlog_unusual(verdict.account.ledger):
                doubtful += fates.select_inputs(Fate.NOT_COMMITTED)
        for record in doubtful:
            self._add_input_without_output(case, record, verdict.account.ledger)

    def _add_input_without_output(self, case: Case, record: Input, ledger: Ledger) -> None:
        if ledger.originals.get(record, record).identity in self._usually_without_output:
            return
        self._add_case(RiskCode.NO_OUTPUT, case)
        if record.identity not in self._newly_without_output and len(self._named_inputs) < MAX_LISTED_INPUTS:
            self._named_inputs.append(name_input(record, ledger))
        self._newly_without_output[record.identity] = record

    def list_risks(self) -> list[Risk]:
        """Return one `Risk` for each risk code that the trial has shown."""
        return [
            Risk(
                code,
                message + cite_rules(self._list_rules(code)),
                cases=list(self._case_names[code]),
                inputs=self._name_inputs(code),
                fails=self._baseline.settings.fails_on(code, meets_condition=self._meets_failing_condition(code)),
            )
            for code, message in self._iter_messages()
        ]

    def _meets_failing_condition(self, code: RiskCode) -> bool:
        if code is RiskCode.FAILED_WRITE:
            return bool(self._list_silent_drops())
        if code is RiskCode.UNREACHED_OUTPUT:
            return self._find_unreached_outputs().has_store
        if code is RiskCode.LATEST:
            # The first run has skipped the input too. Only the case no-offset can show that this is no loss.
            has_test = self._baseline.settings.service and NoOffset.find_obstacle(self._baseline) is None
            return bool(self._situations[code]) or not has_test
        return False

    def _list_silent_drops(self) -> list[str]:
        """Return the names of the cases in which a command without input has dropped a record, and exited with 0."""
        if self._baseline.settings.service:
            return []
        sightings = [each for each in self._sightings if each.rule is rules.TOLD_CALLER]
        return list(dict.fromkeys(each.case_name for each in sightings if not has_exited_with_error(each.ledger)))

    def _find_unreached_outputs(self) -> UnreachedOutputs:
        return UnreachedOutputs(self._baseline, self._reached_apis, has_reached_lines=self.has_reached_lines)

    def _select_sightings(self, code: RiskCode) -> list[Sighting]:
        sightings = [sighting for sighting in self._sightings if sighting.rule.risk is code]
        if code is RiskCode.UNCONFIRMED_LOSS:
            # If another run of the same case was judged as lost, the loss is confirmed and is no longer a mere risk.
            return [sighting for sighting in sightings if sighting.case_name not in self._lossy_names]
        return sightings

    def _list_rules(self, code: RiskCode) -> list[Reason]:
        return [sighting.rule for sighting in self._select_sightings(code)]

    def _name_inputs(self, code: RiskCode) -> list[NamedInput]:
        """Return the inputs that a risk affects.

        The partition and offset of an input can differ between runs. They are taken from the first run that has shown
        the risk for this input.
        """
        if code is RiskCode.NO_OUTPUT:
            return list(self._named_inputs)
        runs = [(list_undelivered_inputs(each), each.account.ledger) for each in self._situations[code].values()]
        runs += [(sighting.inputs, sighting.ledger) for sighting in self._select_sightings(code)]
        named: list[tuple[Input, Ledger]] = []
        for records, ledger in runs:
            known = {record.identity for record, _ in named}
            named += [(record, ledger) for record in records if record.identity not in known]
        return [name_input(*item) for item in named[:MAX_LISTED_INPUTS]]

    def _describe_stop(self, code: RiskCode) -> str | None:
        return next((describe_stop(*item, self._baseline) for item in self._situations[code].items()), None)

    def _add_case(self, code: RiskCode, case: Case) -> None:
        if format_case(case) not in self._case_names[code]:
            self._case_names[code].append(format_case(case))

    def _format_cases(self, code: RiskCode) -> str:
        return format_list(self._case_names[code], MAX_NAMED_CASES)

    def _format_cases_of(self, rule: Reason) -> str:
        names = dict.fromkeys(sighting.case_name for sighting in self._sightings if sighting.rule is rule)
        return format_list(list(names), MAX_NAMED_CASES)

    def _iter_messages(self) -> Iterator[tuple[RiskCode, str]]:
        messages = {
            RiskCode.NO_OUTPUT: self._describe_missing_output(),
            RiskCode.UNCHECKED_DEAD_LETTER: self._describe_dead_letters(),
            RiskCode.UNCONFIRMED_LOSS: self._describe_unconfirmed_losses(),
            RiskCode.FAILED_WRITE: self._describe_failed_writes(),
            RiskCode.LATEST: _describe_latest(self._baseline, self._situations[RiskCode.LATEST]),
            RiskCode.EXPIRED_OFFSET: self._describe_stop(RiskCode.EXPIRED_OFFSET),
            RiskCode.BAD_RECORD: self._describe_stop(RiskCode.BAD_RECORD),
            RiskCode.UNREACHED_OUTPUT: self._find_unreached_outputs().describe(),
            RiskCode.DEFAULT_INPUT: _describe_default_input(self._baseline),
            RiskCode.PRINTED_LINES: _describe_printed_lines(self._baseline),
        }
        return ((code, message) for code, message in messages.items() if message is not None)

    def _describe_unconfirmed_losses(self) -> str | None:
        return "; ".join(describe_unconfirmed_losses(self._select_sightings(RiskCode.UNCONFIRMED_LOSS))) or None

    def _describe_missing_output(self) -> str | None:
        clauses = []
        if self._usually_without_output:
            clauses.append(f"without any fault{self._locate_gaps()}, {_list_inputs(self._usually_without_output)}")
        elif self._has_untraceable_shortfall():
            records = format_count(self._baseline.record_count, "output record")
            inputs = format_count(len(self._work), "input")
            clauses.append(f"without any fault, {inputs} give {records}, and cannot all be traced there")
        if self._newly_without_output:
            clauses.append(f"at {self._format_cases(RiskCode.NO_OUTPUT)}, {_list_inputs(self._newly_without_output)}")
        if names := self._format_cases_of(rules.UNPROCESSED_SHARE):
            clauses.append(
                f"at {names}, missing records of unknown inputs were taken for those of expired or waiting ones"
            )
        if not clauses:
            return None
        if waiting_count := len(self._baseline.waiting_inputs):
            clauses.append(f"it leaves {format_count(waiting_count, 'input')} uncommitted, as for an incomplete batch")
        return "; ".join([*clauses, "no case can show the loss of such an output, so check that this is intended"])

    def _locate_gaps(self) -> str:
        """Return a phrase such as ", in topic audit" that names the topics which lack some inputs in the baseline.

        The result is empty unless each of these inputs has reached another output, and only topics lack them.
        """
        routes = self._baseline.traces.routes
        present = [routes[record][1] for record in self._usually_without_output.values()]
        linked = {source for _, sources in self._baseline.routes for source in sources}
        lacking = linked - frozenset.intersection(*present)
        return (
            f", in {format_names('topic', sorted(lacking))}"
            if all(present) and lacking <= set(self._baseline.outputs.topics)
            else ""
        )

    def _has_untraceable_shortfall(self) -> bool:
        """Whether some inputs seem to have no output in the baseline, although no link shows which inputs these are.

        The signs are inputs that stay uncommitted, or fewer output records than inputs.
        """
        baseline = self._baseline
        if len(baseline.traces.routes) == len(self._work):
            return False
        has_fewer_outputs = baseline.record_count < len(self._work)
        return bool(baseline.waiting_inputs) or (has_fewer_outputs and not baseline.settings.compares_last)

    def _describe_dead_letters(self) -> str | None:
        topics = format_names("topic", sorted(self._unchecked_topics))
        clauses = []
        if names := self._format_cases_of(rules.PENDING_RETRY):
            clauses.append(
                f"{names}: records are missing, and wait in {topics} for a retry that was not seen; to wait for that "
                "retry, set --quiet-time and --timeout above its delay"
            )
            if awaited := sorted(self._unchecked_topics.intersection(self._baseline.first.ledger.awaited_topics)):
                clauses.append(f"a consumer may not notice a new topic in time, so create it with --topic {awaited[0]}")
        if names := self._format_cases_of(rules.UNCHECKED_DEAD_LETTER):
            clauses.append(
                f"{names}: records are missing, and it was not checked that the dead letters in {topics} restore them; "
                "either the application has consumed those and may have dropped a retry, or the output needs an "
                "--input whose ids reappear there"
            )
        return "; ".join(clauses) or None

    def _describe_failed_writes(self) -> str | None:
        if not self._excused_outcomes:
            return None
        if self._baseline.has_input:
            return (
                f"{self._format_cases(RiskCode.FAILED_WRITE)}: the application gives up a failed write to a topic that "
                "cannot be linked to its input; if those records matter, name it with --output-topic"
            )
        if names := self._list_silent_drops():
            return (
                f"{format_list(names, MAX_NAMED_CASES)}: after a write that failed for good, the command exits with 0, "
                "although its output lacks records; let it exit with an error, or check that its caller reads the "
                "printed error and sends the record again"
            )
        effects = ", or ".join(sorted(MEANINGS[outcome] for outcome in self._excused_outcomes))
        return (
            f"{self._format_cases(RiskCode.FAILED_WRITE)}: after a write that failed for good, {effects}; the "
            "application has no input and may have told its caller, so check that the caller sends the record again"
        )


def _list_inputs(records: dict[object, Input]) -> str:
    names = format_list(list(map(describe_record, records.values())), MAX_NAMED_INPUTS)
    return f"an output is missing for {format_count(len(records), 'input')}: {names}"


def _describe_latest(baseline: Baseline, verdicts: Mapping[str, Verdict]) -> str | None:
    remedy = baseline.second.ledger.latest_remedy
    if remedy is None:
        return None
    hazard = "the application starts at the latest offset, and so skips records whenever it has no valid offset"
    skips = [describe_skips(verdicts)] if verdicts else []
    scope = "the other cases" if skips else "this trial"
    setting = "auto.offset.reset=earliest"
    if not baseline.second.ledger.groups:
        setting += ", or in Spark startingOffsets=earliest"
    return "; ".join([hazard, *skips, f"for {scope}, {remedy}", f"set {setting}"])


def _describe_default_input(baseline: Baseline) -> str | None:
    numbers = describe_default_input(baseline.first.ledger, baseline.settings)
    if numbers is None or baseline.has_filled_named_outputs:
        return None
    return (
        f"the input was {numbers}, so an application that rejects those was tested only on its path for errors; "
        "--input gives it real records"
    )


def _describe_printed_lines(baseline: Baseline) -> str | None:
    if not baseline.judges_any_line:
        return None
    return (
        "only the printed lines were judged, and a log message does not show that a record is stored; name the real "
        "output with --output-command, --output-http or --output-topic, or if the lines are the output, select them "
        "with --compare-pattern"
    )
