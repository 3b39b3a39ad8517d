"""Tests the steps that precede the rolling restart: decisions, removals, snapshots and the ZooKeeper migration.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* A plan normally restarts the followers, then the leader, then the brokers.
* `with_layout` adds the topic "orders", with one partition whose replicas are in sync by default.
* An `UNREADABLE` fact is one that the planner failed to read.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* An "operator" step is one that the operator must resolve manually.
* A step's ``is_safe`` is ``None`` if it could not be verified.
* A "legacy level" is a metadata.version that Kafka 4.0 cannot read.
* A `Situation` is the input of a rule: a cluster's facts together with the operator's goal.
"""

from dataclasses import replace

import pytest

from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.controller_rules.release_changes import MINIMUM_LEVEL
from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules import features, startup
from kafkaupgrade.facts.cluster import UnreplayableRecord
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.planning import restart_steps
from kafkaupgrade.planning.transitions import change_log
from tests.support.upgrade.clusters import build_cluster, plan, stop, summarize, with_topic_configs
from tests.upgrade.situations import (
    UNREADABLE,
    apply_rule,
    build_situation,
    change_broker,
    change_quorum,
    list_severities,
    with_layout,
)

CLUSTER = build_cluster(brokers=(4, 5, 6))
OLD_CLUSTER = build_cluster("3.9", dynamic=False)
VOTER_RESTARTS = "restart 2, 3, 1"


def test_unreplayable_record_ends_the_plan_with_a_decision():
    facts = change_log(CLUSTER, unreplayable=(UnreplayableRecord("offset 7", "unknown topic"),))
    [step] = plan(facts, version="4.2").steps
    assert step.needs_decision
    assert step.about.startswith("Kafka cannot replay the record at offset 7")
    assert step.about.endswith("have an intact copy of the log. Then make a new plan.")


def test_broker_with_an_only_copy_is_neither_reassigned_nor_unregistered():
    facts = with_layout(stop(CLUSTER, 4), replicas={4}, has_leader=False)
    assert summarize(plan(facts, version="4.2", gone={4})) == ["operator", "restart 2, 3, 1, 5, 6", "upgrade"]


def test_broker_that_is_down_starts_before_a_reassignment():
    facts = with_layout(stop(CLUSTER, 4, 6), replicas={4, 5}, isr={5})
    assert summarize(plan(facts, version="4.1", gone={4})) == ["restart 6", "reassign", "unregister"]


@pytest.mark.parametrize(
    ("replicas", "caution"),
    [({4, 5, 6}, "Where too few brokers remain"), ({4, 5}, "any of those brokers may receive a replica")],
)
def test_reassignment_states_its_limits(replicas, caution):
    reassignment, *_ = plan(with_layout(stop(CLUSTER, 4), replicas, isr={5}), version="4.2", gone={4}).steps
    assert caution in reassignment.about


def test_voter_removal_warns_if_fewer_than_three_remain():
    removal, _ = plan(stop(build_cluster(voters=(1, 2, 3)), 3), version="4.1", gone={3}).steps
    assert "Too few voters remain" in removal.about


def test_voter_removal_does_not_warn_if_three_remain():
    removal, _ = plan(stop(build_cluster(voters=(1, 2, 3, 4)), 3), version="4.1", gone={3}).steps
    assert "Too few voters remain" not in removal.about


def test_gone_static_voter_leaves_the_lists_instead_of_the_voter_set():
    facts = stop(build_cluster(dynamic=False), 3)
    assert summarize(plan(facts, version="4.1", gone={3})) == ["restart 2, 1", "decommission-controller"]


@pytest.mark.parametrize(
    ("topic_names", "subjects"),
    [(["a", "b", "c"], ["topic a", "topic b", "topic c"]), (["a", "b", "c", "d"], ["4 topics"])],
)
def test_more_than_three_topics_share_one_fix(topic_names, subjects):
    facts = with_topic_configs(CLUSTER, **{name: {"segment.bytes": "100"} for name in topic_names})
    assert [step.about for step in plan(facts, version="4.1").steps] == [
        f"Fix the configs of {subject}." for subject in subjects
    ]


def test_legacy_level_is_raised_and_covered_by_snapshots_before_4_0():
    facts = replace(OLD_CLUSTER, levels={METADATA_VERSION: MINIMUM_LEVEL - 1})
    raise_step, snapshot_step, rolling_restart, _ = plan(facts, version="4.0").steps
    assert raise_step.updates == (Update(METADATA_VERSION, MINIMUM_LEVEL),)
    assert all(restart.awaits_snapshot for restart in snapshot_step.restarts)
    assert rolling_restart.is_safe


@pytest.mark.parametrize(
    ("has_legacy_level", "steps"),
    [
        pytest.param(True, [VOTER_RESTARTS, VOTER_RESTARTS, "upgrade"], id="extra round for snapshots"),
        pytest.param(False, [VOTER_RESTARTS, "upgrade"], id="no extra round"),
    ],
)
def test_minimum_level_needs_snapshots_only_if_the_log_has_a_lower_level(has_legacy_level, steps):
    facts = change_log(
        replace(OLD_CLUSTER, levels={METADATA_VERSION: MINIMUM_LEVEL}), has_legacy_level=has_legacy_level
    )
    assert summarize(plan(facts, version="4.0")) == steps


@pytest.mark.parametrize(("level", "command_count"), [(MINIMUM_LEVEL - 1, 1), (MINIMUM_LEVEL, 0)])
def test_legacy_level_blocks_the_target_and_gets_a_command_until_it_is_raised(level, command_count):
    facts = change_log(replace(OLD_CLUSTER, levels={METADATA_VERSION: level}), has_legacy_level=True)
    [finding] = apply_rule(startup.log_has_no_legacy_level, facts, target="4.0")
    assert finding.obstacles[0].update.level == Goal(release_version="4.0").level
    assert len(finding.advice.commands) == command_count


def test_migration_is_finalized_irreversibly_once_all_nodes_run():
    facts = change_log(stop(OLD_CLUSTER, 3), migration_state=MIGRATION)
    start, migration, _, last_step = plan(facts, version="4.0").steps
    assert start.about.startswith("Start node 3: keep the current release.")
    assert not migration.has_way_back
    assert last_step.is_safe


def test_migration_is_only_a_warning_without_a_target():
    facts = change_log(OLD_CLUSTER, migration_state=MIGRATION)
    assert list_severities(apply_rule(startup.migration_is_finalized, facts)) == [Severity.WARNING]


def test_outdated_nodes_are_still_reported_during_a_migration():
    facts = change_log(OLD_CLUSTER, migration_state=MIGRATION)
    [finding] = apply_rule(features.leader_accepts_target, facts, target="4.0")
    assert finding.node_ids == (1, 2, 3)


@pytest.mark.parametrize("ranges", [UNREADABLE, {}])
def test_broker_of_unknown_release_is_not_taken_for_a_zookeeper_broker(ranges):
    situation = build_situation(change_broker(CLUSTER, node_id=4, ranges=ranges))
    assert restart_steps.plan_unfinished_migration(situation) is None


def test_unreadable_fact_leaves_every_step_unverified():
    steps = plan(replace(CLUSTER, cluster_id=UNREADABLE), version="4.2").steps
    assert {step.is_safe for step in steps} == {None}


def test_downgrade_warns_that_older_binaries_cannot_read_the_log():
    [finding] = apply_rule(startup.older_binaries_can_read_log, CLUSTER, target="4.0")
    assert "Kafka 4.0 cannot start" in finding.text


def test_broker_is_not_blamed_for_features_that_only_its_registration_omits():
    ranges = {METADATA_VERSION: find_release_ranges("4.1")[METADATA_VERSION]}
    assert not apply_rule(startup.nodes_support_finalized_levels, change_broker(CLUSTER, node_id=4, ranges=ranges))


def test_finalized_migration_no_longer_blocks_an_upgrade_within_3_x():
    facts = change_log(build_cluster("3.9", level="3.8", dynamic=False), migration_state=MIGRATION)
    _, last_step = plan(facts, version="3.9").steps
    assert last_step.is_safe


@pytest.mark.parametrize(
    "facts",
    [change_quorum(OLD_CLUSTER, voters=UNREADABLE), replace(OLD_CLUSTER, log=UNREADABLE)],
    ids=["voters", "log"],
)
def test_plan_continues_unverified_without_the_voter_set_or_the_log(facts):
    assessment = plan(facts, version="4.0")
    assert summarize(assessment) == [VOTER_RESTARTS, "upgrade"]
    assert {step.is_safe for step in assessment.steps} == {None}


def test_broker_removal_is_unverified_while_the_partitions_are_unknown():
    [step] = plan(replace(stop(CLUSTER, 4), partitions=UNREADABLE), version="4.1", gone={4}).steps
    assert step.is_safe is None


def test_dropped_static_voters_do_not_count_in_the_converted_quorum():
    facts = stop(build_cluster(voters=(1, 2, 3, 4), dynamic=False), 3, 4)
    *_, last_step = plan(facts, version="4.1", gone={3, 4}, dynamic_quorum=True).steps
    assert last_step.updates == (Update(KRAFT_VERSION, level=1),)
    assert last_step.is_safe
