"""The races of a real quorum. Each rule accepts a difference if Kafka could also have had the mock's result.

The choice of a leader is a race too, which the replay resolves by letting Kafka's leader lead the mock.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from kafkaproto.protocol.error_codes import ErrorCode
from tests.interop.differential.quorum_histories.comparison import (
    FEATURES,
    REGISTRATIONS,
    VOTERS,
    Difference,
    MissingKind,
    ResponseDifference,
    StateDifference,
)
from tests.interop.differential.quorum_histories.state import SILENT, State
from tests.interop.differential.quorum_histories.steps import BROKER_IDS, Action, Step
from tests.interop.differential.quorum_histories.transcript import Transcript
from tests.interop.differential.quorum_histories.watcher import NO_CONTROLLER_ID, NOT_LEADER
from tests.support.differential.responses import Response, is_closed

_VOTER_CHANGES = (Action.ADD_VOTER, Action.REMOVE_VOTER)
_WRITTEN_ASPECTS = {Action.REGISTER: REGISTRATIONS, Action.UNREGISTER: REGISTRATIONS, Action.UPDATE_FEATURE: FEATURES}


@dataclass(frozen=True, slots=True)
class Moment:
    """The end of a step of a replay."""

    transcript: Transcript
    step_number: int
    mock_leader_id: int | None
    """The leader that the mock has chosen itself."""
    has_mock_elected: bool

    def get_step(self, number: int) -> Step:
        return self.transcript.outcomes[number - 1].step

    def list_states_before(self, number: int) -> list[State]:
        """Return Kafka's settled states before a step, the latest first."""
        states = [self.transcript.initial_state, *(outcome.state for outcome in self.transcript.outcomes[: number - 1])]
        return [state for state in reversed(states) if state is not None]

    def list_unsettled_steps_before(self, number: int) -> list[Step]:
        """Return the steps between the last settled state and a step."""
        if number == 1 or self.get_step(number - 1).settles:
            return []
        return [*self.list_unsettled_steps_before(number - 1), self.get_step(number - 1)]

    def is_sent_to_paused_node(self, number: int) -> bool:
        node = self.list_states_before(number)[0].nodes.get(self.get_step(number).node)
        return node is not None and node.reachability == SILENT

    def find_deposed_leader(self, number: int) -> int | None:
        """Return the leader that a step's request may reach just after its removal, or at the end of its pause."""
        node_id = self.get_step(number).node
        states = self.list_states_before(number)
        if self.is_sent_to_paused_node(number):
            before_pause = next(state for state in states if state.nodes[node_id].reachability != SILENT)
            return node_id if before_pause.leader_id == node_id else None
        leader_id = states[0].leader_id
        is_just_removed = any(
            step.action == Action.REMOVE_VOTER and step.subject == leader_id
            for step in self.list_unsettled_steps_before(number)
        )
        return leader_id if is_just_removed and node_id in (leader_id, *BROKER_IDS) else None

    def has_waited_for_election(self, number: int) -> bool:
        """Return whether Kafka has elected a leader since the last settled state before a step."""
        before = self.list_states_before(number)[0].leadership
        state = self.transcript.outcomes[self.step_number - 1].state
        after = state and state.leadership
        return after is not None and (before is None or before.epoch != after.epoch)


def _get_error(response: Response) -> int | None:
    return None if isinstance(response, str) else response.get("errorCode")


def deposed_leader_rejects(difference: Difference, moment: Moment) -> bool:
    """A node's controller learns a moment late that it no longer leads, and until then rejects invalid writes itself.

    Afterwards it responds with NOT_CONTROLLER, which a broker hides by asking the next leader.
    """
    if not isinstance(difference, ResponseDifference):
        return False
    step = moment.get_step(difference.step_number)
    deposed_id = moment.find_deposed_leader(difference.step_number)
    errors = {_get_error(difference.kafka), _get_error(difference.mock)}
    if deposed_id is None or len(errors) == 1 or None in errors:
        return False
    if step.node in BROKER_IDS:
        # Only a request about the deposed leader can be valid for one leader and not for the other.
        return step.subject == deposed_id and ErrorCode.INVALID_REQUEST in errors
    return ErrorCode.NOT_CONTROLLER in errors and ErrorCode.NONE not in errors


def broker_keeps_a_deposed_leader(difference: Difference, moment: Moment) -> bool:
    """If a deposed leader has rejected a write, the broker goes on forwarding to it, which only voter changes show."""
    if not isinstance(difference, ResponseDifference):
        return False
    step = moment.get_step(difference.step_number)
    errors = {_get_error(difference.kafka), _get_error(difference.mock)}
    if (
        step.node not in BROKER_IDS
        or step.action not in _VOTER_CHANGES
        or ErrorCode.NOT_LEADER_OR_FOLLOWER not in errors
    ):
        return False
    for outcome in reversed(moment.transcript.outcomes[: difference.step_number - 1]):
        for number, response in outcome.responses.items():
            earlier = moment.get_step(number)
            if earlier.node == step.node and earlier.action not in _VOTER_CHANGES and not is_closed(response):
                return _get_error(response) != ErrorCode.NONE and moment.find_deposed_leader(number) is not None
    return False


def response_depends_on_the_winner(difference: Difference, moment: Moment) -> bool:
    """A request that waits for an election is handled by the winner, which matters if the request is about it."""
    if not isinstance(difference, ResponseDifference) or not moment.has_waited_for_election(difference.step_number):
        return False
    step = moment.get_step(difference.step_number)
    if None in (_get_error(difference.kafka), _get_error(difference.mock)):
        return False
    if step.action == Action.DESCRIBE_QUORUM:
        # The new leader also lists only those replicas that have already fetched from it.
        return _get_error(difference.kafka) == _get_error(difference.mock)
    winner_ids = {moment.transcript.outcomes[moment.step_number - 1].state.leader_id, moment.mock_leader_id}
    return len(winner_ids) == 2 and step.subject in winner_ids


def new_leader_rejects_a_voter_change(difference: Difference, moment: Moment) -> bool:
    """A voter change that waits for an election may reach the winner before it has a high watermark, and time out."""
    responses = moment.transcript.outcomes[moment.step_number - 1].responses
    rejected_numbers = [
        number
        for number, response in responses.items()
        if moment.get_step(number).action in _VOTER_CHANGES
        and _get_error(response) == ErrorCode.REQUEST_TIMED_OUT
        and moment.has_waited_for_election(number)
    ]
    if isinstance(difference, ResponseDifference):
        return difference.step_number in rejected_numbers
    return isinstance(difference, StateDifference) and difference.aspect == VOTERS and bool(rejected_numbers)


def pause_leaves_a_write_in_doubt(difference: Difference, moment: Moment) -> bool:
    """A node that is paused during a write may still append it when it resumes. The next leader decides its fate."""
    if not isinstance(difference, StateDifference):
        return False
    for number in range(moment.step_number, 0, -1):
        has_met_pause = moment.is_sent_to_paused_node(number) or any(
            step.action == Action.PAUSE for step in moment.list_unsettled_steps_before(number)
        )
        if has_met_pause and _WRITTEN_ASPECTS.get(moment.get_step(number).action) == difference.aspect:
            return _is_undecided(number, moment)
    return False


def _is_undecided(number: int, moment: Moment) -> bool:
    """Return whether a write has lost its leader, and no earlier state since then has had one."""
    outcomes = moment.transcript.outcomes[: moment.step_number]
    for index, outcome in enumerate(outcomes):
        if number in outcome.responses:
            has_had_leader = any(later.state and later.state.leader_id for later in outcomes[index:-1])
            return _get_error(outcome.responses[number]) in (ErrorCode.NOT_CONTROLLER, None) and not has_had_leader
    return False


def busy_machine_causes_an_election(difference: Difference, moment: Moment) -> bool:
    """Real voters may hold an election at any time, during which they report no leader."""
    if not isinstance(difference, MissingKind) or difference.kind not in (NO_CONTROLLER_ID, NOT_LEADER):
        return False
    return (
        moment.has_waited_for_election(moment.step_number)
        and moment.mock_leader_id is not None
        and not moment.has_mock_elected
    )


RACES: tuple[Callable[[Difference, Moment], bool], ...] = (
    deposed_leader_rejects,
    broker_keeps_a_deposed_leader,
    response_depends_on_the_winner,
    new_leader_rejects_a_voter_change,
    pause_leaves_a_write_in_doubt,
    busy_machine_causes_an_election,
)


def find_race(difference: Difference, moment: Moment) -> str | None:
    """Return the name of the race that explains the difference, if there is one."""
    return next((race.__name__.replace("_", " ") for race in RACES if race(difference, moment)), None)
