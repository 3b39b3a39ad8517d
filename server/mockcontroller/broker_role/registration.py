"""Registers mock nodes as brokers while no real broker is unfenced.

A node with a broker listener registers under its own id, like a combined node, with one log directory. Its replicas
are empty, so they join the ISR at once, which also completes reassignments.

Once a real broker is unfenced, it takes over the replicas of the mock nodes, which are unregistered. Otherwise they
would get new partitions, on which producers and consumers would wait forever. They register again when no real broker
is left.

A killed mock leaves its registration in the log. The next one recognizes the incarnation id and removes it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from functools import cache
from itertools import islice

from kafkaproto.messages import PartitionChangeRecord, UnregisterBrokerRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from kafkaproto.protocol.releases import release_facts
from mockcontroller.decisions.broker_records import UNFENCED, data_batch, fencing_record
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, RECOVERED, PartitionChange
from mockcontroller.decisions.partitions.events import (
    BATCH_SIZE,
    PartitionChanges,
    TopicPartitionState,
    choose_directory,
    handle_broker_fenced,
    handle_broker_unfenced,
    iter_partitions,
)
from mockcontroller.metadata.brokers import BrokerRegistration, own_incarnation
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.registrations import Endpoint, FeatureRange
from mockcontroller.state.node import NodeState

MOVES_PER_BATCH = 5000
"""More partitions are moved in several batches, so that other clients are served in between."""


def build_next_batch(node: NodeState) -> Sequence[PendingBatch]:
    """The next batch that reconciles the broker registrations and the ISRs, if any is needed."""
    brokers = node.pending.brokers
    own = {broker_id for broker_id, broker in brokers.items() if node.is_own(broker)}
    real = list_real_brokers(node)
    if own and real:
        return [data_batch(node, *_handed_over(node, own, real))]
    for broker_id, endpoints in node.raft.broker_state.endpoints.items() if not real else ():
        records = list(_joining(node, broker_id, endpoints))
        if records:
            return [data_batch(node, *records)]
    # A node that was killed is fenced when its session is over, as any broker is.
    stopped = own - node.raft.broker_state.endpoints.keys() - node.raft.dead
    # Without background changes these are nodes of a fork that have yet to start, and they keep their partitions.
    for broker_id in sorted(stopped) if node.raft.background_changes else ():
        return [data_batch(node, *handle_broker_fenced(node, broker_id), _unregistered(node, broker_id))]
    replicating = (own & node.raft.broker_state.endpoints.keys()) - node.raft.broker_state.lagging
    running = frozenset(broker_id for broker_id in replicating if brokers[broker_id].active)
    records = list(_expand_isrs(node, running))
    return [data_batch(node, *records)] if records else []


def list_real_brokers(node: NodeState) -> list[int]:
    """The other brokers that clients can use. Those of a copied cluster run elsewhere."""
    brokers = node.pending.brokers.values()
    return [broker.broker_id for broker in brokers if not (broker.fenced or broker.is_copied or node.is_own(broker))]


def _expand_isrs(node: NodeState, running: frozenset[int]) -> Iterator[Message]:
    """The changes that real leaders request with AlterPartition once their followers have caught up."""
    changes = None
    for partition in islice(node.pending.topics.catching_up(running), BATCH_SIZE):
        changes = changes or PartitionChanges(node)
        joining = [replica for replica in partition.replicas if replica in running and replica not in partition.isr]
        change = PartitionChange(isr=[*partition.isr, *joining], recovery_state=RECOVERED)
        if record := changes.change(TopicPartitionState(partition.topic_id, partition), change):
            yield record


def _joining(node: NodeState, broker_id: int, endpoints: tuple[Endpoint, ...]) -> Iterator[Message]:
    """The next records needed to make that node an unfenced broker with these endpoints."""
    before = node.pending.brokers.get(broker_id)
    if before is None or before.is_copied or (node.is_own(before) and _is_outdated(node, before, endpoints)):
        # A fork has new ports. Where only clients may change the state, that must not move the leaders.
        if before is not None and (before.is_copied or node.raft.background_changes):
            yield from handle_broker_fenced(node, broker_id)
        yield _registration(node, broker_id, endpoints).record(node.pending.features.metadata_version or 0)
    elif before.fenced and node.is_own(before):
        # Topics that the log began with have no replicas, as there was no broker yet.
        unassigned = list(islice(iter_partitions(node, lambda partition: not partition.replicas), MOVES_PER_BATCH))
        if len(unassigned) < MOVES_PER_BATCH:
            yield fencing_record(before, UNFENCED)
            yield from handle_broker_unfenced(node, broker_id)
        for found in unassigned:
            yield build_replica_move(node, found, [broker_id], [broker_id])


def _is_outdated(node: NodeState, broker: BrokerRegistration, endpoints: tuple[Endpoint, ...]) -> bool:
    """Whether the node has restarted with other endpoints, another rack or another release since it registered."""
    current = endpoints, node.raft.broker_state.racks.get(broker.broker_id), _list_features(node, broker.broker_id)
    return (broker.endpoints, broker.rack, broker.features) != current


def _list_features(node: NodeState, broker_id: int) -> tuple[FeatureRange, ...]:
    """The ranges of the broker's own release. ``node`` is the leader, which may run another."""
    facts = node.raft.broker_state.releases.get(broker_id, node.facts)
    return _list_release_features(facts.release)


@cache
def _list_release_features(release: str) -> tuple[FeatureRange, ...]:
    """Cached, since the registrations are compared with these after every commit."""
    ranges = release_facts(release).feature_ranges()
    return tuple(FeatureRange(name, lowest, highest) for name, (lowest, highest) in ranges.items())


def _registration(node: NodeState, broker_id: int, endpoints: tuple[Endpoint, ...]) -> BrokerRegistration:
    incarnation_id = own_incarnation(broker_id)
    return BrokerRegistration(
        broker_id,
        node.pending.end_offset,
        incarnation_id,
        endpoints,
        _list_features(node, broker_id),
        rack=node.raft.broker_state.racks.get(broker_id),
        log_dirs=(incarnation_id,),
    )


def _unregistered(node: NodeState, broker_id: int) -> UnregisterBrokerRecord:
    return UnregisterBrokerRecord(broker_id=broker_id, broker_epoch=node.pending.brokers[broker_id].epoch)


def _handed_over(node: NodeState, own: set[int], real: Sequence[int]) -> Iterator[Message]:
    """Move the replicas of mock nodes to real brokers."""
    owned = iter_partitions(node, lambda partition: not own.isdisjoint(partition.replicas))
    for number, found in enumerate(owned):
        if number == MOVES_PER_BATCH:
            # The next batch continues, after other clients had their turn.
            return
        replicas = [replica for replica in found.partition.replicas if replica not in own] or [real[number % len(real)]]
        yield build_replica_move(node, found, replicas, real)
    for broker_id in sorted(own):
        yield _unregistered(node, broker_id)


def build_replica_move(
    node: NodeState, found: TopicPartitionState, replicas: Sequence[int], alive: Collection[int]
) -> PartitionChangeRecord:
    """The change to these replicas. The partition has no records, so any live replica is in sync."""
    topic_id, old = found
    isr = [replica for replica in old.isr if replica in replicas] or [
        replica for replica in replicas if replica in alive
    ]
    change = PartitionChangeRecord(
        topic_id=topic_id,
        partition_id=old.partition_id,
        replicas=list(replicas),
        isr=isr,
        leader=next((replica for replica in isr if replica in alive), NO_LEADER),
    )
    if old.removing_replicas or old.adding_replicas:
        change.removing_replicas = change.adding_replicas = []
    if old.eligible_leader_replicas or old.last_known_elr:
        change.eligible_leader_replicas = change.last_known_elr = []
    if node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL):
        known = dict(zip(old.replicas, old.directories, strict=False))
        change.directories = [known.get(replica) or choose_directory(node, replica) for replica in replicas]
    return change
