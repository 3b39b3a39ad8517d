"""Tells one process of a node from the next. Kafka has no API for a node's start time."""

from __future__ import annotations

from dataclasses import astuple, dataclass

from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.roles import Controller
from kafkaupgrade.facts.unknown import Unknown

_UNREGISTERED = ""
"""The incarnation id of a controller that should have a registration, and will get one at its next start."""


@dataclass(frozen=True)
class ProcessIdentity:
    """The facts about a node that only a start changes. Each is ``None`` if it was not seen."""

    broker_epoch: int | None = None
    incarnation_id: str | None = None
    release: str | None = None

    @property
    def changes_at_each_start(self) -> bool:
        """Whether even a start with the same release can be seen."""
        return self.broker_epoch is not None or self.incarnation_id is not None

    def narrow(self) -> ProcessIdentity:
        """Return only the fact that shows a start best. The others may change later for the same start."""
        if self.broker_epoch is not None:
            return ProcessIdentity(broker_epoch=self.broker_epoch)
        if self.incarnation_id not in (None, _UNREGISTERED):
            return ProcessIdentity(incarnation_id=self.incarnation_id)
        return ProcessIdentity(release=self.release)

    def is_comparable_with(self, other: ProcessIdentity) -> bool:
        """Return whether `differs_from` would show each start between the two."""
        has_epochs = None not in (self.broker_epoch, other.broker_epoch)
        return has_epochs or None not in (self.incarnation_id, other.incarnation_id)

    def differs_from(self, other: ProcessIdentity) -> bool:
        """Return whether the two are known to be different processes."""
        pairs = zip(astuple(self), astuple(other), strict=True)
        return any(None not in pair and pair[0] != pair[1] for pair in pairs)


def identify_process(facts: ClusterFacts, member: Member) -> ProcessIdentity:
    """Return the identity of the node's present process, or of its last one if it is down."""
    return ProcessIdentity(
        broker_epoch=None if member.broker is None else member.broker.epoch,
        incarnation_id=None if member.controller is None else _read_incarnation_id(facts, member.controller),
        release=None if isinstance(member.release, Unknown) else member.release,
    )


def _read_incarnation_id(facts: ClusterFacts, controller: Controller) -> str | None:
    if controller.incarnation_id is not None:
        return str(controller.incarnation_id)
    level = 0 if isinstance(facts.levels, Unknown) else facts.levels.get(METADATA_VERSION, 0)
    return _UNREGISTERED if controller.registered is None and level >= CONTROLLER_REGISTRATION_LEVEL else None
