"""Replays a transcript on the mock, and reports how the results differ from Kafka's."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass, field

from mockcontroller.embedded.handle import FaultNotTriggeredError
from tests.interop.differential.quorum_histories.comparison import (
    FEATURES,
    REGISTRATIONS,
    Difference,
    StateDifference,
    compare_responses,
    compare_states,
)
from tests.interop.differential.quorum_histories.driver import Driver, Outcome
from tests.interop.differential.quorum_histories.mock_cluster import SimulatedCluster, running_mock
from tests.interop.differential.quorum_histories.races import Moment, find_race
from tests.interop.differential.quorum_histories.state import State
from tests.interop.differential.quorum_histories.steps import BROKER_ID
from tests.interop.differential.quorum_histories.transcript import Transcript
from tests.support.differential.responses import is_closed

FETCH_TIMEOUTS_MS = (40, 400)
"""The mock's fetch timeout in each attempt. On a busy machine, the first can expire between two steps."""

_LASTING_ASPECTS = {"leader", "voters", REGISTRATIONS, FEATURES}
"""Once one of these differs, later steps would only repeat the difference."""

_LEADER_IS_NO_VOTER = "Kafka's leader is not a voter, a defect whose effects the mock omits (docs/reference/limits.md)"


@dataclass(slots=True)
class Report:
    """The account of a replay. ``notes`` name the accepted races, and why it has ended early.

    ``seconds`` includes the mock's start, and all attempts.
    """

    transcript: Transcript
    fetch_timeout_ms: int
    compared_steps: int = 0
    differences: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    seconds: float = 0.0

    def __str__(self) -> str:
        summary = (
            f"{self.transcript.name}: {'differs' if self.differences else 'agrees'},"
            f" {self.compared_steps} of {len(self.transcript.outcomes)} steps compared,"
            f" {self.transcript.seconds:.1f} s on Kafka, {self.seconds:.2f} s on the mock"
            f" (fetch timeout {self.fetch_timeout_ms} ms)"
        )
        crashes = [self.transcript.crash] if self.transcript.crash else []
        return "\n  ".join([summary, *self.differences, *self.notes, *crashes])


def replay(transcript: Transcript, fetch_timeouts_ms: Sequence[int] = FETCH_TIMEOUTS_MS) -> Report:
    """Replay with each fetch timeout in turn, until the mock agrees. Return the report of the last attempt."""
    start = time.monotonic()
    for fetch_timeout_ms in fetch_timeouts_ms:
        report = Report(transcript, fetch_timeout_ms)
        try:
            with (
                running_mock(transcript.initial_state.leader_id, fetch_timeout_ms) as cluster,
                closing(Driver(cluster)) as driver,
            ):
                _Replay(cluster, driver, report).run()
        except (ValueError, FaultNotTriggeredError) as error:
            report.differences.append(f"after step {report.compared_steps}, the mock raised {error!r}")
        if not report.differences:
            break
    report.seconds = time.monotonic() - start
    return report


class _Replay:
    """One attempt, which fills in its report."""

    def __init__(self, cluster: SimulatedCluster, driver: Driver, report: Report) -> None:
        self._cluster = cluster
        self._driver = driver
        self._report = report

    def run(self) -> None:
        transcript = self._report.transcript
        kafka_before = transcript.initial_state
        for number, kafka in enumerate(transcript.outcomes, start=1):
            mock_before = self._driver.state
            mock = self._driver.run(kafka.step)
            moment = Moment(transcript, number, mock_leader_id=self._driver.state.leader_id)
            differences: list[Difference] = [*compare_responses(kafka.responses, mock.responses)]
            if kafka.state is not None:
                differences += self._follow_election(kafka_before, kafka.state, mock_before)
                if self._driver.state.leader_id != moment.mock_leader_id and _has_broker_waited(mock, moment):
                    self._driver.let_broker_find_leader()
                differences += compare_states(kafka.state, self._driver.state)
                kafka_before = kafka.state
            self._note(differences, kafka, moment)
            if any(isinstance(found, StateDifference) and found.aspect in _LASTING_ASPECTS for found in differences):
                return
            leadership = kafka.state and kafka.state.leadership
            if leadership and kafka.state.leader_id not in leadership.voters:
                self._report.notes.append(f"the comparison ends at step {number}: {_LEADER_IS_NO_VOTER}")
                return

    def _follow_election(self, kafka_before: State, kafka: State, mock_before: State) -> list[Difference]:
        """Let the winner of Kafka's election lead the mock. Return a difference if only the mock has held one.

        Any voter with a complete log may win, and a busy machine can cause an election at any time.
        """
        mock = self._driver.state
        if mock.leadership is None or kafka.leader_id not in mock.leadership.voters:
            return []
        has_mock_elected = _has_new_epoch(mock_before, mock)
        if mock.leader_id != kafka.leader_id or (_has_new_epoch(kafka_before, kafka) and not has_mock_elected):
            self._cluster.elect(kafka.leader_id)
            self._driver.settle()
        if has_mock_elected and not _has_new_epoch(kafka_before, kafka):
            return [StateDifference("election", None, kafka=False, mock=True)]
        return []

    def _note(self, differences: list[Difference], kafka: Outcome, moment: Moment) -> None:
        self._report.compared_steps = moment.step_number
        for difference in differences:
            text = f"step {moment.step_number} ({kafka.step}): {difference}"
            if race := find_race(difference, moment):
                self._report.notes.append(f"{text} (accepted as a race: {race})")
            else:
                self._report.differences.append(text)


def _has_broker_waited(outcome: Outcome, moment: Moment) -> bool:
    """Return whether a forwarded request has waited for this step's election, so that the broker knows its winner."""
    return any(
        moment.get_step(number).node == BROKER_ID
        and not is_closed(response)
        and (number < moment.step_number or moment.list_unsettled_steps_before(number))
        for number, response in outcome.responses.items()
    )


def _has_new_epoch(before: State, after: State) -> bool:
    return before.leadership is None or before.leadership.epoch != after.leadership.epoch
