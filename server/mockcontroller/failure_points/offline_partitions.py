"""Finds the partitions that a client uses and that a fault left without a running replica. No retry reaches them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING

from kafkaproto.uuids import uuid_to_text
from mockcontroller.broker_role.registration import MOVES_PER_BATCH, build_replica_move
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.events import find_partition
from mockcontroller.failure_points.broker_apis import LEADER_APIS

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.metadata.log import PendingBatch
    from mockcontroller.node.cluster import Cluster
    from mockcontroller.state.node import NodeState

_LISTING_APIS = frozenset({"Metadata", "DescribeTopicPartitions", "DescribeLogDirs", "ElectLeaders"})
"""Without a topic, a request of these APIs is for all topics."""
_REPLICA_APIS = LEADER_APIS | _LISTING_APIS | {"AlterPartitionReassignments", "AlterReplicaLogDirs"}
"""With these a client uses replicas, or may be waiting for a leader. Configs and committed offsets need neither."""


def list_offline_partitions(cluster: Cluster, requests: Iterable[ReceivedRequest]) -> list[tuple[str, int]]:
    """The topic and index of each such partition, among the topics of these requests."""
    dead = cluster.raft.dead
    killed = dead - (set() if cluster.plan.beginning is None else cluster.plan.beginning.dead)
    if not killed:
        return []
    relevant = [request for request in requests if request.api in _REPLICA_APIS]
    uses_all = any(map(_is_for_all_topics, relevant))
    named = {text for request in relevant for text in _list_strings(request.json)}
    return [
        (topic.name, index)
        for topic in cluster.state.committed.topics.all()
        if uses_all or topic.name in named or uuid_to_text(topic.topic_id) in named
        for index, partition in sorted(topic.partitions.items())
        # A replica that is being added cannot catch up without a leader.
        if dead.union(partition.adding_replicas).issuperset(partition.replicas)
        and not killed.isdisjoint(partition.replicas)
    ]


async def move_partitions(cluster: Cluster, partitions: Sequence[tuple[str, int]], broker_id: int) -> None:
    """Make that broker the only replica of each partition. Raises ``ApiError`` for one that does not exist."""
    leader = cluster.raft.leader
    assert leader is not None, "a new cluster has a leader"
    for start in range(0, len(partitions), MOVES_PER_BATCH):
        await leader.write(partial(_build_moves, partitions[start : start + MOVES_PER_BATCH], broker_id))


def _build_moves(partitions: Iterable[tuple[str, int]], broker_id: int, node: NodeState) -> list[PendingBatch]:
    states = [find_partition(node, topic, index) for topic, index in partitions]
    return [data_batch(node, *(build_replica_move(node, state, [broker_id], [broker_id]) for state in states))]


def _is_for_all_topics(request: ReceivedRequest) -> bool:
    if request.api not in _LISTING_APIS:
        return False
    topics = request.json.get("topicPartitions" if request.api == "ElectLeaders" else "topics")
    is_nullable = request.api != "DescribeTopicPartitions" and (request.api, request.api_version) != ("Metadata", 0)
    return topics is None if is_nullable else not topics


def _list_strings(data: object) -> Iterator[str]:
    """All strings in a JSON value, since each API has its own field for a topic's name or id."""
    if isinstance(data, str):
        yield data
    elif isinstance(data, dict | list):
        for value in data.values() if isinstance(data, dict) else data:
            yield from _list_strings(value)
