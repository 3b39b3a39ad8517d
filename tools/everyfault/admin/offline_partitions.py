"""Finds the partitions that a client uses and that a fault left without a running replica. No retry reaches them.

A failed run is reported as ``offline``, and the client is not blamed, if the client asked for the metadata or the
replicas of a topic with such a partition. The exception is a client that changed nothing and succeeds in a rerun, since
that client does not need the partition.

To check an ``offline`` failure, the runner repeats the case with the affected partitions on a surviving broker. If the
client still fails, the case is wrong. The repetition proves nothing if no node survives, or if the client creates the
partitions, moves them or depends on their placement. The case then stays ``offline``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING

from everyfault.cases.broker_apis import LEADER_APIS
from kafkaproto.common.uuids import uuid_to_text
from mockcontroller.broker_role.registration import MOVES_PER_BATCH, build_replica_move
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.events import find_partition

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.log import PendingBatch
    from kafkaproto.kraft.metadata.topics import Topic
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.cluster import Cluster
    from mockcontroller.state.node import NodeState

_LISTING_APIS = frozenset({"Metadata", "DescribeTopicPartitions", "DescribeLogDirs", "ElectLeaders"})
"""The APIs whose requests apply to all topics if they name no topic."""
_REPLICA_APIS = LEADER_APIS | _LISTING_APIS | {"AlterPartitionReassignments", "AlterReplicaLogDirs"}
"""The APIs with which a client uses the replicas of a topic, or may be waiting for a partition leader.

The APIs for configs and for committed offsets are not included, since they work without the topic's replicas.
"""


def list_offline_partitions(cluster: Cluster, requests: Iterable[ReceivedRequest]) -> list[tuple[str, int]]:
    """Return the topic and index of each partition that a fault took offline, among the topics of these requests."""
    dead_ids = cluster.raft.dead
    # Nodes that were dead before the client started are not the effect of a fault.
    initially_dead_ids = set() if cluster.plan.beginning is None else cluster.plan.beginning.raft.dead
    killed_ids = dead_ids - initially_dead_ids
    if not killed_ids:
        return []
    offline = []
    for topic in _list_used_topics(cluster, requests):
        for index, partition in sorted(topic.partitions.items()):
            # A replica that is being added cannot catch up without a leader.
            unavailable_ids = dead_ids.union(partition.adding_replicas)
            has_killed_replica = not killed_ids.isdisjoint(partition.replicas)
            if has_killed_replica and unavailable_ids.issuperset(partition.replicas):
                offline.append((topic.name, index))
    return offline


def _list_used_topics(cluster: Cluster, requests: Iterable[ReceivedRequest]) -> list[Topic]:
    """Return the topics whose replicas these requests need."""
    topics = cluster.state.committed.topics.all()
    replica_requests = [request for request in requests if request.api in _REPLICA_APIS]
    if any(_is_for_all_topics(request) for request in replica_requests):
        return list(topics)
    strings = {text for request in replica_requests for text in _list_strings(request.json)}
    return [topic for topic in topics if topic.name in strings or uuid_to_text(topic.topic_id) in strings]


async def move_partitions(cluster: Cluster, partitions: Sequence[tuple[str, int]], broker_id: int) -> None:
    """Make ``broker_id`` the only replica of each partition. Raises ``ApiError`` if a partition does not exist."""
    leader = cluster.raft.leader
    assert leader is not None, "a new cluster has a leader"
    for start in range(0, len(partitions), MOVES_PER_BATCH):
        await leader.write(partial(_build_moves, partitions[start : start + MOVES_PER_BATCH], broker_id))


def _build_moves(partitions: Iterable[tuple[str, int]], broker_id: int, node: NodeState) -> list[PendingBatch]:
    states = [find_partition(node, topic, index) for topic, index in partitions]
    records = [build_replica_move(node, state, replicas=[broker_id], alive=[broker_id]) for state in states]
    return [data_batch(node, *records)]


def _is_for_all_topics(request: ReceivedRequest) -> bool:
    if request.api not in _LISTING_APIS:
        return False
    topics = request.json.get("topicPartitions" if request.api == "ElectLeaders" else "topics")
    # Where the array cannot be null, an empty one means all topics.
    if request.api == "DescribeTopicPartitions" or (request.api == "Metadata" and request.api_version == 0):
        return not topics
    return topics is None


def _list_strings(data: object) -> Iterator[str]:
    """Yield all strings in a JSON value, since each API has its own field for a topic's name or id."""
    if isinstance(data, str):
        yield data
    elif isinstance(data, dict):
        for value in data.values():
            yield from _list_strings(value)
    elif isinstance(data, list):
        for element in data:
            yield from _list_strings(element)
