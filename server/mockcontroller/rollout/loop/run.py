"""The loop of a run: plan again, take the first action, and verify it.

``mockcontroller.rollout`` defines the terms *run*, *action*, *approval* and *hold*.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import trio

from kafkaproto.client.errors import AdminError, ClientError, ClusterIdError
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.release_changes import KRAFT_ONLY
from mockcontroller.planner import waiting
from mockcontroller.planner.liveness import WATCH_S
from mockcontroller.rollout.actions import SNAPSHOTS_PERMIT, Action, Hold
from mockcontroller.rollout.checks.gates import pass_health_gate, pass_irreversible_gate, pass_stop_gate
from mockcontroller.rollout.cluster import admin_steps
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.endings import reports
from mockcontroller.rollout.errors import RolloutError, StepError
from mockcontroller.rollout.events import Event, EventKind
from mockcontroller.rollout.loop import opening
from mockcontroller.rollout.loop.observation import Observation, observe, try_observation
from mockcontroller.rollout.loop.restarts import Restarts
from mockcontroller.rollout.loop.resumption import can_replan_first, check_pending, finish_pending
from mockcontroller.rollout.state.records import Progress
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.upgrade.facts.goal import GoalError


class Run:
    """One run of a rollout."""

    def __init__(self, context: RunContext, confirm: opening.Confirmation | None) -> None:
        self._context = context
        self._confirm = confirm
        self._restarts = Restarts(context)
        self._may_have_changed_cluster = False

    async def execute(self) -> Event:
        """Carry out the plan as far as this run may, and report and return the last event."""
        context = self._context
        ending = None
        with context.interruption.scope:
            ending = await self._run_to_ending()
        ending = ending or reports.report_interruption(context)
        context.on_event(ending)
        # An ending counts only once the operator has been told. Otherwise a crash here would make the same command
        # pass a hold, or restart all nodes again.
        if ending.kind is EventKind.HELD:
            context.state.progress.must_hold = False
            context.save()
        elif ending.kind is EventKind.COMPLETED:
            context.state.approval = None
            context.state.progress = Progress()
            context.save()
        return ending

    async def _run_to_ending(self) -> Event:
        context = self._context
        try:
            ending = await self._open()
            self._may_have_changed_cluster = True
            # A restart is still pending if a new approval had to precede it.
            if ending is None and context.state.pending_ids:
                await finish_pending(context, self._restarts)
            while ending is None:
                ending = await self._take_first_action(await observe(context))
        except StepError as error:
            return reports.report_failure(context, error)
        except (ClientError, DirectoryError, GoalError, RolloutError) as error:
            if isinstance(error, ClusterIdError) and context.state.approval and context.last_facts is None:
                raise RolloutError(
                    f"--state-file {context.options.state_file} is for another cluster: {error}"
                ) from None
            if not self._may_have_changed_cluster:
                raise
            return reports.report_failure(context, StepError("The run cannot go on.", [str(error)]))
        return ending

    async def _open(self) -> Event | None:
        """Finish a pending restart, and get an approved plan. Returns the last event if the run ends here."""
        context = self._context
        state = context.state
        opening.validate_resumption(context)
        if state.approval is not None:
            message = f"Resuming from {context.options.state_file}. {' '.join(reports.describe_progress(context))}"
            if context.goal.restart_all and not state.pending_ids:
                message += " To restart all nodes again, delete that file."
            context.emit(EventKind.RESUMED, message, doneNodeIds=state.restarted_ids, pendingNodeIds=state.pending_ids)
        # A confirmation in advance, as in a script's fixed options, would confirm nothing.
        if context.options.confirm_snapshots and state.has_requested_snapshots:
            state.snapshot_node_ids = set()
            state.has_requested_snapshots = False
            state.progress.used_permits.add(SNAPSHOTS_PERMIT)

        if state.pending_ids and context.options.replan and await can_replan_first(context):
            return await self._approve_new_plan()
        has_asked = bool(state.pending_ids)
        if state.pending_ids:
            outlook = "The run finishes that restart, and goes on up to the next manual or irreversible step."
            opening.review_pending(context)
            await opening.ask(context, self._confirm, outlook)
            if context.options.dry_run:
                if await check_pending(context, self._restarts):
                    observation = await self._review_approved_plan()
                    if not state.pending_ids:
                        return await self._begin(observation)
                return reports.report_readiness(context, outlook)
            self._may_have_changed_cluster = True
            await finish_pending(context, self._restarts)

        if state.approval is None or context.options.replan:
            return await self._approve_new_plan()
        observation = await self._review_approved_plan()
        if observation.actions and not has_asked:
            await opening.ask(context, self._confirm, opening.describe_outlook(context, observation.actions))
        return await self._begin(observation)

    async def _review_approved_plan(self) -> Observation:
        observation = await observe(self._context)
        opening.show_plan(self._context, observation)
        opening.review_plan(self._context, observation, is_approved=True)
        return observation

    async def _approve_new_plan(self) -> Event | None:
        context = self._context
        observation, proposed_state = await opening.propose_plan(context)
        actions = observation.actions
        if actions and actions[0].is_manual and SNAPSHOTS_PERMIT not in actions[0].permits:
            # The next plan may differ, so there is nothing to approve yet.
            return reports.report_manual_step(context, actions[0].step)

        proposal = replace(context, state=proposed_state)
        # The plan omits a gone node that has been removed, but the same command will name it again.
        proposal.approval.tolerances = replace(proposal.approval.tolerances, gone=frozenset(context.goal.gone))
        opening.review_plan(proposal, observation, is_approved=False)
        opening.review_pending(proposal)
        if actions or proposed_state.pending_ids:
            await opening.ask(context, self._confirm, opening.describe_outlook(proposal, actions))
        await context.aclose()
        context.state = proposed_state
        context.spent_permits.clear()
        if context.options.dry_run:
            await check_pending(context, self._restarts)
        return await self._begin(observation)

    async def _begin(self, observation: Observation) -> Event | None:
        """Store the approval. A dry run instead ends with one round of the first gate."""
        context = self._context
        first = next(iter(observation.actions), None)
        if not context.options.dry_run:
            if first is not None:
                context.save()
            return None

        if first is not None and (ending := self._stop_for_manual_work(first)):
            return ending
        if first is not None and first.restart is not None and first.restart.ok_to_stop is not None:
            await pass_stop_gate(context, first.restart.node_id)
        elif first is None or first.hold is not None:
            await pass_health_gate(context)
        return reports.report_readiness(context, opening.describe_outlook(context, observation.actions))

    async def _take_first_action(self, observation: Observation) -> Event | None:
        """Take one action, or return the last event."""
        context = self._context
        if not observation.actions:
            return await self._complete(observation)
        action = observation.actions[0]
        if ending := self._stop_for_manual_work(action):
            return ending

        if opening.find_hold(context.state, action) is not None:
            if context.state.progress.must_hold or not context.options.finalize:
                await pass_health_gate(context)
                return reports.report_hold(context, action)
            observation = await self._pass_hold(action)

        if action.restart is None:
            await self._take_step(observation)
        else:
            await self._restarts.take_next(observation)
        return None

    def _stop_for_manual_work(self, action: Action) -> Event | None:
        context = self._context
        is_snapshot_step = SNAPSHOTS_PERMIT in action.permits
        release = None if action.restart is None else action.restart.release
        needs_snapshot = release is not None and is_since(release, KRAFT_ONLY)
        if is_snapshot_step or (needs_snapshot and context.state.snapshot_node_ids):
            context.state.has_requested_snapshots = True
            context.save()
            return reports.report_missing_snapshots(context, action.step if is_snapshot_step else None)
        return reports.report_manual_step(context, action.step) if action.is_manual else None

    async def _pass_hold(self, action: Action) -> Observation:
        """Wait until the gate, a new plan and Kafka's dry run agree to an irreversible step in direct succession."""
        context = self._context
        deadline = trio.current_time() + context.options.wait_s
        while True:
            await pass_irreversible_gate(context, context.goal.release if action.hold is Hold.FINALIZATION else None)
            result = await self._recheck(action)
            if isinstance(result, Observation):
                return result
            if trio.current_time() >= deadline:
                raise StepError("The irreversible step was not taken.", result)
            context.emit(EventKind.WAITING, result[0])
            await trio.sleep(waiting.ROUND_PAUSE_S)

    async def _recheck(self, action: Action) -> Observation | list[str]:
        """Return a new plan that begins with this irreversible step, or the reasons against the step."""
        result = await try_observation(self._context)
        if not isinstance(result, Observation):
            return result
        if not result.actions or result.actions[0].hold is not action.hold:
            raise StepError("The irreversible step was not taken.", ["The cluster has changed during the check."])
        try:
            if action.step.updates:
                await admin_steps.validate_levels(self._context.access, result.plan.situation, result.actions[0].step)
        except AdminError as error:
            # The leader judges a restarted node by its old registration until the node has loaded the metadata.
            if error.code != ErrorCode.INVALID_UPDATE_VERSION:
                raise
            return [f"Kafka rejects the dry run: {error}"]
        return result

    async def _take_step(self, observation: Observation) -> None:
        """Run the first step's command. The next plan verifies its effect."""
        context = self._context
        progress = context.state.progress
        action = observation.actions[0]
        if action.hold is not None:
            progress.passed_holds.add(action.hold)
            context.save()
        context.emit(EventKind.STEP, action.describe(), step=action.step.as_json())
        notify = partial(context.emit, EventKind.NOTICE)
        try:
            await admin_steps.take_step(context.access, observation.plan.situation, action.step, notify)
        except ClientError as error:
            node_id = None if action.step.removal is None else action.step.removal.node_id
            raise StepError(f"This step failed: {action.describe()}", [str(error)], node_id=node_id) from None
        progress.taken_steps.append(action.describe())
        progress.used_permits |= action.permits
        context.spent_permits |= action.permits
        context.save()

    async def _complete(self, observation: Observation) -> Event:
        context = self._context
        # A node that cannot read the new levels exits only once it has fetched them.
        has_finalized = Hold.FINALIZATION in context.state.progress.passed_holds
        await pass_health_gate(context, stable_for_s=min(context.options.stable_for_s, WATCH_S) if has_finalized else 0)
        return reports.report_completion(context, observation.plan)
