"""Verifies that a broker returns with the same log directories, the same records, and free space.

A broker on a newly formatted directory is healthy to every gate. It copies most partitions back, and leads the others
empty. Sizes show nothing, since retention and compaction shrink them too.
"""

from __future__ import annotations

from typing import NotRequired, TypedDict

import trio

from kafkaproto.client import ClientError
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.common.wording import format_names
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.log_directories import Placement
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS, NEW_DIRECTORY
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, read_partitions
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.coverage import Limit
from kafkaupgrade.rollout.verification.end_offsets import TopicOffsets, compare_end_offsets, record_end_offsets
from kafkaupgrade.rollout.verification.known_losses import accept_end_losses
from kafkaupgrade.rollout.verification.retries import retry_check
from kafkaupgrade.rollout.verification.stranded_partitions import build_restart_request, list_stranded_topics
from kafkaupgrade.rollout.verification.volume_repair import describe_restoration, read_placement
from kafkaupgrade.text.document import Detail, Item

FULL_DISK = "full-disk"
_OFFSETS = "end offsets"
_ACCEPTED = "a loss was accepted"
ACCEPTED_END_LOSS = f"{_OFFSETS}: {_ACCEPTED}"
"""The gap of a broker whose lost records the operator has accepted."""
_DIRECTORIES = "directory ids"
_SPACE = "free space"
_ELECTION_S = 15
"""How long a broker that serves may seem to have stranded partitions, since the metadata of others may lag."""


class DataRecord(TypedDict):
    """A broker's directories, and the ends of the partitions that have records and no other replica."""

    directory_ids: list[str]
    full_paths: list[str]
    end_offsets: list[TopicOffsets]
    offsets_gap: str | None
    """Why ``end_offsets`` may lack partitions."""
    placement: NotRequired[Placement]
    """Where its replicas were, if it has several directories and has described them."""


def _count_directories(broker: Broker) -> int:
    """Return the number of a broker's log directories, or 0 if nothing shows it."""
    failed_paths = () if isinstance(broker.failed_directories, Unknown) else broker.failed_directories
    return max(len(broker.directory_ids), len(broker.volumes) + len(failed_paths))


def _record_directories(broker: Broker | None) -> DataRecord:
    record = DataRecord(directory_ids=[], full_paths=[], end_offsets=[], offsets_gap=None)
    if broker is not None:
        record["directory_ids"] = sorted(map(uuid_to_text, broker.directory_ids))
        record["full_paths"] = sorted(volume.path for volume in broker.volumes if volume.is_full)
    return record


class DataCheck(Check[DataRecord]):
    """The check of one restart. Free space is judged even without a record."""

    name = "data"
    record_type = DataRecord

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        self._record = self.before or _record_directories(None)
        self._losses: dict[PartitionKey, str] = {}
        self._comparison_gap: str | None = None
        self._stranded_since: float | None = None

    @classmethod
    async def record(cls, node: StoppingNode) -> DataRecord:
        """Read a broker's directories and end offsets. What cannot be read stops nothing."""
        record = _record_directories(node.broker)
        if node.broker is None:
            return record
        has_several = _count_directories(node.broker) > 1
        if has_several and (placement := await read_placement(node.context.access, node.broker)):
            record["placement"] = placement
        try:
            record["end_offsets"], record["offsets_gap"] = await record_end_offsets(node, node.broker)
        except ClientError as error:
            record["offsets_gap"] = str(error)
        if record["offsets_gap"] is None and node.context.approval.tolerances.unseen_topics:
            record["offsets_gap"] = "some topics may be hidden from this principal"
        return record

    def record_verified(self, facts: ClusterFacts) -> DataRecord:
        """Return the directories alone."""
        return _record_directories(self._node.find_broker(facts))

    async def compare_early(self, facts: ClusterFacts) -> None:
        """Judge what needs no request. A gate would first wait until the broker has copied all its replicas again."""
        broker = facts.brokers.get(self._node_id)
        # The disk of the old process may be the full one.
        if broker is None or broker.running is not True or not self._node.is_new_process:
            return
        if self._find_lost_directories(broker):
            # The failure should say what is lost too, but not wait for that.
            await self._reject_losses(broker, are_offsets_unread=bool(await self._try_offsets()))
        self._reject_full_volumes(broker)

    async def add_advice(self, facts: ClusterFacts, failure: StepError) -> None:
        """Explain the return of a directory that ``log.dirs`` has lost, at which the check of the configs stops."""
        broker = facts.brokers.get(self._node_id)
        if broker is None or failure.preparation is not None or self._accepts(NEW_DIRECTORY):
            return
        paths = {volume.path for volume in broker.volumes}
        has_lost_path = bool(paths) and not paths.issuperset(self._record.get("placement", ()))
        if has_lost_path or self._find_lost_directories(broker):
            failure.preparation = await self._describe_restoration(broker)

    async def compare(self, facts: ClusterFacts) -> None:
        """Judge a broker that has passed its gate."""
        broker = self._node.find_broker(facts)
        if broker is None:
            # The gates compare the directory ids of a dynamic quorum, but --initial-controllers repeats them.
            self._coverage.add_gap("its volume", Limit.CONTROLLER_VOLUMES.reason)
            return
        on_round = self._node.on_round
        reasons = await retry_check(self._context, self._try_offsets, "Reading its offsets.", self._node_id, on_round)
        await self._reject_losses(broker, are_offsets_unread=bool(reasons))
        if reasons and not self._accepts(DATA_LOSS):
            raise StepError(
                f"The records of node {self._node_id} cannot be verified.",
                reasons,
                node_id=self._node_id,
                remedy=f"Repair the cause, and {RESUME}.",
                condition="To go on without that check, although records may be lost",
                accept=[f"{DATA_LOSS}={self._node_id}"],
            )
        if self._record["directory_ids"] and not broker.directory_ids and not self._accepts(NEW_DIRECTORY):
            raise StepError(
                f"The log directories of node {self._node_id} cannot be verified.",
                ["Its directory ids could be read before the restart, but no longer."],
                node_id=self._node_id,
                remedy=f"Restore the access to the metadata log, and {RESUME}.",
                condition="To go on without that check, although a volume may be lost",
                accept=[f"{NEW_DIRECTORY}={self._node_id}"],
            )
        self._reject_full_volumes(broker)
        if self.before is not None:
            self._note_directories(facts, broker)
            self._note_offsets(reasons)
        self._note_space(broker)

    async def check_round(self, facts: ClusterFacts) -> None:
        """Stop at stranded partitions, which would be offline for as long as the gate waits."""
        topics = list_stranded_topics(self._context, facts, self._node_id)
        now = trio.current_time()
        if not topics:
            self._stranded_since = None
        elif self._stranded_since is None:
            self._stranded_since = now
        elif now - self._stranded_since >= min(_ELECTION_S, self._context.options.wait_s / 2):
            broker = facts.brokers[self._node_id]
            # Without the ids, this may be the only sign of a lost volume.
            are_ids_compared = bool(self._record["directory_ids"] and broker.directory_ids)
            restoration = None if are_ids_compared else await self._describe_restoration(broker)
            raise build_restart_request(self._context, self._node_id, topics, restoration)

    def _accepts(self, kind: str) -> bool:
        return self._context.acceptances.includes(kind, self._node_id)

    def _find_lost_directories(self, broker: Broker) -> list[str]:
        if not broker.directory_ids or self._accepts(NEW_DIRECTORY):
            return []
        return sorted(set(self._record["directory_ids"]).difference(map(uuid_to_text, broker.directory_ids)))

    async def _try_offsets(self) -> list[str]:
        """Look for losses, and return the reasons why some end offset cannot be read yet."""
        facts = self._context.last_facts
        if not self._record["end_offsets"] or facts is None:
            return []
        try:
            comparison = await compare_end_offsets(self._context, facts, self._node_id, self._record["end_offsets"])
            if comparison.losses and self._accepts(DATA_LOSS):
                states = await read_partitions(self._context.access, facts, {key.topic for key in comparison.losses})
                lost_states = [state for state in states if state.key in comparison.losses]
                accept_end_losses(self._context, self._node_id, lost_states)
        except ClientError as error:
            return [str(error)]
        self._losses = comparison.losses
        self._comparison_gap = comparison.gap
        return [] if self._losses else comparison.unread

    async def _reject_losses(self, broker: Broker, *, are_offsets_unread: bool) -> None:
        node_id = self._node_id
        seen = []
        accept = []
        if lost_ids := self._find_lost_directories(broker):
            seen.append(f"It no longer has {format_names('directory id', lost_ids)}.")
            accept.append(f"{NEW_DIRECTORY}={node_id}")
        if self._losses and not self._accepts(DATA_LOSS):
            topics = format_names("topic", (key.topic for key in self._losses))
            seen += [f"It no longer serves records of {topics}, which had no other replica.", *self._losses.values()]
            accept.append(f"{DATA_LOSS}={node_id}")
        if not accept:
            return
        if are_offsets_unread:
            topics = format_names("topic", (topic["name"] for topic in self._record["end_offsets"]))
            seen.append(f"It had the only replicas of partitions of {topics}, whose records may be gone.")
        if not isinstance(broker.failed_directories, Unknown):
            seen[:0] = [f"Its log directory {path} has failed." for path in broker.failed_directories]
        is_pending = node_id in self._context.state.pending
        correction = "Correct COMMAND, which may do the same to each node, and" if is_pending else "Then"
        if self._has_same_directories(broker):
            raise StepError(
                f"Node {node_id} has returned without some of its records.",
                seen,
                node_id=node_id,
                preparation=self._describe_stray_directories(),
                remedy=f"If you have restored the records, {RESUME}.",
                condition="To go on although Kafka no longer serves those records",
                accept=accept,
                is_urgent=True,
            )
        preparation = await self._describe_restoration(broker)
        start = f"Start node {node_id}, and wait until it serves"
        if preparation is None:
            start = (
                f"Act now: node {node_id} is still running. If its volume is only missing, stop the node and start it "
                "with that volume, but keep the new directory, which may have records of its own"
            )
        raise StepError(
            f"Node {node_id} has returned without its data.",
            seen,
            node_id=node_id,
            preparation=preparation,
            remedy=f"{start}. {correction} {RESUME}.",
            condition="If the loss is intended",
            advises_stop=True,
            accept=accept,
            is_urgent=True,
        )

    def _has_same_directories(self, broker: Broker) -> bool:
        ids = self._record["directory_ids"]
        return bool(ids) and set(ids).issubset(map(uuid_to_text, broker.directory_ids))

    def _describe_stray_directories(self) -> Item:
        """Return the advice for lost records in directories that the broker has kept."""
        names = [f"{key}.*-stray" for key in sorted(self._losses)]
        details: list[str | Detail] = [Detail("In each of its log directories, look for:", [" ".join(names)])]
        facts = self._context.last_facts
        if self._node_id in self._context.approval.voter_ids and facts is not None and facts.quorum.is_dynamic is True:
            details.append(
                "If there is none, check whether the node was formatted with --initial-controllers, which repeats a "
                "directory id."
            )
        details.append("If COMMAND has deleted files, correct it, since it may do the same to each node.")
        return Item(
            f"The directory ids of node {self._node_id} are unchanged, so its records may still be on the disk. Kafka "
            "renames the directory of a partition whose partition.metadata is missing or invalid, as after a crash. "
            "Keep each such -stray directory, from which kafka-dump-log.sh reads the records.",
            details=details,
        )

    async def _describe_restoration(self, broker: Broker) -> Item | None:
        """Return what must precede a start on the original volume, unless the broker is known to have no other."""
        before = self._record.get("placement")
        count = max(len(before or ()), len(self._record["directory_ids"]), _count_directories(broker))
        if count == 1:
            return None
        after = await read_placement(self._context.access, broker)
        return describe_restoration(self._node_id, before, after, self._find_lost_directories(broker))

    def _reject_full_volumes(self, broker: Broker) -> None:
        full = [volume for volume in broker.volumes if volume.is_full and volume.path not in self._record["full_paths"]]
        if full and FULL_DISK not in self._context.acceptances.risks:
            raise StepError(
                f"Node {self._node_id} has next to no free space, and may exit at its next write.",
                [f"{volume.describe()}." for volume in full],
                node_id=self._node_id,
                remedy=f"Free or add space, and {RESUME}.",
                accept=[f"risk={FULL_DISK}"],
            )

    def _note_directories(self, facts: ClusterFacts, broker: Broker) -> None:
        if not self._record["directory_ids"] or not broker.directory_ids:
            # An ending warns of new ACLs wherever a gap names a permission.
            permission = "CLUSTER_ACTION, and " if isinstance(facts.log, Unknown) else ""
            self._coverage.add_gap(_DIRECTORIES, f"that needs {permission}metadata.version 3.7-IV2", is_lasting=True)
        elif self._has_same_directories(broker):
            self._coverage.add(_DIRECTORIES)
        else:
            self._coverage.add_gap(_DIRECTORIES, "they have changed, which was accepted", is_lasting=True)

    def _note_offsets(self, reasons: list[str]) -> None:
        if self._losses or reasons:
            self._coverage.add_gap(_OFFSETS, _ACCEPTED, is_lasting=True)
        elif gaps := [gap for gap in (self._record["offsets_gap"], self._comparison_gap) if gap is not None]:
            self._coverage.add_gap(_OFFSETS, "; ".join(gaps), is_lasting=True)
        elif self._record["end_offsets"]:
            self._coverage.add(_OFFSETS)

    def _note_space(self, broker: Broker) -> None:
        if isinstance(broker.failed_directories, Unknown):
            self._coverage.add_gap(_SPACE, broker.failed_directories.reason)
        elif not broker.volumes:
            self._coverage.add_gap(_SPACE, "the broker has not described it")
        elif any(volume.is_full for volume in broker.volumes):
            cause = "which was accepted" if FULL_DISK in self._context.acceptances.risks else "as before the restart"
            self._coverage.add_gap(_SPACE, f"a volume is full, {cause}")
        else:
            self._coverage.add(_SPACE)
