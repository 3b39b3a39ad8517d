"""Takes a node or a batch through its restart: the gate, the record of its state, COMMAND, and the verification."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

import trio

from kafkaproto.client import ClientError
from kafkaproto.client.fetch_activity import DETECTION_S
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.processes import ProcessIdentity
from kafkaupgrade.planning.batches import add_batch
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.actions import Action, Hold, name_start_permit
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError, merge_failures
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.loop.clearance import Clearance, clear_stop
from kafkaupgrade.rollout.loop.launches import Launcher
from kafkaupgrade.rollout.loop.limits import count_permitted_nodes, enforce_limits
from kafkaupgrade.rollout.loop.observation import Observation
from kafkaupgrade.rollout.loop.order import RestartOrder
from kafkaupgrade.rollout.loop.review import Review
from kafkaupgrade.rollout.state.accounts import UNVERIFIED
from kafkaupgrade.rollout.state.records import PendingRestart, RestartStage
from kafkaupgrade.rollout.verification.check import StoppingNode
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.node_requests import (
    COMMAND_WAITS,
    can_show_restart,
    describe_unseen_restarts,
    format_roles,
)
from kafkaupgrade.rollout.verification.operator_check import OperatorCheck
from kafkaupgrade.rollout.verification.process_watch import ProcessWatch
from kafkaupgrade.rollout.verification.retries import retry_check
from kafkaupgrade.rollout.verification.sequence import Verification, record_evidence, verify_together
from kafkaupgrade.rollout.verification.verified_watch import IncidentError
from kafkaupgrade.text.phrases import format_all_nodes

_RETURN_S = 60
"""How long a run that must end waits for a restarted broker. The operator has another node to attend to."""


class Restarts:
    """The restarts of one run. Each method raises ``StepError`` if a gate or COMMAND fails."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self.watch = ProcessWatch(context)
        self.review = Review(context, self.watch.verified)
        self.operator_check = OperatorCheck(context)
        self.order = RestartOrder(context)
        self.launcher = Launcher(context, self.order, self.watch)

    async def take_next(self, observation: Observation, hold: Hold | None) -> None:
        """Restart the first node or batch of the plan, or start the nodes that are down. Raises ``PauseError`` too.

        ``hold`` is the one that this restart passes.
        """
        self.order.follow(observation)
        first = observation.actions[0]
        of_step = [action for action in observation.actions if action.step is first.step]
        starts = [action for action in of_step if action.restart and action.restart.ok_to_stop is None]
        if starts:
            await self._start_together(observation, starts, hold)
        else:
            await self._restart_batch(observation, self.list_next_batch(observation), hold)

    def list_next_batch(self, observation: Observation) -> list[Action]:
        """Return the first action, which is a restart, with the others of its batch that the run may take."""
        first = observation.actions[0]
        batch = first.step.find_batch(first.node_id)
        if batch is None:
            return [first]
        of_step = [action for action in observation.actions if action.step is first.step]
        actions = [action for action in of_step if action.node_id in batch.node_ids]
        return actions[: max(1, count_permitted_nodes(self._context))]

    async def _start_together(self, observation: Observation, actions: Sequence[Action], hold: Hold | None) -> None:
        """Start all these nodes before any is verified, since one may need another."""
        accounts = self._context.state.accounts
        leading, *queue = (
            # A verified node that has stopped must return with what it had.
            replace(_describe_restart(observation, action), evidence=accounts.get(action.node_id, UNVERIFIED).evidence)
            for action in actions
        )
        await trio.lowlevel.checkpoint()
        await self.launcher.launch(Clearance.for_start(leading), hold=hold, queue=queue)
        for node_id in [queued.node_id for queued in queue]:
            if await self._is_still_down(observation.plan.situation.members[node_id]):
                await self.launcher.launch(Clearance.for_start(self._context.state.pending[node_id]))
            else:
                self._context.journal.withdraw(node_id)
        await self.verify_pending()

    async def _restart_batch(self, observation: Observation, actions: Sequence[Action], hold: Hold | None) -> None:
        context = self._context
        situation = observation.plan.situation
        node_ids = [action.node_id for action in actions]

        async def record(facts: ClusterFacts, batch_ids: Sequence[int]) -> list[PendingRestart]:
            batch = [action for action in actions if action.node_id in batch_ids]
            return await run_for_each(partial(self._record, observation, facts), batch)

        clearance = await clear_stop(context, node_ids, record)
        # The gate may have waited for minutes.
        enforce_limits(context)
        if postponed_ids := [node_id for node_id in node_ids if node_id not in clearance.node_ids]:
            cause = "since a partition is now shared or a broker is no longer healthy"
            context.emit(EventKind.NOTICE, f"Left for a later batch, {cause}: {format_all_nodes(postponed_ids)}.")

        await trio.lowlevel.checkpoint()
        try:
            await self.launcher.launch(clearance, hold=hold)
        except StepError as error:
            await self._verify_despite(error)
            raise
        await self.verify_pending()
        records = clearance.restarts
        context.largest_batches = add_batch(context.largest_batches, situation, records[0].planned, len(records))

    async def _verify_despite(self, error: StepError) -> None:
        """Verify the nodes that a failed batch has restarted. One of them may be deleting records by now."""
        context = self._context
        node_ids = [pending.node_id for pending in self._list_returned()]
        if not node_ids or context.interruption.is_requested:
            return
        # The operator may interrupt the verification, and must still learn the cause.
        cause = " ".join([str(error), *error.seen])
        context.emit(EventKind.NOTICE, f"{cause} The run ends once it has verified {format_all_nodes(node_ids)}.")
        try:
            await self.verify_pending()
        except StepError as failure:
            raise merge_failures([error, failure]) from None
        except ClientError as failure:
            # The first error must remain the cause.
            context.emit(EventKind.NOTICE, f"The verification has ended early: {failure}")

    async def add_damage(self, failure: StepError, *, limit_s: float) -> None:
        """Add the losses of the pending brokers, which may delete records while the operator repairs another node."""
        context = self._context
        nodes = [Verification(context, pending, self.watch) for pending in context.state.begun]

        async def compare() -> list[str]:
            with suppress(ClientError, IncidentError):
                await context.access.inspect_for_gate()
            facts = context.last_facts
            assert facts is not None
            await run_for_each(lambda node: node.compare_early(facts), nodes)
            node_ids = [node.pending.node_id for node in nodes if node.is_broker_awaited(facts)]
            return [f"{failure} The run ends once it has checked {format_all_nodes(node_ids)}."] if node_ids else []

        if nodes and context.last_facts is not None:
            try:
                await retry_check(context, compare, str(failure), node_id=None, limit_s=limit_s)
            except StepError as damage:
                merge_failures([failure, damage])

    def _list_returned(self) -> list[PendingRestart]:
        return [pending for pending in self._context.state.begun if pending.stage is RestartStage.RETURNED]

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

    async def _record(self, observation: Observation, facts: ClusterFacts, action: Action) -> PendingRestart:
        """Record a node that has passed its gate with these facts, as it is."""
        pending = _describe_restart(observation, action)
        old_process = self._identify_old_process(facts, pending.planned)
        node = StoppingNode(self._context, facts, action.node_id, observation.plan.situation.members)
        return replace(pending, evidence=await record_evidence(node), old_process=old_process)

    async def record_again(self, facts: ClusterFacts, node_id: int) -> PendingRestart:
        """Do the same before COMMAND stops a pending node once more."""
        context = self._context
        pending = context.state.pending[node_id]
        old_process = self._identify_old_process(facts, pending.planned)
        node = StoppingNode(context, facts, node_id, context.list_members(facts))
        evidence = await Verification(context, pending, self.watch).renew_evidence(node)
        return replace(pending, evidence=evidence, old_process=old_process)

    def _identify_old_process(self, facts: ClusterFacts, planned: Restart) -> ProcessIdentity | None:
        """Return the process that the restart must replace, or ``None`` if the operator vouches for COMMAND."""
        process = self._context.identify_process(facts, planned.node_id)
        if can_show_restart(process, planned):
            return process
        if not self._context.options.command_waits:
            reason = describe_unseen_restarts([planned.node_id])
            raise StepError(
                f"Node {planned.node_id} cannot be restarted.",
                [reason],
                node_id=planned.node_id,
                condition="To confirm that",
                options=[COMMAND_WAITS],
            )
        return None

    async def postpone(self, facts: ClusterFacts, pending: PendingRestart) -> None:
        """Leave a node that serves to the order of the plan, unless its failed restart has lost something."""
        verification = Verification(self._context, pending, self.watch)
        await verification.compare_once(facts)
        self._context.journal.set_aside(pending.node_id, verification.coverage.lasting_gaps)

    async def verify_pending(self) -> None:
        """Verify each node whose COMMAND has run, and record it as done. Up to a batch's size, they share a watch."""
        while returned := self._list_returned():
            batch = [pending for pending in returned if pending.planned.release == returned[0].planned.release]
            await self._finish(batch[: self._context.goal.batch_size])

    async def _finish(self, batch: Sequence[PendingRestart]) -> None:
        context = self._context
        if any(pending.old_process is None for pending in batch):
            # Nothing tells the old process from the new one, and it may still seem to fetch.
            await trio.sleep(DETECTION_S)
        await trio.lowlevel.checkpoint()
        try:
            verifications = await self.verify(batch, context.options.stable_for_s)
        except StepError as error:
            if isinstance(error, IncidentError):
                await self.add_damage(error, limit_s=min(context.options.wait_s, _RETURN_S))
            self._record_failure(batch, error)
            raise
        if pause_s := sum(pending.pause_s for pending in batch):
            message = f"The plan pauses for {pause_s} s."
            with context.clock.wait(message, limit_s=pause_s):
                context.emit(EventKind.WAITING, message)
                await trio.sleep(pause_s)

        for verification in verifications:
            pending = verification.pending
            coverage = verification.coverage
            node_id = pending.node_id
            context.journal.record_verification(node_id, verification.build_account())
            self.watch.add_verified(node_id)
            context.spent_permits |= pending.permits
            context.progress.verified_count += 1
            message = f"Done. {coverage.describe()} {verification.configs.summarize()}".rstrip()
            context.emit(EventKind.RESTARTED, message, node_id, verified=coverage.verified, notVerified=coverage.gaps)

    def _record_failure(self, batch: Sequence[PendingRestart], error: StepError) -> None:
        """Mark all unverified nodes of the batch, since the operator may now repair or roll back any of them.

        A broker that is still starting is spared unless it is blamed. The mark would let a run interrupt its recovery.
        """
        context = self._context
        facts = context.last_facts
        returned = self._list_returned()
        blamed_ids = {pending.node_id for pending in returned}.intersection(error.blamed_ids)
        if not blamed_ids and not isinstance(error, IncidentError):
            blamed_ids = {pending.node_id for pending in batch}
        for pending in returned:
            node_id = pending.node_id
            member = None if facts is None else context.find_member(facts, node_id)
            is_starting = member is not None and member.is_starting_broker
            was_down = pending.planned.ok_to_stop is None
            if node_id not in blamed_ids and (is_starting or (was_down and pending not in batch)):
                continue
            process = None if facts is None else context.identify_process(facts, node_id)
            context.journal.record_failure(node_id, process)

    async def verify(self, batch: Sequence[PendingRestart], stable_for_s: float = 0) -> list[Verification]:
        """Verify these nodes together, without recording the result."""
        nodes = [Verification(self._context, pending, self.watch) for pending in batch]
        await verify_together(self._context, nodes, self.operator_check, stable_for_s)
        return nodes


def _describe_restart(observation: Observation, action: Action) -> PendingRestart:
    """Return the record of a restart, as far as the plan shows it."""
    planned = action.restart
    assert planned is not None
    member = observation.plan.situation.members[planned.node_id]
    *_, last_of_step = (other for other in observation.actions if other.step is action.step)
    return PendingRestart(
        planned=planned,
        roles=format_roles(member),
        permits=action.permits - {name_start_permit(planned.node_id)},
        pause_s=action.step.pause_s if action is last_of_step else 0,
        previous_release=member.release if isinstance(member.release, str) else None,
        evidence={},
        old_process=None,
    )
