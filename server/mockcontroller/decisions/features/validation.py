"""Decides whether features can be finalized at the wanted levels, and what stands against it (requirements D2, F1, F2).

``refusals`` finds everything that stands against an update, in the order in which real controllers of 4.0 to 4.4 check
it. A request is refused for the first reason, and a report names all. These are the checks for each feature:

1. The upgrade type is known, and the level is not below 0.
2. The deciding node supports the level.
3. Every registered broker supports it, fenced or not.
4. From metadata.version 15 on, every other registered controller supports it, and every id in the node's own
   ``controller.quorum.voters`` is registered.
5. The level goes in the direction that the upgrade type says.
6. metadata.version and kraft.version don't go back in a way that could lose something. Any other feature is known to
   the release, and what it depends on is finalized or among the updates.

A patched node skips registered controllers that don't count, as if they were absent. Only
``registrations.counts_for_upgrades`` decides which ones count. A node without a feature supports level 0 of it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from kafkaproto.constants import UpgradeType
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, ReleaseFacts
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.registrations import FeatureRange

LACKS_IT = (0, 0)
"""The range of a node that does not have the feature. A node that says 0–0 is treated the same."""


_UPGRADE_TYPES = frozenset(int(upgrade_type) for upgrade_type in UpgradeType)


class Cause(StrEnum):
    """The kinds of things that can stand against an update."""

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


@dataclass(frozen=True, slots=True)
class Update:
    """A wanted level. ``upgrade_type`` is the number that was sent, which may be none of Kafka's."""

    feature: str
    level: int
    upgrade_type: int = UpgradeType.UPGRADE

    def refused(self, reason: str) -> str:
        """One line, with the feature, the level, and what stands against it."""
        return f"{self.feature} can't be set to level {self.level}: {reason}"


@dataclass(frozen=True, slots=True)
class FeatureContext:
    """What a decision is based on. ``static_voters`` is the deciding node's own ``controller.quorum.voters``."""

    image: Image
    facts: ReleaseFacts
    node_id: int
    static_voters: tuple[int, ...] = ()
    patched: bool = True

    def level(self, feature: str) -> int:
        """The finalized level, or 0 if there is none. That of kraft.version is recorded with the quorum."""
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
            registration
            for registration in self.image.registrations
            if registration != self.node_id and not self.counts(registration)
        )


@dataclass(frozen=True, slots=True)
class Rejection:
    """One thing that stands against one update.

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
        """What stands against the update. If it is a node, the text has its range."""
        return _REASONS[self.cause].format(
            level=self.update.level,
            type=self.update.upgrade_type,
            node=self.node_id,
            support=_support(self.supported),
            current=self.current,
            needs=f"{self.needs[0]} at level {self.needs[1]}" if self.needs else "",
            version=f" ({self.needs_version})" if self.needs_version else "",
            safe="" if self.update.upgrade_type == UpgradeType.UNSAFE_DOWNGRADE else ", as metadata might get lost",
        )


_REASONS: Mapping[Cause, str] = {
    Cause.UPGRADE_TYPE: "there is no upgrade type {type}",
    Cause.LEVEL: "levels begin at 0",
    Cause.LOCAL: "the active controller {node} {support}",
    Cause.BROKER: "broker {node} {support}",
    Cause.CONTROLLER: "controller {node} {support}",
    Cause.NOT_REGISTERED: "controller {node} is in controller.quorum.voters and has not registered, so nobody knows "
    "what it supports",
    Cause.DIRECTION: "it is at level {current}, which an update of type {type} does not go from to {level}",
    Cause.WAY_BACK: "there is no way back from level {current}{safe}",
    Cause.UNKNOWN_FEATURE: "the active controller {node} knows no such feature",
    Cause.DEPENDENCY: "it needs {needs}{version}",
}


def _support(supported: tuple[int, int] | None) -> str:
    if supported is None or supported == LACKS_IT:
        return "does not have this feature"
    return f"supports only level {supported[0]} to {supported[1]}"


def find_rejections(situation: FeatureContext, updates: Sequence[Update]) -> Iterator[Rejection]:
    """Everything that stands against these updates, in the order of the checks. If there is nothing, they can be made.

    A check is made only if the feature has passed those before it. But every node that doesn't support the level is
    named.
    """
    wanted = sort_updates(updates)
    proposed = {**situation.image.features, **{update.feature: update.level for update in wanted}}
    asked = list(_asked(situation))
    for update in wanted:
        found = False
        for refusal in _unsupported(asked, update):
            found = True
            yield refusal
        if not found:
            yield from _against_rules(situation, update, proposed)


def sort_updates(updates: Iterable[Update]) -> list[Update]:
    """The updates in the order in which a real controller goes through them, which is that of a Java hash map.

    The order decides which refusal is the first, and in which order the records are written. If a feature is there
    twice, the last update counts.
    """
    last = {update.feature: update for update in updates}
    buckets = 16
    while len(last) > buckets * 3 // 4:
        buckets *= 2
    return sorted(last.values(), key=lambda update: _spread(update.feature) & (buckets - 1))


def _spread(text: str) -> int:
    value = 0
    raw = text.encode("utf-16-be", "surrogatepass")
    for at in range(0, len(raw), 2):
        value = (value * 31 + int.from_bytes(raw[at : at + 2], "big")) & 0xFFFFFFFF
    return value ^ (value >> 16)


def _unsupported(asked: Sequence[_Asked], update: Update) -> Iterator[Rejection]:
    if update.upgrade_type not in _UPGRADE_TYPES:
        yield Rejection(update, Cause.UPGRADE_TYPE)
    elif update.level < 0:
        yield Rejection(update, Cause.LEVEL)
    else:
        for cause, node_id, ranges in asked:
            supported = None if ranges is None else ranges.get(update.feature, LACKS_IT)
            if supported is None or not supported[0] <= update.level <= supported[1]:
                yield Rejection(update, cause, node_id, supported)


class _Asked(NamedTuple):
    """A node with a say: the cause that it is where it refuses, and what it supports, ``None`` where nobody knows."""

    cause: Cause
    node_id: int
    supported: Mapping[str, tuple[int, int]] | None


def _asked(situation: FeatureContext) -> Iterator[_Asked]:
    """In the order of the checks."""
    yield _Asked(Cause.LOCAL, situation.node_id, situation.facts.feature_ranges())
    for broker_id, broker in situation.image.brokers.items():
        yield _Asked(Cause.BROKER, broker_id, _supported(broker.features))
    if not situation.asks_controllers:
        return
    seen = {situation.node_id}
    for controller_id, controller in situation.image.registrations.items():
        if controller_id != situation.node_id and situation.counts(controller_id):
            seen.add(controller_id)
            yield _Asked(Cause.CONTROLLER, controller_id, _supported(controller.features))
    for voter_id in sorted(situation.static_voters):
        if voter_id not in seen:
            yield _Asked(Cause.NOT_REGISTERED, voter_id, None)


def _supported(features: Iterable[FeatureRange]) -> Mapping[str, tuple[int, int]]:
    """What a registration says by feature; of a repeated name the last entry counts, as in Kafka's map."""
    return {feature.name: (feature.lowest, feature.highest) for feature in features}


def _against_rules(situation: FeatureContext, update: Update, proposed: Mapping[str, int]) -> Iterator[Rejection]:
    current = situation.level(update.feature)
    upgrade = update.upgrade_type == UpgradeType.UPGRADE
    if (update.level < current and upgrade) or (update.level > current and not upgrade):
        yield Rejection(update, Cause.DIRECTION, current=current)
    elif update.level < current and not can_downgrade(situation.facts, update.feature, current, update.level):
        yield Rejection(update, Cause.WAY_BACK, current=current)
    elif update.feature in (METADATA_VERSION, KRAFT_VERSION):
        return
    elif update.feature not in situation.facts.features:
        yield Rejection(update, Cause.UNKNOWN_FEATURE, situation.node_id)
    else:
        lowest = situation.facts.metadata_versions[0].level
        if update.level >= 1 and proposed.get(METADATA_VERSION, 0) < lowest:
            # Kafka looks at this before the feature's own dependencies, and before it comes to metadata.version.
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
