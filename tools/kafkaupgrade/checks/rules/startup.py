"""Rules about whether a node can start on its metadata log, and keep running at the finalized levels.

``kafkaupgrade`` defines the terms *situation*, *member* and *inherent*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules.features import Cause, Rejection, Update
from kafkaproto.kraft.controller_rules.release_changes import KRAFT_ONLY, MINIMUM_LEVEL
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.diagnosis.blocker_report import Blocker
from kafkaproto.kraft.metadata.features import MIGRATION, PRE_MIGRATION
from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, format_level
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.facts.dry_runs import names_controller
from kafkaupgrade.facts.members import Member, find_release_ranges, supports
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import capitalize, format_metadata_version

SNAPSHOT_FILES = "__cluster_metadata-0/*.checkpoint"
WITH_CLUSTER_ACTION = "as a user with CLUSTER_ACTION"
"""Says who can decommission a controller. The command reads the metadata log, and writes a registration."""


def needs_floor(situation: Situation) -> bool:
    """Return whether a node would replay a metadata.version below the floor that Kafka 4.0 and later support."""
    if not situation.crosses(KRAFT_ONLY):
        return False
    if situation.level < MINIMUM_LEVEL:
        return True
    log = situation.facts.log
    return not isinstance(log, Unknown) and log.has_legacy_level


def needs_migration(situation: Situation) -> bool:
    """Return whether a ZooKeeper migration is known to be unfinished, and a voter may still be able to finalize it."""
    log = situation.facts.log
    if isinstance(log, Unknown) or log.migration_state not in (MIGRATION, PRE_MIGRATION):
        return False
    if situation.goal.level is None:
        return False
    return any(voter.predates(KRAFT_ONLY) for voter in situation.voting_members)


def _report_rejection(situation: Situation, cause: Cause, advice: Advice) -> Finding:
    """Report a blocker in the same form as a rejection of the metadata.version update."""
    update = Update(METADATA_VERSION, situation.goal.level or situation.level)
    blocker = Blocker.of(update, Rejection(update, cause), role=None, advice=advice)
    return Finding(Severity.BLOCKER, f"{capitalize(blocker.found.reason)}.", advice, obstacles=(blocker,))


@rule(source="KIP-866; measured on 3.9.1")
def migration_is_finalized(situation: Situation) -> Iterator[Finding]:
    """metadata.version cannot change during a ZooKeeper migration, and Kafka 4.0 and later cannot finalize one."""
    if needs_migration(situation):
        advice = Advice.of("finalize it with the current release: Kafka 4.0 and later cannot")
        yield _report_rejection(situation, Cause.MIGRATION, advice)
    elif situation.log.migration_state in (MIGRATION, PRE_MIGRATION):
        text = "The ZooKeeper migration is not finalized. Kafka 4.x ignores that, and leaves ZooKeeper out of date."
        yield Finding(Severity.WARNING, text)


@rule(source="Measured on 4.0.2 to 4.4.0")
def log_has_no_legacy_level(situation: Situation) -> Iterator[Finding]:
    """Kafka 4.0 and later exit on a metadata.version below 3.3-IV3 in the log, until a snapshot covers that record."""
    if needs_floor(situation):
        text = "before changing binaries, wait for a new metadata snapshot on every node"
        if situation.level < MINIMUM_LEVEL:
            command = remedies.upgrade_feature(METADATA_VERSION, MINIMUM_LEVEL, situation.connection)
            advice = Advice.of(f"{text} after running", command)
        else:
            advice = Advice.of(text)
        yield _report_rejection(situation, Cause.LEVEL_FLOOR, advice)
    elif situation.crosses(KRAFT_ONLY) and _may_have_unseen_history(situation):
        unknown = Unknown(
            f"if metadata.version was ever below 3.3-IV3, {KRAFT_ONLY} needs a later snapshot on each node",
            inherent=True,
        )
        yield report_unknown("the other nodes' snapshots", unknown)


def _may_have_unseen_history(situation: Situation) -> bool:
    """Return whether another node may replay records that a snapshot has replaced on the inspected node."""
    if not situation.log.begins_with_snapshot or len(situation.members) == 1:
        return False
    # A quorum that is dynamic before 4.0 was formatted by 3.9, at a level that 4.0 reads.
    return not situation.is_dynamic


@rule(source="Measured on 3.7.2")
def older_binaries_can_read_log(situation: Situation) -> Iterator[Finding]:
    """After a downgrade, the log still has the higher level, and older binaries exit when they replay it."""
    release = situation.goal.release
    if release is None:
        return

    ranges = find_release_ranges(release)
    highest_level = max(situation.level, situation.log.highest_level)
    if not supports(ranges, Update(METADATA_VERSION, highest_level)):
        version = format_metadata_version(highest_level)
        text = (
            f"The log has metadata.version {version}. Kafka {release} cannot start until each "
            f"node has its own snapshot ({SNAPSHOT_FILES}) that was taken after the downgrade."
        )
        yield Finding(Severity.WARNING, text)

    if situation.is_dynamic and not supports(ranges, Update(KRAFT_VERSION, level=1)):
        text = f"Kafka {release} cannot run a dynamic quorum, and kraft.version cannot be lowered."
        yield Finding(Severity.WARNING, text)


@rule(source="Measured on 3.9.1 and 4.4.0")
def log_can_be_replayed(situation: Situation) -> Iterator[Finding]:
    """A controller exits at startup on a record that contradicts the earlier ones, although its checksum is valid."""
    for record in situation.log.unreplayable:
        text = f"Kafka cannot replay the record at {record.position}: {record.reason}."
        text += " A controller exits on it at startup."
        advice = Advice.of("restart no node until you know which have this record, and have an intact copy of the log")
        yield Finding(Severity.BLOCKER, text, advice, needs_operator=True)


@rule(source="KIP-584, KIP-778; measured with the decommissioning fork")
def nodes_support_finalized_levels(situation: Situation) -> Iterator[Finding]:
    """A node exits on a level that it does not support. Marking a controller as decommissioned does not stop it."""
    finalized_levels = [Update(name, level) for name, level in situation.levels.items()]
    for member in situation.starting_members:
        release = member.release
        if isinstance(release, Unknown):
            # A running node supports the present levels, so its release matters only for new levels or a start.
            hazard_depends = bool(situation.goal.updates) or member.has_down_role
            yield report_unknown("the release", release, member.node_id, hazard_depends=hazard_depends)
            continue

        unsupported = _list_unsupported_levels(member, release, finalized_levels)
        if unsupported:
            text = f"Node {member.node_id} has Kafka {release}, which exits on {_describe_finalized(unsupported)}."
            advice = Advice.of("start it with a later release")
            yield Finding(Severity.HAZARD, text, advice, node_ids=(member.node_id,))


@rule(source="KIP-584, KIP-778")
def release_supports_finalized_levels(situation: Situation) -> Iterator[Finding]:
    """A node that is rolled back to a release without one of the finalized levels exits at its start."""
    assert situation.health is not None
    release = situation.health.starting_release
    assert release is not None
    if unsupported := list_levels_beyond(release, situation.levels):
        text = f"Kafka {release} exits on {_describe_finalized(unsupported)}."
        advice = Advice.of("keep the present binaries, or first plan a downgrade with kafka-upgrade plan --downgrade")
        yield Finding(Severity.HAZARD, text, advice, is_lasting=True)


def list_levels_beyond(release: str, levels: Mapping[str, int]) -> list[Update]:
    """Return those of these levels that a release does not support."""
    ranges = find_release_ranges(release)
    updates = (Update(feature, level) for feature, level in levels.items())
    return [update for update in updates if not supports(ranges, update)]


def _describe_finalized(updates: Iterable[Update]) -> str:
    levels = [f"{update.feature}={format_level(update.feature, update.level)}" for update in updates]
    return f"the finalized {', '.join(levels)}"


def _list_unsupported_levels(member: Member, release: str, levels: Iterable[Update]) -> list[Update]:
    """Return the levels that neither the node's own ranges nor the ranges of its release include."""
    known_ranges = [role.ranges for role in member.roles if not isinstance(role.ranges, Unknown)]
    # A broker's registration may omit features that its binaries have.
    known_ranges.append(find_release_ranges(release))

    unsupported = []
    for update in levels:
        if not any(supports(ranges, update) for ranges in known_ranges):
            unsupported.append(update)
    return unsupported


@rule(source="KIP-919, KIP-1312")
def registrations_are_current(situation: Situation) -> Iterator[Finding]:
    """A controller's registration outlives it, and blocks the first level that its release does not support."""
    stale_ids = []
    for node_id, controller in situation.facts.controllers.items():
        if not situation.is_stale(controller) or node_id in situation.goal.gone:
            continue
        if controller.decommissioned and isinstance(controller.running, Unknown):
            yield report_unknown("the state", controller.running, node_id, hazard_depends=False)
        if controller.decommissioned or controller.running is not False:
            continue

        registered = controller.registered
        if registered is None or isinstance(registered, Unknown):
            continue
        # A registration that already blocks the target is reported by leader_accepts_target instead.
        if all(supports(registered, update) for update in situation.goal.updates):
            stale_ids.append(node_id)

    if stale_ids:
        text = f"Stale, and so blocking a later upgrade: the registration of {format_names('controller', stale_ids)}."
        advice = Advice.of("to remove one now, pass --gone ID")
        yield Finding(Severity.WARNING, text, advice, node_ids=tuple(stale_ids))
    yield from _report_unread_registrations(situation)


def _report_unread_registrations(situation: Situation) -> Iterator[Finding]:
    """Warn of each stale registration that only DescribeCluster shows, unless a dry run has named it as a blocker."""
    for node_id, controller in situation.facts.controllers.items():
        is_unread = controller.may_be_decommissioned and situation.is_stale(controller)
        if not is_unread or controller.running is not False or names_controller(situation.facts, node_id):
            continue
        text = f"Controller {node_id} is registered, but not running. Unless it is decommissioned, it may block"
        if situation.may_block_unread(controller):
            text += " this upgrade."
            advice = Advice.of(f"run the plan's step for it {WITH_CLUSTER_ACTION}")
        elif situation.deletes_unread(controller):
            continue
        elif situation.level >= CONTROLLER_UNREGISTRATION_LEVEL:
            text += " a later upgrade."
            advice = Advice.of(f"to remove it now, pass --gone {node_id}")
        else:
            text += " a later upgrade."
            command = remedies.decommission(node_id, situation.connection)
            advice = Advice.of(f"if it is permanently gone, decommission it {WITH_CLUSTER_ACTION}", command)
        yield Finding(Severity.WARNING, text, advice, node_ids=(node_id,))
