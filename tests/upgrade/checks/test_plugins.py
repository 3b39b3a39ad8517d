"""Tests the rule about Kafka's own classes: voters 1 to 3, and the broker 4."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaupgrade.checks.builtin_plugins import STANDARD_AUTHORIZER
from kafkaupgrade.checks.rules.plugins import configured_classes_can_load
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from tests.support.upgrade.clusters import build_cluster, configure, edit_file, plan, summarize
from tests.upgrade.situations import apply_rule

AUTHORIZER = "authorizer.class.name"
ACL_AUTHORIZER = "kafka.security.authorizer.AclAuthorizer"
OLD_BUILDER = "org.apache.kafka.common.security.auth.DefaultPrincipalBuilder"
RETRIEVER = "org.apache.kafka.common.security.oauthbearer.FileJwtRetriever"
TELEMETRY = "org.apache.kafka.common.telemetry.internals.ClientTelemetryReporter"
PERSISTER = {"group.share.persister.class.name": "org.apache.kafka.server.share.persister.NoOpShareStatePersister"}


def build(edits, release="3.9", running=()):
    facts = configure(build_cluster(release, brokers=(4,)), 4, {"listeners": "CLIENT://b4:9092", **dict(running)})
    return edit_file(facts, 4, edits)


def judge(facts, target=None):
    return apply_rule(configured_classes_can_load, facts, target, restart_all=True)


@pytest.mark.parametrize(("target", "problem"), [(None, "needs ZooKeeper"), ("4.2", "Kafka 4.2 lacks")])
def test_authorizer_for_zookeeper_ends_the_plan_before_any_restart(target, problem):
    assessment = plan(build({AUTHORIZER: f"{ACL_AUTHORIZER} "}), target, restart_all=True)

    assert assessment.triage.readiness == "not ready"
    assert summarize(assessment) == ["operator"]
    for phrase in (problem, "will not start", STANDARD_AUTHORIZER):
        assert phrase in assessment.steps[0].about


def test_authorizer_with_a_zookeeper_is_blocked_only_once_it_loses_that_or_its_class():
    facts = build({}, running={AUTHORIZER: ACL_AUTHORIZER, "zookeeper.connect": "zk:2181"})

    assert judge(facts) == ()
    assert judge(facts, "4.0")[0].is_violation
    assert judge(edit_file(facts, 4, {"zookeeper.connect": None}))[0].is_violation


@pytest.mark.parametrize(
    ("release", "edits"),
    [
        ("3.9", {AUTHORIZER: "kafka.security.auth.SimpleAclAuthorizer"}),
        ("3.9", {"listener.name.client.principal.builder.class": OLD_BUILDER}),
        ("3.9", {"config.providers": "own", "config.providers.own.class": OLD_BUILDER}),
        ("3.6", {"metric.reporters": f"com.example.Reporter, {TELEMETRY}"}),
        ("4.1", PERSISTER),
    ],
)
def test_class_that_the_release_lacks_is_blocked(release, edits):
    (finding,) = judge(build(edits, release))

    assert finding.is_violation
    assert f"Kafka {release} lacks" in finding.text


@pytest.mark.parametrize(
    "edits",
    [
        pytest.param({AUTHORIZER: STANDARD_AUTHORIZER}, id="Kafka's"),
        pytest.param({AUTHORIZER: "com.example.AclAuthorizer"}, id="plugin"),
        pytest.param({AUTHORIZER: "kafka.security.authorizer.LdapAuthorizer"}, id="plugin in Kafka's package"),
        pytest.param({"listener.name.gone.principal.builder.class": OLD_BUILDER}, id="no such listener"),
        pytest.param({"config.providers.own.class": OLD_BUILDER}, id="no such provider"),
        pytest.param({"sasl.oauthbearer.jwt.retriever.class": RETRIEVER}, id="config of a later release"),
    ],
)
def test_class_that_is_usable_or_never_loaded_raises_no_finding(edits):
    assert judge(build(edits)) == ()


def test_controller_ignores_a_class_that_only_brokers_load():
    assert judge(edit_file(build({}, "4.1"), 1, PERSISTER)) == ()


def test_dynamic_class_that_the_release_lacks_is_blocked():
    facts = replace(build({}, "3.6"), dynamic_configs=DynamicConfigs({ALL_BROKERS: {"metric.reporters": TELEMETRY}}))

    (finding,) = judge(facts)
    assert "the dynamic metric.reporters" in finding.text
    assert judge(facts, "3.9") == ()


def test_login_module_in_another_package_of_kafka_needs_a_decision():
    jaas_config = 'org.apache.kafka.common.security.plain.ScramLoginModule required password="s3cret";'

    (finding,) = judge(build({"listener.name.client.scram-sha-256.sasl.jaas.config": jaas_config}))
    assert finding.is_choice
    assert "scram.ScramLoginModule" in finding.advice.text
    assert "s3cret" not in repr(finding)


def test_address_of_zookeeper_in_an_old_template_excuses_no_new_authorizer():
    assert judge(build({AUTHORIZER: ACL_AUTHORIZER, "zookeeper.connect": "zk:2181"}))[0].is_violation
