"""Tests the upgrade plans that `UpgradeReport` and `plan_upgrade` derive from a metadata image.

The image is at 3.9-IV0, and the `ACTIVE` controller runs Kafka 4.4. Ids 1 and 2 are brokers. Enabling eligible leader
replicas (ELR) replaces the brokers' min.insync.replicas by one cluster-wide value, so a plan must preserve theirs.
"""

from dataclasses import replace

import pytest

from kafkaproto.kraft.controller_rules.behaviour import VANILLA
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages import KRaftVersionRecord, VotersRecord
from kafkaproto.protocol.releases import registered_features
from kafkaproto.tools.kafka.feature_levels import upgrade_levels
from kafkaupgrade.checks.blockers import UpgradeContext
from mockcontroller.released.cluster import Upgrade
from mockcontroller.released.plans import plan_upgrade
from mockcontroller.released.report import UpgradeReport
from tests.unit.handlers.config_requests import BROKER, TOPIC
from tests.unit.kafkaupgrade.config_records import build_config
from tests.unit.kraft.controller_rules.contexts import (
    ACTIVE,
    ELR,
    RANGES_4_0,
    RANGES_4_4,
    build_broker,
    build_context,
    build_controller,
    build_image,
)

MIN_ISR = "min.insync.replicas"
RANGES_3_9 = registered_features("3.9")
RUNNING_VOTER = 3001
STOPPED_VOTER = 3002
OUTDATED_NODES = (
    build_controller(RUNNING_VOTER, RANGES_4_0),
    build_controller(STOPPED_VOTER, RANGES_4_0),
    build_broker(1, RANGES_4_0, fenced=True),
)
CLUSTER_DEFAULT = ""
"""The resource name of the defaults of all brokers."""

LEVEL_3_8_IV0 = 20
LEVEL_3_9_IV0 = 21
LEVEL_4_0_IV0 = 22
LEVEL_4_0_IV3 = 25
LEVEL_4_1_IV0 = 26


def plan_and_verify(*records, voters=(ACTIVE,), static=(), dynamic=True, version="4.4", **facts):
    """Plan the upgrade of an image with these records. Check that the image is unchanged and no step is blocked.

    ``static`` has the ids in controller.quorum.voters. Other keywords are fields of `Upgrade`.
    """
    image = build_image(*records)
    if dynamic:
        image.quorum.set_kraft_version(KRaftVersionRecord(kraft_version=1))
        image.quorum.set_voters(VotersRecord(voters=[Voter(voter).entry() for voter in voters]))
    before = image.clone()
    context = UpgradeContext(
        frozenset(voters), VANILLA, is_connected=lambda node_id: node_id in (ACTIVE, RUNNING_VOTER)
    )
    updates = tuple(Update(*level) for level in upgrade_levels(version).items())
    upgrade = Upgrade(
        build_context(image, static_voters=static, patched=False), context, updates, version, leader_id=ACTIVE
    )
    report = UpgradeReport(replace(upgrade, **facts), plan=True)
    assert image == before
    assert not any(step.obstacles for step in report.steps)
    return report


def list_actions(report):
    """Return each step as its command, or as the ids that it restarts."""
    return [step.command or [restart.node_id for restart in step.restarts] for step in report.steps]


def test_healthy_cluster_needs_one_step():
    assert list_actions(plan_and_verify()) == ["kafka-features upgrade --release-version 4.4"]


def test_nodes_that_are_down_are_started_first_instead_of_being_removed():
    restart, finalize = list_actions(plan_and_verify(*OUTDATED_NODES, voters=(ACTIVE, RUNNING_VOTER, STOPPED_VOTER)))
    assert restart == [STOPPED_VOTER, 1, RUNNING_VOTER]
    assert finalize.split()[0] == "kafka-features"


def test_nodes_that_are_declared_gone_are_removed():
    report = plan_and_verify(
        *OUTDATED_NODES, voters=(ACTIVE, RUNNING_VOTER, STOPPED_VOTER), gone=frozenset({1, STOPPED_VOTER})
    )
    removal, restart, *commands = list_actions(report)
    assert restart == [RUNNING_VOTER]
    assert [command.split()[1] for command in (removal, *commands)] == [
        "remove-controller",
        "unregister",
        "decommission-controller",
        "upgrade",
        "unregister-controller",
    ]


@pytest.mark.parametrize("dynamic", [False, True])
def test_gone_voter_is_dropped_from_the_static_lists_and_is_not_decommissioned_while_listed(dynamic):
    ids = (ACTIVE, RUNNING_VOTER, STOPPED_VOTER)
    report = plan_and_verify(
        build_controller(RUNNING_VOTER, RANGES_4_4),
        build_controller(STOPPED_VOTER, RANGES_4_0),
        voters=ids,
        static=ids,
        dynamic=dynamic,
        gone=frozenset({STOPPED_VOTER}),
    )
    restarts = [restart for step in report.steps for restart in step.restarts]
    assert [(restart.node_id, restart.drop_voters) for restart in restarts] == [
        (RUNNING_VOTER, (STOPPED_VOTER,)),
        (ACTIVE, (STOPPED_VOTER,)),
    ]
    commands = report.as_json()["steps"]
    *_, finalization = commands
    assert not finalization["done"]
    assert not any("decommission" in step["command"] for step in commands)


def build_min_isr_report(*, dynamic, static):
    """Plan an upgrade of brokers 1 and 2 and the active controller with these values of min.insync.replicas.

    ``dynamic`` is keyed by resource name, and ``static`` by node id.
    """
    brokers = (build_broker(node, RANGES_4_4, fenced=False) for node in (1, 2))
    configs = (build_config(BROKER, owner, MIN_ISR, value) for owner, value in dynamic.items())
    return plan_and_verify(*brokers, *configs, properties={node: {MIN_ISR: value} for node, value in static.items()})


@pytest.mark.parametrize(
    ("dynamic", "static"),
    [
        pytest.param({}, {1: "1", 2: "1", ACTIVE: "1"}, id="all nodes agree"),
        pytest.param({CLUSTER_DEFAULT: "2"}, {}, id="cluster default is set"),
    ],
)
def test_elr_is_enabled_directly_if_that_keeps_the_minimum(dynamic, static):
    report = build_min_isr_report(dynamic=dynamic, static=static)
    (finalization,) = report.steps
    assert Update(ELR, level=1) in finalization.updates
    assert "--release-version" in finalization.command
    assert not report.warnings


@pytest.mark.parametrize(
    ("dynamic", "static", "minimum"),
    [
        pytest.param({}, {1: "2", 2: "2", ACTIVE: "1"}, 2, id="controller is lower"),
        pytest.param({}, {1: "1", 2: "1", ACTIVE: "2"}, 1, id="controller is higher"),
        pytest.param({}, {1: "2", 2: "2"}, 2, id="controller is unknown"),
        pytest.param({CLUSTER_DEFAULT: "2", "1": "3", "2": "3"}, {}, 3, id="brokers override the default"),
    ],
)
def test_brokers_common_minimum_is_pinned_before_elr_is_enabled(dynamic, static, minimum):
    report = build_min_isr_report(dynamic=dynamic, static=static)
    preparation, finalization = report.steps
    assert preparation.command.endswith(f" {MIN_ISR}={minimum}")
    assert Update(ELR, level=1) in finalization.updates
    assert "--release-version" in finalization.command
    assert report.warnings


@pytest.mark.parametrize(
    ("dynamic", "static"),
    [
        pytest.param({CLUSTER_DEFAULT: "2", "1": "3"}, {}, id="brokers differ"),
        pytest.param({}, {1: "2", ACTIVE: "2"}, id="unknown file"),
        pytest.param({}, {1: None, 2: "1", ACTIVE: "1"}, id="unknown value"),
    ],
)
def test_elr_is_left_out_without_a_common_minimum(dynamic, static):
    report = build_min_isr_report(dynamic=dynamic, static=static)
    (finalization,) = report.steps
    assert Update(ELR, level=1) not in finalization.updates
    assert "--release-version" not in finalization.command
    assert report.warnings


@pytest.mark.parametrize(
    ("version", "steps"),
    [
        pytest.param("4.0", 2, id="restart and finalization"),
        pytest.param("4.1", 4, id="two more steps for the raised minimum of segment.bytes"),
    ],
)
def test_thousands_of_topics_take_few_steps(version, steps):
    topics = (build_config(TOPIC, f"t{number}", "segment.bytes", "100") for number in range(2000))
    report = plan_and_verify(build_broker(1, RANGES_3_9, fenced=False), *topics, version=version)
    assert len(report.steps) == steps
    assert len(list(report.lines())) < 100, "the report must not have a line for each topic"


def test_broker_that_registered_at_an_old_controller_restarts_again():
    """Broker 1 is down, so it starts first, while a 3.8 controller may still handle its registration."""
    old = registered_features("3.8")
    records = (
        build_controller(RUNNING_VOTER, old),
        build_broker(1, old, fenced=True),
        build_broker(2, old, fenced=False),
    )
    first_round, second_round, *_ = list_actions(plan_and_verify(*records, voters=(ACTIVE, RUNNING_VOTER)))
    assert first_round == [1, RUNNING_VOTER, 2]
    assert second_round == [1]


def test_static_hazards_are_fixed_with_the_restart_and_secrets_stay_hidden():
    values = {"num.replica.fetchers": "0", "delegation.token.master.key": "12345"}
    report = plan_and_verify(build_broker(1, RANGES_3_9, fenced=False), properties={1: values})
    assert report.steps[0].restarts[0].properties == {"num.replica.fetchers": "1"}
    assert "use delegation.token.secret.key" in str(report.warnings)
    assert "12345" not in str(report.as_json())


def plan_from_3_9(*records, level):
    context = UpgradeContext(frozenset({ACTIVE, RUNNING_VOTER}))
    return plan_upgrade(build_context(build_image(*records)), [Update("metadata.version", level)], context)


def test_present_level_needs_no_step():
    assert plan_from_3_9(level=LEVEL_3_9_IV0).steps == ()


def test_plan_names_the_step_after_which_a_downgrade_loses_metadata():
    """4.0-IV1 is the first level after 3.9-IV0 that changes the metadata format."""
    assert plan_from_3_9(level=LEVEL_4_0_IV0).loses_metadata is None
    assert plan_from_3_9(level=LEVEL_4_0_IV3).as_json()["losesMetadataFromStep"] == 1


def test_upgrade_to_a_lower_level_is_blocked():
    assert plan_from_3_9(level=LEVEL_3_8_IV0).steps[0].obstacles


def test_outdated_voter_still_blocks_a_plan_of_only_commands():
    plan = plan_from_3_9(build_controller(RUNNING_VOTER, RANGES_4_0), level=LEVEL_4_1_IV0)
    assert f"STILL BLOCKED: controller {RUNNING_VOTER}" in "".join(plan.markdown())
