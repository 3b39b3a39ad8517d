"""The verdict with which a report begins, and the labels of its cases."""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.cases.outcomes import WORST_FIRST, Outcome
from everyfault.cases.points import NO_FAULT
from everyfault.cases.risks import UNTESTED_RISKS
from kafkaproto.common.wording import format_count

if TYPE_CHECKING:
    from everyfault.cases.risks import Risk
    from everyfault.report.results import Report, Result

_PREDICATES = {
    Outcome.LOST: "loses records",
    Outcome.HUNG: "hangs",
    Outcome.FAILED: "fails to recover",
    Outcome.UNEXPECTED: "writes unexpected records",
    Outcome.REORDERED: "reorders records",
    Outcome.DUPLICATED: "duplicates records",
}


class Tone(enum.StrEnum):
    """How a text is highlighted. The values are classes of the style sheet."""

    GOOD = "good"
    WARNING = "warning"
    BAD = "bad"
    MUTED = "muted"


class Label(NamedTuple):
    """A highlighted text."""

    text: str
    tone: Tone


def state_verdict(report: Report) -> Label:
    """Return the sentence with which a report begins, and which states the verdict on the whole trial.

    The conditions are tested in the same order as for the exit code of every-fault, so that the two agree.
    """
    subject = "The client" if report.record_count is None else "The application"
    if report.wrong:
        return Label(f"{subject} {_describe_wrong_cases(report)}.", Tone.BAD)
    if any(risk.code not in UNTESTED_RISKS for risk in report.failing_risks):
        return Label(f"{subject} does not pass, since it has {_name_risks(report.failing_risks)}.", Tone.BAD)
    if report.has_failed:
        risks = _name_risks(report.failing_risks)
        return Label(f"{subject} was not tested in full, so the trial fails with {risks}.", Tone.BAD)
    if report.error is not None:
        return Label("There is no verdict.", Tone.BAD)
    if report.risks:
        return Label(f"{subject} passes with {_name_risks(report.risks)}.", Tone.WARNING)
    passed_count = sum(result.is_counted for result in report.results)
    sentence = f"{subject} passes {passed_count} of {format_count(len(report.results), 'case')}"
    if warning_count := len(report.failed_advisories):
        return Label(f"{sentence}, but has a warning in {format_count(warning_count, 'advisory case')}.", Tone.WARNING)
    return Label(f"{sentence}.", Tone.GOOD if passed_count == len(report.results) else Tone.WARNING)


def qualify_verdict(report: Report) -> Iterator[str]:
    """Yield the sentences that follow the verdict on an application, and that state the limits of the verdict.

    They mention an error, tolerated outcomes such as duplicates, cases that tested nothing or did not run, and
    warnings. Without them, a reader could think that the trial proves more than it does.
    """
    if report.error is not None:
        first_line, _, _ = report.error.partition("\n")
        yield f"Error: {first_line.rstrip('.:')}."
    if report.risks and not report.wrong:
        doubtful_count = sum(_is_doubtful(result, report) for result in report.results)
        share = f"{doubtful_count} of {format_count(len(report.results), 'case')}"
        yield f"No case is wrong, but a risk appears in {share}." if doubtful_count else "No case is wrong."
    allowed = [result for result in report.results if result.is_tolerated and not _is_doubtful(result, report)]
    for outcome, count in _count_outcomes(allowed):
        option = " (see --exactly-once)" if outcome is Outcome.DUPLICATED else ""
        yield f"It {_PREDICATES[outcome]} in {format_count(count, 'case')}, where that is allowed{option}."
    if unmet_count := sum(not result.is_counted for result in report.results):
        yield f"{format_count(unmet_count, 'case')} tested nothing."
    # An error already says why cases did not run, and the last line counts them.
    if report.not_run and report.error is None:
        yield f"{format_count(len(report.not_run), 'further case')} did not run."
    if not report.wrong and report.error is None:
        warnings = f"{format_count(len(report.notes), 'warning')} and " if report.notes else ""
        yield f"See {warnings}what was not tried, below."


def label_result(result: Result, report: Report) -> Label:
    """Return the label of an application's case in the list of cases, such as "ok" or "duplicated (allowed)".

    If the case passes although its output differs from the baseline, the label gives the reason in parentheses.
    """
    if not result.right:
        return Label(result.shown, Tone.BAD)
    if risks := [risk for risk in report.risks if result.name in risk.cases]:
        text = "risk" if _is_doubtful(result, report) else f"{result.shown} (risk)"
        return Label(text, Tone.BAD if any(risk.fails for risk in risks) else Tone.WARNING)
    if not result.is_counted:
        return Label(result.shown, Tone.MUTED)
    if result.delivery is not None and result.delivery.diverted:
        return Label(f"{result.shown} (dead letters)", Tone.WARNING)
    if result.is_tolerated:
        return Label(f"{result.shown} (allowed)", Tone.WARNING)
    return Label(result.shown, Tone.GOOD)


def explain_case(result: Result) -> str:
    """Return the description of a case's fault, with a note if the case tested nothing or did not take full effect."""
    if not result.is_counted:
        return f"not tested: {result.description}"
    if result.delivery is not None and not result.delivery.triggered:
        return f"{result.description} (this did not take full effect)"
    return result.description


def _is_doubtful(result: Result, report: Report) -> bool:
    """Return whether a case has a loss or a stop that counts only as a risk. The case is neither wrong nor passed."""
    has_risk = any(result.name in risk.cases for risk in report.risks)
    return has_risk and result.is_tolerated and result.outcome is not Outcome.DUPLICATED


def _describe_wrong_cases(report: Report) -> str:
    total = format_count(len(report.results), "case")
    if report.record_count is None:
        return f"is wrong in {len(report.wrong)} of {total}"
    (worst, worst_count), *others = _count_outcomes(report.wrong)
    if all(injection.fault == NO_FAULT for result in report.wrong for injection in result.case):
        return f"{_PREDICATES[worst]} without any fault"
    further_clauses = [f"{_PREDICATES[outcome]} in {count}" for outcome, count in others]
    return ", and ".join([f"{_PREDICATES[worst]} in {worst_count} of {total}", *further_clauses])


def _count_outcomes(results: Sequence[Result]) -> list[tuple[Outcome, int]]:
    counts = Counter(result.outcome for result in results)
    return [(outcome, counts[outcome]) for outcome in WORST_FIRST if counts[outcome]]


def _name_risks(risks: Sequence[Risk]) -> str:
    return f"{format_count(len(risks), 'risk')}: {', '.join(risk.code for risk in risks)}"
