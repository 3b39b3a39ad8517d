"""Tests when a plan retires a controller, and drops its id from the nodes' lists in controller.quorum.voters.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
Voter N listens on cN:9093.

* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* A step's ``is_safe`` is ``None`` if it could not be verified.
* A "copy" is a copied metadata directory, which cannot show which controllers are running.
* With ``predicts_kafka``, the verdict only predicts whether the upgrade command succeeds and every node survives it.
* An `Unknown` fact is ``inherent`` if the planner's input does not show it, as opposed to a failed read.
"""

import re
from dataclasses import replace

import pytest

from kafkaupgrade import GoalError, Unknown, render_text
from kafkaupgrade.facts.cluster import StaticConfig
from tests.support.upgrade.clusters import (
    PASSED,
    VOTERS,
    build_cluster,
    build_controller,
    change_controller,
    configure,
    format_voter_list,
    list_failed_rules,
    plan,
    stop,
    summarize,
)
from tests.upgrade.situations import convert_to_copy

OPEN_RANGES = {"metadata.version": (1, 32767), "share.version": (0, 32767), "streams.version": (0, 32767)}
"""The ranges of a decommissioned registration, which admit every level up to the int16 maximum."""


def test_kafka_3_7_cannot_drop_a_static_voter():
    facts = stop(build_cluster("3.7", voters=(1, 2, 3, 4, 5), dynamic=False), 5)
    assert list_failed_rules(plan(facts, version="3.7", gone={5})) == {"voter_list_may_change"}
    assert "Do not take this step" in render_text(plan(facts, version="3.7", gone={5}))


def test_upgrade_to_3_8_can_drop_a_static_voter():
    facts = stop(build_cluster("3.7", voters=(1, 2, 3, 4, 5), dynamic=False), 5)
    assessment = plan(facts, version="3.8", gone={5})
    assert summarize(assessment) == ["restart 2, 3, 4, 1", "decommission-controller", "upgrade"]
    assert {restart.drop_voters for restart in assessment.steps[0].restarts} == {(5,)}
    assert all(step.is_safe for step in assessment.steps)


def test_node_can_be_declared_gone_only_ten_seconds_after_its_last_fetch():
    facts = stop(build_cluster(), 3)
    with pytest.raises(GoalError, match="retry after 10 s"):
        plan(change_controller(facts, node_id=3, last_fetch_age_ms=9_999), version="4.2", gone={3})
    assert plan(change_controller(facts, node_id=3, last_fetch_age_ms=10_000), version="4.2", gone={3}).steps


@pytest.mark.parametrize("dynamic", [False, True])
def test_unregistered_id_in_the_followers_lists_blocks_until_the_plan_drops_it(dynamic):
    """The present leader would accept the upgrade, but either follower would reject it as the leader."""
    facts = build_cluster("4.2", level="4.1", dynamic=dynamic)
    facts = facts.with_controllers(replace(build_controller(9, "4.2"), registered=None, running=False, caught_up=False))
    for follower in (2, 3):
        facts = configure(facts, follower, {VOTERS: format_voter_list((1, 2, 3, 9))})
    assessment = plan(facts, version="4.2", gone={9})
    assert "every_voter_accepts_target" in list_failed_rules(assessment)
    drops = [(restart.node_id, restart.drop_voters) for restart in assessment.steps[0].restarts]
    assert drops == [(2, (9,)), (3, (9,))]
    assert all(step.is_safe and not step.obstacles for step in assessment.steps)
    assert plan(facts, version="4.2", gone={9}, predicts_kafka=True).exit_code == PASSED


def test_list_that_would_become_empty_is_replaced_by_bootstrap_servers():
    facts = build_cluster("4.2", level="4.1").with_controllers(build_controller(9, "4.2"))
    facts = configure(
        stop(facts, 9), node_id=2, values={VOTERS: "9@c9:9093", "controller.quorum.bootstrap.servers": ""}
    )
    (restart,) = plan(facts, version="4.2").steps[0].restarts
    assert restart.properties == {"controller.quorum.bootstrap.servers": "c1:9093,c2:9093,c3:9093"}


@pytest.mark.parametrize("voters", [(1, 2, 3), (1, 2)])
@pytest.mark.parametrize("patched", [False, True])
def test_decommissioned_controller_that_still_runs_must_support_the_level(voters, patched):
    """This holds for voters and observers, even if the leader is patched to skip decommissioned registrations."""
    facts = build_cluster("4.2", level="4.1", voters=voters).with_controllers(build_controller(3, "4.1"))
    facts = change_controller(facts, node_id=3, decommissioned=True, registered=OPEN_RANGES)
    facts = facts.with_controllers(*(replace(controller, patched=patched) for controller in facts.controllers.values()))
    assessment = plan(facts, version="4.2", predicts_kafka=True)
    assert "Although marked as decommissioned" in assessment.blockers[0].text
    assert summarize(assessment) == ["restart 3", "upgrade"]


def test_voter_whose_list_is_unknown_drops_the_same_ids_as_the_other_voters():
    unread = Unknown("it is down", inherent=True)
    facts = stop(build_cluster("4.2", level="4.1").with_controllers(build_controller(9, "4.2")), 3, 9)
    facts = configure(facts, node_id=2, values={VOTERS: format_voter_list((1, 2, 3, 9))})
    facts = facts.with_static_configs({3: StaticConfig(current=unread, next=unread)})
    drops = [(restart.node_id, restart.drop_voters) for restart in plan(facts, version="4.2").steps[0].restarts]
    assert drops == [(3, (9,)), (2, (9,))]
    assert plan(facts, version="4.2").steps[-1].is_safe is None


@pytest.mark.parametrize(("roles", "decommission_count"), [("broker,controller", 0), ("broker", 1)])
def test_stopped_observer_is_decommissioned_only_if_it_has_lost_the_controller_role(roles, decommission_count):
    facts = stop(build_cluster(brokers=(7,)).with_controllers(build_controller(7, "4.1")), 7)
    assessment = plan(configure(facts, node_id=7, values={"process.roles": roles}), version="4.2")
    assert summarize(assessment).count("decommission-controller") == decommission_count
    assert not assessment.steps[-1].obstacles


def build_copy(voters, *, dynamic):
    """Combined nodes whose brokers are fenced, in files that cannot show which controllers run."""
    facts = build_cluster(voters=voters, brokers=voters, dynamic=dynamic)
    return convert_to_copy(stop(facts, *voters))


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("voters", [(1,), (1, 2)])
def test_copy_does_not_suggest_gone_for_voters_that_the_majority_needs(voters, dynamic):
    facts = build_copy(voters, dynamic=dynamic)
    assert "--gone" not in render_text(plan(facts, version="4.2"))
    with pytest.raises(GoalError, match="not a majority"):
        plan(facts, version="4.2", gone=frozenset({1}))


@pytest.mark.parametrize("dynamic", [False, True])
def test_copy_does_not_suggest_all_voters_as_gone_at_once(dynamic):
    report = render_text(plan(build_copy((1, 2, 3), dynamic=dynamic), version="4.2"))
    assert set(re.findall(r"--gone (\w[\w,]*)", report)) == {"ID"}


def test_copy_does_not_suggest_gone_for_the_only_voter_whose_file_lists_others():
    facts = configure(build_copy((1,), dynamic=False), node_id=1, values={VOTERS: format_voter_list((1, 2, 3))})
    assert "--gone 1" not in render_text(plan(facts, version="4.2"))
    with pytest.raises(GoalError, match="not a majority"):
        plan(facts, version="4.2", gone=frozenset({1}))
