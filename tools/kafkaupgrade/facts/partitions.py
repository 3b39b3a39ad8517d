"""The partitions of a cluster, grouped by everything that decides their availability.

A plan checks the invariants at each restart. The grouping keeps that cheap, since few layouts lack a replica to spare.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from functools import cached_property
from typing import NamedTuple

from kafkaupgrade.facts.unknown import Unknown

NO_BROKERS: frozenset[int] = frozenset()

OnlineReplicas = Mapping[int, Collection[tuple[str, int]]]
"""For each broker with a failed log directory, the topic and partition index of the replicas that it still has."""


class Layout(NamedTuple):
    """The brokers that hold a partition's replicas, and the state of those replicas."""

    replicas: frozenset[int]
    isr: frozenset[int]
    min_isr: int | Unknown | None = None
    """The topic's own min.insync.replicas. If ``None``, the default of the leading broker applies."""
    has_leader: bool = True
    eligible: frozenset[int] = NO_BROKERS
    """The replicas outside the ISR that have all committed records (KIP-966)."""
    removing: frozenset[int] = NO_BROKERS
    """The replicas that an ongoing reassignment drops when it completes."""
    unplaced: int = 0
    """The number of further in-sync replicas, which a planned reassignment puts on brokers of the operator's choice."""
    is_confirmed: bool = True
    """Whether the ISR comes from the metadata log or from the partition's leader."""
    adding: frozenset[int] = NO_BROKERS
    """The replicas that an ongoing reassignment adds."""
    failed: frozenset[int] = NO_BROKERS
    """The replicas on a failed log directory. They are neither in ``isr`` nor in ``eligible``."""

    def exclude_failed_replicas(self, partition: tuple[str, int], leader_id: int, online: OnlineReplicas) -> Layout:
        """Return the layout of this partition if replicas on a failed directory neither lead nor are in sync."""
        failed = frozenset(node_id for node_id in self.replicas & online.keys() if partition not in online[node_id])
        if not failed:
            return self
        has_leader = self.has_leader and leader_id not in failed
        return self._replace(
            isr=self.isr - failed, eligible=self.eligible - failed, has_leader=has_leader, failed=failed
        )

    @property
    def size(self) -> int:
        """The replication factor."""
        return len(self.replicas) + self.unplaced

    @property
    def complete_copies(self) -> frozenset[int]:
        """The brokers that have every acknowledged record."""
        return self.isr | self.eligible

    def is_served_by(self, in_sync_count: int, default_min_isr: int) -> bool:
        """Return whether this many in-sync replicas certainly keep the partition available.

        ``default_min_isr`` must be at least as high as the default min.insync.replicas of every broker.
        """
        minimum = self.min_isr if isinstance(self.min_isr, int) else default_min_isr
        return self.has_leader and in_sync_count >= minimum

    def find_indispensable_brokers(self, running_ids: frozenset[int]) -> frozenset[int]:
        """Return each replica without which no running broker is known to have a complete copy."""
        if self.unplaced:
            # A planned reassignment has put a further in-sync replica on another broker.
            return NO_BROKERS
        running_copies = self.complete_copies & running_ids
        is_served = self.has_leader and self.is_confirmed and bool(running_copies)
        if not is_served:
            # A stopped broker may never start again, and a running one that does not lead may have a failed disk. So
            # any replica may be the best remaining copy.
            return self.replicas
        return running_copies if len(running_copies) == 1 else NO_BROKERS


class Partitions:
    """Maps each layout to the names of the topics that have a partition with that layout."""

    def __init__(self, topics_by_layout: Mapping[Layout, Sequence[str]]) -> None:
        self._topics_by_layout = topics_by_layout
        self._layouts_by_broker: dict[int, list[Layout]] = {}
        self._vulnerable_cache: dict[tuple[int, int], Partitions] = {}

    def __repr__(self) -> str:
        return f"Partitions({len(self._topics_by_layout)} layouts)"

    def list_topics(self, layouts: Iterable[Layout]) -> tuple[str, ...]:
        """Return the sorted names of the topics that have any of these layouts."""
        names: set[str] = set()
        for layout in layouts:
            names.update(self._topics_by_layout[layout])
        return tuple(sorted(names))

    @property
    def layouts(self) -> Collection[Layout]:
        """All distinct layouts."""
        return self._topics_by_layout.keys()

    @cached_property
    def broker_ids(self) -> frozenset[int]:
        """The ids of the brokers that hold replicas, including brokers that have been unregistered."""
        return NO_BROKERS.union(*[layout.replicas for layout in self._topics_by_layout])

    @cached_property
    def neighbours(self) -> Mapping[int, AbstractSet[int]]:
        """For each broker, all brokers of its partitions. That includes the replicas that a reassignment is adding."""
        neighbours: dict[int, set[int]] = {}
        for layout in self._topics_by_layout:
            for broker_id in layout.replicas:
                neighbours.setdefault(broker_id, set()).update(layout.replicas)
        return neighbours

    def find_layouts_on(self, broker_ids: Iterable[int]) -> list[Layout]:
        """Return the layouts that have a replica on any of these brokers.

        A layout is repeated for each of these brokers that holds one of its replicas.
        """
        layouts: list[Layout] = []
        for broker_id in broker_ids:
            if broker_id not in self._layouts_by_broker:
                hosted = [layout for layout in self._topics_by_layout if broker_id in layout.replicas]
                self._layouts_by_broker[broker_id] = hosted
            layouts += self._layouts_by_broker[broker_id]
        return layouts

    def select_vulnerable(self, absent_count: int, default_min_isr: int) -> Partitions:
        """Return the partitions that cannot spare ``absent_count`` in-sync replicas.

        The result is cached, so that all restarts of a rolling restart share it.
        """
        key = (absent_count, default_min_isr)
        if key not in self._vulnerable_cache:
            vulnerable_topics = {}
            for layout, names in self._topics_by_layout.items():
                remaining_count = len(layout.isr) + layout.unplaced - absent_count
                if not layout.is_served_by(remaining_count, default_min_isr):
                    vulnerable_topics[layout] = names
            self._vulnerable_cache[key] = Partitions(vulnerable_topics)
        return self._vulnerable_cache[key]

    @cached_property
    def unsettled(self) -> Sequence[Layout]:
        """The layouts that are not known to have a leader and all their final replicas in sync."""
        layouts = []
        for layout in self._topics_by_layout:
            is_fully_replicated = layout.isr == layout.replicas and not layout.removing
            if not (is_fully_replicated and layout.has_leader and layout.is_confirmed):
                layouts.append(layout)
        return layouts

    @cached_property
    def is_certain(self) -> bool:
        """Whether every ISR is confirmed and every topic's own min.insync.replicas is known.

        That always holds for partitions that were read from the metadata log.
        """
        min_isrs = {layout.min_isr for layout in self._topics_by_layout}
        is_confirmed = all(layout.is_confirmed for layout in self.unsettled)
        return is_confirmed and not any(isinstance(min_isr, Unknown) for min_isr in min_isrs)

    @cached_property
    def with_unplaced(self) -> Sequence[Layout]:
        """The layouts that have unplaced replicas, which may end up on any broker."""
        return [layout for layout in self._topics_by_layout if layout.unplaced]

    def replace_layouts(self, replacements: Mapping[Layout, Layout]) -> Partitions:
        """Return the partitions that result from replacing each key of ``replacements`` with its value."""
        changes = {old: new for old, new in replacements.items() if old != new}
        if not changes:
            return self

        # All old layouts are removed first, because a new layout may equal another layout that is being replaced.
        topics_by_layout = dict(self._topics_by_layout)
        moved_topics = []
        for old, new in changes.items():
            names = topics_by_layout.pop(old)
            moved_topics.append((new, names))
        for layout, names in moved_topics:
            topics_by_layout[layout] = [*topics_by_layout.get(layout, ()), *names]
        return Partitions(topics_by_layout)
