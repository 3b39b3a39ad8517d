"""Tests the simulated result of each kind of step, and which findings a step receives.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* `with_layout` adds the topic "orders", with one partition whose replicas are in sync by default.
* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* An `UNREADABLE` fact is one that the planner failed to read.
* An `UNOBSERVABLE` fact is one that the planner's input does not show.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* A step's ``is_safe`` is ``None`` if it could not be verified.
* A `Situation` is the input of a rule: a cluster's facts together with the operator's goal.
"""

import uuid
from dataclasses import replace

import pytest

from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.protocol.releases import KRAFT_VERSION
from kafkaupgrade.planning import transitions
from kafkaupgrade.planning.simulation import Simulation
from kafkaupgrade.planning.steps import Restart, Step
from tests.support.upgrade.clusters import (
    VOTERS,
    build_cluster,
    build_controller,
    change_controller,
    configure,
    edit_file,
    format_voter_list,
    list_failed_rules,
    plan,
    stop,
)
from tests.upgrade.situations import UNOBSERVABLE, UNREADABLE, build_layout, build_situation, change_broker, with_layout

CLUSTER = build_cluster(brokers=(4, 5))
STATIC = build_cluster(dynamic=False)
STEP = Step(command="", about="Change the cluster.")
UNREGISTERED_BROKER_ID = 6


def start_node(facts, node_id, **changes):
    return transitions.start_node(build_situation(facts), Restart(node_id, **changes))


def test_step_is_unsafe_if_it_causes_a_violation():
    step = Simulation(build_situation(CLUSTER)).apply_step(STEP, outcome=stop(CLUSTER, 2, 3))
    assert step.is_safe is False


def test_step_is_not_blamed_for_an_earlier_violation():
    facts = stop(CLUSTER, 2, 3)
    assert Simulation(build_situation(facts)).apply_step(STEP, outcome=facts).is_safe


def test_step_is_not_verified_if_an_invariant_cannot_be_checked():
    facts = replace(CLUSTER, partitions=UNREADABLE)
    assert Simulation(build_situation(facts)).apply_step(STEP, outcome=facts).is_safe is None


def test_started_broker_catches_up_before_the_next_stop():
    facts = with_layout(stop(CLUSTER, 4), replicas={4, 5}, isr={5})
    step = replace(STEP, restarts=(Restart(node_id=4), Restart(node_id=5)))
    assert Simulation(build_situation(facts)).restart(step).outages == []


def test_restart_is_unsafe_if_the_node_would_not_start():
    """Kafka 3.9 does not support the finalized levels of 4.1."""
    step = replace(STEP, restarts=(Restart(node_id=2, release="3.9"),))
    assert Simulation(build_situation(CLUSTER)).restart(step).is_safe is False


def test_started_controller_is_healthy_and_registers_from_3_7_iv0():
    facts = stop(build_cluster(level="3.7-IV0"), 2)
    facts = change_controller(facts, node_id=2, decommissioned=True, has_reported_kraft_version=False, endpoints=())
    assert start_node(facts, node_id=2, release="4.2").controllers[2] == build_controller(2, "4.2")


def test_started_controller_keeps_its_endpoints_if_its_listeners_are_unknown():
    facts = configure(CLUSTER, node_id=2, values={"listeners": UNOBSERVABLE})
    assert start_node(facts, node_id=2).controllers[2].endpoints == CLUSTER.controllers[2].endpoints


def test_started_broker_of_unknown_release_is_running_and_unfenced():
    facts = change_broker(CLUSTER, node_id=4, ranges=UNREADABLE)
    assert start_node(stop(facts, 4), node_id=4).brokers[4] == facts.brokers[4]


@pytest.mark.parametrize(
    ("voter_list", "voter_ids"),
    [
        pytest.param(format_voter_list([1, 2]), {1, 2}, id="edited list"),
        pytest.param(None, {1, 2, 3}, id="omitted list"),
        pytest.param(UNOBSERVABLE, {1, 2, 3}, id="unknown list"),
    ],
)
def test_static_voter_starts_with_the_list_in_its_file_if_that_is_known(voter_list, voter_ids):
    facts = start_node(edit_file(STATIC, node_id=2, values={VOTERS: voter_list}), node_id=2)
    assert build_situation(facts).list_configured_voters(2) == voter_ids


def test_nodes_that_are_down_do_not_catch_up():
    facts = with_layout(stop(CLUSTER, 3, 5), replicas={4, 5}, isr={4})
    assert transitions.catch_up(build_situation(facts)) == facts


def test_ongoing_reassignment_completes_once_its_final_replicas_run():
    facts = with_layout(CLUSTER, replicas={4, 5, UNREGISTERED_BROKER_ID}, removing=frozenset({UNREGISTERED_BROKER_ID}))
    outcome = transitions.catch_up(build_situation(facts))
    assert list(outcome.partitions.layouts) == [build_layout(replicas={4, 5})]


@pytest.mark.parametrize(
    ("release", "is_crossed"),
    [
        pytest.param("4.1", False, id="old binaries"),
        pytest.param("4.2", True, id="new binaries"),
        pytest.param("4.3", False, id="later release"),
    ],
)
def test_start_crosses_only_the_releases_between_the_old_and_new_binaries(release, is_crossed):
    member = build_situation(CLUSTER).members[2]
    situation = build_situation(start_node(CLUSTER, node_id=2, release="4.2")).focus_on(started=member)
    assert situation.crosses(release) == is_crossed


def test_reassignment_without_a_choice_of_brokers_has_no_unplaced_replica():
    facts = with_layout(CLUSTER, replicas={4, UNREGISTERED_BROKER_ID})
    outcome = transitions.reassign(
        build_situation(facts), facts.partitions.layouts, departed_ids=frozenset({UNREGISTERED_BROKER_ID})
    )
    assert list(outcome.partitions.layouts) == [build_layout(replicas={4, 5})]


def test_repaired_voter_is_caught_up():
    facts = change_controller(CLUSTER, node_id=2, new_directory_id=uuid.UUID(int=7), caught_up=False)
    assert transitions.repair_voter(build_situation(facts), voter_id=2).controllers[2] == CLUSTER.controllers[2]


@pytest.mark.parametrize(("feature", "is_dynamic"), [(KRAFT_VERSION, True), ("share.version", False)])
def test_only_kraft_version_makes_the_quorum_dynamic(feature, is_dynamic):
    outcome = transitions.finalize(build_situation(STATIC), [Update(feature, level=1)])
    assert outcome.quorum.is_dynamic == is_dynamic


def test_disabled_feature_has_no_finalized_level():
    outcome = transitions.finalize(build_situation(CLUSTER), [Update("group.version", level=0)])
    assert "group.version" not in outcome.levels


def test_violation_that_only_a_step_causes_blocks_the_plan():
    facts = stop(build_cluster("3.7", voters=(1, 2, 3, 4, 5), dynamic=False), 5)
    assert list_failed_rules(plan(facts, version="3.7", gone={5})) == {"voter_list_may_change"}
