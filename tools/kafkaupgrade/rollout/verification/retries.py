"""Repeats a check that no gate makes, until it passes or ``--wait`` ends."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import suppress

import trio

from kafkaproto.client import ClientError
from kafkaupgrade.inspection import waiting
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.verification.gates import RoundCheck


async def retry_check(
    context: RunContext,
    attempt: Callable[[], Awaitable[list[str]]],
    activity: str,
    node_id: int | None,
    on_round: RoundCheck | None = None,
    *,
    limit_s: float | None = None,
) -> list[str]:
    """Return the reasons of the last attempt, which are none if it has passed.

    With ``on_round``, the cluster is inspected between the attempts, so that a crash is not waited out. ``limit_s``
    replaces ``--wait``.
    """
    reported_reason = None
    limit_s = context.options.wait_s if limit_s is None else limit_s
    with context.clock.wait(activity, node_id, limit_s=limit_s) as wait:
        while (reasons := await attempt()) and trio.current_time() < wait.deadline:
            if reasons[0] != reported_reason:
                wait.reason = reported_reason = reasons[0]
                context.emit(EventKind.WAITING, reported_reason, node_id)
            await trio.sleep(waiting.ROUND_PAUSE_S)
            if on_round is not None:
                with trio.move_on_at(wait.deadline), suppress(ClientError):
                    await on_round(await context.access.inspect_for_gate())
    return reasons
