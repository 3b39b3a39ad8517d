"""Tests the rule about files whose authorizer may deny the other nodes.

Each cluster has three combined nodes. As on real nodes, the running configs hide the values of ``super.users``,
``allow.everyone.if.no.acl.found`` and JAAS configs.
"""

import uuid
from dataclasses import replace

import pytest

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, ConfigResourceType, PatternType
from kafkaproto.kraft.metadata.acls import CLUSTER, Acl, AclPattern
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.image import Image
from kafkaupgrade import check_stop
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules.peer_permissions import files_keep_nodes_authorized
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.image_facts import build_facts
from tests.support.upgrade.clusters import BLOCKED, configure, plan, summarize
from tests.upgrade.secured_clusters import (
    MUTUAL_TLS,
    PASSWORD,
    TLS,
    build_sasl_settings,
    build_secured_cluster,
    format_jaas_name,
)
from tests.upgrade.situations import UNREADABLE, apply_rule, list_severities, take_configs_from_file

STANDARD = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
CUSTOM = {"authorizer.class.name": "com.example.Authorizer"}
ALLOW_EVERYONE = {"allow.everyone.if.no.acl.found": "true"}
OPS = {"super.users": "User:ops"}
SASL = build_sasl_settings("PLAIN")
ANONYMOUS = "User:ANONYMOUS"

HAZARD = [Severity.HAZARD]
WARNING = [Severity.WARNING]
NOT_CHECKED = [Severity.NOT_CHECKED]


def build_acl(principal, *, host="*", operation=AclOperation.CLUSTER_ACTION, permission=AclPermission.ALLOW):
    return Acl(CLUSTER, principal, host, operation, permission)


def with_acls(facts, *acls):
    return replace(facts, log=replace(facts.log, cluster_acls=acls))


def judge(facts):
    return apply_rule(files_keep_nodes_authorized, facts)


@pytest.mark.parametrize(
    ("running", "edits", "severities"),
    [
        pytest.param({}, STANDARD | OPS, HAZARD, id="plaintext"),
        pytest.param({}, STANDARD | {"super.users": f"User:ops; {ANONYMOUS}"}, [], id="anonymous super user"),
        pytest.param({}, STANDARD | {"super.users": f"User:ops,{ANONYMOUS}"}, HAZARD, id="comma as separator"),
        pytest.param({}, STANDARD | ALLOW_EVERYONE, WARNING, id="allowed once the log is loaded"),
        pytest.param(TLS, STANDARD | OPS, HAZARD, id="TLS without client certificates"),
        pytest.param(MUTUAL_TLS, STANDARD | OPS, NOT_CHECKED, id="client certificates"),
        pytest.param(MUTUAL_TLS, STANDARD, HAZARD, id="no principal is allowed"),
        pytest.param(SASL, STANDARD | {"super.users": "User:quorum;User:replica"}, [], id="both users"),
        pytest.param(SASL, STANDARD | {"super.users": "User:quorum"}, HAZARD, id="without the brokers' user"),
        pytest.param(SASL, STANDARD | {"super.users": "User:replica"}, HAZARD, id="without the controllers' user"),
        pytest.param(SASL | {"sasl.login.class": "a.B"}, STANDARD | OPS, NOT_CHECKED, id="plugin chooses the user"),
        pytest.param({"principal.builder.class": "a.B"}, STANDARD | OPS, NOT_CHECKED, id="custom principals"),
        pytest.param({}, STANDARD | {"super.users": UNREADABLE}, NOT_CHECKED, id="unknown super users"),
        pytest.param({}, CUSTOM, WARNING, id="custom authorizer"),
        pytest.param(MUTUAL_TLS, CUSTOM, NOT_CHECKED, id="custom authorizer and unknown principal"),
    ],
)
def test_file_that_turns_on_an_authorizer_is_judged_by_the_principals_of_the_nodes(running, edits, severities):
    assert list_severities(judge(build_secured_cluster(running, edits))) == severities


@pytest.mark.parametrize(
    ("running", "edits", "severities"),
    [
        pytest.param({"super.users": ANONYMOUS}, OPS, HAZARD, id="other super users"),
        pytest.param(ALLOW_EVERYONE, {"allow.everyone.if.no.acl.found": "false"}, HAZARD, id="default denies"),
        pytest.param(MUTUAL_TLS | OPS | ALLOW_EVERYONE, dict.fromkeys(ALLOW_EVERYONE), WARNING, id="default removed"),
        pytest.param(MUTUAL_TLS | OPS | ALLOW_EVERYONE, dict.fromkeys(OPS), WARNING, id="super users removed"),
        pytest.param(MUTUAL_TLS | OPS, {"ssl.principal.mapping.rules": "RULE:.*/a/"}, WARNING, id="mapping rules"),
        pytest.param(MUTUAL_TLS | OPS, {"listener.name.controller.ssl.client.auth": "none"}, HAZARD, id="anonymous"),
        pytest.param(TLS | {"super.users": ANONYMOUS}, {"ssl.client.auth": "required"}, WARNING, id="certificates"),
        pytest.param({"super.users": ANONYMOUS}, {"principal.builder.class": "a.B"}, WARNING, id="principal builder"),
        pytest.param({"super.users": ANONYMOUS}, {"ssl.principal.mapping.rules": "RULE:.*/a/"}, [], id="unused rules"),
        pytest.param(MUTUAL_TLS | OPS, CUSTOM, WARNING, id="other authorizer"),
        pytest.param(MUTUAL_TLS | OPS, dict.fromkeys(STANDARD), [], id="authorizer removed"),
    ],
)
def test_file_that_edits_a_running_authorizer_warns_unless_a_denial_is_certain(running, edits, severities):
    assert list_severities(judge(build_secured_cluster(STANDARD | running, edits))) == severities


@pytest.mark.parametrize(
    "running",
    [
        pytest.param(STANDARD | MUTUAL_TLS | OPS, id="client certificates"),
        pytest.param(STANDARD | MUTUAL_TLS | OPS | {"allow.everyone.if.no.acl.found": "false"}, id="explicit default"),
        pytest.param(STANDARD | build_sasl_settings("GSSAPI") | OPS, id="Kerberos"),
        pytest.param(STANDARD | SASL | {"super.users": "User:quorum;User:replica"}, id="passwords"),
        pytest.param(STANDARD | ALLOW_EVERYONE, id="allowed by default"),
        pytest.param(CUSTOM | SASL, id="custom authorizer"),
    ],
)
def test_unchanged_files_have_no_finding(running):
    facts = build_secured_cluster(running)
    assert judge(facts) == ()
    assert judge(replace(facts, log=UNREADABLE)) == ()


@pytest.mark.parametrize(
    ("acls", "severities"),
    [
        pytest.param([build_acl("User:replica")], [], id="allowed"),
        pytest.param([build_acl("User:*", operation=AclOperation.ALL)], [], id="wildcards"),
        pytest.param([build_acl("User:replica", operation=AclOperation.ALTER)], HAZARD, id="other operation"),
        pytest.param([build_acl("User:ops")], HAZARD, id="any ACL ends the default"),
        pytest.param(
            [build_acl("User:*"), build_acl("User:replica", permission=AclPermission.DENY)], HAZARD, id="denied"
        ),
        pytest.param([build_acl("User:replica", host="10.0.0.1")], NOT_CHECKED, id="allowed from one host"),
        pytest.param(
            [build_acl("User:replica"), build_acl("User:*", host="10.0.0.0/8", permission=AclPermission.DENY)],
            NOT_CHECKED,
            id="denied from some hosts",
        ),
    ],
)
def test_acls_decide_for_a_principal_that_is_not_a_super_user(acls, severities):
    facts = build_secured_cluster(SASL, STANDARD | ALLOW_EVERYONE | {"super.users": "User:quorum"})
    assert list_severities(judge(with_acls(facts, *acls))) == severities


def test_whitespace_around_a_running_value_is_no_edit():
    padded = {name: f"{value} " for name, value in STANDARD.items()}
    assert judge(build_secured_cluster(padded | MUTUAL_TLS | OPS, STANDARD)) == ()


def test_lockout_and_warning_about_one_principal_are_both_reported():
    facts = build_secured_cluster({}, STANDARD)
    facts = configure(facts, 3, ALLOW_EVERYONE, only_in_file=True)
    assert [(finding.severity, finding.node_ids) for finding in judge(facts)] == [
        (Severity.HAZARD, (1, 2)),
        (Severity.WARNING, (3,)),
    ]


def test_unread_acls_are_not_taken_to_deny():
    facts = replace(build_secured_cluster({}, STANDARD), log=UNREADABLE)
    assert list_severities(judge(facts)) == NOT_CHECKED


def test_dynamic_jaas_config_makes_the_user_of_the_file_unknown():
    facts = build_secured_cluster(SASL, STANDARD | {"super.users": "User:quorum"})
    override = {format_jaas_name("client", "PLAIN"): "other"}
    configs = {Resource(ConfigResourceType.BROKER, str(node_id)): override for node_id in facts.brokers}
    assert list_severities(judge(replace(facts, dynamic_configs=DynamicConfigs(configs)))) == NOT_CHECKED


def test_single_broker_needs_permission_at_its_own_listener_only_for_transactions():
    facts = build_secured_cluster(SASL, STANDARD | {"super.users": "User:quorum"}, node_ids=[1])

    assert judge(facts) == ()
    assert judge(replace(facts, topic_names=("__transaction_state",)))[0].is_violation


def test_authorizer_for_zookeeper_is_not_called_custom():
    assert (
        judge(build_secured_cluster(SASL, {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"})) == ()
    )


def test_file_of_a_node_that_did_not_describe_its_configs_is_judged():
    facts = take_configs_from_file(build_secured_cluster(STANDARD), node_id=2)
    (finding,) = judge(facts)
    assert finding.node_ids == (2,)


def test_lockout_ends_the_plan_with_its_repair():
    assessment = plan(build_secured_cluster(SASL, STANDARD | {"super.users": "User:replica"}))
    assert (assessment.exit_code, summarize(assessment)) == (BLOCKED, ["operator"])
    assert "add User:quorum to super.users" in assessment.steps[0].about
    assert PASSWORD not in repr(assessment)


def test_facts_keep_only_the_acls_that_cover_the_cluster():
    patterns = [CLUSTER, CLUSTER._replace(name="*"), CLUSTER._replace(name="kafka", type=PatternType.PREFIXED)]
    covering = [build_acl(ANONYMOUS)._replace(pattern=pattern) for pattern in patterns]
    on_topic = build_acl(ANONYMOUS)._replace(pattern=AclPattern(AclResourceType.TOPIC, "*"))
    image = Image()
    for acl in (*covering, on_topic):
        image.acls.add(acl.record(uuid.uuid4()))
    assert set(build_facts(image, static_voter_ids=[1], leader_id=1).log.cluster_acls) == set(covering)


def test_ok_to_stop_blocks_a_node_whose_file_denies_the_other_nodes():
    [blocker] = check_stop(build_secured_cluster({}, STANDARD | OPS), 2).blockers

    assert (blocker.rule, blocker.node_ids) == (files_keep_nodes_authorized.name, (2,))


def test_edit_under_a_running_authorizer_for_zookeeper_is_still_doubted():
    running = SASL | {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:quorum"}

    findings = judge(build_secured_cluster(running, {"super.users": None}))

    assert "changes super.users" in findings[0].text
