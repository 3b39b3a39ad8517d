"""Finds out from the metadata log how the processes of a broker have ended.

A controlled shutdown leaves a record only if the broker leads a partition. Otherwise the broker is fenced at once, with
the same records as when its session expires. So a crash shows only if the broker is fenced as a leader, or if its next
process registers before it is fenced at all. docs/dev/kafka-behaviour.md has the measurements.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any, NamedTuple

from kafkaproto import messages
from kafkaproto.kraft.log_reading.errors import LoadError
from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaproto.kraft.metadata.log import Batch
from kafkaproto.kraft.metadata.topics import NO_LEADER_CHANGE
from kafkaproto.protocol.levels import KEPT_LEADER_EPOCH_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.records.errors import BatchError
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.log_history import LogHistory

_ENABLE = "controlled.shutdown.enable"
_LED_NOTHING = Unknown("the metadata log shows no difference for a broker that leads no partition")
_TRIMMED = Unknown("the metadata log no longer reaches back that far")
_UNREADABLE = Unknown("the metadata log has a record that cannot be read")
_DISABLED = Unknown(f"{_ENABLE} is false")


class Shutdown(Enum):
    """How a process has ended."""

    CONTROLLED = auto()
    CRASH = auto()


class StopRecord(NamedTuple):
    """A broker's process at an offset of the metadata log, just before its stop."""

    node_id: int
    epoch: int
    log_offset: int
    led_partitions: Sequence[tuple[uuid.UUID, int]]
    """The topic id and the index of each partition that the process led at that offset."""


@dataclass
class _Lifetimes:
    """The processes of one broker."""

    epoch: int
    """That of the present process."""
    ending: Shutdown | Unknown
    """How the present process has ended, if it leaves no further record."""
    is_fenced: bool = False
    earlier_endings: list[Shutdown | Unknown] = field(default_factory=list)


class ShutdownScan:
    """Follows brokers from the processes with these epochs on, in a log that is read from ``start_offset``.

    ``repeats_leaders`` says that a change which only drops a follower may name the leader too.
    """

    def __init__(self, epochs: Mapping[int, int], start_offset: int, *, repeats_leaders: bool) -> None:
        self._repeats_leaders = repeats_leaders
        self._brokers = {node_id: _Lifetimes(epoch, _TRIMMED) for node_id, epoch in epochs.items()}
        self._start_offset = start_offset
        self._leader_ids: dict[tuple[uuid.UUID, int], int] = {}
        """A process begins without any partition, so this has all that it leads if its registration was read."""

    def add_leader(self, node_id: int, partitions: Iterable[tuple[uuid.UUID, int]]) -> None:
        """Note that a broker led these partitions at the start offset."""
        self._leader_ids.update(dict.fromkeys(partitions, node_id))

    def apply(self, batch: Batch) -> None:
        """Follow the next batch. The controller writes a fencing together with its changes of leaders."""
        deposed_ids: set[int | None] = set()
        # The records at a fencing show that it has deposed a leader whose election was not read, unless this is set.
        may_have_other_cause = self._repeats_leaders
        for record in batch.records:
            message: Any = record.message
            # A codec with an overlay has its own classes, so the records are told apart by name.
            match message.NAME:
                case messages.PartitionRecord.NAME:
                    self._leader_ids[message.topic_id, message.partition_id] = message.leader
                case messages.PartitionChangeRecord.NAME if message.leader != NO_LEADER_CHANGE:
                    leader_id = self._change_leader(message)
                    if _removes_leader(message, leader_id) and not (leader_id is None and may_have_other_cause):
                        deposed_ids.add(leader_id)
                case messages.RegisterBrokerRecord.NAME:
                    self._register(message.broker_id, message.broker_epoch, deposed_ids)
                    deposed_ids.discard(None)
                case messages.FenceBrokerRecord.NAME:
                    self._fence(message.id, message.epoch, deposed_ids)
                case messages.UnfenceBrokerRecord.NAME:
                    self._unfence(message.id, message.epoch)
                case messages.BrokerRegistrationChangeRecord.NAME:
                    self._change_registration(message, deposed_ids)
                    deposed_ids.discard(None)
                    # The changes of a controlled shutdown follow its record.
                    may_have_other_cause = True

    def judge(self, node_id: int, *, is_down: bool) -> Shutdown | Unknown:
        """Return the worst ending of a broker's processes. With ``is_down``, the present one has ended too."""
        broker = self._brokers[node_id]
        endings = list(broker.earlier_endings)
        if is_down or not endings:
            endings.append(broker.ending)
        if Shutdown.CRASH in endings:
            return Shutdown.CRASH
        return next((ending for ending in endings if isinstance(ending, Unknown)), Shutdown.CONTROLLED)

    def judge_first(self, node_id: int) -> Shutdown | Unknown:
        """Return the ending of the process with which the scan began, which must have ended."""
        broker = self._brokers[node_id]
        return next(iter(broker.earlier_endings), broker.ending)

    def _change_leader(self, change: messages.PartitionChangeRecord) -> int | None:
        """Return the earlier leader, or ``None`` if it was elected before the scan."""
        key = (change.topic_id, change.partition_id)
        earlier_id = self._leader_ids.get(key)
        self._leader_ids[key] = change.leader
        return earlier_id

    def _find(self, node_id: int, epoch: int) -> _Lifetimes | None:
        """Return the broker if this process is among those to follow, and make that its present one."""
        broker = self._brokers.get(node_id)
        if broker is None or epoch < broker.epoch:
            return None
        if epoch > broker.epoch:
            broker.earlier_endings.append(broker.ending)
            broker.epoch = epoch
            broker.ending = _LED_NOTHING
            broker.is_fenced = False
        return broker

    def _register(self, node_id: int, epoch: int, deposed_ids: set[int | None]) -> None:
        broker = self._brokers.get(node_id)
        if broker is not None and epoch > broker.epoch and self._was_leader(node_id, deposed_ids):
            self._fence(node_id, broker.epoch, deposed_ids)
        self._find(node_id, epoch)

    def _change_registration(
        self, change: messages.BrokerRegistrationChangeRecord, deposed_ids: set[int | None]
    ) -> None:
        if change.in_controlled_shutdown and (broker := self._find(change.broker_id, change.broker_epoch)):
            broker.ending = Shutdown.CONTROLLED
        if change.fenced > 0:
            self._fence(change.broker_id, change.broker_epoch, deposed_ids)
        elif change.fenced < 0:
            self._unfence(change.broker_id, change.broker_epoch)

    def _fence(self, node_id: int, epoch: int, deposed_ids: set[int | None]) -> None:
        broker = self._find(node_id, epoch)
        # From 4.0 on, a broker that has shut down is fenced once more when its session expires.
        if broker is None or broker.is_fenced:
            return
        broker.is_fenced = True
        if broker.ending is Shutdown.CONTROLLED:
            return
        if self._was_leader(node_id, deposed_ids):
            broker.ending = Shutdown.CRASH
        elif broker.ending is not _TRIMMED:
            broker.ending = _LED_NOTHING

    def _unfence(self, node_id: int, epoch: int) -> None:
        if broker := self._find(node_id, epoch):
            broker.is_fenced = False
            # Each orderly end would fence it again.
            broker.ending = Shutdown.CRASH

    def _was_leader(self, node_id: int, deposed_ids: set[int | None]) -> bool:
        # An epoch is about the offset of its registration.
        has_unread_elections = self._brokers[node_id].epoch < self._start_offset
        return node_id in deposed_ids or (has_unread_elections and None in deposed_ids)


def _removes_leader(change: messages.PartitionChangeRecord, leader_id: int | None) -> bool:
    """Return whether a partition has lost its leader, unlike in a preferred election or a reassignment."""
    if change.replicas is not None:
        return False
    return change.leader < 0 or (change.isr is not None and leader_id not in change.isr)


async def read_shutdowns(
    history: LogHistory, facts: ClusterFacts, epochs: Mapping[int, int]
) -> dict[int, Shutdown | Unknown]:
    """Return the worst ending of each broker, from the process with its epoch on. Raises ``ClientError``."""
    start_offset = max(min(epochs.values()), await history.find_start_offset())
    scan = ShutdownScan(epochs, start_offset, repeats_leaders=_repeats_leaders(facts))
    if (unknown := await _run_scan(history, scan, start_offset)) is not None:
        return dict.fromkeys(epochs, unknown)

    shutdowns: dict[int, Shutdown | Unknown] = {}
    for node_id in epochs:
        broker = facts.brokers.get(node_id)
        is_down = broker is None or (broker.running is False and not broker.is_fetching)
        shutdowns[node_id] = _excuse_if_disabled(facts, node_id, scan.judge(node_id, is_down=is_down))
    return shutdowns


async def read_stop(history: LogHistory, facts: ClusterFacts, stop: StopRecord) -> Shutdown | Unknown:
    """Return how one process has ended, from only the records since its stop. Raises ``ClientError``."""
    if stop.log_offset < await history.find_start_offset():
        return _TRIMMED
    scan = ShutdownScan({stop.node_id: stop.epoch}, stop.log_offset, repeats_leaders=_repeats_leaders(facts))
    scan.add_leader(stop.node_id, stop.led_partitions)
    if (unknown := await _run_scan(history, scan, stop.log_offset)) is not None:
        return unknown
    return _excuse_if_disabled(facts, stop.node_id, scan.judge_first(stop.node_id))


async def _run_scan(history: LogHistory, scan: ShutdownScan, start_offset: int) -> Unknown | None:
    """Pass the log from this offset to the scan, and return why that was not possible."""
    try:
        return None if await history.read(start_offset, scan.apply) else _TRIMMED
    except (LoadError, BatchError):
        return _UNREADABLE


def _repeats_leaders(facts: ClusterFacts) -> bool:
    """Return whether each shrink of an ISR may raise the leader epoch, as it also does during a migration."""
    if isinstance(facts.levels, Unknown) or isinstance(facts.log, Unknown):
        return True
    return facts.levels.get(METADATA_VERSION, 0) < KEPT_LEADER_EPOCH_LEVEL or facts.log.migration_state == MIGRATION


def _excuse_if_disabled(facts: ClusterFacts, node_id: int, shutdown: Shutdown | Unknown) -> Shutdown | Unknown:
    """Return the ending, unless each stop of this broker looks like a crash."""
    text = read_setting(facts.get_static_config(node_id).current, _ENABLE)
    is_disabled = isinstance(text, str) and text.strip().lower() == "false"
    return _DISABLED if is_disabled and shutdown is Shutdown.CRASH else shutdown
