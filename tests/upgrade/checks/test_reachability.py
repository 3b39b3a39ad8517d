"""Tests the findings about the addresses and stored ids by which voters find and recognize each other.

A voter's "listed" port is the one in controller.quorum.voters. If followers keep up with a leader that listens on
another port, that proves a port mapping.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
Voter N listens on cN:9093.

* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* An `UNOBSERVABLE` fact is one that the planner's input does not show.
* A "copy" is a copied metadata directory, which cannot show which controllers are running.
"""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules import addresses
from kafkaupgrade.facts.cluster import StoredIdentity
from tests.support.upgrade.clusters import CLUSTER_ID, VOTERS, build_cluster, change_controller, configure, edit_file
from tests.upgrade.situations import (
    UNOBSERVABLE,
    apply_rule,
    change_quorum,
    convert_to_copy,
    hide_configs,
    list_severities,
)

DYNAMIC = build_cluster()
STATIC = build_cluster(dynamic=False)
BOOTSTRAP_SERVERS = "controller.quorum.bootstrap.servers"
OTHER_PORT = 19093


def run_on_other_port(facts, *node_ids):
    """Make the voters listen and register on another port than the listed port."""
    for node_id in node_ids:
        facts = configure(facts, node_id, {"listeners": f"CONTROLLER://c{node_id}:{OTHER_PORT}"})
        facts = change_controller(facts, node_id, endpoints=(Endpoint("CONTROLLER", f"c{node_id}", OTHER_PORT),))
    return facts


def record_leader_endpoints(facts, *endpoints):
    leader, *followers = facts.quorum.voters
    return change_quorum(facts, voters=(leader._replace(endpoints=endpoints), *followers))


def check_addresses(facts):
    return apply_rule(addresses.voter_addresses_match_configs, facts)


@pytest.mark.parametrize(
    ("voters", "severity", "needs_operator"),
    [
        pytest.param((1,), Severity.WARNING, False, id="only voter elects itself"),
        pytest.param((1, 2), Severity.BLOCKER, True, id="no majority is reachable"),
        pytest.param((1, 2, 3), Severity.HAZARD, True, id="majority remains reachable"),
    ],
)
def test_severity_of_a_moved_voter_depends_on_the_quorum_size(voters, severity, needs_operator):
    [finding] = check_addresses(run_on_other_port(build_cluster(voters=voters), 1))
    assert finding.severity is severity
    assert finding.needs_operator == needs_operator


def test_wildcard_listener_matches_the_recorded_port():
    assert not check_addresses(configure(DYNAMIC, node_id=2, values={"listeners": "CONTROLLER://:9093"}))


def test_voter_is_compared_by_its_controller_listener():
    facts = record_leader_endpoints(DYNAMIC, ("ADMIN", "c1", OTHER_PORT), ("CONTROLLER", "c1", 9093))
    assert not check_addresses(facts)


def test_static_voter_may_advertise_another_port_if_it_binds_the_listed_port():
    assert not check_addresses(
        configure(STATIC, node_id=2, values={"advertised.listeners": f"CONTROLLER://c2:{OTHER_PORT}"})
    )


def test_copy_cannot_prove_a_port_mapping():
    facts = convert_to_copy(run_on_other_port(build_cluster(dynamic=False, brokers=(4,)), 1))
    assert list_severities(check_addresses(facts)) == [Severity.NOT_CHECKED]


def test_leader_with_unknown_configs_cannot_prove_a_port_mapping():
    _, follower_finding = check_addresses(hide_configs(run_on_other_port(STATIC, 2), 1))
    assert follower_finding.severity is Severity.NOT_CHECKED


def test_one_known_follower_list_proves_the_leaders_port_mapping():
    facts = run_on_other_port(STATIC, 1)
    facts = facts.with_static_configs({2: replace(facts.static_configs[2], current=UNOBSERVABLE)})
    assert list_severities(check_addresses(facts)) == [Severity.WARNING]


def test_port_that_was_edited_in_a_list_is_a_hazard():
    facts = edit_file(STATIC, node_id=1, values={VOTERS: f"1@c1:9093,2@c2:{OTHER_PORT},3@c3:9093"})
    assert list_severities(check_addresses(facts)) == [Severity.HAZARD]


@pytest.mark.parametrize(("caught_up", "severity"), [(True, Severity.NOT_CHECKED), (False, Severity.HAZARD)])
def test_voter_without_endpoints_may_have_a_port_mapping_only_if_it_is_caught_up(caught_up, severity):
    facts = change_controller(run_on_other_port(STATIC, 2), node_id=2, endpoints=(), caught_up=caught_up)
    assert list_severities(check_addresses(facts)) == [severity]


@pytest.mark.parametrize(("listed_host", "severities"), [("c1", [Severity.HAZARD]), ("localhost", [])])
def test_local_address_is_a_hazard_only_if_a_peer_lists_a_remote_host(listed_host, severities):
    facts = record_leader_endpoints(build_cluster(voters=(1, 2)), ("CONTROLLER", "localhost", 9093))
    facts = configure(facts, node_id=1, values={BOOTSTRAP_SERVERS: "localhost:9093"})
    facts = configure(facts, node_id=2, values={BOOTSTRAP_SERVERS: "", VOTERS: f"1@{listed_host}:9093"})
    assert list_severities(apply_rule(addresses.voter_set_is_reachable, facts)) == severities


def test_stored_cluster_ids_must_agree_if_the_cluster_id_is_unknown():
    first = StoredIdentity(node_id=1, origin="meta.properties", stored_node_id=1, stored_cluster_id=CLUSTER_ID)
    second = StoredIdentity(node_id=2, origin="meta.properties", stored_node_id=2, stored_cluster_id="other")
    facts = replace(DYNAMIC, cluster_id=UNOBSERVABLE, identities=(first, second))
    [finding] = apply_rule(addresses.stored_ids_match, facts)
    assert finding.node_ids == (2,)
    assert finding.needs_operator


@pytest.mark.parametrize("name", ["listeners", "controller.listener.names"])
def test_listener_is_assumed_if_the_configs_do_not_set_it(name):
    assert list_severities(check_addresses(configure(STATIC, node_id=2, values={name: ""}))) == [Severity.ASSUMPTION]


def test_listener_is_not_checked_if_a_placeholder_hides_it():
    [finding] = check_addresses(configure(STATIC, node_id=2, values={"listeners": UNOBSERVABLE}))
    assert finding.severity is Severity.NOT_CHECKED
