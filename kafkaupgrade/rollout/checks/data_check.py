"""Verifies that a broker returns with the same log directories, the same records, and free space.

A broker on a newly formatted directory is healthy to every gate. It copies most partitions back, and leads the others
empty. Sizes show nothing, since retention and compaction shrink them too.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from kafkaproto.client import ClientError, UnsupportedByServerError
from kafkaproto.client.errors import error_name
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.uuids import uuid_to_text
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS, NEW_DIRECTORY
from kafkaupgrade.rollout.checks.coverage import Coverage
from kafkaupgrade.rollout.checks.gates import RoundCheck
from kafkaupgrade.rollout.checks.retries import retry_check
from kafkaupgrade.rollout.cluster.partition_requests import (
    PartitionKey,
    PartitionState,
    read_end_offsets,
    read_epoch_ends,
    read_partitions,
)
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.state.records import EndOffset, Evidence, TopicKey
from kafkaupgrade.text.wording import format_names

FULL_DISK = "full-disk"
_OFFSETS = "end offsets"
_DIRECTORIES = "directory ids"
_SPACE = "free space"
_DENIED = "that needs DESCRIBE permission on each topic"


def record_directories(broker: Broker, evidence: Evidence) -> Evidence:
    """Return the evidence with the broker's directories."""
    return replace(
        evidence,
        directory_ids=frozenset(map(uuid_to_text, broker.directory_ids)),
        full_paths=frozenset(volume.path for volume in broker.volumes if volume.is_full),
    )


async def record_data(
    context: RunContext, broker: Broker, partitions: Iterable[PartitionState], evidence: Evidence
) -> Evidence:
    """Return the evidence with the broker's directories, and the ends of the ``partitions`` that only it has."""
    evidence = record_directories(broker, evidence)
    unreplicated = {state.key: state for state in partitions if list(state.replicas) == [broker.node_id]}
    if not unreplicated:
        return evidence
    if broker.address is None:
        return replace(evidence, offsets_gap="the broker cannot be asked from here")
    try:
        async with context.access.connect(broker.address) as (connection, deadline):
            results = await read_end_offsets(connection, unreplicated, deadline)
    except ClientError as error:
        return replace(evidence, offsets_gap=str(error))

    end_offsets: dict[TopicKey, list[EndOffset]] = {}
    for key, (error_code, offset, leader_epoch) in results.items():
        if error_code:
            evidence = replace(evidence, offsets_gap=_explain(error_code))
        elif offset > 0 and key in unreplicated:
            end_offsets.setdefault(_identify_topic(unreplicated[key]), []).append(
                EndOffset(key.partition, offset, leader_epoch)
            )
    return replace(evidence, end_offsets=end_offsets)


def _identify_topic(state: PartitionState) -> TopicKey:
    return TopicKey(state.topic, uuid_to_text(state.topic_id))


def _explain(error_code: int) -> str:
    is_denied = error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return _DENIED if is_denied else f"ListOffsets returned {error_name(error_code)}"


class DataCheck:
    """The check of one restart of a broker. Its methods raise ``StepError``."""

    def __init__(self, context: RunContext, node_id: int, evidence: Evidence | None, coverage: Coverage) -> None:
        self._context = context
        self._node_id = node_id
        self._evidence = evidence or Evidence()
        self._has_evidence = evidence is not None
        self._coverage = coverage
        self._losses: list[tuple[PartitionKey, str]] = []

    async def compare_early(self, facts: ClusterFacts) -> None:
        """Judge what needs no request. A gate would first wait until the broker has copied all its replicas again."""
        broker = facts.brokers.get(self._node_id)
        if broker is None or broker.running is not True:
            return
        if self._find_lost_directories(broker):
            # The failure should say what is lost too, but not wait for that.
            self._reject_losses(broker, are_offsets_unread=bool(await self._try_offsets()))
        self._reject_full_volumes(broker)

    async def compare(self, facts: ClusterFacts, on_round: RoundCheck | None) -> None:
        """Judge a broker that has passed its gate."""
        broker = facts.brokers[self._node_id]
        reasons = await retry_check(self._context, self._try_offsets, "Reading its offsets.", self._node_id, on_round)
        self._reject_losses(broker, are_offsets_unread=bool(reasons))
        if reasons and not self._accepts(DATA_LOSS):
            raise StepError(
                f"The records of node {self._node_id} cannot be verified.",
                reasons,
                node_id=self._node_id,
                remedy=f"Repair the cause, and {RESUME}.",
                condition="To go on without that check",
                accept=[f"{DATA_LOSS}={self._node_id}"],
            )
        if self._evidence.directory_ids and not broker.directory_ids and not self._accepts(NEW_DIRECTORY):
            raise StepError(
                f"The log directories of node {self._node_id} cannot be verified.",
                ["Its directory ids could be read before the restart, but no longer."],
                node_id=self._node_id,
                remedy=f"Restore the access to the metadata log, and {RESUME}.",
                condition="To go on without that check",
                accept=[f"{NEW_DIRECTORY}={self._node_id}"],
            )
        self._reject_full_volumes(broker)
        if self._has_evidence:
            self._note_directories(broker)
            self._note_offsets(reasons)
        self._note_space(broker)

    def _accepts(self, kind: str) -> bool:
        return self._context.acceptances.includes(kind, self._node_id)

    def _find_lost_directories(self, broker: Broker) -> list[str]:
        if not broker.directory_ids or self._accepts(NEW_DIRECTORY):
            return []
        return sorted(self._evidence.directory_ids.difference(map(uuid_to_text, broker.directory_ids)))

    async def _try_offsets(self) -> list[str]:
        """Look for losses, and return the reasons why some end offset cannot be read yet."""
        try:
            return await self._compare_offsets()
        except ClientError as error:
            return [str(error)]

    async def _compare_offsets(self) -> list[str]:
        facts = self._context.last_facts
        if not self._evidence.end_offsets or facts is None:
            return []
        broker = facts.brokers.get(self._node_id)
        if broker is None or broker.address is None:
            return [f"Broker {self._node_id} does not respond."]
        earlier = await self._select_remaining(facts)
        async with self._context.access.connect(broker.address) as (connection, deadline):
            results = await read_end_offsets(connection, earlier, deadline)
            # Producers may have filled an emptied log beyond its earlier end, but not in the earlier leader epoch.
            epochs = {key: end.leader_epoch for key, end in earlier.items() if end.leader_epoch >= 0}
            try:
                epoch_ends = await read_epoch_ends(connection, epochs, deadline)
            except UnsupportedByServerError:
                epoch_ends = {}

        self._losses = []
        reasons = []
        for key, end in earlier.items():
            result = results.get(key)
            if result is None or result.error_code:
                cause = "ListOffsets omitted it" if result is None else _explain(result.error_code)
                reasons.append(f"The end offset of partition {key} cannot be read: {cause}.")
            elif (offset := min(result.offset, epoch_ends.get(key, result.offset))) < end.offset:
                self._losses.append((key, f"The end offset of partition {key} fell from {end.offset} to {offset}."))
        return [] if self._losses else reasons

    async def _select_remaining(self, facts: ClusterFacts) -> dict[PartitionKey, EndOffset]:
        """Return the recorded ends of the partitions that were neither deleted nor moved since."""
        recorded = {(topic, end.partition): end for topic, ends in self._evidence.end_offsets.items() for end in ends}
        topics = {topic.name for topic in self._evidence.end_offsets}
        remaining = {}
        for state in await read_partitions(self._context.access, facts, topics):
            is_moved = state.leader >= 0 and state.leader != self._node_id
            if not is_moved and (end := recorded.get((_identify_topic(state), state.partition))):
                remaining[state.key] = end
        return remaining

    def _reject_losses(self, broker: Broker, *, are_offsets_unread: bool) -> None:
        node_id = self._node_id
        seen = []
        accept = []
        if lost_ids := self._find_lost_directories(broker):
            seen.append(f"It no longer has {format_names('directory id', lost_ids)}.")
            accept.append(f"{NEW_DIRECTORY}={node_id}")
        if self._losses and not self._accepts(DATA_LOSS):
            topics = format_names("topic", (key.topic for key, _ in self._losses))
            seen += [f"Records of {topics} are gone, which had no other replica.", *(text for _, text in self._losses)]
            accept.append(f"{DATA_LOSS}={node_id}")
        if not accept:
            return
        if are_offsets_unread:
            topics = format_names("topic", (topic.name for topic in self._evidence.end_offsets))
            seen.append(f"It had the only replicas of partitions of {topics}, whose records may be gone.")
        if not isinstance(broker.failed_directories, Unknown):
            seen[:0] = [f"Its log directory {path} has failed." for path in broker.failed_directories]
        is_pending = node_id in self._context.state.pending
        correction = "Correct COMMAND, which may do the same to each node, and" if is_pending else "Then"
        remedy = (
            f"Act now: node {node_id} is still running. If its volume is only missing, stop the node and start it with "
            f"that volume; restart it once more if a partition stays without a leader. {correction} {RESUME}."
        )
        message = f"Node {node_id} has returned without its data."
        raise StepError(
            message, seen, node_id=node_id, remedy=remedy, condition="If the loss is intended", accept=accept
        )

    def _reject_full_volumes(self, broker: Broker) -> None:
        full = [volume for volume in broker.volumes if volume.is_full and volume.path not in self._evidence.full_paths]
        if full and FULL_DISK not in self._context.acceptances.risks:
            raise StepError(
                f"Node {self._node_id} has next to no free space, and may exit at its next write.",
                [f"{volume.describe()}." for volume in full],
                node_id=self._node_id,
                remedy=f"Free or add space, and {RESUME}.",
                accept=[f"risk={FULL_DISK}"],
            )

    def _note_directories(self, broker: Broker) -> None:
        if not self._evidence.directory_ids or not broker.directory_ids:
            self._coverage.add_gap(_DIRECTORIES, "that needs CLUSTER_ACTION, and metadata.version 3.7-IV2")
        elif self._evidence.directory_ids.issubset(map(uuid_to_text, broker.directory_ids)):
            self._coverage.add(_DIRECTORIES)
        else:
            self._coverage.add_gap(_DIRECTORIES, "they have changed, which was accepted")

    def _note_offsets(self, reasons: list[str]) -> None:
        if self._losses or reasons:
            self._coverage.add_gap(_OFFSETS, "a loss was accepted")
        elif self._evidence.offsets_gap is not None:
            self._coverage.add_gap(_OFFSETS, self._evidence.offsets_gap)
        elif self._evidence.end_offsets:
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
