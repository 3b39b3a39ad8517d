"""Reports the edits of a rollout that dynamic configs override, and the commands that put them into effect."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from kafkaproto.common.wording import format_names
from kafkaupgrade.checks.overridden_edits import (
    OverriddenEdit,
    describe_edits,
    find_overridden_edits,
    group_by_name,
    list_store_configs,
    normalize,
    read_file_value,
    select_overrides,
)
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.override_removal import Removal, format_commands, plan_removal
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.config_harms import HarmKind, find_harm_kind
from kafkaupgrade.rollout.verification.override_check import get_old_file, record_file_value, shows_running_file
from kafkaupgrade.text.document import Item, Section

_AFTER_ALL_RESTARTS = (EventKind.HELD, EventKind.COMPLETED)
_WITH_COMMANDS = (*_AFTER_ALL_RESTARTS, EventKind.PAUSED, EventKind.MANUAL)
"""After any other ending the facts may be stale, and the operator may restore the old files."""


class OverrideReport(NamedTuple):
    """The JSON of each overridden config, and the commands for those that await no node."""

    entries: Sequence[dict[str, Any]] = ()
    commands: Sequence[str] = ()

    def as_section(self) -> Section:
        """Return its part of an ending's text."""
        items = [Item(entry["message"]) for entry in self.entries]
        if self.commands:
            order = "this" if len(self.commands) == 1 else "these in order, and stop if one fails"
            items.append(Item(f"To put the files' values into effect, run {order}:", list(self.commands)))
        return Section("Not in effect", items)

    def as_json(self) -> dict[str, object]:
        """Return its fields of an ending."""
        return {"overriddenConfigs": list(self.entries), "overrideCommands": list(self.commands)}


def report_overrides(context: RunContext, kind: EventKind) -> OverrideReport:
    """Return the report for an ending of this kind."""
    if context.last_facts is None:
        return OverrideReport()
    state = context.state
    situation = Situation(context.last_facts, Goal(gone=context.gone_ids))
    found = [result for member in situation.members.values() for result in _find_edits(situation, state, member)]
    entries = []
    removals = []
    for name, edits in group_by_name(edit for edit, _ in found).items():
        # The configs of a store are deleted together.
        related_names = {name, *list_store_configs(name)}
        awaited_ids = {edit.node_id for edit, is_loaded in found if edit.name in related_names and not is_loaded}
        if kind not in _AFTER_ALL_RESTARTS:
            awaited_ids |= _list_unannounced(situation, state, name)

        if awaited_ids:
            nodes = format_names("node", sorted(awaited_ids))
            remark = f"Keep the dynamic value for now: {nodes} must first run with the new file."
        elif kind not in _WITH_COMMANDS:
            remark = "Keep the dynamic value until a run has ended without a failure."
        else:
            removals.append(_plan_guarded_removal(context, situation, edits))
            remark = removals[-1].remark
        message = f"{describe_edits(edits)} {remark}".rstrip()
        node_ids = [edit.node_id for edit in edits]
        entries.append({"name": name, "nodeIds": node_ids, "awaitedNodeIds": sorted(awaited_ids), "message": message})
    return OverrideReport(entries, format_commands(situation, removals))


def _plan_guarded_removal(context: RunContext, situation: Situation, edits: Sequence[OverriddenEdit]) -> Removal:
    """Plan the removal, unless the dynamic value shields a node from an edit that would have stopped the run."""
    removal = plan_removal(situation, edits)
    harmful = list(filter(_find_harm, [*edits, *removal.side_effects]))
    if not harmful:
        return removal
    warning = f"Warning: with the file's value, node {harmful[0].node_id} {_find_harm(harmful[0])}."
    if all(_is_expected(context, situation, edit) for edit in harmful):
        return removal._replace(remark=f"{warning} {removal.remark}")
    return Removal(remark=f"{warning} Correct the file, or change the dynamic value yourself if you intend that.")


def _find_harm(edit: OverriddenEdit) -> HarmKind | None:
    return None if edit.value.text is None else find_harm_kind(edit.name, edit.dynamic_text, edit.value.text)


def _is_expected(context: RunContext, situation: Situation, edit: OverriddenEdit) -> bool:
    """Return whether the operator has accepted the edit, or has given a file with its value."""
    if not context.acceptances.changed_configs.isdisjoint([edit.name, edit.value.source]):
        return True
    file = situation.members[edit.node_id].config.next
    old_source = get_old_file(context.state, edit.node_id)["sources"].get(edit.name)
    # A missing line announces no value, even if a synonym then applies.
    if isinstance(file, Unknown) or (old_source and old_source not in file):
        return False
    announced = read_file_value(file, edit.name)
    has_same_value = normalize(edit.name, announced.text) == normalize(edit.name, edit.value.text)
    return edit.node_id in situation.facts.config_files and has_same_value


def _find_edits(situation: Situation, state: State, member: Member) -> Iterator[tuple[OverriddenEdit, bool]]:
    """Yield each overridden edit of a node, and whether the node runs with it."""
    if not shows_running_file(member):
        return
    stored = select_overrides(situation, member)
    old_values = get_old_file(state, member.node_id)["file_values"]
    is_pending = member.node_id in state.pending
    is_done = member.node_id in state.restarted_ids
    announced = {edit.name: edit for edit in find_overridden_edits(member, stored)}
    for name in sorted(stored.names):
        has_changed = name in old_values and old_values[name] != record_file_value(member, name)
        # The operator's copy of a done node's file may predate the edits of COMMAND.
        if has_changed and (is_done or name not in announced):
            edit = OverriddenEdit(member.node_id, name, stored, read_file_value(member.config.current, name))
            if edit.is_overridden:
                yield edit, not is_pending
        elif name in announced:
            # Only the restart itself vouches for a hidden value.
            yield announced[name], is_done and not announced[name].is_certain


def _list_unannounced(situation: Situation, state: State, name: str) -> set[int]:
    """Return the remaining nodes with this override whose next files are unknown, since COMMAND may edit them too."""
    node_ids = situation.members.keys() - situation.facts.config_files.keys() - set(state.restarted_ids)
    return {node_id for node_id in node_ids if name in select_overrides(situation, situation.members[node_id]).names}
