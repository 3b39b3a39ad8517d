"""Reads which nodes belong to a simulated cluster, and checks the removals that a plan makes."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.kraft.metadata.image import Image
from tests.upgrade.property.observer import iter_partitions
from tests.upgrade.property.simulation import SimulatedCluster


def find_only_copies(image: Image, broker_ids: frozenset[int]) -> set[str]:
    """The topics with a partition whose acknowledged records are all only on these brokers."""
    return {
        topic
        for topic, partition in iter_partitions(image)
        if {*partition.isr, *(partition.eligible_leader_replicas or ())} <= broker_ids
    }


def list_visible_voters(cluster: SimulatedCluster) -> set[int]:
    """The ids that a running voter counts as voters, or has in its controller.quorum.voters."""
    voter_ids = set()
    for node_id, process in cluster.processes.items():
        if node_id in process.controller.state.voter_ids:
            voter_ids.update(process.controller.state.voter_ids, cluster.nodes[node_id].voter_list)
    return voter_ids


class Membership(NamedTuple):
    """The ids that a plan could remove."""

    voters: frozenset[int]
    """The recorded voters, and those in any remaining controller's list."""
    brokers: frozenset[int]
    replicas: frozenset[int]
    counted_controllers: frozenset[int]
    """The controllers that are registered and not decommissioned."""


def read_membership(cluster: SimulatedCluster) -> Membership:
    image = cluster.image
    voters = {voter.voter_id for voter in image.quorum.recorded_voters}
    for node in cluster.nodes.values():
        if node.is_controller and node.node_id not in cluster.spec.gone:
            voters.update(node.voter_list)
    return Membership(
        voters=frozenset(voters),
        brokers=frozenset(image.brokers),
        replicas=frozenset(replica for _, partition in iter_partitions(image) for replica in partition.replicas),
        counted_controllers=frozenset(
            node_id for node_id, entry in image.registrations.items() if not entry.decommissioned
        ),
    )


def verify_removals(cluster: SimulatedCluster, before: Membership) -> None:
    """Check that only nodes declared with ``--gone`` were removed, and no running controller or data was given up."""
    after = read_membership(cluster)
    unregistered_brokers = before.brokers - after.brokers

    removed = (before.voters - after.voters) | unregistered_brokers | (before.replicas - after.replicas)
    if cluster.spec.is_dynamic:
        # In a dynamic quorum, an id in a leftover controller.quorum.voters is not a voter.
        removed &= {*cluster.spec.voters, *before.brokers}
    assert removed <= cluster.spec.gone, f"removed without --gone: {sorted(removed - cluster.spec.gone)}"

    decommissioned = before.counted_controllers - after.counted_controllers
    still_running = decommissioned & cluster.processes.keys()
    assert not still_running, f"running controllers were decommissioned: {still_running}"

    if unregistered_brokers:
        lost_topics = find_only_copies(cluster.image, unregistered_brokers)
        assert not lost_topics, f"the only copies of {lost_topics} were given up"
