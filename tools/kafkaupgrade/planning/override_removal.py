"""Chooses the changes of dynamic configs that put overridden edits into effect.

Another node's value changes only if its file already has the new one, and a remark then names it.
The edited nodes must run with their new files. docs/dev/kafka-behaviour.md has the deletions that Kafka rejects.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, ConfigResourceType
from kafkaproto.common.wording import format_names
from kafkaproto.config.builtin import synonyms
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from kafkaproto.schema.config_facts import listener_suffix
from kafkaproto.schema.secrets import is_open
from kafkaupgrade.checks.overridden_edits import (
    ELECTION_CONFIGS,
    SECURITY_PREFIXES,
    OverriddenEdit,
    is_same_value,
    list_store_configs,
    normalize,
    read_file_value,
    select_overrides,
)
from kafkaupgrade.checks.reconfiguration import is_thread_pool
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_KEEPS_SYNONYMS = "3.8"
"""An earlier broker may give its logs the default after a deletion, although its file has the time in another unit."""


class Removal(NamedTuple):
    """How the edits of one config take effect. Without ``changes``, only the operator can decide that."""

    changes: Mapping[Resource, Mapping[str, str | None]] = {}
    """The new values, where ``None`` deletes one."""
    remark: str = ""
    side_effects: Sequence[OverriddenEdit] = ()
    """The values of unedited files that lose their override too."""


def list_bystanders(situation: Situation, edits: Sequence[OverriddenEdit]) -> list[Member]:
    """Return the other nodes to which deleting the cluster-wide value may give one that nobody has asked for."""
    name = edits[0].name
    cluster_wide = edits[0].stored.cluster_wide.get(name)
    if cluster_wide is None:
        return []
    wanted = {normalize(name, text) for text in (cluster_wide, *(edit.value.text for edit in edits))}
    bystanders = []
    for member in situation.members.values():
        stored = select_overrides(situation, member)
        uses_cluster_wide = name in stored.cluster_wide and name not in stored.own
        fallback = normalize(name, read_file_value(member.config.current, name).text)
        if uses_cluster_wide and (member.config.is_from_file or fallback not in wanted):
            bystanders.append(member)
    return bystanders


def plan_removal(situation: Situation, edits: Sequence[OverriddenEdit]) -> Removal:
    """Plan the changes for the edits of one config."""
    removal = _choose_changes(situation, edits)
    others = _list_side_effects(situation, edits) if ALL_BROKERS in removal.changes else []
    if not others:
        return removal
    nodes = format_names("node", (other.node_id for other in others))
    remark = f"{removal.remark} The new value will also apply to {nodes}, where no edit was seen."
    return Removal(removal.changes, remark.lstrip(), others)


def _list_side_effects(situation: Situation, edits: Sequence[OverriddenEdit]) -> list[OverriddenEdit]:
    name = edits[0].name
    others = []
    for node_id in sorted(situation.members.keys() - {edit.node_id for edit in edits}):
        member = situation.members[node_id]
        stored = select_overrides(situation, member)
        if name in stored.cluster_wide and name not in stored.own:
            others.append(OverriddenEdit(node_id, name, stored, read_file_value(member.config.current, name)))
    return [other for other in others if other.is_overridden]


def _choose_changes(situation: Situation, edits: Sequence[OverriddenEdit]) -> Removal:
    name = edits[0].name
    if any(edit.value.is_default for edit in edits):
        return Removal(
            remark="A line may be missing by mistake, so delete the dynamic value only if you want the default."
        )

    deletions = {_name_resource(edit): _list_deletions(situation, edit) for edit in edits if name in edit.stored.own}
    is_cluster_wide = name in edits[0].stored.cluster_wide
    bystanders = list_bystanders(situation, edits)
    obstacle = _find_obstacle(situation, edits, bystanders)
    if obstacle is None:
        changes = {ALL_BROKERS: {name: None}, **deletions} if is_cluster_wide else deletions
        return Removal(changes, _describe_limits(edits))

    texts = {edit.value.text for edit in edits}
    if not is_open(name) or not all(remedies.fits_command_line({name: text}) for text in texts):
        return Removal(remark=f"{obstacle} Set the file's value for each edited node with an admin client.")
    needs_one_value = name in ELECTION_CONFIGS
    has_bystander = any(member.broker is not None or not needs_one_value for member in bystanders)
    if is_cluster_wide and len(texts) == 1 and not has_bystander and _do_brokers_agree(situation, edits[0]):
        return Removal({ALL_BROKERS: {name: texts.pop()}, **deletions}, f"{obstacle} Alter it instead.")
    if needs_one_value:
        return Removal(remark=f"{obstacle} The brokers' files differ, so choose one value, and set it cluster-wide.")
    alterations = {_name_resource(edit): {name: edit.value.text} for edit in edits}
    return Removal(alterations, f"{obstacle} Set it for each edited node instead.")


def _name_resource(edit: OverriddenEdit) -> Resource:
    return Resource(ConfigResourceType.BROKER, str(edit.node_id))


def _do_brokers_agree(situation: Situation, edit: OverriddenEdit) -> bool:
    values = (read_file_value(member.config.current, edit.name) for member in situation.broker_members)
    return all(is_same_value(edit.name, value.text, edit.value.text) for value in values)


def _list_deletions(situation: Situation, edit: OverriddenEdit) -> Mapping[str, str | None]:
    """A store opens only with its own type and passwords, and only the log shows which secrets are dynamic."""
    hides_secrets = isinstance(situation.facts.log, Unknown)
    of_store = list_store_configs(edit.name)
    names = [name for name in of_store if name in edit.stored.own or (hides_secrets and not is_open(name))]
    return dict.fromkeys([edit.name, *names])


def _find_obstacle(situation: Situation, edits: Sequence[OverriddenEdit], bystanders: Sequence[Member]) -> str | None:
    """Return why the dynamic value must not simply be deleted."""
    name = edits[0].name
    levels = situation.facts.levels
    if name == MIN_INSYNC_REPLICAS and (isinstance(levels, Unknown) or levels.get(ELIGIBLE_LEADER_REPLICAS_VERSION)):
        return "With eligible leader replicas, Kafka rejects its deletion."
    if bystanders:
        nodes = format_names("node", (member.node_id for member in bystanders))
        return f"Deleting the cluster-wide value would also affect {nodes}."
    for member in situation.broker_members:
        source = read_file_value(member.config.current, name).source
        if source in synonyms(name)[1:] and member.predates(_KEEPS_SYNONYMS):
            return f"After a deletion, Kafka before {_KEEPS_SYNONYMS} may ignore {source}."
    return None


def _describe_limits(edits: Sequence[OverriddenEdit]) -> str:
    name = edits[0].name
    remarks = []
    if any(edit.replaces_hidden_value for edit in edits):
        remarks.append("Kafka hides the earlier value, so first make sure that the file has the newer one.")
    if name.startswith(SECURITY_PREFIXES):
        remarks.append("The listeners follow only at a restart after the broker's next metadata snapshot.")
    if list_store_configs(name):
        remarks.append(
            "If a broker rejects the file's store, as for a certificate with fewer names, "
            "run its command with --bootstrap-controller, and restart it again."
        )
    return " ".join(remarks)


def format_commands(situation: Situation, removals: Iterable[Removal]) -> list[str]:
    """Return the commands, in the order in which they must run."""
    # Kafka validates the configs of a resource together, such as a retention and its local part.
    merged: dict[Resource, dict[str, str | None]] = {}
    for removal in removals:
        for resource, changes in removal.changes.items():
            merged.setdefault(resource, {}).update(changes)

    commands = []
    # The cluster-wide resource sorts first. Otherwise a broker would briefly get the value that its own has hidden.
    for resource, changes in sorted(merged.items()):
        members = [situation.members[int(resource.name)]] if resource.name else list(situation.members.values())
        at = _choose_connection(situation, members)
        for name in changes:
            sizes = _list_sizes(situation, resource, members, name)
            commands += [remedies.alter_configs(resource, {name: str(size)}, at) for size in sizes]
        commands.append(remedies.alter_configs(resource, changes, at))
    return commands


def _choose_connection(situation: Situation, members: Sequence[Member]) -> remedies.Connection:
    """Prefer brokers, since a controller also stores a change that they cannot apply."""
    at = situation.connection
    brokers = [member.broker for member in members if member.broker is not None]
    if any(broker.address is not None for broker in brokers):
        return at._replace(options=at.broker_options)
    return at if brokers else at._replace(options=at.controller_options)


def _list_sizes(situation: Situation, resource: Resource, members: Sequence[Member], name: str) -> Iterator[int]:
    """Yield the sizes through which a thread pool must pass, since one change can at most double or halve it."""
    if not is_thread_pool(listener_suffix(name) or name):
        return
    size = 0
    targets = []
    for member in members:
        stored = select_overrides(situation, member)
        target = read_file_value(member.config.current, name).text or ""
        if name in stored.names and target.isdecimal() and (resource.name or name not in stored.own):
            size = int({**stored.cluster_wide, **stored.own}[name])
            targets.append(int(target))
    while size and max(targets) > size * 2 and min(targets) >= size:
        size *= 2
        yield size
    while size and min(targets) < size // 2 and max(targets) <= size:
        size //= 2
        yield size
