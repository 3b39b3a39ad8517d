"""The short-lived kinds of response that the mock omits. docs/reference/limits.md lists each of them."""

from __future__ import annotations

from kafkaproto.protocol.error_codes import ErrorCode
from tests.interop.differential.quorum_histories.comparison import MissingKind, Position
from tests.interop.differential.quorum_histories.races import Moment
from tests.interop.differential.quorum_histories.steps import BROKER_IDS, Action
from tests.interop.differential.quorum_histories.watcher import (
    NO_CONTROLLER_ID,
    NO_HIGH_WATERMARK,
    NOT_LEADER,
    name_error,
)

_KINDS_BEFORE_CATCHING_UP = (name_error("DescribeCluster", ErrorCode.UNSUPPORTED_VERSION), NO_CONTROLLER_ID, NOT_LEADER)
_UNKNOWN_ERROR = name_error("DescribeCluster", ErrorCode.UNKNOWN_SERVER_ERROR)


def is_omitted(missing: MissingKind, moment: Moment) -> bool:
    """Return whether the mock is known to skip the phase in which Kafka has given this kind of response."""
    if missing.position == Position.STARTING_CONTROLLER and missing.kind in _KINDS_BEFORE_CATCHING_UP:
        # A mock node that finds or restores a leader has its metadata before it handles a request.
        return moment.mock_leader_id is not None
    if missing == MissingKind(Position.RESUMING_CONTROLLER, NO_CONTROLLER_ID):
        # A mock node knows the leader as soon as it resumes. A real one may first have to look for it.
        return moment.mock_leader_id is not None
    if missing.kind == NO_CONTROLLER_ID and _has_restored_majority(moment):
        # The mock elects a node at once if its start restores the majority.
        return True
    if missing == MissingKind(Position.BROKER, NO_CONTROLLER_ID):
        # A mock broker finds a new leader at once. A real one may be too late for its session, and be fenced.
        # Its session may also expire in the step after the election.
        return moment.has_waited_for_election(max(moment.step_number - 1, 1))
    if missing.kind == _UNKNOWN_ERROR and missing.position in (Position.LEADER, Position.CONTROLLER):
        # A mock controller ends at once. A real one may fail a request while it shuts down.
        return bool(_list_stopped_ids(moment).difference(BROKER_IDS))
    # A new leader of the mock commits the start of its epoch at once, and the former leader learns of it at once.
    is_of_election = missing.kind == NO_HIGH_WATERMARK or missing == MissingKind(Position.LEADER, NO_CONTROLLER_ID)
    if _has_stopped_leader(moment):
        # The mock's leader ends as it resigns. A real one still responds, and may vote for a successor.
        return is_of_election or missing == MissingKind(Position.LEADER, NOT_LEADER)
    return is_of_election and moment.has_waited_for_election(moment.step_number)


def _has_restored_majority(moment: Moment) -> bool:
    had_leader = moment.list_states_before(moment.step_number)[0].leader_id is not None
    is_start = moment.get_step(moment.step_number).action in (Action.START, Action.ADD)
    return is_start and moment.has_mock_elected and not had_leader


def _has_stopped_leader(moment: Moment) -> bool:
    return moment.list_states_before(moment.step_number)[0].leader_id in _list_stopped_ids(moment)


def _list_stopped_ids(moment: Moment) -> set[int]:
    """Return the nodes that were stopped since the last settled state."""
    steps = [*moment.list_unsettled_steps_before(moment.step_number), moment.get_step(moment.step_number)]
    return {step.node for step in steps if step.action == Action.STOP}
