"""Applies a partition event in several batches if it is too large for one, so that other clients are not stalled.

The partition changes come first, and the record that causes them (fencing, for example) comes last. If leadership is
lost in between, the event has not happened yet, and its retry completes the work.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from functools import partial
from itertools import chain, islice

from kafkaproto.messages.base import Message
from mockcontroller.decisions.broker_records import FENCED, data_batch, fencing_record
from mockcontroller.decisions.partitions.events import BATCH_SIZE, PartitionEvent, TopicPartitionState
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.metadata.brokers import BrokerRegistration
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError

_SCAN_SIZE = 20 * BATCH_SIZE


def decide_after(
    node: NodeState, find_event: Callable[[], PartitionEvent | None], decide: Callable[[], ControllerResult]
) -> ControllerResult | DeferredResult:
    """Call ``decide`` at once, or after the bulk of a large event is written."""
    event = find_event()
    if event is None or not event.is_large(node):
        return decide()
    return DeferredResult(partial(apply_in_batches, node, find_event), lambda *_: decide())


async def apply_in_batches(node: NodeState, find_event: Callable[[], PartitionEvent | None]) -> None:
    """Visit each partition once. ``find_event`` is called for each batch, since other requests run in between.

    Raises ``NotLeaderError`` if leadership is lost.
    """
    keys = ((topic.topic_id, index) for topic in list(node.pending.topics.all()) for index in list(topic.partitions))

    def build_batch() -> Sequence[Message] | None:
        event, first = find_event(), next(keys, None)
        if event is None or first is None:
            return None
        concerned = []
        for topic_id, index in chain([first], islice(keys, _SCAN_SIZE)):
            partition = node.pending.topics.partitions(topic_id).get(index)
            if partition is not None and event.concerns(partition) and event.back in (None, *partition.replicas):
                concerned.append(TopicPartitionState(topic_id, partition))
                if len(concerned) == BATCH_SIZE:
                    break
        return event.build_records(node, concerned)

    await write_batches(node, build_batch)


async def write_batches(node: NodeState, build_batch: Callable[[], Sequence[Message] | None]) -> None:
    """Commit one batch after another, each built on the current pending image, until the result is ``None``."""
    records: Sequence[Message] | None = ()

    def decide(_: NodeState) -> Sequence[PendingBatch]:
        nonlocal records
        records = build_batch()
        return [data_batch(node, *records)] if records else ()

    while records is not None:
        await _write(node, decide)


async def fence_brokers(node: NodeState, brokers: Collection[BrokerRegistration]) -> None:
    """Fence brokers together, except any that registers again or sends a heartbeat meanwhile."""

    def list_silent() -> list[BrokerRegistration]:
        unchanged = (broker for broker in brokers if node.pending.brokers.get(broker.broker_id) == broker)
        return [broker for broker in unchanged if not node.sessions.alive(broker, node.epoch)]

    def find_event() -> PartitionEvent:
        return PartitionEvent.leaving(*(broker.broker_id for broker in list_silent()))

    def decide(_: NodeState) -> Sequence[PendingBatch]:
        silent = list_silent()
        records = [*find_event().build_records(node), *(fencing_record(broker, FENCED) for broker in silent)]
        node.sessions.end(silent)
        return [data_batch(node, *records)] if records else ()

    if find_event().is_large(node):
        await apply_in_batches(node, find_event)
    await _write(node, decide)


async def _write(node: NodeState, decide: Callable[[NodeState], Sequence[PendingBatch]]) -> None:
    if not node.leads or node.raft.leader is None:
        raise NotLeaderError
    await node.raft.leader.write(decide)
