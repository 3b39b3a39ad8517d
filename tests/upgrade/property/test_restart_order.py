"""Tests the plan's restart order for static quorums, against a search of all orders.

Each voter has its own controller.quorum.voters. That list may name voters that are permanently gone, and the voter
can drop them only when it restarts. So the order of the restarts decides whether there is always a majority.

If the lists also differ in running voters, the plan adds a single one, or ends at a decision before any restart.
"""

import random
from dataclasses import replace
from functools import cache
from itertools import permutations
from typing import NamedTuple

import pytest

from kafkaupgrade.facts.node_settings import read_voter_list
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.planning.transitions import change_log
from tests.support.seeding import IS_SOAK
from tests.support.upgrade.clusters import VOTERS, build_static_cluster, plan

CLUSTER_COUNT = 200 if IS_SOAK else 100
LEADER_ID = 1
GONE_IDS = (7, 8, 9)
LISTING_CHANCES = (0.85, 1)
"""The probabilities that a follower lists another running voter. Each cluster has one of them."""


class PlannedCluster(NamedTuple):
    """A cluster's voter lists by node id, and the stops at which its plan loses the majority or says that it does."""

    voter_lists: dict[int, set[int]]
    losses: set[int]
    announced_losses: set[int]
    order_matters: bool
    loss_is_avoidable: bool
    needs_decision: bool
    final_lists: dict[int, set[int]]


def draw_voter_lists(rng):
    """Draw the lists of three to five running voters. Each lists itself, and the leader lists them all."""
    running_ids = range(1, rng.randint(3, 5) + 1)
    # The leader needs more running voters than gone ones.
    max_gone = min(len(GONE_IDS), len(running_ids) - 1)
    listing_chance = rng.choice(LISTING_CHANCES)
    voter_lists = {}
    for node_id in running_ids:
        required_ids = running_ids if node_id == LEADER_ID else [node_id]
        listed_running = {other for other in running_ids if other in required_ids or rng.random() < listing_chance}
        listed_gone = rng.sample(GONE_IDS, k=rng.randint(0, max_gone))
        voter_lists[node_id] = listed_running.union(listed_gone)
    return voter_lists


def draw_facts(rng, voter_lists):
    """Build a 3.9 cluster of combined nodes, with at most one complication.

    A legacy metadata.version in the log, which 4.x cannot read, takes an extra rolling restart to write snapshots.
    It is never combined with a fenced broker, which would then restart first and leave no order to choose.
    """
    facts = build_static_cluster(voter_lists, release="3.9", leader_id=LEADER_ID, brokers=tuple(voter_lists))
    complication = rng.choice([None, "legacy level", "fenced broker"])
    if complication == "legacy level":
        return change_log(facts, has_legacy_level=True)
    if complication == "fenced broker":
        broker = facts.brokers[rng.choice(sorted(voter_lists))]
        return facts.with_brokers(replace(broker, running=False, fenced=True))
    return facts


def has_majority(listed_ids, running_ids):
    return len(listed_ids & running_ids) > len(listed_ids) // 2


def simulate(voter_lists, restarts):
    """Return the nodes whose stop leaves no voter a majority, and the lists after the restarts."""
    voter_lists = dict(voter_lists)
    losses = set()
    for restart in restarts:
        node_id = restart.node_id
        running_ids = voter_lists.keys() - {node_id}
        if not any(has_majority(voter_lists[candidate], running_ids) for candidate in running_ids):
            losses.add(node_id)
        if VOTERS in restart.properties:
            voter_lists[node_id] = set(read_voter_list(restart.properties))
        voter_lists[node_id] = voter_lists[node_id].difference(restart.drop_voters)
    return losses, voter_lists


def keeps_majority(voter_lists, order):
    losses, _ = simulate(voter_lists, [Restart(node_id, drop_voters=GONE_IDS) for node_id in order])
    return not losses


def plan_random_cluster(rng):
    voter_lists = draw_voter_lists(rng)
    facts = draw_facts(rng, voter_lists)
    steps = plan(facts, version="4.2", gone=facts.controllers.keys() - voter_lists.keys()).steps
    losses, final_lists = simulate(voter_lists, [restart for step in steps for restart in step.restarts])
    all_orders = list(permutations(voter_lists))
    safe_orders = [order for order in all_orders if keeps_majority(voter_lists, order)]
    return PlannedCluster(
        voter_lists=voter_lists,
        losses=losses,
        announced_losses={outage.node_id for step in steps for outage in step.outages},
        order_matters=0 < len(safe_orders) < len(all_orders),
        loss_is_avoidable=len(safe_orders) > 0,
        needs_decision=steps[0].needs_decision,
        final_lists=final_lists,
    )


@cache
def plan_random_clusters(seed):
    return [plan_random_cluster(random.Random(f"{seed}/{index}")) for index in range(CLUSTER_COUNT)]


@pytest.mark.extended
def test_plan_announces_exactly_the_stops_that_lose_the_majority(seed):
    for cluster in plan_random_clusters(seed):
        assert cluster.announced_losses == cluster.losses, cluster


@pytest.mark.core
@pytest.mark.extended
def test_plan_keeps_the_majority_if_any_order_does(seed):
    clusters = [cluster for cluster in plan_random_clusters(seed) if cluster.loss_is_avoidable]

    assert any(cluster.order_matters and not cluster.needs_decision for cluster in clusters), (
        "no cluster tests the order"
    )
    for cluster in clusters:
        assert not cluster.losses, cluster


def test_plan_makes_the_lists_equal_or_needs_a_decision_on_running_voters(seed):
    for cluster in plan_random_clusters(seed):
        running_ids = set(cluster.voter_lists)
        disputed_ids = running_ids - set.intersection(*cluster.voter_lists.values())
        if cluster.needs_decision:
            assert disputed_ids, cluster
        else:
            assert len(disputed_ids) <= 1, cluster
            assert all(listed_ids == running_ids for listed_ids in cluster.final_lists.values()), cluster
