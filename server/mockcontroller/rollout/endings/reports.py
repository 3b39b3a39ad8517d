"""Builds the last event of a run: what happened, what is done, how to go on, and how to go back."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import Any

from kafkaproto.protocol.releases import KRAFT_VERSION
from mockcontroller.rollout.actions import Action
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.endings.rollback import describe_way_back
from mockcontroller.rollout.errors import RESUME, RefusalError, StepError
from mockcontroller.rollout.events import Event, EventKind
from mockcontroller.upgrade.assessment import Assessment
from mockcontroller.upgrade.planning.restart_steps import NEEDS_SNAPSHOT
from mockcontroller.upgrade.planning.steps import Step
from mockcontroller.upgrade.rendering.step_items import build_step_item
from mockcontroller.upgrade.text.document import Item, Section
from mockcontroller.upgrade.text.wording import capitalize, format_all_nodes

_MAX_PRINTED_REASONS = 20


def report_completion(context: RunContext, plan: Assessment) -> Event:
    """Report that no step remains of this plan, and which features of the goal it has left out."""
    limit = "" if plan.is_complete else ", as far as it could be checked"
    message = f"No step remains, and the cluster is healthy{limit}."
    features = {update.feature for update in context.goal.updates}
    if not context.goal.dynamic_quorum:
        features.discard(KRAFT_VERSION)
    omitted = sorted(filter(plan.situation.raises, features))
    if omitted:
        message += f" Not finalized: {', '.join(omitted)}. kafka-upgrade plan says why."
    return _build(context, EventKind.COMPLETED, message, omittedFeatures=omitted)


def report_readiness(context: RunContext, outlook: str) -> Event:
    """Report the success of a dry run."""
    return _build(context, EventKind.READY, f"A run could begin, and nothing was changed. {outlook}")


def report_hold(context: RunContext, action: Action) -> Event:
    """Report the hold before this action's step."""
    text = f"Watch the cluster and its clients for as long as you need. Then {RESUME} with --finalize."
    if context.options.finalize:
        text = f"--finalize passes no step that follows a restart. {text}"
    step = action.step
    message = f"The next step is irreversible ({action.hold})."
    go_on = [Item(text), Item(f"That takes this step: {step.headline or step.about}", details=step.effects)]
    return _build(context, EventKind.HELD, message, go_on=go_on, hold=str(action.hold), step=step.as_json())


def report_manual_step(context: RunContext, step: Step) -> Event:
    """Report a step that the operator must take."""
    # The plan may end at such a step, so what follows has not been approved.
    ends_plan = context.state.approval is not None and (step.needs_decision or step.open_question)
    go_on = [build_step_item(step), Item(f"Then {RESUME}{' with --replan' if ends_plan else ''}.")]
    return _build(context, EventKind.MANUAL, "The next step is yours to take.", go_on=go_on, step=step.as_json())


def report_missing_snapshots(context: RunContext, step: Step | None) -> Event:
    """Ask for the snapshots. ``step`` is ``None`` once a plan no longer shows the need."""
    node_ids = sorted(context.state.snapshot_node_ids)
    go_on = [
        Item(NEEDS_SNAPSHOT) if step is None else build_step_item(step),
        Item(f"Undo any edit that forced a snapshot. Then {RESUME} with --confirm-snapshots."),
    ]
    message = f"Check the metadata snapshots of {format_all_nodes(node_ids)}."
    step_json = None if step is None else step.as_json()
    return _build(context, EventKind.MANUAL, message, go_on=go_on, step=step_json, waitForSnapshot=node_ids)


def report_failure(context: RunContext, error: StepError) -> Event:
    """Report a refusal or a failure. What would make a run fail makes a dry run refuse."""
    is_refusal = isinstance(error, RefusalError) or context.options.dry_run
    kind = EventKind.REFUSED if is_refusal else EventKind.FAILED
    accept = [argument for value in error.accept for argument in ("--accept", value)]
    go_on = [Item(error.remedy, [shlex.join(accept)] if accept else [])] if error.remedy else []
    return _build(context, kind, str(error), error.node_id, seen=error.seen, go_on=go_on, accept=error.accept)


def report_interruption(context: RunContext) -> Event:
    """Report that the operator has ended the run."""
    go_on = [Item(f"{capitalize(RESUME)}.")]
    seen = [] if context.awaited is None else [context.awaited]
    return _build(context, EventKind.INTERRUPTED, "The run was ended early.", seen=seen, go_on=go_on)


def describe_progress(context: RunContext) -> list[str]:
    """Return sentences on the nodes that are done, and on those whose restart has begun."""
    state = context.state
    lines = [f"Done: {format_all_nodes(state.restarted_ids) if state.restarted_ids else 'no node'}."]
    if state.pending_ids:
        lines.append(f"Begun, but not verified: {format_all_nodes(state.pending_ids)}.")
    return lines


def _build(
    context: RunContext,
    kind: EventKind,
    message: str,
    node_id: int | None = None,
    *,
    seen: Sequence[str] = (),
    go_on: Sequence[Item] = (),
    **fields: Any,
) -> Event:
    state = context.state
    has_begun = state.approval is not None and kind is not EventKind.REFUSED and not context.options.dry_run
    can_go_back = has_begun and kind is not EventKind.COMPLETED
    go_back, restarts = describe_way_back(context) if can_go_back else ([], [])

    reasons = list(map(Item, seen[:_MAX_PRINTED_REASONS]))
    if len(seen) > len(reasons):
        reasons.append(Item(f"There are {len(seen) - len(reasons)} more."))
    sections = [
        Section("Reasons" if kind is EventKind.REFUSED else "Seen", reasons),
        Section("Restarts", list(map(Item, describe_progress(context))) if has_begun else []),
        Section("To go on", go_on),
        Section("To go back", go_back),
    ]
    fields |= {
        "seen": list(seen),
        "doneNodeIds": state.restarted_ids,
        "pendingNodeIds": state.pending_ids,
        "goOn": _join(go_on),
        "goBack": _join(go_back),
        "goBackRestarts": [restart.as_json() for restart in restarts],
    }
    if node_id is None and state.pending_ids:
        node_id = state.pending_ids[0]
    return Event(kind, message, node_id, fields, [section for section in sections if section.items])


def _join(items: Sequence[Item]) -> str | None:
    lines = [line for item in items for line in (item.text, *map(str, item.details), *item.commands)]
    return "\n".join(lines) or None
