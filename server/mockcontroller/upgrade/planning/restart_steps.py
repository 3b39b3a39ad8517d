"""Plans the restart steps: which nodes to restart, and with which changes.

``mockcontroller.upgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from kafkaproto.constants import QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import METADATA_VERSION
from mockcontroller.decisions.release_changes import FULL_BROKER_REGISTRATION, STATIC_VOTER_EDITS
from mockcontroller.metadata.features import PRE_MIGRATION
from mockcontroller.upgrade.checks.config_hazards import find_static_hazards
from mockcontroller.upgrade.checks.patches import choose_patch
from mockcontroller.upgrade.checks.rules.conversion import converts_quorum
from mockcontroller.upgrade.checks.rules.nodes import lacks_registration
from mockcontroller.upgrade.checks.rules.quorum import may_be_declared_gone
from mockcontroller.upgrade.checks.rules.startup import SNAPSHOT_FILES
from mockcontroller.upgrade.checks.rules.voter_lists import complete_voter_list, list_missing_voters
from mockcontroller.upgrade.facts.members import Member
from mockcontroller.upgrade.facts.node_settings import read_bootstrap_servers, read_setting, read_voter_list
from mockcontroller.upgrade.facts.situation import Situation
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.planning.restart_order import order_restarts
from mockcontroller.upgrade.planning.steps import Phase, Restart, Step
from mockcontroller.upgrade.planning.transitions import list_next_voters
from mockcontroller.upgrade.text.wording import format_names

_SNAPSHOT_INTERVAL_CONFIG = "metadata.log.max.record.bytes.between.snapshots"
_FORCED_SNAPSHOT_INTERVAL_BYTES = "1024"
"""An interval that is small enough to make a node write a snapshot soon after it starts."""
_MIGRATION_CONFIGS = ("zookeeper.metadata.migration.enable", "zookeeper.connect")
_VOTER_REPORT_S = 10
"""The time that the voters get to report their kraft.version ranges, without which a leader rejects the conversion."""

Edits = Mapping[int, Mapping[str, str | None]]
"""Changes to server.properties, by node id."""


def plan_unfinished_migration(situation: Situation) -> Step | None:
    """Plan the work that remains before a ZooKeeper migration can be finalized, or return ``None`` if none remains."""
    unmigrated_ids = [member.node_id for member in situation.broker_members if _is_in_zookeeper_mode(member)]
    if not unmigrated_ids and situation.log.migration_state != PRE_MIGRATION:
        return None
    brokers = format_names("broker", unmigrated_ids) if unmigrated_ids else "the brokers"
    about = f"Continue the ZooKeeper migration: move {brokers} to KRaft mode. Then make a new plan."
    return Step(command="", about=about)


def _is_in_zookeeper_mode(member: Member) -> bool:
    """Return whether the member is a broker in ZooKeeper mode.

    Such a broker registers its inter.broker.protocol.version as its only level of metadata.version.
    """
    if member.broker is None or isinstance(member.broker.ranges, Unknown):
        return False
    if METADATA_VERSION not in member.broker.ranges:
        return False
    lowest, highest = member.broker.ranges[METADATA_VERSION]
    return lowest == highest


def plan_migration_restarts(situation: Situation) -> Step:
    """Plan the step that finalizes the ZooKeeper migration by restarting the controllers without its configs."""
    controllers = [member for member in situation.members.values() if member.controller is not None]
    removals = dict.fromkeys(_MIGRATION_CONFIGS, None)
    restarts = [replace(_plan_early_restart(situation, member), properties=removals) for member in controllers]
    restarts = order_restarts(situation, restarts)

    about = "Finalize the ZooKeeper migration, after which there is no return to ZooKeeper."
    about += f" {_describe_restarts(situation, restarts)}"
    return Step(command="", about=about, has_way_back=False, restarts=tuple(restarts))


def plan_snapshot_restarts(situation: Situation) -> Step:
    """Plan the step that makes each node write a snapshot, so that it never replays the old metadata.version again."""
    properties = {_SNAPSHOT_INTERVAL_CONFIG: _FORCED_SNAPSHOT_INTERVAL_BYTES}
    restarts = [_plan_early_restart(situation, member) for member in situation.outdated]
    restarts = [replace(restart, properties=properties, awaits_snapshot=True) for restart in restarts]
    restarts = order_restarts(situation, restarts)

    about = (
        f"Each node needs a metadata snapshot ({SNAPSHOT_FILES}) that was written after metadata.version was raised. "
        f"Wait until it has one, or force one: {_describe_restarts(situation, restarts)}"
    )
    return Step(command="", about=about, restarts=tuple(restarts))


def list_snapshot_settings(situation: Situation) -> Edits:
    """Return the edits that restore the setting that `plan_snapshot_restarts` changes.

    The setting is removed from a file in which it was not set, or in which its value is unknown.
    """
    edits: dict[int, Mapping[str, str | None]] = {}
    for member in situation.outdated:
        value = read_setting(member.config.next, _SNAPSHOT_INTERVAL_CONFIG)
        if isinstance(value, Unknown) or not value:
            edits[member.node_id] = {_SNAPSHOT_INTERVAL_CONFIG: None}
        else:
            edits[member.node_id] = {_SNAPSHOT_INTERVAL_CONFIG: value}
    return edits


def plan_starts(situation: Situation) -> Step | None:
    """Plan the step that starts the nodes that are down, or return ``None`` if no node is down.

    The nodes keep their present binaries, which the preparation for the upgrade needs.
    """
    members = [member for member in situation.members.values() if member.has_down_role]
    restarts = [_plan_early_restart(situation, member) for member in members]
    return _build_step(situation, restarts, Phase.PREPARE)


def plan_voter_list_restarts(situation: Situation) -> Step | None:
    """Plan a restart of the non-voters whose list lacks a voter, or return ``None`` if there are none."""
    restarts = []
    for member in situation.members.values():
        if not member.is_voter and list_missing_voters(situation, member):
            voter_list = complete_voter_list(situation, member)
            if voter_list is not None:
                restarts.append(Restart(member.node_id, properties={STATIC_VOTERS: voter_list}))
    return _build_step(situation, restarts, Phase.PREPARE, "Each node must list every voter before the leader changes.")


def plan_rolling_restart(situation: Situation, edits: Edits, *, only_down: bool = False) -> Step | None:
    """Plan the step that restarts each node at most once, with all the changes that the node needs.

    Nodes that are down are always started. With ``only_down``, no other node is restarted. Returns ``None`` if no node
    needs a restart.
    """
    restarts = []
    for member in situation.members.values():
        restart = _plan_restart(situation, member, edits.get(member.node_id, {}))
        is_needed = restart.changes_node or situation.is_outdated(member) or member.node_id in edits
        is_needed = is_needed or lacks_registration(situation, member)
        if member.has_down_role or (is_needed and not only_down):
            restarts.append(restart)
    return _build_step(situation, restarts, Phase.RESTART)


def plan_second_restart(situation: Situation) -> Step | None:
    """Plan a restart of the brokers that still lack features after the rolling restart, if there are any."""
    restarts = [Restart(member.node_id) for member in situation.outdated if member.broker is not None]
    reason = (
        f"A broker that started under a controller before {FULL_BROKER_REGISTRATION} must register its features again."
    )
    return _build_step(situation, restarts, Phase.RESTART, reason)


def _plan_restart(situation: Situation, member: Member, edits: Mapping[str, str | None]) -> Restart:
    """Plan a node's part in the rolling restart: its config changes, its voter list and its new binaries."""
    properties = dict(edits)
    for hazard in find_static_hazards(situation, member):
        properties.update(hazard.fix)

    dropped_ids = _list_dropped_voters(situation, member)
    if dropped_ids and list_next_voters(situation, member).issubset(dropped_ids):
        properties.update(_replace_empty_voter_list(situation, member))

    restart = Restart(member.node_id, properties=properties, drop_voters=dropped_ids)
    release = situation.goal.release
    if release is None or not situation.needs_new_binaries(member):
        return restart
    patch = choose_patch(situation, release)
    return replace(restart, release=release, minimum_version=patch.minimum, recommended_version=patch.recommended)


def _plan_early_restart(situation: Situation, member: Member) -> Restart:
    """Plan a restart that keeps the present binaries, and precedes the rolling restart."""
    # Until a static voter drops the gone voters, they count in its elections, and so in each later restart.
    counts_gone_voters = situation.facts.quorum.is_dynamic is False and member.is_voter
    # A downgrade has no rolling restart in which the other voters would follow.
    may_drop = not situation.is_downgrade and not member.predates(STATIC_VOTER_EDITS)
    if counts_gone_voters and may_drop:
        return Restart(member.node_id, drop_voters=_list_dropped_voters(situation, member))
    return Restart(member.node_id)


def _list_dropped_voters(situation: Situation, member: Member) -> tuple[int, ...]:
    """Return the ids to remove from the node's ``controller.quorum.voters``."""
    # An id that the file no longer has, but that the running node still uses, needs the restart too.
    listed_ids = list_next_voters(situation, member) | situation.list_configured_voters(member.node_id)
    if isinstance(read_voter_list(member.config.next), Unknown):
        # The file may have any id that another voter lists, and removing an id that the file lacks is harmless.
        listed_ids |= situation.listed_ids
    return tuple(sorted(node_id for node_id in listed_ids if _is_leaving(situation, node_id)))


def _is_leaving(situation: Situation, controller_id: int) -> bool:
    """Return whether the id belongs to a known controller that will not run after the plan."""
    if controller_id not in situation.facts.controllers:
        return False
    member = situation.members.get(controller_id)
    return member is None or member.controller is None


def _replace_empty_voter_list(situation: Situation, member: Member) -> Mapping[str, str | None]:
    """Return the edit that gives bootstrap servers to a node whose voter list becomes empty, if it has none yet.

    A node does not start unless it has a voter list or bootstrap servers.
    """
    if not situation.is_dynamic or read_bootstrap_servers(member.config.next) != ():
        return {}
    addresses = []
    for voter in situation.voters.values():
        if voter.endpoints:
            _, host, port = voter.endpoints[0]
            addresses.append(str(Address(host, port)))
    return {QUORUM_BOOTSTRAP_SERVERS: ",".join(addresses)}


def _build_step(situation: Situation, restarts: Sequence[Restart], phase: Phase, reason: str = "") -> Step | None:
    """Order the restarts and describe them as one step, or return ``None`` if there are no restarts."""
    if not restarts:
        return None
    restarts = order_restarts(situation, restarts)

    sentences = [reason] if reason else []
    sentences.append(_describe_restarts(situation, restarts))
    sentences += _list_cautions(situation, restarts)

    pause_s = 0
    if converts_quorum(situation) and len(situation.voter_ids) > 1:
        pause_s = _VOTER_REPORT_S
        sentences.append(f"Finally, allow the voters {pause_s} s to report to the leader.")
    return Step(command="", about=" ".join(sentences), phase=phase, restarts=tuple(restarts), pause_s=pause_s)


def _describe_restarts(situation: Situation, restarts: Sequence[Restart]) -> str:
    """Describe the order of the restarts, and the changes to make on each node."""
    order = _describe_order(situation, restarts)
    ids_by_changes: dict[str, list[int]] = {}
    for restart in restarts:
        changes = _describe_changes(restart)
        ids_by_changes.setdefault(changes, []).append(restart.node_id)
    if len(ids_by_changes) == 1:
        common_changes = next(iter(ids_by_changes))
        return f"{order}: {common_changes}."

    sentences = [f"{order}."]
    for changes, node_ids in ids_by_changes.items():
        sentences.append(f"On {_format_all_nodes(node_ids)}: {changes}.")
    return " ".join(sentences)


def _describe_order(situation: Situation, restarts: Sequence[Restart]) -> str:
    node_ids = [restart.node_id for restart in restarts]
    down_ids = [node_id for node_id in node_ids if situation.members[node_id].is_down]
    running_ids = [node_id for node_id in node_ids if node_id not in down_ids]

    actions = []
    if down_ids:
        actions.append(f"start {_format_all_nodes(down_ids)}")
    if len(running_ids) > 1:
        actions.append(f"restart {_format_all_nodes(running_ids)} one at a time in this order")
    elif running_ids:
        actions.append(f"restart {_format_all_nodes(running_ids)}")
    if not actions:
        return "Restart each node"
    return ", then ".join(actions).capitalize()


def _format_all_nodes(node_ids: Sequence[int]) -> str:
    """Format the node ids without truncating the list, since the operator has to act on every node."""
    return format_names("node", node_ids, limit=len(node_ids))


def _describe_changes(restart: Restart) -> str:
    if restart.release is None:
        changes = ["keep the current release"]
    else:
        changes = [f"install Kafka {restart.minimum_version} or a later {restart.release}.x"]

    for name, value in restart.properties.items():
        if value is None:
            changes.append(f"remove {name}")
        else:
            changes.append(f"set {name}={value}")
    if restart.drop_voters:
        changes.append(f"remove {format_names('id', restart.drop_voters)} from {STATIC_VOTERS}")
    return ", ".join(changes)


def _list_cautions(situation: Situation, restarts: Sequence[Restart]) -> list[str]:
    """Return the sentences that the operator should read before these restarts."""
    members = [situation.members[restart.node_id] for restart in restarts]
    new_release = next((restart.release for restart in restarts if restart.release), None)

    cautions = []
    if new_release is not None:
        cautions += [f"{reason}." for reason in choose_patch(situation, new_release).reasons]
    if new_release is not None and situation.is_strimzi:
        version = choose_patch(situation, new_release).minimum
        cautions.append(
            f"Under Strimzi, set spec.kafka.version to {version} or later in the Kafka resource, "
            "and keep spec.kafka.metadataVersion at the present level; the operator then restarts the nodes."
        )
    if any(member.is_down and may_be_declared_gone(situation, member) for member in members):
        cautions.append("If a node that is down is permanently gone, plan again with --gone ID.")

    unknown_release_ids = [member.node_id for member in members if isinstance(member.release, Unknown)]
    if unknown_release_ids and new_release is not None:
        nodes = format_names("node", unknown_release_ids)
        cautions.append(f"Keep the binaries of {nodes} if they are {new_release} or later already.")
    return cautions
