"""Tests the rules for the addresses and ids by which voters find and recognize each other.

A static voter that listens on a port other than its listed one is reachable only through a port mapping. Such a mapping
is evident only if other nodes keep up with a leader whose ports differ in this way.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
Voter N listens on cN:9093.

* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* An "operator" step is one that the operator must resolve manually.
* A step's ``is_safe`` is ``None`` if it could not be verified.
* With ``predicts_kafka``, the verdict only predicts whether the upgrade command succeeds and every node survives it.
"""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaupgrade import Unknown, check_cluster, check_stop
from kafkaupgrade.facts.cluster import StoredIdentity
from tests.support.upgrade.clusters import (
    BLOCKED,
    CLUSTER_ID,
    INCOMPLETE,
    PASSED,
    VOTERS,
    build_cluster,
    change_controller,
    configure,
    edit_file,
    list_failed_rules,
    plan,
    stop,
    summarize,
)


def move_to_other_port(facts, *node_ids):
    """Make the nodes listen on a port other than the one in the voter lists."""
    for node_id in node_ids:
        facts = configure(facts, node_id, {"listeners": f"CONTROLLER://c{node_id}:9094"})
        facts = change_controller(facts, node_id, endpoints=(Endpoint("CONTROLLER", f"c{node_id}", 9094),))
    return facts


def test_local_address_in_the_voter_set_blocks_but_allows_the_stop_that_corrects_it():
    facts = configure(build_cluster(), node_id=2, values={"advertised.listeners": "CONTROLLER://localhost:9093"})
    first, second, third = facts.quorum.voters
    second = second._replace(endpoints=(("CONTROLLER", "localhost", 9093),))
    facts = replace(facts, quorum=replace(facts.quorum, voters=(first, second, third)))
    assert list_failed_rules(check_cluster(facts)) == {"voter_set_is_reachable"}
    assert summarize(plan(facts, version="4.2")) == ["operator"]
    stopping = check_stop(facts, node_id=2)
    assert stopping.exit_code == PASSED
    assert len(stopping.warnings) == 1


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize(
    ("moved", "predicted_code"),
    [
        pytest.param((2,), INCOMPLETE, id="minority moved"),
        pytest.param((1, 2), BLOCKED, id="majority moved"),
    ],
)
def test_edited_port_is_reported_with_both_addresses_and_keeps_a_prediction_from_passing(
    dynamic, moved, predicted_code
):
    facts = build_cluster(dynamic=dynamic)
    for node_id in moved:
        facts = configure(facts, node_id, {"listeners": f"CONTROLLER://c{node_id}:9999"}, only_in_file=True)
    (blocker,) = check_cluster(facts).blockers
    assert "c2:9093 for voter 2, but its config has c2:9999" in blocker.text
    assert plan(facts, version="4.1", predicts_kafka=True).exit_code == predicted_code


@pytest.mark.parametrize(
    ("identity", "exit_code"),
    [
        pytest.param(
            StoredIdentity(node_id=2, origin="meta.properties", stored_node_id=2, stored_cluster_id=CLUSTER_ID),
            PASSED,
            id="both match",
        ),
        pytest.param(
            StoredIdentity(node_id=2, origin="meta.properties", stored_node_id=2, stored_cluster_id="another"),
            BLOCKED,
            id="other cluster id",
        ),
        pytest.param(
            StoredIdentity(node_id=2, origin="meta.properties", stored_node_id=3, stored_cluster_id=CLUSTER_ID),
            BLOCKED,
            id="other node id",
        ),
        pytest.param(
            StoredIdentity(
                node_id=2, origin="meta.properties", stored_node_id=3, stored_cluster_id=CLUSTER_ID, is_certain=False
            ),
            INCOMPLETE,
            id="mismatch in a file that may belong to another node",
        ),
    ],
)
def test_stored_ids_must_match_the_node_and_cluster(identity, exit_code):
    assert check_cluster(replace(build_cluster(), identities=(identity,))).exit_code == exit_code


def build_cluster_behind_port_mapping():
    facts = build_cluster(dynamic=False)
    for node_id in (1, 2, 3):
        facts = configure(facts, node_id, {VOTERS: "1@host:19091,2@host:19092,3@host:19093"})
    return facts


def test_static_quorum_behind_a_port_mapping_only_gets_a_warning():
    assessment = check_cluster(build_cluster_behind_port_mapping())
    assert assessment.exit_code == PASSED
    assert len(assessment.warnings) == 3, "one for each voter"


def test_edited_port_blocks_even_behind_a_port_mapping():
    facts = build_cluster_behind_port_mapping()
    facts = edit_file(facts, node_id=2, values={"listeners": "CONTROLLER://c2:9999"})
    assert check_cluster(facts).exit_code == BLOCKED


def test_single_node_may_have_a_local_address():
    facts = configure(
        build_cluster(voters=(1,), brokers=(1,)), node_id=1, values={"listeners": "CONTROLLER://localhost:9093"}
    )
    voter = facts.quorum.voters[0]._replace(endpoints=(("CONTROLLER", "localhost", 9093),))
    assert check_cluster(replace(facts, quorum=replace(facts.quorum, voters=(voter,)))).exit_code == PASSED


def test_followers_on_other_ports_are_no_evidence_of_a_port_mapping():
    facts = move_to_other_port(build_cluster(dynamic=False), 2, 3)
    assert check_cluster(facts).exit_code == INCOMPLETE
    assert plan(facts, version="4.2").steps[0].is_safe is None


def test_followers_on_other_ports_put_only_the_leaders_stop_in_doubt():
    """Stopping a follower causes no election."""
    facts = move_to_other_port(build_cluster(dynamic=False), 2, 3)
    assert check_stop(facts, node_id=1).exit_code == INCOMPLETE
    assert check_stop(facts, node_id=2).exit_code == PASSED


@pytest.mark.parametrize(
    ("owner_id", "exit_code"),
    [(1, INCOMPLETE), (7, INCOMPLETE), (2, PASSED)],
    ids=["leader", "stopped broker", "follower"],
)
def test_only_a_followers_list_shows_that_the_leaders_port_is_forwarded(owner_id, exit_code):
    facts = move_to_other_port(stop(build_cluster(brokers=(7,), dynamic=False), 7), 2, 3)
    facts = configure(facts, owner_id, {VOTERS: "1@c1:9095,2@c2:9093,3@c3:9093"})
    assert check_stop(facts, node_id=1).exit_code == exit_code


@pytest.mark.parametrize(
    ("caught_up", "exit_code"), [(True, PASSED), (False, INCOMPLETE), (Unknown("hidden"), INCOMPLETE)]
)
def test_election_needs_voters_that_are_both_reachable_and_caught_up(caught_up, exit_code):
    """With leader 1 stopped and voter 4 possibly unreachable, the majority depends on voter 5."""
    facts = move_to_other_port(build_cluster(voters=(1, 2, 3, 4, 5), dynamic=False), 4)
    assert check_stop(change_controller(facts, node_id=5, caught_up=caught_up), node_id=1).exit_code == exit_code


def test_another_voters_edited_address_does_not_affect_an_election():
    assessment = check_stop(
        edit_file(build_cluster(), node_id=2, values={"listeners": "CONTROLLER://new:9093"}), node_id=1
    )
    assert assessment.exit_code == PASSED
    assert "new:9093" in assessment.warnings[0].text


def test_brokers_show_that_a_single_voters_port_is_forwarded():
    facts = build_cluster(voters=(1,), brokers=(4,), dynamic=False)
    assert check_cluster(configure(facts, node_id=4, values={VOTERS: "1@host:19093"})).exit_code == PASSED
