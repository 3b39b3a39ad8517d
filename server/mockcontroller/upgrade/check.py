"""The check stage: which rules apply to the present cluster, to a stop, to a start and after a command."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from kafkaproto.client.quorum_info import RUNNING_MS
from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.facts import Broker, Controller
from mockcontroller.upgrade.findings import Finding, Rule, RuleResult, Severity
from mockcontroller.upgrade.goal import GoalError
from mockcontroller.upgrade.rules import (
    addresses,
    binaries,
    completeness,
    configs,
    conversion,
    features,
    min_isr,
    node_files,
    partitions,
    quorum,
    startup,
)
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown

STOP_INVARIANTS = (
    quorum.quorum_has_leader,
    quorum.majority_is_caught_up,
    partitions.partitions_are_available,
    partitions.topics_are_visible,
)
"""What must hold while a node is stopped."""

STOP_EVIDENCE = (completeness.cluster_was_observed, addresses.next_leader_is_reachable)
"""What ``ok-to-stop`` needs besides. A plan may assume it, since that command precedes each of its stops."""

START_INVARIANTS = (
    startup.log_can_be_replayed,
    startup.log_has_no_legacy_level,
    configs.topic_configs_are_accepted,
    configs.static_configs_are_accepted,
    configs.voter_list_may_change,
    startup.nodes_support_finalized_levels,
)
"""What must hold for a node to start."""

INVARIANTS = (
    *STOP_INVARIANTS,
    quorum.voter_lists_are_known,
    addresses.voter_addresses_match_configs,
    addresses.voter_set_is_reachable,
    addresses.stored_ids_match,
    node_files.files_keep_roles,
    node_files.files_keep_static_voters,
    node_files.files_keep_directories_and_listeners,
    partitions.no_only_copy_is_given_up,
    *START_INVARIANTS,
)
"""What must hold now, and after each command."""

_HEALTH = (
    quorum.voters_have_their_directories,
    quorum.nodes_are_running,
    quorum.static_voter_lists_agree,
    startup.registrations_are_current,
    partitions.replicas_are_on_remaining_brokers,
    partitions.replicas_are_in_sync,
    partitions.min_isr_can_be_met,
    completeness.releases_are_known,
)
_UPGRADE = (
    features.leader_accepts_target,
    features.every_voter_accepts_target,
    features.kafka_accepts_dry_run,
    min_isr.min_isr_is_preserved,
    configs.dynamic_configs_keep_their_effect,
    conversion.conversion_is_requested,
    conversion.conversion_is_safe,
    startup.older_binaries_can_read_log,
    configs.release_notes_are_heeded,
    binaries.binaries_accept_their_inputs,
)
_DOWNGRADE = (
    features.downgrade_is_requested_and_allowed,
    startup.older_binaries_can_read_log,
    binaries.binaries_accept_their_inputs,
)


def list_present_rules(situation: Situation) -> list[Rule]:
    """The rules for the cluster as it is, in the order in which their findings should be resolved."""
    rules = [completeness.facts_were_readable, startup.migration_is_finalized, *INVARIANTS]
    if not isinstance(situation.facts.levels, Unknown) and situation.is_downgrade:
        rules += _DOWNGRADE
    elif situation.goal.updates:
        rules += _UPGRADE
    return [*rules, *_HEALTH]


def list_all_rules() -> list[Rule]:
    """Every rule, for the manual."""
    rules = [completeness.facts_were_readable, startup.migration_is_finalized, *INVARIANTS, *STOP_EVIDENCE]
    return list(dict.fromkeys([*rules, *_UPGRADE, *_DOWNGRADE, *_HEALTH]))


def apply_rules(rules: Iterable[Rule], situation: Situation) -> list[RuleResult]:
    return [rule.apply(situation) for rule in rules]


def collect_findings(rules: Iterable[Rule], situation: Situation) -> list[Finding]:
    return [finding for result in apply_rules(rules, situation) for finding in result.findings]


def reject_unavoidable(finding: Finding) -> Finding:
    """Make an unavoidable outage a violation, for an operator who has not accepted it."""
    if finding.outage is not None and finding.outage.unavoidable:
        advice = Advice.of("that cannot be avoided by waiting; to accept it, pass --accept-unavoidable")
        return replace(finding, severity=Severity.HAZARD, advice=advice)
    return finding


def validate_goal(situation: Situation) -> None:
    """Raise ``GoalError`` if the goal contradicts the facts."""
    facts, goal = situation.facts, situation.goal
    # Without a leader no broker is fenced, and the plan removes nothing.
    if facts.quorum.has_leader is True or situation.is_copy:
        for node_id in sorted(goal.gone):
            _validate_gone(situation, node_id)
    if quorum.are_indispensable(situation, goal.gone):
        raise GoalError("--gone: the remaining voters are not a majority, so the quorum cannot elect a leader")
    if goal.downgrade and goal.level is None:
        raise GoalError("--downgrade needs --release-version")
    if goal.downgrade and goal.dynamic_quorum:
        raise GoalError("--downgrade cannot be combined with --dynamic-quorum")
    if goal.downgrade and not isinstance(facts.levels, Unknown) and (goal.level or 0) > situation.level:
        raise GoalError(f"--downgrade: {goal.release_version} is above the cluster's metadata.version")


def _validate_gone(situation: Situation, node_id: int) -> None:
    facts = situation.facts
    controller, broker = facts.controllers.get(node_id), facts.brokers.get(node_id)
    roles = [role for role in (controller, broker) if role is not None]
    if not roles:
        has_replicas = not isinstance(facts.partitions, Unknown) and node_id in facts.partitions.broker_ids
        # Without the log, the node may be registered all the same.
        if not has_replicas and not isinstance(facts.log, Unknown):
            raise GoalError(f"--gone {node_id}: the cluster has no such node; omit it once it has been removed")
        return
    if controller is not None and controller.new_directory_id is not None:
        raise GoalError(
            f"--gone {node_id}: this node is running with a new directory; the plan repairs it without --gone"
        )
    # A running broker may have taken over the id of a controller that is gone.
    shares_id = controller is not None and broker is not None and broker.running is True
    for role in roles:
        if _shows_signs_of_life(role) and not (shares_id and role is broker):
            seconds = RUNNING_MS // 1000
            raise GoalError(
                f"--gone {node_id}: this node is running or has just been; stop it and retry after {seconds} s"
            )


def _shows_signs_of_life(role: Controller | Broker) -> bool:
    """A node that fetched a moment ago may only be paused."""
    if role.running is True or (isinstance(role, Broker) and not role.fenced):
        return True
    return role.last_fetch_age_ms is not None and role.last_fetch_age_ms < RUNNING_MS
