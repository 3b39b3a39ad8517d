"""Predicts how a leader responds to a feature update, using the mock controller's own validation."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial

from kafkaproto.common.constants import UpgradeType
from kafkaproto.config.validators import PatternTimeoutError
from kafkaproto.kraft.controller_rules.behaviour import VANILLA, Behaviour
from kafkaproto.kraft.controller_rules.features import FeatureContext, Update
from kafkaproto.kraft.controller_rules.release_changes import KRAFT_VERSION_UPGRADE
from kafkaproto.kraft.diagnosis.blocker_report import Blocker, Report
from kafkaproto.kraft.diagnosis.blockers import UpgradeContext, find_blockers
from kafkaproto.kraft.metadata.brokers import BrokerRegistration, Brokers
from kafkaproto.kraft.metadata.configs import Configs
from kafkaproto.kraft.metadata.features import FinalizedFeatures
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.registrations import ControllerRegistration, FeatureRange, Registrations
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.releases import (
    ELIGIBLE_LEADER_REPLICAS_VERSION,
    KRAFT_VERSION,
    METADATA_VERSION,
    RELEASES,
    is_since,
    release_facts,
)
from kafkaupgrade.checks.rules.conversion import converts_quorum
from kafkaupgrade.checks.rules.min_isr import compare_min_isr
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import GoalError
from kafkaupgrade.facts.members import find_release
from kafkaupgrade.facts.roles import Ranges
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_NO_NODE = -1
"""An id that no node has. As the id of the deciding node, it makes validation treat the leader like any controller."""


def select_updates(situation: Situation) -> list[Update]:
    """Return the updates that the plan makes, with metadata.version first.

    kraft.version and eligible.leader.replicas.version are left out unless raising them is known to be safe.
    """
    omitted_features = set()
    if not converts_quorum(situation):
        omitted_features.add(KRAFT_VERSION)
    if not compare_min_isr(situation).safe:
        omitted_features.add(ELIGIBLE_LEADER_REPLICAS_VERSION)

    raising_updates = [update for update in situation.goal.updates if situation.raises(update.feature)]
    selected_updates = [update for update in raising_updates if update.feature not in omitted_features]
    return _put_metadata_version_first(selected_updates)


def select_downgrades(situation: Situation) -> list[Update]:
    """Return a downgrade for each finalized level that is above the target, with metadata.version first.

    A feature that the target lacks is disabled, because older binaries would exit if it stayed at its level.
    """
    target_levels = {update.feature: update.level for update in situation.goal.updates}
    downgrades = []
    for feature, level in situation.levels.items():
        target_level = target_levels.get(feature, 0)
        if target_level < level:
            downgrades.append(Update(feature, target_level, UpgradeType.SAFE_DOWNGRADE))
    return _put_metadata_version_first(downgrades)


def _put_metadata_version_first(updates: Sequence[Update]) -> list[Update]:
    return sorted(updates, key=lambda update: update.feature != METADATA_VERSION)


def list_judged_updates(situation: Situation) -> Sequence[Update]:
    """Return the updates that the verdict of a report refers to."""
    goal = situation.goal
    if situation.is_downgrade and goal.downgrade:
        return select_downgrades(situation)
    if situation.is_downgrade or goal.predicts_kafka:
        return goal.updates
    return select_updates(situation)


def validate_under_leader(situation: Situation, updates: Sequence[Update], leader_id: int | None) -> Report:
    """Report what blocks the updates while this controller leads, and which nodes would not survive them.

    Raises ``GoalError`` if a pattern of the goal's constraints takes too long.
    """
    features, context = build_contexts(situation, leader_id)
    try:
        return find_blockers(features, updates, context)
    except PatternTimeoutError as error:
        raise GoalError(f"--config-constraints: {error}") from None


def build_contexts(situation: Situation, leader_id: int | None) -> tuple[FeatureContext, UpgradeContext]:
    """Convert the situation to the inputs of `find_blockers`, assuming that this controller leads.

    A patched leader has the decommission patch, and so skips the registrations that are marked as decommissioned. An
    unknown leader is assumed to follow the rules of the latest release, and to be patched if any controller is.
    """
    facts = situation.facts
    leader = None if leader_id is None else facts.controllers.get(leader_id)
    if leader is None:
        patched = any(controller.patched for controller in facts.controllers.values())
        release = None
    else:
        patched = leader.patched
        release = _find_known_release(leader.ranges)

    # For an id that no node has, the situation falls back to its best guess at the leader's voter list.
    list_owner_id = _NO_NODE if leader_id is None else leader_id
    features = FeatureContext(
        image=_build_image(situation),
        facts=release_facts(RELEASES[-1]),
        node_id=_NO_NODE,
        static_voters=tuple(sorted(situation.list_configured_voters(list_owner_id))),
        patched=patched,
        silent_voters=_find_silent_voters(situation, leader_id),
        release=release,
        advertised=_find_overriding_ranges(situation, leader_id),
        follows_trunk=leader is not None and leader.follows_trunk,
    )

    # With escalate, the advice is to delete a registration rather than mark it, once metadata.version allows that.
    behaviour = Behaviour(escalate=True) if patched else VANILLA
    context = UpgradeContext(
        voters=situation.voter_ids,
        behaviour=behaviour,
        is_connected=partial(_is_running, facts),
        rules=situation.goal.config_rules,
        connection=situation.connection,
        topic_names=facts.topic_names,
        may_hold_only_copy=situation.may_hold_only_copy,
        find_static_configs=partial(_find_static_configs, facts),
    )
    return features, context


def validate_under_each_voter(situation: Situation, updates: Sequence[Update]) -> Mapping[int, Report]:
    """Return the report that each voter would produce as the leader, by voter id.

    Voters that validate with the same inputs share one report.
    """
    reports: dict[int, Report] = {}
    reports_by_inputs: dict[object, Report] = {}
    for member in situation.voting_members:
        controller = member.controller
        assert controller is not None
        listed_ids = situation.list_configured_voters(member.node_id)
        # A leader needs no registration of its own, so a voter that lacks a registration cannot share a report.
        lacks_registration = controller.registered is None or controller.decommissioned
        exempt_id = member.node_id if lacks_registration else None

        build = (controller.patched, controller.follows_trunk, _find_known_release(controller.ranges))
        inputs = (listed_ids, build, exempt_id)
        if inputs not in reports_by_inputs:
            reports_by_inputs[inputs] = validate_under_leader(situation, updates, member.node_id)
        reports[member.node_id] = reports_by_inputs[inputs]
    return reports


def find_obstacles(situation: Situation, updates: Sequence[Update]) -> tuple[Blocker, ...]:
    """Return each blocker of the updates that at least one possible leader would report."""
    reports = list(validate_under_each_voter(situation, updates).values())
    if not reports:
        reports = [validate_under_leader(situation, updates, leader_id=None)]

    unique_blockers: dict[tuple[Update, str], Blocker] = {}
    for report in reports:
        for blocker in report.obstacles:
            unique_blockers.setdefault((blocker.update, blocker.found.reason), blocker)
    return tuple(unique_blockers.values())


def _find_known_release(ranges: Ranges | Unknown) -> str | None:
    release = find_release(ranges)
    return None if isinstance(release, Unknown) else release


def _is_running(facts: ClusterFacts, controller_id: int) -> bool | None:
    controller = facts.controllers.get(controller_id)
    if controller is None or isinstance(controller.running, Unknown):
        return None
    return controller.running


def _find_static_configs(facts: ClusterFacts, node_id: int) -> Mapping[str, str | None] | None:
    """Return a node's static configs, if they are known. A value that its next start would change counts as unknown."""
    config = facts.get_static_config(node_id)
    if isinstance(config.current, Unknown):
        return None
    next_values = config.current if isinstance(config.next, Unknown) else config.next
    values = {}
    for name in {*config.current, *next_values}:
        value = config.current.get(name)
        values[name] = value if isinstance(value, str) and value == next_values.get(name) else None
    return values


def _find_silent_voters(situation: Situation, leader_id: int | None) -> frozenset[int]:
    """Return the ids of the voters that cannot have reported their kraft.version range to the leader."""
    silent_ids = set()
    for voter_id in situation.voter_ids & situation.facts.controllers.keys():
        controller = situation.facts.controllers[voter_id]
        release = _find_known_release(controller.ranges)
        is_too_old_to_report = release is not None and not is_since(release, KRAFT_VERSION_UPGRADE)
        if not controller.has_reported_kraft_version or is_too_old_to_report:
            silent_ids.add(voter_id)
    return frozenset(silent_ids - {leader_id})


def _find_overriding_ranges(situation: Situation, leader_id: int | None) -> dict[int, Ranges]:
    """Return the ranges of the binaries for each controller that must not be judged by its registration.

    A leader checks the ranges of its own binaries. Kafka does not check a controller that is unregistered or
    decommissioned, but if that controller is to keep running, it must survive the update.
    """
    ranges = {}
    for node_id, member in situation.members.items():
        controller = member.controller
        if controller is None or isinstance(controller.ranges, Unknown):
            continue
        is_active = node_id == leader_id and controller.running is True
        is_unregistered = controller.registered is None or isinstance(controller.registered, Unknown)
        is_unchecked = is_unregistered or controller.decommissioned
        is_endangered = not member.supports(situation.goal.updates) and is_unchecked
        if is_active or is_endangered:
            ranges[node_id] = controller.ranges
    return ranges


def _build_image(situation: Situation) -> Image:
    """Build an image that has only the parts that feature validation and the config audit read."""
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
            # Unknown ranges are reported as not checked. Omitting the registration would also report it as a blocker.
            ranges = {update.feature: (0, update.level) for update in situation.goal.updates}
        registrations[node_id] = ControllerRegistration(
            controller_id=node_id,
            incarnation_id=ZERO_UUID,
            zk_migration_ready=False,
            endpoints=(),
            features=_list_features(ranges),
        )
    return registrations


def _list_features(ranges: Ranges) -> tuple[FeatureRange, ...]:
    return tuple(FeatureRange(name, lowest, highest) for name, (lowest, highest) in ranges.items())
