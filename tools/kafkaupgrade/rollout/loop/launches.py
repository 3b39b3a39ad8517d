"""Runs COMMAND for a node or a batch, and records each call before it begins."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

import trio

from kafkaproto.client import ClientError
from kafkaproto.common.event_loops import unwrap_exception_group
from kafkaupgrade.rollout.actions import Hold, describe_restart
from kafkaupgrade.rollout.context import RunContext, get_only_id
from kafkaupgrade.rollout.endings.rollback_script import delete_script, update_script
from kafkaupgrade.rollout.errors import LaunchError, RolloutError, StepError, merge_failures
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.loop.clearance import Clearance
from kafkaupgrade.rollout.loop.order import RestartOrder
from kafkaupgrade.rollout.processes.command_template import NodeRestart
from kafkaupgrade.rollout.processes.restarters import Restarter
from kafkaupgrade.rollout.state.records import PendingRestart
from kafkaupgrade.rollout.verification.node_requests import build_request
from kafkaupgrade.rollout.verification.process_watch import ProcessWatch


class Launcher:
    """The calls of COMMAND in one run."""

    def __init__(self, context: RunContext, order: RestartOrder, watch: ProcessWatch) -> None:
        self._context = context
        self._order = order
        self._watch = watch

    async def launch(
        self, clearance: Clearance, *, hold: Hold | None = None, queue: Sequence[PendingRestart] = ()
    ) -> None:
        """Run COMMAND for all cleared nodes at once. Raises ``StepError`` once each that has begun has ended.

        A failure cancels no other COMMAND, since that could leave its node down. ``hold`` is the one that the restart
        passes, and ``queue`` has the nodes that must start after it.
        """
        context = self._context
        restarter = context.restarter
        assert restarter is not None
        failures: list[StepError] = []
        node_ids = clearance.node_ids
        repeated_ids = context.state.begun_ids

        await trio.lowlevel.checkpoint_if_cancelled()
        self._watch.check_others()
        self._watch.expect([*clearance.restarts, *queue])
        with context.interruption.defer(partial(context.emit_for, node_ids, EventKind.NOTICE, restarter.stop_notice)):
            requests = []
            try:
                for pending in clearance.restarts:
                    requests.append(self._announce(restarter, pending, hold, queue))
                    hold = None
                    queue = ()
                await clearance.confirm(context)
            except (ClientError, RolloutError, StepError):
                for request in requests:
                    self._record_failure(request.node_id, may_have_run=request.node_id in repeated_ids)
                raise

            async def run(request: NodeRestart, task_status: trio.TaskStatus[None]) -> None:
                task_status.started()
                try:
                    await restarter.restart(request)
                except StepError as error:
                    may_have_run = request.node_id in repeated_ids or not isinstance(error, LaunchError)
                    self._record_failure(request.node_id, may_have_run=may_have_run)
                    failures.append(error)
                else:
                    context.journal.record_return(request.node_id)

            try:
                with context.clock.wait("COMMAND is running.", get_only_id(node_ids)), unwrap_exception_group():
                    async with trio.open_nursery() as nursery:
                        for request in requests:
                            await nursery.start(run, request)
            finally:
                if restarter.cancellations:
                    context.awaited = " ".join(restarter.cancellations)
            if failures:
                raise merge_failures(failures)

    def _announce(
        self, restarter: Restarter, pending: PendingRestart, hold: Hold | None, queue: Sequence[PendingRestart]
    ) -> NodeRestart:
        """Store and report that a node may be down from now on, and return its request. Raises ``RolloutError``."""
        context = self._context
        request = build_request(context, pending.planned, pending.roles)
        message = f"{describe_restart(pending.planned)} {self._order.format_position(pending.node_id)}".rstrip()
        fields = restarter.describe(request)
        delete_script(context)
        context.journal.launch(pending, hold=hold, queue=queue, command_options=restarter.restraining_options)
        update_script(context)
        context.emit(EventKind.RESTARTING, message, pending.node_id, **fields, restart=request.as_json())
        return request

    def _record_failure(self, node_id: int, *, may_have_run: bool) -> None:
        if may_have_run:
            self._context.journal.record_failure(node_id)
        else:
            self._context.journal.cancel_launch(node_id)
