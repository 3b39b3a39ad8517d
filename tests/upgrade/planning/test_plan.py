"""Tests the upgrade plans that `plan_upgrade` derives from a metadata image.

The image is at 3.9-IV0, and the `ACTIVE` controller runs Kafka 4.4. Ids 1 and 2 are brokers. Enabling eligible leader
replicas (ELR) replaces the brokers' min.insync.replicas by one cluster-wide value, so a plan must preserve theirs.
"""

import pytest

from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages import KRaftVersionRecord, VotersRecord
from kafkaproto.protocol.releases import registered_features
from kafkaupgrade import render_json, render_text
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.image_facts import build_facts
from tests.support.kraft.contexts import (
    ACTIVE,
    ELR,
    RANGES_4_0,
    RANGES_4_4,
    build_broker,
    build_controller,
    build_image,
)
from tests.support.mocks.config_requests import BROKER, TOPIC
from tests.support.upgrade.clusters import VOTERS, change_controller, format_voter_list, plan
from tests.upgrade.config_records import build_config
from tests.upgrade.situations import UNOBSERVABLE, change_quorum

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


def describe_image(image, voters, static, properties):
    """Return the facts of an image whose only running controllers are `ACTIVE` and `RUNNING_VOTER`."""
    facts = change_quorum(build_facts(image, voters, leader_id=ACTIVE), has_leader=True)
    facts = change_controller(facts, ACTIVE, ranges=RANGES_4_4)
    for node_id in facts.controllers:
        is_running = node_id in (ACTIVE, RUNNING_VOTER)
        facts = change_controller(facts, node_id, running=is_running, caught_up=is_running)
    files = {node_id: {VOTERS: format_voter_list(static)} for node_id in static} | properties
    return facts.with_static_configs({node_id: StaticConfig(values, values) for node_id, values in files.items()})


def plan_and_verify(*records, voters=(ACTIVE,), static=(), dynamic=True, properties=None, version="4.4", **goal):
    """Plan the upgrade of an image with these records. Check that the image is unchanged and no step is blocked.

    ``static`` has the ids in controller.quorum.voters, and ``properties`` the static configs by node id. Other keywords
    are fields of `Goal`.
    """
    image = build_image(*records)
    if dynamic:
        image.quorum.set_kraft_version(KRaftVersionRecord(kraft_version=1))
        image.quorum.set_voters(VotersRecord(voters=[Voter(voter).entry() for voter in voters]))
    before = image.clone()
    report = plan(describe_image(image, voters, static, properties or {}), version, **goal)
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
    report = plan_and_verify(*OUTDATED_NODES, voters=(ACTIVE, RUNNING_VOTER, STOPPED_VOTER), gone={1, STOPPED_VOTER})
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
        gone={STOPPED_VOTER},
    )
    restarts = [restart for step in report.steps for restart in step.restarts]
    assert [(restart.node_id, restart.drop_voters) for restart in restarts] == [
        (RUNNING_VOTER, (STOPPED_VOTER,)),
        (ACTIVE, (STOPPED_VOTER,)),
    ]
    last_restart = max(index for index, step in enumerate(report.steps) if step.restarts)
    (decommissioning,) = [index for index, step in enumerate(report.steps) if "decommission" in (step.command or "")]
    assert last_restart < decommissioning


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
        pytest.param({}, {1: UNOBSERVABLE, 2: "1", ACTIVE: "1"}, id="unknown value"),
    ],
)
def test_elr_is_left_out_without_a_common_minimum(dynamic, static):
    report = build_min_isr_report(dynamic=dynamic, static=static)
    (finalization,) = report.steps
    assert Update(ELR, level=1) not in finalization.updates
    assert "--release-version" not in finalization.command
    assert report.warnings


@pytest.mark.extended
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
    assert len(render_text(report).splitlines()) < 100, "the report must not have a line for each topic"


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
    assert "use delegation.token.secret.key" in str(render_json(report)["warnings"])
    assert "12345" not in str(render_json(report))


def test_present_level_needs_no_step():
    assert plan_and_verify(version="3.9").steps == ()


@pytest.mark.parametrize(("version", "loses_metadata"), [("4.0-IV0", False), ("4.0-IV3", True)])
def test_step_says_whether_its_level_can_be_downgraded(version, loses_metadata):
    """4.0-IV1 is the first level after 3.9-IV0 that changes the metadata format."""
    (step,) = plan_and_verify(version=version).steps
    assert any("cannot be downgraded" in effect for effect in step.as_json()["effects"]) == loses_metadata


def test_upgrade_to_a_lower_level_is_blocked():
    facts = describe_image(build_image(), voters=(ACTIVE,), static=(), properties={})
    report = plan(facts, "3.8")
    assert report.blockers
    assert not any(step.command for step in report.steps)
