"""The `Upgrade` class of earlier kafkaproto releases, and its conversion to and from a `Situation`.

``kafkaupgrade`` defines the term *situation*.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from kafkaproto.kraft.controller_rules.features import FeatureContext, Update, range_map
from kafkaproto.kraft.controller_rules.release_changes import KRAFT_VERSION_UPGRADE
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.releases import (
    KRAFT_VERSION,
    METADATA_VERSION,
    infer_release,
    is_since,
    known_metadata_versions,
)
from kafkaupgrade.checks.blocker_report import Role
from kafkaupgrade.checks.blockers import UpgradeContext
from kafkaupgrade.checks.finalization import build_contexts
from kafkaupgrade.facts.cluster import ClusterFacts, Gap, StaticConfig
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.image_facts import build_controller, build_facts
from kafkaupgrade.facts.members import supports
from kafkaupgrade.facts.roles import Controller, Ranges
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.wording import capitalize, format_names

__all__ = ["Member", "Properties", "Upgrade", "format_names"]

Properties = Mapping[str, str | None]
"""The static configs of a node. An unknown value is ``None``."""

_NO_VALUE = Unknown("no value was given", inherent=True)


@dataclass(frozen=True, slots=True)
class Member:
    """A broker or a controller. A combined node is two members.

    ``ranges`` and ``running`` are ``None`` if they are unknown.
    """

    node_id: int
    role: Role
    ranges: Mapping[str, tuple[int, int]] | None
    running: bool | None
    decommissioned: bool = False

    @property
    def is_broker(self) -> bool:
        """Whether it is a broker, fenced or not."""
        return self.role in (Role.BROKER, Role.FENCED_BROKER)

    @property
    def is_voter(self) -> bool:
        """Whether it is a voter, running or not."""
        return self.role in (Role.VOTER, Role.GONE_VOTER)

    @property
    def is_stale(self) -> bool:
        """Whether it is a controller that is neither a voter nor known to be running."""
        return self.role in (Role.STALE, Role.NO_VOTER)

    @property
    def release(self) -> str | None:
        """The release that its ranges indicate, or ``None`` if they indicate none."""
        return infer_release(self.ranges or {})

    def predates(self, release: str) -> bool:
        """Return whether the member may be running an earlier release than this."""
        return self.ranges is None or not is_since(self.release or release, release)

    def supports(self, updates: Iterable[Update]) -> bool:
        """Return whether no update exceeds the highest level that the member is known to support."""
        return all(supports(self.ranges or {}, update) for update in updates)


@dataclass(frozen=True)
class Upgrade:
    """A cluster together with the ``updates`` to finalize.

    ``version`` is the ``--release-version`` that selects those updates, if there is one.
    """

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
    """The cluster id, or ``None`` if it could not be read or verified."""
    fetch_ages_ms: Mapping[int, int | None] = field(default_factory=dict)
    """The time since each silent node's last fetch, as far as the leader knows."""

    facts: ClusterFacts | None = field(default=None, repr=False, compare=False)
    """The result of an inspection, which has more detail than the other fields. If set, the planner uses it instead."""

    @classmethod
    def of(cls, situation: Situation, image: Image) -> Upgrade:
        """Convert the situation of an inspected cluster. The image is not modified."""
        facts = situation.facts
        goal = situation.goal
        features, context = build_contexts(situation, facts.quorum.leader_id)
        if all(isinstance(controller.running, Unknown) for controller in facts.controllers.values()):
            context = replace(context, is_connected=None)

        image = image.clone()
        image.features = features.image.features
        image.features.has_legacy_record = situation.log.has_legacy_level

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
        """The same upgrade as an input for the planner's stages."""
        goal = Goal(
            release_version=self.version,
            explicit_updates=self.updates,
            gone=self.gone,
            config_rules=self.context.rules,
            predicts_kafka=True,
        )
        return Situation(self.facts or self._convert_to_facts(), goal)

    def _convert_to_facts(self) -> ClusterFacts:
        """Build the facts from the other fields, for an upgrade that was not created by an inspection."""
        features = self.features
        image = self.image.clone()
        # The records of an open metadata transaction have not taken effect.
        image.abort_transaction()
        leader_id = self.leader_id
        if leader_id is None and features.node_id >= 0:
            leader_id = features.node_id
        facts = build_facts(image, self.context.voters, leader_id)

        static_voters = frozenset(features.static_voters)
        node_ids = {*facts.controllers, *facts.brokers}
        voter_lists = {node_id: self.listed_voters.get(node_id, static_voters) for node_id in node_ids}
        cluster_id = facts.cluster_id if self.cluster_id is None else self.cluster_id
        facts = replace(
            facts,
            cluster_id=cluster_id,
            quorum=replace(facts.quorum, declared_voter_ids=static_voters, planned_voter_ids=voter_lists),
            static_configs={node_id: _convert_to_static_config(values) for node_id, values in self.properties.items()},
            gaps=tuple(map(_convert_to_gap, self.unchecked)),
            assumptions=self.assumptions,
            connection=self.context.connection,
        )

        controllers = []
        for node_id in static_voters.union(facts.controllers, *voter_lists.values()):
            controller = facts.controllers.get(node_id) or build_controller(node_id)
            controllers.append(self._add_runtime_state(controller))
        return facts.with_controllers(*controllers)

    def _add_runtime_state(self, controller: Controller) -> Controller:
        """Complete the facts about a controller with the state that the image does not show."""
        node_id = controller.node_id
        running = self._is_running(node_id)
        if running is not None:
            controller = replace(controller, running=running, caught_up=running)
        return replace(
            controller,
            ranges=self._collect_advertised_ranges().get(node_id, controller.ranges),
            patched=self.features.patched,
            has_reported_kraft_version=node_id not in self.features.silent_voters,
            last_fetch_age_ms=self.fetch_ages_ms.get(node_id),
        )

    def _is_running(self, controller_id: int) -> bool | None:
        """Return whether a controller is running, or ``None`` if that is unknown. The local node always runs."""
        return controller_id == self.features.node_id or self.context.is_running(controller_id)

    def _collect_advertised_ranges(self) -> dict[int, Ranges]:
        """Return the ranges that the local node and other controllers report for their binaries, by node id."""
        features = self.features
        return {features.node_id: features.facts.feature_ranges(), **features.advertised}

    @property
    def image(self) -> Image:
        """The cluster's metadata image."""
        return self.features.image

    @property
    def level(self) -> int:
        """The finalized metadata.version."""
        return self.features.level(METADATA_VERSION)

    @property
    def target_level(self) -> int:
        """The metadata.version among the updates, or else the finalized metadata.version."""
        for update in self.updates:
            if update.feature == METADATA_VERSION:
                return update.level
        return self.level

    @cached_property
    def target_release(self) -> str:
        """The release that introduced the target level."""
        version = known_metadata_versions().get(self.target_level)
        return self.features.facts.release if version is None else version.release

    def raises(self, feature: str) -> bool:
        """Return whether the updates raise the level of this feature."""
        return any(update.feature == feature and update.level > self.features.level(feature) for update in self.updates)

    def is_gone(self, member: Member) -> bool:
        """Return whether the member was declared gone, and is not known to be running."""
        return member.node_id in self.gone and not member.running

    @cached_property
    def members(self) -> tuple[Member, ...]:
        """All controllers, followed by all brokers."""
        return (*self._iter_controllers(), *self._iter_brokers())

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
        """Return whether the upgrade may take a node from before this release to this release or a later release."""
        return self.situation.crosses(release)

    @cached_property
    def has_fenced_broker(self) -> bool:
        """Whether any remaining broker is fenced."""
        return any(member.role is Role.FENCED_BROKER for member in self.remaining)

    def _iter_controllers(self) -> Iterator[Member]:
        registrations = self.image.registrations
        advertised_ranges = self._collect_advertised_ranges()
        for node_id in sorted({*registrations, *self.context.voters, *self.features.static_voters}):
            registration = registrations.get(node_id)
            registered_ranges = None if registration is None else range_map(registration.features)
            running = self._is_running(node_id)
            role = Role.VOTER if node_id == self.features.node_id else self.context.role_of(node_id)
            yield Member(
                node_id=node_id,
                role=role,
                ranges=advertised_ranges.get(node_id, registered_ranges),
                running=running,
                decommissioned=registration is not None and registration.decommissioned,
            )

    def _iter_brokers(self) -> Iterator[Member]:
        for node_id, broker in self.image.brokers.items():
            role = Role.FENCED_BROKER if broker.fenced else Role.BROKER
            yield Member(node_id, role, ranges=range_map(broker.features), running=not broker.fenced)


def _hide_unknown(value: str | Unknown) -> str | None:
    return None if isinstance(value, Unknown) else value


def _convert_to_static_config(values: Properties) -> StaticConfig:
    properties: dict[str, str | Unknown] = {}
    for name, value in values.items():
        properties[name] = _NO_VALUE if value is None else value
    return StaticConfig(current=properties, next=properties)


def _convert_to_gap(sentence: str) -> Gap:
    """Parse an entry of ``Upgrade.unchecked``, which has the form ``Subject: reason.``"""
    subject, _, reason = sentence.removesuffix(".").partition(": ")
    return Gap(subject, Unknown(reason or "unknown"))
