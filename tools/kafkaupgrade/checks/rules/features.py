"""Rules about whether Kafka accepts the target levels.

``kafkaupgrade`` defines the terms *situation* and *member*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules.features import Cause, Rejection
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE, Advice
from kafkaproto.kraft.diagnosis.blocker_report import Blocker, Report
from kafkaproto.kraft.diagnosis.blockers import advise_unregistering
from kafkaproto.protocol.releases import KRAFT_VERSION, known_metadata_versions
from kafkaproto.tools.kafka.feature_levels import upgrade_levels
from kafkaupgrade.checks.blocker_findings import advise_on_nodes, report_blockers
from kafkaupgrade.checks.config_hazards import find_all_hazards
from kafkaupgrade.checks.finalization import (
    find_obstacles,
    list_judged_updates,
    select_downgrades,
    select_updates,
    validate_under_each_voter,
    validate_under_leader,
)
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.rules.startup import WITH_CLUSTER_ACTION, needs_migration
from kafkaupgrade.facts.dry_runs import NamedNode, find_named_node
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import is_controller_only
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, require
from kafkaupgrade.text.phrases import format_metadata_version


def validate_now(situation: Situation) -> Report:
    """Predict how the present leader responds to the target.

    For an upgrade, it omits the fatal configs and the unfinished migration that the rules about starting a node report.
    """
    report = validate_under_leader(situation, list_judged_updates(situation), situation.facts.quorum.leader_id)
    if situation.is_downgrade:
        return report

    fatal_configs = set()
    if any(blocker.is_config for blocker in report.obstacles):
        fatal_findings = [hazard.finding for hazard in find_all_hazards(situation) if hazard.fatal]
        fatal_configs = {(finding.resource, finding.static, finding.violation.config) for finding in fatal_findings}

    def is_reported_elsewhere(blocker: Blocker) -> bool:
        if isinstance(blocker.found, Rejection):
            return blocker.found.cause is Cause.MIGRATION and needs_migration(situation)
        finding = blocker.found
        return (finding.resource, finding.static, finding.violation.config) in fatal_configs

    obstacles = tuple(blocker for blocker in report.obstacles if not is_reported_elsewhere(blocker))
    return replace(report, obstacles=obstacles)


@rule(source="KIP-584, KIP-778, KIP-919; measured on 3.3.2 to 4.4.0")
def leader_accepts_target(situation: Situation) -> Iterator[Finding]:
    """The leader finalizes a level only if every registered broker and controller supports it, running or not."""
    report = validate_now(situation)
    yield from report_blockers(situation, report)
    for omission in report.omissions:
        yield Finding(Severity.NOT_CHECKED, omission.text)
    if situation.goal.config_rules is not None:
        # The config audit is incomplete without them. They are required last, so that the findings above are kept.
        require("the dynamic configs", situation.facts.dynamic_configs)


@rule(source="KIP-919")
def every_voter_accepts_target(situation: Situation) -> Iterator[Finding]:
    """Each restart may elect another leader, which validates with its own controller.quorum.voters and binaries."""
    updates = select_updates(situation)
    if len(situation.voting_members) <= 1 or not updates:
        return

    # leader_accepts_target reports the nodes that block under the present leader.
    present_report = validate_under_leader(situation, updates, situation.facts.quorum.leader_id)
    reported_ids = {blocker.node_id for blocker in present_report.obstacles}

    leaders_by_reason: dict[str, list[int]] = {}
    blockers_by_reason = {}
    for leader_id, report in validate_under_each_voter(situation, updates).items():
        # The groups have one blocker for each role of a node, however many features it blocks.
        for blocker in chain.from_iterable(report.groups()):
            if blocker.node_id is not None and blocker.node_id not in reported_ids:
                leaders_by_reason.setdefault(blocker.found.reason, []).append(leader_id)
                blockers_by_reason[blocker.found.reason] = blocker

    for reason, leader_ids in leaders_by_reason.items():
        blocker = blockers_by_reason[reason]
        assert blocker.node_id is not None
        text = f"As the leader, {format_names('voter', leader_ids)} would reject the upgrade: {reason}."
        advice = advise_on_nodes(situation, blocker, [blocker.node_id])
        yield Finding(Severity.HAZARD, text, advice, node_ids=(blocker.node_id,), obstacles=(blocker,))


@rule(source="KIP-778")
def downgrade_is_requested_and_allowed(situation: Situation) -> Iterator[Finding]:
    """Kafka lowers metadata.version only if no level in between has changed the form of the metadata."""
    assert situation.goal.level is not None
    present_version = format_metadata_version(situation.level)
    target_version = format_metadata_version(situation.goal.level)
    text = f"The cluster is past the target: going from {present_version} to {target_version} is a downgrade"

    downgrade_obstacles = find_obstacles(situation, select_downgrades(situation))
    if downgrade_obstacles:
        reasons = dict.fromkeys(blocker.found.reason for blocker in downgrade_obstacles)
        text += f", which Kafka does not allow: {'; '.join(reasons)}."
        obstacles = validate_now(situation).obstacles or downgrade_obstacles
        yield Finding(Severity.BLOCKER, text, obstacles=obstacles, needs_operator=True)
    elif not situation.goal.downgrade:
        text += ", which Kafka allows."
        advice = Advice.of("for its command, run kafka-upgrade plan with --downgrade")
        obstacles = validate_now(situation).obstacles
        yield Finding(Severity.BLOCKER, text, advice, obstacles=obstacles, needs_operator=True)


@rule(source="UpdateFeatures with validateOnly (KIP-778)")
def kafka_accepts_dry_run(situation: Situation) -> Iterator[Finding]:
    """Without the metadata log, only Kafka itself can name a stale registration. It names one blocker at a time."""
    dry_run = situation.facts.dry_run
    if isinstance(dry_run, Unknown):
        yield report_unknown("Kafka's own validation", dry_run)
    elif dry_run is not None and dry_run.rejection is not None and dry_run.level == situation.goal.level:
        yield _report_rejected_dry_run(situation, dry_run.rejection)

    unseen = [
        member for member in situation.members.values() if member.proven_level and isinstance(member.release, Unknown)
    ]
    node_ids = tuple(member.node_id for member in unseen if member.proven_level > situation.level)
    if node_ids:
        text = (
            f"Only Kafka's dry run has checked the release of {format_names('node', node_ids)}. It skips a node that "
            "is unregistered or decommissioned, which would exit on the new level."
        )
        advice = Advice.of(f"confirm that each runs Kafka {situation.goal.release} or later before you finalize")
        yield Finding(Severity.WARNING, text, advice, node_ids=node_ids, is_choice=True)


def _report_rejected_dry_run(situation: Situation, error_message: str) -> Finding:
    """Report Kafka's error message, with advice on the node that it names if the plan does not restart that node."""
    text = f"Kafka rejects a dry run, and names only the first blocker: {error_message.rstrip('. ')}."
    named = find_named_node(situation.facts)
    if named is None:
        return Finding(Severity.BLOCKER, text, Advice.of("resolve that cause"), needs_operator=True)

    node_id = named.node_id
    finding = Finding(Severity.BLOCKER, text, node_ids=(node_id,))
    member = situation.members.get(node_id)
    if member is not None and _may_have_named_role(situation, member, named):
        if member.has_down_role or situation.is_outdated(member):
            # The plan restarts this node, so the operator has nothing to decide.
            return finding
        advice = Advice.of(
            f"its binaries support the level; if this lasts, restart it so that it registers again, {AFTER_STOP_GATE}"
        )
        return replace(finding, advice=advice, needs_operator=True)

    remedy = "upgrade that node or, if it is permanently gone, remove its registration"
    if named.is_broker:
        may_hold_only_copy = situation.may_hold_only_copy(node_id)
        advice = advise_unregistering(remedy, node_id, situation.connection, may_hold_only_copy=may_hold_only_copy)
        return replace(finding, advice=advice, needs_operator=True)
    advice = Advice.of(f"{remedy}, {WITH_CLUSTER_ACTION}", remedies.decommission(node_id, situation.connection))
    return replace(finding, advice=advice, needs_operator=not _is_retired_by_plan(situation, node_id))


def _may_have_named_role(situation: Situation, member: Member, named: NamedNode) -> bool:
    if not named.is_broker:
        return member.controller is not None
    # Controllers show neither the partitions nor the broker of a combined node.
    may_be_unlisted = isinstance(situation.facts.partitions, Unknown) and not is_controller_only(member.config)
    return member.broker is not None or may_be_unlisted


def _is_retired_by_plan(situation: Situation, controller_id: int) -> bool:
    """Return whether the plan's own steps deal with a controller that a dry run names, and that is not a member."""
    if controller_id not in situation.facts.controllers:
        return False
    if controller_id in situation.voter_ids | situation.listed_ids:
        # The decommission command rejects it until the plan has removed it from the voters.
        return True
    # Until it is removed, no dry run can show that the nodes of an unknown release need no restart.
    return not any(isinstance(member.release, Unknown) and not member.is_down for member in situation.outdated)


@rule(source="KIP-1022; measured on 4.0.2")
def finalization_is_complete(situation: Situation) -> Iterator[Finding]:
    """Raising only metadata.version leaves the other features of that release off."""
    # A plan with a target raises the features itself, and a plain restart does not concern them.
    if situation.goal.updates or situation.goal.restart_all or isinstance(situation.facts.levels, Unknown):
        return
    version = known_metadata_versions().get(situation.level)
    if version is None or not version.production:
        return
    # A static quorum is a choice, which no plan changes unasked.
    defaults = {name: level for name, level in upgrade_levels(version.version).items() if name != KRAFT_VERSION}
    lower_levels = [
        f"{name} is {situation.get_level(name)} instead of {level}"
        for name, level in sorted(defaults.items())
        if situation.get_level(name) < level
    ]
    if lower_levels:
        text = f"Features are below the defaults of {version.version}: {', '.join(lower_levels)}."
        command = remedies.run_gate("plan", ["--release-version", version.version], situation.connection)
        yield Finding(Severity.WARNING, text, Advice.of("unless that is intended, follow this plan", command))
