"""Verifies that COMMAND has changed a node as planned. The node may be healthy either way."""

from __future__ import annotations

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.config.node_listeners import split_list
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.node_settings import read_voter_list
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.state.records import PendingRestart

_LATER_RELEASE = "later-release"


def find_deviation(context: RunContext, facts: ClusterFacts, pending: PendingRestart) -> StepError | None:
    """Return the failure if the restarted node shows a later release than planned, or lacks an edit."""
    node_id = pending.node_id
    release = context.identify_process(facts, node_id).release
    planned_release = pending.planned.release or pending.previous_release
    if failure := find_later_release(context, node_id, release, planned_release):
        return failure
    if names := _list_missing_edits(context, facts, pending.planned):
        return StepError(
            f"Node {node_id} runs without an edit of the plan.",
            [f"{name} is not as planned." for name in names],
            node_id=node_id,
            remedy=f"Correct COMMAND or the node's file, and {RESUME}.",
            condition="If the present values are intended",
            accept=[f"change={','.join(names)}"],
        )
    return None


def find_later_release(
    context: RunContext, node_id: int, release: str | None, planned_release: str | None
) -> StepError | None:
    """Return the failure if a node's release is later than planned, unless the operator accepts that."""
    is_later = release is not None and planned_release is not None and not is_since(planned_release, release)
    if not is_later or _LATER_RELEASE in context.acceptances.risks:
        return None
    repair = "Correct COMMAND" if node_id in context.state.pending else f"Restart it with Kafka {planned_release}"
    return StepError(
        f"Node {node_id} runs a later release than planned.",
        [f"It runs Kafka {release}, but the plan was checked only for {planned_release}."],
        node_id=node_id,
        remedy=f"{repair}, and {RESUME}.",
        advises_stop=node_id not in context.state.pending,
        condition=f"If a plan for {release} needs nothing before its restarts",
        accept=[f"risk={_LATER_RELEASE}"],
    )


def _list_missing_edits(context: RunContext, facts: ClusterFacts, planned: Restart) -> list[str]:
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
