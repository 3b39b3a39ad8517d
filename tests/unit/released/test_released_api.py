"""Tests the classes and functions that remain for the users of earlier kafkaproto releases."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from kafkaupgrade.checks.blocker_report import Role
from kafkaupgrade.checks.blockers import UpgradeContext
from kafkaupgrade.facts.members import find_release_ranges
from mockcontroller.released import bounds, plans
from mockcontroller.released.cluster import Member, Upgrade
from tests.unit.kafkaupgrade.clusters import CLUSTER_ID
from tests.unit.kraft.controller_rules import contexts
from tests.unit.kraft.controller_rules.contexts import ACTIVE, RANGES_4_0, RANGES_4_4

VOTER = 3001
STALE = 9990
BROKER = 1
FENCED_BROKER = 2
LEVEL_3_9 = Update(METADATA_VERSION, level=21)
LEVEL_4_2 = Update(METADATA_VERSION, level=29)


def build_upgrade(*, updates=(LEVEL_4_2,), voter_release="4.0", **fields):
    """Build the upgrade of a static quorum at 3.9-IV0 that has one node of each kind."""
    image = contexts.build_image(
        contexts.build_controller(VOTER, find_release_ranges(voter_release)),
        contexts.build_controller(STALE, RANGES_4_0, marker=True),
        contexts.build_broker(BROKER, RANGES_4_4, fenced=False),
        contexts.build_broker(FENCED_BROKER, RANGES_4_0),
    )
    voter_ids = frozenset({ACTIVE, VOTER})
    context = UpgradeContext(voter_ids, is_connected=voter_ids.__contains__)
    return Upgrade(contexts.build_context(image), context, updates, **fields)


def list_ids(nodes):
    return [node.node_id for node in nodes]


@pytest.mark.parametrize(
    ("attribute", "node_ids"),
    [
        ("is_voter", [ACTIVE, VOTER]),
        ("is_broker", [BROKER, FENCED_BROKER]),
        ("is_stale", [STALE]),
        ("decommissioned", [STALE]),
        ("running", [ACTIVE, VOTER, BROKER]),
    ],
)
def test_members_are_classified_by_role_and_state(attribute, node_ids):
    assert list_ids(member for member in build_upgrade().members if getattr(member, attribute)) == node_ids


@pytest.mark.parametrize(("ranges", "predates"), [(RANGES_4_0, True), (RANGES_4_4, False), (None, True)])
def test_member_predates_a_release_unless_its_ranges_show_otherwise(ranges, predates):
    assert Member(VOTER, Role.VOTER, ranges, running=True).predates("4.2") == predates


def test_node_that_is_declared_gone_remains_while_it_runs():
    upgrade = build_upgrade(gone=frozenset({BROKER, FENCED_BROKER}))
    assert list_ids(upgrade.remaining) == [ACTIVE, VOTER, BROKER]
    assert not upgrade.has_fenced_broker


def test_remaining_members_below_the_target_are_outdated():
    assert list_ids(build_upgrade().outdated) == [VOTER, FENCED_BROKER]


def test_target_release_is_the_release_that_introduced_the_level():
    assert build_upgrade().target_release == "4.2"


def test_present_level_is_not_raised():
    assert not build_upgrade(updates=(LEVEL_3_9,)).raises(METADATA_VERSION)


def test_quorum_is_converted_only_by_an_update_of_kraft_version():
    assert build_upgrade(updates=(LEVEL_4_2, Update(KRAFT_VERSION, level=1))).converts_quorum
    assert not build_upgrade().converts_quorum


@pytest.mark.parametrize(("local_id", "leader_id", "expected_id"), [(0, None, 0), (ACTIVE, VOTER, VOTER)])
def test_leader_defaults_to_the_local_node(local_id, leader_id, expected_id):
    upgrade = build_upgrade(leader_id=leader_id)
    upgrade = replace(upgrade, features=replace(upgrade.features, node_id=local_id))
    assert upgrade.situation.facts.quorum.leader_id == expected_id


def test_situation_only_predicts_kafka():
    assert build_upgrade().situation.goal.predicts_kafka


def test_upgrade_survives_a_round_trip_through_its_situation():
    upgrade = build_upgrade(
        voter_release="4.1",
        cluster_id=CLUSTER_ID,
        properties={BROKER: {"log.dirs": None}},
        unchecked=("The log: permission denied.",),
    )
    restored = Upgrade.of(upgrade.situation, upgrade.image)
    assert restored.cluster_id == CLUSTER_ID
    assert restored.properties == upgrade.properties
    assert restored.unchecked == upgrade.unchecked
    assert restored.context.is_running(VOTER)
    assert not restored.features.silent_voters


def test_migration_restarts_only_the_controllers():
    assert list_ids(plans.plan_migration(build_upgrade()).restarts) == [VOTER, ACTIVE]


def test_rolling_restart_changes_only_the_binaries_of_outdated_nodes():
    step = plans.plan_rolling_restart(build_upgrade(), hazards=())
    assert list_ids(step.restarts) == [FENCED_BROKER, VOTER]
    assert not any(restart.properties for restart in step.restarts)


def test_brokers_need_no_second_restart_under_recent_controllers():
    upgrade = build_upgrade()
    assert plans.plan_second_restart(upgrade, first=plans.plan_rolling_restart(upgrade, hazards=())) is None


@pytest.mark.parametrize(
    ("name", "bound"),
    [
        ("segment.bytes", bounds.Bound("4.1", lowest=1024 * 1024)),
        ("num.replica.fetchers", bounds.Bound("4.2", lowest=1)),
        ("remote.log.manager.copier.thread.pool.size", bounds.Bound("4.0", lowest=1, replacement=10)),
    ],
)
def test_bound_has_the_raised_minimum_and_its_release(name, bound):
    assert bounds.BOUNDS[name] == bound
