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

from kafkaproto.messages import PartitionRecord
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from mockcontroller.decisions.partitions.events import choose_directory
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.metadata.brokers import BrokerRegistration
from mockcontroller.state.node import NodeState


class _Rack(NamedTuple):
    """The brokers of one rack that take replicas. Those without a rack make one together."""

    unfenced: list[int]
    fenced: list[int]

    def broker(self, number: int, start: int) -> int | None:
        """The rack's broker at this position, with the unfenced ones rotated by ``start``."""
        if number < len(self.unfenced):
            return self.unfenced[(start + number) % len(self.unfenced)]
        number -= len(self.unfenced)
        return self.fenced[number] if number < len(self.fenced) else None


class ReplicaPlacer:
    """Places replicas for one request, on the brokers that are there then."""

    def __init__(self, node: NodeState) -> None:
        self._active: set[int] = set()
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
        # Clients cannot reach a copied broker, so any other one is preferred as the leader.
        brokers = node.pending.brokers
        leaders = {broker_id for broker_id in self._active if not brokers[broker_id].is_copied} or self._active
        self._racks = _group_by_rack(usable, leaders)
        self._unfenced_count = len(leaders - self._cordoned)
        self._fenced_count = len(usable) - self._unfenced_count
        self._has_directories = node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL)

    def place(self, first: int, partitions: int, replicas: int) -> list[list[int]]:
        """The replicas of ``partitions`` new partitions, starting at index ``first``.

        Raises ``ApiError`` with INVALID_REPLICATION_FACTOR (38) if there are too few brokers.
        """
        unfenced, fenced = self._unfenced_count, self._fenced_count
        if not unfenced or replicas > unfenced + fenced:
            text = f"replication factor {replicas} exceeds the usable brokers: {unfenced} unfenced, {fenced} fenced"
            raise ApiError(ErrorCode.INVALID_REPLICATION_FACTOR, text)
        return [self._spread(index, replicas) for index in range(first, first + partitions)]

    def _spread(self, index: int, replicas: int) -> list[int]:
        """The brokers of one partition: one of each rack in turn, until there are enough."""
        turn, first = divmod(index, len(self._racks))
        racks = self._racks[first:] + self._racks[:first]
        if not racks[0].unfenced:
            # The first replica leads, so its rack must have an unfenced broker.
            leading = next(position for position, rack in enumerate(racks) if rack.unfenced)
            racks.insert(0, racks.pop(leading))
        found: list[int] = []
        for number in count():
            for rack in racks:
                broker = rack.broker(number, turn)
                if broker is not None:
                    found.append(broker)
                    if len(found) == replicas:
                        return found
        raise AssertionError("there are enough")

    def check(self, index: int, replicas: Sequence[int], *, leads: bool = True) -> None:
        """Raise ``ApiError`` with INVALID_REPLICA_ASSIGNMENT (39) if a partition can't be put on these brokers.

        With ``leads`` one of them must be able to lead it at once.
        """
        chosen = frozenset(replicas)
        fault = ""
        if not replicas:
            fault = "no replica"
        elif unregistered := [broker_id for broker_id in chosen if broker_id not in self._directories]:
            fault = f"broker {min(unregistered)} is not registered"
        elif len(chosen) < len(replicas):
            fault = "duplicate broker"
        elif chosen & self._cordoned:
            fault = f"all log directories of broker {min(chosen & self._cordoned)} are cordoned"
        elif leads and not chosen & self._active:
            fault = "all its brokers are fenced"
        if fault:
            raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, f"partition {index}: {fault}")

    def records(self, topic_id: uuid.UUID, first: int, placed: Iterable[Sequence[int]]) -> Iterator[PartitionRecord]:
        """New partitions with these replicas. The first one that is unfenced leads."""
        for index, replicas in enumerate(placed, first):
            in_sync = [replica for replica in replicas if replica in self._active]
            yield PartitionRecord(
                topic_id=topic_id,
                partition_id=index,
                replicas=list(replicas),
                isr=in_sync,
                leader=in_sync[0],
                leader_epoch=0,
                partition_epoch=0,
                directories=[self._directories[replica] for replica in replicas] if self._has_directories else [],
            )


def _group_by_rack(brokers: Iterable[BrokerRegistration], leaders: Container[int]) -> list[_Rack]:
    """Group brokers, with the racks in the order of their names. All but ``leaders`` count as fenced."""
    racks: dict[str, _Rack] = {}
    for broker in brokers:
        rack = racks.setdefault(broker.rack or "", _Rack([], []))
        members = rack.unfenced if broker.broker_id in leaders else rack.fenced
        members.append(broker.broker_id)
    return [racks[name] for name in sorted(racks)]


def _is_cordoned(broker: BrokerRegistration) -> bool:
    """Whether all its log directories are cordoned. A broker that reports none is not."""
    if not broker.log_dirs or not broker.cordoned_log_dirs:
        return False
    return set(broker.log_dirs) <= set(broker.cordoned_log_dirs)
