"""Registers mock nodes as brokers while no real broker is unfenced.

A node with a broker listener registers under its own id at each start, with one log directory.
Its replicas are empty, so they join the ISR at once, which also completes reassignments.

Once a real broker is unfenced, it takes over the replicas of the mock nodes, which are unregistered. Otherwise they
would get new partitions, on which producers and consumers would wait forever. They register again when no real broker
is left, except with ``--real-brokers``.

A killed mock leaves its registration in the log. The next mock recognizes it by the incarnation id, and removes it.

A *copied* registration comes from another cluster's metadata, and has no address.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from functools import cache
from itertools import islice

from kafkaproto.kraft.metadata.brokers import BrokerRegistration, own_incarnation
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.registrations import Endpoint, FeatureRange
from kafkaproto.messages import PartitionChangeRecord, UnregisterBrokerRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from kafkaproto.protocol.releases import release_facts
from mockcontroller.broker_role.cordons import iter_cordon_changes
from mockcontroller.decisions.broker_records import FENCED, UNFENCED, data_batch, fencing_record, shutdown_record
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, RECOVERED, PartitionChange
from mockcontroller.decisions.partitions.events import (
    BATCH_SIZE,
    PartitionChanges,
    TopicPartitionState,
    choose_directory,
    handle_broker_fenced,
    handle_broker_unfenced,
    has_online_directory,
    is_leader,
    iter_partitions,
)
from mockcontroller.state.node import NodeState

MOVES_PER_BATCH = 5000
"""The most partitions that one batch moves. Other clients are served between batches."""


def build_next_batch(node: NodeState) -> Sequence[PendingBatch]:
    """Return the next batch that reconciles the broker registrations and the ISRs, or no batch if nothing is left."""
    brokers = node.pending.brokers
    broker_state = node.raft.broker_state
    mock_ids = {broker_id for broker_id, broker in brokers.items() if node.is_own(broker)}
    real_ids = list_real_brokers(node)
    if mock_ids and real_ids:
        return [data_batch(node, *_hand_over_replicas(node, mock_ids, real_ids))]

    # A broker that has registered again is cordoned before it is unfenced, so that it gets no replica in between.
    if cordon_changes := list(iter_cordon_changes(node)):
        return [data_batch(node, *cordon_changes)]

    if not real_ids and not broker_state.is_replaced:
        for broker_id, endpoints in broker_state.endpoints.items():
            records = list(_register_or_unfence(node, broker_id, endpoints))
            if records and broker_id not in broker_state.stopping_ids and node.can_reach_leader(broker_id):
                return [data_batch(node, *records)]

    # A killed node is not unregistered: it is fenced when its session expires, like any broker.
    stopped_ids = mock_ids - broker_state.endpoints.keys() - node.raft.dead
    if stopped_ids:
        broker_id = min(stopped_ids)
        return [data_batch(node, *handle_broker_fenced(node, broker_id), _build_unregistration(node, broker_id))]

    replicating_ids = (mock_ids & broker_state.endpoints.keys()) - broker_state.lagging
    caught_up_ids = frozenset(broker_id for broker_id in replicating_ids if brokers[broker_id].active)
    records = list(_expand_isrs(node, caught_up_ids))
    return [data_batch(node, *records)] if records else []


def build_shutdown_batch(broker_id: int, node: NodeState) -> Sequence[PendingBatch]:
    """Return the batch of the controlled shutdown of a mock node's broker. The broker stays registered."""
    broker = node.pending.brokers.get(broker_id)
    broker_state = node.raft.broker_state
    has_restarted = broker_id in broker_state.endpoints and broker_id not in broker_state.stopping_ids
    if broker is None or broker.fenced or not node.is_own(broker) or has_restarted:
        return []
    # As in Kafka, a broker that leads no partition is only fenced.
    records: list[Message] = [shutdown_record(broker)] if is_leader(node, broker_id) else []
    return [data_batch(node, *records, *handle_broker_fenced(node, broker_id), fencing_record(broker, FENCED))]


def list_real_brokers(node: NodeState) -> list[int]:
    """Return the ids of the unfenced brokers that are not mock nodes.

    The brokers of a copied cluster do not count, since they run elsewhere.
    """
    brokers = node.pending.brokers.values()
    return [broker.broker_id for broker in brokers if not (broker.fenced or broker.is_copied or node.is_own(broker))]


def _expand_isrs(node: NodeState, caught_up_ids: frozenset[int]) -> Iterator[Message]:
    """Yield the changes that real leaders request with AlterPartition once their followers have caught up."""
    # Created on first use, since this runs after every commit and usually finds no partition.
    changes = None
    for partition in islice(node.pending.topics.catching_up(caught_up_ids), BATCH_SIZE):
        if changes is None:
            changes = PartitionChanges(node)
        joining = [
            replica for replica in partition.replicas if replica in caught_up_ids and replica not in partition.isr
        ]
        change = PartitionChange(isr=[*partition.isr, *joining], recovery_state=RECOVERED)
        if record := changes.change(TopicPartitionState(partition.topic_id, partition), change):
            yield record


def _register_or_unfence(node: NodeState, broker_id: int, endpoints: tuple[Endpoint, ...]) -> Iterator[Message]:
    """Yield the records of the next step that makes a mock node an unfenced broker with these endpoints."""
    broker = node.pending.brokers.get(broker_id)
    if broker is None:
        yield _build_registration_record(node, broker_id, endpoints)
    elif broker.is_copied:
        # The mock node takes over the id of the copied broker.
        yield from handle_broker_fenced(node, broker_id)
        yield _build_registration_record(node, broker_id, endpoints)
    elif node.is_own(broker):
        if _is_outdated(node, broker, endpoints):
            yield from handle_broker_fenced(node, broker_id)
            yield _build_registration_record(node, broker_id, endpoints)
        elif broker.fenced:
            # The broker stays fenced until it has all its replicas, so that the next call continues here.
            yield from list(_recreate_lost_replicas(node, broker)) or _assign_partitions_and_unfence(node, broker)


def _recreate_lost_replicas(node: NodeState, broker: BrokerRegistration) -> Iterator[Message]:
    """Yield one batch of the assignments that a real broker sends for the replicas of a replaced log directory."""
    broker_id = broker.broker_id
    if not broker.log_dirs:
        return
    lost = iter_partitions(node, lambda partition: not has_online_directory(partition, broker_id, broker.log_dirs))
    changes = PartitionChanges(node)
    for state in islice(lost, MOVES_PER_BATCH):
        if record := changes.change(state, PartitionChange(directories={broker_id: broker.log_dirs[0]})):
            yield record


def _assign_partitions_and_unfence(node: NodeState, broker: BrokerRegistration) -> Iterator[Message]:
    """Yield one batch of records that give the broker the partitions without replicas. The last batch unfences it."""
    broker_id = broker.broker_id
    # Topics that the log began with have no replicas, as there was no broker yet.
    unassigned = iter_partitions(node, lambda partition: not partition.replicas)
    to_assign = list(islice(unassigned, MOVES_PER_BATCH))
    # The broker stays fenced until the last batch, so that the next call continues here.
    is_last_batch = len(to_assign) < MOVES_PER_BATCH
    if is_last_batch:
        yield fencing_record(broker, UNFENCED)
        yield from handle_broker_unfenced(node, broker_id)
    for state in to_assign:
        yield build_replica_move(node, state, replicas=[broker_id], alive=[broker_id])


def _is_outdated(node: NodeState, broker: BrokerRegistration, endpoints: tuple[Endpoint, ...]) -> bool:
    """Return whether the node has restarted, or has other endpoints, rack or release, since it registered."""
    broker_state = node.raft.broker_state
    if broker.epoch < broker_state.start_offsets.get(broker.broker_id, 0):
        return True
    rack = broker_state.racks.get(broker.broker_id)
    features = _list_features(node, broker.broker_id)
    return broker.endpoints != endpoints or broker.rack != rack or broker.features != features


def _list_features(node: NodeState, broker_id: int) -> tuple[FeatureRange, ...]:
    """Return the feature ranges of the broker's release. ``node`` is the leader, which may run another release."""
    facts = node.raft.broker_state.releases.get(broker_id, node.facts)
    return _list_release_features(facts.release)


# Cached, since the registrations are compared with these ranges after every commit.
@cache
def _list_release_features(release: str) -> tuple[FeatureRange, ...]:
    ranges = release_facts(release).feature_ranges()
    return tuple(FeatureRange(name, lowest, highest) for name, (lowest, highest) in ranges.items())


def _build_registration_record(node: NodeState, broker_id: int, endpoints: tuple[Endpoint, ...]) -> Message:
    """Build a mock node's RegisterBrokerRecord."""
    incarnation_id = own_incarnation(broker_id)
    directory_id = node.raft.broker_state.get_directory(broker_id).directory_id or incarnation_id
    registration = BrokerRegistration(
        broker_id=broker_id,
        epoch=node.pending.end_offset,
        incarnation_id=incarnation_id,
        endpoints=endpoints,
        features=_list_features(node, broker_id),
        rack=node.raft.broker_state.racks.get(broker_id),
        log_dirs=(directory_id,),
    )
    return registration.record(node.pending.features.metadata_version or 0)


def _build_unregistration(node: NodeState, broker_id: int) -> UnregisterBrokerRecord:
    return UnregisterBrokerRecord(broker_id=broker_id, broker_epoch=node.pending.brokers[broker_id].epoch)


def _hand_over_replicas(node: NodeState, mock_ids: set[int], real_ids: Sequence[int]) -> Iterator[Message]:
    """Yield the records that move the replicas of mock nodes to real brokers, and then unregister the mock nodes."""
    on_mock_nodes = iter_partitions(node, lambda partition: not mock_ids.isdisjoint(partition.replicas))
    for move_count, state in enumerate(on_mock_nodes):
        if move_count == MOVES_PER_BATCH:
            # The next batch continues, after other clients had their turn.
            return
        replicas = [replica for replica in state.partition.replicas if replica not in mock_ids]
        if not replicas:
            replicas = [real_ids[move_count % len(real_ids)]]
        yield build_replica_move(node, state, replicas, alive=real_ids)

    for broker_id in sorted(mock_ids):
        yield _build_unregistration(node, broker_id)


def build_replica_move(
    node: NodeState, state: TopicPartitionState, replicas: Sequence[int], alive: Collection[int]
) -> PartitionChangeRecord:
    """Build the record that assigns a partition to ``replicas``, with a leader among the ``alive`` brokers."""
    topic_id, partition = state
    isr = [replica for replica in partition.isr if replica in replicas]
    if not isr:
        # The partition has no records, so any live replica is in sync.
        isr = [replica for replica in replicas if replica in alive]

    change = PartitionChangeRecord(
        topic_id=topic_id,
        partition_id=partition.partition_id,
        replicas=list(replicas),
        isr=isr,
        leader=next((replica for replica in isr if replica in alive), NO_LEADER),
    )
    # The new assignment supersedes a reassignment in progress, and the eligible leaders of the old replicas.
    if partition.removing_replicas or partition.adding_replicas:
        change.removing_replicas = change.adding_replicas = []
    if partition.eligible_leader_replicas or partition.last_known_elr:
        change.eligible_leader_replicas = change.last_known_elr = []
    if node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL):
        directories = dict(zip(partition.replicas, partition.directories, strict=False))
        change.directories = [directories.get(replica) or choose_directory(node, replica) for replica in replicas]
    return change
