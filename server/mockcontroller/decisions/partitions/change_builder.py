"""Builds a PartitionChangeRecord: leader election, ISR and eligible leader replicas.

`build_change_record` is a pure function of a partition's state, the requested change and its context. Every partition
change goes through it (KIP-455, KIP-841, KIP-858, KIP-966; kafka-behaviour § 12).
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Mapping, Sequence
from enum import Enum, auto
from typing import NamedTuple

from kafkaproto.messages import PartitionChangeRecord, PartitionRecord
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL, KEPT_LEADER_EPOCH_LEVEL

NO_LEADER = -1
RECOVERED, RECOVERING = 0, 1
"""Leader recovery states. An uncleanly elected leader recovers first."""


class Election(Enum):
    """The election type. All but ``PREFERRED`` keep the current leader if possible."""

    ONLINE = auto()
    """The first replica that has all committed records."""
    PREFERRED = auto()
    """The same, but the first replica before all others."""
    UNCLEAN = auto()
    """Failing that, any live replica, which may lose records."""


class PartitionContext(NamedTuple):
    """The inputs of a change besides the partition's own state.

    * ``may_lead``: whether a replica's broker is active and its directory online.
    * ``directory_of`` has the directory for a new replica on a broker.
    * ``min_isr`` is the topic's min.insync.replicas, or the number of its replicas if that is lower.
    * ``elr``: whether eligible leader replicas are enabled.
    """

    may_lead: Callable[[int], bool]
    directory_of: Callable[[int], uuid.UUID]
    min_isr: int
    elr: bool
    metadata_version: int


class PartitionChange(NamedTuple):
    """A requested change. Fields that are ``None`` stay as they are.

    ``directories`` are assignments that a broker reports, and ``crashed`` is a broker after an unclean shutdown.
    """

    isr: Sequence[int] | None = None
    replicas: Sequence[int] | None = None
    removing: Sequence[int] | None = None
    adding: Sequence[int] | None = None
    directories: Mapping[int, uuid.UUID] = {}
    recovery_state: int | None = None
    crashed: int | None = None
    election: Election = Election.ONLINE


class _Placement(NamedTuple):
    """The replicas, with those being added and removed."""

    isr: list[int]
    replicas: list[int]
    removing: list[int]
    adding: list[int]


def build_change_record(
    old: PartitionRecord, topic_id: uuid.UUID, wish: PartitionChange, around: PartitionContext
) -> PartitionChangeRecord | None:
    """The record that applies the change as far as the rules allow, or ``None`` if nothing changes."""
    isr, replicas, removing, adding = _finished(_requested(old, wish))
    eligible = _eligible(old, isr, wish.crashed, around)
    leader, clean = _elected(old, wish.election, replicas, isr, eligible, around)
    elected = leader != old.leader
    recovery_state = old.leader_recovery_state if wish.recovery_state is None else wish.recovery_state
    if elected and not clean:
        isr, eligible, recovery_state = [leader], [], RECOVERING
    elif leader in eligible:
        isr, eligible = [leader], [replica for replica in eligible if replica != leader]
    if not isr and not around.elr:
        # Without eligible leader replicas the last one in sync is remembered in the ISR.
        isr = old.isr
    lost_replica = not set(old.replicas) <= set(replicas)
    left_isr = around.metadata_version < KEPT_LEADER_EPOCH_LEVEL and not set(old.isr) <= set(isr)
    # Naming the leader bumps the leader epoch, which makes brokers reload the partition.
    named = elected or lost_replica or left_isr
    new: dict[str, object] = {
        "isr": isr,
        "replicas": replicas,
        "removing_replicas": removing,
        "adding_replicas": adding,
        "leader_recovery_state": recovery_state,
        "eligible_leader_replicas": eligible,
        "last_known_elr": _last_known(old, leader if named else None, around),
    }
    found = {name: value for name, value in new.items() if value != (getattr(old, name) or type(value)())}
    if named:
        found["leader"] = leader
    if around.metadata_version >= DIRECTORY_ASSIGNMENT_LEVEL and (wish.directories or replicas != old.replicas):
        before = old.directories or [ZERO_UUID] * len(old.replicas)
        known = {**dict(zip(old.replicas, before, strict=True)), **wish.directories}
        directories = [known[replica] if replica in known else around.directory_of(replica) for replica in replicas]
        if directories != before:
            found["directories"] = directories
    if not found:
        return None
    return PartitionChangeRecord(topic_id=topic_id, partition_id=old.partition_id, **found)  # type: ignore[arg-type]


def reassign(old: PartitionRecord, target: Sequence[int]) -> PartitionChange:
    """Start a reassignment. Old replicas stay until the new ones are in sync."""
    removing, adding = sorted(set(old.replicas) - set(target)), sorted(set(target) - set(old.replicas))
    # As in Kafka, the adding and removing lists of an earlier reassignment are kept.
    return PartitionChange(replicas=[*target, *removing], removing=removing or None, adding=adding or None)


def cancel_reassignment(old: PartitionRecord, election: Election) -> PartitionChange:
    """Revert to the original replicas. If none is in sync, the first one leads."""
    replicas = [replica for replica in old.replicas if replica not in old.adding_replicas]
    isr = [replica for replica in old.isr if replica not in old.adding_replicas] or replicas[:1]
    return PartitionChange(isr=isr, replicas=replicas, removing=[], adding=[], election=election)


def is_reassigning(partition: PartitionRecord) -> bool:
    """Whether a reassignment is in progress."""
    return bool(partition.removing_replicas or partition.adding_replicas)


def _requested(old: PartitionRecord, change: PartitionChange) -> _Placement:
    def either(requested: Sequence[int] | None, before: Sequence[int]) -> list[int]:
        return list(before if requested is None else requested)

    return _Placement(
        either(change.isr, old.isr),
        either(change.replicas, old.replicas),
        either(change.removing, old.removing_replicas),
        either(change.adding, old.adding_replicas),
    )


def _finished(placed: _Placement) -> _Placement:
    """The placement after a reassignment, if that can end now: once all new replicas are in sync.

    If there will be fewer replicas than before, all that stay must be in sync.
    """
    isr, replicas, removing, adding = placed
    if not removing and not adding:
        return placed
    isr = [replica for replica in isr if replica not in removing]
    replicas = [replica for replica in replicas if replica not in removing]
    awaited = set(adding) if len(adding) >= len(removing) else {*adding, *replicas}
    return _Placement(isr, replicas, [], []) if isr and replicas and awaited <= set(isr) else placed


def _eligible(old: PartitionRecord, isr: Sequence[int], crashed: int | None, around: PartitionContext) -> list[int]:
    """The replicas that have left the ISR, and still have everything that was committed.

    This holds while the ISR is below min.insync.replicas.
    """
    if not around.elr or len(isr) >= around.min_isr:
        return []
    return sorted({*old.isr, *(old.eligible_leader_replicas or ())} - {*isr, crashed})


def _elected(
    old: PartitionRecord,
    election: Election,
    replicas: Sequence[int],
    isr: Sequence[int],
    eligible: Sequence[int],
    around: PartitionContext,
) -> tuple[int, bool]:
    """The leader, and whether it has everything that was committed."""
    preferred = replicas[:1] if election is Election.PREFERRED else ()
    for replica in (*preferred, old.leader, *replicas):
        if replica in (isr or eligible) and around.may_lead(replica):
            return replica, True
    last_known = old.last_known_elr or ()
    if around.elr and not isr and not eligible and len(last_known) == 1:
        (last,) = last_known
        # After a cancelled reassignment it may no longer be a replica. A real controller then fails and resigns.
        if last in replicas and around.may_lead(last):
            return last, False
    alive = filter(around.may_lead, replicas if election is Election.UNCLEAN else ())
    leader = next(alive, NO_LEADER)
    return leader, leader == NO_LEADER


def _last_known(old: PartitionRecord, named: int | None, around: PartitionContext) -> list[int]:
    """The last leader of a leaderless partition, so that it can lead again. ``named`` is the record's leader."""
    before = old.last_known_elr or []
    if not around.elr or named is None:
        return before
    if named == NO_LEADER:
        return before or [old.leader]
    return []
