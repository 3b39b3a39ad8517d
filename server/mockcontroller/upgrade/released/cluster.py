"""`Upgrade`, the released form of a situation, and its conversion to facts and a goal."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from kafkaproto.protocol.releases import (
    KRAFT_VERSION,
    METADATA_VERSION,
    infer_release,
    is_since,
    known_metadata_versions,
)
from mockcontroller.decisions.features.validation import LACKS_IT, FeatureContext, Update, range_map
from mockcontroller.decisions.release_changes import KRAFT_VERSION_UPGRADE
from mockcontroller.metadata.image import Image
from mockcontroller.upgrade.blockers import Role, UpgradeContext
from mockcontroller.upgrade.facts import ClusterFacts, Controller, Gap, StaticConfig
from mockcontroller.upgrade.finalization import build_contexts
from mockcontroller.upgrade.goal import Goal
from mockcontroller.upgrade.image_facts import build_controller, build_facts
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import capitalize, format_names

__all__ = ["Member", "Properties", "Upgrade", "format_names"]

Properties = Mapping[str, str | None]

_NO_VALUE = Unknown("no value was given", inherent=True)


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

    facts: ClusterFacts | None = field(default=None, repr=False, compare=False)
    """The result of an inspection, which has learned more than the other fields can hold."""

    @classmethod
    def of(cls, situation: Situation, image: Image) -> Upgrade:
        """The released form of an inspected cluster."""
        facts, goal = situation.facts, situation.goal
        features, context = build_contexts(situation, facts.quorum.leader_id)
        image = image.clone()
        image.features = features.image.features
        image.features.has_legacy_record = situation.log.has_legacy_level
        if all(isinstance(controller.running, Unknown) for controller in facts.controllers.values()):
            context = replace(context, is_connected=None)
        properties = {}
        for node_id, config in facts.static_configs.items():
            if not isinstance(config.next, Unknown):
                properties[node_id] = {name: _hide_unknown(value) for name, value in config.next.items()}
        return cls(
            features=replace(features, image=image),
            context=context,
            updates=goal.updates,
            version=goal.release_version,
            leader_id=facts.quorum.leader_id,
            gone=frozenset(goal.gone),
            properties=properties,
            listed_voters={node_id: situation.list_configured_voters(node_id) for node_id in properties},
            assumptions=facts.assumptions,
            unchecked=tuple(f"{capitalize(gap.subject)}: {gap.unknown.reason}." for gap in facts.gaps),
            cluster_id=_hide_unknown(facts.cluster_id),
            facts=facts,
        )

    @cached_property
    def situation(self) -> Situation:
        goal = Goal(
            release_version=self.version,
            explicit_updates=self.updates,
            gone=self.gone,
            config_rules=self.context.rules,
            predicts_kafka=True,
        )
        return Situation(self.facts or self._convert_to_facts(), goal)

    def _convert_to_facts(self) -> ClusterFacts:
        features = self.features
        image = self.image.clone()
        image.abort_transaction()
        leader_id = self.leader_id
        if leader_id is None and features.node_id >= 0:
            leader_id = features.node_id
        facts = build_facts(image, self.context.voters, leader_id)
        static_voters = frozenset(features.static_voters)
        node_ids = {*facts.controllers, *facts.brokers}
        lists = {node_id: self.listed_voters.get(node_id, static_voters) for node_id in node_ids}
        configs = {}
        for node_id, values in self.properties.items():
            properties = {name: _NO_VALUE if value is None else value for name, value in values.items()}
            configs[node_id] = StaticConfig(properties, properties)
        facts = replace(
            facts,
            cluster_id=facts.cluster_id if self.cluster_id is None else self.cluster_id,
            quorum=replace(facts.quorum, declared_voter_ids=static_voters, planned_lists=lists),
            static_configs=configs,
            gaps=tuple(map(_convert_to_gap, self.unchecked)),
            assumptions=self.assumptions,
            connection=self.context.connection,
        )
        controller_ids = static_voters.union(facts.controllers, *lists.values())
        controllers = (facts.controllers.get(node_id) or build_controller(node_id) for node_id in controller_ids)
        return facts.with_controllers(*map(self._observe, controllers))

    def _observe(self, controller: Controller) -> Controller:
        features, node_id = self.features, controller.node_id
        advertised = {features.node_id: features.facts.feature_ranges(), **features.advertised}
        running = node_id == features.node_id or self.context.is_running(node_id)
        if running is not None:
            controller = replace(controller, running=running, caught_up=running)
        return replace(
            controller,
            ranges=advertised.get(node_id, controller.ranges),
            patched=features.patched,
            has_reported=node_id not in features.silent_voters,
            last_fetch_age_ms=self.fetch_ages_ms.get(node_id),
        )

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

    @property
    def final_release(self) -> str:
        """The oldest release that a voter runs after the rolling restart."""
        return self.situation.final_release

    @property
    def converts_quorum(self) -> bool:
        """Whether ``upgrade --release-version`` makes a static quorum dynamic."""
        return self.raises(KRAFT_VERSION) and is_since(self.final_release, KRAFT_VERSION_UPGRADE)

    def crosses(self, release: str) -> bool:
        """Whether the upgrade may take a node from before that release to it or beyond."""
        return self.situation.crosses(release)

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


def _hide_unknown(value: str | Unknown) -> str | None:
    return None if isinstance(value, Unknown) else value


def _convert_to_gap(sentence: str) -> Gap:
    subject, _, reason = sentence.removesuffix(".").partition(": ")
    return Gap(subject, Unknown(reason or "unknown"))
