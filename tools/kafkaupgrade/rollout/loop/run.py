"""The loop of a run: plan again, take the first action, and verify it.

``kafkaupgrade.rollout`` defines the terms *run*, *action*, *approval* and *hold*.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import trio

from kafkaproto.client.errors import AdminError, ClientError, ClusterIdError
from kafkaproto.client.fetch_activity import WATCH_S
from kafkaproto.kraft.controller_rules.release_changes import KRAFT_ONLY
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.facts.goal import GoalError
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.inspection import waiting
from kafkaupgrade.rollout.actions import SNAPSHOTS_PERMIT, Action, Hold
from kafkaupgrade.rollout.approval.approvals import list_unfinished_goals
from kafkaupgrade.rollout.cluster import admin_steps
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.endings import reports
from kafkaupgrade.rollout.endings.balance import find_imbalance
from kafkaupgrade.rollout.endings.diagnosis import diagnose
from kafkaupgrade.rollout.endings.rollback_script import delete_script
from kafkaupgrade.rollout.errors import PauseError, RolloutError, StepError
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.loop import opening
from kafkaupgrade.rollout.loop.limits import enforce_limits
from kafkaupgrade.rollout.loop.misplaced_options import review_command
from kafkaupgrade.rollout.loop.observation import Observation, observe, try_observation
from kafkaupgrade.rollout.loop.restarts import Restarts
from kafkaupgrade.rollout.loop.resumption import can_replan_first, check_pending, finish_pending
from kafkaupgrade.rollout.verification.authentication import offer_operator_check
from kafkaupgrade.rollout.verification.gates import (
    check_irreversible_step,
    pass_health_gate,
    pass_irreversible_gate,
    pass_stop_gate,
)
from kafkaupgrade.rollout.verification.node_requests import build_last_request
from kafkaupgrade.rollout.verification.node_states import inspect_if_reachable
from kafkaupgrade.rollout.verification.successor_check import announce_gaps, check_all_followers, check_known_losses
from kafkaupgrade.rollout.verification.voter_check import warn_of_voter_authentication


class Run:
    """One run of a rollout."""

    def __init__(self, context: RunContext, confirm: opening.Confirmation | None) -> None:
        self._context = context
        self._confirm = confirm
        self._restarts = Restarts(context)
        context.on_facts = self._restarts.watch.follow
        self._may_have_changed_cluster = False
        self._unfinished_goals: list[str] = []
        self._has_compared_before_restarts = False
        self._has_compared_after_restarts = False

    async def execute(self) -> Event:
        """Carry out the plan as far as this run may, and report and return the last event."""
        context = self._context
        ending = failure = None
        async with context.clock.running():
            with context.interruption.scope:
                try:
                    ending = await self._run_to_ending()
                except StepError as error:
                    # An interruption of the diagnosis must not hide the failure.
                    failure = error
                    if context.state.approval is not None and not reports.is_refusal(context, failure):
                        failure = await diagnose(context, self._restarts.watch, failure)
        if failure is None and ending is None:
            # An interruption must not hide a crash that the watch has seen.
            failure = self._restarts.watch.verified.find_incidents()
        if failure is not None:
            ending = reports.report_failure(context, failure)
        ending = ending or reports.report_interruption(context)

        context.publish(ending)
        if ending.kind is EventKind.HELD:
            context.journal.record_hold()
        elif ending.kind is EventKind.COMPLETED and self._unfinished_goals:
            context.journal.suspend()
        elif ending.kind is EventKind.COMPLETED:
            delete_script(context)
            context.journal.complete()
        return ending

    async def _run_to_ending(self) -> Event:
        """Return the last event of a run that does not fail. Raises ``StepError``."""
        context = self._context
        try:
            return await self._take_actions()
        except (ClientError, DirectoryError, GoalError, RolloutError) as error:
            if isinstance(error, ClusterIdError) and context.state.cluster_id and context.last_facts is None:
                raise RolloutError(
                    f"--state-file {context.options.state_file} is for another cluster: {error}"
                ) from None
            if not self._may_have_changed_cluster:
                raise
            raise StepError("The run cannot go on.", [str(error)]) from None

    async def _take_actions(self) -> Event:
        context = self._context
        ending = await self._open()
        self._may_have_changed_cluster = True
        # A restart is still pending if a new approval had to precede it.
        if ending is None and context.state.pending:
            await finish_pending(context, self._restarts)
        while ending is None:
            context.journal.save_outcomes()
            observation = await self._observe()
            try:
                ending = await self._take_first_action(observation)
            except PauseError as pause:
                ending = reports.report_pause(context, pause.limit, observation.actions)
        return ending

    async def _observe(self) -> Observation:
        """Plan again, once no node of an earlier run is left to review."""
        review = self._restarts.review
        while True:
            await review.finish()
            observation = await observe(self._context)
            # A node that the plan was to start may have returned by itself.
            if not review.has_running_node():
                return observation

    async def _open(self) -> Event | None:
        """Finish a pending restart, and get an approved plan. Returns the last event if the run ends here."""
        context = self._context
        review_command(context)
        opening.validate_resumption(context)
        if not context.state.begun_ids:
            # These waited for a restart that has not happened, so a new plan decides about them.
            for node_id in list(context.state.pending):
                context.journal.withdraw(node_id)
        if context.state.approval is not None:
            self._report_resumption()
        try:
            await self._restarts.review.begin()
        except StepError as failure:
            await self._restarts.add_damage(failure, limit_s=0)
            raise
        if context.options.confirm_snapshots:
            context.journal.confirm_snapshots()

        if context.state.pending and context.options.replan and await can_replan_first(context):
            return await self._approve_new_plan()
        has_asked = bool(context.state.pending)
        if context.state.pending:
            outlook = "The run finishes that restart, and goes on up to the next manual step or hold."
            opening.review_pending(context)
            await opening.ask(context, self._confirm, outlook)
            if context.options.dry_run:
                if await check_pending(context, self._restarts):
                    observation = await self._review_approved_plan()
                    if not context.state.pending:
                        return await self._begin(observation)
                return reports.report_readiness(context, outlook)
            self._may_have_changed_cluster = True
            await finish_pending(context, self._restarts)

        if context.state.approval is None or context.options.replan:
            return await self._approve_new_plan()
        observation = await self._review_approved_plan()
        if observation.actions and not has_asked:
            await opening.ask(context, self._confirm, opening.describe_outlook(context, observation.actions))
        return await self._begin(observation)

    def _report_resumption(self) -> None:
        context = self._context
        state = context.state
        message = " ".join([f"Resuming from {context.options.state_file}.", *reports.describe_progress(context)])
        if context.goal.restart_all and not state.pending:
            message += " To restart all nodes again, delete that file."
        context.emit(EventKind.RESUMED, message, doneNodeIds=state.restarted_ids, pendingNodeIds=state.begun_ids)

    async def _review_approved_plan(self) -> Observation:
        observation = await self._observe()
        opening.show_plan(self._context, observation)
        opening.review_plan(self._context, observation, is_approved=True)
        await self._try_operator_check(self._context, observation)
        return observation

    async def _try_operator_check(self, context: RunContext, observation: Observation) -> None:
        """Run ``--verify`` before the first restart, and say where one is needed."""
        requests = opening.list_requests(context, observation)
        node_ids = [request.node_id for request in requests]
        warn_of_voter_authentication(context, observation.plan.situation, node_ids)
        if context.verifier is None:
            await offer_operator_check(context, observation.plan.situation, node_ids)
        # An unfinished restart may be the very cause of a failure.
        elif requests and not context.state.pending:
            await self._restarts.operator_check.run_before_first_restart(requests[0])

    async def _approve_new_plan(self) -> Event | None:
        context = self._context
        observation, proposal = await opening.propose_plan(context)
        actions = observation.actions
        if actions and actions[0].is_manual and SNAPSHOTS_PERMIT not in actions[0].permits:
            # The next plan may differ, so there is nothing to approve yet.
            return reports.report_manual_step(context, actions[0].step)

        draft = replace(context, journal=context.journal.copy())
        draft.journal.approve(proposal)
        opening.review_plan(draft, observation, is_approved=False)
        opening.review_pending(draft)
        await self._try_operator_check(draft, observation)
        if proposal.has_work:
            await opening.ask(context, self._confirm, opening.describe_outlook(draft, actions))
        await context.aclose()
        context.journal.approve(proposal)
        context.spent_permits.clear()
        if context.command_line is not None and not context.options.dry_run and proposal.has_work:
            # In a next command, it would approve whatever the plan has become by then.
            context.command_line = context.command_line.drop_flag("--replan")
        if context.options.dry_run:
            await check_pending(context, self._restarts)
        return await self._begin(observation)

    async def _begin(self, observation: Observation) -> Event | None:
        """Let the loop begin with the plan that was shown. A dry run instead ends with one round of the first gate."""
        context = self._context
        first = next(iter(observation.actions), None)
        if not context.options.dry_run:
            self._restarts.order.remember(observation)
            return None

        await self._check_losses(observation)
        if first is not None and (ending := self._stop_for_manual_work(first)):
            return ending
        if first is not None and first.restart is not None and first.restart.ok_to_stop is not None:
            await pass_stop_gate(context, [action.node_id for action in self._restarts.list_next_batch(observation)])
        elif first is None or first.hold is not None:
            await pass_health_gate(context)
        return reports.report_readiness(context, opening.describe_outlook(context, observation.actions))

    async def _take_first_action(self, observation: Observation) -> Event | None:
        """Take one action, or return the last event."""
        context = self._context
        await self._check_losses(observation)
        if not observation.actions:
            context.progress.end_rounds()
            return await self._complete(observation)
        action = observation.actions[0]
        if action.restart is None:
            context.progress.end_rounds()
        if ending := self._stop_for_manual_work(action):
            return ending

        hold = opening.find_hold(context.state, action)
        if hold is not None:
            if context.state.owes_hold or not context.options.finalize:
                await pass_health_gate(context)
                return reports.report_hold(context, observation.actions, await find_imbalance(context))
            request = build_last_request(context, observation.plan.situation)
            await self._restarts.operator_check.run_before_irreversible_step(request)
            observation = await self._pass_hold(action)

        # After the last node there is nothing to pause before, since the run ends at a hold.
        if any(later.restart is not None for later in observation.actions):
            enforce_limits(context)
        if action.restart is None:
            await self._take_step(observation)
        else:
            await self._restarts.take_next(observation, hold)
        return None

    async def _check_losses(self, observation: Observation) -> None:
        """Compare all followers before and after the restarts of brokers, and the known losses before each step."""
        context = self._context
        facts = observation.plan.situation.facts
        restarts = [action.restart for action in observation.actions if action.restart is not None]
        if any(restart.node_id in facts.brokers for restart in restarts):
            # A node that is down must be started in any case.
            awaits_start = any(restart.ok_to_stop is None for restart in restarts) and not context.options.dry_run
            compares_all = not awaits_start and not self._has_compared_before_restarts
            self._has_compared_before_restarts |= compares_all
        else:
            has_changed_broker = any(node.node_id in facts.brokers for node in context.state.changes)
            compares_all = has_changed_broker and not restarts and not self._has_compared_after_restarts
            self._has_compared_after_restarts |= compares_all

        if compares_all:
            with context.clock.wait("Comparing the first offsets of all replicas."):
                gaps = await check_all_followers(context, facts)
            if context.options.dry_run:
                announce_gaps(context, gaps)
            elif not restarts:
                # Before the restarts, a gap needs no entry, since each restart compares its replicas again.
                context.final_offset_gaps = gaps
        elif not observation.actions or observation.actions[0].restart is None:
            # A stop has this check of its own.
            await check_known_losses(context, facts)

    def _stop_for_manual_work(self, action: Action) -> Event | None:
        context = self._context
        is_snapshot_step = SNAPSHOTS_PERMIT in action.permits
        release = None if action.restart is None else action.restart.release
        needs_snapshot = release is not None and is_since(release, KRAFT_ONLY)
        if is_snapshot_step or (needs_snapshot and context.state.snapshot_node_ids):
            context.journal.request_snapshots()
            return reports.report_missing_snapshots(context, action.step if is_snapshot_step else None)
        return reports.report_manual_step(context, action.step) if action.is_manual else None

    async def _pass_hold(self, action: Action) -> Observation:
        """Wait until the gate, a new plan and Kafka's dry run agree to an irreversible step in direct succession."""
        context = self._context
        deadline = trio.current_time() + context.options.wait_s
        release = context.goal.release if action.hold is Hold.FINALIZATION else None
        while True:
            await pass_irreversible_gate(context, release)
            result = await self._recheck(action, release)
            if isinstance(result, Observation):
                return result
            if trio.current_time() >= deadline:
                raise StepError("The next step was not taken.", result)
            with context.clock.wait(result[0], limit_s=deadline - trio.current_time()):
                context.emit(EventKind.WAITING, result[0])
                await trio.sleep(waiting.ROUND_PAUSE_S)

    async def _recheck(self, action: Action, release: str | None) -> Observation | list[str]:
        """Return a new plan that begins with this irreversible step, or the reasons against the step."""
        result = await try_observation(self._context)
        if not isinstance(result, Observation):
            return result
        if not result.actions or result.actions[0].hold is not action.hold:
            raise StepError("The next step was not taken.", ["The cluster has changed during the check."])
        try:
            if action.step.updates:
                await admin_steps.validate_levels(self._context.access, result.plan.situation, result.actions[0].step)
        except AdminError as error:
            # The leader judges a restarted node by its old registration until the node has loaded the metadata.
            if error.code != ErrorCode.INVALID_UPDATE_VERSION:
                raise
            return [f"Kafka rejects the dry run: {error}"]

        # The plan and the dry run may have waited for a timeout.
        facts = await inspect_if_reachable(self._context)
        if facts is None:
            return ["The cluster has stopped responding."]
        health = check_irreversible_step(self._context, release, facts)
        return result if health.outcome is Outcome.PASSED else waiting.list_failures(health)

    async def _take_step(self, observation: Observation) -> None:
        """Run the first step's command. The next plan verifies its effect."""
        context = self._context
        action = observation.actions[0]
        await trio.lowlevel.checkpoint_if_cancelled()
        if action.hold is not None:
            delete_script(context)
        context.journal.begin_step(action.describe(), action.hold)
        context.emit(EventKind.STEP, action.describe(), step=action.step.as_json())
        notify = partial(context.emit, EventKind.NOTICE)
        try:
            with context.clock.wait(action.describe()):
                await admin_steps.take_step(context.access, observation.plan.situation, action.step, notify)
        except trio.Cancelled:
            context.awaited = f"This step was begun, and may be in effect: {action.describe()}"
            raise
        except ClientError as error:
            if admin_steps.has_changed_nothing(action.step, error):
                context.journal.reject_step()
            node_id = None if action.step.removal is None else action.step.removal.node_id
            raise StepError(f"This step failed: {action.describe()}", [str(error)], node_id=node_id) from None
        context.journal.finish_step(action.permits)
        context.spent_permits |= action.permits

    async def _complete(self, observation: Observation) -> Event:
        context = self._context
        # A node that cannot read the new levels exits only once it has fetched them.
        has_finalized = Hold.FINALIZATION in context.state.passed_holds
        await pass_health_gate(context, stable_for_s=min(context.options.stable_for_s, WATCH_S) if has_finalized else 0)
        self._unfinished_goals = list_unfinished_goals(context.state, observation.plan.situation.facts)
        return reports.report_completion(
            context, observation.plan, self._unfinished_goals, await find_imbalance(context)
        )
