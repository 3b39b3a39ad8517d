"""Puts the result of a case into words."""

from __future__ import annotations

from everyfault.cases.outcomes import MEANINGS, Outcome
from everyfault.cases.points import NO_FAULT
from everyfault.report.results import MAX_SHOWN_ITEMS, OFFLINE_MEANING, Result
from kafkaproto.common.wording import format_list


def describe_outcome(result: Result) -> str:
    """Describe what the client did."""
    if result.delivery is not None and result.delivery.obstacle is not None:
        return result.delivery.obstacle
    if result.outcome is Outcome.HUNG and result.delivery is not None and result.delivery.stalled:
        return "it stayed alive without progress"
    return MEANINGS[result.outcome]


def describe_result(one: Result) -> str:
    """Describe a result in one sentence."""
    sentence = describe_outcome(one)
    if one.outcome is Outcome.NOT_MET and any(injection.is_stale_read for injection in one.case):
        sentence += ", or changed nothing"
    if one.outcome is Outcome.NOT_MET and any(injection.rejects_item for injection in one.case):
        sentence += ", or the rejected item would have changed nothing"
    elif one.outcome is Outcome.NOT_MET and one.delivery is None and any("error" in part.words for part in one.case):
        sentence += ", or named no item that can carry the error"
    if one.offline:
        return f"{sentence}, but {OFFLINE_MEANING}: {format_list(one.offline, MAX_SHOWN_ITEMS)}"
    if any(injection.fault == NO_FAULT for injection in one.case):
        sentence += " without any fault"
    elif one.wrong and one.delivery is not None and not one.delivery.triggered:
        sentence += ", although the fault did not take full effect"
    if one.exit:
        sentence += f", exit code {one.exit}"
    if one.wrong:
        sentence += f" (in {one.wrong} of {one.tries} tries)"
    if one.rerun is not None:
        sentence += f"; {_describe_rerun(one)}"
    return sentence


def _describe_rerun(result: Result) -> str:
    succeeds = result.rerun_exit == 0
    if result.rerun:
        return "a rerun succeeds" if succeeds else "a rerun fails but leaves the expected state"
    verb = "succeeds" if succeeds else "fails"
    return f"a rerun {verb} and does not reach the expected state"
