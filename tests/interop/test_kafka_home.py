"""``kafka-upgrade --kafka-home`` with Kafka's real jars, and without the planner's own rules about configs and logs."""

import json

import pytest

from kafkaproto import messages
from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.sets import SchemaSet
from mockcontroller import running
from mockcontroller.planner import Goal, check_cluster, inspect_cluster, render_json
from mockcontroller.real_kafka.input_validator import InputValidator
from mockcontroller.upgrade import check
from mockcontroller.upgrade.rules import configs, startup
from tests.golden.reported_clusters import NODE, extract_clusters
from tests.unit.tools.command_lines import run_line
from tests.written_log import write_log

pytestmark = pytest.mark.interop

CANARY = "canary-7b1f"
CONTROLLER_PROPERTIES = "process.roles=controller\nlisteners=CONTROLLER://127.0.0.1:22120\n"


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    return extract_clusters(tmp_path_factory.mktemp("reports"))


@pytest.fixture
def home(kafka_tools):
    return kafka_tools("4.4.0").distribution.folder


@pytest.fixture
def plan(home, monkeypatch):
    """Disable the planner's own config and log rules, and return a function that plans with Kafka's jars."""
    own_rules = {
        configs.static_configs_are_accepted,
        configs.topic_configs_are_accepted,
        startup.log_can_be_replayed,
        startup.log_has_no_legacy_level,
    }
    apply_rules = check.apply_rules

    def apply_other_rules(rules, *arguments):
        return apply_rules([rule for rule in rules if rule not in own_rules], *arguments)

    monkeypatch.setattr(check, "apply_rules", apply_other_rules)

    def run_plan(source, options=""):
        """Return the blockers that come from Kafka's jars, and the whole report."""
        line = f"kafka-upgrade plan --from {source} {options} --release-version 4.4 --kafka-home {home} --format json"
        _, out, err = run_line(line)
        assert CANARY not in out + err
        report = json.loads(out)
        assert {rule.name for rule in own_rules}.isdisjoint(rule["name"] for rule in report["rules"])
        return [text for text in report["blockers"] if text.startswith("Kafka 4.4 rejects")], report

    return run_plan


@pytest.fixture
def plan_with_properties(plan, clusters, tmp_path):
    def run_with_lines(lines):
        file = tmp_path / "server.properties"
        file.write_text(f"{NODE}{lines}\n")
        return plan(clusters / "cluster-3.9", f"--server-properties {file}")

    return run_with_lines


@pytest.mark.parametrize(
    ("lines", "subject"),
    [
        ("listeners=CONTROLLER://127.0.0.1:22120,PLAINTEXT://127.0.0.1:22121,", "the listeners of node 1"),
        ("log.dirs=data,", "the log.dirs of node 1"),
        ("controller.quorum.voters=1@0.0.0.0:22120", "the configs of node 1: Host string (0.0.0.0)"),
        (f"{CONTROLLER_PROPERTIES}inter.broker.listener.name=CONTROLLER", "inter.broker.listener.name"),
        ("log.segment.bytes=100000", "the log.segment.bytes of node 1"),
        ("num.replica.fetchers=0", "the num.replica.fetchers of node 1"),
        ("remote.log.manager.copier.thread.pool.size=-1", "the remote.log.manager.copier.thread.pool.size of node 1"),
        ("num.io.threads=many", "the num.io.threads of node 1"),
        ("broker.rack=${env:RACK}\ngroup.consumer.assignors=org.apache.kafka.None", "the configs of node 1"),
        ("authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "the authorizer.class.name of node 1"),
    ],
)
def test_a_rejected_file_blocks(plan_with_properties, lines, subject):
    (rejection,), _ = plan_with_properties(lines)
    assert subject in rejection


def test_a_record_with_another_broker_epoch_blocks(plan, clusters):
    (rejection,), _ = plan(clusters / "wrong-epoch")
    assert "the record at offset 282: " in rejection


def test_a_level_below_the_minimum_blocks(plan, tmp_path):
    write_log(
        tmp_path, [messages.FeatureLevelRecord(name="metadata.version", feature_level=level) for level in (6, 21)]
    )
    (rejection,), _ = plan(tmp_path)
    assert "the record at offset 1: " in rejection


def test_a_rejected_topic_config_blocks(plan, tmp_path):
    records = [messages.FeatureLevelRecord(name="metadata.version", feature_level=21)]
    for topic, size in {"small": "100000", "tiny": "100000", "large": "2000000"}.items():
        owner = {"resource_type": int(ConfigResourceType.TOPIC), "resource_name": topic}
        records.append(messages.ConfigRecord(**owner, name="segment.bytes", value=size))
        records.append(messages.ConfigRecord(**owner, name="acme.secret", value=CANARY))
    write_log(tmp_path, records)
    (rejection,), _ = plan(tmp_path)
    assert "the segment.bytes of topics small, tiny: " in rejection


def test_secrets_providers_and_plugins_cause_no_rejection(plan_with_properties, tmp_path):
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
    rejections, report = plan_with_properties("\n".join(lines))
    unchecked = " ".join(report["notChecked"])
    assert rejections == []
    assert [name for name in (*plugins, "num.io.threads") if name not in unchecked] == []
    assert "password" not in unchecked


def test_a_rejection_that_may_follow_from_an_unknown_value_is_not_checked(plan_with_properties):
    lines = "listeners=CONTROLLER://:22120,PLAINTEXT://0.0.0.0:22121\nadvertised.listeners=${env:ADDRESS}"
    rejections, report = plan_with_properties(lines)
    assert rejections == []
    assert any("without the unknown config advertised.listeners" in text for text in report["notChecked"])


def test_an_unknown_override_of_a_listener_with_dots_is_not_checked(plan_with_properties):
    override = "listener.name.a.b.sasl.enabled.mechanisms"
    lines = (
        "listeners=CONTROLLER://127.0.0.1:22120,A.B://127.0.0.1:22121",
        "listener.security.protocol.map=A.B:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name=A.B",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        f"{override}=${{env:MECHANISMS}}",
    )
    rejections, report = plan_with_properties("\n".join(lines))
    assert rejections == []
    assert any(f"without the unknown config {override}" in text for text in report["notChecked"])


def test_an_incomplete_properties_file_is_not_checked(plan, clusters, tmp_path):
    (tmp_path / "excerpt").write_text("node.id=1\nnum.io.threads=8\n")
    rejections, report = plan(clusters / "cluster-3.9", f"--server-properties {tmp_path / 'excerpt'}")
    assert rejections == []
    assert any("without the rest of the file" in text for text in report["notChecked"])


def test_only_the_records_of_an_ended_transaction_count(kafka_tools):
    invalid = messages.FenceBrokerRecord(id=1, epoch=5)
    begin = messages.BeginTransactionRecord()
    with InputValidator(kafka_tools("4.4.0").distribution.jars) as kafka:

        def replay(*records):
            """Return the offsets of the records that Kafka rejects."""
            values = [encode_metadata_record(SchemaSet.bundled(), record, version=0) for record in records]
            return [rejection.subject for rejection in kafka.replay(enumerate(values))]

        assert replay(begin, invalid, messages.AbortTransactionRecord()) == []
        assert replay(begin, invalid) == []
        assert replay(begin, invalid, messages.EndTransactionRecord()) == [1]


def test_a_running_cluster_is_replayed_from_its_snapshot(home, tmp_path):
    notices = []
    with running(release="4.4", behaviour="vanilla", topic=["orders:3"], data_dir=tmp_path) as mock:
        mock.snapshot()
        options = {"release_version": "4.4", "kafka_home": home, "on_notice": notices.append}
        facts = inspect_cluster(bootstrap_controllers=mock.bootstrap, **options)
    report = render_json(check_cluster(facts, Goal(release_version="4.4")))
    assert report["outcome"] == "passed"
    assert facts.verdicts.log == ()
    assert "--kafka-home" not in " ".join(report["assumptions"])
    assert " 0 metadata records" not in notices[0]


def test_the_binaries_must_be_those_of_the_target(home, clusters):
    code, out, err = run_line(
        f"kafka-upgrade check --from {clusters / 'cluster-3.9'} --release-version 4.2 --kafka-home {home}"
    )
    assert code == 2
    assert out == ""
    assert err == f"kafka-upgrade: --kafka-home {home}: this is Kafka 4.4, but the target is 4.2\n"


def test_incomplete_jars_are_named(home, clusters, tmp_path):
    (tmp_path / "kafka-clients-4.4.0.jar").symlink_to(home / "lib" / "kafka-clients-4.4.0.jar")
    code, _, err = run_line(
        f"kafka-upgrade check --from {clusters / 'cluster-3.9'} --release-version 4.4 --kafka-home {tmp_path}"
    )
    assert code == 2
    assert "the jars are incomplete" in err
    assert err.count("\n") == 1
