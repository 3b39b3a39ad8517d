"""The permission to stop nodes, which only a gate that has just passed can give.

Nothing that can wait may lie between that gate and COMMAND, since another node may fail meanwhile. So `clear_stop`
repeats the gate after all other work, and the launcher has each `Clearance` confirmed as its last act before COMMAND.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

import trio

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.rollout.context import RunContext, get_only_id
from kafkaupgrade.rollout.errors import StepError
from kafkaupgrade.rollout.state.records import PendingRestart
from kafkaupgrade.rollout.verification.gates import StopPass, describe_blocked_stop, pass_stop_gate

Recorder = Callable[[ClusterFacts, Sequence[int]], Awaitable[list[PendingRestart]]]
"""Returns the restarts of the nodes that have passed a gate with these facts."""

_MAX_AGE_S = 2
"""Enough to save the state and to report a restart, unless the disk or the reader of the events stalls."""


@dataclass(frozen=True)
class Clearance:
    """Restarts that may begin."""

    restarts: Sequence[PendingRestart]
    passed_at: float | None
    """When their gate has passed, or ``None`` if the nodes are down and need none."""

    @classmethod
    def for_start(cls, restart: PendingRestart) -> Clearance:
        """Clear the start of a node that is down."""
        return cls([restart], passed_at=None)

    @property
    def node_ids(self) -> list[int]:
        """The nodes of the restarts."""
        return [restart.node_id for restart in self.restarts]

    async def confirm(self, context: RunContext) -> None:
        """Raise ``StepError`` unless the gate has only just passed, or passes again at once."""
        if self.passed_at is None or trio.current_time() - self.passed_at <= _MAX_AGE_S:
            return
        result = await pass_stop_gate(context, self.node_ids, remaining_s=0)
        if not _is_unchanged(context, self.restarts, result):
            raise _build_change_error(self.node_ids)


async def clear_stop(context: RunContext, node_ids: Sequence[int], record: Recorder) -> Clearance:
    """Clear the stop of the first node, and of those others that may restart with it. Raises ``StepError``.

    The records must be recent too, so they are made again whenever the gate has had to wait. All shares one ``--wait``.
    """
    deadline = trio.current_time() + context.options.wait_s
    result = await pass_stop_gate(context, node_ids)
    while True:
        is_last_attempt = trio.current_time() >= deadline
        restarts = await record(result.facts, result.node_ids)
        result = await pass_stop_gate(context, result.node_ids, remaining_s=max(0, deadline - trio.current_time()))
        restarts = [restart for restart in restarts if restart.node_id in result.node_ids]
        if not result.has_waited and _is_unchanged(context, restarts, result):
            return Clearance(restarts, passed_at=trio.current_time())
        if is_last_attempt:
            raise _build_change_error(node_ids)


def _is_unchanged(context: RunContext, restarts: Sequence[PendingRestart], result: StopPass) -> bool:
    """Return whether all have passed as the recorded processes. A later one would pass for the effect of COMMAND."""
    for restart in restarts:
        process = context.identify_process(result.facts, restart.node_id)
        if restart.old_process is not None and restart.old_process.differs_from(process):
            return False
    return len(result.node_ids) == len(restarts)


def _build_change_error(node_ids: Sequence[int]) -> StepError:
    reason = "The cluster has changed during the check."
    return StepError(describe_blocked_stop(node_ids), [reason], node_id=get_only_id(node_ids))
