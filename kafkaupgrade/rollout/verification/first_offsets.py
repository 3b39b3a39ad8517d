"""Decides whether a broker has lost the oldest records of its replicas.

A replica is *ahead* if its log begins later than its leader's. A follower never fetches backwards, so it stays in sync.
Once it leads, the other replicas adopt its first offset and delete their earlier records. Only the offsets from before
its restart then show that it is ahead.

That is normal for a restarted broker, which applies retention sooner than its leader. So the one rule is that it has
lost records if its own retention would keep any that it lacks. DeleteRecords moves the leader first, and so never puts
a follower ahead. The sizes of two replicas show nothing, since each has its own segments and compaction.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, NotRequired, TypedDict

import trio

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.log_directories import MAX_CONCURRENT_BROKERS
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState
from kafkaupgrade.rollout.cluster.replica_logs import (
    LEADER_HAS_MOVED,
    RecordPosition,
    ReplicaLogs,
    Retention,
    find_cutoff,
)
from kafkaupgrade.rollout.verification.concurrency import run_for_each

_CLOCK_SKEW_S = 60
"""Records that expire within this time count as expired, since the broker's clock may be ahead of ours."""
_SAMPLE_LIFETIME_S = 3600
"""A record from before a restart shows a loss only until it expires, so it must outlast the restart."""

_UNRECORDED = Unknown("it leads already, and no offset from before its start is known")
_UNSAMPLED = Unknown("the age of the records that it lacks is unknown")
_COMPACTED = Unknown("retention by size cannot be told from a loss once a log is compacted")
_REQUESTED = Unknown("it leads already, so DeleteRecords cannot be told from a loss")


class EarlierStart(TypedDict):
    """Where a replica's log began before a restart."""

    partition: int
    offset: int
    sample: NotRequired[RecordPosition]
    """The oldest record that retention was to keep for a while."""
    lost_until: NotRequired[int]
    """Its first offset when a run found a loss. Other replicas may have adopted that since, whichever leads now."""


class Loss(NamedTuple):
    """A replica that begins at ``first_offset``, and lacks the record ``missing`` although retention keeps that."""

    state: PartitionState
    earlier_offset: int
    first_offset: int
    missing: RecordPosition
    is_adopted: bool
    """Whether the present leader lacks that record too."""


@dataclass
class Comparison:
    """The result for one broker. A partition that is in none of these has lost nothing."""

    losses: dict[PartitionKey, Loss] = field(default_factory=dict)
    doubts: dict[PartitionKey, Unknown] = field(default_factory=dict)
    """The replicas that may be ahead by a loss."""
    unread: dict[PartitionKey, Unknown] = field(default_factory=dict)
    """The replicas whose first offsets the broker has not returned."""

    @property
    def has_outdated_leader(self) -> bool:
        """Whether an election has come between the metadata and the requests."""
        return LEADER_HAS_MOVED in self.doubts.values()


class _Suspect(NamedTuple):
    """A replica that is ahead of its leader, or else of ``before``."""

    state: PartitionState
    earlier_offset: int
    first_offset: int
    before: EarlierStart | None = None


async def record_starts(
    logs: ReplicaLogs, states: Sequence[PartitionState], node_id: int
) -> dict[PartitionKey, EarlierStart | Unknown]:
    """Return where a broker's replicas begin. Those that Kafka may give back to it by itself get a sample."""
    offsets = await logs.read_first_offsets([state.key for state in states])
    led_keys = [state.key for state in states if node_id in (state.leader, state.replicas[0])]
    readable_keys = [key for key in led_keys if not isinstance(offsets[key], Unknown)]
    cutoffs = {}
    for topic, retention in (await logs.read_retentions({key.topic for key in readable_keys})).items():
        if not isinstance(retention, Unknown) and retention.max_age_ms is not None:
            lifetime_s = min(_SAMPLE_LIFETIME_S, retention.max_age_ms / 1000 / 2)
            cutoffs[topic] = find_cutoff(retention.max_age_ms, lifetime_s)
    samples = await logs.find_records([key for key in readable_keys if key.topic in cutoffs], cutoffs)

    starts: dict[PartitionKey, EarlierStart | Unknown] = {}
    for key, offset in offsets.items():
        sample = samples.get(key, _UNSAMPLED)
        if isinstance(offset, Unknown):
            starts[key] = offset
        elif isinstance(sample, Unknown):
            starts[key] = EarlierStart(partition=key.partition, offset=offset)
        else:
            starts[key] = EarlierStart(partition=key.partition, offset=offset, sample=sample)
    return starts


class FirstOffsets:
    """One comparison of one broker's replicas.

    ``earlier`` has their starts from before its restart. ``cleared`` are those that its present process was seen to
    have whole. A running broker moves a first offset only on purpose, so their earlier starts no longer count.
    """

    def __init__(
        self,
        access: ClusterAccess,
        facts: ClusterFacts,
        node_id: int,
        earlier: Mapping[PartitionKey, EarlierStart],
        cleared: Collection[PartitionKey] = (),
    ) -> None:
        self._access = access
        self._facts = facts
        self._node_id = node_id
        self._logs = ReplicaLogs(access, facts, node_id)
        self._earlier = earlier
        self._cleared = cleared
        self._result = Comparison()
        self._purged_topics: set[str] = set()
        """The topics of which another leader has moved a first offset since the restart."""

    async def compare(self, states: Sequence[PartitionState]) -> Comparison:
        """Judge these replicas. Only one that is ahead takes more than a request to each of the two brokers."""
        # The broker is asked first, since it may adopt a later offset from its leader at any time.
        offsets = {}
        for key, offset in (await self._logs.read_first_offsets([state.key for state in states])).items():
            if isinstance(offset, Unknown):
                self._result.unread[key] = offset
            elif offset > 0:
                offsets[key] = offset
        trimmed = [state for state in states if state.key in offsets]
        leader_offsets = await self._read_at_leaders([state for state in trimmed if state.leader != self._node_id])
        suspects = [self._suspect(state, offsets[state.key], leader_offsets.get(state.key)) for state in trimmed]
        await self._judge(list(filter(None, suspects)))
        return self._result

    async def _read_at_leaders(self, states: Sequence[PartitionState]) -> dict[PartitionKey, int | Unknown]:
        offsets: dict[PartitionKey, int | Unknown] = {}
        limiter = trio.CapacityLimiter(MAX_CONCURRENT_BROKERS)

        async def read(leader: tuple[ReplicaLogs, list[PartitionKey]]) -> None:
            logs, keys = leader
            async with limiter:
                # A broker that no longer leads may have adopted the very offset that is in question.
                offsets.update(await logs.read_first_offsets(keys, as_leader=True))

        await run_for_each(read, self._group_by_leader(states))
        return offsets

    def _group_by_leader(self, states: Sequence[PartitionState]) -> list[tuple[ReplicaLogs, list[PartitionKey]]]:
        keys_by_id: dict[int, list[PartitionKey]] = {}
        for state in states:
            if state.leader >= 0:
                keys_by_id.setdefault(state.leader, []).append(state.key)
        return [(ReplicaLogs(self._access, self._facts, node_id), keys) for node_id, keys in keys_by_id.items()]

    def _suspect(self, state: PartitionState, offset: int, leader_offset: int | Unknown | None) -> _Suspect | None:
        """Return a replica that is ahead. ``leader_offset`` is ``None`` if no other broker leads."""
        key = state.key
        if isinstance(leader_offset, int) and offset > leader_offset:
            return _Suspect(state, leader_offset, offset)
        before = self._earlier.get(key)
        if before is not None and offset <= before["offset"]:
            return None
        has_spread = before is not None and "lost_until" in before and offset >= before["lost_until"]
        if isinstance(leader_offset, int) and not has_spread:
            if before is not None:
                self._purged_topics.add(key.topic)
            return None

        if key in self._cleared:
            return None
        if isinstance(leader_offset, Unknown):
            self._result.doubts[key] = leader_offset
        elif before is None:
            self._result.doubts[key] = _UNRECORDED
        else:
            return _Suspect(state, before["offset"], offset, before)
        return None

    async def _judge(self, suspects: Sequence[_Suspect]) -> None:
        described = await self._logs.read_retentions({suspect.state.topic for suspect in suspects})
        retentions = {}
        for suspect in suspects:
            retention = described[suspect.state.topic]
            if isinstance(retention, Unknown):
                self._result.doubts[suspect.state.key] = retention
            else:
                retentions[suspect.state.topic] = retention
        suspects = [suspect for suspect in suspects if suspect.state.topic in retentions]

        limited_keys = [one.state.key for one in suspects if retentions[one.state.topic].max_bytes is not None]
        sizes = await self._logs.read_sizes(limited_keys)
        # The time is taken last, so that it covers each deletion that the offsets and the sizes show.
        max_ages = {topic: retention.max_age_ms for topic, retention in retentions.items()}
        cutoffs = {topic: find_cutoff(age, _CLOCK_SKEW_S) for topic, age in max_ages.items() if age is not None}
        records: dict[PartitionKey, RecordPosition | Unknown] = {}
        followed = [one.state for one in suspects if one.before is None and one.state.topic in cutoffs]
        for logs, keys in self._group_by_leader(followed):
            records |= await logs.find_records(keys, cutoffs)

        for suspect in suspects:
            key = suspect.state.key
            missing = _find_missing_record(suspect, cutoffs.get(key.topic), records.get(key))
            self._decide(suspect, retentions[key.topic], missing, sizes.get(key))

    def _decide(
        self,
        suspect: _Suspect,
        retention: Retention,
        missing: RecordPosition | Unknown | None,
        size: int | Unknown | None,
    ) -> None:
        state = suspect.state
        # Retention by size never leaves less than its limit.
        is_over_limit = isinstance(size, int) and retention.max_bytes is not None and size >= retention.max_bytes
        if missing is None or is_over_limit:
            return
        if isinstance(missing, Unknown):
            self._result.doubts[state.key] = missing
        elif isinstance(size, Unknown):
            self._result.doubts[state.key] = size
        elif size is not None and retention.is_compacted:
            self._result.doubts[state.key] = _COMPACTED
        elif self._may_be_requested(suspect, retention):
            self._result.doubts[state.key] = _REQUESTED
        else:
            is_adopted = suspect.before is not None
            loss = Loss(state, suspect.earlier_offset, suspect.first_offset, missing, is_adopted)
            self._result.losses[state.key] = loss

    def _may_be_requested(self, suspect: _Suspect, retention: Retention) -> bool:
        """Return whether DeleteRecords is too likely a cause for a stop. Kafka Streams sends it all the time.

        A broker always leads its only copies, so each restart of it would stop. Kafka seldom elects it for any other
        partition before the run has looked, and the rest of that topic then shows whether a client deletes records.
        """
        if suspect.before is None or "lost_until" in suspect.before or not retention.permits_deletion:
            return False
        return len(suspect.state.replicas) == 1 or suspect.state.topic in self._purged_topics


def _find_missing_record(
    suspect: _Suspect, cutoff: int | None, at_leader: RecordPosition | Unknown | None
) -> RecordPosition | Unknown | None:
    """Return a record that the replica lacks although it has not expired, or ``None`` if there is none."""
    if cutoff is None:
        return RecordPosition(offset=suspect.earlier_offset, timestamp=0)
    record = at_leader if suspect.before is None else suspect.before.get("sample", _UNSAMPLED)
    if record is None or isinstance(record, Unknown):
        return record
    if not 0 <= record["offset"] < suspect.first_offset:
        return None
    # The records after an expired sample may have expired too, or not.
    return record if record["timestamp"] >= cutoff else _UNSAMPLED
