"""The partitions of a cluster, grouped by everything that decides their availability.

A plan checks the invariants at each restart. That costs little, since few partitions lack a replica to spare.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from mockcontroller.upgrade.unknown import Unknown

NO_BROKERS: frozenset[int] = frozenset()


class Layout(NamedTuple):
    """Where a partition's replicas are, and in which state."""

    replicas: frozenset[int]
    isr: frozenset[int]
    min_isr: int | Unknown | None = None
    """The topic's own min.insync.replicas. With ``None``, that of the leading broker applies."""
    has_leader: bool = True
    eligible: frozenset[int] = NO_BROKERS
    """The replicas outside the ISR that have all committed records (KIP-966)."""
    removing: frozenset[int] = NO_BROKERS
    """The replicas that an ongoing reassignment drops when it completes."""
    unplaced: int = 0
    """Further in-sync replicas, which a planned reassignment puts on brokers that the operator chooses."""
    is_confirmed: bool = True
    """Whether the ISR comes from the metadata log or from the partition's leader."""

    @property
    def size(self) -> int:
        """The replication factor."""
        return len(self.replicas) + self.unplaced

    @property
    def complete_copies(self) -> frozenset[int]:
        """The brokers that have every acknowledged record."""
        return self.isr | self.eligible

    def is_served_by(self, in_sync: int, default_min_isr: int) -> bool:
        """Whether this many in-sync replicas certainly keep it available, if no broker's default is higher."""
        minimum = self.min_isr if isinstance(self.min_isr, int) else default_min_isr
        return self.has_leader and in_sync >= minimum


class Partitions:
    """The names of the topics that have partitions with each layout."""

    def __init__(self, topics_by_layout: Mapping[Layout, Sequence[str]]) -> None:
        self._topics = topics_by_layout
        self._by_broker: dict[int, list[Layout]] = {}
        self._vulnerable: dict[tuple[int, int], Partitions] = {}

    def __repr__(self) -> str:
        return f"Partitions({len(self._topics)} layouts)"

    def list_topics(self, layouts: Iterable[Layout]) -> tuple[str, ...]:
        """The sorted names of the topics with any of these layouts."""
        names: set[str] = set()
        for layout in layouts:
            names.update(self._topics[layout])
        return tuple(sorted(names))

    @property
    def layouts(self) -> Collection[Layout]:
        return self._topics.keys()

    @cached_property
    def broker_ids(self) -> frozenset[int]:
        """The ids that have replicas. Such a broker may have been unregistered."""
        return NO_BROKERS.union(*[layout.replicas for layout in self._topics])

    def find_on(self, broker_ids: Iterable[int]) -> list[Layout]:
        """The layouts with a replica on one of these brokers. One with several such replicas is repeated."""
        layouts: list[Layout] = []
        for broker_id in broker_ids:
            if broker_id not in self._by_broker:
                self._by_broker[broker_id] = [layout for layout in self._topics if broker_id in layout.replicas]
            layouts += self._by_broker[broker_id]
        return layouts

    def select_vulnerable(self, absent_count: int, default_min_isr: int) -> Partitions:
        """The partitions that cannot spare this many in-sync replicas. All restarts of a roll share the result."""
        key = absent_count, default_min_isr
        if key not in self._vulnerable:
            topics = {
                layout: names
                for layout, names in self._topics.items()
                if not layout.is_served_by(len(layout.isr) + layout.unplaced - absent_count, default_min_isr)
            }
            self._vulnerable[key] = Partitions(topics)
        return self._vulnerable[key]

    @cached_property
    def unsettled(self) -> Sequence[Layout]:
        """The layouts that are not known to have a leader and all their final replicas in sync."""
        return [
            layout
            for layout in self._topics
            if layout.isr != layout.replicas or layout.removing or not layout.has_leader or not layout.is_confirmed
        ]

    @cached_property
    def is_certain(self) -> bool:
        """Whether every ISR is confirmed and every topic's own minimum is known, as always with the metadata log."""
        minimums = {layout.min_isr for layout in self._topics}
        is_confirmed = all(layout.is_confirmed for layout in self.unsettled)
        return is_confirmed and not any(isinstance(minimum, Unknown) for minimum in minimums)

    @cached_property
    def with_unplaced(self) -> Sequence[Layout]:
        """The layouts that any broker may be part of."""
        return [layout for layout in self._topics if layout.unplaced]

    def change(self, successors: Mapping[Layout, Layout]) -> Partitions:
        """The partitions after these layouts have become others."""
        changed = {old: new for old, new in successors.items() if old != new}
        if not changed:
            return self
        topics = dict(self._topics)
        moved = [(new, topics.pop(old)) for old, new in changed.items()]
        for layout, names in moved:
            topics[layout] = [*topics.get(layout, ()), *names]
        return Partitions(topics)
