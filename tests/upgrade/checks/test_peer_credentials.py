"""Tests the rule about the SCRAM credentials of the nodes themselves.

By default, brokers 1, 2 and 3 connect to each other as "replica", and without authentication to the voters 7, 8 and 9.
"""

from dataclasses import replace
from functools import cache

import pytest

from kafkaproto.kraft.metadata.keyed_records import ScramCredentials
from kafkaproto.messages import UserScramCredentialRecord
from kafkaproto.protocol.scram import MECHANISMS, ScramKeys
from kafkaproto.schema.secrets import HIDDEN_KEY
from kafkaupgrade import check_health, check_stop, render_text
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules.peer_credentials import nodes_can_authenticate
from kafkaupgrade.facts.scram_users import ScramUsers
from tests.support.upgrade.clusters import BLOCKED, PASSED, configure, plan, stop, summarize
from tests.upgrade.secured_clusters import (
    PASSWORD,
    PROTOCOLS,
    build_sasl_settings,
    build_secured_cluster,
    format_jaas_config,
    format_jaas_name,
)
from tests.upgrade.situations import UNREADABLE, apply_rule

SCRAM = "SCRAM-SHA-256"
AMONG_BROKERS = {PROTOCOLS: "CONTROLLER:PLAINTEXT,CLIENT:SASL_SSL"}


@cache
def build_credential(user, password=PASSWORD, mechanism=SCRAM):
    keys = ScramKeys.of_password(password, MECHANISMS[mechanism])
    return UserScramCredentialRecord(name=user, mechanism=MECHANISMS[mechanism], **keys._asdict())


def build_scram_cluster(*credentials, settings=(), edits=(), brokers=(1, 2, 3), has_files=True):
    running = build_sasl_settings(SCRAM) | AMONG_BROKERS | dict(settings)
    facts = build_secured_cluster(running, edits, node_ids=brokers, voters=(7, 8, 9), has_files=has_files)
    users = ScramUsers(ScramCredentials({ScramCredentials.key(record): record for record in credentials}))
    return replace(facts, log=replace(facts.log, scram_users=users), quorum=replace(facts.quorum, leader_id=7))


@pytest.mark.parametrize(
    ("credential", "has_files", "cause"),
    [
        (("replica", PASSWORD, "SCRAM-SHA-512"), False, f"no user has a {SCRAM} credential"),
        (("ops",), True, f"user replica has no {SCRAM} credential"),
        (("replica", "rotated"), True, "does not match the file's password"),
    ],
)
def test_unusable_credential_blocks_the_plan_and_the_stop_of_a_broker(credential, has_files, cause):
    facts = build_scram_cluster(build_credential(*credential), has_files=has_files)
    planned = plan(facts)
    assert summarize(planned) == ["operator"]
    for assessment in (planned, check_stop(facts, 2)):
        (finding,) = [finding for finding in assessment.blockers if finding.is_from(nodes_can_authenticate)]
        assert cause in finding.text
        assert finding.node_ids == (1, 2, 3)
        assert PASSWORD not in render_text(assessment) + repr(assessment)


@pytest.mark.parametrize("has_files", [True, False])
def test_working_credential_has_no_finding(has_files):
    facts = build_scram_cluster(build_credential("replica"), has_files=has_files)
    assert apply_rule(nodes_can_authenticate, facts) == ()


@pytest.mark.parametrize(
    "settings",
    [
        pytest.param({"listener.name.client.scram-sha-256.sasl.server.callback.handler.class": "a.B"}, id="own store"),
        pytest.param({"sasl.mechanism.inter.broker.protocol": "PLAIN"}, id="other mechanism"),
        pytest.param({PROTOCOLS: "CONTROLLER:PLAINTEXT,CLIENT:SSL"}, id="no SASL"),
        pytest.param({format_jaas_name("client", SCRAM): format_jaas_config("id", "tokenauth=true")}, id="token"),
    ],
)
def test_nodes_that_use_no_stored_credential_need_none(settings):
    assert apply_rule(nodes_can_authenticate, build_scram_cluster(settings=settings)) == ()


@pytest.mark.parametrize("topics", [(), ("__transaction_state",), ("__share_group_state",)])
def test_missing_credential_of_a_single_broker_blocks_only_if_it_connects_to_itself(topics):
    facts = replace(build_scram_cluster(brokers=[1]), topic_names=topics)

    (finding,) = apply_rule(nodes_can_authenticate, facts)
    assert "connects to itself" in finding.text
    assert finding.is_violation == bool(topics)
    assert check_stop(facts, 1).exit_code == PASSED


def test_single_broker_with_its_credential_has_no_finding():
    assert apply_rule(nodes_can_authenticate, build_scram_cluster(build_credential("replica"), brokers=[1])) == ()


def test_unread_log_leaves_the_stop_complete():
    assert apply_rule(nodes_can_authenticate, replace(build_scram_cluster(), log=UNREADABLE), stopped_id=2) == ()


def test_controller_may_stop_unless_its_own_listener_lacks_the_credential():
    assert check_stop(build_scram_cluster(), 8).exit_code == PASSED
    everywhere = build_scram_cluster(build_credential("replica"), settings=build_sasl_settings(SCRAM))
    (blocker,) = check_stop(everywhere, 8).blockers
    assert "listener CONTROLLER fail, since user quorum" in blocker.text


def test_restart_into_files_with_a_working_mechanism_only_warns():
    facts = build_scram_cluster(edits={"sasl.mechanism.inter.broker.protocol": "PLAIN"})
    assert "operator" not in summarize(plan(facts))
    assessment = check_stop(facts, 2)
    assert assessment.exit_code == PASSED
    assert [warning.rule for warning in assessment.warnings] == [nodes_can_authenticate.name]


def test_only_broker_with_an_unusable_mechanism_may_stop():
    facts = build_scram_cluster(build_credential("replica"), has_files=False)
    facts = configure(facts, 2, {"sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512"})
    assert check_stop(facts, 2).exit_code == PASSED
    assert check_stop(facts, 3).exit_code == BLOCKED


def test_missing_credential_affects_neither_health_nor_a_node_that_is_down():
    facts = build_scram_cluster()
    assert check_health(facts).exit_code == PASSED
    assert apply_rule(nodes_can_authenticate, stop(facts, 2), stopped_id=2) == ()


@pytest.mark.parametrize(("has_files", "severities"), [(True, [Severity.NOT_CHECKED]), (False, [])])
def test_password_is_not_checked_against_the_replaced_keys_of_a_copy(has_files, severities):
    replaced = UserScramCredentialRecord(name="replica", mechanism=MECHANISMS[SCRAM], stored_key=HIDDEN_KEY)
    findings = apply_rule(nodes_can_authenticate, build_scram_cluster(replaced, has_files=has_files))
    assert [finding.severity for finding in findings] == severities
