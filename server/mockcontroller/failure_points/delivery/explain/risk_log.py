"""Collects the risks that the runs of a trial show, and puts each into words."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from kafkaupgrade.text.wording import format_count, format_list, format_names
from mockcontroller.failure_points.cases.outcomes import MEANINGS, Outcome
from mockcontroller.failure_points.cases.points import DEPENDENCY_APIS, Case, format_case
from mockcontroller.failure_points.cases.risks import NamedInput, Risk, RiskCode
from mockcontroller.failure_points.delivery.explain.failed_runs import describe_default_input
from mockcontroller.failure_points.delivery.explain.inputs import (
    MAX_LISTED_INPUTS,
    MAX_NAMED_INPUTS,
    describe_record,
    name_input,
)
from mockcontroller.failure_points.delivery.explain.situation_risks import (
    describe_skip,
    describe_stop,
    list_undelivered_inputs,
)
from mockcontroller.failure_points.delivery.faults.calls.responses import LostCallResponse
from mockcontroller.failure_points.delivery.model.ledger import Input
from mockcontroller.failure_points.delivery.verdict.fates import Fate, Fates
from mockcontroller.failure_points.delivery.verdict.other_topics import list_inputs_without_side_output

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline
    from mockcontroller.failure_points.delivery.verdict.judge import Verdict

MAX_NAMED_CASES = 3


class RiskLog:
    """The risks of one trial. ``usual_fates`` are those of a run without faults."""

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
        """The first run of each situation that has shown a risk, by the name of its case."""
        self._join_loss: str | None = None
        self._lossy_names: set[str] = set()
        self._reached_apis: set[str] = set()
        self._line_evidence: dict[str, bool] = defaultdict(bool)
        """By the name of each fault at a dependency that was tried, whether the lines seemed to depend on it."""

    @property
    def has_reached_lines(self) -> bool:
        """Whether the lines are stored through a dependency. Only a lost response tells a write from a lookup."""
        return self._line_evidence.get(LostCallResponse.name, any(self._line_evidence.values()))

    def add_run(self, case: Case, verdict: Verdict) -> None:
        """Add a run. A wrong one needs no risk beside its verdict."""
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
            return
        fates = verdict.findings.fates
        if verdict.excused_outcome is not None:
            self._excused_outcomes.add(verdict.excused_outcome)
            self._add_case(RiskCode.FAILED_WRITE, case)
        if any(not record.is_certain for record in fates.select_missing(Fate.DEAD_LETTER)):
            self._unchecked_topics.update(verdict.findings.grown_topics)
            self._add_case(RiskCode.UNCHECKED_DEAD_LETTER, case)
        for record in self._list_doubtful_inputs(verdict):
            if record.identity in self._usually_without_output:
                continue
            self._add_case(RiskCode.NO_OUTPUT, case)
            if record.identity not in self._newly_without_output and len(self._named_inputs) < MAX_LISTED_INPUTS:
                self._named_inputs.append(name_input(record, ledger))
            self._newly_without_output[record.identity] = record

    def add_join_loss(self, case: Case, problem: str) -> None:
        """Add what the control of a passed case has lacked. A control is not repeated, so it accuses nobody."""
        self._join_loss = problem
        self._add_case(RiskCode.UNCONFIRMED_LOSS, case)

    def _list_doubtful_inputs(self, verdict: Verdict) -> Iterator[Input]:
        """Yield the inputs of a right run that lack an output, for no reason that is known to be harmless."""
        fates = verdict.findings.fates
        yield from fates.select_inputs(Fate.NO_OUTPUT)
        if self._baseline.is_backlog_unusual(verdict.account.ledger):
            yield from fates.select_inputs(Fate.NOT_COMMITTED)
        processed = {record.identity for record in fates.select_inputs(Fate.DELIVERED, Fate.NOT_TRACEABLE)}
        absent = list_inputs_without_side_output(verdict.account, self._baseline)
        yield from (record for record in absent if record.identity in processed)

    def list_risks(self) -> list[Risk]:
        """Return a risk for each code that applies."""
        return [
            Risk(
                code,
                message,
                cases=list(self._case_names[code]),
                inputs=self._name_inputs(code),
                fails=self._baseline.settings.fails_on(code),
            )
            for code, message in self._iter_messages()
        ]

    def _name_inputs(self, code: RiskCode) -> list[NamedInput]:
        if code is RiskCode.NO_OUTPUT:
            return list(self._named_inputs)
        # Each run has its own offsets, so the inputs are those of the run with the most.
        verdict = max(
            self._situations[code].values(), key=lambda each: len(list_undelivered_inputs(each)), default=None
        )
        if verdict is None:
            return []
        records = list_undelivered_inputs(verdict)[:MAX_LISTED_INPUTS]
        return [name_input(record, verdict.account.ledger) for record in records]

    def _describe_stop(self, code: RiskCode) -> str | None:
        return next((describe_stop(*item, self._baseline) for item in self._situations[code].items()), None)

    def _add_case(self, code: RiskCode, case: Case) -> None:
        if format_case(case) not in self._case_names[code]:
            self._case_names[code].append(format_case(case))

    def _format_cases(self, code: RiskCode) -> str:
        return format_list(self._case_names[code], MAX_NAMED_CASES)

    def _iter_messages(self) -> Iterator[tuple[RiskCode, str]]:
        skips = [describe_skip(*item) for item in self._situations[RiskCode.LATEST].items()]
        messages = {
            RiskCode.NO_OUTPUT: self._describe_missing_output(),
            RiskCode.UNCHECKED_DEAD_LETTER: self._describe_dead_letters(),
            RiskCode.UNCONFIRMED_LOSS: self._describe_join_loss(),
            RiskCode.FAILED_WRITE: self._describe_failed_writes(),
            RiskCode.LATEST: _describe_latest(self._baseline, skips),
            RiskCode.EXPIRED_OFFSET: self._describe_stop(RiskCode.EXPIRED_OFFSET),
            RiskCode.BAD_RECORD: self._describe_stop(RiskCode.BAD_RECORD),
            RiskCode.UNREACHED_OUTPUT: self._describe_unreached_output(),
            RiskCode.DEFAULT_INPUT: _describe_default_input(self._baseline),
        }
        return ((code, message) for code, message in messages.items() if message is not None)

    def _describe_join_loss(self) -> str | None:
        # A case that has lost records in another run has confirmed it.
        if self._lossy_names.issuperset(self._case_names[RiskCode.UNCONFIRMED_LOSS]):
            return None
        names = self._format_cases(RiskCode.UNCONFIRMED_LOSS)
        return (
            f"in one run with a second instance and {self._join_loss}; check its commits at a rebalance, and try "
            f"{names} again"
        )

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
        if not clauses:
            return None
        if waiting_count := len(self._baseline.waiting_inputs):
            clauses.append(f"it leaves {format_count(waiting_count, 'input')} uncommitted, as for an incomplete batch")
        return "; ".join([*clauses, "no case can show the loss of such an output, so check that this is intended"])

    def _locate_gaps(self) -> str:
        """Return a phrase to append, if only some topics lack those inputs."""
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
        """Whether the number of outputs, or the offsets, suggest that inputs which cannot be named have no output."""
        baseline = self._baseline
        if len(baseline.traces.routes) == len(self._work):
            return False
        has_fewer_outputs = baseline.record_count < len(self._work)
        return bool(baseline.waiting_inputs) or (has_fewer_outputs and not baseline.settings.compares_last)

    def _describe_dead_letters(self) -> str | None:
        if not self._unchecked_topics:
            return None
        return (
            f"{self._format_cases(RiskCode.UNCHECKED_DEAD_LETTER)}: records are missing, and it was not checked that "
            f"the dead letters in {format_names('topic', sorted(self._unchecked_topics))} restore them; either the "
            "application has consumed those and may have dropped a retry, or no id of --input reappears in the output"
        )

    def _describe_failed_writes(self) -> str | None:
        if not self._excused_outcomes:
            return None
        if self._baseline.has_input:
            return (
                f"{self._format_cases(RiskCode.FAILED_WRITE)}: the application gives up a failed write to a topic that "
                "cannot be linked to its input; if those records matter, name it with --output-topic"
            )
        effects = ", or ".join(sorted(MEANINGS[outcome] for outcome in self._excused_outcomes))
        return (
            f"{self._format_cases(RiskCode.FAILED_WRITE)}: after a write that failed for good, {effects}; the "
            "application has no input and may have told its caller, so check that the caller sends the record again"
        )

    def _describe_unreached_output(self) -> str | None:
        baseline = self._baseline
        dependencies = baseline.settings.list_dependencies()
        unreached = [dependency for dependency in dependencies if dependency.api not in self._reached_apis]
        places = list(map(str, unreached))
        clauses = ["check that a slow or failed write there prevents the commit"]
        has_lines = baseline.outputs.has_command or (baseline.outputs.is_printed and baseline.has_input)
        if has_lines and not self.has_reached_lines and not any(dependency.target for dependency in unreached):
            is_printed = baseline.outputs.is_printed
            places.append("the printed lines" if is_printed else "the file or database of --output-command")
            if baseline.settings.dependency:
                clauses.append("no call through --dependency was seen to store a line")
            else:
                clauses.append("--dependency injects faults in front of a database")
        for dependency in unreached:
            if not baseline.call_profiles[dependency.api].work_count:
                clauses.append(f"each call to {dependency.listen} looks like those that it makes without input")
        return "; ".join([f"no fault reached {' or '.join(places)}", *clauses]) if places else None


def _list_inputs(records: dict[object, Input]) -> str:
    names = format_list(list(map(describe_record, records.values())), MAX_NAMED_INPUTS)
    return f"an output is missing for {format_count(len(records), 'input')}: {names}"


def _describe_latest(baseline: Baseline, skips: Sequence[str]) -> str | None:
    remedy = baseline.second.ledger.latest_remedy
    if remedy is None:
        return None
    hazard = (
        "the application starts at the latest offset, and so can skip records in production whenever a partition has "
        "no valid committed offset"
    )
    scope = "the other cases" if skips else "this trial"
    setting = "auto.offset.reset=earliest"
    if not baseline.second.ledger.groups:
        setting += ", or in Spark startingOffsets=earliest"
    return "; ".join([hazard, *skips, f"for {scope}, {remedy}", f"set {setting}"])


def _describe_default_input(baseline: Baseline) -> str | None:
    numbers = describe_default_input(baseline.first.ledger, baseline.settings)
    if numbers is None:
        return None
    return (
        f"the input was {numbers}, so an application that rejects those was tested only on its path for errors; "
        "--input gives it real records"
    )
