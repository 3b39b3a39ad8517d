"""Takes a node through its restart: the gate, the record in the state file, COMMAND, and the verification."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

import trio

from kafkaproto.client import ClientError
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import ProcessIdentity
from kafkaupgrade.inspection.liveness import DETECTION_S
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.actions import Action, Hold, describe_restart, name_start_permit
from kafkaupgrade.rollout.checks.config_check import ConfigCheck
from kafkaupgrade.rollout.checks.coverage import Coverage
from kafkaupgrade.rollout.checks.gates import pass_stop_gate
from kafkaupgrade.rollout.checks.listener_check import record_listeners
from kafkaupgrade.rollout.checks.node_requests import (
    build_request,
    can_show_restart,
    describe_unseen_restarts,
    format_roles,
)
from kafkaupgrade.rollout.checks.operator_check import OperatorCheck
from kafkaupgrade.rollout.checks.process_watch import ProcessWatch
from kafkaupgrade.rollout.checks.verification import Verification, record_broker
from kafkaupgrade.rollout.cluster.config_comparison import record_announcements
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.endings.rollback_script import delete_script, update_script
from kafkaupgrade.rollout.errors import LaunchError, StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.loop.observation import Observation
from kafkaupgrade.rollout.loop.order import RestartOrder
from kafkaupgrade.rollout.state.records import Evidence, PendingRestart, RestartStage


class Restarts:
    """The restarts of one run. Each method raises ``StepError`` if a gate or COMMAND fails."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._config_check = ConfigCheck(context)
        self.watch = ProcessWatch(context)
        self.operator_check = OperatorCheck(context)
        self.order = RestartOrder(context)

    async def take_next(self, observation: Observation, hold: Hold | None) -> None:
        """Restart the first node of the plan. Nodes that are down start together, since one may need another.

        ``hold`` is the one that this restart passes.
        """
        self.order.follow(observation)
        first = observation.actions[0]
        of_step = [action for action in observation.actions if action.step is first.step]
        starts = [action for action in of_step if action.restart and action.restart.ok_to_stop is None]
        records = [
            await self._prepare(observation, action, is_last=action is of_step[-1]) for action in starts or [first]
        ]

        await trio.lowlevel.checkpoint()
        context = self._context
        self.watch.begin(records)
        leading, *queue = records
        await self.launch(leading, hold=hold, queue=queue)
        for node_id in [queued.node_id for queued in queue]:
            if await self._is_still_down(observation.plan.situation.members[node_id]):
                await self.launch(context.state.pending[node_id])
            else:
                self.withdraw(node_id)
        await self.verify_pending()

    async def _is_still_down(self, before: Member) -> bool:
        """Return whether a node is known not to have begun a start while COMMAND ran for another."""
        try:
            facts = await self._context.access.inspect_for_gate()
        except ClientError:
            return False
        now = self._context.find_member(facts, before.node_id)
        if now is None:
            # Only a leader would list a node that has started.
            return facts.quorum.has_leader is True
        if not now.has_down_role or now.is_down != before.is_down:
            return False
        return now.is_starting_broker == before.is_starting_broker

    async def _prepare(self, observation: Observation, action: Action, *, is_last: bool) -> PendingRestart:
        """Pass the gate of a running node, and record the node as it is."""
        planned = action.restart
        assert planned is not None
        member = observation.plan.situation.members[planned.node_id]
        old_process = settings = evidence = None
        if planned.ok_to_stop is not None:
            # A listener that is out of reach takes seconds, in which the gate's result would grow stale.
            listeners = await record_listeners(self._context, member, observation.plan.situation.members.values())
            facts = await pass_stop_gate(self._context, planned.node_id)
            old_process = self.identify_old_process(facts, planned)
            settings = await self._config_check.read(facts, planned.node_id)
            announced = {} if settings is None else record_announcements(member.config, settings)
            evidence = Evidence(announced_configs=announced, listeners=listeners)
            if member.broker is not None and planned.node_id in facts.brokers:
                evidence = await record_broker(self._context, facts, facts.brokers[planned.node_id], evidence)
        return PendingRestart(
            planned=planned,
            roles=format_roles(member),
            permits=action.permits - {name_start_permit(planned.node_id)},
            pause_s=action.step.pause_s if is_last else 0,
            previous_release=member.release if isinstance(member.release, str) else None,
            settings=settings,
            evidence=evidence,
            old_process=old_process,
        )

    def identify_old_process(self, facts: ClusterFacts, planned: Restart) -> ProcessIdentity | None:
        """Return the process that the restart must replace, or ``None`` if the operator vouches for COMMAND."""
        process = self._context.identify_process(facts, planned.node_id)
        if can_show_restart(process, planned):
            return process
        if not self._context.options.command_waits:
            reason = describe_unseen_restarts([planned.node_id])
            raise StepError(f"Node {planned.node_id} cannot be restarted.", [reason], node_id=planned.node_id)
        return None

    async def launch(
        self, pending: PendingRestart, *, hold: Hold | None = None, queue: Sequence[PendingRestart] = ()
    ) -> None:
        """Run COMMAND for a node, after storing that it may be down from now on."""
        context = self._context
        restarter = context.restarter
        assert restarter is not None
        node_id = pending.node_id
        request = build_request(context, pending.planned, pending.roles)
        arguments = restarter.list_arguments(request)
        message = f"{describe_restart(pending.planned)} {self.order.format_position(node_id)}".rstrip()
        is_first_attempt = node_id not in context.state.begun_ids

        await trio.lowlevel.checkpoint_if_cancelled()
        with context.interruption.defer(partial(context.emit, EventKind.NOTICE, restarter.stop_notice, node_id)):
            delete_script(context)
            context.journal.launch(pending, hold=hold, queue=queue)
            update_script(context)
            context.emit(EventKind.RESTARTING, message, node_id, command=arguments, restart=request.as_json())
            try:
                with context.clock.wait("COMMAND is running.", node_id):
                    await restarter.restart(request)
            except trio.Cancelled:
                context.awaited = restarter.cancellation
                raise
            except StepError as error:
                if isinstance(error, LaunchError) and is_first_attempt:
                    context.journal.cancel_launch(node_id)
                else:
                    context.journal.record_failure(node_id)
                raise
            context.journal.record_return(node_id)

    def withdraw(self, node_id: int) -> None:
        """Leave a queued node to the next plan, since it may be running by now."""
        self._context.journal.withdraw(node_id)
        self.watch.add_withdrawn(node_id)

    async def postpone(self, facts: ClusterFacts, pending: PendingRestart) -> None:
        """Leave a node that serves to the order of the plan, unless its failed restart has lost something."""
        await Verification(self._context, pending, self.watch, self._config_check).compare_once(facts)
        self._context.journal.set_aside(pending.node_id)
        self.watch.add_withdrawn(pending.node_id)

    async def verify_pending(self) -> None:
        """Verify each node whose COMMAND has run, and record it as done."""
        context = self._context
        for pending in list(context.state.pending.values()):
            assert pending.stage is RestartStage.RETURNED
            node_id = pending.node_id
            if pending.old_process is None:
                # Nothing tells the old process from the new one, and it may still seem to fetch.
                await trio.sleep(DETECTION_S)
            await trio.lowlevel.checkpoint()
            try:
                coverage = await self.verify(pending, context.options.stable_for_s)
            except StepError:
                facts = context.last_facts
                process = None if facts is None else context.identify_process(facts, node_id)
                context.journal.record_failure(node_id, process)
                raise
            if pending.pause_s:
                message = f"The plan pauses for {pending.pause_s} s."
                with context.clock.wait(message, limit_s=pending.pause_s):
                    context.emit(EventKind.WAITING, message)
                    await trio.sleep(pending.pause_s)

            context.journal.record_verification(node_id, self.watch.get_process(node_id), coverage.gaps)
            context.spent_permits |= pending.permits
            message = f"Done. {coverage.describe()} {self._config_check.summarize(pending)}".rstrip()
            context.emit(EventKind.RESTARTED, message, node_id, verified=coverage.verified, notVerified=coverage.gaps)

    async def verify(self, pending: PendingRestart, stable_for_s: float = 0) -> Coverage:
        """Verify one node, without recording the result."""
        verification = Verification(self._context, pending, self.watch, self._config_check)
        await verification.run(self.operator_check, stable_for_s)
        return verification.coverage
