"""Plans again before each action, and holds the new plan to the approval.

``kafkaupgrade.rollout`` defines the terms *action* and *approval*.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import trio

from kafkaproto.client import ClientError
from kafkaupgrade.assessment import Assessment, plan_upgrade
from kafkaupgrade.checks.rule_sets import may_exist
from kafkaupgrade.facts.cluster import ClusterFacts, StaticConfig
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.processes import identify_process
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection import waiting
from kafkaupgrade.inspection.level_evidence import disregard_dry_run
from kafkaupgrade.inspection.transient_errors import is_worth_waiting
from kafkaupgrade.planning.plan_gates import list_awaiting_repair
from kafkaupgrade.planning.steps import Step
from kafkaupgrade.rollout.actions import Action, Hold, list_actions, name_install_permit
from kafkaupgrade.rollout.approval.approvals import iter_deviations, iter_obstacles, list_additions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.state.records import ChangedNode, State
from kafkaupgrade.rollout.verification.gates import pass_health_gate

_SETTLING_S = 15
"""How long a healthy cluster may take to show the last action, as when a controller registers late."""


class Observation(NamedTuple):
    """A plan, and those of its actions that remain."""

    plan: Assessment
    actions: list[Action]


def plan_remainder(facts: ClusterFacts, goal: Goal, state: State) -> Observation:
    """Plan what remains of the rollout. Raises ``GoalError``."""
    if state.approval is not None:
        # The planner rejects a gone node once it has been removed.
        removed_ids = {node_id for node_id in state.approval.tolerances.gone if not may_exist(facts, node_id)}
        goal = replace(goal, gone=goal.gone - removed_ids)
    facts = facts.with_static_configs(
        {node_id: _supersede_file(facts.get_static_config(node_id)) for node_id in state.restarted_ids}
    )
    restarted_ids = frozenset(state.restarted_ids) - _find_replaced_nodes(facts, goal, state)
    plan = plan_upgrade(facts, replace(goal, restarted=restarted_ids, is_for_apply=True))
    return Observation(plan, list_actions(plan, state.used_permits))


def _find_replaced_nodes(facts: ClusterFacts, goal: Goal, state: State) -> set[int]:
    """Return the done nodes of ``--restart-all`` with a further process. Nothing else shows a rollback of theirs."""
    if not goal.restart_all or Hold.FINALIZATION in state.passed_holds:
        return set()
    members = Situation(facts, goal).members
    processes = {node.node_id: node.process for node in state.restarted if node.process and node.release is None}
    return {
        node_id
        for node_id, process in processes.items()
        if node_id in members and process.differs_from(identify_process(facts, members[node_id]))
    }


def _supersede_file(config: StaticConfig) -> StaticConfig:
    """Prefer what a restarted node describes to the copy of its file, which predates the edits of COMMAND."""
    if isinstance(config.current, Unknown) or isinstance(config.next, Unknown):
        return config
    properties = dict(config.current)
    for name, value in config.current.items():
        if isinstance(value, Unknown):
            properties[name] = config.next.get(name, value)
    return replace(config, next=properties)


async def observe(context: RunContext) -> Observation:
    """Return a new plan within the approval. Raises ``StepError`` if waiting yields none."""
    result = await try_observation(context)
    if isinstance(result, Observation):
        return result

    # A node that is down or behind changes a plan in many ways, and the gate names the cause.
    await pass_health_gate(context)
    reported_reason = None
    with context.clock.wait(result[0], limit_s=min(context.options.wait_s, _SETTLING_S)) as wait:
        while not isinstance(result := await try_observation(context), Observation):
            if trio.current_time() >= wait.deadline:
                raise StepError(
                    "The approved plan no longer fits the cluster.",
                    result,
                    condition="To approve a new plan instead",
                    options=["--replan"],
                )
            if result[0] != reported_reason:
                wait.reason = reported_reason = result[0]
                context.emit(EventKind.WAITING, reported_reason)
            await trio.sleep(waiting.ROUND_PAUSE_S)
    return result


async def try_observation(context: RunContext) -> Observation | list[str]:
    """Return a new plan if it is within the approval, or else the reasons why it is not."""
    try:
        facts = await context.access.inspect_for_plan()
    except ClientError as error:
        if not is_worth_waiting(error):
            raise
        return [str(error)]
    goal = replace(context.goal, gone=context.approval.tolerances.gone, largest_batches=context.largest_batches)
    # A dry run may skip a node, so it does not replace a restart that the operator has approved.
    facts = disregard_dry_run(facts, _find_nodes_awaiting_release(context, facts))
    plan, actions = observation = plan_remainder(facts, goal, context.state)
    additions = list_additions(plan, actions, context.approval)
    others = [action for action in actions if action not in additions]
    reasons = [*iter_obstacles(plan), *iter_deviations(plan, others, context.state, context.spent_permits)]
    if reasons:
        return list(dict.fromkeys(reasons))
    _record_manual_changes(context, plan.situation)
    return Observation(plan, [_plan_review(additions)]) if additions else observation


def _find_nodes_awaiting_release(context: RunContext, facts: ClusterFacts) -> set[int]:
    """Return the nodes whose approved restart with the target's release is still to be done."""
    release = context.goal.release
    if release is None:
        return set()
    open_permits = context.approval.permits - context.state.used_permits
    node_ids = {*facts.controllers, *facts.brokers}
    return {node_id for node_id in node_ids if name_install_permit(node_id, release) in open_permits}


def _plan_review(additions: Sequence[Action]) -> Action:
    """Return the manual step that replaces a plan which has grown. Nothing has failed, but nobody has approved it."""
    if additions[0].step.needs_decision:
        return additions[0]
    about = "Review the new plan. The approved one could not read the nodes that were down, so these steps differ:"
    step = Step(command="", about=" ".join([about, *(action.explain() for action in additions)]), needs_decision=True)
    return Action(step, permits=frozenset())


def _record_manual_changes(context: RunContext, situation: Situation) -> None:
    """Take note of the nodes that the operator has repaired or rolled back."""
    state = context.state
    repaired_ids = context.approval.tolerances.awaiting_repair - list_awaiting_repair(situation)
    undone = [node for node in (*state.other_changes, *state.restarted) if _is_rolled_back(situation, node)]
    if repaired_ids or undone:
        context.journal.record_manual_changes(repaired_ids=repaired_ids, undone=undone)


def _is_rolled_back(situation: Situation, node: ChangedNode) -> bool:
    # A node that never ran the new release may still have it installed.
    if node.process is None or node.release is None:
        return False
    member = situation.members.get(node.node_id)
    return member is not None and isinstance(member.release, str) and member.predates(node.release)
