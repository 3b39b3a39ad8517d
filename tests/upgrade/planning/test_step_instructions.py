"""Tests the instructions, cautions and command lines of restart steps and feature steps.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* A plan normally restarts the followers, then the leader, then the brokers.
* `with_layout` adds the topic "orders", with one partition whose replicas are in sync by default.
* An `UNOBSERVABLE` fact is one that the planner's input does not show.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* A "copy" is a copied metadata directory, which cannot show which controllers are running.
* With ``predicts_kafka``, the verdict only predicts whether the upgrade command succeeds and every node survives it.
"""

import pytest

from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, METADATA_VERSION
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.planning import feature_steps, restart_steps
from kafkaupgrade.planning.steps import Restart
from tests.support.upgrade.clusters import (
    CLUSTER_ID,
    VOTERS,
    build_cluster,
    change_controller,
    configure,
    format_voter_list,
    plan,
    stop,
)
from tests.upgrade.situations import (
    STALE_ID,
    UNOBSERVABLE,
    add_stale_controller,
    build_situation,
    change_broker,
    convert_to_copy,
    with_layout,
)

CLUSTER = build_cluster()
LEVEL_4_2 = Update(METADATA_VERSION, Goal(release_version="4.2").level)


def plan_restart(facts, target, **goal):
    return restart_steps.plan_rolling_restart(build_situation(facts, target, **goal), edits={})


def plan_feature_update(facts, update):
    return feature_steps.plan_finalization(build_situation(facts), [update])


@pytest.mark.parametrize(("voters", "order"), [((1,), "node 1"), ((1, 2), "nodes 2, 1 one at a time in this order")])
def test_restart_states_its_order_and_release(voters, order):
    step = plan_restart(build_cluster(voters=voters), target="4.4")
    assert step.about == f"Restart {order}: install Kafka 4.4.0."
    assert step.pause_s == 0


def test_node_that_is_down_starts_first():
    step = plan_restart(stop(CLUSTER, 3), target="4.3")
    assert step.about.startswith("Start node 3, then restart nodes 2, 1 ")


def test_differing_changes_are_listed_by_node():
    edits = {2: {"num.io.threads": "4"}, 3: {"broker.rack": None}}
    step = restart_steps.plan_rolling_restart(build_situation(CLUSTER), edits)
    assert step.details == (
        ("In server.properties of node 2, set:", ("num.io.threads=4",)),
        ("In server.properties of node 3, remove:", ("broker.rack",)),
    )


def test_restart_names_the_voters_to_drop():
    step = plan_restart(stop(build_cluster(dynamic=False), 3), target="4.1", gone={3})
    assert step.about.endswith(f"remove id 3 from {VOTERS}.")


def test_listed_id_without_a_known_controller_is_not_dropped():
    assert plan_restart(configure(CLUSTER, node_id=2, values={VOTERS: format_voter_list([1, 7])}), target="4.1") is None


def test_node_whose_list_becomes_empty_keeps_its_bootstrap_servers():
    facts = configure(add_stale_controller(CLUSTER), node_id=2, values={VOTERS: format_voter_list([STALE_ID])})
    assert plan_restart(facts, target="4.1").restarts == (Restart(node_id=2, drop_voters=(STALE_ID,)),)


def test_broker_keeps_its_voter_list_when_it_is_started_early():
    facts = stop(build_cluster(dynamic=False, brokers=(4,)), 3, 4)
    assert restart_steps.plan_starts(build_situation(facts, gone={3})).restarts == (Restart(node_id=4),)


def test_lagging_broker_restarts_before_brokers_that_are_in_sync():
    facts = with_layout(build_cluster(brokers=(4, 5)), replicas={4, 5}, isr={4})
    assert [restart.node_id for restart in plan_restart(facts, target="4.2").restarts] == [2, 3, 1, 5, 4]


@pytest.mark.parametrize(
    ("facts", "caution"),
    [
        pytest.param(CLUSTER, "4.2.0 can break transactional producers", id="defective patch release"),
        pytest.param(
            change_controller(CLUSTER, node_id=2, ranges=UNOBSERVABLE),
            "Keep the binaries of node 2 if they are 4.2 or later",
            id="node of unknown release",
        ),
    ],
)
def test_new_binaries_come_with_cautions(facts, caution):
    assert caution in plan_restart(facts, target="4.2").about


def test_enabling_a_reversible_feature_states_its_effect():
    step = plan_feature_update(build_cluster(level="3.9"), Update("group.version", level=1))
    assert step.has_way_back
    assert step.effects == ("group.version=1 enables the new consumer rebalance protocol",)


def test_eligible_leader_replicas_are_irreversible():
    assert not plan_feature_update(
        build_cluster(level="4.0"), Update(ELIGIBLE_LEADER_REPLICAS_VERSION, level=1)
    ).has_way_back


def test_level_that_changes_the_metadata_format_is_irreversible():
    step = plan_feature_update(build_cluster("4.2", level="3.9"), LEVEL_4_2)
    assert not step.has_way_back
    assert step.effects[0].endswith("cannot be downgraded to 21 (3.9-IV0)")


def test_only_a_finalization_after_restarts_has_a_dry_run():
    *_, after_restarts = plan(build_cluster("4.1"), version="4.2").steps
    *_, without_restarts = plan(build_cluster("4.2", level="4.1"), version="4.2").steps
    assert after_restarts.update == without_restarts.update == LEVEL_4_2
    assert after_restarts.dry_run is not None
    assert without_restarts.dry_run is None


def test_plan_pins_the_cluster_id_for_all_commands():
    connection = build_situation(CLUSTER).connection
    assert CLUSTER_ID in connection.planner_options
    assert CLUSTER_ID in connection.options


@pytest.mark.parametrize(("voters", "accepts_outage"), [((1, 2), True), ((1, 2, 3), False)])
def test_stop_command_accepts_an_outage_only_if_it_is_unavoidable(voters, accepts_outage):
    step, _ = plan(build_cluster(voters=voters), version="4.2").steps
    assert step.restarts[0].ok_to_stop.endswith("--accept-unavoidable") == accepts_outage


def test_add_controller_replaces_the_clients_config_by_the_nodes_file():
    connection = remedies.Connection(options=("--command-config", "client.properties", "--bootstrap-server=b:9092"))
    assert (
        remedies.add_controller(connection)
        == "kafka-metadata-quorum --bootstrap-server=b:9092 --command-config server.properties add-controller"
    )


def test_node_that_is_down_precedes_a_combined_node_whose_broker_is_down():
    facts = change_broker(stop(build_cluster(brokers=(2, 4)), 4), node_id=2, running=False)
    assert plan_restart(facts, target="4.1").restarts == (Restart(node_id=4), Restart(node_id=2))


def test_nodes_of_unknown_state_are_restarted_one_at_a_time():
    assert plan_restart(convert_to_copy(CLUSTER), target="4.3").about.startswith("Restart nodes 2, 3, 1 one at a time")
