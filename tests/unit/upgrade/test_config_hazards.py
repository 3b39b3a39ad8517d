"""Tests the configs that a release rejects, ignores or requires, and how the rules report them."""

from dataclasses import replace

import pytest

from kafkaproto.constants import ConfigResourceType
from mockcontroller.metadata.configs import Resource
from mockcontroller.upgrade import (
    config_hazards,
    transitions,
)
from mockcontroller.upgrade.facts import DynamicConfigs
from mockcontroller.upgrade.findings import Severity
from mockcontroller.upgrade.goal import Goal
from mockcontroller.upgrade.members import find_release_ranges
from mockcontroller.upgrade.rules import binaries, configs
from mockcontroller.upgrade.simulation import Simulation
from mockcontroller.upgrade.static_validation import is_whole_file
from mockcontroller.upgrade.steps import Restart, Step
from mockcontroller.upgrade.verdicts import BinaryVerdicts, Objection
from tests.unit.upgrade.clusters import (
    VOTERS,
    build_cluster,
    configure,
    edit_file,
    format_voter_list,
    plan,
    stop,
    with_topic_configs,
)
from tests.unit.upgrade.situations import (
    UNOBSERVABLE,
    apply_rule,
    build_situation,
    change_broker,
    list_severities,
    take_configs_from_file,
)

CLUSTER = build_cluster("3.9", brokers=(4,))
BROKER_4 = Resource(ConfigResourceType.BROKER, "4")
OAUTH_PACKAGE = "org.apache.kafka.common.security.oauthbearer"
HANDLER = "sasl.login.callback.handler.class"
JWKS_URL = "sasl.oauthbearer.jwks.endpoint.url"
AUDIENCE = "sasl.oauthbearer.expected.audience"
AUDIENCE_WAIVER = "sasl.oauthbearer.allow.unverified.audience"
LISTENER_PREFIX = "listener.name.client."
OAUTH_WITHOUT_AUDIENCE = {LISTENER_PREFIX + JWKS_URL: "file:/keys.json", "sasl.oauthbearer.expected.issuer": "idp"}
TIMESTAMP_DIFFERENCE = "message.timestamp.difference.max.ms"


def find_hazards(facts, target):
    return config_hazards.find_all_hazards(build_situation(facts, target))


def with_broker_configs(facts, owner, values):
    return replace(facts, dynamic_configs=DynamicConfigs({**facts.dynamic_configs, owner: values}))


def test_removed_handler_class_is_replaced_by_its_successor():
    facts = configure(CLUSTER, node_id=2, values={HANDLER: f"{OAUTH_PACKAGE}.secured.OAuthBearerLoginCallbackHandler"})
    [hazard] = find_hazards(facts, "4.0")
    assert hazard.fatal
    assert hazard.finding.static
    assert hazard.fix == {HANDLER: f"{OAUTH_PACKAGE}.OAuthBearerLoginCallbackHandler"}


def test_jwks_endpoint_requires_an_audience_in_4_4():
    [hazard] = find_hazards(configure(CLUSTER, node_id=2, values=OAUTH_WITHOUT_AUDIENCE), "4.4")
    assert hazard.fatal
    assert hazard.finding.static
    assert hazard.finding.violation.config == LISTENER_PREFIX + AUDIENCE


@pytest.mark.parametrize(
    ("setting", "hazard_count"),
    [
        pytest.param({AUDIENCE: "kafka"}, 0, id="inherited"),
        pytest.param({AUDIENCE_WAIVER: "TRUE"}, 0, id="waived"),
        pytest.param({AUDIENCE_WAIVER: "true "}, 0, id="waived with a trailing space, which Kafka trims"),
        pytest.param({AUDIENCE_WAIVER: "false"}, 1, id="not waived"),
        pytest.param({f"listener.name.other.{AUDIENCE}": "kafka"}, 1, id="set for another listener"),
    ],
)
def test_audience_may_be_inherited_or_waived(setting, hazard_count):
    facts = configure(CLUSTER, node_id=2, values=OAUTH_WITHOUT_AUDIENCE | setting)
    assert len(find_hazards(facts, "4.4")) == hazard_count


def test_plan_asks_for_the_audience_before_the_restart():
    choice, restart, _ = plan(configure(CLUSTER, node_id=2, values=OAUTH_WITHOUT_AUDIENCE), "4.4").steps
    assert choice.about == f"Set {LISTENER_PREFIX}{AUDIENCE} in server.properties of node 2."
    assert restart.is_safe


@pytest.mark.parametrize(
    ("setting", "severities"),
    [
        ({HANDLER: UNOBSERVABLE}, [Severity.NOT_CHECKED]),
        ({"num.replica.fetchers": UNOBSERVABLE}, [Severity.NOT_CHECKED]),
        ({HANDLER: "com.example.Handler"}, []),
        ({"plugin.option": UNOBSERVABLE}, []),
    ],
)
def test_setting_is_not_checked_only_if_a_placeholder_may_hide_a_hazard(setting, severities):
    findings = apply_rule(configs.static_configs_are_accepted, configure(CLUSTER, node_id=2, values=setting), "4.2")
    assert list_severities(findings) == severities


def test_static_value_that_the_target_rejects_is_a_blocker():
    facts = configure(CLUSTER, node_id=2, values={"num.replica.fetchers": "0"})
    [finding] = apply_rule(configs.static_configs_are_accepted, facts, "4.2")
    assert finding.severity is Severity.BLOCKER
    assert finding.node_ids == (2,)
    assert finding.text.startswith("server.properties of node 2:")
    assert finding.text.endswith("from 4.2 on, Kafka fails to start otherwise.")


def test_start_with_new_binaries_that_reject_the_file_is_a_blocker():
    simulation = Simulation(build_situation(configure(CLUSTER, node_id=2, values={"num.replica.fetchers": "0"})))
    step = simulation.restart(Step(command="", about="Restart.", restarts=(Restart(2, release="4.2"),)))
    assert list_severities(step.findings) == [Severity.BLOCKER]


def test_topic_value_that_the_target_rejects_is_a_blocker_with_a_command():
    facts = with_topic_configs(CLUSTER, orders={"segment.bytes": "100"})
    [finding] = apply_rule(configs.topic_configs_are_accepted, facts, "4.1")
    [obstacle] = finding.obstacles
    assert finding.severity is Severity.BLOCKER
    assert obstacle.update.level == Goal(release_version="4.1").level
    assert obstacle.remedy.endswith("--entity-name orders --add-config segment.bytes=1048576")


@pytest.mark.parametrize(("brokers", "is_fatal"), [((4,), True), ((), False)])
def test_rejected_topic_value_is_always_fixed_but_fatal_only_to_brokers(brokers, is_fatal):
    facts = with_topic_configs(build_cluster("4.1", brokers=brokers), orders={"segment.bytes": "100"})
    [hazard] = find_hazards(facts, "4.1")
    assert hazard.fatal == is_fatal
    assert hazard.fix == {"segment.bytes": "1048576"}


@pytest.mark.parametrize(("release", "fix"), [("3.9", {"log.segment.bytes": "1048576"}), ("4.0", {})])
def test_brokers_dynamic_value_is_fixed_only_while_that_broker_applies_it(release, fix):
    facts = change_broker(CLUSTER, node_id=4, ranges=find_release_ranges(release))
    [hazard] = find_hazards(with_broker_configs(facts, BROKER_4, {"log.segment.bytes": "100"}), "4.0")
    assert hazard.fix == fix


@pytest.mark.parametrize(("target", "fix"), [("4.2", {"message.format.version": None}), ("4.3", {})])
def test_removed_topic_config_is_deleted_only_for_targets_before_4_3(target, fix):
    [hazard] = find_hazards(with_topic_configs(CLUSTER, orders={"message.format.version": "3.0"}), target)
    assert hazard.fix == fix
    assert not hazard.finding.static


def build_move(value, *, prefix=""):
    """Build the fix that deletes the removed timestamp config and gives its value to both successors."""
    return {
        prefix + TIMESTAMP_DIFFERENCE: None,
        f"{prefix}message.timestamp.before.max.ms": value,
        f"{prefix}message.timestamp.after.max.ms": value,
    }


def test_removed_static_value_moves_to_its_successors():
    [hazard] = find_hazards(configure(CLUSTER, node_id=4, values={f"log.{TIMESTAMP_DIFFERENCE}": "1000"}), "4.0")
    assert hazard.fix == build_move("1000", prefix="log.")


@pytest.mark.parametrize(("release", "fix"), [("3.5", {}), ("3.6", build_move("1000", prefix="log."))])
def test_removed_dynamic_value_moves_only_if_the_old_binaries_know_its_successors(release, fix):
    facts = with_broker_configs(build_cluster(release, brokers=(4,)), BROKER_4, {f"log.{TIMESTAMP_DIFFERENCE}": "1000"})
    [hazard] = config_hazards.find_dynamic_hazards(build_situation(facts, "4.0"))
    assert hazard.fix == fix


@pytest.mark.parametrize(
    "facts",
    [
        configure(CLUSTER, node_id=4, values={"log.message.timestamp.after.max.ms": "5"}),
        with_broker_configs(CLUSTER, BROKER_4, {"log.message.timestamp.after.max.ms": "5"}),
    ],
    ids=["static", "dynamic"],
)
def test_topic_value_stays_if_a_broker_sets_its_successor(facts):
    topic = Resource(ConfigResourceType.TOPIC, "orders")
    [hazard] = find_hazards(transitions.alter_configs(facts, {topic: {TIMESTAMP_DIFFERENCE: "1000"}}), "4.0")
    assert hazard.fix == {}
    assert "unless the inherited values are to apply" in hazard.finding.reason


@pytest.mark.parametrize(
    ("release", "voter_list", "severities"),
    [
        pytest.param("3.7", format_voter_list([1, 2]), [Severity.HAZARD], id="changed in 3.7"),
        pytest.param("3.8", format_voter_list([1, 2]), [], id="changed in 3.8"),
        pytest.param("3.7", None, [], id="omitted"),
        pytest.param("3.7", UNOBSERVABLE, [], id="unknown"),
    ],
)
def test_known_change_of_the_voter_list_is_a_hazard_before_3_8(release, voter_list, severities):
    facts = edit_file(build_cluster(release, dynamic=False), node_id=2, values={VOTERS: voter_list})
    assert list_severities(apply_rule(configs.voter_list_may_change, facts)) == severities


def test_kafka_3_7_can_restart_with_an_unchanged_list_of_gone_voters():
    facts = stop(build_cluster("3.7", dynamic=False), 3)
    situation = build_situation(facts, gone={3})
    assert not configs.voter_list_may_change.apply(situation.focus_on(started=situation.members[2])).findings


def test_upgrade_note_names_the_nodes_that_set_its_config():
    facts = configure(build_cluster("4.1"), node_id=2, values={"principal.builder.class": "com.example.Builder"})
    [finding] = apply_rule(configs.release_notes_are_heeded, facts, "4.2")
    assert finding.text.startswith("principal.builder.class is set on node 2.")


@pytest.mark.parametrize(
    ("setting", "subject", "needs_operator"),
    [
        ({"num.replica.fetchers": "0"}, None, False),
        ({"num.replica.fetchers": "0"}, "log.dirs", True),
        ({"num.io.threads": "many"}, "num.io.threads", True),
    ],
)
def test_objection_of_the_binaries_needs_the_operator_unless_a_fix_may_resolve_it(setting, subject, needs_operator):
    verdicts = BinaryVerdicts("4.2", nodes={2: (Objection(subject, "Invalid value"),)}, topics=(), log=())
    facts = replace(edit_file(CLUSTER, node_id=2, values=setting), verdicts=verdicts)
    blocker, *_ = apply_rule(binaries.binaries_accept_their_inputs, facts, "4.2")
    assert blocker.needs_operator == needs_operator


def test_objection_to_a_topic_blocks_even_without_brokers():
    objection = Objection("retention.ms", "Invalid value", topics=("orders",))
    facts = replace(build_cluster(), verdicts=BinaryVerdicts("4.2", nodes={}, topics=(objection,), log=()))
    assert list_severities(apply_rule(binaries.binaries_accept_their_inputs, facts, "4.2")) == [Severity.BLOCKER]


@pytest.mark.parametrize(("role", "is_whole"), [("broker", True), ("controller", False)])
def test_file_without_listeners_is_an_excerpt_only_for_a_controller(role, is_whole):
    assert is_whole_file({"process.roles": role, "controller.listener.names": "CONTROLLER"}) == is_whole


@pytest.mark.parametrize(("value", "fix"), [(2**63 - 1, build_move(str(2**63 - 1))), (2**63, {})])
def test_topic_value_moves_only_if_it_is_a_valid_long(value, fix):
    facts = with_topic_configs(take_configs_from_file(CLUSTER, node_id=4), orders={TIMESTAMP_DIFFERENCE: str(value)})
    [hazard] = config_hazards.find_dynamic_hazards(build_situation(facts, "4.0"))
    assert hazard.fix == fix
