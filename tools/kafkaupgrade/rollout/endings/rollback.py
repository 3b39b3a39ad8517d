"""Decides what a rollback must undo, and in which order. A run never rolls back by itself."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from kafkaproto.client.address_book import BROKER
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.leader_search import ACCEPT_BOOTSTRAP_SERVERS
from kafkaproto.protocol.releases import METADATA_VERSION, is_since
from kafkaupgrade.checks.rules.startup import list_levels_beyond
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.gate_terms import NO_KEEP_RECORDS
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.plan_gates import PlanGates
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.actions import Hold
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.endings.losses import list_damaged_ids
from kafkaupgrade.rollout.state.records import ChangedNode, StepStage, merge_changes
from kafkaupgrade.rollout.verification.gates import accepts_bootstrap_servers
from kafkaupgrade.rollout.verification.node_states import has_seen_start_fail
from kafkaupgrade.rollout.verification.repair_gates import list_record_options
from kafkaupgrade.text.document import Item


class NodeRollback(NamedTuple):
    """What to undo on one node, and its restart as the entry of a plan."""

    change: ChangedNode
    restart: Restart
    """Its ``ok_to_stop`` names no state file, since the script looks for that only when it runs."""

    @property
    def may_be_broker(self) -> bool:
        """Whether the stop of this node can elect another replica."""
        return not self.change.roles or BROKER in self.change.roles.split(",")

    def as_json(self, context: RunContext) -> dict[str, object]:
        """Return the restart for a program that rolls back by itself."""
        record_options = list_record_options(context)
        if not self.may_be_broker or not record_options:
            return self.restart.as_json()
        ok_to_stop = f"{self.restart.ok_to_stop} {shlex.join(record_options)}"
        return replace(self.restart, ok_to_stop=ok_to_stop).as_json()


class Rollback(NamedTuple):
    """The nodes in order, and what else the operator must know. ``obstacle`` says why there is no rollback."""

    nodes: Sequence[NodeRollback] = ()
    cautions: Sequence[Item] = ()
    obstacle: str | None = None
    last_health: str | None = None
    """The ``health`` command that shows whether any loss remains after the last node."""
    level_check: str = ""
    """The ``health`` command that reaches the cluster, for the check of its finalized levels."""


def plan_rollback(context: RunContext) -> Rollback:
    """Return how to undo the rollout so far."""
    nodes = _order_nodes(context)
    if _is_finalized(context, nodes):
        return Rollback(obstacle="The target is finalized, so older binaries no longer start.")
    for node in nodes:
        if feature := _find_unsupported(context, node):
            return Rollback(obstacle=f"Kafka {node.previous_release} cannot run the present {feature}.")
    approval = context.approval
    connection = context.access.describe_connection()
    gates = PlanGates(connection, approval.expected_ids, approval.tolerances)
    restarts = _plan_restarts(context, nodes, gates)
    last_health = None
    if list_damaged_ids(context.state) or any(restart.may_be_broker for restart in restarts):
        awaiting_repair = approval.tolerances.awaiting_repair - {node.node_id for node in nodes}
        last_health = gates.format_after_start([], None, awaiting_repair)
    level_check = remedies.run_gate("health", [], connection)
    return Rollback(restarts, _list_cautions(context), last_health=last_health, level_check=level_check)


def _list_cautions(context: RunContext) -> list[Item]:
    state = context.state
    taken = dict.fromkeys(step.headline for step in state.steps if step.stage is StepStage.TAKEN)
    begun = dict.fromkeys(step.headline for step in state.steps if step.headline not in taken)
    items = []
    if Hold.FINALIZATION in state.passed_holds:
        items.append(Item("The target may be finalized. Go back only if kafka-features describe shows the old levels."))
    if taken:
        items.append(Item("These steps stay in effect:", details=list(taken)))
    if begun:
        items.append(Item("These steps were begun, and may be in effect:", details=list(begun)))
    if Hold.MIGRATION in state.passed_holds:
        items.append(Item("Do not restore the configs of the ZooKeeper migration, which may have ended."))
    return items


def _is_finalized(context: RunContext, nodes: Sequence[ChangedNode]) -> bool:
    """Return whether the cluster has the goal's level, and that level needs the binaries that were installed."""
    facts = context.last_facts
    goal = context.goal
    if facts is None or isinstance(facts.levels, Unknown) or goal.level is None or goal.release is None:
        return False
    if facts.levels.get(METADATA_VERSION, 0) < goal.level:
        return False
    is_installed = any(node.release is not None and is_since(goal.release, node.release) for node in nodes)
    return is_installed or Hold.FINALIZATION in context.state.passed_holds


def _find_unsupported(context: RunContext, node: ChangedNode) -> str | None:
    """Return a feature that someone has finalized beyond the release to which this node would go back."""
    facts = context.last_facts
    if facts is None or isinstance(facts.levels, Unknown) or node.release is None or node.previous_release is None:
        return None
    return next((update.feature for update in list_levels_beyond(node.previous_release, facts.levels)), None)


def _order_nodes(context: RunContext) -> list[ChangedNode]:
    """Return the touched nodes, latest first. A node that is down precedes all, since no gate passes without it."""
    changes = context.state.changes
    # If a replaced goal has been finalized since, the restarts that followed it can still be undone.
    final = [node for node in context.state.other_changes if _find_unsupported(context, node)]
    nodes = merge_changes([node for node in changes if node not in final] or changes)
    latest_first = [node for node in reversed(nodes) if node.node_id not in context.approval.tolerances.gone]
    down_ids = _find_down_ids(context, context.last_facts, latest_first)
    return sorted(latest_first, key=lambda node: node.node_id not in down_ids)


def _find_down_ids(context: RunContext, facts: ClusterFacts | None, nodes: Sequence[ChangedNode]) -> set[int]:
    if facts is None:
        return set()
    members = context.list_members(facts)
    is_unlisted_down = facts.quorum.has_leader is True
    node_ids = [node.node_id for node in nodes]
    return {node_id for node_id in node_ids if (members[node_id].is_down if node_id in members else is_unlisted_down)}


def _may_be_stuck_starting(context: RunContext, node_id: int) -> bool:
    """Return whether ``ok-to-stop`` would wait for a broker's start that the run has given up on."""
    facts = context.last_facts
    member = None if facts is None else context.find_member(facts, node_id)
    if facts is None or member is None or member.broker is None:
        return False
    if node_id in context.state.pending:
        # A broker that keeps crashing is seen to fetch only now and then. An unfinished start may yet succeed.
        return member.has_down_role and has_seen_start_fail(context, facts, node_id)
    return member.is_starting_broker


def _plan_restarts(context: RunContext, nodes: Sequence[ChangedNode], gates: PlanGates) -> list[NodeRollback]:
    approval = context.approval
    awaiting_repair = _find_down_ids(context, context.last_facts, nodes).union(approval.tolerances.awaiting_repair)
    if len(context.state.begun_ids) > 1:
        # Each node of an unverified batch may be broken, and would block the gates of the others.
        awaiting_repair.update(context.state.begun_ids)
    rollbacks = []
    for node in nodes:
        awaiting_repair.discard(node.node_id)
        announced = approval.announced.get(node.node_id, [])
        ok_to_stop = gates.format_before_stop([node.node_id], announced, awaiting_repair)
        if _may_be_stuck_starting(context, node.node_id):
            # Otherwise no gate would let the broker stop.
            ok_to_stop += " --accept-recovering"
        if accepts_bootstrap_servers(context):
            ok_to_stop += f" {ACCEPT_BOOTSTRAP_SERVERS}"
        # A full volume, a failed coordinator or a loss may predate the rollout, and must not strand the other nodes.
        health = gates.format_after_start([node.node_id], None, awaiting_repair)
        health += f" --accept-impaired {NO_KEEP_RECORDS}"
        restart = Restart(node.node_id, node.previous_release, ok_to_stop=ok_to_stop, health=health)
        rollbacks.append(NodeRollback(node, restart))
    return rollbacks
