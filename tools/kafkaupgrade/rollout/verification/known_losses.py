"""Stores the result of each comparison of first offsets, and applies the operator's acceptances to it.

An *older loss* was measured before the broker's restart, so COMMAND has not caused it. ``--accept older-loss`` covers
only the losses that existed when a run first compared that broker's replicas, since the operator has seen no others.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from kafkaproto.common.uuids import uuid_to_text
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS, OLDER_LOSS
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState
from kafkaupgrade.rollout.cluster.replica_logs import RecordPosition
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.state.losses import Losses, OpenLoss, Replica
from kafkaupgrade.rollout.verification.first_offset_records import Starts
from kafkaupgrade.rollout.verification.first_offsets import Comparison, EarlierStart, Trim


def identify_replica(node_id: int, state: PartitionState) -> Replica:
    """Return the key under which the losses of a broker's copy of this partition are stored."""
    return Replica(node_id, state.topic, state.partition, uuid_to_text(state.topic_id))


def list_lost_starts(losses: Losses, node_id: int, states: Iterable[PartitionState]) -> Starts:
    """Return the starts by which a comparison finds a broker's open losses, even after an election."""
    starts: Starts = {}
    if not (open_losses := losses.select_open(node_id)):
        return starts
    for state in states:
        if loss := open_losses.get(identify_replica(node_id, state)):
            starts[state.key] = EarlierStart(
                partition=state.partition,
                offset=loss.earlier_offset,
                leader_epoch=loss.leader_epoch,
                broker_epoch=None,
                sample=RecordPosition(offset=loss.earlier_offset, timestamp=loss.found_at_ms),
                lost_until=loss.first_offset,
            )
    return starts


def is_accepted(losses: Losses, node_id: int, trim: Trim) -> bool:
    """Return whether the operator has accepted the loss of all records that this replica lacks."""
    replica = identify_replica(node_id, trim.state)
    # Whoever accepts a loss also accepts that the other replicas adopt it.
    node_ids = trim.state.replicas if trim.is_adopted else [node_id]
    offsets = [losses.accepted.get(replica._replace(node_id=other_id), 0) for other_id in node_ids]
    return trim.first_offset <= max(offsets)


def accept_end_losses(context: RunContext, node_id: int, states: Iterable[PartitionState]) -> None:
    """Store that the operator has accepted the loss of the newest records of these partitions."""
    losses = context.state.losses
    replicas = [identify_replica(node_id, state) for state in states]
    context.journal.record_losses(replace(losses, accepted={**dict.fromkeys(replicas, 0), **losses.accepted}))


def settle_older_losses(context: RunContext) -> None:
    """Store that ``--accept older-loss`` covers no further loss, on each broker for which it is given or printed.

    All brokers must have been compared.
    """
    losses = context.state.losses
    accepted_ids = context.acceptances.list_nodes(OLDER_LOSS)
    reported_ids = {replica.node_id for replica, loss in losses.open.items() if loss.is_older}
    context.journal.record_losses(replace(losses, settled_ids=losses.settled_ids | accepted_ids | reported_ids))
    for node_id in accepted_ids - reported_ids:
        context.spend_acceptances([OLDER_LOSS], node_id)


class BrokerLosses:
    """The losses of one broker during one comparison, which must include each partition that has an open loss."""

    def __init__(self, context: RunContext, node_id: int, states: Sequence[PartitionState]) -> None:
        self._context = context
        self._node_id = node_id
        self._states = states
        self._known = context.state.losses.select_open(node_id)
        self.starts = list_lost_starts(context.state.losses, node_id, states)

    def record(self, comparison: Comparison, older_keys: Collection[PartitionKey]) -> list[Trim]:
        """Store the comparison, and return its losses that are not accepted.

        ``older_keys`` are the partitions whose present first offsets were measured before the broker's restart.
        """
        context = self._context
        losses = context.state.losses
        # Another node of the batch may have stored a loss during the requests, so only the known ones can end.
        remaining_states = [state for state in self._states if state.key in self.starts]
        unrepaired_states = [state for state in remaining_states if state.key not in comparison.intact]
        ended = self._known.keys() - {identify_replica(self._node_id, state) for state in unrepaired_states}
        open_losses = {replica: loss for replica, loss in losses.open.items() if replica not in ended}

        trims = {}
        for key, trim in comparison.losses.items():
            replica = identify_replica(self._node_id, trim.state)
            if is_accepted(losses, self._node_id, trim):
                open_losses.pop(replica, None)
            else:
                is_older = key in older_keys and self._node_id not in losses.settled_ids
                open_losses[replica] = _describe_loss(trim, open_losses.get(replica), is_older=is_older)
                trims[replica] = trim

        context.journal.record_losses(self._apply_acceptances(replace(losses, open=open_losses)))
        return [trim for replica, trim in trims.items() if replica in context.state.losses.open]

    def _apply_acceptances(self, losses: Losses) -> Losses:
        acceptances = self._context.acceptances
        accepts_all = acceptances.includes(DATA_LOSS, self._node_id)
        accepts_older = acceptances.includes(OLDER_LOSS, self._node_id)
        accepted = {
            replica: loss.first_offset
            for replica, loss in losses.select_open(self._node_id).items()
            if accepts_all or (accepts_older and loss.is_older)
        }
        open_losses = {replica: loss for replica, loss in losses.open.items() if replica not in accepted}
        return replace(losses, open=open_losses, accepted={**losses.accepted, **accepted})


def _describe_loss(trim: Trim, known: OpenLoss | None, *, is_older: bool) -> OpenLoss:
    """Return the stored form of a loss. ``known`` is what an earlier comparison has found on the same replica."""
    if known is not None:
        has_grown = trim.first_offset > known.first_offset
        is_older = known.is_older and not has_grown
    found_at_ms = known.found_at_ms if known is not None and trim.is_adopted else int(time.time() * 1000)
    # After an election, the epoch from before it must stay.
    leader_epoch = trim.state.leader_epoch if trim.before is None else trim.before["leader_epoch"]
    return OpenLoss(trim.earlier_offset, trim.first_offset, leader_epoch, found_at_ms, is_older)
