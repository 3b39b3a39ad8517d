"""Takes a node through its restart: the gate, the record in the state file, COMMAND, and the verification."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial

import trio

from kafkaproto.client import ClientError
from mockcontroller.planner.liveness import DETECTION_S
from mockcontroller.rollout.actions import Action, describe_restart, name_start_permit
from mockcontroller.rollout.checks.change_check import find_deviation
from mockcontroller.rollout.checks.config_check import ConfigCheck
from mockcontroller.rollout.checks.gates import pass_start_gate, pass_stop_gate
from mockcontroller.rollout.checks.node_requests import (
    build_request,
    can_show_restart,
    describe_unseen_restarts,
    format_roles,
)
from mockcontroller.rollout.checks.process_watch import ProcessWatch
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.errors import StepError
from mockcontroller.rollout.events import EventKind
from mockcontroller.rollout.loop.observation import Observation, end_tolerance
from mockcontroller.rollout.state.records import PendingRestart, Stage, merge_restarts
from mockcontroller.upgrade.facts.cluster import ClusterFacts
from mockcontroller.upgrade.facts.members import Member
from mockcontroller.upgrade.facts.processes import ProcessIdentity
from mockcontroller.upgrade.planning.steps import Restart

_LAST_INSPECTION_S = 10


class Restarts:
    """The restarts of one run. Each method raises ``StepError`` if a gate or COMMAND fails."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._config_check = ConfigCheck(context)
        self.watch = ProcessWatch(context)

    async def take_next(self, observation: Observation) -> None:
        """Restart the first node of the plan. Nodes that are down start together, since one may need another."""
        first = observation.actions[0]
        of_step = [action for action in observation.actions if action.step is first.step]
        starts = [action for action in of_step if action.restart and action.restart.ok_to_stop is None]
        records = [
            await self._prepare(observation, action, is_last=action is of_step[-1]) for action in starts or [first]
        ]

        await trio.lowlevel.checkpoint()
        progress = self._context.state.progress
        progress.pending += records
        progress.must_hold = True
        if first.hold is not None:
            progress.passed_holds.add(first.hold)
        done_count = len(progress.restarted)
        total = done_count + sum(action.restart is not None for action in observation.actions)
        self.watch.begin()
        for number, pending in enumerate(records, start=done_count + 1):
            if pending is records[0] or await self._is_still_down(observation.plan.situation.members[pending.node_id]):
                await self.launch(pending, position=f"({number} of {total})")
            else:
                # The next plan decides whether it needs a gate.
                progress.pending.remove(pending)
                progress.pending[-1].pause_s += pending.pause_s
                self._context.save()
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
        old_process = settings = None
        if planned.ok_to_stop is not None:
            facts = await pass_stop_gate(self._context, planned.node_id)
            old_process = self.identify_old_process(facts, planned)
            settings = await self._config_check.read(facts, planned.node_id)
        return PendingRestart(
            planned=planned,
            roles=format_roles(member),
            permits=set(action.permits) - {name_start_permit(planned.node_id)},
            pause_s=action.step.pause_s if is_last else 0,
            previous_release=member.release if isinstance(member.release, str) else None,
            settings=settings,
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

    async def launch(self, pending: PendingRestart, position: str = "") -> None:
        """Run COMMAND for a node, after storing that it may be down from now on."""
        context = self._context
        assert context.restarter is not None
        request = build_request(context, pending.planned, pending.roles)
        arguments = context.restarter.list_arguments(request)
        message = f"{describe_restart(pending.planned)} {position}".rstrip()
        notice = "Stopping once COMMAND has ended. Interrupt again to terminate it, which may leave the node down."

        await trio.lowlevel.checkpoint_if_cancelled()
        with context.interruption.defer(partial(context.emit, EventKind.NOTICE, notice, pending.node_id)):
            pending.stage = Stage.LAUNCHED
            pending.failed_process = None
            context.save()
            context.emit(EventKind.RESTARTING, message, pending.node_id, command=arguments, restart=request.as_json())
            with self._record_failure(pending):
                try:
                    await context.restarter.restart(request)
                except StepError as error:
                    error.seen += await self._list_side_effects()
                    raise
            pending.stage = Stage.RETURNED
            context.save()

    async def _list_side_effects(self) -> list[str]:
        """Return what a failed COMMAND has done to other nodes, as far as the cluster shows it now."""
        try:
            with trio.move_on_after(_LAST_INSPECTION_S), suppress(ClientError):
                facts = await self._context.access.inspect_for_gate()
                self.watch.check(facts)
                if facts.quorum.has_leader is True:
                    return []
        except StepError as error:
            return error.seen
        return ["The other nodes could not be checked, since no leader responded."]

    async def postpone(self, facts: ClusterFacts, pending: PendingRestart) -> None:
        """Leave a node that serves to the order of the plan, unless its failed restart has lost configs."""
        await self._config_check.compare_once(facts, pending)
        progress = self._context.state.progress
        progress.pending.remove(pending)
        progress.unverified.append(pending.summarize())
        self._context.save()

    async def verify_pending(self) -> None:
        """Verify each node whose COMMAND has run, and record it as done."""
        context = self._context
        for pending in list(context.state.progress.pending):
            if pending.old_process is None:
                # Nothing tells the old process from the new one, and it may still seem to fetch.
                await trio.sleep(DETECTION_S)
            await trio.lowlevel.checkpoint()
            pending.stage = Stage.RETURNED
            with self._record_failure(pending):
                await self.verify(pending, context.options.stable_for_s)
            if pending.pause_s:
                context.emit(EventKind.WAITING, f"The plan pauses for {pending.pause_s} s.")
                await trio.sleep(pending.pause_s)
            self._complete(pending)

    async def verify(self, pending: PendingRestart, stable_for_s: float = 0) -> None:
        """Verify one node, without recording the result."""
        context = self._context

        async def check_round(facts: ClusterFacts) -> None:
            await self._config_check.compare_early(facts, pending)
            self.watch.check(facts)

        facts = await pass_start_gate(context, pending, on_round=check_round)
        self.watch.add_returned(facts, pending.node_id)
        await self._config_check.compare(facts, pending, check_round)
        if deviation := find_deviation(context, facts, pending):
            raise deviation
        if stable_for_s:
            facts = await pass_start_gate(context, pending, stable_for_s=stable_for_s, on_round=check_round)
            await self._config_check.compare(facts, pending, check_round)

    @contextmanager
    def _record_failure(self, pending: PendingRestart) -> Iterator[None]:
        try:
            yield
        except StepError:
            facts = self._context.last_facts
            if pending.stage is Stage.RETURNED and facts is not None:
                pending.failed_process = self._context.identify_process(facts, pending.node_id)
            pending.stage = Stage.FAILED
            self._context.save()
            raise

    def _complete(self, pending: PendingRestart) -> None:
        context = self._context
        progress = context.state.progress
        progress.pending.remove(pending)
        node = replace(pending.summarize(), process=self.watch.get_process(pending.node_id))
        progress.restarted = merge_restarts([*progress.restarted, node])
        progress.used_permits |= pending.permits
        context.spent_permits |= pending.permits
        end_tolerance(context, pending.node_id)
        context.save()
        comparison = "" if pending.settings is None else "Its configs were compared."
        context.emit(EventKind.RESTARTED, f"Done. {comparison}".rstrip(), pending.node_id)
