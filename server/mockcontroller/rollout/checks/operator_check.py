"""Runs the operator's own check, ``--verify``, which can cover what only a real client or a dashboard shows."""

from __future__ import annotations

from dataclasses import replace

import trio

from mockcontroller.rollout.checks.gates import RoundCheck
from mockcontroller.rollout.checks.retries import retry_check
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.errors import RESUME, RefusalError, StepError
from mockcontroller.rollout.events import EventKind
from mockcontroller.rollout.processes.command_template import KEEP, NodeRestart

FAILING_VERIFY = "failing-verify"
_ACTIVITY = "Running the check of --verify."
_SHORTEST_ATTEMPT_S = 30
"""What an attempt gets even if ``--wait`` ends sooner. A client may need that long to start and to time out."""


class OperatorCheck:
    """The checks of one run. Each method raises ``StepError`` unless the check passes within ``--wait``.

    With ``--accept risk=failing-verify``, the check may fail until it has passed once. So a defect that a restart is
    meant to repair does not block that restart.
    """

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._has_run = False
        self._has_passed = False

    async def run_before_first_restart(self, request: NodeRestart) -> None:
        """Run the check unless this run has already, since one that fails anyway would blame the first node."""
        if not self._has_run and (reasons := await self._run(replace(request, release=KEEP), node_id=None)):
            reasons[0] = f"Before any restart, {reasons[0][0].lower()}{reasons[0][1:]}"
            raise RefusalError(reasons, accept=[f"risk={FAILING_VERIFY}"])

    async def run_after_restart(self, request: NodeRestart, on_round: RoundCheck) -> bool:
        """Run the check for a restarted node, and return whether it has passed."""
        if reasons := await self._run(request, request.node_id, on_round):
            raise _build_failure(
                f"Your check fails after the restart of node {request.node_id}.", reasons, request.node_id
            )
        return self._has_passed

    async def run_before_irreversible_step(self, request: NodeRestart) -> None:
        """Run the check before the step that ends the chance to roll back."""
        if reasons := await self._run(request, node_id=None):
            raise _build_failure("Your check fails, so the irreversible step was not taken.", reasons, node_id=None)

    async def _run(self, request: NodeRestart, node_id: int | None, on_round: RoundCheck | None = None) -> list[str]:
        """Return the reasons why the run must stop."""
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
        if FAILING_VERIFY in context.acceptances.risks and not self._has_passed:
            with context.clock.wait(_ACTIVITY, node_id):
                reasons = await attempt()
            self._has_passed = not reasons
            if reasons:
                context.emit(EventKind.NOTICE, f"Warning: {reasons[0]} That was accepted.", node_id)
            return []
        reasons = await retry_check(context, attempt, _ACTIVITY, node_id, on_round)
        self._has_passed = not reasons
        return reasons


def _build_failure(message: str, reasons: list[str], node_id: int | None) -> StepError:
    remedy = f"Repair the cause, and {RESUME}. To go on until the check passes again, add:"
    return StepError(message, reasons, node_id=node_id, remedy=remedy, accept=[f"risk={FAILING_VERIFY}"])
