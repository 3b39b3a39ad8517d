"""The healthy twin of a simulated cluster. An outage is unavoidable only if the twin has it too."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import RELEASES
from tests.property.upgrades.observer import read_min_isr
from tests.property.upgrades.simulation import SimulatedCluster
from tests.property.upgrades.specs import ClusterSpec, Condition, TopicSpec


def describe_healthy_twin(cluster: SimulatedCluster, stopped_id: int, unread_ids: Collection[int] = ()) -> ClusterSpec:
    """A cluster with the present voters, replicas and configs, in which every node runs and is in sync.

    ``unread_ids`` run now, but were down when the planner asked for their voter lists.
    """
    image = cluster.image
    spec = cluster.spec
    recorded_voters = tuple(voter.voter_id for voter in image.quorum.recorded_voters)
    voters = recorded_voters or spec.voters
    readable_ids = cluster.processes.keys() - set(unread_ids)
    staying = [cluster.nodes[node_id] for node_id in voters if node_id in readable_ids and node_id != stopped_id]
    longest_list = max((node.voter_list for node in staying), key=len, default=())

    nodes = []
    # Voters come first, since the first node of a spec leads.
    for node in sorted(cluster.nodes.values(), key=lambda node: node.node_id not in voters):
        voter_list = node.voter_list
        if recorded_voters:
            voter_list = ()
        elif longest_list and node.node_id not in readable_ids:
            # A node that is down is a voter only as long as another one lists it.
            voter_list = longest_list
        min_isr = read_min_isr(image, ConfigResourceType.BROKER, str(node.node_id))
        healthy = replace(node, release=RELEASES[-1], condition=Condition.HEALTHY)
        nodes.append(replace(healthy, voter_list=voter_list, min_isr=min_isr))

    topics = []
    for topic in image.topics.all():
        assignments = tuple(tuple(partition.replicas) for partition in topic.partitions.values())
        topics.append(TopicSpec(topic.name, assignments, read_min_isr(image, ConfigResourceType.TOPIC, topic.name)))

    return replace(
        spec,
        nodes=tuple(nodes),
        voters=voters,
        is_dynamic=bool(recorded_voters),
        topics=tuple(topics),
        min_isr=read_min_isr(image, ConfigResourceType.BROKER, ""),
    )


def choose_worst_targets(
    twin: ClusterSpec, stopped_id: int, new_replicas: Mapping[tuple[str, int], int]
) -> ClusterSpec:
    """Return the twin with each reassigned replica on the worst broker that the operator could have chosen.

    A plan must allow for any choice. The worst broker is the one that stops, or else the one with the highest
    min.insync.replicas. ``new_replicas`` has the broker that was actually chosen, by topic and partition index.
    """
    brokers = [node for node in twin.nodes if node.is_broker and node.node_id not in twin.gone]
    brokers.sort(key=lambda node: (node.node_id == stopped_id, node.min_isr or twin.min_isr or 1), reverse=True)
    topics = []
    for topic in twin.topics:
        assignments = list(topic.assignments)
        for index, replicas in enumerate(topic.assignments):
            chosen_id = new_replicas.get((topic.name, index))
            if chosen_id is not None:
                kept = [replica for replica in replicas if replica != chosen_id]
                worst_id = next(node.node_id for node in brokers if node.node_id not in kept)
                assignments[index] = (*kept, worst_id)
        topics.append(replace(topic, assignments=tuple(assignments)))
    return replace(twin, topics=tuple(topics))
