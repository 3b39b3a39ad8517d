"""The nodes that stay in the cluster, each with the facts of all its roles."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from functools import cache, cached_property

from kafkaproto.protocol.releases import (
    METADATA_VERSION,
    REGISTERING_RELEASES,
    RELEASES,
    infer_release,
    is_since,
    known_metadata_versions,
    registered_features,
    release_number,
)
from mockcontroller.decisions.features.validation import LACKS_IT, Update
from mockcontroller.upgrade.facts import Broker, Controller, Ranges, StaticConfig
from mockcontroller.upgrade.unknown import Unknown


@dataclass(frozen=True)
class Member:
    """One process. It has no ``controller`` if that role is stale, and no ``broker`` if that one is gone."""

    node_id: int
    controller: Controller | None
    broker: Broker | None
    is_voter: bool
    config: StaticConfig

    @property
    def roles(self) -> tuple[Controller | Broker, ...]:
        return tuple(role for role in (self.controller, self.broker) if role is not None)

    @property
    def is_down(self) -> bool:
        """Whether the process does not run. A combined node whose broker is only fenced still runs."""
        return self.has_down_role and not any(role.running is True for role in self.roles)

    @property
    def has_down_role(self) -> bool:
        return any(role.running is False for role in self.roles)

    @property
    def runs_as_controller(self) -> bool:
        """If so, ``--gone`` is rejected for it, whatever the state of its broker."""
        return self.controller is not None and self.controller.running is True

    @cached_property
    def release(self) -> str | Unknown:
        """The oldest release that one of its roles shows. The roles share their binaries, so one is enough."""
        releases = [find_release(role.ranges) for role in self.roles]
        known = [release for release in releases if isinstance(release, str)]
        return min(known, key=release_number, default=releases[0])

    def predates(self, release: str) -> bool:
        """Whether it may be running an earlier release."""
        own = self.release
        return isinstance(own, Unknown) or not is_since(own, release)

    def supports(self, updates: Collection[Update]) -> bool:
        """Whether it is known to support these levels."""
        known = [role.ranges for role in self.roles if not isinstance(role.ranges, Unknown)]
        if not known:
            return not updates
        return all(supports(ranges, update) for update in updates for ranges in known)


def supports(ranges: Ranges, update: Update) -> bool:
    """Whether the level is not too high. A level that is too low is a matter of the log, and has its own rule."""
    _, highest = ranges.get(update.feature, LACKS_IT)
    return update.level <= highest


def find_release(ranges: Ranges | Unknown) -> str | Unknown:
    """The release of a node with these ranges. One that is newer than all known ones counts as the latest."""
    if isinstance(ranges, Unknown):
        return ranges
    _, highest = ranges.get(METADATA_VERSION, LACKS_IT)
    if highest > max(known_metadata_versions()):
        return RELEASES[-1]
    return infer_release(ranges) or Unknown("it registered no metadata.version", inherent=True)


@cache
def find_release_ranges(release: str) -> Ranges:
    """What a release supports. Before controllers registered, metadata.version was the only feature."""
    if release in REGISTERING_RELEASES:
        return registered_features(release)
    levels = [level for level, version in known_metadata_versions().items() if is_since(release, version.release)]
    features = registered_features(RELEASES[-1]) if is_since(release, RELEASES[-1]) else {}
    return {**features, METADATA_VERSION: (min(levels), max(levels))}
