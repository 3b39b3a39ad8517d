"""Verifies that a broker has its oldest records before it can lead, since its followers would delete theirs too.

``first_offsets`` has the rule. Each election of a run has a comparison before it. That includes the elections that a
broker's stop causes, so its followers are compared first.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TypedDict

import trio

from kafkaproto.client import ClientError
from kafkaproto.uuids import uuid_to_text
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.log_directories import MAX_CONCURRENT_BROKERS
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState, read_partitions
from kafkaupgrade.rollout.cluster.replica_logs import ReplicaLogs
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.first_offsets import Comparison, EarlierStart, FirstOffsets, record_starts
from kafkaupgrade.rollout.verification.replica_repair import build_loss_report
from kafkaupgrade.rollout.verification.retries import retry_check
from kafkaupgrade.text.wording import format_names

_SUBJECT = "first offsets"
_MAX_NAMED_PARTITIONS = 5


class TopicStarts(TypedDict):
    """The starts of a topic, which its id distinguishes from a later one with the same name."""

    name: str
    topic_id: str
    partitions: list[EarlierStart]


class FirstOffsetRecord(TypedDict):
    """Where a broker's replicas began before its restart, and what the runs have found since."""

    topics: list[TopicStarts]
    gap: str | None
    """Why ``topics`` may lack partitions."""
    follower_gaps: list[str]
    """Why a follower that its stop has elected may have lacked records."""
    cleared_epoch: int | None
    """The broker epoch of a process that has returned with all its records."""


def _encode_starts(starts: Iterable[tuple[PartitionState, EarlierStart]]) -> list[TopicStarts]:
    topics: dict[str, TopicStarts] = {}
    for state, start in starts:
        if state.topic not in topics:
            topics[state.topic] = TopicStarts(name=state.topic, topic_id=uuid_to_text(state.topic_id), partitions=[])
        topics[state.topic]["partitions"].append(start)
    return list(topics.values())


def _decode_starts(topics: Iterable[TopicStarts], states: Iterable[PartitionState]) -> dict[PartitionKey, EarlierStart]:
    """Return the starts of the partitions that were neither deleted nor moved since."""
    recorded = {
        (topic["name"], topic["topic_id"], start["partition"]): start
        for topic in topics
        for start in topic["partitions"]
    }
    found = {state.key: recorded.get((state.topic, uuid_to_text(state.topic_id), state.partition)) for state in states}
    return {key: start for key, start in found.items() if start is not None}


def _group_by_reason(reasons: Mapping[PartitionKey, Unknown]) -> dict[str, str]:
    """Return the names of the partitions that have each reason."""
    keys_by_reason: dict[str, list[PartitionKey]] = {}
    for key, unknown in sorted(reasons.items()):
        keys_by_reason.setdefault(unknown.reason.rstrip("."), []).append(key)
    return {reason: format_names("partition", keys, _MAX_NAMED_PARTITIONS) for reason, keys in keys_by_reason.items()}


async def _check_followers(node: StoppingNode, states: Sequence[PartitionState]) -> list[str]:
    """Return the gaps of the replicas that may lead once this node stops. Raises ``StepError`` at a loss."""
    context = node.context
    states_by_id: dict[int, list[PartitionState]] = {}
    for state in states:
        if state.leader == node.node_id:
            for follower_id in set(state.isr) - {node.node_id}:
                states_by_id.setdefault(follower_id, []).append(state)
    limiter = trio.CapacityLimiter(MAX_CONCURRENT_BROKERS)

    async def check(follower_id: int) -> list[str]:
        async with limiter:
            offsets = FirstOffsets(context.access, node.facts, follower_id, earlier={})
            comparison = await offsets.compare(states_by_id[follower_id])
        gaps = [unknown.reason for unknown in (comparison.unread | comparison.doubts).values()]
        if not comparison.losses:
            return gaps
        if context.acceptances.includes(DATA_LOSS, follower_id):
            return [*gaps, f"a loss of node {follower_id} was accepted"]
        failure = build_loss_report(context, node.facts, follower_id, list(comparison.losses.values()))
        failure.seen.insert(0, f"Node {node.node_id} was not stopped, since that could elect node {follower_id}.")
        raise failure

    gaps_of_followers = await run_for_each(check, sorted(states_by_id))
    return list(dict.fromkeys(gap for gaps in gaps_of_followers for gap in gaps))


class FirstOffsetCheck(Check[FirstOffsetRecord]):
    """The check of one restart of a broker. The comparison with the leaders needs no record."""

    name = _SUBJECT
    record_type = FirstOffsetRecord
    is_for_brokers = True
    handles_missing_record = True

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        # No run records a broker that someone else restarts, so only the replicas that it leads are a gap.
        gap = None if node.pending is None else "they were not recorded before the restart"
        self._record = self.before or FirstOffsetRecord(topics=[], gap=gap, follower_gaps=[], cleared_epoch=None)
        self._states: list[PartitionState] = []
        self._earlier: dict[PartitionKey, EarlierStart] = {}
        self._cleared: set[PartitionKey] = set()
        self._comparison = Comparison()
        self._failure_reasons: list[str] = []
        """Why replicas that could be read before the restart no longer can."""
        self._metadata_error: str | None = None
        self._needs_early_look = True

    @classmethod
    async def record(cls, node: StoppingNode) -> FirstOffsetRecord:
        """Read the broker's first offsets. Raises ``StepError`` if its stop could spread the loss of a follower."""
        try:
            states = await node.read_partitions()
        except ClientError as error:
            return FirstOffsetRecord(topics=[], gap=str(error), follower_gaps=[], cleared_epoch=None)
        follower_gaps = await _check_followers(node, states)
        starts = await record_starts(ReplicaLogs(node.context.access, node.facts, node.node_id), states, node.node_id)
        gap = next((start.reason for start in starts.values() if isinstance(start, Unknown)), None)
        if gap is None and node.context.approval.tolerances.unseen_topics:
            gap = "some topics may be hidden from this principal"
        read = [(state, start) for state in states if not isinstance(start := starts[state.key], Unknown)]
        return FirstOffsetRecord(topics=_encode_starts(read), gap=gap, follower_gaps=follower_gaps, cleared_epoch=None)

    async def compare_early(self, facts: ClusterFacts) -> None:
        """Look as soon as the broker serves, since Kafka itself can elect it once it is in sync."""
        broker = facts.brokers.get(self._node_id)
        if self._needs_early_look and self._node.is_new_process and broker is not None and broker.running is True:
            self._needs_early_look = bool(await self._try(facts))

    async def compare(self, facts: ClusterFacts) -> None:
        """Judge a broker that has passed its gate, before it gets its probe."""
        if self._node.find_broker(facts) is None:
            return
        await self._require_records(facts)
        self._note_coverage()

    async def end_watch(self, facts: ClusterFacts) -> bool:
        """Judge it again before it gets its other partitions, since it has applied its retention meanwhile."""
        await self._require_records(facts)
        return False

    async def _require_records(self, facts: ClusterFacts) -> None:
        context = self._context
        node_id = self._node_id
        self._needs_early_look = False

        async def attempt() -> list[str]:
            return await self._try(context.last_facts or facts)

        await retry_check(context, attempt, "Reading its first offsets.", node_id, self._node.on_round)
        if self._failure_reasons and not self._is_accepted:
            raise StepError(
                f"The oldest records of node {node_id} cannot be verified.",
                self._failure_reasons,
                node_id=node_id,
                remedy=f"Repair the cause, and {RESUME}.",
                condition="To go on without that check",
                accept=[f"{DATA_LOSS}={node_id}"],
            )
        comparison = self._comparison
        unreadable = comparison.unread.keys() & self._earlier.keys()
        self._node.withheld_partitions = {*comparison.losses, *comparison.doubts, *unreadable}
        self._node.compared_partitions = self._cleared & self._earlier.keys()

    @property
    def _is_accepted(self) -> bool:
        return self._context.acceptances.includes(DATA_LOSS, self._node_id)

    async def _try(self, facts: ClusterFacts) -> list[str]:
        """Compare once, and return the reasons to try again. Raises ``StepError`` at a loss that is not accepted."""
        context = self._context
        try:
            all_states = await read_partitions(context.access, facts)
        except ClientError as error:
            self._metadata_error = str(error)
            self._failure_reasons = [str(error)] if self._record["topics"] else []
            return self._failure_reasons
        self._metadata_error = None
        self._states = [state for state in all_states if self._node_id in state.replicas]
        self._earlier = _decode_starts(self._record["topics"], self._states)
        epoch = context.identify_process(facts, self._node_id).broker_epoch
        keys = {state.key for state in self._states}
        if epoch is not None and epoch == self._record["cleared_epoch"]:
            self._cleared = keys

        offsets = FirstOffsets(context.access, facts, self._node_id, self._earlier, self._cleared)
        comparison = self._comparison = await offsets.compare(self._states)
        self._cleared |= keys.difference(comparison.losses, comparison.doubts, comparison.unread)
        self._remember(epoch if keys <= self._cleared else None)
        if comparison.losses and not self._is_accepted:
            raise build_loss_report(context, facts, self._node_id, list(comparison.losses.values()))

        unread = {key: unknown for key, unknown in comparison.unread.items() if key in self._earlier}
        self._failure_reasons = [
            f"The first offset of {partitions} cannot be read: {reason}."
            for reason, partitions in _group_by_reason(unread).items()
        ]
        if comparison.has_outdated_leader:
            return [*self._failure_reasons, "The leader of one of its partitions has just changed."]
        return self._failure_reasons

    def _remember(self, cleared_epoch: int | None) -> None:
        """Store what a later run could no longer see, since Kafka may have elected the broker by then."""
        record = self._record.copy()
        if losses := self._comparison.losses:
            for key, loss in losses.items():
                self._earlier[key] = EarlierStart(
                    partition=key.partition,
                    offset=loss.earlier_offset,
                    sample=loss.missing,
                    lost_until=loss.first_offset,
                )
            self._cleared -= losses.keys()
            starts = [(state, self._earlier[state.key]) for state in self._states if state.key in self._earlier]
            record["topics"] = _encode_starts(starts)
            record["cleared_epoch"] = None
        elif cleared_epoch is not None and record["topics"]:
            record["cleared_epoch"] = cleared_epoch
        if record != self._record:
            self._record = record
            self._context.journal.record_evidence(self._node_id, self.name, record)

    def _note_coverage(self) -> None:
        comparison = self._comparison
        coverage = self._coverage
        reasons = [reason for reason in (self._record["gap"], self._metadata_error) if reason is not None]
        reasons += [unknown.reason for unknown in comparison.unread.values()]
        if comparison.losses:
            reasons.append("a loss was accepted, and spreads to the other replicas once this broker leads")
        for reason in reasons:
            coverage.add_gap(_SUBJECT, reason, is_lasting=True)
        for reason, partitions in _group_by_reason(comparison.doubts).items():
            coverage.add_gap(f"the oldest records of {partitions}", reason, is_lasting=True)
            warning = f"Warning: it may have lost the oldest records of {partitions}: {reason}."
            self._context.emit(EventKind.NOTICE, warning, self._node_id)
        for reason in self._record["follower_gaps"]:
            coverage.add_gap("the first offsets of the followers that took over", reason, is_lasting=True)
        if self._states and not reasons and not comparison.doubts:
            coverage.add(_SUBJECT)
