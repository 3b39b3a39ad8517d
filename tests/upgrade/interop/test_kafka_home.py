"""Tests ``kafka-upgrade --kafka-home``, which has the target release's real jars validate configs and replay the log.

tests/golden/clusters/README.md describes the recorded metadata directories. ``cluster-3.9`` is healthy, and NODE is the
server.properties of its node 1, a combined broker and controller with listeners at ports 22120 and 22121.
"""

import json
from typing import NamedTuple

import pytest

from kafkaproto import messages
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.sets import SchemaSet
from kafkaupgrade import Goal, check_cluster, inspect_cluster, render_json
from kafkaupgrade.checks import rule_sets
from kafkaupgrade.checks.rules import configs, startup
from kafkaupgrade.inspection.input_validator import InputValidator
from mockcontroller import running
from tests.support.commands.command_lines import run_line
from tests.support.releases import NEWEST, NEWEST_RELEASE
from tests.support.written_log import write_log
from tests.upgrade.golden.reported_clusters import NODE, extract_clusters

CANARY = "canary-7b1f"
"""A secret value that must not appear in any output."""
CONTROLLER_PROPERTIES = "process.roles=controller\nlisteners=CONTROLLER://127.0.0.1:22120\n"
LEVEL_OF_3_9 = 21
UNSUPPORTED_LEVEL = 6
"""Kafka 4 supports metadata.version 7 and higher."""
FIRST_WRITTEN_OFFSET = 1
"""``write_log`` puts a leader change at offset 0."""
WRONG_EPOCH_OFFSET = 282
"""The record of the directory ``wrong-epoch`` that changes a broker with an epoch that it does not have."""
OVERLAPPING_RULES = {
    configs.static_configs_are_accepted,
    configs.topic_configs_are_accepted,
    startup.log_can_be_replayed,
    startup.log_has_no_legacy_level,
}
"""The planner's own rules that find the same problems as Kafka's jars."""


class Findings(NamedTuple):
    """The blockers of a plan that come from Kafka's jars, and everything that the plan could not check."""

    rejections: list[str]
    not_checked: list[str]


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    return extract_clusters(tmp_path_factory.mktemp("reports"))


@pytest.fixture
def home(kafka_tools):
    return kafka_tools(NEWEST).distribution.directory


@pytest.fixture
def overlapping_rules_disabled(monkeypatch):
    apply_rules = rule_sets.apply_rules

    def apply_other_rules(rules, *arguments):
        return apply_rules([rule for rule in rules if rule not in OVERLAPPING_RULES], *arguments)

    monkeypatch.setattr(rule_sets, "apply_rules", apply_other_rules)


@pytest.fixture
def plan(home, overlapping_rules_disabled):
    """A function that plans a directory's upgrade. It checks that no secret is printed and no disabled rule ran."""

    def run_plan(source, options=""):
        line = f"kafka-upgrade plan --from {source} {options} --release-version 4.4 --kafka-home {home} --format json"
        _, out, err = run_line(line)
        assert CANARY not in out + err
        report = json.loads(out)
        applied_rules = {rule["name"] for rule in report["rules"]}
        assert applied_rules.isdisjoint(rule.name for rule in OVERLAPPING_RULES)
        rejections = [text for text in report["blockers"] if text.startswith("Kafka 4.4 rejects")]
        return Findings(rejections, not_checked=report["notChecked"])

    return run_plan


@pytest.fixture
def plan_with_properties(plan, clusters, tmp_path):
    """A function that plans the upgrade of ``cluster-3.9``, with lines appended to its server.properties."""

    def run_with_lines(lines):
        file = tmp_path / "server.properties"
        file.write_text(f"{NODE}{lines}\n")
        return plan(clusters / "cluster-3.9", f"--server-properties {file}")

    return run_with_lines


@pytest.mark.parametrize(
    ("lines", "subject"),
    [
        pytest.param(
            "listeners=CONTROLLER://127.0.0.1:22120,PLAINTEXT://127.0.0.1:22121,",
            "the listeners of node 1",
            id="trailing comma in listeners",
        ),
        pytest.param("log.dirs=data,", "the log.dirs of node 1", id="trailing comma in log.dirs"),
        pytest.param(
            "controller.quorum.voters=1@0.0.0.0:22120",
            "the configs of node 1: Host string (0.0.0.0)",
            id="voter at the wildcard address",
        ),
        pytest.param(
            f"{CONTROLLER_PROPERTIES}inter.broker.listener.name=CONTROLLER",
            "inter.broker.listener.name",
            id="controller listener used between brokers",
        ),
        pytest.param("log.segment.bytes=100000", "the log.segment.bytes of node 1", id="segment below 1 MiB"),
        pytest.param("num.replica.fetchers=0", "the num.replica.fetchers of node 1", id="no fetchers"),
        pytest.param(
            "remote.log.manager.copier.thread.pool.size=-1",
            "the remote.log.manager.copier.thread.pool.size of node 1",
            id="negative pool size",
        ),
        pytest.param("num.io.threads=many", "the num.io.threads of node 1", id="not a number"),
        pytest.param(
            "broker.rack=${env:RACK}\ngroup.consumer.assignors=org.apache.kafka.None",
            "the configs of node 1",
            id="missing Kafka class beside an unrelated placeholder",
        ),
        pytest.param(
            "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
            "the authorizer.class.name of node 1",
            id="removed authorizer class",
        ),
    ],
)
def test_properties_that_kafka_rejects_block_the_upgrade(plan_with_properties, lines, subject):
    (rejection,) = plan_with_properties(lines).rejections
    assert subject in rejection


def test_a_record_with_another_broker_epoch_blocks(plan, clusters):
    (rejection,) = plan(clusters / "wrong-epoch").rejections
    assert f"the record at offset {WRONG_EPOCH_OFFSET}: " in rejection


def test_a_level_below_the_minimum_blocks(plan, tmp_path):
    levels = (UNSUPPORTED_LEVEL, LEVEL_OF_3_9)
    write_log(tmp_path, [messages.FeatureLevelRecord(name="metadata.version", feature_level=level) for level in levels])
    (rejection,) = plan(tmp_path).rejections
    assert f"the record at offset {FIRST_WRITTEN_OFFSET}: " in rejection


def test_topics_with_segments_below_one_mebibyte_block(plan, tmp_path):
    records = [messages.FeatureLevelRecord(name="metadata.version", feature_level=LEVEL_OF_3_9)]
    for topic, size in {"small": "100000", "tiny": "100000", "large": "2000000"}.items():
        owner = {"resource_type": int(ConfigResourceType.TOPIC), "resource_name": topic}
        records.append(messages.ConfigRecord(**owner, name="segment.bytes", value=size))
        records.append(messages.ConfigRecord(**owner, name="acme.secret", value=CANARY))
    write_log(tmp_path, records)
    (rejection,) = plan(tmp_path).rejections
    assert "the segment.bytes of topics small, tiny: " in rejection


def test_secrets_providers_and_plugins_cause_no_rejection(plan_with_properties):
    plugins = ("principal.builder.class", "authorizer.class.name", "group.consumer.assignors")
    lines = [
        f"ssl.key.password={CANARY}",
        f"acme.token={CANARY}",
        "config.providers=own",
        # Kafka would fail to create this provider.
        "config.providers.own.class=com.example.Provider",
        "ssl.keystore.password=${own:a:b}",
        "num.io.threads=${own:a:c}",
        *(f"{name}=com.example.Plugin" for name in plugins),
    ]
    findings = plan_with_properties("\n".join(lines))
    unchecked = " ".join(findings.not_checked)
    assert findings.rejections == []
    assert [name for name in (*plugins, "num.io.threads") if name not in unchecked] == []
    assert "password" not in unchecked


def test_a_rejection_that_may_follow_from_an_unknown_value_is_not_checked(plan_with_properties):
    lines = "listeners=CONTROLLER://:22120,PLAINTEXT://0.0.0.0:22121\nadvertised.listeners=${env:ADDRESS}"
    findings = plan_with_properties(lines)
    assert findings.rejections == []
    assert any("without the unknown config advertised.listeners" in text for text in findings.not_checked)


def test_an_unknown_override_of_a_listener_with_dots_is_not_checked(plan_with_properties):
    override = "listener.name.a.b.sasl.enabled.mechanisms"
    lines = (
        "listeners=CONTROLLER://127.0.0.1:22120,A.B://127.0.0.1:22121",
        "listener.security.protocol.map=A.B:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name=A.B",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        f"{override}=${{env:MECHANISMS}}",
    )
    findings = plan_with_properties("\n".join(lines))
    assert findings.rejections == []
    assert any(f"without the unknown config {override}" in text for text in findings.not_checked)


def test_an_incomplete_properties_file_is_not_checked(plan, clusters, tmp_path):
    (tmp_path / "excerpt").write_text("node.id=1\nnum.io.threads=8\n")
    findings = plan(clusters / "cluster-3.9", f"--server-properties {tmp_path / 'excerpt'}")
    assert findings.rejections == []
    assert any("without the rest of the file" in text for text in findings.not_checked)


@pytest.fixture(scope="module")
def validator(kafka_tools):
    """The JVM with which ``--kafka-home`` replays records."""
    with InputValidator(kafka_tools(NEWEST).distribution.jars) as validator:
        yield validator


@pytest.mark.parametrize(
    ("ending", "rejected_offsets"),
    [
        pytest.param([messages.AbortTransactionRecord()], [], id="aborted"),
        pytest.param([], [], id="still open"),
        pytest.param([messages.EndTransactionRecord()], [1], id="committed"),
    ],
)
def test_an_invalid_record_is_rejected_only_if_its_transaction_is_committed(validator, ending, rejected_offsets):
    fence_unknown_broker = messages.FenceBrokerRecord(id=1, epoch=5)
    records = [messages.BeginTransactionRecord(), fence_unknown_broker, *ending]
    values = [encode_metadata_record(SchemaSet.bundled(), record, version=0) for record in records]
    rejections = validator.replay(enumerate(values))
    assert [rejection.subject for rejection in rejections] == rejected_offsets


def test_a_running_cluster_is_replayed_from_its_snapshot(home, tmp_path):
    notices = []
    with running(release=NEWEST_RELEASE, behaviour="vanilla", topic=["orders:3"], data_dir=tmp_path) as mock:
        mock.snapshot()
        options = {"release_version": NEWEST_RELEASE, "kafka_home": home, "on_notice": notices.append}
        facts = inspect_cluster(bootstrap_controllers=mock.bootstrap, **options)
    report = render_json(check_cluster(facts, Goal(release_version=NEWEST_RELEASE)))
    assert report["outcome"] == "passed"
    assert facts.verdicts.log == ()
    assert "--kafka-home" not in " ".join(report["assumptions"])
    assert " 0 metadata records" not in notices[0], "Kafka was given nothing to replay"


def test_the_binaries_must_be_those_of_the_target(home, clusters):
    code, out, err = run_line(
        f"kafka-upgrade check --from {clusters / 'cluster-3.9'} --release-version 4.2 --kafka-home {home}"
    )
    assert code == 2
    assert out == ""
    assert err == f"kafka-upgrade: --kafka-home {home}: this is Kafka 4.4, but the target is 4.2\n"


def test_incomplete_jars_are_named(home, clusters, tmp_path):
    (tmp_path / f"kafka-clients-{NEWEST}.jar").symlink_to(home / "lib" / f"kafka-clients-{NEWEST}.jar")
    code, _, err = run_line(
        f"kafka-upgrade check --from {clusters / 'cluster-3.9'} --release-version 4.4 --kafka-home {tmp_path}"
    )
    assert code == 2
    assert "the jars are incomplete" in err
    assert err.count("\n") == 1
