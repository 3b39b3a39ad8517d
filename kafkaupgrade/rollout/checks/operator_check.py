"""Runs the operator's own check, ``--verify``, which can cover what only a real client or a dashboard shows."""

from __future__ import annotations

from dataclasses import replace

import trio

from kafkaupgrade.rollout.approval.acceptances import BEFORE, IRREVERSIBLE, VERIFY
from kafkaupgrade.rollout.checks.gates import RoundCheck
from kafkaupgrade.rollout.checks.retries import retry_check
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, RefusalError, StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.processes.command_template import KEEP, NodeRestart

_ACTIVITY = "Running the check of --verify."
_SHORTEST_ATTEMPT_S = 30
"""What an attempt gets even if ``--wait`` ends sooner. A client may need that long to start and to time out."""


class OperatorCheck:
    """The checks of one run. Each method raises ``StepError`` unless the check passes within ``--wait``.

    An acceptance names one occasion, so that a resumed run with the same options passes no later failure. After an
    accepted failure, the nodes of this run may fail until the check passes, since their restarts may be its repair.
    """

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._has_run = False
        self._is_failing = False

    async def run_before_first_restart(self, request: NodeRestart) -> None:
        """Run the check unless this run has already, since one that fails anyway would blame the first node."""
        if self._has_run:
            return
        occasion = f"{BEFORE}{request.node_id}"
        may_fail = self._accepts(occasion)
        reasons = await self._run(replace(request, release=KEEP), may_fail=may_fail)
        if reasons and not may_fail:
            reasons.insert(0, "Your check fails before the first restart of this run.")
            raise RefusalError(reasons, accept=[f"{VERIFY}={occasion}"])

    async def run_after_restart(self, request: NodeRestart, on_round: RoundCheck) -> bool:
        """Run the check for a restarted node, and return whether it has passed."""
        node_id = request.node_id
        may_fail = self._is_failing or self._accepts(node_id)
        reasons = await self._run(request, node_id, on_round, may_fail=may_fail)
        if reasons and not may_fail:
            raise StepError(
                f"Your check fails after the restart of node {node_id}.",
                reasons,
                node_id=node_id,
                remedy=f"Repair the cause, and {RESUME}. To go on until the check passes again, add:",
                accept=[f"{VERIFY}={node_id}"],
            )
        return not reasons

    async def run_before_irreversible_step(self, request: NodeRestart) -> None:
        """Run the check before the step that ends the chance to roll back."""
        may_fail = self._accepts(IRREVERSIBLE)
        reasons = await self._run(request, may_fail=may_fail)
        if reasons and not may_fail:
            raise StepError(
                "Your check fails, so the next step was not taken.",
                reasons,
                remedy=f"Repair the cause, and {RESUME}. To take the step nevertheless, add:",
                accept=[f"{VERIFY}={IRREVERSIBLE}"],
            )

    def _accepts(self, occasion: object) -> bool:
        return self._context.acceptances.includes(VERIFY, occasion)

    async def _run(
        self, request: NodeRestart, node_id: int | None = None, on_round: RoundCheck | None = None, *, may_fail: bool
    ) -> list[str]:
        """Return the reasons why the check has failed."""
        context = self._context
        verifier = context.verifier
        if verifier is None:
            return []
        self._has_run = True
        deadline = trio.current_time() + context.options.wait_s

        async def attempt() -> list[str]:
            limit_s = max(deadline - trio.current_time(), _SHORTEST_ATTEMPT_S)
            with trio.move_on_after(limit_s):
                return await verifier.verify(request)
            return [f"The check of --verify did not end within {limit_s:.0f} s."]

        context.emit(EventKind.NOTICE, _ACTIVITY, node_id)
        if not may_fail:
            self._is_failing = False
            return await retry_check(context, attempt, _ACTIVITY, node_id, on_round)
        # A restart that has repaired the check must be noticed, although its clients need a moment.
        limit_s = 0 if node_id is None else min(context.options.wait_s, _SHORTEST_ATTEMPT_S)
        reasons = await retry_check(context, attempt, _ACTIVITY, node_id, on_round, limit_s=limit_s)
        self._is_failing = bool(reasons)
        if reasons:
            context.emit(EventKind.NOTICE, f"Warning: {reasons[0]} That was accepted.", node_id)
        return reasons
