"""Builds the last event of a run: what happened, what is done, how to go back, and how to go on.

An operator may see only the last screen. So what grows with the cluster comes first, and a failure ends with the next
command, its cause and the host to look at.
"""

from __future__ import annotations

import textwrap
from collections.abc import Sequence
from typing import Any

from kafkaproto.common.wording import format_count, format_names
from kafkaproto.protocol.releases import KRAFT_VERSION
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.restart_steps import NEEDS_SNAPSHOT
from kafkaupgrade.planning.steps import Step
from kafkaupgrade.rendering.step_items import build_step_item
from kafkaupgrade.rollout.actions import Action
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.endings import rollback_script
from kafkaupgrade.rollout.endings.balance import Imbalance
from kafkaupgrade.rollout.endings.gaps import list_gaps, summarize_gaps, summarize_limits
from kafkaupgrade.rollout.endings.losses import describe_accepted_losses, list_accepted_losses, warn_of_election
from kafkaupgrade.rollout.endings.next_commands import list_missing_acceptances, list_remedies, offer_command
from kafkaupgrade.rollout.endings.overrides import OverrideReport, report_overrides
from kafkaupgrade.rollout.endings.rollback import Rollback, plan_rollback
from kafkaupgrade.rollout.errors import RESUME, CommandError, RefusalError, RolloutError, SplitError, StepError
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.text.document import Detail, Item, Section
from kafkaupgrade.text.phrases import capitalize, format_all_nodes

_MAX_PRINTED_REASONS = 20
_MAX_CLOSING_REASONS = 3
_MAX_CLOSING_CHARACTERS = 180
"""Two lines. With the two limits around it, this keeps the end of a failure within a screen of 24."""
_MAX_CLOSING_HOSTS = 3


def report_completion(
    context: RunContext, plan: Assessment, unfinished_goals: Sequence[str], imbalance: Imbalance | Unknown
) -> Event:
    """Report that no step remains of this plan, and what it has left out. Those goals were replaced by it."""
    limit = "" if plan.is_complete else ", as far as it could be checked"
    message = f"No step remains, and the cluster is healthy{limit}."
    features = {update.feature for update in context.goal.updates}
    if not context.goal.dynamic_quorum:
        features.discard(KRAFT_VERSION)
    omitted = sorted(filter(plan.situation.raises, features))
    if omitted:
        message += f" Not finalized: {', '.join(omitted)}. kafka-upgrade plan says why."
    if unfinished_goals:
        message += (
            f" The upgrade with {unfinished_goals[-1]} is not finalized, so {context.options.state_file} "
            "remains, with its hold."
        )
    return _build(
        context,
        EventKind.COMPLETED,
        message,
        can_go_back=bool(unfinished_goals),
        imbalance=imbalance,
        omittedFeatures=omitted,
    )


def report_readiness(context: RunContext, outlook: str) -> Event:
    """Report the success of a dry run."""
    return _build(context, EventKind.READY, f"A run could begin, and nothing was changed. {outlook}")


def report_hold(context: RunContext, actions: Sequence[Action], imbalance: Imbalance | Unknown) -> Event:
    """Report the hold before the step of the first of the remaining actions."""
    action = actions[0]
    text = f"Watch the cluster and its clients for as long as you need. Then {RESUME} with --finalize."
    if context.options.finalize:
        text = f"--finalize passes no step that follows a restart. {text}"
    step = action.step
    effect = "ends the chance to roll back the binaries" if step.has_way_back else "is irreversible"
    message = f"The next step {effect} ({action.hold})."
    go_on = [
        offer_command(context, text, "--finalize", has_restarts=any(each.restart is not None for each in actions)),
        Item(f"That takes this step: {step.headline or step.about}", details=step.effects),
    ]
    return _build(
        context, EventKind.HELD, message, go_on=go_on, imbalance=imbalance, hold=str(action.hold), step=step.as_json()
    )


def report_pause(context: RunContext, limit: str, actions: Sequence[Action]) -> Event:
    """Report that this limit has ended the run before these actions."""
    node_ids = list(dict.fromkeys(action.restart.node_id for action in actions if action.restart is not None))
    message = f"The run has reached --{limit}, with {format_count(len(node_ids), 'node')} still to restart."
    go_on = [offer_command(context, f"{capitalize(RESUME)}.")]
    return _build(context, EventKind.PAUSED, message, go_on=go_on, limit=limit, remainingNodeIds=node_ids)


def report_manual_step(context: RunContext, step: Step) -> Event:
    """Report a step that the operator must take."""
    # The plan may end at such a step, so what follows has not been approved.
    ends_plan = context.state.approval is not None and (step.needs_decision or step.open_question)
    flag = "--replan" if ends_plan else None
    text = f"Then {RESUME} with {flag}." if flag else f"Then {RESUME}."
    go_on = [build_step_item(step), offer_command(context, text, flag)]
    return _build(context, EventKind.MANUAL, "The next step is yours to take.", go_on=go_on, step=step.as_json())


def report_missing_snapshots(context: RunContext, step: Step | None) -> Event:
    """Ask for the snapshots. ``step`` is ``None`` once a plan no longer shows the need."""
    node_ids = sorted(context.state.snapshot_node_ids)
    flag = "--confirm-snapshots"
    go_on = [
        Item(NEEDS_SNAPSHOT) if step is None else build_step_item(step),
        offer_command(context, f"Undo any edit that forced a snapshot. Then {RESUME} with {flag}.", flag),
    ]
    message = f"Check the metadata snapshots of {format_all_nodes(node_ids)}."
    step_json = None if step is None else step.as_json()
    return _build(context, EventKind.MANUAL, message, go_on=go_on, step=step_json, waitForSnapshot=node_ids)


def is_refusal(context: RunContext, error: StepError) -> bool:
    """Return whether the run has not begun. What would make a run fail makes a dry run refuse."""
    return isinstance(error, RefusalError) or context.options.dry_run


def report_failure(context: RunContext, error: StepError) -> Event:
    """Report a refusal or a failure."""
    failures = [error, *error.others]
    accept = list_missing_acceptances(failures)
    go_on = list_remedies(context, failures)
    message = str(error)
    if is_refusal(context, error):
        kind = EventKind.REFUSED
        return _build(context, kind, message, error.node_id, seen=error.seen, go_on=go_on, accept=accept)

    unsaved = _describe_unsaved_state(context, error.seen)
    details: list[str | Detail] = [*map(_shorten, error.seen[:_MAX_CLOSING_REASONS])]
    is_whole = details == error.seen
    if not is_whole:
        details.append('"Seen" above has all reasons.')
    for failure in failures[:_MAX_CLOSING_REASONS]:
        if isinstance(failure, CommandError) and failure.last_lines:
            of_node = f" for node {failure.node_id}" if context.goal.batch_size > 1 else ""
            details.append(Detail(f"The output of COMMAND{of_node} ended with:", failure.last_lines))
    cause = [Item(message, details=details), *map(Item, unsaved), *map(Item, _point_to_hosts(context, error))]
    return _build(
        context,
        EventKind.FAILED,
        message,
        error.node_id,
        seen=[*error.seen, *unsaved],
        go_on=go_on,
        closing=Section("Cause", cause),
        shows_seen=not is_whole,
        needs_repair_first=any(failure.is_urgent or failure.preparation for failure in failures),
        can_go_back=not isinstance(error, SplitError),
        accept=accept,
    )


def report_interruption(context: RunContext) -> Event:
    """Report that the operator has ended the run."""
    seen = [] if context.awaited is None else [context.awaited]
    seen += _describe_unsaved_state(context)
    go_on = [offer_command(context, f"{capitalize(RESUME)}.")]
    closing = Section("Seen", list(map(Item, seen)))
    message = "The run was ended early."
    return _build(context, EventKind.INTERRUPTED, message, seen=seen, go_on=go_on, closing=closing, shows_seen=False)


def _describe_unsaved_state(context: RunContext, reported: Sequence[str] = ()) -> list[str]:
    try:
        context.journal.save_outcomes()
    except RolloutError as error:
        if str(error) not in reported:
            return [f"{error}. The next run will verify again what the file lacks."]
    return []


def _shorten(reason: str) -> str:
    return reason if len(reason) <= _MAX_CLOSING_CHARACTERS else textwrap.shorten(reason, _MAX_CLOSING_CHARACTERS)


def _point_to_hosts(context: RunContext, error: StepError) -> list[str]:
    node_ids = error.blamed_ids
    if not node_ids or context.state.approval is None:
        return []
    names = []
    for node_id in node_ids[:_MAX_CLOSING_HOSTS]:
        host = context.find_host(node_id)
        names.append(f"node {node_id}" if host is None else f"node {node_id} on {host}")
    if len(node_ids) > len(names):
        names.append(f"and {format_count(len(node_ids) - len(names), 'other node')}")
    return [f"Look at the process and the Kafka log of {', '.join(names)}."]


def describe_progress(context: RunContext) -> list[str]:
    """Return sentences on the nodes that are done, on those whose restart has begun, and on any other changed one."""
    state = context.state
    other_ids = [node.node_id for node in state.other_changes]
    node_ids_by_label = {
        "Done": state.restarted_ids,
        "Begun, but not verified": state.begun_ids,
        "Restarted for another goal, or not verified": [
            node_id for node_id in other_ids if node_id not in (*state.restarted_ids, *state.begun_ids)
        ],
    }
    return [f"{label}: {format_all_nodes(node_ids)}." for label, node_ids in node_ids_by_label.items() if node_ids]


def _build(
    context: RunContext,
    kind: EventKind,
    message: str,
    node_id: int | None = None,
    *,
    seen: Sequence[str] = (),
    go_on: Sequence[Item] = (),
    closing: Section | None = None,
    shows_seen: bool = True,
    needs_repair_first: bool = False,
    can_go_back: bool = True,
    imbalance: Imbalance | Unknown | None = None,
    **fields: Any,
) -> Event:
    state = context.state
    has_begun = state.approval is not None and kind is not EventKind.REFUSED and not context.options.dry_run
    overrides = report_overrides(context, kind) if has_begun else OverrideReport()
    rollback = Rollback()
    script = None
    go_back: list[Item] = []
    if has_begun and can_go_back:
        rollback = plan_rollback(context)
        script = rollback_script.format_script(context, rollback, is_private=False) if rollback.nodes else None
        go_back = _offer_rollback(context, rollback, script)

    reasons = list(map(Item, seen[:_MAX_PRINTED_REASONS]))
    if len(seen) > len(reasons):
        reasons.append(Item(f"There are {len(seen) - len(reasons)} more."))
    way_back = [Section("To go back", go_back)]
    way_on = [
        Section("Reasons" if kind is EventKind.REFUSED else "Seen", reasons if shows_seen else []),
        Section("To go on", go_on),
    ]
    sections = [
        Section("Restarts", list(map(Item, describe_progress(context))) if has_begun else []),
        Section("Accepted losses", describe_accepted_losses(state)),
        Section("Not verified", summarize_gaps(state, context.final_offset_gaps) if has_begun else []),
        Section("Limits of every run", summarize_limits(state) if has_begun else []),
        Section("Leaders", _describe_imbalance(imbalance, state)),
        overrides.as_section(),
        # An operator runs the first command of an ending, and going back is the usual reaction to a failure.
        *(way_on + way_back if needs_repair_first else way_back + way_on),
        *([] if closing is None else [closing]),
    ]
    fields |= {
        "seen": list(seen),
        "doneNodeIds": state.restarted_ids,
        "pendingNodeIds": state.begun_ids,
        "notVerified": list_gaps(state, context.final_offset_gaps),
        "acceptedLosses": list_accepted_losses(state),
        "misplacedLeaders": imbalance.partition_count if isinstance(imbalance, Imbalance) else None,
        "electLeaders": imbalance.command if isinstance(imbalance, Imbalance) else None,
        "goOn": _join(go_on),
        "goBack": _join(go_back),
        "goBackRestarts": [node.as_json(context) for node in rollback.nodes],
        "goBackScript": script,
        **overrides.as_json(),
    }
    if node_id is None and state.begun_ids:
        node_id = state.begun_ids[0]
    return Event(kind, message, node_id, fields, [section for section in sections if section.items])


def _describe_imbalance(imbalance: Imbalance | Unknown | None, state: State) -> list[Item]:
    if isinstance(imbalance, Unknown):
        return [Item(f"Their balance is unknown: {imbalance.reason.rstrip('.')}.")] if state.restarted else []
    if imbalance is None:
        return []
    items = []
    if imbalance.command is not None:
        partitions = format_count(len(imbalance.movable), "partition")
        brokers = format_names("broker", sorted({partition.replicas[0] for partition in imbalance.movable}))
        text = (
            "They are not balanced. Leave them if you keep leaders off a broker on purpose. "
            f"Otherwise Kafka's own tool moves {partitions} back to {brokers}, all at once:"
        )
        items.append(Item(text, [imbalance.command]))
    if imbalance.withheld:
        partitions = format_names("partition", imbalance.withheld)
        text = (
            f"Keep the present leader of {partitions}. The preferred replica lacks old records, or may, and its "
            "election would delete those records on all replicas."
        )
        items.append(Item(text))
    return items


def _offer_rollback(context: RunContext, rollback: Rollback, script: str | None) -> list[Item]:
    """Save the script, or delete one that no longer applies, and return the instructions.

    ``script`` is the form that may be printed.
    """
    if script is None:
        rollback_script.delete_script(context)
        if rollback.obstacle is not None:
            return [Item(f"{rollback.obstacle} Repair the nodes instead.")]
        return [
            *warn_of_election(context.state),
            Item("No restart is on record. Roll back any node that you upgraded earlier, one at a time."),
            *rollback.cautions,
            Item(f"Afterwards, delete {context.options.state_file}."),
        ]

    items = warn_of_election(context.state)
    try:
        rollback_script.save_script(context, rollback)
    except OSError as error:
        text = f"{rollback_script.name_script(context)} cannot be written: {error.strerror}. Save this as that file:"
        items.append(Item(text, script.splitlines()))
    if work := rollback_script.list_manual_work(rollback):
        items.append(Item("No run stores the old configs, so first do this yourself:", details=work))

    node_ids = [node.change.node_id for node in rollback.nodes]
    text = f"This script rolls back {format_all_nodes(node_ids)}, and stops at the first failure."
    if rollback_script.list_old_releases(rollback):
        text += " Give it the exact old version, which Kafka does not show."
    text += " Repair a failed disk or host first. For a node whose process has ended, set DOWN=ID."
    return [*items, *rollback.cautions, Item(text, [rollback_script.format_usage(context, rollback)])]


def _join(items: Sequence[Item]) -> str | None:
    lines = [line for item in items for line in (item.text, *map(str, item.details), *item.commands)]
    return "\n".join(lines) or None
