"""The mock's quorum fails and recovers as three real voters with a broker do."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from tests.interop.differential.quorum_histories.comparison import REGISTRATIONS, StateDifference, compare_responses
from tests.interop.differential.quorum_histories.driver import Outcome
from tests.interop.differential.quorum_histories.fixed_histories import FIXED_HISTORIES
from tests.interop.differential.quorum_histories.races import Moment, find_race
from tests.interop.differential.quorum_histories.recording import record
from tests.interop.differential.quorum_histories.replay import replay
from tests.interop.differential.quorum_histories.state import RESPONDS, Leadership, NodeState, State
from tests.interop.differential.quorum_histories.steps import BROKER_ID, CONTROLLER_IDS, Action, Step
from tests.interop.differential.quorum_histories.transcript import DIRECTORY, Transcript, load_transcript


@pytest.mark.usefixtures("silent_mock_log")
@pytest.mark.parametrize("history", FIXED_HISTORIES, ids=lambda history: history.name)
def test_mock_has_the_results_of_kafka(history):
    transcript = record(history, DIRECTORY)
    assert transcript.crash is None
    assert load_transcript(DIRECTORY / f"{history.name}.json") == transcript

    report = replay(transcript)

    print(report)
    assert not report.differences, str(report)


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
    return Moment(Transcript("test", build_state(leader_id=1, epoch=1), outcomes, 0), step_number=2, mock_leader_id=3)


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


@pytest.mark.parametrize(("first_step", "is_race"), [(PAUSE_FOLLOWER, True), (KILL_FOLLOWER, False)])
def test_fate_of_a_failed_write_is_open_only_after_a_pause(first_step, is_race):
    moment = build_moment(first_step, Step(Action.UNREGISTER, 1, 91), ErrorCode.NOT_CONTROLLER)
    difference = StateDifference(REGISTRATIONS, 2, kafka=[1, 2, 3], mock=[1, 2, 3, 91])

    assert (find_race(difference, moment) is not None) == is_race
