"""The beginning of a run: it shows the plan, refuses what it must, and asks the operator.

``kafkaupgrade.rollout`` defines the terms *rollout*, *action*, *approval* and *hold*.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

import trio

from kafkaupgrade.inspection.live import inspect_cluster_async
from kafkaupgrade.rendering.headlines import describe_readiness
from kafkaupgrade.rollout.actions import SNAPSHOTS_PERMIT, Action, Hold, describe_restart
from kafkaupgrade.rollout.approval.approvals import build_approval, carry_over, format_goal, iter_obstacles
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RefusalError, RolloutError
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.loop.limits import iter_limit_notices
from kafkaupgrade.rollout.loop.observation import Observation, plan_remainder
from kafkaupgrade.rollout.processes.command_template import NodeRestart
from kafkaupgrade.rollout.state.journal import Proposal
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.node_requests import (
    COMMAND_WAITS,
    build_request,
    format_roles,
    iter_missing_options,
    validate_mapped_nodes,
)

Confirmation = Callable[[str], bool]
"""Receives a sentence on how far the run will go, and returns whether it may."""


def validate_resumption(context: RunContext) -> None:
    """Raise ``RolloutError`` if the options ask for something else than the state file's rollout."""
    validate_cluster_id(context, context.inputs.config.expect_cluster_id)
    approval = context.state.approval
    if approval is None:
        return
    prefix = f"--state-file {context.options.state_file}: the approved plan"
    if format_goal(context.goal) != approval.goal_options:
        if context.state.begun_ids:
            raise RolloutError(f"{prefix} is for {approval.goal_options}, and a restart is unfinished; resume that")
        if not context.options.replan:
            remedy = "to keep it for later, pass another --state-file; to replace it, pass --replan"
            raise RolloutError(f"{prefix} is for {approval.goal_options}; {remedy}")
    added_ids = context.goal.gone - approval.tolerances.gone
    if added_ids and not context.options.replan:
        raise RolloutError(f"{prefix} lacks --gone {min(added_ids)}; to replace it, pass --replan")


def validate_cluster_id(context: RunContext, cluster_id: object) -> None:
    """Raise ``RolloutError`` if the state file is known to belong to another cluster."""
    stored_id = context.state.cluster_id
    if stored_id is not None and isinstance(cluster_id, str) and cluster_id != stored_id:
        raise RolloutError(f"--state-file {context.options.state_file} is for cluster {stored_id}, not {cluster_id}")


async def propose_plan(context: RunContext) -> tuple[Observation, Proposal]:
    """Make and show a new plan. Returns it with what its approval would store."""
    facts = await inspect_cluster_async(**vars(context.inputs))
    validate_cluster_id(context, facts.cluster_id)
    state = context.journal.preview_goal(format_goal(context.goal), context.goal.gone)
    plan, actions = observation = plan_remainder(facts, context.goal, state)
    validate_mapped_nodes(context, plan.situation)
    show_plan(context, observation)

    obstacles = list(iter_obstacles(plan))
    if obstacles:
        raise RefusalError(obstacles)
    approval = carry_over(context.state, build_approval(plan, actions, context.inputs), facts)
    # The plan omits a gone node that has been removed, but the same command will name it again.
    approval = replace(approval, tolerances=replace(approval.tolerances, gone=frozenset(context.goal.gone)))
    # Once the active controller has its snapshot, no plan shows that the other nodes need theirs.
    snapshot_steps = [action.step for action in actions if SNAPSHOTS_PERMIT in action.permits]
    snapshot_node_ids = frozenset(restart.node_id for step in snapshot_steps for restart in step.restarts)
    has_work = bool(actions or state.pending)
    return observation, Proposal(str(facts.cluster_id), approval, snapshot_node_ids, has_work)


def show_plan(context: RunContext, observation: Observation) -> None:
    """Report the plan."""
    context.publish(Event(EventKind.PLAN, describe_readiness(observation.plan), plan=observation.plan))


def list_requests(context: RunContext, observation: Observation) -> list[NodeRestart]:
    """Return the restarts that remain, in order."""
    members = observation.plan.situation.members
    restarts = [action.restart for action in observation.actions if action.restart is not None]
    return [build_request(context, restart, format_roles(members[restart.node_id])) for restart in restarts]


def review_plan(context: RunContext, observation: Observation, *, is_approved: bool) -> None:
    """Show each restart, and raise ``RefusalError`` with all that the options lack."""
    plan, actions = observation
    requests = list_requests(context, observation)
    _show_restarts(context, requests)

    missing = [] if is_approved else list(context.acceptances.iter_missing(plan, actions))
    reasons = [*iter_missing_options(context, requests, plan.situation), *(entry.reason for entry in missing)]
    if reasons:
        options = [COMMAND_WAITS] if any(COMMAND_WAITS in reason for reason in reasons) else []
        raise RefusalError(reasons, accept=dict.fromkeys(entry.value for entry in missing), options=options)


def review_pending(context: RunContext) -> None:
    """Show the unfinished restarts, and raise ``RefusalError`` if they could not be repeated."""
    requests = [build_request(context, pending.planned, pending.roles) for pending in context.state.pending.values()]
    _show_restarts(context, requests)
    reasons = list(iter_missing_options(context, requests, situation=None))
    if reasons:
        raise RefusalError(reasons)


def _show_restarts(context: RunContext, requests: Sequence[NodeRestart]) -> None:
    restarter = context.restarter
    for request in requests:
        if restarter is not None and (request.host is not None or not restarter.uses_host):
            fields = {**restarter.describe(request), "restart": request.as_json()}
            context.emit(EventKind.WOULD_RESTART, describe_restart(request.planned), request.node_id, **fields)


def find_hold(state: State, action: Action) -> Hold | None:
    """Return the hold before this action. The restarts of an irreversible step have only one, before the first."""
    return None if action.restart is not None and action.hold in state.passed_holds else action.hold


def describe_outlook(context: RunContext, actions: Sequence[Action]) -> str:
    """Return sentences on the irreversible steps that the run takes, and on where it ends."""
    has_restarts = any(action.restart is not None for action in actions)
    limits = iter_limit_notices(context.options) if has_restarts else ()
    return " ".join([_describe_holds(context, actions), *limits])


def _describe_holds(context: RunContext, actions: Sequence[Action]) -> str:
    sentences: list[str] = []
    may_pass = context.options.finalize and not context.state.owes_hold
    passed_holds = set()
    for action in actions:
        hold = find_hold(context.state, action)
        if action.is_manual:
            return " ".join([*sentences, "The run stops at the first manual step."])
        if hold is not None and hold not in passed_holds:
            # A plan marks only the levels that cannot be lowered again.
            step = "a step that ends the chance to roll back" if action.step.has_way_back else "an IRREVERSIBLE step"
            if not may_pass:
                return " ".join([*sentences, f"The run holds before {step} ({hold})."])
            passed_holds.add(hold)
            sentences.append(f"The run takes {step} ({hold}).")
        may_pass = may_pass and action.restart is None
    return " ".join(sentences) or "The plan has no irreversible step."


async def ask(context: RunContext, confirm: Confirmation | None, outlook: str) -> None:
    """Raise ``RefusalError`` unless the operator agrees."""
    if context.options.dry_run:
        return
    caution = "The lock covers only the state file, not the cluster: let nobody else restart a node."
    context.emit(EventKind.NOTICE, f"{outlook} {caution}")
    with context.clock.pause():
        is_approved = confirm is None or await trio.to_thread.run_sync(confirm, outlook, abandon_on_cancel=True)
    if not is_approved:
        raise RefusalError(["The plan was not approved. A script approves it with --yes, before -- and COMMAND."])
