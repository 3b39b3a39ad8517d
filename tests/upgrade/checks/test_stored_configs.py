"""Tests the rule that a starting node keeps its dynamic configs: voters 1 to 3, and the broker 4."""

from dataclasses import replace

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaupgrade import check_stop, render_text
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules.stored_configs import dynamic_configs_survive_start
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from tests.support.upgrade.clusters import PASSED, build_cluster, configure, edit_file, plan, stop
from tests.upgrade.situations import UNOBSERVABLE, apply_rule, hide_configs, list_severities

IO = "num.io.threads"
FETCHERS = "num.replica.fetchers"
NETWORK = "num.network.threads"
CLIENT_NETWORK = f"listener.name.client.{NETWORK}"
READERS = "remote.log.reader.threads"
JAAS = "listener.name.client.plain.sasl.jaas.config"
KEYSTORE = "listener.name.client.ssl.keystore.location"
PROTOCOLS = "listener.security.protocol.map"
TWO_HOURS_MS = 2 * 3600 * 1000
BROKER_FILE = {
    "node.id": "4",
    "listeners": "CLIENT://b4:9092",
    "inter.broker.listener.name": "CLIENT",
    PROTOCOLS: "CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT",
}


def build(release="3.9", *, file=(), own=(), cluster_wide=(), unchanged_ms=0):
    """Build a cluster in which broker 4 has these lines in its file, and these dynamic configs."""
    facts = configure(build_cluster(release, brokers=(4,)), 4, BROKER_FILE | dict(file))
    values = {ALL_BROKERS: dict(cluster_wide), Resource(ConfigResourceType.BROKER, "4"): dict(own)}
    return replace(facts, dynamic_configs=DynamicConfigs(values, unchanged_ms={4: unchanged_ms}))


def judge(facts):
    return apply_rule(dynamic_configs_survive_start, facts, restart_all=True)


def list_edits(assessment):
    restarts = [restart for step in assessment.steps for restart in step.restarts]
    return {restart.node_id: restart.properties for restart in restarts if restart.properties}


@pytest.mark.parametrize(
    ("release", "file", "own"),
    [
        ("3.7", {IO: "2"}, {IO: "5"}),
        ("3.9", {}, {IO: "3"}),
        ("3.9", {}, {FETCHERS: "3"}),
        ("3.9", {}, {"background.threads": "21"}),
        ("3.9", {}, {"num.recovery.threads.per.data.dir": "3"}),
        ("3.9", {}, {"log.cleaner.threads": "3"}),
        ("3.9", {}, {NETWORK: "7"}),
        ("3.9", {NETWORK: "1"}, {CLIENT_NETWORK: "3"}),
        ("4.0", {}, {READERS: "21"}),
        ("4.4", {}, {"remote.log.manager.copier.thread.pool.size": "4"}),
    ],
)
def test_restart_writes_a_pool_size_that_is_too_far_from_the_file_into_the_file(release, file, own):
    assessment = plan(build(release, file=file, own=own), None, restart_all=True)

    assert list_edits(assessment) == {4: own}
    assert assessment.is_ready


@pytest.mark.parametrize(
    "facts",
    [
        pytest.param(build(cluster_wide={IO: "16", "log.retention.ms": "-1"}), id="double"),
        pytest.param(build(file={IO: "5"}, own={IO: "2"}), id="half is rounded down"),
        pytest.param(build(own={IO: "many"}), id="an invalid value is ignored by itself"),
        pytest.param(build(own={"replica.fetch.wait.max.ms": "99999"}), id="never dynamic"),
        pytest.param(build(cluster_wide={"listeners": "CLIENT://b4:1"}), id="not cluster-wide"),
        pytest.param(build(own={READERS: "50"}), id="not dynamic in this release"),
        pytest.param(build("4.0", own={"num.recovery.threads.per.data.dir": "4"}), id="the release's default"),
        pytest.param(build(file={"log.cleaner.enable": "false"}, own={"log.cleaner.threads": "8"}), id="no cleaner"),
        pytest.param(build(file={CLIENT_NETWORK: "3"}, own={NETWORK: "12"}), id="each listener has its own"),
        pytest.param(build(cluster_wide={FETCHERS: "8"}, own={FETCHERS: "2"}), id="overridden"),
        pytest.param(build(own={JAAS: "secret"}), id="nothing triggers the check of the listeners"),
        pytest.param(build(own={KEYSTORE: "/new.jks", "max.connections": "9"}), id="a rotated keystore"),
        pytest.param(build(file={"log.local.retention.ms": "9"}, own={"log.retention.ms": "-1"}), id="no limit"),
    ],
)
def test_configs_that_kafka_accepts_raise_no_finding(facts):
    assert judge(facts) == ()


def test_sizes_must_fit_whichever_of_the_two_changes_comes_first():
    facts = build(cluster_wide={FETCHERS: "2"}, own={FETCHERS: "4"})

    assert list_edits(plan(facts, None, restart_all=True)) == {4: {FETCHERS: "4"}}


def test_controller_checks_the_other_pools_only_if_its_io_threads_change():
    assert judge(build(file={FETCHERS: "4"}, cluster_wide={FETCHERS: "4"})) == ()

    (finding,) = judge(build(file={FETCHERS: "4"}, cluster_wide={FETCHERS: "4", IO: "9"}))
    assert finding.node_ids == (1, 2, 3)


def test_upgrade_is_judged_by_the_checks_of_its_target():
    facts = build("4.1", file={"remote.log.manager.thread.pool.size": "10"}, own={"remote.fetch.max.wait.ms": "600"})

    assert judge(facts) == ()
    assert list_edits(plan(facts, "4.2")) == {4: {"remote.log.manager.follower.thread.pool.size": "10"}}


def test_start_of_a_node_that_is_down_gets_the_edit():
    assert list_edits(plan(stop(build(own={IO: "32"}), 4), None)) == {4: {IO: "32"}}


def test_repaired_file_needs_no_edit():
    assert judge(edit_file(build(own={IO: "32"}), 4, {IO: "16"})) == ()


def test_without_a_restart_the_plan_and_the_gate_only_warn():
    facts = build(own={IO: "32"})

    for assessment in (plan(facts, None), check_stop(facts, 4)):
        assert (assessment.exit_code, list(assessment.steps or ())) == (PASSED, [])
        assert f"set {IO}=32" in " ".join(render_text(assessment).split())
    assert check_stop(facts, 2).warnings == []


@pytest.mark.parametrize(
    ("facts", "severity"),
    [
        pytest.param(build("4.1", own={IO: "32"}, unchanged_ms=TWO_HOURS_MS), Severity.WARNING, id="in the snapshot"),
        pytest.param(build("4.1", own={IO: "32"}, unchanged_ms=60_000), Severity.HAZARD, id="maybe newer"),
        pytest.param(build("4.0", own={IO: "32"}, unchanged_ms=TWO_HOURS_MS), Severity.HAZARD, id="before 4.1"),
        pytest.param(
            build("4.1", own={CLIENT_NETWORK: "12"}, unchanged_ms=TWO_HOURS_MS), Severity.HAZARD, id="of a listener"
        ),
        pytest.param(
            build(
                "4.1", file={"metadata.log.max.snapshot.interval.ms": "0"}, own={IO: "32"}, unchanged_ms=TWO_HOURS_MS
            ),
            Severity.HAZARD,
            id="no periodic snapshots",
        ),
    ],
)
def test_only_a_value_that_must_be_in_the_brokers_snapshot_is_a_mere_warning(facts, severity):
    assert list_severities(judge(facts)) == [severity]
    assert bool(list_edits(plan(facts, None, restart_all=True))) == (severity is Severity.HAZARD)


@pytest.mark.parametrize(
    "facts",
    [
        pytest.param(build(own={JAAS: "secret", "max.connections": "9"}), id="a listener's config"),
        pytest.param(build(own={PROTOCOLS: "CLIENT:SSL,CONTROLLER:PLAINTEXT"}), id="a protocol"),
        pytest.param(build(own={"listeners": "CLIENT://b4:9999"}), id="an advertised address"),
        pytest.param(build(file={"log.local.retention.ms": "9"}, own={"log.retention.ms": "8"}), id="local retention"),
        pytest.param(build("4.4", file={"log.retention.ms": "8"}, own={"log.remote.copy.lag.ms": "9"}), id="copy lag"),
        pytest.param(build(own={"max.connections.per.ip": "0"}), id="a rule across settings"),
        pytest.param(build(cluster_wide={FETCHERS: "1"}, file={FETCHERS: "3"}, own={FETCHERS: "3"}), id="no size fits"),
    ],
)
def test_conflict_that_no_edit_is_known_to_repair_ends_the_plan_at_a_decision(facts):
    assessment = plan(facts, None, restart_all=True)

    assert [step.needs_decision for step in assessment.steps] == [True]
    assert "secret" not in render_text(assessment)


@pytest.mark.parametrize(
    "facts",
    [
        build(file={JAAS: UNOBSERVABLE}, own={JAAS: "secret", "max.connections": "9"}),
        edit_file(build(file={KEYSTORE: "/a.jks"}, own={KEYSTORE: "/b.jks"}), 4, {KEYSTORE: "/c.jks"}),
    ],
)
def test_secret_or_keystore_that_cannot_be_compared_is_a_warning(facts):
    assert list_severities(judge(facts)) == [Severity.WARNING]


def test_unknown_file_is_not_checked_only_if_a_stored_value_depends_on_it():
    assert list_severities(judge(hide_configs(build(own={IO: "16"}), 4))) == [Severity.NOT_CHECKED]
    assert list_severities(judge(build(file={IO: UNOBSERVABLE}, own={IO: "16"}))) == [Severity.NOT_CHECKED]
    assert judge(hide_configs(build(own={"log.retention.ms": "-1"}), 4)) == ()


TLS_FILE = {PROTOCOLS: "CLIENT:SSL,CONTROLLER:SSL", "ssl.keystore.location": "/old", "ssl.keystore.password": "old"}
STORE_PASSWORD = "listener.name.client.ssl.keystore.password"


@pytest.mark.parametrize(
    "name",
    [
        KEYSTORE,
        STORE_PASSWORD,
        "listener.name.client.ssl.truststore.location",
        "listener.name.client.ssl.keystore.key",
        "listener.name.controller.ssl.truststore.certificates",
    ],
)
def test_dynamic_store_between_nodes_needs_a_decision_until_the_file_has_it(name):
    facts = build(file=TLS_FILE, own={name: "s3cret"})
    assessment = plan(facts, None, restart_all=True)

    (decision,) = assessment.triage.decisions
    assert name in decision.text
    assert "s3cret" not in render_text(assessment)
    assert plan(facts, None).is_ready
    assert check_stop(facts, 4).exit_code == PASSED
    assert judge(edit_file(facts, 4, {name: "s3cret"})) == ()


@pytest.mark.parametrize(
    "own",
    [
        pytest.param({KEYSTORE: "/old", STORE_PASSWORD: "old"}, id="reloaded in place"),
        pytest.param({"listener.name.external.ssl.keystore.location": "/new"}, id="listener for clients"),
    ],
)
def test_dynamic_store_that_a_start_accepts_raises_no_finding(own):
    assert judge(build(file=TLS_FILE | {"ssl.keystore.password": UNOBSERVABLE}, own=own)) == ()


def test_planned_edit_of_threads_does_not_hide_a_dynamic_store():
    assessment = plan(build(file=TLS_FILE, own={KEYSTORE: "/new", IO: "3"}), None, restart_all=True)

    assert list_edits(assessment) == {4: {IO: "3"}}
    assert [KEYSTORE in finding.text for finding in assessment.triage.decisions] == [True]


def test_reporter_that_is_only_dynamic_is_a_warning_for_new_binaries():
    reporters = {"metric.reporters": "org.apache.kafka.common.metrics.JmxReporter,com.example.Reporter"}
    facts = build(own=reporters)

    (finding,) = apply_rule(dynamic_configs_survive_start, facts, "4.4")
    assert "names com.example.Reporter." in finding.text
    assert (finding.severity, finding.is_choice) == (Severity.WARNING, False)
    assert judge(facts) == ()
    assert apply_rule(dynamic_configs_survive_start, edit_file(facts, 4, reporters), "4.4") == ()


def test_store_that_was_reloaded_with_another_spelling_or_a_placeholder_raises_no_finding():
    assert judge(build(file=TLS_FILE, own={KEYSTORE: "/./old", STORE_PASSWORD: "${file:/secrets:store}"})) == ()
