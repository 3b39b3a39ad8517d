"""Describes a restart step: the order of its nodes, what to install, and the edits to each node's file."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaupgrade.checks.patches import choose_patch
from kafkaupgrade.facts.config_files import ConfigFile
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.batches import explain_single_restarts
from kafkaupgrade.planning.steps import Batch, Restart
from kafkaupgrade.text.document import Detail
from kafkaupgrade.text.phrases import format_all_nodes


def describe_restarts(situation: Situation, restarts: Sequence[Restart], batches: Sequence[Batch] = ()) -> str:
    """Return a sentence on the order of the restarts, and on the binaries to start with."""
    order = _describe_order(situation, restarts, batches)
    upgrades = [restart for restart in restarts if restart.release is not None]
    if not upgrades:
        return f"{order}: keep the current release."
    installation = f"install Kafka {upgrades[0].recommended_version}"
    if len(upgrades) < len(restarts):
        installation += f" only on {format_all_nodes([restart.node_id for restart in upgrades])}"
    return f"{order}: {installation}."


def _describe_order(situation: Situation, restarts: Sequence[Restart], batches: Sequence[Batch]) -> str:
    node_ids = [restart.node_id for restart in restarts]
    members = [situation.members[node_id] for node_id in node_ids]
    down_ids = [member.node_id for member in members if member.is_down and not member.is_starting_broker]
    running_ids = [node_id for node_id in node_ids if node_id not in down_ids]

    actions = []
    if down_ids:
        actions.append(f"start {format_all_nodes(down_ids)}")
    if batches:
        actions.append(
            f"restart nodes {_format_batches(running_ids, batches)} in this order, those in brackets at once"
        )
    elif len(running_ids) > 1:
        actions.append(f"restart {format_all_nodes(running_ids)} one at a time in this order")
    elif running_ids:
        actions.append(f"restart {format_all_nodes(running_ids)}")
    if not actions:
        return "Restart each node"
    return ", then ".join(actions).capitalize()


def _format_batches(node_ids: Sequence[int], batches: Sequence[Batch]) -> str:
    first_ids = {batch.node_ids[0] for batch in batches}
    last_ids = {batch.node_ids[-1] for batch in batches}
    entries = []
    for node_id in node_ids:
        opening = "[" if node_id in first_ids else ""
        closing = "]" if node_id in last_ids else ""
        entries.append(f"{opening}{node_id}{closing}")
    return ", ".join(entries)


def list_batch_details(situation: Situation, restarts: Sequence[Restart], batches: Sequence[Batch]) -> list[Detail]:
    """Return a paragraph on the batches, or on their absence, if the operator has asked for any."""
    if batches:
        return [
            Detail("The brokers of a batch share no partition now. apply checks that again, but ok-to-stop does not.")
        ]
    if situation.goal.batch_size == 1 or len(restarts) == 1:
        return []
    return [Detail(f"No batch is possible. {explain_single_restarts(situation, restarts)}")]


def list_details(situation: Situation, restarts: Sequence[Restart]) -> tuple[Detail, ...]:
    """Return the cautions about the binaries, and the edits. Nodes with the same edit share its paragraph."""
    details = list_patch_cautions(situation, restarts)
    upgraded_members = [situation.members[restart.node_id] for restart in restarts if restart.release is not None]
    unknown_ids = [member.node_id for member in upgraded_members if isinstance(member.release, Unknown)]
    if unknown_ids:
        nodes = format_all_nodes(unknown_ids)
        details.append(Detail(f"Keep the binaries of {nodes} if they are {situation.goal.release} or later already."))

    ids_by_edit: dict[Detail, list[int]] = {}
    for restart in restarts:
        for edit in _iter_file_edits(situation.facts.get_config_file(restart.node_id), restart):
            ids_by_edit.setdefault(edit, []).append(restart.node_id)
    for edit, node_ids in ids_by_edit.items():
        paths = dict.fromkeys(situation.facts.get_config_file(node_id).path for node_id in node_ids)
        details.append(edit._replace(text=f"In {', '.join(paths)} of {format_all_nodes(node_ids)}, {edit.text}"))
    return tuple(details)


def list_patch_cautions(situation: Situation, restarts: Sequence[Restart]) -> list[Detail]:
    """Return a paragraph on the patch releases to avoid, if the restarts install a release that has any."""
    release = next((restart.release for restart in restarts if restart.release), None)
    if release is None:
        return []
    patch = choose_patch(situation, release)
    if not patch.reasons:
        return []
    return [Detail(f"Use no patch release before {patch.minimum}. {'. '.join(patch.reasons)}.")]


def _iter_file_edits(file: ConfigFile, restart: Restart) -> Iterator[Detail]:
    yield from iter_edits(restart.properties, file.format_setting, file.format_name)
    if restart.drop_voters:
        yield Detail(f"remove {format_names('id', restart.drop_voters)} from {file.format_name(STATIC_VOTERS)}.")


def iter_edits(
    changes: Mapping[str, str | None],
    format_setting: Callable[[str, str], str],
    format_name: Callable[[str], str] = str,
) -> Iterator[Detail]:
    """Yield the settings to set and those to remove, one per line. Each text is the end of a sentence."""
    settings = tuple(format_setting(name, value) for name, value in changes.items() if value is not None)
    removed_names = tuple(format_name(name) for name, value in changes.items() if value is None)
    if settings:
        yield Detail("set:", settings)
    if removed_names:
        yield Detail("remove:", removed_names)
