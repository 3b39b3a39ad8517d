"""Runs COMMAND for a node or a batch, and records each call before it begins."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

import trio

from kafkaproto.event_loops import unwrap_exception_group
from kafkaupgrade.rollout.actions import Hold, describe_restart
from kafkaupgrade.rollout.checks.node_requests import build_request
from kafkaupgrade.rollout.context import RunContext, get_only_id
from kafkaupgrade.rollout.endings.rollback_script import delete_script, update_script
from kafkaupgrade.rollout.errors import LaunchError, RolloutError, StepError, merge_failures
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.loop.order import RestartOrder
from kafkaupgrade.rollout.state.records import PendingRestart


class Launcher:
    """The calls of COMMAND in one run."""

    def __init__(self, context: RunContext, order: RestartOrder) -> None:
        self._context = context
        self._order = order

    async def launch(
        self, batch: Sequence[PendingRestart], *, hold: Hold | None = None, queue: Sequence[PendingRestart] = ()
    ) -> None:
        """Run COMMAND for all these nodes at once. Raises ``StepError`` once each that has begun has ended.

        A failure cancels no other COMMAND, since that could leave its node down. ``hold`` is the one that the restart
        passes, and ``queue`` has the nodes that must start after it.
        """
        context = self._context
        restarter = context.restarter
        assert restarter is not None
        failures: list[StepError | RolloutError] = []
        node_ids = [pending.node_id for pending in batch]

        await trio.lowlevel.checkpoint_if_cancelled()
        with context.interruption.defer(partial(context.emit_for, node_ids, EventKind.NOTICE, restarter.stop_notice)):
            try:
                with context.clock.wait("COMMAND is running.", get_only_id(node_ids)), unwrap_exception_group():
                    async with trio.open_nursery() as nursery:
                        for pending in batch:
                            await nursery.start(self._run, pending, hold, queue, failures)
                            if failures or context.interruption.is_requested:
                                break
                            hold = None
                            queue = ()
            finally:
                if restarter.cancellations:
                    context.awaited = " ".join(restarter.cancellations)
            if step_failures := [failure for failure in failures if isinstance(failure, StepError)]:
                raise merge_failures(step_failures)
            if failures:
                raise failures[0]

    async def _run(
        self,
        pending: PendingRestart,
        hold: Hold | None,
        queue: Sequence[PendingRestart],
        failures: list[StepError | RolloutError],
        *,
        task_status: trio.TaskStatus[None],
    ) -> None:
        """Run COMMAND for a node, after storing that it may be down from now on. Any failure is added to the list."""
        context = self._context
        restarter = context.restarter
        assert restarter is not None
        node_id = pending.node_id
        is_first_attempt = node_id not in context.state.begun_ids
        request = build_request(context, pending.planned, pending.roles)
        message = f"{describe_restart(pending.planned)} {self._order.format_position(node_id)}".rstrip()
        try:
            arguments = restarter.list_arguments(request)
            delete_script(context)
            context.journal.launch(pending, hold=hold, queue=queue)
        except RolloutError as error:
            failures.append(error)
            task_status.started()
            return
        update_script(context)
        context.emit(EventKind.RESTARTING, message, node_id, command=arguments, restart=request.as_json())

        task_status.started()
        try:
            await restarter.restart(request)
        except StepError as error:
            if isinstance(error, LaunchError) and is_first_attempt:
                context.journal.cancel_launch(node_id)
            else:
                context.journal.record_failure(node_id)
            failures.append(error)
        else:
            context.journal.record_return(node_id)
