"""Decides whether an application delivered its records, by comparing a run with the two runs without faults."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from mockcontroller.failure_points.broker_apis import READ_APIS
from mockcontroller.failure_points.case_runs import BaselineFailedError
from mockcontroller.failure_points.delivery.cases import commits_only_at_end
from mockcontroller.failure_points.delivery.causes import find_usual_cause
from mockcontroller.failure_points.delivery.output import OutputDifference, format_examples
from mockcontroller.failure_points.delivery.timeline import describe_timeline, list_nearby_requests
from mockcontroller.failure_points.delivery.topics import ACKS_ALL
from mockcontroller.failure_points.report import Delivery, Outcome, Result

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.application import ApplicationRun
    from mockcontroller.failure_points.points import Case


class DeliveryJudge:
    """Classifies the runs with faults. ``first`` and ``second`` are the runs without faults.

    The constructor raises `BaselineFailedError` if they have no output, or differ.
    """

    def __init__(
        self, first: ApplicationRun, second: ApplicationRun, *, exactly_once: bool, has_output_topic: bool
    ) -> None:
        self.expected = first.records
        self._baseline = first
        self._exactly_once = exactly_once
        self._has_output_topic = has_output_topic
        self._reads_input = any(request.api in READ_APIS for request in first.requests)
        if not first.requests:
            raise BaselineFailedError("it sent no request to the brokers")
        if not first.records and not second.records:
            raise BaselineFailedError(self._explain_missing_output())
        difference = OutputDifference.of(second.records, first.records)
        if any(difference):
            raise BaselineFailedError(self._explain_difference(difference))

    def judge(self, case: Case, run: ApplicationRun) -> Result:
        """Return the result of one run."""
        difference = OutputDifference.of(run.records, self.expected)
        outcome = _classify(run, difference)
        is_wrong = self._is_wrong(outcome, case, run)
        # A record whose content has changed counts as both lost and unexpected.
        has_changed_records = outcome is Outcome.LOST and difference.unexpected.total() >= difference.lost.total()
        symptom = Outcome.UNEXPECTED if has_changed_records else outcome
        cause = find_usual_cause(symptom, case, run, has_output_topic=self._has_output_topic) if is_wrong else ""
        delivery = Delivery(
            lost=difference.lost.total(),
            duplicated=difference.duplicated.total(),
            unexpected=difference.unexpected.total(),
            restarts=len(run.attempts) - 1,
            seconds=round(run.seconds, 3),
            timeline=describe_timeline(case, run),
            cause=cause,
        )
        return Result(
            case,
            outcome,
            wrong=int(is_wrong),
            tries=1,
            exit=run.result.exit,
            output=run.result.output,
            requests=list_nearby_requests(case, run),
            difference=[*run.obstacles, *difference.describe(is_complete=run.result.exit == 0)],
            delivery=delivery,
        )

    def list_warnings(self) -> Iterator[str]:
        """Yield sentences about losses that the cases can miss."""
        for acks in sorted(self._baseline.acks - {ACKS_ALL}):
            yield (
                f"the producer uses acks={acks}, so it can lose records when a leader crashes, even if no case shows "
                "that; set acks=all"
            )
        if commits_only_at_end(self._baseline.requests):
            yield (
                "offsets are committed only at the end, so the cases can miss a commit that comes too early; with "
                "auto-commit, lower auto.commit.interval.ms or give more --input"
            )
        repeated_count = len(self.expected) - len(set(self.expected))
        if repeated_count:
            yield (
                f"{repeated_count:,} of the {len(self.expected):,} compared records equal an earlier one, so a "
                "duplicate can hide a loss"
            )

    def _is_wrong(self, outcome: Outcome, case: Case, run: ApplicationRun) -> bool:
        if outcome is Outcome.DUPLICATED:
            # An application without input cannot know what an earlier attempt has sent.
            copies = 1 if self._reads_input else len(run.attempts)
            return self._exactly_once and bool(
                OutputDifference.of(run.records, self.expected, copies=copies).duplicated
            )
        if outcome is Outcome.FAILED:
            # No restart overcomes a fault that never ends, so the application is right to report it.
            return not any(injection.never_ends for injection in case)
        return outcome not in (Outcome.SAME, Outcome.NOT_MET)

    def _explain_missing_output(self) -> str:
        if self._has_output_topic:
            problem = "without any fault it commits no record to {output_topic}"
        else:
            problem = (
                "without any fault it prints no line to compare; let it print one for each record, or write to "
                "{output_topic}, and check --compare-pattern"
            )
        if any(request.api == "ShareFetch" for request in self._baseline.requests):
            return f"{problem}; let --setup give {{group}} the group config share.auto.offset.reset=earliest"
        if self._reads_input:
            return f"{problem}; the input is there before it starts, so it needs auto.offset.reset=earliest"
        return problem

    def _explain_difference(self, difference: OutputDifference) -> str:
        only_first = format_examples(difference.lost) or "nothing"
        only_second = format_examples(difference.unexpected + difference.duplicated) or "nothing"
        remedy = "compare only a part of each line with --compare-pattern REGEX"
        if self._has_output_topic:
            remedy = "use --compare key or --compare value, or select a part of the value with --compare-pattern REGEX"
        return (
            f"without any fault, two runs had different output: only the first has {only_first}; only the second has "
            f"{only_second}. If a part varies, such as a time, {remedy}"
        )


def _classify(run: ApplicationRun, difference: OutputDifference) -> Outcome:
    """Return the gravest outcome. Records that are missing after a failure or a timeout are not yet lost."""
    if not run.all_triggered:
        return Outcome.NOT_MET
    if run.result.exit is None:
        return Outcome.HUNG
    if run.result.exit != 0:
        return Outcome.FAILED
    if difference.lost:
        return Outcome.LOST
    if difference.unexpected:
        return Outcome.UNEXPECTED
    return Outcome.DUPLICATED if difference.duplicated else Outcome.SAME
