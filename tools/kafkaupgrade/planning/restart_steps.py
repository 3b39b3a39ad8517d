"""Plans the restart steps: which nodes to restart, and with which changes.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from kafkaproto.common.constants import QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules.release_changes import FULL_BROKER_REGISTRATION, STATIC_VOTER_EDITS
from kafkaproto.kraft.metadata.features import PRE_MIGRATION
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.checks.config_hazards import find_static_hazards
from kafkaupgrade.checks.patches import choose_patch
from kafkaupgrade.checks.rules.conversion import converts_quorum
from kafkaupgrade.checks.rules.nodes import lacks_registration
from kafkaupgrade.checks.rules.startup import SNAPSHOT_FILES
from kafkaupgrade.checks.rules.stored_configs import find_start_edits
from kafkaupgrade.checks.rules.voter_lists import complete_voter_list, list_missing_voters
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_bootstrap_servers, read_setting, read_voter_list
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.batches import group_restarts
from kafkaupgrade.planning.restart_order import order_restarts
from kafkaupgrade.planning.restart_text import describe_restarts, list_batch_details, list_details
from kafkaupgrade.planning.steps import Batch, Phase, Restart, Step
from kafkaupgrade.planning.transitions import list_next_voters
from kafkaupgrade.text.document import Detail

NEEDS_SNAPSHOT = (
    f"Each node needs a metadata snapshot ({SNAPSHOT_FILES}) that was written after metadata.version was raised."
)
ENDS_MIGRATION = "Finalize the ZooKeeper migration, after which there is no return to ZooKeeper."

SNAPSHOT_INTERVAL_CONFIG = "metadata.log.max.record.bytes.between.snapshots"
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
    return Step(command="", about=about, open_question="Finish the ZooKeeper migration, or roll it back.")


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
    return replace(_order_and_describe(situation, restarts, ENDS_MIGRATION), has_way_back=False)


def plan_snapshot_restarts(situation: Situation) -> Step:
    """Plan the step that makes each node write a snapshot, so that it never replays the old metadata.version again."""
    properties = {SNAPSHOT_INTERVAL_CONFIG: _FORCED_SNAPSHOT_INTERVAL_BYTES}
    restarts = [_plan_early_restart(situation, member) for member in situation.outdated]
    restarts = [replace(restart, properties=properties, awaits_snapshot=True) for restart in restarts]
    return _order_and_describe(situation, restarts, f"{NEEDS_SNAPSHOT} Wait until it has one, or force one:")


def list_snapshot_settings(situation: Situation) -> Edits:
    """Return the edits that restore the setting that `plan_snapshot_restarts` changes.

    The setting is removed from a file in which it was not set, or in which its value is unknown. It is also removed
    if it has the forced value, which a plan sees once that step has been taken.
    """
    edits: dict[int, Mapping[str, str | None]] = {}
    for member in situation.outdated:
        value = read_setting(member.config.next, SNAPSHOT_INTERVAL_CONFIG)
        if isinstance(value, Unknown) or not value or value == _FORCED_SNAPSHOT_INTERVAL_BYTES:
            edits[member.node_id] = {SNAPSHOT_INTERVAL_CONFIG: None}
        else:
            edits[member.node_id] = {SNAPSHOT_INTERVAL_CONFIG: value}
    return edits


def plan_starts(situation: Situation) -> Step | None:
    """Plan the step that starts the nodes that are down, or return ``None`` if no node is down.

    The nodes keep their present binaries, which the preparation for the upgrade needs.
    """
    members = [member for member in situation.members.values() if member.has_down_role]
    restarts = [replace(_plan_early_restart(situation, member), reason=_describe_absence(member)) for member in members]
    return _build_step(situation, restarts, Phase.PREPARE)


def _describe_absence(member: Member) -> str:
    return "Its broker has not finished starting." if member.is_starting_broker else "It is down."


def plan_voter_list_restarts(situation: Situation, *, of_voters: bool) -> Step | None:
    """Plan a restart of the voters, or of the other nodes, whose list lacks a voter. Returns ``None`` if none does."""
    restarts = []
    for member in situation.members.values():
        missing_ids = list_missing_voters(situation, member)
        if member.is_voter != of_voters or not missing_ids:
            continue
        voter_list = complete_voter_list(situation, member)
        if voter_list is None:
            continue
        if missing_ids <= list_next_voters(situation, member):
            # The operator has edited the file already.
            restarts.append(_plan_early_restart(situation, member))
        else:
            restarts.append(Restart(member.node_id, properties={STATIC_VOTERS: voter_list}))
    return _build_step(situation, restarts, Phase.PREPARE, "Each node must list every voter before the leader changes.")


def has_incomplete_voter_list(situation: Situation) -> bool:
    """Return whether `plan_voter_list_restarts` restarts any node."""
    return any(plan_voter_list_restarts(situation, of_voters=of_voters) for of_voters in (False, True))


def plan_rolling_restart(situation: Situation, edits: Edits, *, only_down: bool = False) -> Step | None:
    """Plan the step that restarts each node at most once, with all the changes that the node needs.

    Nodes that are down are always started. With ``only_down``, no other node is restarted. Returns ``None`` if no node
    needs a restart.
    """
    restarts = []
    for member in situation.members.values():
        restart = _plan_restart(situation, member, edits.get(member.node_id, {}))
        reasons = list(_iter_reasons(situation, member, restart, has_edits=member.node_id in edits))
        if member.has_down_role or (reasons and not only_down):
            restarts.append(replace(restart, reason=" ".join(reasons)))
    return _build_step(situation, restarts, Phase.RESTART)


def _iter_reasons(situation: Situation, member: Member, restart: Restart, *, has_edits: bool) -> Iterator[str]:
    """Yield a sentence on each reason why the rolling restart includes the node."""
    if member.has_down_role:
        yield _describe_absence(member)
    if restart.release is not None:
        runs = "Its release is unknown" if isinstance(member.release, Unknown) else f"It runs Kafka {member.release}"
        yield f"{runs}, and the target needs {restart.release}."
    elif situation.is_outdated(member) and not _awaits_second_restart(situation, member):
        yield "Its registration does not support the target, or marks it as decommissioned."
    if has_edits:
        yield "The setting that forced its snapshot must be restored."
    for hazard in find_static_hazards(situation, member):
        if hazard.fix:
            yield f"Its file has {hazard.finding.violation}."
    if restart.drop_voters:
        yield f"It lists {format_names('voter', restart.drop_voters)}, which will not run."
    if lacks_registration(situation, member):
        yield (
            "It runs without a controller registration for its release, "
            "as when it cannot reach the leader at the address that it has for it."
        )
    if situation.goal.demands_restart(member.node_id):
        yield "--restart-all includes it, and it is not known to run as the process that a run has verified."


def _awaits_second_restart(situation: Situation, member: Member) -> bool:
    """Return whether a combined node would restart before an old controller, which drops its features again."""
    if member.broker is None or member.controller is None:
        return False
    voters = [voter for voter in situation.voting_members if not isinstance(voter.release, Unknown)]
    return any(voter.predates(FULL_BROKER_REGISTRATION) for voter in voters)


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
    step = replace(_order_and_describe(situation, restarts, reason), phase=phase)
    if converts_quorum(situation) and len(situation.voter_ids) > 1:
        pause = Detail(f"Finally, allow the voters {_VOTER_REPORT_S} s to report to the leader.")
        return replace(step, details=(*step.details, pause), pause_s=_VOTER_REPORT_S)
    return step


def _keep_dynamic_configs(situation: Situation, restart: Restart) -> Restart:
    """Add the edits without which the node would drop its dynamic configs. They never justify a restart."""
    edits = find_start_edits(situation, situation.members[restart.node_id], restart.release, restart.properties)
    if not edits:
        return restart
    reason = f"{restart.reason} Without {', '.join(edits)} in its file, it can drop its dynamic configs."
    return replace(restart, properties={**restart.properties, **edits}, reason=reason.lstrip())


def _order_and_describe(situation: Situation, restarts: Sequence[Restart], reason: str) -> Step:
    restarts = [replace(restart, reason=restart.reason or reason) for restart in order_restarts(situation, restarts)]
    restarts = [_keep_dynamic_configs(situation, restart) for restart in restarts]
    groups = group_restarts(situation, restarts)
    restarts = [restart for group in groups for restart in group]
    batches = tuple(Batch(tuple(restart.node_id for restart in group)) for group in groups if len(group) > 1)
    about = f"{reason} {describe_restarts(situation, restarts, batches)}".lstrip()
    details = (*list_details(situation, restarts), *list_batch_details(situation, restarts, batches))
    return Step(command="", about=about, restarts=tuple(restarts), details=details, batches=batches)
