"""Runs the operator's own check, ``--verify``, which can cover what only a real client or a dashboard shows."""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

import trio

from kafkaupgrade.rollout.approval.acceptances import BEFORE, IRREVERSIBLE, VERIFY
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, RefusalError, StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.processes.command_template import KEEP, NodeRestart
from kafkaupgrade.rollout.verification.gates import RoundCheck
from kafkaupgrade.rollout.verification.retries import retry_check

_ACTIVITY = "Running the check of --verify."
_SHORTEST_ATTEMPT_S = 30
"""What an attempt gets even if ``--wait`` ends sooner. A client may need that long to start and to time out."""


class _Result(NamedTuple):
    """Why the check has failed, if it has, and whether the operator has accepted that."""

    reasons: list[str]
    is_excused: bool = False

    @property
    def stops_run(self) -> bool:
        return bool(self.reasons) and not self.is_excused


class OperatorCheck:
    """The checks of one run. Each method raises ``StepError`` unless the check passes within ``--wait``.

    An acceptance names one occasion, so that a resumed run with the same options passes no later failure. After an
    accepted failure, the nodes of this run may fail until the check passes, since their restarts may be its repair.
    """

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._has_run = False
        self._is_failing = False
        self._has_passed_in_batch = False

    def begin_batch(self) -> None:
        """Prepare for the checks of the nodes that have restarted together, which run in any order."""
        self._has_passed_in_batch = False

    async def run_before_first_restart(self, request: NodeRestart) -> None:
        """Run the check unless this run has already, since one that fails anyway would blame the first node."""
        if self._has_run:
            return
        occasion = f"{BEFORE}{request.node_id}"
        result = await self._run(replace(request, release=KEEP), is_accepted=self._accepts(occasion))
        if result.stops_run:
            reasons = ["Your check fails before the first restart of this run.", *result.reasons]
            raise RefusalError(reasons, accept=[f"{VERIFY}={occasion}"])

    async def run_after_restart(self, request: NodeRestart, on_round: RoundCheck) -> bool:
        """Run the check for a restarted node, and return whether it has passed."""
        node_id = request.node_id
        result = await self._run(request, node_id, on_round, is_accepted=self._accepts(node_id))
        if result.stops_run:
            raise StepError(
                f"Your check fails after the restart of node {node_id}.",
                result.reasons,
                node_id=node_id,
                remedy=f"Repair the cause, and {RESUME}.",
                condition="To go on until the check passes again",
                accept=[f"{VERIFY}={node_id}"],
            )
        return not result.reasons

    async def run_before_irreversible_step(self, request: NodeRestart) -> None:
        """Run the check before the step that ends the chance to roll back."""
        result = await self._run(request, is_accepted=self._accepts(IRREVERSIBLE))
        if result.stops_run:
            raise StepError(
                "Your check fails, so the next step was not taken.",
                result.reasons,
                remedy=f"Repair the cause, and {RESUME}.",
                condition="To take the step nevertheless",
                accept=[f"{VERIFY}={IRREVERSIBLE}"],
            )

    def _accepts(self, occasion: object) -> bool:
        return self._context.acceptances.includes(VERIFY, occasion)

    async def _run(
        self, request: NodeRestart, node_id: int | None = None, on_round: RoundCheck | None = None, *, is_accepted: bool
    ) -> _Result:
        """Run the check. ``is_accepted`` says whether ``--accept`` names this occasion."""
        context = self._context
        verifier = context.verifier
        if verifier is None:
            return _Result([])
        self._has_run = True
        if node_id is None:
            self.begin_batch()
        deadline = trio.current_time() + context.options.wait_s

        async def attempt() -> list[str]:
            limit_s = max(deadline - trio.current_time(), _SHORTEST_ATTEMPT_S)
            with trio.move_on_after(limit_s):
                reasons = await verifier.verify(request)
                if not reasons:
                    self._has_passed_in_batch = True
                return reasons
            return [f"The check of --verify did not end within {limit_s:.0f} s."]

        context.emit(EventKind.NOTICE, _ACTIVITY, node_id)
        if not is_accepted and not (self._is_failing and node_id is not None):
            self._is_failing = False
            return _Result(await retry_check(context, attempt, _ACTIVITY, node_id, on_round))
        # A restart that has repaired the check must be noticed, although its clients need a moment.
        limit_s = 0 if node_id is None else min(context.options.wait_s, _SHORTEST_ATTEMPT_S)
        reasons = await retry_check(context, attempt, _ACTIVITY, node_id, on_round, limit_s=limit_s)
        # A pass ends the excuse, even one for another node of the batch.
        self._is_failing = not self._has_passed_in_batch
        is_excused = bool(reasons) and (is_accepted or self._is_failing)
        if is_excused:
            context.emit(EventKind.NOTICE, f"Warning: {reasons[0]} That was accepted.", node_id)
        return _Result(reasons, is_excused)
