"""The lost records that the runs of a rollout have found. Later runs, the endings and the rollback script obey them.

The cluster cannot show such a loss for long: one election of the damaged replica makes all replicas look alike.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple


class Replica(NamedTuple):
    """A broker's copy of a partition. The topic's id distinguishes it from a later topic with the same name."""

    node_id: int
    topic: str
    partition: int
    topic_id: str


class OpenLoss(NamedTuple):
    """The oldest records of a replica, whose loss is neither repaired nor accepted."""

    earlier_offset: int
    """The first missing offset."""
    first_offset: int
    """The offset at which the replica begins now."""
    leader_epoch: int
    """An epoch in which the other replicas still had the records."""
    found_at_ms: int
    """No missing record is newer, so the loss counts until a record of this time would have expired."""
    is_older: bool
    """Whether the loss was measured before the broker's restart, so that ``--accept older-loss`` covers it."""


@dataclass(frozen=True, kw_only=True)
class Losses:
    """All losses of a rollout. A replica can have an accepted loss and a further open one."""

    open: Mapping[Replica, OpenLoss] = field(default_factory=dict)
    accepted: Mapping[Replica, int] = field(default_factory=dict)
    """The first offset up to which a replica may lack records. It is 0 if only the end of the log was lost."""
    settled_ids: frozenset[int] = frozenset()
    """The brokers whose older losses are all known. Any further loss of such a broker has arisen later."""

    def select_open(self, node_id: int) -> dict[Replica, OpenLoss]:
        """Return the open losses of one broker."""
        return {replica: loss for replica, loss in self.open.items() if replica.node_id == node_id}
