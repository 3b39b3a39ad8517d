"""Tests when a plan makes a static quorum dynamic, which cannot be undone.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
Voter N listens on cN:9093.

* An `UNREADABLE` fact is one that the planner failed to read.
* A "copy" is a copied metadata directory, which cannot show which controllers are running.
* A `Situation` is the input of a rule: a cluster's facts together with the operator's goal.
"""

import pytest

from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.protocol.releases import KRAFT_VERSION
from kafkaupgrade.checks import finalization
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules import conversion, features
from kafkaupgrade.facts.situation import STRIMZI_LISTENER
from kafkaupgrade.planning import restart_steps
from tests.support.upgrade.clusters import build_cluster, change_controller, configure
from tests.upgrade.situations import (
    UNREADABLE,
    apply_rule,
    build_situation,
    change_quorum,
    convert_to_copy,
    hide_configs,
    list_severities,
)

STATIC = build_cluster(dynamic=False)
STRIMZI = build_cluster(dynamic=False, listener=STRIMZI_LISTENER)
VOTER_REPORT_S = 10
"""The time that restarted voters get to report their kraft.version ranges, which the leader needs to convert."""


def check_conversion(facts):
    return apply_rule(conversion.conversion_is_safe, facts, dynamic_quorum=True)


def test_kraft_version_is_raised_only_on_request():
    update = Update(KRAFT_VERSION, level=1)
    assert update in finalization.select_updates(build_situation(STATIC, target="4.1", dynamic_quorum=True))
    assert update not in finalization.select_updates(build_situation(STATIC, target="4.1", dynamic_quorum=False))


def test_verified_endpoints_have_no_findings():
    assert not check_conversion(STATIC)


@pytest.mark.parametrize(
    ("facts", "reason"),
    [(STATIC, "pass --dynamic-quorum"), (STRIMZI, "Strimzi supports only static quorums")],
)
def test_warning_explains_why_the_quorum_stays_static(facts, reason):
    [finding] = apply_rule(conversion.conversion_is_requested, facts, target="4.1")
    assert reason in finding.text


def test_strimzi_is_recognized_by_the_voter_set_alone():
    facts = change_controller(build_cluster(voters=(1,), listener=STRIMZI_LISTENER), node_id=1, endpoints=())
    assert build_situation(facts).is_strimzi


@pytest.mark.parametrize(
    ("host", "claim"), [("other", "advertises other:9093"), ("0.0.0.0", "listens on 0.0.0.0:9093")]
)
def test_voter_that_advertises_an_unlisted_address_is_a_hazard(host, claim):
    [finding] = check_conversion(configure(STATIC, node_id=2, values={"listeners": f"CONTROLLER://{host}:9093"}))
    assert finding.severity is Severity.HAZARD
    assert finding.text.startswith(f"Voter 2 {claim}")


def test_unlisted_address_concerns_only_a_prediction_without_a_conversion():
    facts = configure(STATIC, node_id=2, values={"listeners": "CONTROLLER://other:9093"})
    assert len(apply_rule(conversion.conversion_is_requested, facts, target="4.1")) == 1
    _, mismatch = apply_rule(conversion.conversion_is_requested, facts, target="4.1", predicts_kafka=True)
    assert mismatch.severity is Severity.WARNING
    assert not apply_rule(conversion.conversion_is_safe, facts, target="4.1")


def test_unknown_configs_are_never_assumed_for_a_conversion():
    *unknowns, warning = check_conversion(hide_configs(STATIC, 2))
    assert set(list_severities(unknowns)) == {Severity.NOT_CHECKED}
    assert warning.text.startswith("The plan leaves the quorum static despite --dynamic-quorum")


def test_quorum_with_unknown_voters_is_not_converted():
    facts = change_quorum(STATIC, voters=UNREADABLE)
    assert not conversion.converts_quorum(build_situation(facts, dynamic_quorum=True))


def test_copy_of_a_single_voter_needs_no_assumption():
    assert not check_conversion(convert_to_copy(build_cluster(voters=(1,), dynamic=False)))


def test_copy_assumes_that_each_of_several_voters_is_running():
    facts = convert_to_copy(build_cluster(voters=(1, 2), dynamic=False))
    assert list_severities(check_conversion(facts)) == [Severity.ASSUMPTION, Severity.ASSUMPTION]


def test_voter_that_has_not_reported_blocks_the_conversion():
    facts = change_controller(STATIC, node_id=2, has_reported_kraft_version=False)
    [finding] = apply_rule(features.leader_accepts_target, facts, dynamic_quorum=True)
    assert finding.node_ids == (2,)


def plan_restart_before_conversion(voters):
    situation = build_situation(build_cluster(voters=voters, dynamic=False), target="4.2", dynamic_quorum=True)
    return restart_steps.plan_rolling_restart(situation, edits={})


def test_restart_pauses_for_the_followers_reports():
    step = plan_restart_before_conversion(voters=(1, 2))
    assert step.pause_s == VOTER_REPORT_S
    assert "to report to the leader" in step.about


def test_restart_of_a_single_voter_has_no_pause():
    step = plan_restart_before_conversion(voters=(1,))
    assert step.pause_s == 0
    assert "to report to the leader" not in step.about


@pytest.mark.parametrize(
    ("brokers", "values", "offers_listeners"),
    [
        pytest.param((), {}, True, id="controller"),
        pytest.param((), {"advertised.listeners": "CONTROLLER://other:9093"}, False, id="already advertised"),
        pytest.param((2,), {}, False, id="combined node"),
    ],
)
def test_controller_in_a_container_is_advised_to_bind_the_listed_address(brokers, values, offers_listeners):
    facts = configure(build_cluster(dynamic=False, brokers=brokers), 2, {"listeners": "CONTROLLER://:9093"} | values)
    (finding,) = check_conversion(facts)
    assert ("or in listeners if its container image" in finding.advice.text) == offers_listeners
