"""Plans the manual steps of an upgrade: which nodes restart, in which order, and with which changes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kafkaproto.protocol.releases import METADATA_VERSION, is_since
from mockcontroller.decisions.release_changes import FULL_BROKER_REGISTRATION, STATIC_VOTER_EDITS
from mockcontroller.metadata.features import PRE_MIGRATION
from mockcontroller.upgrade.cluster import Member, Upgrade, format_names
from mockcontroller.upgrade.hazards import Hazard, needs_floor
from mockcontroller.upgrade.steps import Phase, Restart, Step

_SNAPSHOT_BYTES = "metadata.log.max.record.bytes.between.snapshots"


def plan_migration(upgrade: Upgrade) -> Step:
    """Finalize the ZooKeeper migration. The step has no restarts if it is too early for that."""
    # A broker in ZooKeeper mode registers its inter.broker.protocol.version as its only level.
    in_zookeeper = [
        member.node_id
        for member in upgrade.remaining
        if member.is_broker and len(set((member.ranges or {}).get(METADATA_VERSION, ()))) == 1
    ]
    if in_zookeeper or upgrade.image.features.migration_state == PRE_MIGRATION:
        brokers = format_names("broker", in_zookeeper) if in_zookeeper else "the brokers"
        return Step("", f"Continue the ZooKeeper migration: move {brokers} to KRaft mode. Then make a new plan.")
    removed = dict.fromkeys(("zookeeper.metadata.migration.enable", "zookeeper.connect"))
    controllers = _order(upgrade, (member for member in upgrade.remaining if not member.is_broker))
    restarts = tuple(Restart(node_id, properties=removed) for node_id in controllers)
    about = f"Finalize the ZooKeeper migration, after which there is no return to ZooKeeper. {_describe(restarts)}"
    return Step("", about, has_way_back=False, restarts=restarts)


def plan_snapshots(upgrade: Upgrade) -> Step:
    """Make each node write a snapshot, so that it never replays the old metadata.version again."""
    nodes = _order(upgrade, upgrade.outdated)
    restarts = tuple(Restart(node_id, properties={_SNAPSHOT_BYTES: "1024"}) for node_id in nodes)
    about = (
        "Each node needs a metadata snapshot (__cluster_metadata-0/*.checkpoint) that was written after "
        f"metadata.version was raised. Wait until it has one, or force one: {_describe(restarts)}"
    )
    return Step("", about, restarts=restarts)


def plan_rolling_restart(upgrade: Upgrade, hazards: Sequence[Hazard]) -> Step | None:
    """Restart each node at most once, with all the changes that it needs."""
    outdated = {member.node_id for member in upgrade.outdated}
    old_binaries = {member.node_id for member in upgrade.outdated if member.predates(upgrade.target_release)}
    leaving = {member.node_id for member in upgrade.members if not member.is_broker}
    leaving -= {member.node_id for member in upgrade.remaining if not member.is_broker}
    static = [hazard for hazard in hazards if hazard.finding.static]
    restarts = []
    for node_id in _order(upgrade, upgrade.remaining):
        own = (hazard for hazard in static if hazard.finding.broker_id == node_id)
        properties = {name: value for hazard in own for name, value in hazard.fix.items()}
        if node_id in outdated and needs_floor(upgrade):
            properties[_SNAPSHOT_BYTES] = upgrade.properties.get(node_id, {}).get(_SNAPSHOT_BYTES)
        dropped = leaving.intersection(upgrade.listed_voters.get(node_id, upgrade.features.static_voters))
        release = upgrade.target_release if node_id in old_binaries else None
        restarts.append(Restart(node_id, release, properties, tuple(sorted(dropped))))
    needed = outdated | {restart.node_id for restart in restarts if restart != Restart(restart.node_id)}
    down = [member for member in upgrade.remaining if member.running is False]
    if needed:
        needed |= {member.node_id for member in down}
    elif upgrade.converts_quorum:
        needed = {member.node_id for member in down if member.is_voter}
    if not (restarts := [restart for restart in restarts if restart.node_id in needed]):
        return None
    about = " ".join([_describe(restarts), *_cautions(upgrade, restarts), *_settling(upgrade)])
    return Step("", about, phase=Phase.RESTART, restarts=tuple(restarts))


def plan_second_restart(upgrade: Upgrade, first: Step) -> Step | None:
    """Restart the brokers again that ``first`` starts while an old controller may still be active."""
    old = {
        member.node_id for member in upgrade.remaining if member.is_voter and member.predates(FULL_BROKER_REGISTRATION)
    }
    brokers = {member.node_id for member in upgrade.remaining if member.is_broker}
    last = max((index for index, restart in enumerate(first.restarts) if restart.node_id in old), default=0)
    restarts = tuple(Restart(restart.node_id) for restart in first.restarts[:last] if restart.node_id in brokers)
    if not restarts or not is_since(upgrade.target_release, FULL_BROKER_REGISTRATION):
        return None
    reason = (
        f"A broker that started under a controller before {FULL_BROKER_REGISTRATION} must register its features again."
    )
    about = " ".join([reason, _describe(restarts), *_settling(upgrade)])
    return Step("", about, phase=Phase.RESTART, restarts=restarts)


def _order(upgrade: Upgrade, members: Iterable[Member]) -> list[int]:
    """Nodes that are down, then standby controllers, the active controller, and brokers."""

    def rank(member: Member) -> tuple[bool, bool, bool]:
        return member.running is not False, member.is_broker, member.node_id == upgrade.leader_id

    return list(dict.fromkeys(member.node_id for member in sorted(members, key=rank)))


def _describe(restarts: Sequence[Restart]) -> str:
    changes: dict[str, list[int]] = {}
    for restart in restarts:
        edits = [f"install Kafka {restart.release}" if restart.release else "keep the current release"]
        edits += [f"remove {name}" if new is None else f"set {name}={new}" for name, new in restart.properties.items()]
        if restart.drop_voters:
            edits.append(f"remove {format_names('id', restart.drop_voters)} from controller.quorum.voters")
        changes.setdefault(", ".join(edits), []).append(restart.node_id)
    count = len(restarts)
    nodes = format_names("node", (restart.node_id for restart in restarts), count) if count else "each node"
    text = f"Restart {nodes}{' one at a time in this order' * (count > 1)}"
    if len(changes) == 1:
        text += f": {next(iter(changes))}"
    else:
        text += "".join(f". On {format_names('node', ids, count)}: {edits}" for edits, ids in changes.items())
    return f"{text}. Before stopping a node, wait until the others have caught up and are in sync."


def _cautions(upgrade: Upgrade, restarts: Sequence[Restart]) -> Iterator[str]:
    ids = {restart.node_id for restart in restarts}
    members = [member for member in upgrade.remaining if member.node_id in ids]
    if down := [member.node_id for member in members if member.running is False]:
        yield f"Down now: {format_names('node', down)}. If a node is permanently gone, plan again with --gone ID."
    if unknown := [member.node_id for member in members if member.ranges is None and member.running is not False]:
        yield f"Skip {format_names('controller', unknown)} if already on {upgrade.target_release} or later."
    voters = sum(member.is_voter for member in upgrade.remaining)
    restarts_voter = any(member.is_voter and member.running is not False for member in members)
    if restarts_voter and 2 * (voters - 1) <= len(upgrade.context.voters):
        yield "The quorum has no leader while a voter restarts."
    if any(restart.drop_voters for restart in restarts) and not is_since(upgrade.final_release, STATIC_VOTER_EDITS):
        yield f"Use Kafka {STATIC_VOTER_EDITS} or later: earlier releases do not start after the voters have changed."


def _settling(upgrade: Upgrade) -> Iterator[str]:
    if upgrade.converts_quorum and len(upgrade.context.voters) > 1:
        yield "Finally, allow the voters 10 s to report to the leader."
