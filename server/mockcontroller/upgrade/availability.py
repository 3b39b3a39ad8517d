"""Works out which partitions are offline or below min.insync.replicas, now or while one more broker is stopped."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property

from mockcontroller.metadata.configs import ALL_BROKERS
from mockcontroller.upgrade.facts import ClusterFacts
from mockcontroller.upgrade.findings import Outage, OutageKind
from mockcontroller.upgrade.node_settings import read_min_isr
from mockcontroller.upgrade.partitions import Layout, Partitions
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown

_LOWEST_MIN_ISR = 1


def find_dynamic_min_isr(facts: ClusterFacts, owner_name: str) -> int | Unknown | None:
    """``owner_name`` is a broker's id, or empty for the cluster-wide value."""
    if isinstance(facts.dynamic_configs, Unknown):
        return facts.dynamic_configs
    return facts.dynamic_configs.broker_min_isrs.get(owner_name)


def find_default_min_isr(facts: ClusterFacts, broker_id: int) -> int | Unknown:
    """The value that a broker applies to topics without their own."""
    reported = facts.brokers[broker_id].reported_min_isr
    if reported is not None:
        return reported
    for owner_name in (str(broker_id), ALL_BROKERS.name):
        dynamic = find_dynamic_min_isr(facts, owner_name)
        if dynamic is not None:
            return dynamic
    return read_min_isr(facts.get_static_config(broker_id).current)


class Availability:
    """The partitions of a situation. An unknown minimum counts as the lowest, so the caller must report it."""

    def __init__(self, situation: Situation) -> None:
        facts = situation.facts
        self._partitions = situation.partitions
        self._stopped_id = situation.stopped_id
        self._defaults: dict[int, int] = {}
        self._unknown_defaults: dict[int, Unknown] = {}
        self.doubtful: dict[int, Unknown] = {}
        """The brokers that may or may not be running."""
        for member in situation.broker_members:
            assert member.broker is not None
            running = member.broker.running
            # Not having seen the broker to stop is no reason to take its partitions for abandoned.
            may_serve = member.node_id == self._stopped_id and not member.broker.fenced
            if running is False and not may_serve:
                continue
            if isinstance(running, Unknown) and member.node_id != self._stopped_id:
                self.doubtful[member.node_id] = running
            default = find_default_min_isr(facts, member.node_id)
            if isinstance(default, Unknown):
                self._unknown_defaults[member.node_id] = default
                default = _LOWEST_MIN_ISR
            self._defaults[member.node_id] = default
        possible_defaults = (value for node_id, value in self._defaults.items() if node_id != self._stopped_id)
        self._highest_default = max(possible_defaults, default=_LOWEST_MIN_ISR)
        self._down = self._partitions.broker_ids.difference(self._defaults)

    @cached_property
    def affected(self) -> Sequence[Layout]:
        """The layouts that may have an outage."""
        return self._list_affected(self._partitions, self._down.union(self.doubtful))

    def _list_affected(self, partitions: Partitions, absent: frozenset[int]) -> Sequence[Layout]:
        stopped_id = self._stopped_id
        if stopped_id is None:
            return [*partitions.unsettled, *partitions.find_on([*self._down, *self.doubtful])]
        if stopped_id not in self._defaults:
            return []
        hosted = partitions.find_on([stopped_id])
        if partitions.unsettled:
            hosted = [layout for layout in hosted if _may_depend_on(layout, stopped_id, absent)]
        return [*hosted, *(layout for layout in partitions.with_unplaced if stopped_id not in layout.replicas)]

    def find_outages(self, also_down: Iterable[int] = ()) -> list[Outage]:
        """One outage for each kind that occurs, apart for the avoidable and the unavoidable."""
        absent = self._down.union(also_down)
        if self._stopped_id is not None:
            absent |= {self._stopped_id}
        layouts_by_outage: dict[tuple[OutageKind, bool], list[Layout]] = {}
        for layout in self._list_endangered(absent):
            outage = self._judge(layout, absent)
            if outage is not None:
                layouts_by_outage.setdefault(outage, []).append(layout)
        return [
            Outage(self._stopped_id, kind, unavoidable, self._partitions.list_topics(layouts))
            for (kind, unavoidable), layouts in sorted(layouts_by_outage.items())
        ]

    def _list_endangered(self, absent: frozenset[int]) -> list[Layout]:
        """A cheap first pass, which drops the partitions that keep enough replicas under any broker's default."""
        candidates = self._partitions
        if self._stopped_id is not None:
            # Most partitions have replicas to spare even if all absent brokers are among them.
            candidates = candidates.select_vulnerable(len(absent), self._highest_default)
        return [
            layout
            for layout in self._list_affected(candidates, absent)
            if not layout.is_served_by(len(layout.isr - absent), self._highest_default)
        ]

    def _judge(self, layout: Layout, absent: frozenset[int]) -> tuple[OutageKind, bool] | None:
        """The kind of the outage, and whether it is unavoidable."""
        is_stop = self._stopped_id is not None
        if not layout.has_leader:
            return None if is_stop else (OutageKind.OFFLINE, False)
        survivors = layout.isr - absent
        unplaced = layout.unplaced
        if is_stop and self._stopped_id not in layout.replicas:
            # The operator may have chosen this broker for one of the new replicas.
            unplaced -= 1
        required = self._count_required(layout, survivors, has_unplaced=unplaced > 0)
        kind = _classify(len(survivors) + unplaced, required)
        if kind is None:
            return None
        return kind, is_stop and kind is _classify(layout.size - 1, required)

    def _count_required(self, layout: Layout, survivors: frozenset[int], *, has_unplaced: bool) -> int:
        if isinstance(layout.min_isr, int):
            minimum = layout.min_isr
        elif isinstance(layout.min_isr, Unknown):
            minimum = _LOWEST_MIN_ISR
        elif has_unplaced:
            minimum = self._highest_default
        else:
            # Any survivor may become the leader, whose default then applies.
            minimum = max((self._defaults[broker_id] for broker_id in survivors), default=_LOWEST_MIN_ISR)
        # Kafka never requires more replicas than the partition has.
        return min(minimum, layout.size)

    def find_unknown_defaults(self) -> Mapping[int, Unknown]:
        """The brokers whose unknown default may apply to an affected partition."""
        if not self._unknown_defaults:
            return {}
        leaders: set[int] = set()
        for layout in self.affected:
            if layout.min_isr is None and layout.has_leader:
                leaders.update(self._defaults if layout.unplaced else layout.isr)
        return {
            broker_id: unknown
            for broker_id, unknown in self._unknown_defaults.items()
            if broker_id in leaders - {self._stopped_id}
        }


def _may_depend_on(layout: Layout, replica_id: int, absent: frozenset[int]) -> bool:
    # An unconfirmed ISR may have the replica although it does not say so.
    if replica_id in layout.isr or not layout.is_confirmed:
        return True
    # Once a dead ISR is fenced, the next leader comes from outside it: an eligible replica, or any if unclean.
    return layout.has_leader and layout.isr <= absent


def _classify(in_sync: int, required: int) -> OutageKind | None:
    if in_sync == 0:
        return OutageKind.OFFLINE
    if in_sync < required:
        return OutageKind.UNDER_MIN_ISR
    return None
