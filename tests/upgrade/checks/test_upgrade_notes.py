"""Tests that each of Kafka's upgrade notes is accounted for, and that its notice reaches only affected clusters."""

from dataclasses import replace
from typing import NamedTuple

import pytest

from kafkaproto.common.constants import AUTO_JOIN, TRANSACTIONS_TOPIC, ConfigResourceType
from kafkaproto.kraft.controller_rules import release_changes
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.protocol.releases import LAST_TESTED_PATCHES
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.notes.table import NOTICES
from kafkaupgrade.checks.rules.release_notes import release_notes_are_heeded
from kafkaupgrade.facts.cluster import ClusterFacts, StaticConfig
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.situation import STRIMZI_LISTENER
from scripts.notes_page import read_notes
from tests.support.releases import NEWEST
from tests.support.upgrade.clusters import (
    build_cluster,
    build_controller,
    change_controller,
    configure,
    stop,
    with_topic_configs,
)
from tests.upgrade.situations import (
    UNREADABLE,
    apply_rule,
    build_situation,
    change_broker,
    change_quorum,
    hide_configs,
    with_layout,
)

NOTES = read_notes()
RELEASES = list(LAST_TESTED_PATCHES)
UNCLEAN = "unclean.leader.election.enable"
JMX_REPORTER = "org.apache.kafka.common.metrics.JmxReporter"
LINE_WIDTH = 96
PROTOCOL_MAP = "listener.security.protocol.map"
OAUTH_HANDLER = "listener.name.client.oauthbearer.sasl.server.callback.handler.class"
OAUTH_VALIDATOR = "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"
BROKER_ID = 4
STANDBY_ID = 5
OLDEST = build_cluster("3.3", brokers=[BROKER_ID], dynamic=False)
OLD = build_cluster("3.6", brokers=[BROKER_ID])
PLAIN = build_cluster("3.9", brokers=[BROKER_ID])
STRIMZI = build_cluster("3.6", brokers=[BROKER_ID], listener=STRIMZI_LISTENER)
CURRENT = build_cluster("4.1", brokers=[BROKER_ID])


def configure_broker(name, value, facts=PLAIN):
    return configure(facts, BROKER_ID, {name: value})


def with_dynamic_configs(facts, owner, values):
    return replace(facts, dynamic_configs=DynamicConfigs({owner: values}))


def build_standby_cluster(auto_join, release="3.9", *, dynamic=True):
    facts = build_cluster(release, dynamic=dynamic).with_controllers(build_controller(STANDBY_ID, release))
    facts = facts.with_static_configs({STANDBY_ID: facts.static_configs[1]})
    return configure(facts, STANDBY_ID, {AUTO_JOIN: auto_join})


def evaluate(name, facts, target="4.4", **goal):
    return NOTICES[name].evaluate(build_situation(facts, target, **goal))


class Example(NamedTuple):
    """Two clusters, of which only the first gets a notice on its way to the notice's release."""

    affected: ClusterFacts
    unaffected: ClusterFacts = PLAIN
    gone: tuple[int, ...] = ()


def vary_config(name, affected, unaffected, facts=PLAIN):
    return Example(configure_broker(name, affected, facts), configure_broker(name, unaffected, facts))


SUBSCRIBED = with_dynamic_configs(PLAIN, Resource(ConfigResourceType.CLIENT_METRICS, "all"), {"metrics": "*"})
EXAMPLES = {
    "unclean-election": Example(
        with_topic_configs(OLD, legacy={UNCLEAN: " TRUE"}), with_topic_configs(OLD, legacy={UNCLEAN: "false"})
    ),
    "provider-allowlist": vary_config("config.providers", UNREADABLE, ""),
    "auto-join": Example(build_standby_cluster("true"), build_standby_cluster("false")),
    "jndi-login-module": vary_config(PROTOCOL_MAP, "CONTROLLER:SASL_SSL", "CONTROLLER:SSL", OLDEST),
    "multiple-log-directories": vary_config("log.dirs", "/a,/b", "/a", OLD),
    "provider-allowlist-at-start": vary_config("config.providers", "file", "", OLD),
    "noexec-tmp": Example(OLD, STRIMZI),
    "ldap-login-module": vary_config(PROTOCOL_MAP, "CONTROLLER:SASL_SSL", "CONTROLLER:SSL,SASL_SSL:SASL_SSL", OLD),
    "transaction-log-rollback": Example(replace(OLD, topic_names=(TRANSACTIONS_TOPIC,)), OLD),
    "java": Example(PLAIN, STRIMZI),
    "log4j": Example(PLAIN, CURRENT),
    "old-clients": Example(PLAIN, replace(PLAIN, brokers=CURRENT.brokers)),
    "old-client-log": Example(PLAIN, replace(PLAIN, brokers=CURRENT.brokers)),
    "request-log-size": Example(PLAIN, replace(PLAIN, brokers=CURRENT.brokers)),
    "future-timestamps": Example(PLAIN, configure_broker("log.message.timestamp.after.max.ms", "1")),
    "config-directory": Example(PLAIN, STRIMZI),
    "tool-options": Example(PLAIN, CURRENT),
    "io-metrics": Example(PLAIN, CURRENT),
    "oauth-urls": Example(configure_broker(f"listener.name.client.{release_changes.JWKS_URL}", "file:/keys")),
    "jmx-reporter": vary_config("metric.reporters", "a.Reporter", f"a.Reporter, {JMX_REPORTER}"),
    "scala": vary_config(
        "authorizer.class.name", "a.Authorizer", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    ),
    "remote-log-threads": vary_config("remote.log.storage.system.enable", "true", "false"),
    "cleaner-logger": Example(PLAIN, CURRENT),
    "auto-join-after-removal": Example(
        hide_configs(stop(configure(PLAIN, 1, {AUTO_JOIN: "true"}), 3), 3), hide_configs(stop(PLAIN, 3), 3), gone=(3,)
    ),
    "oauth-validator": vary_config(OAUTH_HANDLER, OAUTH_VALIDATOR, "a.Validator", CURRENT),
    "provider-symlinks": Example(configure_broker("config.providers.file.param.allowed.paths", "/secrets")),
    "dormant-cordon": vary_config("cordoned.log.dirs", "*", ""),
    "remote-metadata-min-isr": Example(replace(PLAIN, topic_names=("__remote_log_metadata",))),
    "telemetry-size-4.3": Example(SUBSCRIBED),
    "telemetry-size": Example(SUBSCRIBED),
    "storage-format": Example(PLAIN, STRIMZI),
    "misrouted-clients": Example(build_cluster("3.9", brokers=[BROKER_ID, 6])),
    "assignor-names": vary_config("group.consumer.assignors", "range,a.Assignor", "range,uniform"),
    "pem-store-type": vary_config("listener.name.client.ssl.keystore.type", "PEM", "JKS"),
    "local-retention": Example(with_topic_configs(PLAIN, tiered={"remote.storage.enable": "true"})),
}


def test_each_note_is_handled_in_exactly_one_way():
    for note in NOTES:
        assert sum(map(bool, [note.rule, note.notices, note.feature, note.patch, note.reason])) == 1, note


def test_each_imported_release_has_notes():
    """Without its notes, a plan would present a release as if it changed nothing."""
    assert NEWEST in {note.version for note in NOTES}, (
        f"add the upgrade notes of Kafka {NEWEST} to scripts/upgrade_notes.toml, "
        "and its known defects to tools/kafkaupgrade/checks/patches.py"
    )
    assert {note.release for note in NOTES} == set(RELEASES[1:])


def test_feature_of_a_note_has_a_stated_effect():
    assert {note.feature for note in NOTES if note.feature} <= release_changes.FEATURE_EFFECTS.keys()


def test_notes_name_exactly_the_existing_notices():
    assert {name for note in NOTES for name in note.notices} == NOTICES.keys()


@pytest.mark.parametrize("name", NOTICES)
def test_notice_reaches_only_an_affected_cluster(name):
    notice = NOTICES[name]
    affected, unaffected, gone = EXAMPLES[name]
    findings = apply_rule(release_notes_are_heeded, affected, notice.release, gone=gone)
    [finding] = [finding for finding in findings if notice.text in finding.text]
    assert finding.text.startswith(f"{notice.release}: ")
    assert notice.affects or len(finding.text) <= LINE_WIDTH
    assert evaluate(name, unaffected, notice.release, gone=gone) is None

    previous_release = RELEASES[RELEASES.index(notice.release) - 1]
    assert evaluate(name, affected, previous_release, gone=gone) is None
    if notice.until is not None:
        assert evaluate(name, affected, notice.until) is None


@pytest.mark.parametrize(("release", "target"), [("4.1", "4.2"), ("4.2", "4.3"), ("4.3", "4.4")])
def test_change_of_a_patch_release_is_mentioned_while_a_node_may_lack_it(release, target):
    facts = configure(build_cluster(release), 2, {"config.providers": "file"})
    assert evaluate("provider-allowlist", facts, target).node_ids == (2,)
    assert evaluate("provider-allowlist", facts, release) is None


@pytest.mark.parametrize(
    "facts",
    [
        pytest.param(configure_broker("listeners", "SASL_PLAINTEXT://:9092"), id="named after its protocol"),
        pytest.param(configure_broker(PROTOCOL_MAP, UNREADABLE), id="hidden map"),
        pytest.param(hide_configs(PLAIN, BROKER_ID), id="unreadable configs"),
    ],
)
def test_login_module_notice_reaches_a_node_that_may_use_sasl(facts):
    assert evaluate("ldap-login-module", facts) is not None


def test_oauth_validator_that_has_a_jwks_endpoint_is_not_mentioned():
    facts = configure_broker(OAUTH_HANDLER, OAUTH_VALIDATOR, CURRENT)
    assert evaluate("oauth-validator", configure_broker(release_changes.JWKS_URL, "file:/keys", facts)) is None
    # Before 4.1, a node could not have started with Kafka's validator and without an endpoint.
    assert evaluate("oauth-validator", configure_broker(OAUTH_HANDLER, UNREADABLE)) is None


def test_critical_notices_come_first():
    flags = [notice.is_critical for notice in NOTICES.values()]
    assert flags == sorted(flags, reverse=True)


def test_plain_cluster_gets_few_notices():
    assert len(apply_rule(release_notes_are_heeded, PLAIN, "4.4")) == 11


def test_principal_builder_causes_no_notice_for_4_2():
    facts = configure_broker("principal.builder.class", "a.Builder", CURRENT)
    assert not apply_rule(release_notes_are_heeded, facts, "4.2")


def test_empty_reporter_list_lacks_the_jmx_reporter():
    assert evaluate("jmx-reporter", configure_broker("metric.reporters", "")).node_ids == (BROKER_ID,)


@pytest.mark.parametrize(
    ("facts", "subject"),
    [
        (with_topic_configs(OLD, b={UNCLEAN: "true"}, a={UNCLEAN: "true"}), "topics a, b"),
        (with_dynamic_configs(OLD, ALL_BROKERS, {UNCLEAN: "true"}), "the cluster-wide default"),
        (with_dynamic_configs(OLD, Resource(ConfigResourceType.BROKER, "3"), {UNCLEAN: "true"}), "node 3"),
        (configure(OLD, 2, {UNCLEAN: "true"}), "node 2"),
    ],
)
def test_unclean_election_notice_names_where_it_is_enabled(facts, subject):
    assert evaluate("unclean-election", facts).text.endswith(f"Applies to {subject}.")


@pytest.mark.parametrize(
    "facts",
    [
        pytest.param(configure_broker(UNCLEAN, "true", OLD), id="in a broker's file"),
        pytest.param(
            with_dynamic_configs(configure(OLD, 2, {UNCLEAN: "true"}), ALL_BROKERS, {UNCLEAN: "false"}), id="overridden"
        ),
        pytest.param(with_topic_configs(PLAIN, a={UNCLEAN: "true"}), id="in effect"),
    ],
)
def test_unclean_election_that_no_controller_begins_to_apply_is_not_mentioned(facts):
    assert evaluate("unclean-election", facts) is None


WITHOUT_LOG = replace(OLD, log=UNREADABLE)


@pytest.mark.parametrize(
    ("name", "facts", "subject"),
    [
        ("provider-allowlist", hide_configs(PLAIN, 1, 2), "nodes 1, 2"),
        ("provider-allowlist", PLAIN.with_static_configs({1: StaticConfig({}, {"node.id": "1"})}), "node 1"),
        ("provider-allowlist", replace(PLAIN, dynamic_configs=UNREADABLE), "the dynamic broker configs"),
        ("unclean-election", replace(OLD, dynamic_configs=UNREADABLE), "the topics"),
        ("unclean-election", WITHOUT_LOG, "nodes 1, 2, 3"),
        ("unclean-election", with_layout(WITHOUT_LOG, [BROKER_ID], min_isr=UNREADABLE), "some topics"),
        ("unclean-election", change_broker(WITHOUT_LOG, BROKER_ID, hidden_topics={"a"}), "some topics"),
        ("auto-join", build_standby_cluster(UNREADABLE), "node 5"),
        ("auto-join", hide_configs(build_standby_cluster("false"), STANDBY_ID), "node 5"),
    ],
)
def test_critical_notice_names_what_could_not_be_read(name, facts, subject):
    assert f"Could not read whether it applies to {subject}" in evaluate(name, facts).text


def test_unknown_facts_cause_only_warnings():
    facts = replace(
        WITHOUT_LOG, levels=UNREADABLE, partitions=UNREADABLE, dynamic_configs=UNREADABLE, static_configs={}
    )
    facts = change_quorum(change_controller(facts, 1, ranges=UNREADABLE), voters=UNREADABLE, is_dynamic=UNREADABLE)
    assert {finding.severity for finding in apply_rule(release_notes_are_heeded, facts, "4.4")} == {Severity.WARNING}


def test_brokers_that_the_source_hides_get_their_notices():
    assert evaluate("old-clients", replace(WITHOUT_LOG, brokers={})) is not None


def test_running_node_of_unknown_release_is_as_new_as_its_proven_level():
    facts = change_controller(CURRENT, 2, ranges=UNREADABLE)
    assert evaluate("java", facts) is not None
    assert evaluate("java", change_controller(facts, 2, proven_level=facts.levels["metadata.version"])) is None


def test_standby_of_a_static_quorum_joins_only_after_a_conversion():
    facts = build_standby_cluster("true", "4.2", dynamic=False)
    assert evaluate("auto-join", facts, "4.2") is None
    assert evaluate("auto-join", facts, "4.2", dynamic_quorum=True).node_ids == (STANDBY_ID,)


def test_voter_with_auto_join_is_not_named():
    assert evaluate("auto-join", configure(PLAIN, 1, {AUTO_JOIN: "true"})) is None


def test_controller_that_will_join_needs_a_decision():
    assert evaluate("auto-join", build_standby_cluster("true")).is_choice
