"""Finishes the restart in which an earlier run ended, before any other node is touched.

* After a failure, COMMAND runs again, unless the node shows that it has restarted as planned.
* After a crash during COMMAND, the run waits for the node, and then does the same.
* If the run ended while it verified the node, the node is verified again.
* A node that was to start together with it starts now, if it is still down.
* Of a batch, the nodes that are down start first. Then those that have restarted are verified. Only then does COMMAND
  stop a node again, one at a time since the batch has just failed, and a broken node before a healthy one.
* No limit pauses this, since exit code 0 must not hide an unverified node.

If the node still serves on its old release, any step that the plan now puts before its restart comes first.
``--restart-all`` also repeats a finished node that has restarted since, as in a rollback.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto

import trio

from kafkaproto.protocol.releases import is_since
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.inspection import waiting
from kafkaupgrade.planning.batches import BatchRules
from kafkaupgrade.rollout.actions import Action
from kafkaupgrade.rollout.context import RunContext, get_only_id
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.loop.clearance import Clearance, clear_stop
from kafkaupgrade.rollout.loop.observation import Observation, observe
from kafkaupgrade.rollout.loop.restarts import Restarts
from kafkaupgrade.rollout.state.records import PendingRestart, RestartStage
from kafkaupgrade.rollout.verification.change_check import find_deviation
from kafkaupgrade.rollout.verification.node_states import is_down, is_serving, is_unseen, try_inspection

_START_S = 60
"""How long to wait for the effect of a COMMAND whose end was not seen. It may have returned before the restart."""


class _Need(Enum):
    """What COMMAND must do for a pending node."""

    START = auto()
    RESTART = auto()


async def finish_pending(context: RunContext, restarts: Restarts) -> None:
    """Run COMMAND again where it has not had its effect, and verify the nodes. Raises ``StepError``."""
    restarts.watch.resume()
    await _wait_for_effects(context)
    running_ids = []
    for node_id in list(context.state.pending):
        match await _examine(context, context.state.pending[node_id]):
            case _Need.START:
                await restarts.launcher.launch(Clearance.for_start(context.state.pending[node_id]))
            case _Need.RESTART:
                running_ids.append(node_id)
    await restarts.verify_pending()

    for node_id in _put_broken_first(context, running_ids):
        if clearance := await _pass_gate(context, restarts, context.state.pending[node_id]):
            await restarts.launcher.launch(clearance)
            await restarts.verify_pending()


def _put_broken_first(context: RunContext, node_ids: list[int]) -> list[int]:
    if context.last_facts is None:
        return node_ids
    healthy_ids = BatchRules(Situation(context.last_facts, Goal(gone=context.approval.tolerances.gone))).healthy_ids
    return sorted(node_ids, key=lambda node_id: node_id in healthy_ids)


def _do_pending_nodes_serve(context: RunContext) -> bool:
    return all(is_serving(context, context.last_facts, node_id) for node_id in context.state.pending)


async def check_pending(context: RunContext, restarts: Restarts) -> bool:
    """Raise ``StepError`` unless `finish_pending` could begin now. Returns whether all its nodes serve."""
    await _wait_for_effects(context)
    needs = {pending.node_id: await _examine(context, pending) for pending in context.state.pending.values()}
    repeats_command = _Need.START in needs.values()
    running_ids = [node_id for node_id, need in needs.items() if need is _Need.RESTART]
    # Only the first gate can pass now, since the others wait for the restarts before them.
    for node_id in [] if repeats_command else _put_broken_first(context, running_ids):
        if await _pass_gate(context, restarts, context.state.pending[node_id]):
            repeats_command = True
            break
    if not repeats_command:
        for pending in context.state.pending.values():
            await restarts.verify([pending])
    return _do_pending_nodes_serve(context)


async def can_replan_first(context: RunContext) -> bool:
    """Return whether a new approval may precede the pending restart. It must not excuse a second node that is down."""
    gone_ids = context.goal.gone
    if not gone_ids.isdisjoint(context.state.pending):
        return True
    facts = await try_inspection(context)
    if facts is None or facts.quorum.has_leader is not True:
        return False
    node_ids = {*context.list_members(facts), *context.state.pending, *context.approval.expected_ids}
    return all(is_serving(context, facts, node_id) for node_id in node_ids - gone_ids)


async def _examine(context: RunContext, pending: PendingRestart) -> _Need | None:
    """Return what COMMAND must do for a node, or else record why it must not run."""
    if pending.stage is RestartStage.RETURNED:
        return None
    facts = await try_inspection(context)
    if pending.stage is RestartStage.QUEUED:
        if is_down(context, facts, pending):
            return _Need.START
        context.journal.withdraw(pending.node_id)
        return None
    if _has_taken_effect(context, facts, pending):
        context.journal.record_return(pending.node_id)
        context.emit(EventKind.NOTICE, "It has restarted, so COMMAND is not run again.", pending.node_id)
        return None
    return _Need.START if is_down(context, facts, pending) else _Need.RESTART


async def _pass_gate(context: RunContext, restarts: Restarts, pending: PendingRestart) -> Clearance | None:
    """Clear the stop of a running node, or return ``None`` if it is left to the plan."""
    # No plan fits while another node of the batch is broken.
    if _do_pending_nodes_serve(context):
        # Days may have passed since the plan.
        observation = await observe(context)
        if _is_superseded(context, pending, observation):
            await restarts.postpone(observation.plan.situation.facts, pending)
            return None

    async def record(facts: ClusterFacts, _node_ids: Sequence[int]) -> list[PendingRestart]:
        # The gate may have waited for a verified node.
        await restarts.review.examine(facts, has_passed_gate=True)
        return [await restarts.record_again(facts, pending.node_id)]

    return await clear_stop(context, [pending.node_id], record)


def _is_superseded(context: RunContext, pending: PendingRestart, observation: Observation) -> bool:
    """Return whether the plan now makes this restart only after another step, or with further changes."""
    plan, actions = observation
    if context.identify_process(plan.situation.facts, pending.node_id).release != pending.previous_release:
        # Only the pending record shows that this release is wrong.
        return False
    action = next((action for action in actions if _includes_restart(action, pending)), None)
    if action is None:
        # A plan that ends at a decision does not show what must precede the restart.
        return any(action.step.needs_decision for action in actions)
    follows_another_step = action.step is not actions[0].step
    return follows_another_step or not action.permits <= pending.permits


def _includes_restart(action: Action, pending: PendingRestart) -> bool:
    if pending.planned.changes_node:
        return not action.permits.isdisjoint(pending.permits)
    return action.restart is not None and action.restart.node_id == pending.node_id


async def _wait_for_effects(context: RunContext) -> None:
    """Wait for the nodes whose COMMAND was running when the earlier run ended."""
    launched = [pending for pending in context.state.pending.values() if pending.stage is RestartStage.LAUNCHED]

    async def list_awaited_ids() -> list[int]:
        facts = await try_inspection(context)
        return [pending.node_id for pending in launched if not _has_taken_effect(context, facts, pending)]

    if not launched or not (node_ids := await list_awaited_ids()):
        return
    wait_s = min(context.options.wait_s, _START_S)
    message = f"The earlier COMMAND has up to {wait_s:g} s to take effect, and is then run again."
    with context.clock.wait(message, get_only_id(node_ids), limit_s=wait_s) as wait:
        context.emit_for(node_ids, EventKind.WAITING, message)
        while trio.current_time() < wait.deadline and node_ids:
            await trio.sleep(waiting.ROUND_PAUSE_S)
            node_ids = await list_awaited_ids()


def _has_taken_effect(context: RunContext, facts: ClusterFacts | None, pending: PendingRestart) -> bool:
    """Return whether the node runs as the process that the restart was to start."""
    if facts is None or is_unseen(context, facts, pending.node_id) or is_down(context, facts, pending):
        return False
    if pending.stage is RestartStage.FAILED and find_deviation(context, facts, pending):
        return False
    process = context.identify_process(facts, pending.node_id)
    if pending.planned.release is not None and process.release is not None:
        return is_since(process.release, pending.planned.release)
    if pending.old_process is None:
        return pending.planned.ok_to_stop is None and not pending.planned.changes_node
    # After a failure, a further process may come from the operator's rollback, which no release reveals here.
    is_from_command = pending.stage is RestartStage.LAUNCHED or process == pending.failed_process
    return is_from_command and process.differs_from(pending.old_process)
