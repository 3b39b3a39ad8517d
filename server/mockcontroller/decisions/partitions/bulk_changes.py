"""Applies a partition event in several batches if it is too large for one, so that other clients are not stalled.

The partition changes come first, and the record that causes them (fencing, for example) comes last. If leadership is
lost in between, the event has not happened yet, and its retry completes the work.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from itertools import chain, islice

from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.topics import Topic
from kafkaproto.messages.base import Message
from mockcontroller.decisions.broker_records import FENCED, data_batch, fencing_record
from mockcontroller.decisions.partitions.events import BATCH_SIZE, PartitionChanges, PartitionEvent, TopicPartitionState
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError

_SCAN_SIZE = 20 * BATCH_SIZE
"""How many partitions are examined for one batch, so that a sparse event does not stall other clients either."""


def decide_after(
    node: NodeState, find_event: Callable[[], PartitionEvent | None], decide: Callable[[], ControllerResult]
) -> ControllerResult | DeferredResult:
    """Call ``decide``, after first writing most of the partition changes if the event is large."""
    event = find_event()
    if event is None or not event.is_large(node):
        return decide()
    return DeferredResult(partial(apply_in_batches, node, find_event), lambda *_: decide())


async def apply_in_batches(node: NodeState, find_event: Callable[[], PartitionEvent | None]) -> None:
    """Visit each partition once, and commit the event's changes in batches.

    ``find_event`` is called again for each batch, because other requests run in between. Raises ``NotLeaderError`` if
    leadership is lost.
    """
    keys = _iter_partition_keys(list(node.pending.topics.all()))

    def build_batch() -> Sequence[Message] | None:
        event = find_event()
        first_key = next(keys, None)
        if event is None or first_key is None:
            return None

        affected = []
        for topic_id, index in chain([first_key], islice(keys, _SCAN_SIZE)):
            # The topic may have been deleted since the last batch.
            partition = node.pending.topics.partitions(topic_id).get(index)
            if partition is None or not event.concerns(partition):
                continue
            # A returning broker can lead only the partitions of which it has a replica.
            if event.back is not None and event.back not in partition.replicas:
                continue
            affected.append(TopicPartitionState(topic_id, partition))
            if len(affected) == BATCH_SIZE:
                break
        return event.build_records(node, affected)

    await write_batches(node, build_batch)


def iter_change_counts(node: NodeState, event: PartitionEvent) -> Iterator[int]:
    """Yield 1 for each partition that the event would change, and 0 for each other. Nothing is written."""
    changes = PartitionChanges(node, gone=event.gone, back=event.back)
    for topic_id, index in _iter_partition_keys(list(node.pending.topics.all())):
        # The topic may have been deleted while this generator was suspended.
        partition = node.pending.topics.partitions(topic_id).get(index)
        if partition is None or not event.concerns(partition):
            yield 0
        else:
            state = TopicPartitionState(topic_id, partition)
            yield len(changes.build_records([state], crashed=event.crashed, election=event.election))


def _iter_partition_keys(topics: Sequence[Topic]) -> Iterator[tuple[uuid.UUID, int]]:
    """Yield the topic id and index of each partition of the topics."""
    for topic in topics:
        # The indexes are copied, because other requests may add partitions while this generator is suspended.
        for index in list(topic.partitions):
            yield topic.topic_id, index


async def write_batches(node: NodeState, build_batch: Callable[[], Sequence[Message] | None]) -> None:
    """Commit one batch after another until ``build_batch`` returns ``None``.

    Each batch is built on the pending image of that moment.
    """
    records: Sequence[Message] | None = ()

    def decide(_: NodeState) -> Sequence[PendingBatch]:
        nonlocal records
        records = build_batch()
        return [data_batch(node, *records)] if records else ()

    while records is not None:
        await _write(node, decide)


async def fence_brokers(node: NodeState, brokers: Collection[BrokerRegistration]) -> None:
    """Fence brokers together, except any that registers again or sends a heartbeat meanwhile."""

    def list_expired_brokers() -> list[BrokerRegistration]:
        unchanged = (broker for broker in brokers if node.pending.brokers.get(broker.broker_id) == broker)
        return [broker for broker in unchanged if not node.sessions.is_alive(broker, node.epoch)]

    def find_event() -> PartitionEvent:
        broker_ids = [broker.broker_id for broker in list_expired_brokers()]
        return PartitionEvent.leaving(*broker_ids)

    def decide(_: NodeState) -> Sequence[PendingBatch]:
        expired = list_expired_brokers()
        records: list[Message] = [*find_event().build_records(node)]
        records += [fencing_record(broker, FENCED) for broker in expired]
        node.sessions.end(expired)
        return [data_batch(node, *records)] if records else ()

    if find_event().is_large(node):
        await apply_in_batches(node, find_event)
    await _write(node, decide)


async def _write(node: NodeState, decide: Callable[[NodeState], Sequence[PendingBatch]]) -> None:
    """Commit the batches that ``decide`` returns. Raises ``NotLeaderError`` if the node is not the leader."""
    if not node.leads or node.raft.leader is None:
        raise NotLeaderError
    await node.raft.leader.write(decide)
