"""Replays a transcript on the mock, and reports how the results differ from Kafka's."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass, field

from mockcontroller import MockCluster
from mockcontroller.embedded.handle import FaultNotTriggeredError
from tests.interop.differential.quorum_histories.cluster import running_quorum
from tests.interop.differential.quorum_histories.comparison import (
    FEATURES,
    REGISTRATIONS,
    VOTERS,
    Difference,
    MissingKind,
    Position,
    StateDifference,
    compare_responses,
    compare_states,
    locate_kinds,
)
from tests.interop.differential.quorum_histories.driver import Driver, Outcome
from tests.interop.differential.quorum_histories.omissions import is_omitted
from tests.interop.differential.quorum_histories.races import Moment, find_race
from tests.interop.differential.quorum_histories.state import State
from tests.interop.differential.quorum_histories.steps import BROKER_IDS
from tests.interop.differential.quorum_histories.transcript import Transcript
from tests.support.differential.responses import is_closed

FETCH_TIMEOUTS_MS = (40, 400, 2000)
"""The mock's fetch timeout in each attempt.

On a busy machine, a short one can expire between two steps. A watcher may also miss the shortened elections.
"""

_LASTING_ASPECTS = {"leader", VOTERS, REGISTRATIONS, FEATURES}
"""Once one of these differs, later steps would only repeat the difference."""

_LEADER_IS_NO_VOTER = "Kafka's leader is not a voter, a defect whose effects the mock omits (docs/reference/limits.md)"

_KindsByStep = defaultdict[int, set[tuple[Position, str]]]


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
    mock_kinds: _KindsByStep = defaultdict(set)
    for fetch_timeout_ms in fetch_timeouts_ms:
        settings = {"fetch_timeout_ms": fetch_timeout_ms, "has_auto_join": transcript.has_auto_join}
        report = Report(transcript, fetch_timeout_ms)
        try:
            with (
                running_quorum(real_nodes=False, leader_id=transcript.initial_state.leader_id, **settings) as cluster,
                closing(Driver(cluster, **settings)) as driver,
            ):
                _Replay(cluster, driver, report, mock_kinds).run()
        except (ValueError, FaultNotTriggeredError) as error:
            report.differences.append(f"after step {report.compared_steps}, the mock raised {error!r}")
        if not report.differences:
            break
    report.seconds = time.monotonic() - start
    return report


class _Replay:
    """One attempt, which fills in its report, and adds to the kinds of response that earlier attempts have seen."""

    def __init__(self, cluster: MockCluster, driver: Driver, report: Report, mock_kinds: _KindsByStep) -> None:
        self._mock_kinds = mock_kinds
        self._cluster = cluster
        self._driver = driver
        self._report = report

    def run(self) -> None:
        transcript = self._report.transcript
        kafka_before = transcript.initial_state
        for number, kafka in enumerate(transcript.outcomes, start=1):
            mock_before = self._driver.state
            mock = self._driver.run(kafka.step)
            mock_leader_id = self._driver.state.leader_id
            has_mock_elected = mock_leader_id is not None and _has_new_epoch(mock_before, self._driver.state)
            moment = Moment(transcript, number, mock_leader_id, has_mock_elected)
            differences: list[Difference] = [*compare_responses(kafka.responses, mock.responses)]
            if kafka.state is not None:
                self._mock_kinds[number] |= locate_kinds(mock.kinds, mock.step, mock_before.leader_id)
                kafka_kinds = locate_kinds(kafka.kinds, kafka.step, kafka_before.leader_id)
                missing_kinds = [MissingKind(*missing) for missing in sorted(kafka_kinds - self._mock_kinds[number])]
                differences += [missing for missing in missing_kinds if not is_omitted(missing, moment)]
                differences += self._follow_election(kafka_before, kafka.state, has_mock_elected=has_mock_elected)
                if self._driver.state.leader_id != moment.mock_leader_id:
                    for broker_id in _find_waiting_brokers(mock, moment):
                        self._driver.let_broker_find_leader(broker_id)
                differences += compare_states(kafka.state, self._driver.state)
                kafka_before = kafka.state
            self._note(differences, kafka, moment)
            if any(isinstance(found, StateDifference) and found.aspect in _LASTING_ASPECTS for found in differences):
                return
            if kafka.state is not None and kafka.state.has_leader_without_vote:
                self._report.notes.append(f"the comparison ends at step {number}: {_LEADER_IS_NO_VOTER}")
                return

    def _follow_election(self, kafka_before: State, kafka: State, *, has_mock_elected: bool) -> list[Difference]:
        """Let the winner of Kafka's election lead the mock. Return a difference if only the mock has held one.

        Any voter with a complete log may win, and a busy machine can cause an election at any time.
        """
        mock = self._driver.state
        if mock.leadership is None or kafka.leader_id not in mock.leadership.voters:
            return []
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


def _find_waiting_brokers(outcome: Outcome, moment: Moment) -> set[int]:
    """Return the brokers whose forwarded request has waited for this step's election, so that they know its winner."""
    waiting_ids = {
        moment.get_step(number).node
        for number, response in outcome.responses.items()
        if not is_closed(response) and (number < moment.step_number or moment.list_unsettled_steps_before(number))
    }
    return waiting_ids.intersection(BROKER_IDS)


def _has_new_epoch(before: State, after: State) -> bool:
    return before.leadership is None or before.leadership.epoch != after.leadership.epoch
