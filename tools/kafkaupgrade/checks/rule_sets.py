"""The check stage, which selects the rules for the present cluster, for a stop, for a start and after a command.

``kafkaupgrade`` defines the term *situation*.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.client.quorum_info import RUNNING_MS
from kafkaupgrade.checks.departures import advise_on_departure
from kafkaupgrade.checks.findings import Finding, Rule, RuleResult, chain_findings
from kafkaupgrade.checks.rules import (
    addresses,
    binaries,
    clients,
    completeness,
    config_agreement,
    config_overrides,
    configs,
    conversion,
    features,
    leader_search,
    listeners,
    min_isr,
    node_files,
    nodes,
    partitions,
    patch_fixes,
    peer_credentials,
    peer_permissions,
    plugins,
    quorum,
    release_notes,
    replicas,
    service,
    split_quorum,
    startup,
    stored_configs,
    unsettled_configs,
    used_features,
    voter_lists,
)
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import GoalError
from kafkaupgrade.facts.roles import Broker, Controller
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import format_all_nodes

STOP_INVARIANTS = (
    quorum.quorum_has_leader,
    quorum.majority_is_caught_up,
    partitions.partitions_are_available,
    partitions.topics_are_visible,
    voter_lists.successors_are_listed,
)
"""The rules that must hold while a node is stopped."""

STOP_EVIDENCE = (
    split_quorum.sources_show_one_quorum,
    completeness.cluster_was_observed,
    addresses.next_leader_is_reachable,
    leader_search.nodes_can_find_next_leader,
    replicas.no_recovery_is_interrupted,
    replicas.shutdown_is_controlled,
    stored_configs.dynamic_configs_survive_start,
    peer_credentials.nodes_can_authenticate,
    peer_permissions.files_keep_nodes_authorized,
)
"""The additional rules of ``ok-to-stop``. A plan assumes them, since that command precedes each of its stops."""

DEFECT_RULES = (
    nodes.nodes_are_running,
    quorum.voters_have_their_directories,
    replicas.log_directories_are_online,
    replicas.replicas_are_in_sync,
)
"""The rules about nodes that are down or behind, of which every gate at least warns."""

HEALTH_CONDITIONS = (
    split_quorum.sources_show_one_quorum,
    quorum.quorum_has_leader,
    completeness.cluster_was_observed,
    *DEFECT_RULES,
    nodes.nodes_were_seen,
    nodes.nodes_have_restarted,
    nodes.nodes_run_release,
    replicas.replicas_are_served,
    partitions.topics_are_visible,
)
"""The rules of which a healthy cluster has no finding, not even a warning."""

SERVICE_CONDITIONS = (service.directories_have_space, service.coordinators_serve)
"""The additional rules of ``health`` for the nodes of ``--node-id``."""

LISTENER_CONDITIONS = (listeners.listeners_serve_clients,)
"""The rules of ``health --only-listener``."""

LEVEL_CONDITIONS = (startup.release_supports_finalized_levels,)
"""The rules of ``health --only-levels``."""

START_INVARIANTS = (
    startup.log_can_be_replayed,
    startup.log_has_no_legacy_level,
    configs.topic_configs_are_accepted,
    configs.static_configs_are_accepted,
    stored_configs.dynamic_configs_survive_start,
    configs.voter_list_may_change,
    startup.nodes_support_finalized_levels,
)
"""The rules that must hold for a node to start."""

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
"""The rules that must hold now and after each command."""

_STATE_RULES = (
    split_quorum.sources_show_one_quorum,
    plugins.configured_classes_can_load,
    used_features.used_features_stay_enabled,
    peer_permissions.files_keep_nodes_authorized,
    peer_credentials.nodes_can_authenticate,
    unsettled_configs.thread_counts_have_settled,
    unsettled_configs.dynamic_configs_are_in_effect,
    config_overrides.file_edits_take_effect,
    quorum.voters_have_their_directories,
    nodes.nodes_are_running,
    replicas.no_recovery_is_interrupted,
    nodes.voters_are_registered,
    voter_lists.static_voter_lists_agree,
    voter_lists.observers_list_all_voters,
    leader_search.nodes_can_find_next_leader,
    startup.registrations_are_current,
    partitions.replicas_are_on_remaining_brokers,
    replicas.log_directories_are_online,
    service.directories_have_space,
    replicas.replicas_are_in_sync,
    replicas.no_reassignment_is_running,
    replicas.shutdown_is_controlled,
    partitions.min_isr_can_be_met,
    config_agreement.shared_configs_agree,
    completeness.releases_are_known,
    features.finalization_is_complete,
)
_UPGRADE_RULES = (
    features.leader_accepts_target,
    features.every_voter_accepts_target,
    features.kafka_accepts_dry_run,
    min_isr.min_isr_is_preserved,
    configs.dynamic_configs_keep_their_effect,
    conversion.conversion_is_requested,
    conversion.conversion_is_safe,
    startup.older_binaries_can_read_log,
    clients.clients_are_accepted,
    clients.timestamps_are_accepted,
    release_notes.release_notes_are_heeded,
    patch_fixes.patch_has_known_fixes,
    binaries.binaries_accept_their_inputs,
)
_DOWNGRADE_RULES = (
    features.downgrade_is_requested_and_allowed,
    startup.older_binaries_can_read_log,
    binaries.binaries_accept_their_inputs,
)


def list_present_rules(situation: Situation) -> list[Rule]:
    """Return the rules for the present cluster, in the order in which their findings should be resolved."""
    rules = [completeness.facts_were_readable, startup.migration_is_finalized, *INVARIANTS]
    # Without the finalized levels the direction is unknown, so a target is checked as an upgrade.
    if not isinstance(situation.facts.levels, Unknown) and situation.is_downgrade:
        rules += _DOWNGRADE_RULES
    elif situation.goal.updates:
        rules += _UPGRADE_RULES
    return [*rules, *_STATE_RULES]


def list_all_rules() -> list[Rule]:
    """Return every rule once, for the documentation."""
    rules = [completeness.facts_were_readable, startup.migration_is_finalized, *INVARIANTS, *STOP_EVIDENCE]
    rules += [*_UPGRADE_RULES, *_DOWNGRADE_RULES, *_STATE_RULES, *HEALTH_CONDITIONS, *SERVICE_CONDITIONS]
    rules += [*LISTENER_CONDITIONS, *LEVEL_CONDITIONS]
    return list(dict.fromkeys(rules))


def apply_rules(rules: Iterable[Rule], situation: Situation) -> list[RuleResult]:
    """Apply the rules to the situation, and return one result for each rule."""
    return [rule.apply(situation) for rule in rules]


def collect_findings(rules: Iterable[Rule], situation: Situation) -> list[Finding]:
    """Apply the rules to the situation, and return the findings of all rules."""
    return list(chain_findings(apply_rules(rules, situation)))


def validate_goal(situation: Situation) -> None:
    """Raise ``GoalError`` if the goal contradicts the facts."""
    facts = situation.facts
    goal = situation.goal

    # Without a leader no broker is fenced, and the plan removes nothing.
    if facts.quorum.has_leader is True or situation.is_copy:
        for node_id in sorted(goal.gone):
            _validate_gone_node(situation, node_id)
    if quorum.are_indispensable(situation, goal.gone):
        raise GoalError("--gone: the remaining voters are not a majority, so the quorum cannot elect a leader")

    if goal.downgrade:
        _validate_downgrade(situation)


def _validate_downgrade(situation: Situation) -> None:
    goal = situation.goal
    if goal.level is None:
        raise GoalError("--downgrade needs --release-version")
    if goal.dynamic_quorum:
        raise GoalError("--downgrade cannot be combined with --dynamic-quorum")
    if goal.restart_all:
        raise GoalError("--downgrade cannot be combined with --restart-all")
    if not isinstance(situation.facts.levels, Unknown) and goal.level > situation.level:
        raise GoalError(f"--downgrade: {goal.release_version} is above the cluster's metadata.version")


def may_exist(facts: ClusterFacts, node_id: int) -> bool:
    """Return whether the cluster has, or may have, a node or a replica with this id."""
    has_replicas = not isinstance(facts.partitions, Unknown) and node_id in facts.partitions.broker_ids
    # If the log is unknown, the node may have a registration that the facts do not show.
    return node_id in facts.controllers or node_id in facts.brokers or has_replicas or isinstance(facts.log, Unknown)


def _validate_gone_node(situation: Situation, node_id: int) -> None:
    """Raise ``GoalError`` if a node that was declared gone does not exist, or may be running."""
    facts = situation.facts
    controller = facts.controllers.get(node_id)

    if not may_exist(facts, node_id):
        raise GoalError(f"--gone {node_id}: the cluster has no such node; omit it once it has been removed")

    if controller is not None and controller.new_directory_id is not None:
        raise GoalError(
            f"--gone {node_id}: this node is running with a new directory; the plan repairs it without --gone"
        )

    if _may_be_running(facts, node_id):
        running_ids = [gone_id for gone_id in situation.goal.gone if _may_be_running(facts, gone_id)]
        action = f"stop {format_all_nodes(sorted(running_ids))} and retry after {RUNNING_MS // 1000} s"
        advice = advise_on_departure(situation, running_ids, action)
        raise GoalError(f"--gone {node_id}: this node is running or has just been. {advice}")


def _may_be_running(facts: ClusterFacts, node_id: int) -> bool:
    """Return whether a role that ``--gone`` would remove shows signs of life."""
    controller = facts.controllers.get(node_id)
    broker = facts.brokers.get(node_id)
    # A running broker may have taken over the id of a controller that is gone. Only the controller is meant then.
    has_reused_id = controller is not None and broker is not None and broker.running is True
    is_controller_alive = controller is not None and _shows_signs_of_life(controller)
    is_broker_alive = broker is not None and not has_reused_id and _shows_signs_of_life(broker)
    return is_controller_alive or is_broker_alive


def _shows_signs_of_life(role: Controller | Broker) -> bool:
    """Return whether the role is running, is an unfenced broker, or has fetched recently."""
    if role.running is True:
        return True
    if isinstance(role, Broker) and not role.fenced:
        return True
    # A node that fetched a moment ago may only be paused.
    return role.last_fetch_age_ms is not None and role.last_fetch_age_ms < RUNNING_MS
