"""Tests which steps a plan has if the releases of voters 1, 2 and 3 and of broker 4 cannot be read. Voter 1 leads."""

from dataclasses import replace

import pytest

from kafkaupgrade import Goal, check_health
from kafkaupgrade.facts.cluster import DryRun
from kafkaupgrade.facts.roles import Controller
from kafkaupgrade.inspection.level_evidence import add_proven_levels
from tests.support.upgrade.clusters import build_cluster, change_controller, plan, summarize
from tests.upgrade.situations import UNREADABLE, change_broker

LEVEL = Goal(release_version="4.2").level
ACCEPTED = DryRun(LEVEL, rejection=None)
ALL_IDS = [2, 3, 1, 4]


def reject(node):
    return DryRun(LEVEL, rejection=f"{node} only supports versions 7-27")


def build_unseen_cluster(level, dry_run):
    facts = replace(build_cluster("4.2", brokers=(4,), level=level), static_configs={}, log=UNREADABLE, dry_run=dry_run)
    for node_id in facts.controllers:
        facts = change_controller(facts, node_id, ranges=UNREADABLE, registered=UNREADABLE)
    return change_broker(facts, 4, ranges=UNREADABLE, is_fetching=True)


def build_seen_cluster(dry_run, stale_ids=()):
    """Build a cluster whose running nodes have shown that they support the target."""
    facts = replace(build_cluster("4.2", level="4.1"), log=UNREADABLE, dry_run=dry_run)
    for node_id in stale_ids:
        stale = Controller(node_id=node_id, registered=UNREADABLE, ranges=UNREADABLE, running=False, caught_up=False)
        facts = facts.with_controllers(replace(stale, is_described=True, may_be_decommissioned=True))
    return facts


def list_restarted_ids(facts):
    return [restart.node_id for step in plan(add_proven_levels(facts)).steps for restart in step.restarts]


@pytest.mark.parametrize(
    ("level", "dry_run", "restarted_ids"),
    [
        pytest.param("4.2", None, [], id="finalized"),
        pytest.param("4.1", ACCEPTED, [], id="accepted"),
        pytest.param("3.6", ACCEPTED, ALL_IDS, id="accepted without controller registrations"),
        pytest.param("4.1", DryRun(LEVEL - 2, rejection=None), ALL_IDS, id="accepted for an earlier release"),
        pytest.param("4.1", UNREADABLE, ALL_IDS, id="denied"),
        pytest.param("4.1", reject("Local controller 1"), ALL_IDS, id="leader is named"),
        pytest.param("4.1", reject("Local controller 2"), ALL_IDS, id="new leader is named"),
        pytest.param("4.1", reject("Broker 4"), ALL_IDS, id="broker is named"),
        pytest.param("4.1", reject("Controller 3"), [2, 3, 1], id="follower is named"),
    ],
)
def test_node_is_restarted_unless_it_is_shown_to_support_the_target(level, dry_run, restarted_ids):
    assert list_restarted_ids(build_unseen_cluster(level, dry_run)) == restarted_ids


@pytest.mark.parametrize("state", [{"caught_up": False}, {"is_described": False}, {"registered": None}], ids=str)
def test_dry_run_proves_nothing_of_a_controller_that_may_not_have_registered(state):
    assert list_restarted_ids(change_controller(build_unseen_cluster("4.1", ACCEPTED), 3, **state)) == [3]


def test_outdated_registration_of_an_upgraded_node_ends_the_plan():
    assert summarize(plan(build_seen_cluster(reject("Controller 3")))) == ["operator"]


def test_combined_node_is_restarted_if_only_the_dry_run_shows_its_broker():
    facts = replace(build_cluster(brokers=(1, 2, 3)), brokers={}, partitions=UNREADABLE, dry_run=reject("Broker 3"))
    assert list_restarted_ids(facts) == [2, 3, 1]


def test_named_stale_controller_is_decommissioned_before_one_that_may_block():
    first, second, _finalization = plan(build_seen_cluster(reject("Controller 9"), stale_ids=(8, 9))).steps
    assert first.command.endswith("--controller-id 9 --reregister")
    assert second.command.endswith("--controller-id 8 --reregister")


@pytest.mark.parametrize("gone", [set(), {9}], ids=str)
def test_stale_controller_is_only_a_warning_once_the_dry_run_succeeds(gone):
    assessment = plan(build_seen_cluster(ACCEPTED, stale_ids=(9,)), gone=gone)
    assert summarize(assessment) == ["upgrade"]
    assert (9,) in [warning.node_ids for warning in assessment.warnings]


@pytest.mark.parametrize(("leader_responds", "is_lasting"), [(True, False), (None, True)])
def test_health_waits_for_the_release_of_a_voter_only_if_controllers_respond(leader_responds, is_lasting):
    facts = change_controller(build_unseen_cluster("4.1", dry_run=None), 1, responds=leader_responds)
    findings = check_health(facts, release_version="4.2", node_ids=[2]).findings
    assert [finding.is_lasting for finding in findings if finding.rule == "nodes_run_release"] == [is_lasting]
