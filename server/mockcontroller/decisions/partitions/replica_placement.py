"""Places the replicas of new partitions on brokers.

As in Kafka, replicas are spread evenly over the racks, unfenced brokers first, and the first replica is always
unfenced. Each partition starts at the next rack and broker; Kafka starts at a random one, the mock at the lowest id.
Brokers in controlled shutdown, and those whose log directories are all cordoned (KIP-1066), get no replicas.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator, Sequence
from functools import cache, partial
from itertools import chain, count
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

    unfenced: Sequence[int]
    fenced: Sequence[int]

    def broker(self, number: int, start: int) -> int | None:
        """The rack's broker at this position, with the unfenced ones rotated by ``start``."""
        if number < len(self.unfenced):
            return self.unfenced[(start + number) % len(self.unfenced)]
        number -= len(self.unfenced)
        return self.fenced[number] if number < len(self.fenced) else None


class ReplicaPlacer:
    """Places replicas for one request, on the brokers that are there then."""

    def __init__(self, node: NodeState) -> None:
        brokers = node.pending.brokers
        self._registered = frozenset(brokers)
        self._active = frozenset(broker_id for broker_id, broker in brokers.items() if broker.active)
        self._cordoned = frozenset(broker_id for broker_id, broker in brokers.items() if _is_cordoned(broker))
        takers: dict[str, list[int]] = {}
        for broker_id, broker in brokers.items():
            # A broker that has shut down keeps its controlled-shutdown flag, and counts like any fenced broker.
            if (broker.fenced or broker.active) and broker_id not in self._cordoned:
                takers.setdefault(broker.rack or "", []).append(broker_id)
        # Clients cannot reach a copied broker, so any other one is preferred as the leader.
        leaders = {broker_id for broker_id in self._active if not brokers[broker_id].is_copied} or self._active
        self._racks = [
            _Rack(
                [broker_id for broker_id in ids if broker_id in leaders],
                [broker_id for broker_id in ids if broker_id not in leaders],
            )
            for _, ids in sorted(takers.items())
        ]
        self._takers = [sum(len(rack[at]) for rack in self._racks) for at in (0, 1)]
        self._has_directories = node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL)
        self._directory_of = cache(partial(choose_directory, node))

    def place(self, first: int, partitions: int, replicas: int) -> list[list[int]]:
        """The replicas of ``partitions`` new partitions, starting at index ``first``.

        Raises ``ApiError`` with INVALID_REPLICATION_FACTOR (38) if there are too few brokers.
        """
        unfenced, fenced = self._takers
        if not unfenced or replicas > unfenced + fenced:
            text = f"replication factor {replicas} exceeds the usable brokers: {unfenced} unfenced, {fenced} fenced"
            raise ApiError(ErrorCode.INVALID_REPLICATION_FACTOR, text)
        return [self._spread(index, replicas) for index in range(first, first + partitions)]

    def _spread(self, index: int, replicas: int) -> list[int]:
        """The brokers of one partition: one of each rack in turn, until there are enough."""
        turn, first = divmod(index, len(self._racks))
        leading = next(at for at in self._from(first) if self._racks[at].unfenced)
        found: list[int] = []
        for number in count():
            for at in chain([leading], (rack for rack in self._from(first) if rack != leading)):
                broker = self._racks[at].broker(number, turn)
                if broker is not None:
                    found.append(broker)
                    if len(found) == replicas:
                        return found
        raise AssertionError("there are enough")

    def _from(self, first: int) -> Iterator[int]:
        """The numbers of all racks, from that one on."""
        return chain(range(first, len(self._racks)), range(first))

    def check(self, index: int, replicas: Sequence[int], *, leads: bool = True) -> None:
        """Raise ``ApiError`` with INVALID_REPLICA_ASSIGNMENT (39) if a partition can't be put on these brokers.

        With ``leads`` one of them must be able to lead it at once.
        """
        chosen = frozenset(replicas)
        fault = ""
        if not replicas:
            fault = "no replica"
        elif not chosen <= self._registered:
            fault = f"broker {min(chosen - self._registered)} is not registered"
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
                directories=[self._directory_of(replica) for replica in replicas] if self._has_directories else [],
            )


def _is_cordoned(broker: BrokerRegistration) -> bool:
    """Whether all its log directories are cordoned. A broker that reports none is not."""
    return bool(broker.log_dirs) and set(broker.log_dirs) <= set(broker.cordoned_log_dirs or ())
