"""Tests how probes and fetches become the state of each node.

A probe has a node's own responses to ApiVersions and DescribeConfigs. An activity has the leader's descriptions of
the quorum at START_MS and NOW_MS: a node is fetching if it fetched after the first. By default `build_cluster`
returns the facts of a healthy cluster of release 4.1 with voters 1, 2 and 3, of which 1 leads.
"""

from dataclasses import replace

import pytest

from kafkaupgrade import Unknown
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.inspection.observations import (
    NEEDS_DESCRIBE,
    Responses,
    add_node_states,
    add_static_configs,
    compare_declared_voters,
)
from tests.support.client.scripted_cluster import BROKER_ID, FOLLOWER_ID, LEADER_ID, NOW_MS
from tests.support.upgrade.clusters import build_cluster
from tests.support.upgrade.descriptions import DIRECTORY_ID, NEVER, START_MS, build_activity, build_probe, build_replica

TIMED_OUT = Unknown("timed out")
NO_RESPONSES = Responses()
FOLLOWER_AS_OBSERVER = build_activity(observers=[build_replica(FOLLOWER_ID)])


def observe_follower(facts, activity, probe=None):
    responses = NO_RESPONSES if probe is None else Responses({FOLLOWER_ID: probe})
    facts = add_node_states(facts, activity, controller_responses=responses, broker_responses=NO_RESPONSES)
    return facts.controllers[FOLLOWER_ID]


def observe_unresponsive_broker(*, fetched_ms):
    activity = build_activity(observers=[build_replica(BROKER_ID, fetched_ms=fetched_ms)])
    responses = Responses(failures={BROKER_ID: TIMED_OUT})
    facts = add_node_states(
        build_cluster(brokers=[BROKER_ID]), activity, controller_responses=NO_RESPONSES, broker_responses=responses
    )
    return facts.brokers[BROKER_ID]


def build_cluster_with_shared_id(properties):
    """Build a cluster in which a broker with these properties has the follower's id."""
    config = StaticConfig(current=properties, next=properties)
    return build_cluster(brokers=[FOLLOWER_ID]).with_static_configs({FOLLOWER_ID: config})


@pytest.mark.parametrize(("roles", "is_running"), [("broker", False), ("broker,controller", True)])
def test_fetches_of_a_voter_count_only_if_the_node_has_the_controller_role(roles, is_running):
    facts = build_cluster_with_shared_id({"process.roles": roles})
    assert observe_follower(facts, build_activity(build_replica(FOLLOWER_ID))).running is is_running


def test_static_configs_come_from_the_role_that_describes_them():
    as_controller = Responses({LEADER_ID: build_probe(static=None)})
    as_broker = Responses({LEADER_ID: build_probe(static={"broker.rack": "a"})})
    facts = add_static_configs(build_cluster(), as_controller, as_broker)
    assert facts.static_configs[LEADER_ID].current == {"broker.rack": "a"}


def has_voter_gap(*, declared_ids, reported_ids, is_dynamic):
    """Return whether the voters that the operator declared leave it in doubt that a node can be stopped safely."""
    facts = build_cluster()
    quorum = replace(facts.quorum, is_dynamic=is_dynamic, declared_voter_ids=frozenset(declared_ids))
    facts = compare_declared_voters(replace(facts, quorum=quorum), reported_ids)
    return any(gap.affects_stop_safety for gap in facts.gaps)


def test_declared_voters_that_the_leader_confirms_are_no_gap():
    assert not has_voter_gap(declared_ids=[1, 2, 3], reported_ids=[1, 2, 3], is_dynamic=False)


@pytest.mark.parametrize("is_dynamic", [False, TIMED_OUT], ids=["static quorum", "unknown kind of quorum"])
def test_declared_voters_that_the_leader_contradicts_are_a_gap(is_dynamic):
    assert has_voter_gap(declared_ids=[1, 2, 3], reported_ids=[1, 2], is_dynamic=is_dynamic)


def test_declared_voters_are_ignored_in_a_dynamic_quorum():
    assert not has_voter_gap(declared_ids=[1, 2, 3], reported_ids=[1, 2], is_dynamic=True)


def test_unregistered_observer_is_a_running_controller_with_unknown_ranges():
    observer = observe_follower(build_cluster(voters=[LEADER_ID]), FOLLOWER_AS_OBSERVER)
    assert observer.running is True
    assert isinstance(observer.ranges, Unknown)


@pytest.mark.parametrize(
    ("reported_release", "expected_release"),
    [
        pytest.param("4.2", "4.2", id="reports newer ranges"),
        pytest.param(None, "4.1", id="reports no ranges"),
    ],
)
def test_ranges_that_a_controller_reports_replace_the_registered_ones(reported_release, expected_release):
    follower = observe_follower(build_cluster("4.1"), build_activity(), build_probe(reported_release))
    assert follower.ranges == find_release_ranges(expected_release)


def test_state_of_a_follower_is_unknown_without_a_description_of_the_quorum():
    follower = observe_follower(build_cluster(), NEEDS_DESCRIBE)
    assert follower.running == NEEDS_DESCRIBE
    assert follower.caught_up == NEEDS_DESCRIBE


def test_follower_that_responds_without_fetching_runs_but_is_not_caught_up():
    follower = observe_follower(build_cluster(), build_activity(), build_probe())
    assert follower.running is True
    assert follower.caught_up is False


@pytest.mark.parametrize(
    ("fetched_ms", "has_reported"),
    [
        pytest.param(NEVER, False, id="never"),
        pytest.param(0, True, id="long ago"),
        pytest.param(NOW_MS, True, id="just now"),
    ],
)
def test_voter_has_reported_once_the_leader_knows_any_fetch(fetched_ms, has_reported):
    activity = build_activity(build_replica(FOLLOWER_ID, fetched_ms=fetched_ms))
    assert observe_follower(build_cluster(), activity).has_reported_kraft_version is has_reported


@pytest.mark.parametrize(("is_dynamic", "directory_id"), [(True, DIRECTORY_ID), (False, None)])
def test_voter_that_fetches_as_an_observer_has_a_new_directory_in_a_dynamic_quorum(is_dynamic, directory_id):
    activity = build_activity(build_replica(FOLLOWER_ID, fetched_ms=NEVER), observers=[build_replica(FOLLOWER_ID)])
    assert observe_follower(build_cluster(dynamic=is_dynamic), activity).new_directory_id == directory_id


@pytest.mark.parametrize(("roles", "is_running"), [("broker", False), ("broker,controller", True)])
def test_fetches_of_a_broker_count_for_a_controller_only_on_a_combined_node(roles, is_running):
    facts = build_cluster_with_shared_id({"process.roles": roles})
    assert observe_follower(facts, FOLLOWER_AS_OBSERVER).running is is_running


def test_controller_state_is_unknown_if_a_broker_with_unknown_roles_has_its_id():
    follower = observe_follower(build_cluster_with_shared_id(TIMED_OUT), FOLLOWER_AS_OBSERVER)
    assert follower.running == Unknown("a broker has the same id, and its process.roles is unknown: timed out")


def test_broker_that_neither_responds_nor_fetches_any_more_is_stopped():
    assert observe_unresponsive_broker(fetched_ms=START_MS).running is False


def test_fetching_alone_does_not_prove_that_a_broker_runs():
    assert observe_unresponsive_broker(fetched_ms=NOW_MS).running == TIMED_OUT


def test_file_without_the_controller_role_does_not_show_whether_a_fetching_voter_runs():
    file = {"process.roles": "broker"}
    facts = build_cluster(brokers=[FOLLOWER_ID])
    facts = facts.with_static_configs({FOLLOWER_ID: StaticConfig(current=file, next=file, is_from_file=True)})
    assert "its next start" in observe_follower(facts, build_activity(build_replica(FOLLOWER_ID))).running.reason
