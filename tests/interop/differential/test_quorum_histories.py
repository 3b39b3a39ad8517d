"""The mock's quorum fails and recovers as three real voters with a broker do."""

from dataclasses import replace
from functools import partial

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running_cluster
from tests.interop.differential.quorum_histories import cluster
from tests.interop.differential.quorum_histories.comparison import (
    REGISTRATIONS,
    VOTERS,
    MissingKind,
    Position,
    StateDifference,
    compare_responses,
)
from tests.interop.differential.quorum_histories.driver import Outcome
from tests.interop.differential.quorum_histories.fixed_histories import FIXED_HISTORIES
from tests.interop.differential.quorum_histories.omissions import is_omitted
from tests.interop.differential.quorum_histories.races import Moment, find_race
from tests.interop.differential.quorum_histories.random_histories import build_random_history
from tests.interop.differential.quorum_histories.recording import History, record
from tests.interop.differential.quorum_histories.replay import replay
from tests.interop.differential.quorum_histories.state import RESPONDS, Leadership, NodeState, State
from tests.interop.differential.quorum_histories.steps import BROKER_ID, CONTROLLER_IDS, Action, Step
from tests.interop.differential.quorum_histories.transcript import DIRECTORY, Transcript, load_transcript
from tests.interop.differential.quorum_histories.watcher import NO_CONTROLLER_ID, NO_HIGH_WATERMARK, NOT_LEADER


@pytest.mark.usefixtures("silent_mock_log")
@pytest.mark.parametrize("history", FIXED_HISTORIES, ids=lambda history: history.name)
def test_mock_has_the_results_of_kafka(history):
    transcript = record(history, DIRECTORY)
    assert transcript.crash is None
    assert load_transcript(DIRECTORY / f"{history.name}.json") == transcript

    report = replay(transcript)

    print(report)
    assert not report.differences, str(report)


@pytest.mark.soak_only
@pytest.mark.usefixtures("silent_mock_log")
@pytest.mark.parametrize("number", range(30))
def test_mock_has_the_results_of_kafka_in_a_random_history(number, seed):
    report = replay(record(build_random_history(seed, number), DIRECTORY))

    print(report)
    assert not report.differences, str(report)


def run_mock_instead(election_ms, **options):
    return running_cluster(**options | {"real_nodes": False, "leaderless_ms": election_ms})


@pytest.mark.usefixtures("silent_mock_log")
def test_replay_reports_a_response_that_no_settled_state_has(monkeypatch, tmp_path):
    history = History("removal", lambda _: [Step(Action.REMOVE_VOTER, 1, 1)])
    monkeypatch.setattr(cluster, "running_cluster", partial(run_mock_instead, 500))
    transcript = record(history, tmp_path)
    assert replay(transcript).differences == []

    monkeypatch.setattr(cluster, "running_cluster", partial(run_mock_instead, 0))

    (difference,) = replay(transcript).differences
    assert difference.endswith(
        "only on Kafka does another controller respond to DescribeCluster with the controller id -1"
    )


def build_state(leader_id, epoch):
    nodes = {node_id: NodeState(RESPONDS, features={}) for node_id in (*CONTROLLER_IDS, BROKER_ID)}
    nodes[leader_id] = NodeState(RESPONDS, features={}, leadership=Leadership(epoch, list(CONTROLLER_IDS), []))
    return State(nodes)


def build_moment(first_step, request, kafka_error):
    """Build the end of two steps in quick succession. Node 1 led before; now Kafka has elected 2, and the mock 3."""
    outcomes = [
        Outcome(first_step, {}, state=None, seconds=0),
        Outcome(request, {2: {"errorCode": kafka_error}}, build_state(leader_id=2, epoch=2), seconds=0),
    ]
    transcript = Transcript("test", build_state(leader_id=1, epoch=1), outcomes, seconds=0)
    return Moment(transcript, step_number=2, mock_leader_id=3, has_mock_elected=True)


REMOVE_LEADER = Step(Action.REMOVE_VOTER, 1, 1, settles=False)
KILL_LEADER = Step(Action.KILL, 1, settles=False)
KILL_FOLLOWER = Step(Action.KILL, 2, settles=False)
PAUSE_FOLLOWER = Step(Action.PAUSE, 2, settles=False)


@pytest.mark.parametrize(
    ("first_step", "node_id", "subject", "kafka_error", "mock_error", "is_race"),
    [
        (REMOVE_LEADER, 1, 1, ErrorCode.INVALID_REQUEST, ErrorCode.NOT_CONTROLLER, True),
        (REMOVE_LEADER, 1, 91, ErrorCode.NOT_CONTROLLER, ErrorCode.NONE, False),
        (REMOVE_LEADER, BROKER_ID, 1, ErrorCode.INVALID_REQUEST, ErrorCode.NONE, True),
        (KILL_FOLLOWER, 1, 1, ErrorCode.INVALID_REQUEST, ErrorCode.NOT_CONTROLLER, False),
        (KILL_LEADER, BROKER_ID, 2, ErrorCode.INVALID_REQUEST, ErrorCode.NONE, True),
        (KILL_LEADER, BROKER_ID, 91, ErrorCode.INVALID_REQUEST, ErrorCode.NONE, False),
    ],
)
def test_responses_may_differ_only_in_a_race(first_step, node_id, subject, kafka_error, mock_error, is_race):
    moment = build_moment(first_step, Step(Action.UNREGISTER, node_id, subject), kafka_error)
    (difference,) = compare_responses({2: {"errorCode": kafka_error}}, {2: {"errorCode": mock_error}})

    assert (find_race(difference, moment) is not None) == is_race


@pytest.mark.parametrize("kafka_error", [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.VOTER_NOT_FOUND])
def test_voter_change_may_only_time_out_after_an_election(kafka_error):
    moment = build_moment(KILL_LEADER, Step(Action.REMOVE_VOTER, BROKER_ID, 1), kafka_error)
    (response,) = compare_responses({2: {"errorCode": kafka_error}}, {2: {"errorCode": ErrorCode.NONE}})
    voters = StateDifference(VOTERS, None, kafka=[1, 2, 3], mock=[2, 3])

    for difference in (response, voters):
        assert (find_race(difference, moment) is not None) == (kafka_error == ErrorCode.REQUEST_TIMED_OUT)


@pytest.mark.parametrize(("first_step", "is_race"), [(PAUSE_FOLLOWER, True), (KILL_FOLLOWER, False)])
def test_fate_of_a_failed_write_is_open_only_after_a_pause(first_step, is_race):
    moment = build_moment(first_step, Step(Action.UNREGISTER, 1, 91), ErrorCode.NOT_CONTROLLER)
    difference = StateDifference(REGISTRATIONS, 2, kafka=[1, 2, 3], mock=[1, 2, 3, 91])

    assert (find_race(difference, moment) is not None) == is_race


@pytest.mark.parametrize("has_mock_elected", [True, False])
def test_missing_time_without_a_leader_is_a_race_only_if_the_mock_had_no_election(has_mock_elected):
    moment = build_moment(KILL_FOLLOWER, Step(Action.UNREGISTER, 1, 91), ErrorCode.NONE)
    missing = MissingKind(Position.CONTROLLER, NO_CONTROLLER_ID)

    race = find_race(missing, replace(moment, has_mock_elected=has_mock_elected))

    assert (race is None) == has_mock_elected


@pytest.mark.parametrize(
    ("position", "kind", "expected"),
    [
        (Position.CONTROLLER, NO_HIGH_WATERMARK, True),
        (Position.LEADER, NO_CONTROLLER_ID, True),
        (Position.STARTING_CONTROLLER, NO_CONTROLLER_ID, True),
        (Position.CONTROLLER, NO_CONTROLLER_ID, False),
        (Position.LEADER, NOT_LEADER, False),
    ],
)
def test_mock_may_omit_only_the_listed_kinds_of_an_election(position, kind, expected):
    moment = build_moment(REMOVE_LEADER, Step(Action.UNREGISTER, 1, 91), ErrorCode.NOT_CONTROLLER)

    assert is_omitted(MissingKind(position, kind), moment) == expected
