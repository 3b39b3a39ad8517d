"""Validates feature updates.

``find_rejections`` returns every reason to reject an update, in the order in which real controllers check. A response
names the first reason, and a report names all. The checks for each feature are:

1. The upgrade type is known, and the level is not negative.
2. The active controller supports the level.
3. Every registered broker supports it, fenced or not.
4. From metadata.version 15 on, every other registered controller supports it, and every id in the active controller's
   ``controller.quorum.voters`` is registered.
5. The direction of the change matches the upgrade type.
6. metadata.version: no metadata is lost, and before 4.0 no ZooKeeper migration is in progress. kraft.version, from 4.1
   on: it is not lowered, and each voter has reported its support to the leader. Any other feature, from 4.0 on: it is
   known, and its dependencies are finalized or among the updates.

A patched controller skips decommissioned registrations. A node without a feature supports only level 0 of it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple

from kafkaproto.constants import UpgradeType
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL, FEATURE_RECORDS_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, ReleaseFacts, is_since
from mockcontroller.decisions.java_hash import hash_string
from mockcontroller.decisions.release_changes import ATOMIC_FEATURE_UPDATES, KRAFT_ONLY, KRAFT_VERSION_UPGRADE
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.registrations import FeatureRange

LACKS_IT = (0, 0)
"""The range of a node that does not have the feature. A node that says 0–0 is treated the same."""


_UPGRADE_TYPES = frozenset(int(upgrade_type) for upgrade_type in UpgradeType)


class Cause(StrEnum):
    """Why an update is rejected."""

    UPGRADE_TYPE = "upgrade-type"
    LEVEL = "level"
    LOCAL = "local"
    BROKER = "broker"
    CONTROLLER = "controller"
    NOT_REGISTERED = "not-registered"
    DIRECTION = "direction"
    WAY_BACK = "way-back"
    UNKNOWN_FEATURE = "unknown-feature"
    DEPENDENCY = "dependency"
    MIGRATION = "migration"
    SILENT_VOTER = "silent-voter"
    TOO_OLD = "too-old"
    LEVEL_FLOOR = "level-floor"


@dataclass(frozen=True, slots=True)
class Update:
    """A requested level. ``upgrade_type`` is the number that was sent, which may be none of Kafka's."""

    feature: str
    level: int
    upgrade_type: int = UpgradeType.UPGRADE

    def refused(self, reason: str) -> str:
        """One line, with the feature, the level, and the reason."""
        return f"{self.feature} can't be set to level {self.level}: {reason}"


@dataclass(frozen=True, slots=True)
class FeatureContext:
    """What a decision is based on. ``static_voters`` is the deciding node's own ``controller.quorum.voters``."""

    image: Image
    facts: ReleaseFacts
    node_id: int
    static_voters: tuple[int, ...] = ()
    patched: bool = True
    silent_voters: frozenset[int] = frozenset()
    """Voters that have not reported their kraft.version range to the current leader."""
    release: str | None = None
    """The release whose rules apply, if not that of ``facts``."""
    advertised: Mapping[int, Mapping[str, tuple[int, int]]] = field(default_factory=dict)
    """Ranges from the ApiVersions responses of controllers. They take precedence over registrations."""

    def is_since(self, release: str) -> bool:
        """Whether the rules of that release, or of a later one, apply."""
        return is_since(self.release or self.facts.release, release)

    def is_raft_feature(self, feature: str) -> bool:
        """Whether the raft layer finalizes the feature, rather than a FeatureLevelRecord."""
        return feature == KRAFT_VERSION and self.is_since(KRAFT_VERSION_UPGRADE)

    def level(self, feature: str) -> int:
        """The level in effect, or 0 if there is none. That of kraft.version is recorded with the quorum."""
        if feature == KRAFT_VERSION:
            return self.image.quorum.kraft_version
        return self.image.features.get(feature, 0)

    @property
    def asks_controllers(self) -> bool:
        """Whether controllers register at this metadata.version, so that they can be asked."""
        return self.image.features.at_least(CONTROLLER_REGISTRATION_LEVEL)

    def counts(self, controller_id: int) -> bool:
        """Whether a registered controller counts in decisions. On an unpatched node each one does."""
        return not self.patched or self.image.registrations.counts_for_upgrades(controller_id)

    def skipped(self) -> tuple[int, ...]:
        """Registered controllers that don't count, because they are decommissioned. In ascending order."""
        if not self.asks_controllers:
            return ()
        return tuple(
            controller_id
            for controller_id in self.image.registrations
            if controller_id != self.node_id and not self.counts(controller_id)
        )


@dataclass(frozen=True, slots=True)
class Rejection:
    """One reason to reject one update.

    If it is a node, ``node_id`` and ``supported`` are set. ``supported`` has the lowest and highest level, or is
    ``None`` if nothing is known. If it is a dependency, ``needs`` has the feature and the level that are needed, and
    ``needs_version`` the name of that level if it is one of metadata.version.
    """

    update: Update
    cause: Cause
    node_id: int | None = None
    supported: tuple[int, int] | None = None
    current: int = 0
    needs: tuple[str, int] | None = None
    needs_version: str = ""

    @property
    def text(self) -> str:
        """One line, like that of `Update.refused`."""
        return self.update.refused(self.reason)

    @property
    def reason(self) -> str:
        """The reason as text, with the range if a node is the cause."""
        return _REASONS[self.cause].format(
            level=self.update.level,
            type=self.update.upgrade_type,
            node=self.node_id,
            support=_support(self.supported),
            current=self.current,
            direction="a downgrade" if self.update.level < self.current else "an upgrade",
            needs=f"{self.needs[0]} at level {self.needs[1]}" if self.needs else "",
            version=f" ({self.needs_version})" if self.needs_version else "",
            safe="" if self.update.upgrade_type == UpgradeType.UNSAFE_DOWNGRADE else ", as metadata might get lost",
        )


_REASONS: Mapping[Cause, str] = {
    Cause.UPGRADE_TYPE: "invalid upgrade type {type}",
    Cause.LEVEL: "levels begin at 0",
    Cause.LOCAL: "the active controller {node} {support}",
    Cause.BROKER: "broker {node} {support}",
    Cause.CONTROLLER: "controller {node} {support}",
    Cause.NOT_REGISTERED: "controller {node} is in controller.quorum.voters and has not registered, so its supported "
    "levels are unknown",
    Cause.DIRECTION: "it is at level {current}, so this would be {direction}",
    Cause.WAY_BACK: "it cannot be downgraded from level {current}{safe}",
    Cause.UNKNOWN_FEATURE: "the active controller {node} knows no such feature",
    Cause.DEPENDENCY: "it needs {needs}{version}",
    Cause.MIGRATION: "the migration from ZooKeeper is not finalized",
    Cause.SILENT_VOTER: "voter {node} has not reported support for it to the current leader",
    Cause.LEVEL_FLOOR: "Kafka 4.0 and later fail to start on a log that has a metadata.version below 7 (3.3-IV3)",
    Cause.TOO_OLD: f"the lowest level that can be finalized is {FEATURE_RECORDS_LEVEL}",
}


def _support(supported: tuple[int, int] | None) -> str:
    if supported is None or supported == LACKS_IT:
        return "does not have this feature"
    return f"supports only level {supported[0]} to {supported[1]}"


def find_rejections(situation: FeatureContext, updates: Sequence[Update]) -> Iterator[Rejection]:
    """Every reason to reject these updates, in the order of the checks.

    A check is made only if the feature has passed those before it. But every node that doesn't support the level is
    named.
    """
    wanted = sort_updates(updates)
    proposed = {**situation.image.features, **{update.feature: update.level for update in wanted}}
    requested = list(_iter_node_ranges(situation))
    for update in wanted:
        found = False
        for rejection in _unsupported(requested, update):
            found = True
            yield rejection
        if not found:
            yield from _against_rules(situation, update, proposed)


def sort_updates(updates: Iterable[Update]) -> list[Update]:
    """The updates in the order in which a real controller goes through them, which is that of a Java hash map.

    The order decides which rejection is the first, and in which order the records are written. If a feature is there
    twice, the last update counts.
    """
    last = {update.feature: update for update in updates}
    buckets = 16
    while len(last) > buckets * 3 // 4:
        buckets *= 2
    return sorted(last.values(), key=lambda update: _spread(update.feature) & (buckets - 1))


def _spread(text: str) -> int:
    value = hash_string(text)
    return value ^ (value >> 16)


def _unsupported(requested: Sequence[_Asked], update: Update) -> Iterator[Rejection]:
    if update.upgrade_type not in _UPGRADE_TYPES:
        yield Rejection(update, Cause.UPGRADE_TYPE)
    elif update.level < 0:
        yield Rejection(update, Cause.LEVEL)
    else:
        for cause, node_id, ranges in requested:
            supported = None if ranges is None else ranges.get(update.feature, LACKS_IT)
            if supported is None or not supported[0] <= update.level <= supported[1]:
                yield Rejection(update, cause, node_id, supported)


class _Asked(NamedTuple):
    """A node whose ranges are checked. ``supported`` is ``None`` if they are unknown."""

    cause: Cause
    node_id: int
    supported: Mapping[str, tuple[int, int]] | None


def _iter_node_ranges(situation: FeatureContext) -> Iterator[_Asked]:
    """In the order of the checks."""
    yield _Asked(Cause.LOCAL, situation.node_id, situation.facts.feature_ranges())
    for broker_id, broker in situation.image.brokers.items():
        yield _Asked(Cause.BROKER, broker_id, range_map(broker.features))
    for controller_id, ranges in situation.advertised.items():
        yield _Asked(Cause.CONTROLLER, controller_id, ranges)
    if not situation.asks_controllers:
        return
    seen = {situation.node_id, *situation.advertised}
    for controller_id, controller in situation.image.registrations.items():
        if controller_id not in seen and situation.counts(controller_id):
            seen.add(controller_id)
            yield _Asked(Cause.CONTROLLER, controller_id, range_map(controller.features))
    for voter_id in sorted(situation.static_voters):
        if voter_id not in seen:
            yield _Asked(Cause.NOT_REGISTERED, voter_id, None)


def range_map(features: Iterable[FeatureRange]) -> Mapping[str, tuple[int, int]]:
    """The ranges by feature. For a repeated name the last entry counts, as in Kafka's map."""
    return {feature.name: (feature.lowest, feature.highest) for feature in features}


def _against_rules(situation: FeatureContext, update: Update, proposed: Mapping[str, int]) -> Iterator[Rejection]:
    of_raft = situation.is_raft_feature(update.feature)
    current = situation.level(KRAFT_VERSION) if of_raft else situation.image.features.get(update.feature, 0)
    upgrade = update.upgrade_type == UpgradeType.UPGRADE
    if (update.level < current and upgrade) or (update.level > current and not upgrade):
        yield Rejection(update, Cause.DIRECTION, current=current)
    elif update.feature == METADATA_VERSION:
        if situation.image.features.is_migrating and not situation.is_since(KRAFT_ONLY):
            yield Rejection(update, Cause.MIGRATION)
        elif update.level < FEATURE_RECORDS_LEVEL:
            yield Rejection(update, Cause.TOO_OLD)
        elif not can_downgrade(situation.facts, update.feature, current, update.level):
            yield Rejection(update, Cause.WAY_BACK, current=current)
    elif of_raft:
        if update.level < current:
            yield Rejection(update, Cause.WAY_BACK, current=current)
        elif update.level > current:
            yield from (Rejection(update, Cause.SILENT_VOTER, voter) for voter in sorted(situation.silent_voters))
    elif situation.is_since(ATOMIC_FEATURE_UPDATES):
        yield from _check_dependencies(situation, update, proposed)


def _check_dependencies(situation: FeatureContext, update: Update, proposed: Mapping[str, int]) -> Iterator[Rejection]:
    if update.feature not in situation.facts.features:
        yield Rejection(update, Cause.UNKNOWN_FEATURE, situation.node_id)
    else:
        lowest = situation.facts.metadata_versions[0].level
        if update.level >= 1 and proposed.get(METADATA_VERSION, 0) < lowest:
            # Kafka checks this before the feature's dependencies and before metadata.version.
            yield _depends(situation.facts, update, (METADATA_VERSION, lowest))
            return
        for needs in _dependencies(situation.facts, update).items():
            if proposed.get(needs[0], 0) < needs[1]:
                yield _depends(situation.facts, update, needs)


def _depends(facts: ReleaseFacts, update: Update, needs: tuple[str, int]) -> Rejection:
    known = (version.version for version in facts.metadata_versions if needs == (METADATA_VERSION, version.level))
    return Rejection(update, Cause.DEPENDENCY, needs=needs, needs_version=next(known, ""))


def _dependencies(facts: ReleaseFacts, update: Update) -> Mapping[str, int]:
    levels = facts.features[update.feature].levels
    return next((level.depends for level in levels if level.level == update.level), {})


def can_downgrade(facts: ReleaseFacts, feature: str, current: int, level: int) -> bool:
    """Whether a feature can go back from its current level to a lower one.

    metadata.version can't if metadata would get lost, and kraft.version never can.
    """
    if feature == METADATA_VERSION:
        return not metadata_changed(facts, level, current)
    return feature != KRAFT_VERSION


def metadata_changed(facts: ReleaseFacts, lower: int, higher: int) -> bool:
    """Whether the form of metadata changed anywhere from ``lower`` (exclusive) to ``higher`` (inclusive)."""
    return any(version.metadata_changed for version in facts.metadata_versions if lower < version.level <= higher)
