"""Finds the partitions that are offline or below min.insync.replicas, now or while further brokers are stopped.

Partitions with the same replicas, ISR and min.insync.replicas are evaluated together, as one `Layout`. An unplaced
replica is a replica that a planned reassignment adds on a broker that the operator has yet to choose.

``kafkaupgrade`` defines the term *situation*.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaupgrade.checks.findings import Outage, OutageKind
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.node_settings import read_min_isr
from kafkaupgrade.facts.partitions import Layout, Partitions
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_LOWEST_MIN_ISR = 1


class _OutageKey(NamedTuple):
    """The properties by which layouts are grouped into one `Outage`."""

    kind: OutageKind
    unavoidable: bool


def find_dynamic_min_isr(facts: ClusterFacts, owner_name: str) -> int | Unknown | None:
    """Return the dynamic min.insync.replicas of a broker, or ``None`` if none is set.

    ``owner_name`` is the broker's id, or empty for the cluster-wide value.
    """
    if isinstance(facts.dynamic_configs, Unknown):
        return facts.dynamic_configs
    return facts.dynamic_configs.broker_min_isrs.get(owner_name)


def find_default_min_isr(facts: ClusterFacts, broker_id: int) -> int | Unknown:
    """Return the min.insync.replicas that a broker applies to topics that do not set their own."""
    reported = facts.brokers[broker_id].reported_min_isr
    if reported is not None:
        return reported

    # A broker's own dynamic value overrides the cluster-wide value, and both override its static config.
    for owner_name in (str(broker_id), ALL_BROKERS.name):
        dynamic = find_dynamic_min_isr(facts, owner_name)
        if dynamic is not None:
            return dynamic
    return read_min_isr(facts.get_static_config(broker_id).current)


class Availability:
    """Evaluates which partitions of a situation have an outage.

    An unknown min.insync.replicas counts as the lowest possible value, so the caller must report it as not checked.
    """

    def __init__(self, situation: Situation) -> None:
        self._partitions = situation.partitions
        self._stopped_id = situation.stopped_id
        self._stopped_ids = situation.stopped_ids
        self._default_min_isrs: dict[int, int] = {}
        """The default min.insync.replicas of each broker that may be running."""
        self._unknown_defaults: dict[int, Unknown] = {}
        """The reason why a broker's default min.insync.replicas is unknown, by broker id."""
        self.doubtful_brokers: dict[int, Unknown] = {}
        """The brokers that may or may not be running, each with the reason for the doubt."""
        for member in situation.broker_members:
            assert member.broker is not None
            self._add_broker(situation.facts, member.broker)

        remaining_defaults = [
            min_isr for broker_id, min_isr in self._default_min_isrs.items() if broker_id not in self._stopped_ids
        ]
        self._highest_default = max(remaining_defaults, default=_LOWEST_MIN_ISR)
        self._down_ids = self._partitions.broker_ids.difference(self._default_min_isrs)

    def _add_broker(self, facts: ClusterFacts, broker: Broker) -> None:
        """Record the state and the default min.insync.replicas of a broker, unless the broker is down."""
        is_being_stopped = broker.node_id in self._stopped_ids
        # While the broker to stop is unfenced, it may serve its partitions even if it was not seen running.
        may_serve = is_being_stopped and not broker.fenced
        if broker.running is False and not may_serve:
            return
        if isinstance(broker.running, Unknown) and not is_being_stopped:
            self.doubtful_brokers[broker.node_id] = broker.running

        default = find_default_min_isr(facts, broker.node_id)
        if isinstance(default, Unknown):
            self._unknown_defaults[broker.node_id] = default
            default = _LOWEST_MIN_ISR
        self._default_min_isrs[broker.node_id] = default

    @cached_property
    def affected_layouts(self) -> Sequence[Layout]:
        """The layouts that may have an outage."""
        if self._stopped_id is None:
            return self._list_degraded()
        absent_ids = self._down_ids.union(self.doubtful_brokers)
        return self._list_affected_by_stop(self._partitions, absent_ids)

    def _list_degraded(self) -> Sequence[Layout]:
        """Return the layouts that are not known to be fully in sync, or have a replica on a broker that may be down."""
        on_absent_brokers = self._partitions.find_layouts_on([*self._down_ids, *self.doubtful_brokers])
        return [*self._partitions.unsettled, *on_absent_brokers]

    def _list_affected_by_stop(self, partitions: Partitions, absent_ids: frozenset[int]) -> Sequence[Layout]:
        layouts: list[Layout] = []
        for stopped_id in self._stopped_ids:
            layouts += self._list_dependent(partitions, stopped_id, absent_ids)
        return layouts

    def _list_dependent(self, partitions: Partitions, stopped_id: int, absent_ids: frozenset[int]) -> Sequence[Layout]:
        """Return the layouts that may depend on the broker to stop while the brokers ``absent_ids`` are unavailable."""
        is_already_down = stopped_id not in self._default_min_isrs
        if is_already_down:
            return []

        hosted = partitions.find_layouts_on([stopped_id])
        # If every layout is settled, each replica is in its ISR, so the filter would remove nothing.
        if partitions.unsettled:
            hosted = [layout for layout in hosted if _may_depend_on(layout, stopped_id, absent_ids)]
        possibly_hosted = [layout for layout in partitions.with_unplaced if stopped_id not in layout.replicas]
        return hosted + possibly_hosted

    def find_outages(self, also_down: Iterable[int] = ()) -> list[Outage]:
        """Return one outage for each kind that occurs, with avoidable and unavoidable outages kept separate.

        ``also_down`` has the ids of further brokers to count as down.
        """
        absent_ids = self._down_ids.union(also_down, self._stopped_ids)

        layouts_by_outage: dict[_OutageKey, list[Layout]] = {}
        for layout in self._list_endangered(absent_ids):
            outage_key = self._predict_outage(layout, absent_ids)
            if outage_key is not None:
                layouts_by_outage.setdefault(outage_key, []).append(layout)

        outages = []
        for (kind, unavoidable), layouts in sorted(layouts_by_outage.items()):
            topics = self._partitions.list_topics(layouts)
            outages.append(Outage(self._stopped_id, kind, unavoidable, topics))
        return outages

    def _list_endangered(self, absent_ids: frozenset[int]) -> list[Layout]:
        """Return the affected layouts, except those that keep enough replicas under every broker's default.

        This is a cheap first pass that leaves few layouts for `_predict_outage`.
        """
        if self._stopped_id is None:
            candidates = self._list_degraded()
        else:
            # Most partitions have replicas to spare even if all absent brokers are among their replicas.
            vulnerable = self._partitions.select_vulnerable(len(absent_ids), self._highest_default)
            candidates = self._list_affected_by_stop(vulnerable, absent_ids)
        return [
            layout
            for layout in candidates
            if not layout.is_served_by(len(layout.isr - absent_ids), self._highest_default)
        ]

    def _predict_outage(self, layout: Layout, absent_ids: frozenset[int]) -> _OutageKey | None:
        """Return the outage that the layout has without the absent brokers, or ``None`` if it stays available."""
        is_stop = self._stopped_id is not None
        if not layout.has_leader:
            # A partition that is offline already is not an outage that the stop causes.
            return None if is_stop else _OutageKey(OutageKind.OFFLINE, unavoidable=False)

        survivor_ids = layout.isr - absent_ids
        unplaced_count = layout.unplaced
        if is_stop and self._stopped_ids.isdisjoint(layout.replicas):
            # The operator may have chosen this broker for one of the new replicas.
            unplaced_count -= 1

        required_count = self._count_required(layout, survivor_ids, has_unplaced=unplaced_count > 0)
        kind = _classify_outage(len(survivor_ids) + unplaced_count, required_count)
        if kind is None:
            return None
        # The outage is unavoidable if it would also occur with every other replica in sync.
        is_unavoidable = is_stop and kind is _classify_outage(layout.size - 1, required_count)
        return _OutageKey(kind, unavoidable=is_unavoidable)

    def is_below_minimum(self, layout: Layout) -> bool:
        """Return whether the layout has a leader, but too few running in-sync replicas even before a stop."""
        survivor_ids = layout.isr - self._down_ids
        required_count = self._count_required(layout, survivor_ids, has_unplaced=False)
        return layout.has_leader and len(survivor_ids) < required_count

    def _count_required(self, layout: Layout, survivor_ids: frozenset[int], *, has_unplaced: bool) -> int:
        """Return how many in-sync replicas the layout needs for a write with acks=all."""
        if isinstance(layout.min_isr, int):
            minimum = layout.min_isr
        elif isinstance(layout.min_isr, Unknown):
            minimum = _LOWEST_MIN_ISR
        elif has_unplaced:
            # Any broker may receive an unplaced replica and become the leader.
            minimum = self._highest_default
        else:
            # Any survivor may become the leader, whose default then applies.
            minimum = max((self._default_min_isrs[broker_id] for broker_id in survivor_ids), default=_LOWEST_MIN_ISR)
        # Kafka never requires more replicas than the partition has.
        return min(minimum, layout.size)

    def find_unknown_defaults(self) -> Mapping[int, Unknown]:
        """Return the brokers whose unknown default min.insync.replicas may apply to an affected partition."""
        if not self._unknown_defaults:
            return {}

        possible_leader_ids: set[int] = set()
        for layout in self.affected_layouts:
            if layout.min_isr is not None or not layout.has_leader:
                continue
            if layout.unplaced:
                possible_leader_ids.update(self._default_min_isrs)
            else:
                possible_leader_ids.update(layout.isr)
        return {
            broker_id: unknown
            for broker_id, unknown in self._unknown_defaults.items()
            if broker_id in possible_leader_ids and broker_id not in self._stopped_ids
        }


def _may_depend_on(layout: Layout, replica_id: int, absent_ids: frozenset[int]) -> bool:
    """Return whether the availability of the layout may depend on this replica."""
    # An unconfirmed ISR may contain the replica although it does not list it.
    if replica_id in layout.isr or not layout.is_confirmed:
        return True
    # Once a dead ISR is fenced, the next leader comes from outside it: an eligible replica, or any if unclean.
    return layout.has_leader and layout.isr <= absent_ids


def _classify_outage(in_sync_count: int, required_count: int) -> OutageKind | None:
    if in_sync_count == 0:
        return OutageKind.OFFLINE
    if in_sync_count < required_count:
        return OutageKind.UNDER_MIN_ISR
    return None
