"""Reports the edits of a rollout that dynamic configs override, and the commands that put them into effect.

An edit is *announced* if ``--server-properties`` has it. Any other edit shows only after the node's restart, as a
difference from the values that `OverrideCheck` has recorded.

A node falls back to the file that it runs with when a dynamic config is deleted. So a config gets its commands only
when it *awaits* no node, which means that each edited node runs with its new file.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kafkaproto.common.wording import format_names
from kafkaupgrade.checks.overridden_edits import (
    OverriddenEdit,
    describe_edits,
    find_overridden_edits,
    group_by_name,
    is_same_value,
    list_store_configs,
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


class _RolloutEdit(NamedTuple):
    """An overridden edit, and how far the rollout has brought it."""

    edit: OverriddenEdit
    is_loaded: bool
    """Whether the node runs with the edited file."""


class OverriddenConfig(NamedTuple):
    """What an ending says about one dynamic config."""

    name: str
    node_ids: list[int]
    """The nodes whose edits the config overrides."""
    awaited_ids: list[int]
    """The nodes that must first run with their new files."""
    message: str

    def as_json(self) -> dict[str, object]:
        """Return its entry of ``overriddenConfigs``."""
        return {
            "name": self.name,
            "nodeIds": self.node_ids,
            "awaitedNodeIds": self.awaited_ids,
            "message": self.message,
        }


class OverrideReport(NamedTuple):
    """The overridden configs, and the commands for those that await no node."""

    configs: Sequence[OverriddenConfig] = ()
    commands: Sequence[str] = ()

    def as_section(self) -> Section:
        """Return its part of an ending's text."""
        items = [Item(config.message) for config in self.configs]
        if self.commands:
            order = "this" if len(self.commands) == 1 else "these in order, and stop if one fails"
            items.append(Item(f"To put the files' values into effect, run {order}:", list(self.commands)))
        return Section("Not in effect", items)

    def as_json(self) -> dict[str, object]:
        """Return its fields of an ending."""
        entries = [config.as_json() for config in self.configs]
        return {"overriddenConfigs": entries, "overrideCommands": list(self.commands)}


def report_overrides(context: RunContext, kind: EventKind) -> OverrideReport:
    """Return the report for an ending of this kind."""
    if context.last_facts is None:
        return OverrideReport()
    state = context.state
    situation = Situation(context.last_facts, Goal(gone=context.gone_ids))
    rollout_edits = [each for member in situation.members.values() for each in _find_edits(situation, state, member)]
    all_edits = [each.edit for each in rollout_edits]
    unloaded_edits = [each.edit for each in rollout_edits if not each.is_loaded]

    configs = []
    removals = []
    for name, edits in group_by_name(all_edits).items():
        # The configs of a store are deleted together.
        related_names = {name, *list_store_configs(name)}
        awaited_ids = {edit.node_id for edit in unloaded_edits if edit.name in related_names}
        if kind not in _AFTER_ALL_RESTARTS:
            awaited_ids |= _list_unannounced(situation, state, name)

        if awaited_ids:
            nodes = format_names("node", sorted(awaited_ids))
            remark = f"Keep the dynamic value for now: {nodes} must first run with the new file."
        elif kind not in _WITH_COMMANDS:
            remark = "Keep the dynamic value until a run has ended without a failure."
        else:
            removal = _plan_guarded_removal(context, situation, edits)
            removals.append(removal)
            remark = removal.remark
        message = f"{describe_edits(edits)} {remark}".rstrip()
        node_ids = [edit.node_id for edit in edits]
        configs.append(OverriddenConfig(name, node_ids, sorted(awaited_ids), message))
    return OverrideReport(configs, format_commands(situation, removals))


def _plan_guarded_removal(context: RunContext, situation: Situation, edits: Sequence[OverriddenEdit]) -> Removal:
    """Plan the removal, unless the dynamic value shields a node from an edit that would have stopped the run."""
    removal = plan_removal(situation, edits)
    harmful = [edit for edit in (*edits, *removal.side_effects) if _find_harm(edit)]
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
    has_same_value = is_same_value(edit.name, announced.text, edit.value.text)
    return edit.node_id in situation.facts.config_files and has_same_value


def _find_edits(situation: Situation, state: State, member: Member) -> Iterator[_RolloutEdit]:
    """Yield the overridden edits of a node: those that its restart has shown, and those that are only announced."""
    if not shows_running_file(member):
        return
    stored = select_overrides(situation, member)
    old_values = get_old_file(state, member.node_id)["file_values"]
    is_pending = member.node_id in state.pending
    is_done = member.node_id in state.restarted_ids
    announced = {edit.name: edit for edit in find_overridden_edits(member, stored)}
    for name in sorted(stored.names):
        has_changed = name in old_values and old_values[name] != record_file_value(member, name)
        # What a done node shows counts for more than its announced file, which may predate the edits of COMMAND.
        if has_changed and (is_done or name not in announced):
            edit = OverriddenEdit(member.node_id, name, stored, read_file_value(member.config.current, name))
            if edit.is_overridden:
                yield _RolloutEdit(edit, is_loaded=not is_pending)
        elif name in announced:
            # A node that had loaded the edit would show the new value, unless Kafka hides that value. Only the restart
            # itself then vouches for it.
            edit = announced[name]
            yield _RolloutEdit(edit, is_loaded=is_done and edit.replaces_hidden_value)


def _list_unannounced(situation: Situation, state: State, name: str) -> set[int]:
    """Return the remaining nodes with this override whose next files are unknown, since COMMAND may edit them too."""
    node_ids = situation.members.keys() - situation.facts.config_files.keys() - set(state.restarted_ids)
    return {node_id for node_id in node_ids if name in select_overrides(situation, situation.members[node_id]).names}
