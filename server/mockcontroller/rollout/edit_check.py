"""Verifies that COMMAND has made the planned edits. A node may start without one, and no later plan asks for it."""

from __future__ import annotations

from kafkaproto.config.node_listeners import split_list
from kafkaproto.constants import STATIC_VOTERS
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.errors import RESUME, StepError
from mockcontroller.upgrade.facts.cluster import ClusterFacts
from mockcontroller.upgrade.facts.node_settings import read_voter_list
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.planning.steps import Restart


def verify_edits(context: RunContext, facts: ClusterFacts, planned: Restart) -> None:
    """Raise ``StepError`` if the restarted node shows that it lacks an edit."""
    names = list_missing_edits(context, facts, planned)
    if names:
        raise StepError(
            f"Node {planned.node_id} runs without an edit of the plan.",
            [f"{name} is not as planned." for name in names],
            node_id=planned.node_id,
            remedy=f"Correct COMMAND or the node's file, and {RESUME}. If the present values are intended, add:",
            accept=[f"change={','.join(names)}"],
        )


def list_missing_edits(context: RunContext, facts: ClusterFacts, planned: Restart) -> list[str]:
    """Return the configs that the node describes otherwise than planned, unless the operator accepts that."""
    config = facts.get_static_config(planned.node_id)
    if config.is_from_file or isinstance(config.current, Unknown):
        return []
    names = {name for name, value in planned.properties.items() if _differs(config.current.get(name), value)}
    voters = read_voter_list(config.current)
    if not isinstance(voters, Unknown) and not voters.keys().isdisjoint(planned.drop_voters):
        names.add(STATIC_VOTERS)
    return sorted(names - context.acceptances.changed_configs)


def _differs(described: str | Unknown | None, planned: str | None) -> bool:
    if described is None or planned is None:
        return described is not planned
    return isinstance(described, str) and set(split_list(described)) != set(split_list(planned))
