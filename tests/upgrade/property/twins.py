"""Describes the healthy twin of a simulated cluster: a copy in which every node runs and is in sync.

The stop of a node causes an unavoidable outage only if it causes that outage in the twin too.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.releases import RELEASES
from tests.upgrade.property.observer import DEFAULT_MIN_ISR, read_min_isr
from tests.upgrade.property.simulation import ALL_BROKERS, SimulatedCluster
from tests.upgrade.property.specs import ClusterSpec, Condition, NodeSpec, TopicSpec


def describe_healthy_twin(cluster: SimulatedCluster, stopped_id: int, unread_ids: Collection[int] = ()) -> ClusterSpec:
    """Describe a healthy cluster with the present voters, replicas and configs.

    Args:
        cluster: The cluster to copy.
        stopped_id: The node that is about to stop.
        unread_ids: The nodes that run now, but were down when the planner asked for their voter lists.
    """
    image = cluster.image
    is_dynamic = bool(image.quorum.recorded_voters)
    if is_dynamic:
        voters = tuple(voter.voter_id for voter in image.quorum.recorded_voters)
        voter_lists = dict.fromkeys(cluster.nodes, ())
    else:
        voters = cluster.spec.voters
        voter_lists = _infer_static_voter_lists(cluster, stopped_id, unread_ids)

    nodes = [_describe_healthy_node(image, node, voter_lists[node.node_id]) for node in cluster.nodes.values()]
    voting_nodes = [node for node in nodes if node.node_id in voters]
    other_nodes = [node for node in nodes if node.node_id not in voters]
    return replace(
        cluster.spec,
        nodes=(*voting_nodes, *other_nodes),  # The first node of a spec leads.
        voters=voters,
        is_dynamic=is_dynamic,
        topics=_describe_topics(image),
        min_isr=read_min_isr(image, ConfigResourceType.BROKER, ALL_BROKERS),
    )


def _infer_static_voter_lists(
    cluster: SimulatedCluster, stopped_id: int, unread_ids: Collection[int]
) -> dict[int, tuple[int, ...]]:
    """Return each node's controller.quorum.voters, as far as the planner can know it.

    A node that is down is a voter only as long as another voter lists it. So a list that the planner could not read
    is replaced by the longest list among the voters that keep running.
    """
    voter_lists = {node_id: node.voter_list for node_id, node in cluster.nodes.items()}
    readable_ids = cluster.processes.keys() - set(unread_ids)
    staying_ids = [node_id for node_id in cluster.spec.voters if node_id in readable_ids and node_id != stopped_id]
    longest_list = max((voter_lists[node_id] for node_id in staying_ids), key=len, default=())
    if longest_list:
        for node_id in cluster.nodes.keys() - readable_ids:
            voter_lists[node_id] = longest_list
    return voter_lists


def _describe_healthy_node(image: Image, node: NodeSpec, voter_list: tuple[int, ...]) -> NodeSpec:
    min_isr = read_min_isr(image, ConfigResourceType.BROKER, str(node.node_id))
    return replace(node, release=RELEASES[-1], condition=Condition.HEALTHY, voter_list=voter_list, min_isr=min_isr)


def _describe_topics(image: Image) -> tuple[TopicSpec, ...]:
    topics = []
    for topic in image.topics.all():
        assignments = tuple(tuple(partition.replicas) for partition in topic.partitions.values())
        min_isr = read_min_isr(image, ConfigResourceType.TOPIC, topic.name)
        topics.append(TopicSpec(topic.name, assignments, min_isr))
    return tuple(topics)


def choose_worst_targets(
    twin: ClusterSpec, stopped_id: int, new_replicas: Mapping[tuple[str, int], int]
) -> ClusterSpec:
    """Return the twin with each reassigned replica on the worst broker that the operator could have chosen.

    A plan must allow for any choice. ``new_replicas`` has the broker that was chosen, by topic and partition index.
    """
    assignments = {topic.name: list(topic.assignments) for topic in twin.topics}
    for (topic_name, index), chosen_id in new_replicas.items():
        kept_ids = [replica for replica in assignments[topic_name][index] if replica != chosen_id]
        worst_id = _find_worst_target(twin, stopped_id, kept_ids)
        assignments[topic_name][index] = (*kept_ids, worst_id)
    topics = [replace(topic, assignments=tuple(assignments[topic.name])) for topic in twin.topics]
    return replace(twin, topics=tuple(topics))


def _find_worst_target(twin: ClusterSpec, stopped_id: int, kept_ids: Collection[int]) -> int:
    """Return the broker that stops if it can take the replica, or else the one with the highest min.insync.replicas."""
    excluded_ids = twin.gone.union(kept_ids)
    candidates = [node for node in twin.nodes if node.is_broker and node.node_id not in excluded_ids]
    if any(node.node_id == stopped_id for node in candidates):
        return stopped_id
    strictest = max(candidates, key=lambda node: node.min_isr or twin.min_isr or DEFAULT_MIN_ISR)
    return strictest.node_id
