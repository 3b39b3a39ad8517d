"""What a rollout remembers of where a broker's replicas begin."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TypedDict

from kafkaproto.common.uuids import uuid_to_text
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState
from kafkaupgrade.rollout.cluster.replica_logs import ReplicaLogs, find_cutoff
from kafkaupgrade.rollout.verification.first_offsets import EarlierStart

FIRST_OFFSETS = "first offsets"
NOT_RECORDED = "they were not recorded before the restart"
ACCEPTED_LOSS = "a loss was accepted, and spreads to the other replicas once this broker leads"
_SAMPLE_LIFETIME_S = 3600
"""A record from before a restart shows a loss only until it expires, so it must outlast the restart."""

Starts = dict[PartitionKey, EarlierStart]


class TopicStarts(TypedDict):
    """The starts of a topic, which its id distinguishes from a later one with the same name."""

    name: str
    topic_id: str
    partitions: list[EarlierStart]


class FirstOffsetRecord(TypedDict):
    """Where a broker's replicas began before its restart, or when its new process was first seen to have them whole."""

    topics: list[TopicStarts]
    gap: str | None
    """Why ``topics`` may lack partitions."""
    follower_gaps: list[str]
    """Why a follower that its stop has elected may have lacked records."""


def encode_starts(starts: Mapping[PartitionKey, EarlierStart], states: Iterable[PartitionState]) -> list[TopicStarts]:
    """Return the stored form of the starts of these partitions."""
    topics: dict[str, TopicStarts] = {}
    for state in states:
        if state.key in starts:
            empty = TopicStarts(name=state.topic, topic_id=uuid_to_text(state.topic_id), partitions=[])
            topics.setdefault(state.topic, empty)["partitions"].append(starts[state.key])
    return list(topics.values())


def decode_starts(topics: Iterable[TopicStarts], states: Iterable[PartitionState]) -> Starts:
    """Return the starts of these partitions, except for a topic that was created again."""
    recorded = _index_starts(topics)
    found = {state.key: recorded.get((state.topic, uuid_to_text(state.topic_id), state.partition)) for state in states}
    return {key: start for key, start in found.items() if start is not None}


def _index_starts(topics: Iterable[TopicStarts]) -> dict[tuple[str, str, int], EarlierStart]:
    return {
        (topic["name"], topic["topic_id"], start["partition"]): start
        for topic in topics
        for start in topic["partitions"]
    }


def _describe_start(state: PartitionState, offset: int, broker_epoch: int | None) -> EarlierStart:
    return EarlierStart(
        partition=state.partition, offset=offset, leader_epoch=state.leader_epoch, broker_epoch=broker_epoch
    )


async def read_starts(
    logs: ReplicaLogs, states: Sequence[PartitionState], broker_epoch: int | None
) -> tuple[Starts, str | None]:
    """Return where a running broker's replicas begin, and why some are missing."""
    offsets = await logs.read_first_offsets([state.key for state in states])
    starts = {}
    gap = None
    for state in states:
        offset = offsets[state.key]
        if isinstance(offset, Unknown):
            gap = offset.reason
        else:
            starts[state.key] = _describe_start(state, offset, broker_epoch)

    cutoffs = {}
    for topic, retention in (await logs.read_retentions({key.topic for key in starts})).items():
        if not isinstance(retention, Unknown) and retention.max_age_ms is not None:
            lifetime_s = min(_SAMPLE_LIFETIME_S, retention.max_age_ms / 1000 / 2)
            cutoffs[topic] = find_cutoff(retention.max_age_ms, lifetime_s)
    for key, sample in (await logs.find_records([key for key in starts if key.topic in cutoffs], cutoffs)).items():
        if not isinstance(sample, Unknown):
            starts[key]["sample"] = sample
    return starts, gap


def advance_start(before: EarlierStart, state: PartitionState, offset: int, broker_epoch: int | None) -> EarlierStart:
    """Return the start of a replica that this process has whole. One that is copied again begins lower for a moment."""
    start = _describe_start(state, max(offset, before["offset"]), broker_epoch)
    if "sample" in before and "lost_until" not in before:
        is_sample_kept = offset <= max(before["offset"], before["sample"]["offset"])
        if is_sample_kept:
            start["sample"] = before["sample"]
    return start
