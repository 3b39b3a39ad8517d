"""Asks the planner about a simulated cluster, over the wire."""

from __future__ import annotations

import json
from itertools import takewhile
from typing import Any

from kafkaupgrade import Assessment, Goal, inspect_cluster_async, render_json
from kafkaupgrade.facts.cluster import ClusterFacts
from tests.upgrade.property.membership import list_visible_voters
from tests.upgrade.property.observer import Outage
from tests.upgrade.property.simulation import SimulatedCluster

Json = dict[str, Any]


def build_goal(cluster: SimulatedCluster) -> Goal:
    """Build the goal of the cluster's spec.

    ``--gone`` rejects an id that the cluster does not know and a broker that is not fenced, so those are left out.
    """
    spec = cluster.spec
    image = cluster.image
    known = {*image.registrations, *image.brokers, *list_visible_voters(cluster)}
    unfenced = {broker_id for broker_id, broker in image.brokers.items() if not broker.fenced}
    return Goal(release_version=spec.target, gone=(spec.gone & known) - unfenced, dynamic_quorum=spec.dynamic_quorum)


async def inspect(cluster: SimulatedCluster) -> ClusterFacts:
    """Collect the cluster's facts."""
    return await inspect_cluster_async(**choose_connection(cluster), release_version=cluster.spec.target)


def choose_connection(cluster: SimulatedCluster) -> dict[str, Any]:
    """Return the options that reach the cluster. Every host is a bootstrap address, even one that is down."""
    running = [cluster.nodes[node_id] for node_id in cluster.processes]
    # A restarted broker serves no client until it has heard from a leader.
    has_broker = any(
        node.is_broker and cluster.processes[node.node_id].controller.state.stale_image is None for node in running
    )
    has_controller = any(node.is_controller for node in running)
    if (has_broker and cluster.spec.through_broker) or not has_controller:
        bootstrap = {"bootstrap_servers": cluster.list_addresses("broker")}
    else:
        bootstrap = {"bootstrap_controllers": cluster.list_addresses("controller")}
    return {**bootstrap, "connect": lambda address: cluster.connect(*address)}


def to_json(report: Assessment) -> Json:
    """The report as a script would read it."""
    return json.loads(json.dumps(render_json(report)))


def group_restarts(step: Json) -> list[list[Json]]:
    """Group the restarts that precede a wait: first all nodes that are down, then each running node alone."""
    starts = list(takewhile(lambda restart: restart["okToStop"] is None, step["restarts"]))
    groups = [[restart] for restart in step["restarts"][len(starts) :]]
    return [starts, *groups] if starts else groups


def read_outages(entries: list[Json], node_id: int | None, *, only_unavoidable: bool = False) -> set[Outage]:
    """The outages that are announced for the stop of that node, or with ``None`` those that exist already."""
    outages = set()
    for entry in entries:
        if entry["nodeId"] == node_id and (entry["unavoidable"] or not only_unavoidable):
            # An outage of the quorum has no topics.
            topics = entry["topics"] or [None]
            outages.update(Outage(entry["kind"], topic) for topic in topics)
    return outages
