"""Tests the findings and the advice for what keeps Kafka from finalizing the target.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* An `UNREADABLE` fact is one that the planner failed to read.
* An `UNOBSERVABLE` fact is one that the planner's input does not show.
* With ``predicts_kafka``, the verdict only predicts whether the upgrade command succeeds and every node survives it.
* A `Situation` is the input of a rule: a cluster's facts together with the operator's goal.
"""

from dataclasses import replace

import pytest

from kafkaproto.kraft.controller_rules.configs.rules import rules_of
from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaupgrade import check_cluster
from kafkaupgrade.checks import finalization
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules import features
from kafkaupgrade.checks.rules.features import finalization_is_complete
from kafkaupgrade.facts.cluster import DryRun
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.planning.transitions import change_log
from mockcontroller.options.configs import ConfigSettings
from tests.support.upgrade.clusters import VOTERS, build_cluster, change_controller, configure, format_voter_list, stop
from tests.upgrade.situations import (
    UNOBSERVABLE,
    UNREADABLE,
    add_stale_controller,
    apply_rule,
    build_situation,
    change_broker,
)

TARGET = "4.2"
OLD_RANGES = find_release_ranges("4.1")
READY = build_cluster(TARGET, level="4.1", brokers=(4, 5))
"""A cluster whose nodes all support the target, which is not finalized yet."""


def check_target(facts, **goal):
    return apply_rule(features.leader_accepts_target, facts, TARGET, **goal)


def test_outdated_nodes_of_one_role_share_a_finding():
    brokers, controllers = check_target(build_cluster(brokers=(4,)))
    assert brokers.text.startswith("Broker 4 supports only metadata.version")
    assert brokers.advice.text == "restart with Kafka 4.2"
    assert controllers.text.startswith("Controllers 1, 2, 3 support only metadata.version")
    assert "decommissioned" not in brokers.text + controllers.text


def test_outdated_broker_that_is_down_may_be_declared_gone():
    [finding] = check_target(stop(change_broker(READY, node_id=4, ranges=OLD_RANGES), 4))
    assert finding.advice.text == "start with Kafka 4.2 or, if permanently gone, pass --gone 4"


def advise_on_outdated_voter_of_unknown_state(voters):
    facts = build_cluster(TARGET, level="4.1", voters=voters)
    [finding] = check_target(change_controller(facts, node_id=1, registered=OLD_RANGES, running=UNREADABLE))
    return finding.advice.text


def test_voter_of_unknown_state_may_be_gone_unless_it_is_the_only_voter():
    assert "--gone 1" in advise_on_outdated_voter_of_unknown_state(voters=(1, 2))
    assert "--gone 1" not in advise_on_outdated_voter_of_unknown_state(voters=(1,))


@pytest.mark.parametrize(
    ("running", "advice"),
    [
        (False, "stale registration: not a voter, and not fetching. Decommission"),
        (UNOBSERVABLE, "not a voter. If running, restart with Kafka 4.2; if not, decommission"),
    ],
)
def test_advice_to_decommission_is_conditional_if_the_controller_may_run(running, advice):
    [finding] = check_target(add_stale_controller(READY, running=running))
    assert finding.advice.text == advice
    assert "still in use" not in finding.text


def test_decommissioned_controller_that_still_runs_is_judged_by_its_binaries():
    [finding] = check_target(change_controller(READY, node_id=2, ranges=OLD_RANGES, decommissioned=True))
    assert finding.text.endswith("it is still in use, and would exit on the new level.")


@pytest.mark.parametrize("registered", [None, UNREADABLE])
def test_controller_without_a_known_registration_is_judged_by_its_binaries(registered):
    [finding] = check_target(change_controller(READY, node_id=2, ranges=OLD_RANGES, registered=registered))
    assert finding.node_ids == (2,)


def test_leader_is_judged_by_its_binaries_and_a_follower_by_its_registration():
    facts = change_controller(READY, node_id=1, registered=OLD_RANGES)
    facts = change_controller(facts, node_id=2, registered=OLD_RANGES)
    [finding] = check_target(facts)
    assert finding.node_ids == (2,)


def test_unregistered_id_in_the_only_followers_list_is_a_hazard():
    facts = build_cluster(TARGET, level="4.1", voters=(1, 2))
    facts = configure(facts, node_id=2, values={VOTERS: format_voter_list([1, 2, 7])})
    [finding] = apply_rule(features.every_voter_accepts_target, facts, TARGET)
    assert finding.text.startswith("As the leader, voter 2 would reject the upgrade")
    assert finding.advice.text == "it is not a voter: remove it from that setting on every node"


def test_each_unregistered_id_in_a_followers_list_is_reported():
    facts = build_cluster(TARGET, level="4.1", voters=(1, 2))
    facts = configure(facts, node_id=2, values={VOTERS: format_voter_list([1, 2, 7, 8])})
    findings = apply_rule(features.every_voter_accepts_target, facts, TARGET)
    assert [finding.node_ids for finding in findings] == [(7,), (8,)]


def test_id_that_blocks_under_the_leader_does_not_hide_another_in_a_followers_list():
    facts = build_cluster(TARGET, level="4.1", voters=(1, 2))
    facts = configure(facts, node_id=1, values={VOTERS: format_voter_list([1, 2, 7])})
    facts = configure(facts, node_id=2, values={VOTERS: format_voter_list([1, 2, 7, 8])})
    [finding] = apply_rule(features.every_voter_accepts_target, facts, TARGET)
    assert finding.node_ids == (8,)


def test_listed_leader_without_a_registration_blocks_under_the_other_voters():
    facts = change_controller(build_cluster(TARGET, level="4.1", dynamic=False), node_id=1, registered=None)
    [finding] = apply_rule(features.every_voter_accepts_target, facts, TARGET)
    assert finding.text.startswith("As the leader, voters 2, 3 would reject the upgrade")


def test_remedy_for_a_dynamic_voter_removes_it_from_the_voter_set():
    [finding] = check_target(change_controller(READY, node_id=2, registered=OLD_RANGES))
    assert "remove-controller --controller-id 2" in finding.obstacles[0].remedy


def test_remedy_for_a_static_voter_removes_it_from_the_lists():
    [finding] = check_target(build_cluster(dynamic=False))
    assert f"remove its id from {VOTERS}" in finding.obstacles[0].remedy


def test_config_audit_is_not_checked_without_the_dynamic_configs():
    config_rules = rules_of(ConfigSettings(validation=True))
    facts = replace(READY, brokers={}, dynamic_configs=UNREADABLE)
    [finding] = check_target(facts, config_rules=config_rules)
    assert finding.severity is Severity.NOT_CHECKED
    assert finding.text == "the dynamic configs"


@pytest.mark.parametrize(
    ("subject", "needs_operator"),
    [
        pytest.param("Broker 4", False, id="known broker"),
        pytest.param("Controller 2", False, id="known controller"),
        pytest.param("Broker 2", True, id="broker with a controller's id"),
        pytest.param("Controller 4", True, id="controller with a broker's id"),
        pytest.param("Broker 7", True, id="unknown id"),
        pytest.param("The cluster", True, id="no node named"),
    ],
)
def test_rejected_dry_run_needs_the_operator_unless_the_plan_restarts_the_named_node(subject, needs_operator):
    dry_run = DryRun(Goal(release_version=TARGET).level, rejection=f"{subject} only supports versions 7-27")
    facts = replace(build_cluster("4.1", brokers=(4,)), dry_run=dry_run)
    [finding] = apply_rule(features.kafka_accepts_dry_run, facts, TARGET)
    assert finding.severity is Severity.BLOCKER
    assert finding.needs_operator == needs_operator


def find_obstacles_during_migration(release):
    situation = build_situation(
        change_log(build_cluster(release, level="3.8"), migration_state=MIGRATION), target="3.9"
    )
    return finalization.find_obstacles(situation, finalization.select_updates(situation))


def test_only_a_leader_before_4_0_rejects_an_update_during_a_migration():
    assert find_obstacles_during_migration("3.9")
    assert not find_obstacles_during_migration("4.0")


def test_prediction_judges_the_levels_that_a_plan_leaves_out():
    situation = build_situation(build_cluster(dynamic=False), TARGET, predicts_kafka=True)
    assert finalization.list_judged_updates(situation) == situation.goal.updates


def test_check_names_the_features_that_a_finalization_has_left_behind():
    facts = build_cluster("4.0", dynamic=False)
    assert apply_rule(finalization_is_complete, facts) == ()

    facts = replace(facts, levels={"metadata.version": facts.levels["metadata.version"]})
    assessment = check_cluster(facts)
    (warning,) = assessment.warnings
    assert "group.version is 0 instead of 1, transaction.version is 0 instead of 2." in warning.text
    assert warning.advice.commands[0].endswith("--release-version 4.0-IV3")
    assert (assessment.is_ready, assessment.exit_code) == (True, 0)
    assert apply_rule(finalization_is_complete, facts, "4.0") == ()
