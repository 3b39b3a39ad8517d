"""Chooses the restarts of a plan: which nodes, and with which changes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from kafkaproto.constants import QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import METADATA_VERSION
from mockcontroller.decisions.release_changes import FULL_BROKER_REGISTRATION, LOWEST_PATCHES, STATIC_VOTER_EDITS
from mockcontroller.metadata.features import PRE_MIGRATION
from mockcontroller.upgrade.config_hazards import find_static_hazards
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import read_bootstrap_servers, read_setting, read_voter_list
from mockcontroller.upgrade.restart_order import order_restarts
from mockcontroller.upgrade.rules.conversion import converts_quorum
from mockcontroller.upgrade.rules.quorum import may_be_declared_gone
from mockcontroller.upgrade.rules.startup import SNAPSHOT_FILES
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.steps import Phase, Restart, Step
from mockcontroller.upgrade.transitions import list_next_voters
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

_SNAPSHOT_BYTES = "metadata.log.max.record.bytes.between.snapshots"
_MIGRATION_CONFIGS = ("zookeeper.metadata.migration.enable", "zookeeper.connect")
_VOTER_REPORT_S = 10
"""A leader rejects the conversion to a dynamic quorum until each voter has reported its kraft.version range."""

Edits = Mapping[int, Mapping[str, str | None]]
"""Changes to server.properties, by node id."""


def plan_unfinished_migration(situation: Situation) -> Step | None:
    """The work that remains before a ZooKeeper migration can be finalized, if any."""
    in_zookeeper = [member.node_id for member in situation.broker_members if _is_in_zookeeper_mode(member)]
    if not in_zookeeper and situation.log.migration_state != PRE_MIGRATION:
        return None
    brokers = format_names("broker", in_zookeeper) if in_zookeeper else "the brokers"
    return Step("", f"Continue the ZooKeeper migration: move {brokers} to KRaft mode. Then make a new plan.")


def _is_in_zookeeper_mode(member: Member) -> bool:
    """Such a broker registers its inter.broker.protocol.version as its only level."""
    if member.broker is None or isinstance(member.broker.ranges, Unknown):
        return False
    return len(set(member.broker.ranges.get(METADATA_VERSION, ()))) == 1


def plan_migration_restarts(situation: Situation) -> Step:
    controllers = [member for member in situation.members.values() if member.controller is not None]
    removed = dict.fromkeys(_MIGRATION_CONFIGS)
    restarts = [replace(_plan_early_restart(situation, member), properties=removed) for member in controllers]
    restarts = order_restarts(situation, restarts)
    about = "Finalize the ZooKeeper migration, after which there is no return to ZooKeeper."
    return Step("", f"{about} {_describe(situation, restarts)}", has_way_back=False, restarts=tuple(restarts))


def plan_snapshot_restarts(situation: Situation) -> Step:
    """Make each node write a snapshot, so that it never replays the old metadata.version again."""
    properties = {_SNAPSHOT_BYTES: "1024"}
    restarts = [_plan_early_restart(situation, member) for member in situation.outdated]
    restarts = [replace(restart, properties=properties, awaits_snapshot=True) for restart in restarts]
    restarts = order_restarts(situation, restarts)
    about = (
        f"Each node needs a metadata snapshot ({SNAPSHOT_FILES}) that was written after metadata.version was raised. "
        f"Wait until it has one, or force one: {_describe(situation, restarts)}"
    )
    return Step("", about, restarts=tuple(restarts))


def list_snapshot_settings(situation: Situation) -> Edits:
    """The edits that undo those of `plan_snapshot_restarts`."""
    edits = {}
    for member in situation.outdated:
        value = read_setting(member.config.next, _SNAPSHOT_BYTES)
        edits[member.node_id] = {_SNAPSHOT_BYTES: None if isinstance(value, Unknown) else value or None}
    return edits


def plan_starts(situation: Situation) -> Step | None:
    """Start the nodes that are down with their present binaries, which is what the preparation needs."""
    members = [member for member in situation.members.values() if member.has_down_role]
    return _build_step(situation, [_plan_early_restart(situation, member) for member in members], Phase.PREPARE)


def plan_rolling_restart(situation: Situation, edits: Edits, *, only_down: bool = False) -> Step | None:
    """Restart each node at most once, with all the changes that it needs. Nodes that are down are always started."""
    restarts = []
    for member in situation.members.values():
        restart = _plan_restart(situation, member, edits.get(member.node_id, {}))
        is_needed = restart.changes_node or situation.is_outdated(member) or member.node_id in edits
        if member.has_down_role or (is_needed and not only_down):
            restarts.append(restart)
    return _build_step(situation, restarts, Phase.RESTART)


def plan_second_restart(situation: Situation) -> Step | None:
    """Restart the brokers that still lack features after the rolling restart."""
    members = [member for member in situation.outdated if member.broker is not None]
    reason = (
        f"A broker that started under a controller before {FULL_BROKER_REGISTRATION} must register its features again."
    )
    restarts = [Restart(member.node_id) for member in members]
    return _build_step(situation, restarts, Phase.RESTART, reason)


def _plan_restart(situation: Situation, member: Member, edits: Mapping[str, str | None]) -> Restart:
    properties = dict(edits)
    for hazard in find_static_hazards(situation, member):
        properties.update(hazard.fix)
    dropped = _list_dropped_voters(situation, member)
    if dropped and list_next_voters(situation, member).issubset(dropped):
        properties.update(_replace_empty_list(situation, member))
    release = situation.goal.release if situation.needs_new_binaries(member) else None
    version = None if release is None else _name_lowest_patch(release)
    return Restart(member.node_id, release, properties, dropped, version)


def _plan_early_restart(situation: Situation, member: Member) -> Restart:
    """A restart on the present binaries, before the rolling restart."""
    # Until a static voter drops the gone ones, they count in its elections, and so in each later restart.
    counts_gone_voters = situation.facts.quorum.is_dynamic is False and member.is_voter
    # A downgrade has no rolling restart in which the other voters would follow.
    may_drop = not situation.is_downgrade and not member.predates(STATIC_VOTER_EDITS)
    dropped = _list_dropped_voters(situation, member) if counts_gone_voters and may_drop else ()
    return Restart(member.node_id, drop_voters=dropped)


def _list_dropped_voters(situation: Situation, member: Member) -> tuple[int, ...]:
    # An id that only the running node still has needs the restart too.
    listed = list_next_voters(situation, member) | situation.list_configured_voters(member.node_id)
    if isinstance(read_voter_list(member.config.next), Unknown):
        # It may list what any other voter does, and removing an id that it lacks is harmless.
        listed |= situation.listed_ids
    return tuple(sorted(node_id for node_id in listed if _is_leaving(situation, node_id)))


def _is_leaving(situation: Situation, controller_id: int) -> bool:
    member = situation.members.get(controller_id)
    return controller_id in situation.facts.controllers and (member is None or member.controller is None)


def _replace_empty_list(situation: Situation, member: Member) -> Mapping[str, str | None]:
    """A node does not start with neither a voter list nor bootstrap servers."""
    if not situation.is_dynamic or read_bootstrap_servers(member.config.next) != ():
        return {}
    addresses = [Address(host, port) for voter in situation.voters.values() for _, host, port in voter.endpoints[:1]]
    return {QUORUM_BOOTSTRAP_SERVERS: ",".join(map(str, addresses))}


def _name_lowest_patch(release: str) -> str:
    return LOWEST_PATCHES[release].version if release in LOWEST_PATCHES else f"{release}.0"


def _build_step(situation: Situation, restarts: Sequence[Restart], phase: Phase, reason: str = "") -> Step | None:
    if not restarts:
        return None
    restarts = order_restarts(situation, restarts)
    sentences = [reason, _describe(situation, restarts), *_list_cautions(situation, restarts)]
    pause_s = 0
    if converts_quorum(situation) and len(situation.voter_ids) > 1:
        pause_s = _VOTER_REPORT_S
        sentences.append(f"Finally, allow the voters {pause_s} s to report to the leader.")
    return Step("", " ".join(filter(None, sentences)), phase=phase, restarts=tuple(restarts), pause_s=pause_s)


def _describe(situation: Situation, restarts: Sequence[Restart]) -> str:
    node_ids = [restart.node_id for restart in restarts]
    down = [node_id for node_id in node_ids if situation.members[node_id].is_down]
    running = [node_id for node_id in node_ids if node_id not in down]
    actions = []
    if down:
        actions.append(f"start {format_names('node', down, len(down))}")
    if running:
        order = " one at a time in this order" if len(running) > 1 else ""
        actions.append(f"restart {format_names('node', running, len(running))}{order}")
    text = ", then ".join(actions).capitalize() or "Restart each node"
    ids_by_change: dict[str, list[int]] = {}
    for restart in restarts:
        ids_by_change.setdefault(_describe_changes(restart), []).append(restart.node_id)
    if len(ids_by_change) == 1:
        return f"{text}: {next(iter(ids_by_change))}."
    for change, changed_ids in ids_by_change.items():
        text += f". On {format_names('node', changed_ids, len(changed_ids))}: {change}"
    return f"{text}."


def _describe_changes(restart: Restart) -> str:
    changes = ["keep the current release"]
    if restart.release is not None:
        changes = [f"install Kafka {restart.minimum_version} or a later {restart.release}.x"]
    for name, value in restart.properties.items():
        changes.append(f"remove {name}" if value is None else f"set {name}={value}")
    if restart.drop_voters:
        changes.append(f"remove {format_names('id', restart.drop_voters)} from {STATIC_VOTERS}")
    return ", ".join(changes)


def _list_cautions(situation: Situation, restarts: Sequence[Restart]) -> list[str]:
    cautions = []
    members = [situation.members[restart.node_id] for restart in restarts]
    release = next((restart.release for restart in restarts if restart.release), None)
    if release is not None and release in LOWEST_PATCHES:
        cautions.append(f"{LOWEST_PATCHES[release].reason}.")
    if release is not None and situation.is_strimzi:
        cautions.append(
            f"Under Strimzi, set spec.kafka.version to {_name_lowest_patch(release)} or later in the Kafka resource, "
            "and keep spec.kafka.metadataVersion at the present level; the operator then restarts the nodes."
        )
    if any(member.is_down and may_be_declared_gone(situation, member) for member in members):
        cautions.append("If a node that is down is permanently gone, plan again with --gone ID.")
    unknown = [member.node_id for member in members if isinstance(member.release, Unknown)]
    if unknown and release is not None:
        cautions.append(f"Keep the binaries of {format_names('node', unknown)} if they are {release} or later already.")
    return cautions
