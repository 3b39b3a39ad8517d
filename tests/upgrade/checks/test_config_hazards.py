"""Tests the configs that a release rejects or requires, and how the rules report them.

Kafka 4.2 raised the minimum of num.replica.fetchers to 1. The minimum segment size became 1048576 bytes in 4.0 for
brokers, and in 4.1 for topics. A hazard's ``fix`` has the config changes that resolve it.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* An `UNOBSERVABLE` fact is one that the planner's input does not show.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* A `Situation` is the input of a rule: a cluster's facts together with the operator's goal.
"""

from dataclasses import replace

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaupgrade.checks import config_hazards
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules import binaries, configs
from kafkaupgrade.checks.static_validation import is_whole_file
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.facts.verdicts import BinaryVerdicts, Objection
from kafkaupgrade.planning.simulation import Simulation
from kafkaupgrade.planning.steps import Restart, Step
from tests.support.upgrade.clusters import (
    VOTERS,
    build_cluster,
    configure,
    edit_file,
    format_voter_list,
    plan,
    stop,
    with_topic_configs,
)
from tests.upgrade.situations import UNOBSERVABLE, apply_rule, build_situation, change_broker, list_severities

CLUSTER = build_cluster("3.9", brokers=(4,))
BROKER_4 = Resource(ConfigResourceType.BROKER, "4")
OAUTH_PACKAGE = "org.apache.kafka.common.security.oauthbearer"
HANDLER = "sasl.login.callback.handler.class"
JWKS_URL = "sasl.oauthbearer.jwks.endpoint.url"
AUDIENCE = "sasl.oauthbearer.expected.audience"
AUDIENCE_WAIVER = "sasl.oauthbearer.allow.unverified.audience"
LISTENER_PREFIX = "listener.name.client."
OAUTH_WITHOUT_AUDIENCE = {LISTENER_PREFIX + JWKS_URL: "file:/keys.json", "sasl.oauthbearer.expected.issuer": "idp"}


def find_hazards(facts, target):
    return config_hazards.find_all_hazards(build_situation(facts, target))


def with_broker_configs(facts, owner, values):
    return replace(facts, dynamic_configs=DynamicConfigs({**facts.dynamic_configs, owner: values}))


def test_removed_handler_class_is_replaced_by_its_successor():
    facts = configure(CLUSTER, node_id=2, values={HANDLER: f"{OAUTH_PACKAGE}.secured.OAuthBearerLoginCallbackHandler"})
    [hazard] = find_hazards(facts, target="4.0")
    assert hazard.fatal
    assert hazard.finding.static
    assert hazard.fix == {HANDLER: f"{OAUTH_PACKAGE}.OAuthBearerLoginCallbackHandler"}


def test_jwks_endpoint_requires_an_audience_in_4_4():
    [hazard] = find_hazards(configure(CLUSTER, node_id=2, values=OAUTH_WITHOUT_AUDIENCE), target="4.4")
    assert hazard.fatal
    assert hazard.finding.static
    assert hazard.finding.violation.config == LISTENER_PREFIX + AUDIENCE


@pytest.mark.parametrize(
    ("setting", "hazard_count"),
    [
        pytest.param({AUDIENCE: "kafka"}, 0, id="inherited"),
        pytest.param({AUDIENCE_WAIVER: "TRUE"}, 0, id="waived"),
        pytest.param({AUDIENCE_WAIVER: "true "}, 0, id="waived with a trailing space, which Kafka trims"),
        pytest.param({AUDIENCE_WAIVER: "true\N{NO-BREAK SPACE}"}, 2, id="no-break space is invalid and waives nothing"),
        pytest.param({AUDIENCE_WAIVER: "false"}, 1, id="not waived"),
        pytest.param({f"listener.name.other.{AUDIENCE}": "kafka"}, 1, id="set for another listener"),
    ],
)
def test_audience_may_be_inherited_or_waived(setting, hazard_count):
    facts = configure(CLUSTER, node_id=2, values=OAUTH_WITHOUT_AUDIENCE | setting)
    assert len(find_hazards(facts, target="4.4")) == hazard_count


def test_plan_asks_for_the_audience_before_the_restart():
    choice, restart, _ = plan(configure(CLUSTER, node_id=2, values=OAUTH_WITHOUT_AUDIENCE), version="4.4").steps
    assert choice.headline == f"Set {LISTENER_PREFIX}{AUDIENCE} in server.properties of node 2."
    assert restart.is_safe


@pytest.mark.parametrize(
    ("setting", "severities"),
    [
        pytest.param({HANDLER: UNOBSERVABLE}, [Severity.NOT_CHECKED], id="hidden class that may have been removed"),
        pytest.param(
            {"num.replica.fetchers": UNOBSERVABLE}, [Severity.NOT_CHECKED], id="hidden value that may be too low"
        ),
        pytest.param({HANDLER: "com.example.Handler"}, [], id="known custom class"),
        pytest.param({"plugin.option": UNOBSERVABLE}, [], id="hidden value without a rule"),
    ],
)
def test_setting_is_not_checked_only_if_a_placeholder_may_hide_a_hazard(setting, severities):
    findings = apply_rule(
        configs.static_configs_are_accepted, configure(CLUSTER, node_id=2, values=setting), target="4.2"
    )
    assert list_severities(findings) == severities


def test_static_value_that_the_target_rejects_is_a_blocker():
    facts = configure(CLUSTER, node_id=2, values={"num.replica.fetchers": "0"})
    [finding] = apply_rule(configs.static_configs_are_accepted, facts, target="4.2")
    assert finding.severity is Severity.BLOCKER
    assert finding.node_ids == (2,)
    assert finding.text.startswith("server.properties of node 2:")
    assert finding.text.endswith("from 4.2 on, Kafka fails to start otherwise.")


def test_start_with_new_binaries_that_reject_the_file_is_a_blocker():
    simulation = Simulation(build_situation(configure(CLUSTER, node_id=2, values={"num.replica.fetchers": "0"})))
    step = simulation.restart(Step(command="", about="Restart.", restarts=(Restart(node_id=2, release="4.2"),)))
    assert list_severities(step.findings) == [Severity.BLOCKER]


def test_topic_value_that_the_target_rejects_is_a_blocker_with_a_command():
    facts = with_topic_configs(CLUSTER, orders={"segment.bytes": "100"})
    [finding] = apply_rule(configs.topic_configs_are_accepted, facts, target="4.1")
    [obstacle] = finding.obstacles
    assert finding.severity is Severity.BLOCKER
    assert obstacle.update.level == Goal(release_version="4.1").level
    assert obstacle.remedy.endswith("--entity-name orders --add-config segment.bytes=1048576")


@pytest.mark.parametrize(("brokers", "is_fatal"), [((4,), True), ((), False)])
def test_rejected_topic_value_is_always_fixed_but_fatal_only_to_brokers(brokers, is_fatal):
    facts = with_topic_configs(build_cluster("4.1", brokers=brokers), orders={"segment.bytes": "100"})
    [hazard] = find_hazards(facts, target="4.1")
    assert hazard.fatal == is_fatal
    assert hazard.fix == {"segment.bytes": "1048576"}


@pytest.mark.parametrize(("release", "fix"), [("3.9", {"log.segment.bytes": "1048576"}), ("4.0", {})])
def test_brokers_dynamic_value_is_fixed_only_while_that_broker_applies_it(release, fix):
    facts = change_broker(CLUSTER, node_id=4, ranges=find_release_ranges(release))
    [hazard] = find_hazards(with_broker_configs(facts, BROKER_4, {"log.segment.bytes": "100"}), target="4.0")
    assert hazard.fix == fix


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


@pytest.mark.parametrize(
    ("setting", "subject", "needs_operator"),
    [
        pytest.param(
            {"num.replica.fetchers": "0"}, None, False, id="objection without a subject, which the fix may resolve"
        ),
        pytest.param(
            {"num.replica.fetchers": "0"}, "log.dirs", True, id="objection to another config than the fixed one"
        ),
        pytest.param({"num.io.threads": "many"}, "num.io.threads", True, id="value without a fix"),
    ],
)
def test_objection_of_the_binaries_needs_the_operator_unless_a_fix_may_resolve_it(setting, subject, needs_operator):
    verdicts = BinaryVerdicts("4.2", nodes={2: (Objection(subject, "Invalid value"),)}, topics=(), log=())
    facts = replace(edit_file(CLUSTER, node_id=2, values=setting), verdicts=verdicts)
    blocker, *_ = apply_rule(binaries.binaries_accept_their_inputs, facts, target="4.2")
    assert blocker.needs_operator == needs_operator


def test_objection_to_a_topic_blocks_even_without_brokers():
    objection = Objection("retention.ms", "Invalid value", topics=("orders",))
    facts = replace(build_cluster(), verdicts=BinaryVerdicts("4.2", nodes={}, topics=(objection,), log=()))
    assert list_severities(apply_rule(binaries.binaries_accept_their_inputs, facts, target="4.2")) == [Severity.BLOCKER]


@pytest.mark.parametrize(("role", "is_whole"), [("broker", True), ("controller", False)])
def test_file_without_listeners_is_an_excerpt_only_for_a_controller(role, is_whole):
    assert is_whole_file({"process.roles": role, "controller.listener.names": "CONTROLLER"}) == is_whole
