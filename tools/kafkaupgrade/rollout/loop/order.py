"""Tells the operator where a restart stands in the order of the nodes, and when a new plan changes that order."""

from __future__ import annotations

from kafkaproto.common.wording import format_names
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.loop.observation import Observation
from kafkaupgrade.rollout.progress import Round


class RestartOrder:
    """The order of the remaining restarts, as the operator has last seen it."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._node_ids: list[int] = []
        self._leader_id: object = None

    def remember(self, observation: Observation) -> None:
        """Take note of a plan that the operator is shown."""
        self._node_ids = [action.restart.node_id for action in observation.actions if action.restart is not None]
        self._leader_id = observation.plan.situation.facts.quorum.leader_id

    def follow(self, observation: Observation) -> None:
        """Take note of a new plan, and say so if it has another order."""
        earlier_ids = self._node_ids
        earlier_leader_id = self._leader_id
        self.remember(observation)
        self._context.progress.begin_round(len(self._context.state.restarted_ids), _list_rounds(observation))
        # A node may have two restarts, of which the first is done. So the order is that of each node's last restart.
        old_order = dict.fromkeys(node_id for node_id in reversed(earlier_ids) if node_id in self._node_ids)
        new_order = dict.fromkeys(node_id for node_id in reversed(self._node_ids) if node_id in earlier_ids)
        if list(old_order) == list(new_order):
            return
        cause = "the state of the nodes has changed"
        if self._leader_id != earlier_leader_id:
            cause = f"node {self._leader_id} now leads the quorum"
        message = f"The order has changed, since {cause}. It is now {format_names('node', self._node_ids)}."
        self._context.emit(EventKind.NOTICE, message)

    def format_position(self, node_id: int) -> str:
        """Return the place of a node that is about to restart, as in ``(2 of 3)``, if a plan has shown it."""
        state = self._context.state
        earlier_ids = {*state.restarted_ids, *state.begun_ids}
        if node_id in earlier_ids:
            return "(once more)"
        if node_id not in self._node_ids:
            return ""
        return f"({len(earlier_ids) + 1} of {len(earlier_ids.union(self._node_ids))})"


def _list_rounds(observation: Observation) -> list[Round]:
    """Return the remaining restarts, with each batch as one."""
    members = observation.plan.situation.members
    rounds = []
    for action in observation.actions:
        if action.restart is None:
            continue
        batch = action.step.find_batch(action.node_id)
        node_ids = (action.node_id,) if batch is None else batch.node_ids
        if action.node_id == node_ids[0]:
            rounds.append(Round(len(node_ids), has_broker=members[action.node_id].broker is not None))
    return rounds
