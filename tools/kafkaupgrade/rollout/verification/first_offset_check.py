"""Verifies that a broker has its oldest records before it can lead, since its followers would delete theirs too.

``first_offsets`` has the rule. Each election of a run has a comparison before it. That includes the elections that a
broker's stop causes, which ``successor_check`` covers.
"""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.client import ClientError
from kafkaproto.common.wording import format_names
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState, read_partitions
from kafkaupgrade.rollout.cluster.replica_logs import ReplicaLogs
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.first_offset_records import (
    ACCEPTED_LOSS,
    FIRST_OFFSETS,
    NOT_RECORDED,
    FirstOffsetRecord,
    Starts,
    advance_start,
    decode_starts,
    encode_starts,
    read_starts,
)
from kafkaupgrade.rollout.verification.first_offsets import UNRECORDED, Comparison, FirstOffsets, Trim
from kafkaupgrade.rollout.verification.known_losses import BrokerLosses
from kafkaupgrade.rollout.verification.replica_repair import build_loss_report
from kafkaupgrade.rollout.verification.retries import retry_check
from kafkaupgrade.rollout.verification.successor_check import check_successors

_MAX_NAMED_PARTITIONS = 5


def _group_by_reason(reasons: Mapping[PartitionKey, Unknown]) -> dict[str, str]:
    """Return the names of the partitions that have each reason."""
    keys_by_reason: dict[str, list[PartitionKey]] = {}
    for key, unknown in sorted(reasons.items()):
        keys_by_reason.setdefault(unknown.reason.rstrip("."), []).append(key)
    return {reason: format_names("partition", keys, _MAX_NAMED_PARTITIONS) for reason, keys in keys_by_reason.items()}


class FirstOffsetCheck(Check[FirstOffsetRecord]):
    """The check of one restart of a broker. The comparison with the leaders needs no record."""

    name = FIRST_OFFSETS
    record_type = FirstOffsetRecord
    is_for_brokers = True
    handles_missing_record = True

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        # No run records a broker that someone else restarts, so only the replicas that it leads are a gap.
        gap = None if node.pending is None else NOT_RECORDED
        self._record = self.before or FirstOffsetRecord(topics=[], gap=gap, follower_gaps=[])
        self._states: list[PartitionState] = []
        self._earlier: Starts = {}
        """The starts of the record."""
        self._open_losses: list[Trim] = []
        self._cleared: set[PartitionKey] = set()
        self._comparison = Comparison()
        self._metadata_error: str | None = None
        self._needs_early_look = True
        self._has_gap = False

    @classmethod
    async def record(cls, node: StoppingNode) -> FirstOffsetRecord:
        """Read the broker's first offsets. Raises ``StepError`` if its stop could spread the loss of a follower."""
        context = node.context
        try:
            states = await node.read_partitions()
            follower_gaps = await check_successors(node)
        except ClientError as error:
            return FirstOffsetRecord(topics=[], gap=str(error), follower_gaps=[])
        epoch = context.identify_process(node.facts, node.node_id).broker_epoch
        starts, gap = await read_starts(ReplicaLogs(context.access, node.facts, node.node_id), states, epoch)
        if gap is None and context.approval.tolerances.unseen_topics:
            gap = "some topics may be hidden from this principal"
        return FirstOffsetRecord(topics=encode_starts(starts, states), gap=gap, follower_gaps=follower_gaps)

    async def renew_record(self, node: StoppingNode) -> FirstOffsetRecord:
        """Compare first, since the stop hides that the broker has led. It is a repair only if no loss has spread."""
        await self._compare_once(node.facts)
        if any(loss.is_adopted for loss in self._open_losses):
            self._reject_losses(node.facts)
        fresh = await self.record(node)
        if self._metadata_error is not None:
            record = self._record.copy()
            record["gap"] = f"they were not compared before its repeated restart: {self._metadata_error}"
            record["follower_gaps"] = [*record["follower_gaps"], *fresh["follower_gaps"]]
            return record
        renewed = decode_starts(fresh["topics"], self._states)
        starts = self._earlier | {key: start for key, start in renewed.items() if key in self._comparison.intact}
        return FirstOffsetRecord(
            topics=encode_starts(starts, self._states),
            gap=self._record["gap"] or self._describe_unrecorded_doubt() or fresh["gap"],
            follower_gaps=list(dict.fromkeys([*self._record["follower_gaps"], *fresh["follower_gaps"]])),
        )

    def _describe_unrecorded_doubt(self) -> str | None:
        """Return a gap for a doubted replica without an earlier offset, since no later comparison can doubt it."""
        for key, unknown in (self._comparison.doubts | self._comparison.unread).items():
            if key not in self._earlier:
                return f"partition {key} was not compared before its repeated restart: {unknown.reason}"
        return None

    async def compare_early(self, facts: ClusterFacts) -> None:
        """Look as soon as the broker serves, since Kafka itself can elect it once it is in sync."""
        broker = facts.brokers.get(self._node_id)
        if self._needs_early_look and self._node.is_new_process and broker is not None and broker.running is True:
            self._needs_early_look = bool(await self._try(facts))

    async def compare(self, facts: ClusterFacts) -> None:
        """Judge a broker that has passed its gate, before it gets its probe."""
        context = self._context
        node_id = self._node_id
        if self._node.find_broker(facts) is None:
            return
        self._needs_early_look = False

        async def attempt() -> list[str]:
            return await self._try(context.last_facts or facts)

        await retry_check(context, attempt, "Reading its first offsets.", node_id, self._node.on_round)
        if (reasons := self._list_lost_access()) and not self._is_accepted:
            raise StepError(
                f"The oldest records of node {node_id} cannot be verified.",
                reasons,
                node_id=node_id,
                remedy=f"Repair the cause, and {RESUME}.",
                condition="To go on without that check, although a loss could then spread to all replicas",
                accept=[f"{DATA_LOSS}={node_id}"],
            )
        comparison = self._comparison
        unreadable = comparison.unread.keys() & self._earlier.keys()
        self._node.withheld_partitions = {*comparison.losses, *comparison.doubts, *unreadable}
        self._node.compared_partitions = comparison.intact.keys() & self._earlier.keys()
        self._note_coverage()

    async def end_watch(self, facts: ClusterFacts) -> bool:
        """Judge it again before its other elections, since it has applied its retention meanwhile."""
        await self.compare(facts)
        return False

    @property
    def _is_accepted(self) -> bool:
        return self._context.acceptances.includes(DATA_LOSS, self._node_id)

    async def _try(self, facts: ClusterFacts) -> list[str]:
        """Compare once, and return the reasons to try again. Raises ``StepError`` at a loss that is not accepted."""
        await self._compare_once(facts)
        self._reject_losses(facts)
        reasons = self._list_lost_access()
        if self._comparison.has_outdated_leader:
            reasons.append("The leader of one of its partitions has just changed.")
        return reasons

    def _reject_losses(self, facts: ClusterFacts) -> None:
        if self._open_losses:
            raise build_loss_report(self._context, facts, self._node_id, self._open_losses)

    def _list_lost_access(self) -> list[str]:
        """Return why replicas that could be read before the restart no longer can."""
        if self._metadata_error is not None:
            return [self._metadata_error] if self._record["topics"] else []
        unread = {key: unknown for key, unknown in self._comparison.unread.items() if key in self._earlier}
        groups = _group_by_reason(unread).items()
        return [f"The first offset of {partitions} cannot be read: {reason}." for reason, partitions in groups]

    async def _compare_once(self, facts: ClusterFacts) -> None:
        context = self._context
        try:
            all_states = await read_partitions(context.access, facts)
        except ClientError as error:
            self._metadata_error = str(error)
            return
        self._metadata_error = None
        self._states = [state for state in all_states if self._node_id in state.replicas]
        self._earlier = decode_starts(self._record["topics"], self._states)
        losses = BrokerLosses(context, self._node_id, self._states)
        starts = self._earlier | losses.starts
        epoch = context.identify_process(facts, self._node_id).broker_epoch
        if epoch is not None:
            self._cleared |= {key for key, start in starts.items() if start["broker_epoch"] == epoch}
        offsets = FirstOffsets(context.access, facts, self._node_id, starts, self._cleared)
        self._comparison = await offsets.compare(self._states)
        self._open_losses = losses.record(self._comparison, self._list_older_losses())
        self._remember(starts, epoch)

    def _list_older_losses(self) -> set[PartitionKey]:
        """Return the partitions whose losses the record shows already, if this is the broker's first restart."""
        state = self._context.state
        if any(node.node_id == self._node_id for node in (*state.other_changes, *state.restarted)):
            return set()
        # The start of a cleared replica was measured after the restart.
        earlier_offsets = {key: start["offset"] for key, start in self._earlier.items() if key not in self._cleared}
        return {
            key for key, loss in self._comparison.losses.items() if loss.first_offset <= earlier_offsets.get(key, 0)
        }

    def _remember(self, starts: Starts, epoch: int | None) -> None:
        """Store which replicas this process has whole, since Kafka may have elected it before the next run."""
        comparison = self._comparison
        # The next comparison of a doubtful partition again needs the earlier starts of its whole topic.
        doubtful_topics = {key.topic for key in comparison.doubts}
        newly_cleared = (comparison.intact.keys() & starts.keys()) - self._cleared
        for state in self._states:
            key = state.key
            if key in newly_cleared and key.topic not in doubtful_topics:
                self._earlier[key] = advance_start(starts[key], state, comparison.intact[key], epoch)
        self._cleared = (self._cleared | comparison.intact.keys()) - comparison.losses.keys()

        record = self._record.copy()
        record["topics"] = encode_starts(self._earlier, self._states)
        if record != self._record:
            self._record = record
            self._context.journal.record_evidence(self._node_id, self.name, record)

    def _note_coverage(self) -> None:
        comparison = self._comparison
        coverage = self._coverage
        reasons = [reason for reason in (self._record["gap"], self._metadata_error) if reason is not None]
        reasons += [unknown.reason for unknown in comparison.unread.values()]
        if comparison.losses:
            reasons.append(ACCEPTED_LOSS)
        for reason in reasons:
            coverage.add_gap(self.name, reason, is_lasting=True)
        for reason, partitions in _group_by_reason(comparison.doubts).items():
            coverage.add_gap(f"the oldest records of {partitions}", reason, is_lasting=True)
            # Nothing points to a loss if no earlier offset is known.
            if reason != UNRECORDED.reason:
                warning = f"Warning: node {self._node_id} may have lost the oldest records of {partitions}: {reason}."
                for message in self._context.select_unreported([warning]):
                    self._context.emit(EventKind.NOTICE, message, self._node_id)
        for reason in self._record["follower_gaps"]:
            coverage.add_gap("the first offsets of the followers that took over", reason, is_lasting=True)

        self._has_gap |= bool(reasons or comparison.doubts)
        if self._has_gap:
            coverage.withdraw(self.name)
        elif self._states:
            coverage.add(self.name)
