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

# The leader recovery states. A leader is RECOVERING after an unclean election.
RECOVERED = 0
RECOVERING = 1


class Election(Enum):
    """The election type. All but ``PREFERRED`` keep the current leader if possible."""

    ONLINE = auto()
    """Elect the first replica that has all committed records."""
    PREFERRED = auto()
    """Like ``ONLINE``, but the preferred replica takes precedence over the current leader."""
    UNCLEAN = auto()
    """Like ``ONLINE``, but fall back to any live replica, which may lose records."""


class PartitionContext(NamedTuple):
    """The inputs of a change besides the partition's own state. They are the same for all changes of a batch."""

    may_lead: Callable[[PartitionRecord, int], bool]
    """Returns whether a broker is active and the directory of its replica of the partition is online."""
    directory_of: Callable[[int], uuid.UUID]
    """Returns the directory for a new replica on a broker."""
    min_isr_of: Callable[[uuid.UUID], int]
    """Returns a topic's min.insync.replicas, or its replication factor if that is lower."""
    elr: bool
    """Whether eligible leader replicas are enabled."""
    metadata_version: int


class PartitionChange(NamedTuple):
    """A requested change to a partition. A field that is ``None`` keeps the partition's current value."""

    isr: Sequence[int] | None = None
    replicas: Sequence[int] | None = None
    removing: Sequence[int] | None = None
    adding: Sequence[int] | None = None
    directories: Mapping[int, uuid.UUID] = {}
    """The directory assignments that brokers report, by broker id."""
    recovery_state: int | None = None
    crashed: int | None = None
    """The id of a broker that had an unclean shutdown."""
    election: Election = Election.ONLINE


class _Placement(NamedTuple):
    """A partition's replicas, and the subsets that are in sync, being removed and being added."""

    isr: list[int]
    replicas: list[int]
    removing: list[int]
    adding: list[int]


def build_change_record(
    old: PartitionRecord,
    topic_id: uuid.UUID,
    wish: PartitionChange,
    around: PartitionContext,
    *,
    needs_full_isr: bool = False,
) -> PartitionChangeRecord | None:
    """Build the record that applies the change ``wish`` to the partition ``old``, as far as the rules allow.

    Returns ``None`` if nothing changes. With ``needs_full_isr``, each reassignment waits for all its final replicas.
    """
    placement = _complete_reassignment(_apply_change(old, wish), needs_full_isr=needs_full_isr)
    isr, replicas, removing, adding = placement
    elr = _compute_elr(old, topic_id, isr, wish.crashed, around)
    recovery_state = old.leader_recovery_state if wish.recovery_state is None else wish.recovery_state

    leader, is_clean = _elect_leader(old, wish.election, placement, elr, around)
    leader_changed = leader != old.leader
    if leader_changed and not is_clean:
        # After an unclean election, only the new leader's log counts.
        isr = [leader]
        elr = []
        recovery_state = RECOVERING
    elif leader in elr:
        # An eligible leader replica is elected only if the ISR is empty, so it becomes the whole ISR.
        isr = [leader]
        elr = [replica for replica in elr if replica != leader]
    if not isr and not around.elr:
        # Without eligible leader replicas, the ISR keeps the last in-sync replica.
        isr = old.isr

    # A record that names the leader bumps the leader epoch, which makes brokers reload the partition.
    replica_removed = not set(replicas).issuperset(old.replicas)
    isr_shrink_bumps_epoch = around.metadata_version < KEPT_LEADER_EPOCH_LEVEL and not set(old.isr) <= set(isr)
    bumps_epoch = leader_changed or replica_removed or isr_shrink_bumps_epoch
    recorded_leader = leader if bumps_epoch else None

    # Each field is named, since a loop over their names is slow for thousands of partitions.
    changes: dict[str, object] = {}
    if isr != old.isr:
        changes["isr"] = isr
    if replicas != old.replicas:
        changes["replicas"] = replicas
    if removing != old.removing_replicas:
        changes["removing_replicas"] = removing
    if adding != old.adding_replicas:
        changes["adding_replicas"] = adding
    if recovery_state != old.leader_recovery_state:
        changes["leader_recovery_state"] = recovery_state
    # In these two fields, null means the same as an empty list.
    if elr != (old.eligible_leader_replicas or []):
        changes["eligible_leader_replicas"] = elr
    last_known_elr = _compute_last_known_elr(old, recorded_leader, around)
    if last_known_elr != (old.last_known_elr or []):
        changes["last_known_elr"] = last_known_elr
    if bumps_epoch:
        changes["leader"] = leader
    supports_directories = around.metadata_version >= DIRECTORY_ASSIGNMENT_LEVEL
    if supports_directories and (wish.directories or replicas != old.replicas):
        directories = _reassign_directories(old, replicas, wish.directories, around)
        if directories is not None:
            changes["directories"] = directories

    if not changes:
        return None
    return PartitionChangeRecord(topic_id=topic_id, partition_id=old.partition_id, **changes)  # type: ignore[arg-type]


def reassign(old: PartitionRecord, target: Sequence[int]) -> PartitionChange:
    """Return the change that starts a reassignment. Old replicas stay until the new ones are in sync."""
    old_ids = set(old.replicas)
    target_ids = set(target)
    removing = sorted(old_ids - target_ids)
    adding = sorted(target_ids - old_ids)
    # As in Kafka, an empty list does not replace the list of an earlier reassignment.
    return PartitionChange(replicas=[*target, *removing], removing=removing or None, adding=adding or None)


def cancel_reassignment(old: PartitionRecord, election: Election) -> PartitionChange:
    """Return the change that reverts to the original replicas. If none of them is in sync, the first one leads."""
    replicas = [replica for replica in old.replicas if replica not in old.adding_replicas]
    isr = [replica for replica in old.isr if replica not in old.adding_replicas]
    if not isr:
        isr = replicas[:1]
    return PartitionChange(isr=isr, replicas=replicas, removing=[], adding=[], election=election)


def is_reassigning(partition: PartitionRecord) -> bool:
    """Return whether a reassignment is in progress."""
    return bool(partition.removing_replicas or partition.adding_replicas)


def _apply_change(old: PartitionRecord, change: PartitionChange) -> _Placement:
    """Return the placement that the change requests, with the partition's current lists where it requests none."""
    isr = old.isr if change.isr is None else change.isr
    replicas = old.replicas if change.replicas is None else change.replicas
    removing = old.removing_replicas if change.removing is None else change.removing
    adding = old.adding_replicas if change.adding is None else change.adding
    return _Placement(list(isr), list(replicas), list(removing), list(adding))


def _complete_reassignment(placement: _Placement, *, needs_full_isr: bool) -> _Placement:
    """Return the final placement if a reassignment can complete, and otherwise the placement unchanged.

    A reassignment completes once all added replicas are in sync. If it reduces the number of replicas, all remaining
    replicas must be in sync.
    """
    isr, replicas, removing, adding = placement
    if not removing and not adding:
        return placement

    must_be_in_sync = set(adding)
    if not must_be_in_sync.issubset(isr):
        return placement

    final_isr = [replica for replica in isr if replica not in removing]
    final_replicas = [replica for replica in replicas if replica not in removing]
    if needs_full_isr or len(adding) < len(removing):
        must_be_in_sync.update(final_replicas)
    if final_isr and final_replicas and must_be_in_sync <= set(final_isr):
        return _Placement(final_isr, final_replicas, removing=[], adding=[])
    return placement


def _compute_elr(
    old: PartitionRecord, topic_id: uuid.UUID, isr: Sequence[int], crashed: int | None, context: PartitionContext
) -> list[int]:
    """Return the eligible leader replicas: those that have left the ISR but still have all committed records.

    There are such replicas only while the ISR is smaller than min.insync.replicas.
    """
    old_elr = old.eligible_leader_replicas or ()
    # Most changes keep the ISR, and so need no config.
    has_no_candidates = not old_elr and isr == old.isr
    if not context.elr or has_no_candidates or len(isr) >= context.min_isr_of(topic_id):
        return []
    return sorted({*old.isr, *old_elr} - {*isr, crashed})


def _elect_leader(
    old: PartitionRecord, election: Election, placement: _Placement, elr: Sequence[int], context: PartitionContext
) -> tuple[int, bool]:
    """Return the new leader or `NO_LEADER`, and whether the election is clean, which means that it loses no records."""
    replicas = placement.replicas
    complete_replicas = placement.isr or elr
    preferred = replicas[:1] if election is Election.PREFERRED else ()
    for replica in (*preferred, old.leader, *replicas):
        if replica in complete_replicas and context.may_lead(old, replica):
            return replica, True

    # If both the ISR and the ELR are empty, the last leader may return, although it may have lost records.
    last_known_elr = old.last_known_elr or ()
    if context.elr and not complete_replicas and len(last_known_elr) == 1:
        last_leader = last_known_elr[0]
        # After a cancelled reassignment it may no longer be a replica. A real controller then fails and resigns.
        if last_leader in replicas and context.may_lead(old, last_leader):
            return last_leader, False

    if election is Election.UNCLEAN:
        for replica in replicas:
            if context.may_lead(old, replica):
                return replica, False
    return NO_LEADER, True


def _compute_last_known_elr(old: PartitionRecord, recorded_leader: int | None, context: PartitionContext) -> list[int]:
    """Return the new last known ELR, which holds the last leader of a leaderless partition so that it can lead again.

    ``recorded_leader`` is the leader that the change record names, or ``None`` if it names none.
    """
    last_known_elr = old.last_known_elr or []
    if not context.elr or recorded_leader is None:
        return last_known_elr
    if recorded_leader == NO_LEADER:
        return last_known_elr or [old.leader]
    return []


def _reassign_directories(
    old: PartitionRecord, replicas: Sequence[int], reported: Mapping[int, uuid.UUID], context: PartitionContext
) -> list[uuid.UUID] | None:
    """Return the directory of each replica, or ``None`` if the list does not change."""
    old_directories = old.directories or [ZERO_UUID] * len(old.replicas)
    assigned = dict(zip(old.replicas, old_directories, strict=True))
    assigned.update(reported)
    directories = [assigned[replica] if replica in assigned else context.directory_of(replica) for replica in replicas]
    return None if directories == old_directories else directories
