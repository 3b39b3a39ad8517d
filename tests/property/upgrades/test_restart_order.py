"""Tests the restart order of static quorums whose lists differ in any way, against a search of all orders."""

import random
from dataclasses import replace
from itertools import permutations

from mockcontroller.upgrade.transitions import change_log
from tests.unit.upgrade.clusters import build_static_cluster, plan

CLUSTER_COUNT = 100
GONE_IDS = (7, 8, 9)


def draw_voter_lists(rng):
    """Draw each voter's list. A follower's may omit running voters; node 1 leads, and lists them all."""
    running_ids = set(range(1, rng.randint(3, 5) + 1))
    voter_lists = {}
    for node_id in running_ids:
        listed_running = {other for other in running_ids if node_id in (1, other) or rng.random() < 0.85}
        max_gone = min(len(GONE_IDS), len(running_ids) - 1)
        voter_lists[node_id] = listed_running.union(rng.sample(GONE_IDS, rng.randint(0, max_gone)))
    return voter_lists


def list_losses(voter_lists, stops):
    """The stops during which no voter can win by its own list. Each stop is a node id and the ids that it drops."""
    voter_lists = dict(voter_lists)
    losses = []
    for node_id, dropped_ids in stops:
        running_ids = voter_lists.keys() - {node_id}
        if not any(2 * len(voter_lists[other] & running_ids) > len(voter_lists[other]) for other in running_ids):
            losses.append(node_id)
        voter_lists[node_id] = voter_lists[node_id].difference(dropped_ids)
    return losses


def draw_facts(rng, voter_lists):
    """Build a cluster that may need a snapshot round or have a fenced broker."""
    facts = build_static_cluster(voter_lists, "3.9", brokers=tuple(voter_lists))
    # Never both: before a snapshot round, the fenced broker restarts in a step of its own, which has no other order.
    complication = rng.choice([None, "snapshot round", "fenced broker"])
    if complication == "snapshot round":
        return change_log(facts, has_legacy_level=True)
    if complication == "fenced broker":
        broker = facts.brokers[rng.choice(sorted(voter_lists))]
        return facts.with_brokers(replace(broker, running=False, fenced=True))
    return facts


def find_possible_outcomes(voter_lists):
    """Try every restart order, and return whether the majority can be "kept", "lost" or both."""
    outcomes = set()
    for order in permutations(voter_lists):
        stops = [(node_id, GONE_IDS) for node_id in order]
        outcomes.add("lost" if list_losses(voter_lists, stops) else "kept")
    return outcomes


def test_plan_keeps_the_majority_if_any_order_does(seed):
    order_dependent_count = 0
    for cluster_index in range(CLUSTER_COUNT):
        rng = random.Random(f"{seed}/{cluster_index}")
        voter_lists = draw_voter_lists(rng)
        facts = draw_facts(rng, voter_lists)

        steps = plan(facts, gone=facts.controllers.keys() - voter_lists.keys()).steps
        stops = [(restart.node_id, restart.drop_voters) for step in steps for restart in step.restarts]
        losses = list_losses(voter_lists, stops)
        announced_ids = {outage.node_id for step in steps for outage in step.outages}
        assert set(losses) == announced_ids, f"cluster {cluster_index}: {voter_lists}"

        outcomes = find_possible_outcomes(voter_lists)
        avoidable_losses = losses if "kept" in outcomes else []
        assert not avoidable_losses, f"cluster {cluster_index}: {voter_lists}, {stops}"
        if outcomes == {"lost", "kept"}:
            order_dependent_count += 1
    assert order_dependent_count > 0, "no cluster tested the order"
