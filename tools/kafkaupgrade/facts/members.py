"""The nodes that stay in the cluster, and the releases that their feature ranges indicate.

``kafkaupgrade`` defines the term *inherent*.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from functools import cache, cached_property

from kafkaproto.kraft.controller_rules.features import LACKS_IT, Update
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
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.node_settings import is_controller_only
from kafkaupgrade.facts.roles import Broker, Controller, Ranges
from kafkaupgrade.facts.unknown import Unknown


@dataclass(frozen=True)
class Member:
    """A Kafka process that stays in the cluster, with the facts of each of its roles.

    ``controller`` and ``broker`` are ``None`` if the process lacks that role, or if the role is stale or gone.
    """

    node_id: int
    controller: Controller | None
    broker: Broker | None
    is_voter: bool
    config: StaticConfig

    @property
    def roles(self) -> tuple[Controller | Broker, ...]:
        """The roles that the process has, with the controller first."""
        return tuple(role for role in (self.controller, self.broker) if role is not None)

    @property
    def states(self) -> list[bool | Unknown]:
        """The facts about whether its roles run, keep up and respond."""
        states = [role.running for role in self.roles]
        if self.controller is not None:
            states.append(self.controller.caught_up)
            if self.controller.responds is not None:
                states.append(self.controller.responds)
        return states

    @property
    def is_down(self) -> bool:
        """Whether the process is not running. A combined node whose broker is only fenced is still running."""
        return self.has_down_role and not any(role.running is True for role in self.roles)

    @property
    def is_paused(self) -> bool:
        """Whether the process is known to be suspended. It then counts as down."""
        return any(role.is_paused for role in self.roles)

    @property
    def has_down_role(self) -> bool:
        """Whether at least one of the roles is known not to be running."""
        return any(role.running is False for role in self.roles)

    @property
    def runs_as_controller(self) -> bool:
        """Whether the controller role is running, in which case ``--gone`` is rejected whatever the broker's state."""
        return self.controller is not None and self.controller.running is True

    @property
    def is_starting_broker(self) -> bool:
        """Whether its broker is fenced but fetches the metadata log, as it does during log recovery."""
        if self.broker is None or is_controller_only(self.config):
            return False
        return self.broker.fenced and self.broker.is_fetching

    @cached_property
    def release(self) -> str | Unknown:
        """The oldest release that any of the roles indicates.

        The roles share their binaries, so the release is unknown only if no role indicates it.
        """
        releases = [find_release(role.ranges) for role in self.roles]
        known_releases = [release for release in releases if isinstance(release, str)]
        return min(known_releases, key=release_number, default=releases[0])

    @property
    def proven_level(self) -> int:
        """A metadata.version that each of the roles has been shown to support, or 0."""
        return min(role.proven_level for role in self.roles)

    @cached_property
    def oldest_possible_release(self) -> str | None:
        """The node's release, or else the release that introduced its proven level. ``None`` if it may run any."""
        if not isinstance(self.release, Unknown):
            return self.release
        versions = known_metadata_versions()
        supported_levels = [level for level in versions if level <= self.proven_level]
        return versions[max(supported_levels)].release if supported_levels else None

    def predates(self, release: str) -> bool:
        """Return whether the node runs an earlier release than this, or may do so."""
        return self.oldest_possible_release is None or not is_since(self.oldest_possible_release, release)

    def supports(self, updates: Collection[Update]) -> bool:
        """Return whether the node is known to support the levels of all these updates."""
        known_ranges = [role.ranges for role in self.roles if not isinstance(role.ranges, Unknown)]
        if not known_ranges and self.oldest_possible_release is not None:
            known_ranges = [find_release_ranges(self.oldest_possible_release)]
        if not known_ranges:
            return not updates
        for ranges in known_ranges:
            if not all(supports(ranges, update) for update in updates):
                return False
        return True


def supports(ranges: Ranges, update: Update) -> bool:
    """Return whether the update's level does not exceed the highest level in the ranges.

    The lowest level is not compared. A level that is too low concerns the metadata log, and has its own rule.
    """
    _, highest = ranges.get(update.feature, LACKS_IT)
    return update.level <= highest


def find_release(ranges: Ranges | Unknown) -> str | Unknown:
    """Return the release of a node with these ranges.

    A release that is newer than every known release counts as the latest known release.
    """
    if isinstance(ranges, Unknown):
        return ranges
    _, highest = ranges.get(METADATA_VERSION, LACKS_IT)
    if highest > max(known_metadata_versions()):
        return RELEASES[-1]
    return infer_release(ranges) or Unknown("it registered no metadata.version", inherent=True)


@cache
def find_release_ranges(release: str) -> Ranges:
    """Return the feature ranges that a release supports."""
    if release in REGISTERING_RELEASES:
        return registered_features(release)

    # A newer release is assumed to have the features of the latest known release. An older release predates
    # controller registration, when metadata.version was the only feature.
    features: Ranges = {}
    if is_since(release, RELEASES[-1]):
        features = registered_features(RELEASES[-1])
    levels = [level for level, version in known_metadata_versions().items() if is_since(release, version.release)]
    return {**features, METADATA_VERSION: (min(levels), max(levels))}
