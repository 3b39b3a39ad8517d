"""What is known about a cluster that is to be upgraded, and about each of its nodes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from kafkaproto.protocol.releases import (
    KRAFT_VERSION,
    METADATA_VERSION,
    infer_release,
    is_since,
    known_metadata_versions,
    release_number,
)
from mockcontroller.decisions.features.validation import LACKS_IT, FeatureContext, Update, range_map
from mockcontroller.decisions.release_changes import KRAFT_VERSION_UPGRADE
from mockcontroller.metadata.image import Image
from mockcontroller.upgrade.blockers import Role, UpgradeContext

Properties = Mapping[str, str | None]


@dataclass(frozen=True, slots=True)
class Member:
    """A broker or a controller. A combined node is two members. ``None`` means unknown."""

    node_id: int
    role: Role
    ranges: Mapping[str, tuple[int, int]] | None
    running: bool | None
    decommissioned: bool = False

    @property
    def is_broker(self) -> bool:
        return self.role in (Role.BROKER, Role.FENCED_BROKER)

    @property
    def is_voter(self) -> bool:
        return self.role in (Role.VOTER, Role.GONE_VOTER)

    @property
    def is_stale(self) -> bool:
        """Whether it is a controller that is neither a voter nor known to be running."""
        return self.role in (Role.STALE, Role.NO_VOTER)

    @property
    def release(self) -> str | None:
        return infer_release(self.ranges or {})

    def predates(self, release: str) -> bool:
        """Whether it may be running an earlier release."""
        return self.ranges is None or not is_since(self.release or release, release)

    def supports(self, updates: Iterable[Update]) -> bool:
        limits = (((self.ranges or {}).get(update.feature, LACKS_IT), update.level) for update in updates)
        return all(level <= highest for (_, highest), level in limits)


@dataclass(frozen=True)
class Upgrade:
    """A cluster, and the ``updates`` to finalize. ``version`` is the ``--release-version`` that stands for them."""

    features: FeatureContext
    context: UpgradeContext
    updates: tuple[Update, ...]
    version: str | None = None
    leader_id: int | None = None
    gone: frozenset[int] = frozenset()
    """The ids that the operator declared permanently gone."""
    properties: Mapping[int, Properties] = field(default_factory=dict, repr=False)
    """The static configs by node id, where they are known. Unknown values are ``None``."""
    listed_voters: Mapping[int, frozenset[int]] = field(default_factory=dict)
    """The ids in each node's ``controller.quorum.voters``, where that is known."""
    assumptions: tuple[str, ...] = ()
    unchecked: tuple[str, ...] = ()
    cluster_id: str | None = None
    """``None`` if it could not be learned or verified."""
    fetch_ages_ms: Mapping[int, int | None] = field(default_factory=dict)
    """The time since each silent node's last fetch, as far as the leader knows."""

    @property
    def image(self) -> Image:
        return self.features.image

    @property
    def level(self) -> int:
        return self.features.level(METADATA_VERSION)

    @property
    def target_level(self) -> int:
        return next((update.level for update in self.updates if update.feature == METADATA_VERSION), self.level)

    @cached_property
    def target_release(self) -> str:
        """The release that introduced the target level."""
        version = known_metadata_versions().get(self.target_level)
        return self.features.facts.release if version is None else version.release

    def raises(self, feature: str) -> bool:
        return any(update.feature == feature and update.level > self.features.level(feature) for update in self.updates)

    def is_gone(self, member: Member) -> bool:
        return member.node_id in self.gone and not member.running

    @cached_property
    def members(self) -> tuple[Member, ...]:
        return (*self._controllers(), *self._brokers())

    @cached_property
    def remaining(self) -> tuple[Member, ...]:
        """The members that are to run after the upgrade."""
        return tuple(member for member in self.members if not member.is_stale and not self.is_gone(member))

    @cached_property
    def outdated(self) -> tuple[Member, ...]:
        """The remaining members that need new binaries, or may."""
        return tuple(member for member in self.remaining if not member.supports(self.updates))

    @cached_property
    def final_release(self) -> str:
        """The oldest release that a voter runs after the rolling restart."""
        releases = [
            self.target_release if member in self.outdated else member.release or self.features.facts.release
            for member in self.remaining
            if member.is_voter
        ]
        return min(releases, key=release_number, default=self.target_release)

    @property
    def converts_quorum(self) -> bool:
        """Whether finalizing makes a static quorum dynamic."""
        return self.raises(KRAFT_VERSION) and is_since(self.final_release, KRAFT_VERSION_UPGRADE)

    def crosses(self, release: str) -> bool:
        """Whether the upgrade may take a node from before that release to it or beyond."""
        return is_since(self.target_release, release) and not is_since(self._oldest_release, release)

    @cached_property
    def _oldest_release(self) -> str:
        releases = ("0" if member.ranges is None else member.release for member in self.outdated)
        return min(filter(None, releases), key=release_number, default=self.target_release)

    @cached_property
    def has_fenced_broker(self) -> bool:
        return any(member.role is Role.FENCED_BROKER for member in self.remaining)

    def _controllers(self) -> Iterator[Member]:
        features, context, registrations = self.features, self.context, self.image.registrations
        advertised = {features.node_id: features.facts.feature_ranges(), **features.advertised}
        for node_id in sorted({*registrations, *context.voters, *features.static_voters}):
            registration = registrations.get(node_id)
            registered = None if registration is None else range_map(registration.features)
            running = node_id == features.node_id or context.is_running(node_id)
            role = Role.VOTER if node_id == features.node_id else context.role_of(node_id)
            marked = registration is not None and registration.decommissioned
            yield Member(node_id, role, advertised.get(node_id, registered), running, marked)

    def _brokers(self) -> Iterator[Member]:
        for node_id, broker in self.image.brokers.items():
            role = Role.FENCED_BROKER if broker.fenced else Role.BROKER
            yield Member(node_id, role, range_map(broker.features), not broker.fenced)


def format_names(noun: str, names: Iterable[object], limit: int = 20) -> str:
    """Such as ``broker 1`` or ``brokers 1, 2``."""
    texts = list(dict.fromkeys(map(str, names)))
    more = f" and {len(texts) - limit} more" if len(texts) > limit else ""
    return f"{noun}{'s' * (len(texts) != 1)} {', '.join(texts[:limit])}{more}"
