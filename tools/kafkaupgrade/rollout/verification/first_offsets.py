"""Decides whether a broker has lost the oldest records of its replicas.

A replica is *ahead* if its log begins later than its leader's. A follower never fetches backwards, so it stays in sync.
Once it leads, the other replicas adopt its first offset and delete their earlier records. Only the offsets from before
its restart then show that it is ahead.

That is normal for a restarted broker, which applies retention sooner than its leader. So the one rule is that it has
lost records if its own retention would keep any that it lacks. DeleteRecords moves the leader first, and so never puts
a follower ahead. The sizes of two replicas show nothing, since each has its own segments and compaction.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple, NotRequired, TypedDict, TypeVar

import trio

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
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

_Value = TypeVar("_Value")

MAX_CONCURRENT_BROKERS = 16
"""How many brokers are compared at a time, and how many leaders each comparison asks at a time.

Each pair of a broker and a leader takes a connection, so a large cluster could otherwise exhaust the file descriptors.
"""
_CLOCK_SKEW_S = 60
"""Records that expire within this time count as expired, since the broker's clock may be ahead of ours."""
_EPOCHS_OF_A_STOP = 1
"""By how much a broker's stop can raise a leader epoch. To lead for a while, it needs an election and a further one."""

UNRECORDED = Unknown("it leads already, and no offset from before its start is known")
_UNSAMPLED = Unknown("the age of the records that it lacks is unknown")
_COMPACTED = Unknown("retention by size looks like a loss once a log is compacted")
_REQUESTED = Unknown("it may have led since its start, and DeleteRecords then looks like a loss")


class EarlierStart(TypedDict):
    """Where a replica's log began when it was last seen whole."""

    partition: int
    offset: int
    leader_epoch: int
    broker_epoch: int | None
    """That of the process which had it whole. A running broker moves a first offset only on purpose."""
    sample: NotRequired[RecordPosition]
    """The oldest record that retention was to keep for a while."""
    lost_until: NotRequired[int]
    """Its first offset when a run found a loss, which the other replicas may have adopted since."""


class Trim(NamedTuple):
    """A replica that begins later than its leader does, or else than it did ``before``."""

    state: PartitionState
    earlier_offset: int
    first_offset: int
    before: EarlierStart | None = None

    @property
    def is_adopted(self) -> bool:
        """Whether the present leader lacks those records too."""
        return self.before is not None


@dataclass
class Comparison:
    """The result for one broker. Each compared partition is in one of these."""

    intact: dict[PartitionKey, int] = field(default_factory=dict)
    """The first offsets of the replicas that have lost nothing."""
    losses: dict[PartitionKey, Trim] = field(default_factory=dict)
    doubts: dict[PartitionKey, Unknown] = field(default_factory=dict)
    """The replicas that may be ahead by a loss."""
    unread: dict[PartitionKey, Unknown] = field(default_factory=dict)
    """The replicas whose first offsets the broker has not returned."""

    @property
    def has_outdated_leader(self) -> bool:
        """Whether an election has come between the metadata and the requests."""
        return LEADER_HAS_MOVED in self.doubts.values()


class FirstOffsets:
    """One comparison of one broker's replicas.

    ``earlier`` has their starts from before its restart. ``cleared`` are those that its present process was seen to
    have whole, so that only their leaders count.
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
        self._suspects: list[Trim] = []
        self._trims_of_others: list[Trim] = []
        """Those that other leaders have made since the restart. They show whether a client deletes records."""

    async def compare(self, states: Sequence[PartitionState]) -> Comparison:
        """Judge these replicas. Only one that is ahead takes more than a request to each of the two brokers."""
        result = self._result
        # The broker is asked first, since it may adopt a later offset from its leader at any time.
        offsets = {}
        for key, offset in (await self._logs.read_first_offsets([state.key for state in states])).items():
            if isinstance(offset, Unknown):
                result.unread[key] = offset
            else:
                offsets[key] = offset
        trimmed = [state for state in states if offsets.get(state.key, 0) > 0]
        followed = [state for state in trimmed if state.leader != self._node_id]
        # A broker that no longer leads may have adopted the very offset that is in question.
        leader_offsets = await self._read_at_leaders(partial(ReplicaLogs.read_first_offsets, as_leader=True), followed)
        for state in trimmed:
            self._classify(state, offsets[state.key], leader_offsets.get(state.key))
        await self._judge_suspects()
        result.intact = {key: offsets[key] for key in offsets.keys() - result.losses.keys() - result.doubts.keys()}
        return result

    async def _read_at_leaders(
        self,
        read: Callable[[ReplicaLogs, list[PartitionKey]], Awaitable[dict[PartitionKey, _Value]]],
        states: Sequence[PartitionState],
    ) -> dict[PartitionKey, _Value]:
        """Call ``read`` concurrently for each leader with its partitions, and merge the results."""
        results: dict[PartitionKey, _Value] = {}
        limiter = trio.CapacityLimiter(MAX_CONCURRENT_BROKERS)

        async def ask(leader: tuple[ReplicaLogs, list[PartitionKey]]) -> None:
            async with limiter:
                results.update(await read(*leader))

        await run_for_each(ask, self._group_by_leader(states))
        return results

    def _group_by_leader(self, states: Sequence[PartitionState]) -> list[tuple[ReplicaLogs, list[PartitionKey]]]:
        keys_by_id: dict[int, list[PartitionKey]] = {}
        for state in states:
            if state.leader >= 0:
                keys_by_id.setdefault(state.leader, []).append(state.key)
        return [(ReplicaLogs(self._access, self._facts, node_id), keys) for node_id, keys in keys_by_id.items()]

    def _classify(self, state: PartitionState, offset: int, leader_offset: int | Unknown | None) -> None:
        """Note a replica that is or may be ahead. ``leader_offset`` is ``None`` if no other broker leads."""
        key = state.key
        if isinstance(leader_offset, int) and offset > leader_offset:
            self._suspects.append(Trim(state, leader_offset, offset))
            return
        before = self._earlier.get(key)
        if before is None:
            if not isinstance(leader_offset, int) and key not in self._cleared:
                self._result.doubts[key] = UNRECORDED if leader_offset is None else leader_offset
            return
        is_copied_again = offset < before.get("lost_until", 0)
        has_led_throughout = state.leader == self._node_id and state.leader_epoch == before["leader_epoch"]
        if offset <= before["offset"] or is_copied_again or has_led_throughout:
            return

        trim = Trim(state, before["offset"], offset, before)
        may_have_led = leader_offset is None or state.leader_epoch - before["leader_epoch"] > _EPOCHS_OF_A_STOP
        if isinstance(leader_offset, int) and not may_have_led:
            self._trims_of_others.append(trim)
        elif key in self._cleared:
            return
        elif isinstance(leader_offset, Unknown):
            self._result.doubts[key] = leader_offset
        else:
            self._suspects.append(trim)

    async def _judge_suspects(self) -> None:
        topics = {trim.state.topic for trim in self._suspects}
        retentions = await self._logs.read_retentions(topics)
        others = [trim for trim in self._trims_of_others if trim.state.topic in topics]
        verdicts = await self._check_retention([*self._suspects, *others], retentions)
        purged_topics = {trim.state.topic for trim in others if verdicts[trim.state.key] is False}

        for trim in self._suspects:
            key = trim.state.key
            is_explained = verdicts[key]
            if isinstance(is_explained, Unknown):
                self._result.doubts[key] = is_explained
            elif is_explained:
                continue
            elif self._may_be_requested(trim, retentions[key.topic], purged_topics):
                self._result.doubts[key] = _REQUESTED
            else:
                self._result.losses[key] = trim

    async def _check_retention(
        self, trims: Sequence[Trim], retentions: Mapping[str, Retention | Unknown]
    ) -> dict[PartitionKey, bool | Unknown]:
        """Return for each trim whether the broker's retention explains it."""
        known = {topic: retention for topic, retention in retentions.items() if not isinstance(retention, Unknown)}
        limited_topics = {topic for topic, retention in known.items() if retention.max_bytes is not None}
        sizes = await self._logs.read_sizes([trim.state.key for trim in trims if trim.state.topic in limited_topics])
        # The time is taken last, so that it covers each deletion that the offsets and the sizes show.
        max_ages = {topic: retention.max_age_ms for topic, retention in known.items()}
        cutoffs = {topic: find_cutoff(age, _CLOCK_SKEW_S) for topic, age in max_ages.items() if age is not None}
        followed = [trim.state for trim in trims if not trim.is_adopted and trim.state.topic in cutoffs]
        records = await self._read_at_leaders(partial(ReplicaLogs.find_records, cutoffs=cutoffs), followed)

        verdicts: dict[PartitionKey, bool | Unknown] = {}
        for trim in trims:
            key = trim.state.key
            retention = retentions[key.topic]
            if isinstance(retention, Unknown):
                verdicts[key] = retention
                continue
            # A present leader that lacks the records cannot say how old they were.
            record = trim.before.get("sample", _UNSAMPLED) if trim.before is not None else records.get(key, _UNSAMPLED)
            by_time = key.topic in cutoffs and _has_expired(trim, record, cutoffs[key.topic])
            by_size = key in sizes and _exceeds_limit(retention, sizes[key])
            verdicts[key] = _holds_for_any(by_time, by_size)
        return verdicts

    def _may_be_requested(self, trim: Trim, retention: Retention | Unknown, purged_topics: Collection[str]) -> bool:
        """Return whether DeleteRecords is too likely a cause for a stop. Kafka Streams sends it all the time.

        A broker always leads its only copies, so each restart of it would stop. Kafka seldom elects it for any other
        partition before the run has looked, and the rest of that topic then shows whether a client deletes records.
        """
        if trim.before is None or "lost_until" in trim.before:
            return False
        if not (isinstance(retention, Retention) and retention.permits_deletion):
            return False
        state = trim.state
        return state.leader != self._node_id or len(state.replicas) == 1 or state.topic in purged_topics


def _holds_for_any(*causes: bool | Unknown) -> bool | Unknown:
    """Return whether any cause applies. Without a certain one, an unknown one leaves that open."""
    if any(cause is True for cause in causes):
        return True
    return next((cause for cause in causes if isinstance(cause, Unknown)), False)


def _has_expired(trim: Trim, record: RecordPosition | Unknown, cutoff: int) -> bool | Unknown:
    """Return whether all records that a replica lacks have expired. ``record`` is the oldest that had not."""
    if isinstance(record, Unknown):
        return record
    if not 0 <= record["offset"] < trim.first_offset:
        return True
    # The records after an expired sample may have expired too, or not.
    return False if record["timestamp"] >= cutoff else _UNSAMPLED


def _exceeds_limit(retention: Retention, size: int | Unknown) -> bool | Unknown:
    """Return whether retention by size may have trimmed a log. That never leaves less than its limit."""
    assert retention.max_bytes is not None
    if isinstance(size, Unknown):
        return size
    if size >= retention.max_bytes:
        return True
    return _COMPACTED if retention.is_compacted else False
