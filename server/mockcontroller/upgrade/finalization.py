"""Predicts how a leader responds to a feature update, by the validation that the mock itself uses."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial

from kafkaproto.constants import UpgradeType
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.releases import (
    ELIGIBLE_LEADER_REPLICAS_VERSION,
    KRAFT_VERSION,
    METADATA_VERSION,
    RELEASES,
    is_since,
    release_facts,
)
from mockcontroller.decisions.features.validation import FeatureContext, Update
from mockcontroller.decisions.release_changes import KRAFT_VERSION_UPGRADE
from mockcontroller.metadata.brokers import BrokerRegistration, Brokers
from mockcontroller.metadata.configs import Configs
from mockcontroller.metadata.features import FinalizedFeatures
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.registrations import ControllerRegistration, FeatureRange, Registrations
from mockcontroller.options.behaviour import VANILLA, Behaviour
from mockcontroller.upgrade.blockers import Blocker, Report, UpgradeContext, find_blockers
from mockcontroller.upgrade.facts import ClusterFacts, Ranges
from mockcontroller.upgrade.members import find_release
from mockcontroller.upgrade.rules.conversion import converts_quorum
from mockcontroller.upgrade.rules.min_isr import compare_min_isr
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown

_NO_NODE = -1
"""As the id of the deciding node, it makes validation check the leader like any other controller."""


def select_updates(situation: Situation) -> list[Update]:
    """The levels that the plan raises, metadata.version first."""
    omitted = set()
    if not converts_quorum(situation):
        omitted.add(KRAFT_VERSION)
    if not compare_min_isr(situation).safe:
        omitted.add(ELIGIBLE_LEADER_REPLICAS_VERSION)
    raised = [update for update in situation.goal.updates if situation.raises(update.feature)]
    selected = [update for update in raised if update.feature not in omitted]
    return sorted(selected, key=lambda update: update.feature != METADATA_VERSION)


def select_downgrades(situation: Situation) -> list[Update]:
    """The levels that a lower target lowers. Older binaries would exit on a feature that stayed at its level."""
    targets = {update.feature: update.level for update in situation.goal.updates}
    downgrades = []
    for feature, level in situation.levels.items():
        if targets.get(feature, 0) < level:
            downgrades.append(Update(feature, targets.get(feature, 0), UpgradeType.SAFE_DOWNGRADE))
    return sorted(downgrades, key=lambda update: update.feature != METADATA_VERSION)


def list_judged_updates(situation: Situation) -> Sequence[Update]:
    """The updates that the verdict is about."""
    goal = situation.goal
    if situation.is_downgrade and goal.downgrade:
        return select_downgrades(situation)
    if situation.is_downgrade or goal.predicts_kafka:
        return goal.updates
    return select_updates(situation)


def validate(situation: Situation, updates: Sequence[Update], leader_id: int | None) -> Report:
    """Everything that blocks these updates while this controller leads, or that would not survive them."""
    features, context = build_contexts(situation, leader_id)
    return find_blockers(features, updates, context)


def build_contexts(situation: Situation, leader_id: int | None) -> tuple[FeatureContext, UpgradeContext]:
    """The situation as the mock's validation takes it."""
    facts = situation.facts
    leader = None if leader_id is None else facts.controllers.get(leader_id)
    patched = any(controller.patched for controller in facts.controllers.values())
    release = None
    if leader is not None:
        patched = leader.patched
        release = _find_known_release(leader.ranges)
    features = FeatureContext(
        image=_build_image(situation),
        facts=release_facts(RELEASES[-1]),
        node_id=_NO_NODE,
        static_voters=tuple(sorted(situation.list_configured_voters(_NO_NODE if leader_id is None else leader_id))),
        patched=patched,
        silent_voters=_find_silent_voters(situation, leader_id),
        release=release,
        advertised=_find_unregistered_ranges(situation, leader_id),
    )
    context = UpgradeContext(
        voters=situation.voter_ids,
        behaviour=Behaviour(escalate=True) if patched else VANILLA,
        is_connected=partial(_is_running, facts),
        rules=situation.goal.config_rules,
        connection=situation.connection,
        topic_names=facts.topic_names,
    )
    return features, context


def validate_under_each_voter(situation: Situation, updates: Sequence[Update]) -> Mapping[int, Report]:
    """The report for each voter as the leader. Voters that decide alike share one."""
    reports: dict[int, Report] = {}
    reports_by_kind: dict[object, Report] = {}
    for member in situation.voting_members:
        controller = member.controller
        assert controller is not None
        listed = situation.list_configured_voters(member.node_id)
        # A leader needs no registration of its own, so one without is a kind of its own.
        lacks_registration = controller.registered is None or controller.decommissioned
        exempt_id = member.node_id if lacks_registration else None
        kind = listed, controller.patched, _find_known_release(controller.ranges), exempt_id
        if kind not in reports_by_kind:
            reports_by_kind[kind] = validate(situation, updates, member.node_id)
        reports[member.node_id] = reports_by_kind[kind]
    return reports


def find_obstacles(situation: Situation, updates: Sequence[Update]) -> tuple[Blocker, ...]:
    """What blocks these updates under any leader."""
    reports = list(validate_under_each_voter(situation, updates).values())
    obstacles: dict[object, Blocker] = {}
    for report in reports or [validate(situation, updates, None)]:
        for blocker in report.obstacles:
            obstacles.setdefault((blocker.update, blocker.found.reason), blocker)
    return tuple(obstacles.values())


def _find_known_release(ranges: Ranges | Unknown) -> str | None:
    release = find_release(ranges)
    return None if isinstance(release, Unknown) else release


def _is_running(facts: ClusterFacts, controller_id: int) -> bool | None:
    controller = facts.controllers.get(controller_id)
    if controller is None or isinstance(controller.running, Unknown):
        return None
    return controller.running


def _find_silent_voters(situation: Situation, leader_id: int | None) -> frozenset[int]:
    """The voters that cannot have reported their kraft.version range to the leader."""
    silent = set()
    for voter_id in situation.voter_ids & situation.facts.controllers.keys():
        controller = situation.facts.controllers[voter_id]
        release = _find_known_release(controller.ranges) or RELEASES[-1]
        if not controller.has_reported or not is_since(release, KRAFT_VERSION_UPGRADE):
            silent.add(voter_id)
    return frozenset(silent - {leader_id})


def _find_unregistered_ranges(situation: Situation, leader_id: int | None) -> dict[int, Ranges]:
    """The real ranges that count instead of a registration.

    A leader checks its own. Kafka does not check a controller that is unregistered or decommissioned, but if that one
    is to run, it must survive the update.
    """
    ranges = {}
    for node_id, member in situation.members.items():
        controller = member.controller
        if controller is None or isinstance(controller.ranges, Unknown):
            continue
        is_active = node_id == leader_id and controller.running is True
        is_unchecked = controller.registered is None or isinstance(controller.registered, Unknown)
        is_endangered = not member.supports(situation.goal.updates) and (is_unchecked or controller.decommissioned)
        if is_active or is_endangered:
            ranges[node_id] = controller.ranges
    return ranges


def _build_image(situation: Situation) -> Image:
    """An image with just what feature validation and the config audit read."""
    facts = situation.facts
    image = Image()
    image.features = FinalizedFeatures(situation.levels)
    if not isinstance(facts.log, Unknown):
        image.features.migration_state = facts.log.migration_state
    if facts.quorum.is_dynamic is True and not isinstance(facts.quorum.voters, Unknown):
        image.quorum.kraft_version = 1
        image.quorum.recorded_voters = facts.quorum.voters
    image.brokers = Brokers(_build_broker_registrations(facts))
    image.registrations = Registrations(_build_controller_registrations(situation))
    if situation.goal.config_rules is not None and not isinstance(facts.dynamic_configs, Unknown):
        image.configs = Configs(facts.dynamic_configs)
    return image


def _build_broker_registrations(facts: ClusterFacts) -> dict[int, BrokerRegistration]:
    registrations = {}
    for node_id, broker in facts.brokers.items():
        if not isinstance(broker.ranges, Unknown):
            registrations[node_id] = BrokerRegistration(
                broker_id=node_id,
                epoch=0,
                incarnation_id=ZERO_UUID,
                features=_list_features(broker.ranges),
                fenced=broker.fenced,
                static_configs=broker.registered_configs,
            )
    return registrations


def _build_controller_registrations(situation: Situation) -> dict[int, ControllerRegistration]:
    registrations = {}
    for node_id, controller in situation.facts.controllers.items():
        ranges = controller.registered
        if ranges is None:
            continue
        if isinstance(ranges, Unknown):
            # It is reported as not checked. As a missing registration, it would be reported as a blocker too.
            ranges = {update.feature: (0, update.level) for update in situation.goal.updates}
        registrations[node_id] = ControllerRegistration(node_id, ZERO_UUID, False, (), _list_features(ranges))
    return registrations


def _list_features(ranges: Ranges) -> tuple[FeatureRange, ...]:
    return tuple(FeatureRange(name, lowest, highest) for name, (lowest, highest) in ranges.items())
