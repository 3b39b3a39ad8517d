"""Puts the verdict on one run into words."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.explain.causes import Cause, find_usual_cause
from everyfault.application.explain.changed_texts import describe_changes
from everyfault.application.explain.inputs import (
    MAX_LISTED_INPUTS,
    describe_lossy_commits,
    describe_lost_inputs,
    name_input,
)
from everyfault.application.explain.printed_lines import select_printed_lines
from everyfault.application.explain.remarks import Remark, list_remarks
from everyfault.application.explain.run_events import list_call_events, list_events, list_nearby_requests, sample_events
from everyfault.application.explain.steps import describe_failed_step
from everyfault.application.explain.timeline import describe_timeline
from everyfault.application.faults.table import describe_case, list_faults
from everyfault.application.model.output import format_examples
from everyfault.application.verdict.accounting.acknowledgements import Account, RecordState
from everyfault.application.verdict.accounting.missing_records import Fate, count_missing
from everyfault.application.verdict.outcome.judge import Verdict, judge_run
from everyfault.application.verdict.rulebook import rules
from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import NO_FAULT, Case, Injection, Point
from everyfault.report.results import Delivery, Result
from kafkaproto.common.wording import format_count, format_names

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.application.verdict.outcome.findings import Findings


class RunReport(NamedTuple):
    """What a report says about one run."""

    result: Result
    remarks: Sequence[Remark]


def report_run(case: Case, ledger: Ledger, baseline: Baseline) -> RunReport:
    """Judge a run, and describe the verdict. A run without faults has an empty ``case``."""
    return report_verdict(case, judge_run(case, ledger, baseline), baseline)


def report_verdict(case: Case, verdict: Verdict, baseline: Baseline) -> RunReport:
    """Describe the verdict on a run."""
    result = _build_result(case or _locate_loss(verdict.account), verdict, baseline)
    return RunReport(result, list(list_remarks(case, verdict, baseline.settings)))


def report_obstacle(case: Case, obstacle: str) -> Result:
    """Return the ``not-met`` result for a situation that cannot be judged. ``obstacle`` is the reason."""
    delivery = Delivery(
        0, 0, 0, restarts=0, seconds=0.0, timeline=(), cause="", triggered=False, obstacle=obstacle, rules={}
    )
    return Result(
        case,
        Outcome.NOT_MET,
        wrong=0,
        tries=1,
        exit=0,
        output="",
        requests=(),
        difference=[obstacle],
        delivery=delivery,
        description=describe_case(case),
    )


def _find_obstacle(case: Case, verdict: Verdict) -> str | None:
    ledger = verdict.account.ledger
    if verdict.outcome is not Outcome.NOT_MET or not list_faults(case)[0].arrival.is_staged:
        return None
    if verdict.findings.has_unchecked_changes:
        return "other offsets or bad records change its output"
    return next(iter(ledger.faults.obstacles), "the service ended before the situation was complete")


def _locate_loss(account: Account) -> Case:
    """Return a ``no-fault`` case under which to report a run without faults.

    The point of the case is the first Produce request that has lost an acknowledged record, or else ``Produce#1``.
    """
    nth = min((record.write.nth for record in account.select(RecordState.LOST)), default=1)
    return (Injection(NO_FAULT, Point("Produce", nth), words={}),)


def _build_result(case: Case, verdict: Verdict, baseline: Baseline) -> Result:
    outcome = verdict.outcome
    ledger = verdict.account.ledger
    findings = verdict.findings
    difference = findings.difference
    # After a failure or a hang, missing records are not yet lost: a restart might still deliver every record that no
    # broker has acknowledged.
    has_finished = ledger.result.exit == 0 and verdict.risk is None and not findings.has_stopped_short
    is_complete = has_finished or (outcome is Outcome.LOST and not findings.unstored)
    lost = findings.fates.select_inputs(Fate.LOST) if is_complete else []
    lost_inputs = [name_input(record, ledger) for record in lost[:MAX_LISTED_INPUTS]]
    losses = describe_lossy_commits(findings.fates, ledger) if is_complete else {}
    events = list(list_events(case, ledger, losses))
    requests = list_nearby_requests(events, ledger)
    has_stalled = ledger.has_stalled or findings.has_stopped_short
    cause = find_usual_cause(case, verdict, baseline) if verdict.is_wrong else Cause()
    delivery = Delivery(
        lost=difference.lost.total(),
        duplicated=difference.duplicated.total(),
        unexpected=difference.unexpected.total(),
        restarts=len(ledger.attempts) - 1,
        seconds=round(ledger.seconds, 3),
        timeline=describe_timeline(case, events, lost_inputs[0].commit if lost_inputs else None),
        cause=cause.text,
        reordered=len(findings.order_changes),
        diverted=findings.diverted_count,
        # A case with copies omits its remaining steps once the service has failed at one.
        triggered=ledger.all_triggered or (verdict.is_wrong and bool(ledger.originals)),
        ended_early=ledger.has_ended_early,
        stalled=has_stalled,
        fates=findings.fates.count_inputs() if is_complete else None,
        lost_inputs=lost_inputs,
        obstacle=_find_obstacle(case, verdict),
        rules={
            rule.name: count_missing(findings.fates.select_covered(rule)).total()
            for rule in findings.fates.list_rules()
        },
    )
    # If the application was started once more without faults, the output of that last attempt does not show why it had
    # stalled or lost a record. So the report quotes the output from before that restart.
    has_earlier_cause = outcome is Outcome.LOST or (has_stalled and outcome is Outcome.HUNG)
    described = (ledger.before_rerun or ledger) if has_earlier_cause else ledger
    return Result(
        case,
        outcome,
        wrong=int(verdict.is_wrong),
        tries=1,
        exit=None if outcome is Outcome.HUNG else ledger.result.exit,
        output=described.result.output,
        requests=requests,
        events=sample_events([*events, *list_call_events(ledger, baseline.call_profiles)], requests),
        difference=[
            *_describe_findings(findings, ledger, is_complete=is_complete),
            *describe_failed_step(verdict),
            *_describe_dead_letters(findings, baseline),
            *ledger.faults.obstacles,
        ],
        delivery=delivery,
        description=describe_case(case),
        cause_key=cause.key,
        printed_lines=select_printed_lines(events, ledger, baseline) if verdict.is_wrong or verdict.risk else (),
    )


def _describe_findings(findings: Findings, ledger: Ledger, *, is_complete: bool) -> Iterator[str]:
    """Yield a line for each kind of finding, such as lost, duplicated or reordered records.

    ``is_complete`` is false if the application has not finished, so that a restart might still deliver records. Then
    only the records that a broker has acknowledged are called lost, and the others are called missing.
    """
    if findings.unstored:
        yield f"{findings.unstored.total():,} lost although acknowledged: {format_examples(findings.unstored)}"
    others = findings.difference._replace(lost=findings.difference.lost - findings.unstored)
    origins = {record.origin for record in findings.fates.select_missing(Fate.LOST)}
    input_count = 0 if None in origins else len(origins)
    if is_complete and not findings.unstored and 0 < input_count < others.lost.total():
        records = format_count(others.lost.total(), "output record")
        yield f"{format_count(input_count, 'input')} lost, in {records}: {format_examples(others.lost)}"
        others = others._replace(lost=Counter())
    yield from others.describe(is_complete=is_complete)
    yield from describe_changes(findings)
    if is_complete:
        yield from describe_lost_inputs(findings.fates, ledger)
    if findings.order_changes:
        yield f"{format_count(len(findings.order_changes), 'key')} reordered: {findings.order_changes[0]}"


def _describe_dead_letters(findings: Findings, baseline: Baseline) -> Iterator[str]:
    topics = format_names("topic", findings.grown_topics)
    diverted = findings.fates.select_covered(*rules.DEAD_LETTER_RULES)
    if any(record.rule is not rules.DEAD_LETTER for record in diverted):
        yield f"{findings.diverted_count:,} missing, and the dead letters in {topics} were not checked"
    elif diverted:
        yield f"{findings.diverted_count:,} written to {topics} instead"
    elif others := _list_searched_topics(findings):
        advice = "; if they are there, use distinctive values with --input" if baseline.settings.input is None else ""
        yield f"neither these records nor their inputs were recognized in {format_names('topic', others)}{advice}"


def _list_searched_topics(findings: Findings) -> list[str]:
    """Return the topics that might hold dead letters of lost records. The output that lacks those records cannot."""
    lacking = {record.source for record in findings.fates.select_missing(Fate.LOST)}
    return [topic for topic in findings.grown_topics if lacking and topic not in lacking]
