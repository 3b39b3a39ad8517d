"""Validates feature updates.

``find_rejections`` returns every reason to reject an update, in the order in which real controllers check. A response
names the first reason, and a report names all. The checks for each feature are:

1. The upgrade type is known, and the level is not negative.
2. The active controller supports the level.
3. Every registered broker supports it, fenced or not.
4. From metadata.version 15 on, every other registered controller supports it, and every id in the active controller's
   ``controller.quorum.voters`` is registered. On Kafka's trunk, every voter of a dynamic quorum is registered too.
5. The direction of the change matches the upgrade type.
6. metadata.version: no metadata is lost, and before 4.0 no ZooKeeper migration is in progress. kraft.version, from 4.1
   on: it is not lowered, and each voter has reported its support to the leader. Any other feature, from 4.0 on: it is
   known, and its dependencies are finalized or among the updates.

A patched controller skips decommissioned registrations. A node without a feature supports only level 0 of it.

The parameter ``situation`` is the deciding controller's state: its metadata image, release and static voters.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple

from kafkaproto.common.constants import UpgradeType
from kafkaproto.kraft.controller_rules.release_changes import (
    ATOMIC_FEATURE_UPDATES,
    IGNORED_KRAFT_VERSION_RECORD,
    KRAFT_ONLY,
    KRAFT_VERSION_UPGRADE,
)
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.java_hash import hash_string, sort_by_hash
from kafkaproto.kraft.metadata.registrations import FeatureRange
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL, FEATURE_RECORDS_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, ReleaseFacts, is_since

LACKS_IT = (0, 0)
"""The range of a node that does not have the feature. A node that advertises 0 to 0 is treated the same."""

_UPGRADE_TYPES = frozenset(int(upgrade_type) for upgrade_type in UpgradeType)


class Cause(StrEnum):
    """Why an update is rejected."""

    UPGRADE_TYPE = "upgrade-type"
    """The upgrade type is unknown."""
    LEVEL = "level"
    """The level is negative."""
    LOCAL = "local"
    """The active controller does not support the level."""
    BROKER = "broker"
    """A broker does not support the level."""
    CONTROLLER = "controller"
    """Another controller does not support the level."""
    NOT_REGISTERED = "not-registered"
    """A static voter has not registered, so its supported levels are unknown."""
    UNREGISTERED_VOTER = "unregistered-voter"
    """The same for a voter of a dynamic quorum, which only Kafka's trunk requires to register."""
    DIRECTION = "direction"
    """An upgrade would lower the level, or a downgrade would raise it."""
    WAY_BACK = "way-back"
    """The feature cannot be downgraded from its current level."""
    UNKNOWN_FEATURE = "unknown-feature"
    """The active controller's release has no such feature."""
    DEPENDENCY = "dependency"
    """The level requires a higher level of another feature."""
    MIGRATION = "migration"
    """A ZooKeeper migration is in progress."""
    SILENT_VOTER = "silent-voter"
    """A voter has not reported its kraft.version range to the current leader."""
    TOO_OLD = "too-old"
    """The metadata.version is below the lowest that can be finalized."""
    LEVEL_FLOOR = "level-floor"
    """The metadata.version is too low for Kafka 4.0 to start. Only the upgrade planner reports this cause."""


@dataclass(frozen=True, slots=True)
class Update:
    """A requested feature level. ``upgrade_type`` is the code that the client sent, which may be invalid."""

    feature: str
    level: int
    upgrade_type: int = UpgradeType.UPGRADE

    def format_rejection(self, reason: str) -> str:
        """Format the message that rejects this update for the given reason."""
        return f"{self.feature} can't be set to level {self.level}: {reason}"


@dataclass(frozen=True, slots=True)
class FeatureContext:
    """The state on which a controller decides feature updates."""

    image: Image
    facts: ReleaseFacts
    node_id: int
    static_voters: tuple[int, ...] = ()
    """The deciding node's own ``controller.quorum.voters``."""
    patched: bool = True
    """Whether the deciding node has the decommission patch."""
    silent_voters: frozenset[int] = frozenset()
    """Voters that have not reported their kraft.version range to the current leader."""
    release: str | None = None
    """The release whose rules apply, if not that of ``facts``."""
    advertised: Mapping[int, Mapping[str, tuple[int, int]]] = field(default_factory=dict)
    """Ranges from the ApiVersions responses of controllers. They take precedence over registrations."""
    follows_trunk: bool = False
    """Whether the voters of a dynamic quorum must have registrations, as on Kafka's trunk."""

    def is_since(self, release: str) -> bool:
        """Return whether the rules of that release, or of a later one, apply."""
        return is_since(self.release or self.facts.release, release)

    def is_raft_feature(self, feature: str) -> bool:
        """Return whether the Raft layer finalizes the feature, rather than a FeatureLevelRecord."""
        return feature == KRAFT_VERSION and self.is_since(KRAFT_VERSION_UPGRADE)

    def level(self, feature: str) -> int:
        """Return the finalized level of a feature, or 0 if it has none. The quorum state holds kraft.version."""
        if feature == KRAFT_VERSION:
            return self.image.quorum.kraft_version
        return self.image.features.get(feature, 0)

    @property
    def asks_controllers(self) -> bool:
        """Whether controllers register at this metadata.version, so that their ranges can be checked."""
        return self.image.features.at_least(CONTROLLER_REGISTRATION_LEVEL)

    def is_counted(self, controller_id: int) -> bool:
        """Return whether a registered controller counts in decisions. On an unpatched node, all of them count."""
        return not self.patched or self.image.registrations.counts_for_upgrades(controller_id)

    def skipped(self) -> tuple[int, ...]:
        """Return the ids of the controllers that don't count because they are decommissioned, in ascending order."""
        if not self.asks_controllers:
            return ()
        return tuple(
            controller_id
            for controller_id in self.image.registrations
            if controller_id != self.node_id and not self.is_counted(controller_id)
        )


@dataclass(frozen=True, slots=True)
class Rejection:
    """A reason to reject an update."""

    update: Update
    cause: Cause
    node_id: int | None = None
    """The node that causes the rejection, if a node does."""
    supported: tuple[int, int] | None = None
    """The lowest and highest level that the node supports, or ``None`` if they are unknown."""
    current: int = 0
    """The feature's current level, if the direction of the change causes the rejection."""
    needs: tuple[str, int] | None = None
    """The feature and level that the update depends on, if a dependency causes the rejection."""
    needs_version: str = ""
    """The name of the level in ``needs``, if it is a metadata.version."""

    @property
    def text(self) -> str:
        """The complete message, with the feature, the level and the reason."""
        return self.update.format_rejection(self.reason)

    @property
    def reason(self) -> str:
        """The reason as text, with the range if a node is the cause."""
        direction = "a downgrade" if self.update.level < self.current else "an upgrade"
        is_unsafe = self.update.upgrade_type == UpgradeType.UNSAFE_DOWNGRADE
        loss_warning = "" if is_unsafe else ", as metadata might get lost"
        return _REASONS[self.cause].format(
            type=self.update.upgrade_type,
            node=self.node_id,
            support=_describe_support(self.supported),
            current=self.current,
            direction=direction,
            dependency=self._describe_dependency(),
            loss_warning=loss_warning,
        )

    def _describe_dependency(self) -> str:
        text = ""
        if self.needs:
            feature, level = self.needs
            text = f"{feature} at level {level}"
        if self.needs_version:
            text += f" ({self.needs_version})"
        return text


_REASONS: Mapping[Cause, str] = {
    Cause.UPGRADE_TYPE: "invalid upgrade type {type}",
    Cause.LEVEL: "levels begin at 0",
    Cause.LOCAL: "the active controller {node} {support}",
    Cause.BROKER: "broker {node} {support}",
    Cause.CONTROLLER: "controller {node} {support}",
    Cause.NOT_REGISTERED: "controller {node} is in controller.quorum.voters and has not registered, so its supported "
    "levels are unknown",
    Cause.UNREGISTERED_VOTER: "voter {node} has not registered, so its supported levels are unknown",
    Cause.DIRECTION: "it is at level {current}, so this would be {direction}",
    Cause.WAY_BACK: "it cannot be downgraded from level {current}{loss_warning}",
    Cause.UNKNOWN_FEATURE: "the active controller {node} knows no such feature",
    Cause.DEPENDENCY: "it needs {dependency}",
    Cause.MIGRATION: "the migration from ZooKeeper is not finalized",
    Cause.SILENT_VOTER: "voter {node} has not reported support for it to the current leader",
    Cause.LEVEL_FLOOR: "Kafka 4.0 and later fail to start on a log that has a metadata.version below 7 (3.3-IV3)",
    Cause.TOO_OLD: f"the lowest level that can be finalized is {FEATURE_RECORDS_LEVEL}",
}


class _NodeRanges(NamedTuple):
    """The feature ranges of a node that must support an update."""

    cause: Cause
    """The cause to report if the node does not support the update."""
    node_id: int
    ranges: Mapping[str, tuple[int, int]] | None
    """The lowest and highest level of each feature, or ``None`` if they are unknown."""


def _describe_support(supported: tuple[int, int] | None) -> str:
    if supported is None or supported == LACKS_IT:
        return "does not have this feature"
    lowest, highest = supported
    return f"supports only level {lowest} to {highest}"


def find_rejections(situation: FeatureContext, updates: Sequence[Update]) -> Iterator[Rejection]:
    """Yield every reason to reject these updates, in the order of the checks.

    A check is made only if the update has passed the preceding checks, except that every node that doesn't support the
    level is reported.
    """
    updates = sort_updates(updates)
    proposed_levels = dict(situation.image.features)
    for update in updates:
        proposed_levels[update.feature] = update.level
    nodes = list(_iter_node_ranges(situation))

    for update in updates:
        is_supported = True
        for rejection in _check_support(nodes, update):
            is_supported = False
            yield rejection
        if is_supported:
            yield from _check_rules(situation, update, proposed_levels)


def sort_updates(updates: Iterable[Update]) -> list[Update]:
    """Sort the updates as a real controller iterates over them, which is in the order of a Java ``HashMap``.

    The order decides which rejection is the first, and in which order the records are written. If a feature appears
    twice, its last update counts.
    """
    by_feature = {update.feature: update for update in updates}
    return [by_feature[name] for name in sort_by_hash(by_feature, hash_string)]


def _check_support(nodes: Sequence[_NodeRanges], update: Update) -> Iterator[Rejection]:
    """Yield the rejections of checks 1 to 4 in the module docstring."""
    if update.upgrade_type not in _UPGRADE_TYPES:
        yield Rejection(update, Cause.UPGRADE_TYPE)
        return
    if update.level < 0:
        yield Rejection(update, Cause.LEVEL)
        return

    for cause, node_id, ranges in nodes:
        if ranges is None:
            yield Rejection(update, cause, node_id)
            continue
        supported = ranges.get(update.feature, LACKS_IT)
        lowest, highest = supported
        if not lowest <= update.level <= highest:
            yield Rejection(update, cause, node_id, supported)


def _iter_node_ranges(context: FeatureContext) -> Iterator[_NodeRanges]:
    """Yield the ranges of every node that must support an update, in the order of the checks."""
    yield _NodeRanges(Cause.LOCAL, context.node_id, context.facts.feature_ranges())
    for broker_id, broker in context.image.brokers.items():
        yield _NodeRanges(Cause.BROKER, broker_id, range_map(broker.features))
    for controller_id, ranges in context.advertised.items():
        yield _NodeRanges(Cause.CONTROLLER, controller_id, ranges)
    if not context.asks_controllers:
        return

    covered_ids = {context.node_id, *context.advertised}
    for controller_id, controller in context.image.registrations.items():
        if controller_id not in covered_ids and context.is_counted(controller_id):
            covered_ids.add(controller_id)
            yield _NodeRanges(Cause.CONTROLLER, controller_id, range_map(controller.features))
    for voter_id in sorted(context.static_voters):
        if voter_id not in covered_ids:
            yield _NodeRanges(Cause.NOT_REGISTERED, voter_id, ranges=None)
    if context.follows_trunk:
        dynamic_ids = {voter.voter_id for voter in context.image.quorum.recorded_voters}
        for voter_id in sorted(dynamic_ids.difference(covered_ids, context.static_voters)):
            yield _NodeRanges(Cause.UNREGISTERED_VOTER, voter_id, ranges=None)


def range_map(features: Iterable[FeatureRange]) -> Mapping[str, tuple[int, int]]:
    """Return the lowest and highest level by feature name. As in Kafka, the last entry of a repeated name counts."""
    return {feature.name: (feature.lowest, feature.highest) for feature in features}


def _check_rules(context: FeatureContext, update: Update, proposed_levels: Mapping[str, int]) -> Iterator[Rejection]:
    """Yield the rejections of checks 5 and 6 in the module docstring."""
    is_raft_feature = context.is_raft_feature(update.feature)
    current = _get_compared_level(context, update.feature)
    is_upgrade = update.upgrade_type == UpgradeType.UPGRADE
    contradicts_type = update.level < current if is_upgrade else update.level > current

    if contradicts_type:
        yield Rejection(update, Cause.DIRECTION, current=current)
    elif update.feature == METADATA_VERSION:
        yield from _check_metadata_version(context, update, current)
    elif is_raft_feature:
        yield from _check_kraft_version(context, update, current)
    elif context.is_since(ATOMIC_FEATURE_UPDATES):
        yield from _check_dependencies(context, update, proposed_levels)


def _get_compared_level(context: FeatureContext, feature: str) -> int:
    """Return the level from which an update goes up or down. Before 4.1, the quorum state is not considered."""
    if context.is_raft_feature(feature):
        return context.level(feature)
    if feature == KRAFT_VERSION and context.is_since(IGNORED_KRAFT_VERSION_RECORD):
        return 0
    return context.image.features.get(feature, 0)


def _check_metadata_version(context: FeatureContext, update: Update, current: int) -> Iterator[Rejection]:
    if context.image.features.is_migrating and not context.is_since(KRAFT_ONLY):
        yield Rejection(update, Cause.MIGRATION)
    elif update.level < FEATURE_RECORDS_LEVEL:
        yield Rejection(update, Cause.TOO_OLD)
    elif not can_downgrade(context.facts, update.feature, current, update.level):
        yield Rejection(update, Cause.WAY_BACK, current=current)


def _check_kraft_version(context: FeatureContext, update: Update, current: int) -> Iterator[Rejection]:
    if update.level < current:
        yield Rejection(update, Cause.WAY_BACK, current=current)
    elif update.level > current:
        for voter_id in sorted(context.silent_voters):
            yield Rejection(update, Cause.SILENT_VOTER, voter_id)


def _check_dependencies(
    context: FeatureContext, update: Update, proposed_levels: Mapping[str, int]
) -> Iterator[Rejection]:
    facts = context.facts
    if update.feature not in facts.features:
        yield Rejection(update, Cause.UNKNOWN_FEATURE, context.node_id)
        return

    # Kafka checks the lowest metadata.version of its release before the feature's own dependencies.
    lowest_level = facts.metadata_versions[0].level
    if update.level >= 1 and proposed_levels.get(METADATA_VERSION, 0) < lowest_level:
        yield _reject_for_dependency(facts, update, METADATA_VERSION, lowest_level)
        return

    for feature, level in _find_dependencies(facts, update).items():
        if proposed_levels.get(feature, 0) < level:
            yield _reject_for_dependency(facts, update, feature, level)


def _reject_for_dependency(facts: ReleaseFacts, update: Update, feature: str, level: int) -> Rejection:
    """Build the rejection of an update that needs ``feature`` at ``level``."""
    version_name = ""
    if feature == METADATA_VERSION:
        version_name = next((version.version for version in facts.metadata_versions if version.level == level), "")
    return Rejection(update, Cause.DEPENDENCY, needs=(feature, level), needs_version=version_name)


def _find_dependencies(facts: ReleaseFacts, update: Update) -> Mapping[str, int]:
    """Return the level of each feature that the update depends on."""
    for feature_level in facts.features[update.feature].levels:
        if feature_level.level == update.level:
            return feature_level.depends
    return {}


def can_downgrade(facts: ReleaseFacts, feature: str, current: int, level: int) -> bool:
    """Return whether a feature can be downgraded from its current level to a lower one.

    metadata.version can't be downgraded if metadata would be lost, and kraft.version can never be downgraded.
    """
    if feature == METADATA_VERSION:
        return not metadata_changed(facts, level, current)
    return feature != KRAFT_VERSION


def metadata_changed(facts: ReleaseFacts, lower: int, higher: int) -> bool:
    """Return whether the metadata format changed at any level from ``lower`` (exclusive) to ``higher`` (inclusive)."""
    return any(version.metadata_changed for version in facts.metadata_versions if lower < version.level <= higher)
