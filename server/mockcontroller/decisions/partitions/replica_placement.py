"""Places the replicas of new partitions on brokers.

As in Kafka, replicas are spread evenly over the racks, unfenced brokers first, and the first replica is always
unfenced. Each partition starts at the next rack and broker; Kafka starts at a random one, the mock at the lowest id.
Brokers in controlled shutdown, and those whose log directories are all cordoned (KIP-1066), get no replicas.
"""

from __future__ import annotations

import uuid
from collections.abc import Container, Iterable, Iterator, Sequence
from itertools import count
from typing import NamedTuple

from kafkaproto.kraft.controller_rules.release_changes import CORDONS_BLOCK_ASSIGNMENTS
from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.messages import PartitionRecord
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.partitions.events import choose_directory
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.state.node import NodeState


class _Rack(NamedTuple):
    """The brokers of one rack that take replicas. All brokers without a rack count as one rack."""

    unfenced: list[int]
    fenced: list[int]

    def pick_broker(self, position: int, rotation: int) -> int | None:
        """Return the id of the broker at this position, or ``None`` if the rack has too few brokers.

        The unfenced brokers come first, rotated by ``rotation``, and the fenced brokers follow.
        """
        if position < len(self.unfenced):
            return self.unfenced[(rotation + position) % len(self.unfenced)]
        fenced_position = position - len(self.unfenced)
        if fenced_position < len(self.fenced):
            return self.fenced[fenced_position]
        return None


class ReplicaPlacer:
    """Places the replicas for one request, on the brokers that are registered when the placer is created."""

    def __init__(self, node: NodeState) -> None:
        self._active: set[int] = set()
        """The brokers that are neither fenced nor in controlled shutdown."""
        self._cordoned: set[int] = set()
        self._directories: dict[int, uuid.UUID] = {}
        """The directory of a new replica, for every registered broker."""
        usable: list[BrokerRegistration] = []
        for broker_id, broker in node.pending.brokers.items():
            self._directories[broker_id] = choose_directory(node, broker_id)
            if broker.active:
                self._active.add(broker_id)
            if _is_cordoned(broker):
                self._cordoned.add(broker_id)
            # A broker that has shut down keeps its controlled-shutdown flag, and counts like any fenced broker.
            elif broker.fenced or broker.active:
                usable.append(broker)

        # Clients cannot reach a broker that was copied from another cluster, so it should not lead. It is placed like a
        # fenced broker, unless no other broker is active.
        brokers = node.pending.brokers
        reachable_ids = {broker_id for broker_id in self._active if not brokers[broker_id].is_copied}
        unfenced_ids = reachable_ids or self._active
        self._racks = _group_by_rack(usable, unfenced_ids)
        self._unfenced_count = len(unfenced_ids - self._cordoned)
        self._fenced_count = len(usable) - self._unfenced_count
        self._release = node.config.release
        self._has_directories = node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL)

    def place(self, first: int, partitions: int, replicas: int) -> list[list[int]]:
        """Return the broker ids for each of ``partitions`` new partitions, starting at index ``first``.

        Raises ``ApiError`` with INVALID_REPLICATION_FACTOR (38) if there are too few brokers.
        """
        unfenced = self._unfenced_count
        fenced = self._fenced_count
        if not unfenced or replicas > unfenced + fenced:
            text = f"replication factor {replicas} exceeds the usable brokers: {unfenced} unfenced, {fenced} fenced"
            if self._cordoned:
                text += f"; all log directories of {len(self._cordoned)} broker(s) are cordoned"
            raise ApiError(ErrorCode.INVALID_REPLICATION_FACTOR, text)
        return [self._choose_brokers(index, replicas) for index in range(first, first + partitions)]

    def _choose_brokers(self, partition_index: int, replica_count: int) -> list[int]:
        """Choose the brokers of one partition, taking one from each rack in turn."""
        rotation, first_rack = divmod(partition_index, len(self._racks))
        racks = self._racks[first_rack:] + self._racks[:first_rack]
        if not racks[0].unfenced:
            # The first replica leads, so its rack must have an unfenced broker.
            leader_rack = next(position for position, rack in enumerate(racks) if rack.unfenced)
            racks.insert(0, racks.pop(leader_rack))

        broker_ids: list[int] = []
        for position in count():
            for rack in racks:
                broker_id = rack.pick_broker(position, rotation)
                if broker_id is not None:
                    broker_ids.append(broker_id)
                    if len(broker_ids) == replica_count:
                        return broker_ids
        raise AssertionError("unreachable: the loop ends only by returning")

    def check(self, index: int, replicas: Sequence[int], *, leads: bool = True) -> None:
        """Raise ``ApiError`` with INVALID_REPLICA_ASSIGNMENT (39) if a partition can't be put on these brokers.

        With ``leads``, one of the brokers must be able to lead the partition at once.
        """
        broker_ids = frozenset(replicas)
        unregistered = [broker_id for broker_id in broker_ids if broker_id not in self._directories]
        cordoned = broker_ids & self._cordoned
        if not replicas:
            problem = "no replica"
        elif unregistered:
            problem = f"broker {min(unregistered)} is not registered"
        elif len(broker_ids) < len(replicas):
            problem = "duplicate broker"
        elif cordoned and is_since(self._release, CORDONS_BLOCK_ASSIGNMENTS):
            problem = f"all log directories of broker {min(cordoned)} are cordoned"
        elif leads and broker_ids.isdisjoint(self._active):
            problem = "all its brokers are fenced"
        else:
            return
        raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, f"partition {index}: {problem}")

    def records(self, topic_id: uuid.UUID, first: int, placed: Iterable[Sequence[int]]) -> Iterator[PartitionRecord]:
        """Yield a record for each list of replicas in ``placed``, starting at partition index ``first``.

        The first active replica of each partition becomes its leader.
        """
        for index, replicas in enumerate(placed, first):
            in_sync = [replica for replica in replicas if replica in self._active]
            directories = []
            if self._has_directories:
                directories = [self._directories[replica] for replica in replicas]
            yield PartitionRecord(
                topic_id=topic_id,
                partition_id=index,
                replicas=list(replicas),
                isr=in_sync,
                leader=in_sync[0],
                leader_epoch=0,
                partition_epoch=0,
                directories=directories,
            )


def _group_by_rack(brokers: Iterable[BrokerRegistration], unfenced_ids: Container[int]) -> list[_Rack]:
    """Group the brokers into racks, ordered by rack name."""
    racks: dict[str, _Rack] = {}
    for broker in brokers:
        rack = racks.setdefault(broker.rack or "", _Rack(unfenced=[], fenced=[]))
        members = rack.unfenced if broker.broker_id in unfenced_ids else rack.fenced
        members.append(broker.broker_id)
    return [racks[name] for name in sorted(racks)]


def _is_cordoned(broker: BrokerRegistration) -> bool:
    """Return whether the broker has log directories, and all of them are cordoned."""
    if not broker.log_dirs or not broker.cordoned_log_dirs:
        return False
    return set(broker.log_dirs) <= set(broker.cordoned_log_dirs)
