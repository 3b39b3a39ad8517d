"""Each node that a rollout may have changed is done, pending, or listed as not verified."""

from dataclasses import replace
from pathlib import Path

import pytest

from kafkaupgrade import Goal
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.state.accounts import keep_accounts, list_doubts
from kafkaupgrade.rollout.state.state_file import read_state
from tests.support.upgrade.clusters import build_cluster, stop

VERSION_1 = Path(__file__).with_name("state-version-1.json")


def test_change_that_forgets_all_nodes_leaves_each_listed():
    before = read_state(VERSION_1)

    doubts = list_doubts(keep_accounts(before, replace(before, pending={}, restarted=(), accounts={})))

    assert [node_id for node_id, gaps in doubts.items() if gaps] == [2, 3]


def test_node_that_an_earlier_release_has_finished_is_listed_with_the_checks_that_it_lacks(cluster):
    cluster.state_file.write_bytes(VERSION_1.read_bytes())
    cluster.start(Restart(2, "4.2"))

    assert cluster.apply().kind == "held"
    assert any(gap.startswith("On node 2, its data, listeners") for gap in cluster.apply().fields["notVerified"])


def test_node_that_has_restarted_without_a_gate_is_listed_until_the_completion(cluster):
    cluster.restart = lambda request: [cluster.start(Restart(node_id, "4.2")) for node_id in (2, 3)]
    endings = [cluster.apply()]
    del cluster.restart
    endings += [cluster.apply(), cluster.apply(dry_run=True), cluster.apply(finalize=True)]

    assert [ending.kind for ending in endings] == ["failed", "held", "ready", "completed"]
    for ending in endings:
        assert "On node 3, its restart: it had no gate, and no run has verified it." in ending.fields["notVerified"]


def test_nodes_of_a_replaced_goal_stay_listed(cluster):
    cluster.show_processes()
    cluster.apply()

    ending = cluster.apply(Goal(restart_all=True), replan=True, max_nodes=1)

    assert "On nodes 1, 3, its restart: it was checked only for another goal." in ending.fields["notVerified"]


@pytest.mark.extended
def test_done_node_that_is_declared_gone_needs_no_acceptance(cluster):
    cluster.facts = build_cluster("4.1", brokers=(4, 5))
    cluster.apply()
    cluster.facts = stop(cluster.facts, 4)
    assert cluster.apply().kind == "failed"

    ending = cluster.apply(Goal(release_version="4.2", gone={4}), replan=True, dry_run=True)

    assert ending.kind == "ready"
    assert "On node 4, its restart: the node was declared gone." in ending.fields["notVerified"]
