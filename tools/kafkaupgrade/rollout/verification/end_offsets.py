"""Records the ends of the partitions that only one broker has, and finds those that have fallen since."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, TypedDict

from kafkaproto.client import ClientError, UnsupportedByServerError
from kafkaproto.client.errors import error_name
from kafkaproto.common.uuids import uuid_to_text
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.rollout.cluster.partition_requests import (
    PartitionKey,
    explain_offset_error,
    read_end_offsets,
    read_epoch_ends,
    read_partitions,
)
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.verification.check import StoppingNode

_UNKNOWN_EPOCH_END = "new records could hide a loss, since the end of the earlier leader epoch is unknown"


class EndOffset(TypedDict):
    """The end of a partition's log, and the leader epoch at that time."""

    partition: int
    offset: int
    leader_epoch: int


class TopicOffsets(TypedDict):
    """The ends of a topic, which its id distinguishes from a later one with the same name."""

    name: str
    topic_id: str
    partitions: list[EndOffset]


class OffsetComparison(NamedTuple):
    """A sentence on each partition that has lost records, and on each whose end cannot be read."""

    losses: dict[PartitionKey, str]
    unread: list[str]
    gap: str | None
    """Why a partition whose end has not fallen may still have lost records."""


async def record_end_offsets(node: StoppingNode, broker: Broker) -> tuple[list[TopicOffsets], str | None]:
    """Return the ends of the partitions that have records, and why some may be missing. Raises ``ClientError``."""
    unreplicated = {state.key: state for state in await node.read_partitions() if len(state.replicas) == 1}
    if not unreplicated:
        return [], None
    if broker.address is None:
        raise ClientError("the broker cannot be asked from here")
    async with node.context.access.connect(broker.address) as (connection, deadline):
        results = await read_end_offsets(connection, unreplicated, deadline)

    topics: dict[str, TopicOffsets] = {}
    gap = None
    for key, (error_code, offset, leader_epoch) in results.items():
        if error_code:
            gap = explain_offset_error(error_code)
        elif offset > 0 and key in unreplicated:
            topic_id = uuid_to_text(unreplicated[key].topic_id)
            topic = topics.setdefault(key.topic, TopicOffsets(name=key.topic, topic_id=topic_id, partitions=[]))
            topic["partitions"].append(EndOffset(partition=key.partition, offset=offset, leader_epoch=leader_epoch))
    return list(topics.values()), gap


async def compare_end_offsets(
    context: RunContext, facts: ClusterFacts, node_id: int, topics: Sequence[TopicOffsets]
) -> OffsetComparison:
    """Compare a broker's ends with these recorded ones. Raises ``ClientError``."""
    broker = facts.brokers.get(node_id)
    if broker is None or broker.address is None:
        raise ClientError(f"Broker {node_id} does not respond.")
    earlier = await _select_remaining(context, facts, node_id, topics)
    async with context.access.connect(broker.address) as (connection, deadline):
        results = await read_end_offsets(connection, earlier, deadline)
        # Producers may have filled an emptied log beyond its earlier end, but not in the earlier leader epoch.
        epochs = {key: end["leader_epoch"] for key, end in earlier.items() if end["leader_epoch"] >= 0}
        try:
            epoch_results = await read_epoch_ends(connection, epochs, deadline)
        except UnsupportedByServerError:
            epoch_results = {}
    epoch_errors = {key: end.error_code for key, end in epoch_results.items() if end.error_code}
    epoch_ends = {
        key: end.end_offset for key, end in epoch_results.items() if not end.error_code and end.end_offset >= 0
    }

    losses = {}
    unread = []
    gap = None
    for key, end in earlier.items():
        result = results.get(key)
        if result is None or result.error_code:
            cause = "ListOffsets omitted it" if result is None else explain_offset_error(result.error_code)
            unread.append(f"The end offset of partition {key} cannot be read: {cause}.")
        elif (offset := min(result.offset, epoch_ends.get(key, result.offset))) < end["offset"]:
            losses[key] = f"The end offset of partition {key} fell from {end['offset']} to {offset}."
        elif key in epoch_errors:
            cause = f"OffsetForLeaderEpoch returned {error_name(epoch_errors[key])}"
            unread.append(f"The earlier end of partition {key} cannot be read: {cause}.")
        elif key not in epoch_ends and result.offset > end["offset"]:
            gap = _UNKNOWN_EPOCH_END
    return OffsetComparison(losses, unread, gap)


async def _select_remaining(
    context: RunContext, facts: ClusterFacts, node_id: int, topics: Sequence[TopicOffsets]
) -> dict[PartitionKey, EndOffset]:
    """Return the recorded ends of the partitions that were neither deleted nor moved since."""
    recorded = {
        (topic["name"], topic["topic_id"], end["partition"]): end for topic in topics for end in topic["partitions"]
    }
    remaining = {}
    for state in await read_partitions(context.access, facts, {topic["name"] for topic in topics}):
        is_moved = state.leader >= 0 and state.leader != node_id
        if not is_moved and (end := recorded.get((state.topic, uuid_to_text(state.topic_id), state.partition))):
            remaining[state.key] = end
    return remaining
