"""Tests the audit of inherited values and synonyms, and the bundled constraints."""

import uuid

import pytest

from kafkaproto.config import Constraint, Constraints, collect_static_configs, load_constraints, validators
from kafkaproto.config.builtin import definitions
from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller import running
from mockcontroller.decisions.configs.audit import audit
from mockcontroller.decisions.configs.rules import rules_of
from mockcontroller.metadata.brokers import BrokerRegistration, Brokers
from mockcontroller.metadata.configs import ALL_BROKERS, Configs, Resource
from mockcontroller.metadata.image import Image
from mockcontroller.options.configs import ConfigSettings
from tests.unit.tools.command_lines import run_line
from tests.unit.tools.kafka.storage_node import Node, run_storage_tool

BROKER = Resource(ConfigResourceType.BROKER, "1")
TOPIC = Resource(ConfigResourceType.TOPIC, "orders")
SMALL_SEGMENT = "2000000"
LARGE_SEGMENT = "20000000"
SMALL_LOG_SEGMENTS = {"log.segment.bytes": SMALL_SEGMENT}
LARGE_LOG_SEGMENTS = {"log.segment.bytes": LARGE_SEGMENT}
DAY_MS = 86_400_000
STATIC = True
DYNAMIC = False
CONSTRAINED_LEVEL = 30
"""The level of metadata.version from which the constraints of these tests apply."""
TOPIC_SEGMENTS = Constraint("segment.bytes", CONSTRAINED_LEVEL, validators.at_least(16 << 20), "topic")
BROKER_SEGMENTS = Constraint("log.segment.bytes", CONSTRAINED_LEVEL, validators.at_least(16 << 20))


def audit_cluster(constraints, *, level, dynamic=(), static=None):
    """Audit a cluster with one broker and one topic. Return each finding as (resource, is static, config name)."""
    image = Image()
    image.configs = Configs(dict(dynamic))
    reported = () if static is None else tuple(collect_static_configs(static))
    image.brokers = Brokers(
        {1: BrokerRegistration(broker_id=1, epoch=1, incarnation_id=uuid.UUID(int=1), static_configs=reported)}
    )
    rules = rules_of(ConfigSettings(constraints=Constraints(tuple(constraints))))
    findings = audit(image, rules, level, ["orders"]).findings
    return [(finding.resource, finding.static, finding.violation.config) for finding in findings]


def check_audit(constraints, *, expected, **configs):
    """Check that the expected findings appear at the constraints' level, and none below it."""
    assert audit_cluster(constraints, level=CONSTRAINED_LEVEL - 1, **configs) == []
    assert audit_cluster(constraints, level=CONSTRAINED_LEVEL, **configs) == expected


@pytest.mark.parametrize(
    ("dynamic", "static", "source"),
    [
        pytest.param({ALL_BROKERS: SMALL_LOG_SEGMENTS}, None, (ALL_BROKERS, DYNAMIC), id="cluster default"),
        pytest.param(
            {ALL_BROKERS: LARGE_LOG_SEGMENTS, BROKER: SMALL_LOG_SEGMENTS}, None, (BROKER, DYNAMIC), id="broker"
        ),
        pytest.param({}, SMALL_LOG_SEGMENTS, (BROKER, STATIC), id="static config"),
    ],
)
def test_topic_constraint_reaches_the_value_that_a_topic_inherits(dynamic, static, source):
    check_audit([TOPIC_SEGMENTS], dynamic=dynamic, static=static, expected=[(*source, "log.segment.bytes")])


def test_valid_cluster_default_overrides_an_invalid_static_value():
    check_audit([TOPIC_SEGMENTS], dynamic={ALL_BROKERS: LARGE_LOG_SEGMENTS}, static=SMALL_LOG_SEGMENTS, expected=[])


def test_valid_topic_value_overrides_an_invalid_cluster_default():
    dynamic = {ALL_BROKERS: SMALL_LOG_SEGMENTS, TOPIC: {"segment.bytes": LARGE_SEGMENT}}
    check_audit([TOPIC_SEGMENTS], dynamic=dynamic, expected=[])


def test_topic_constraint_reaches_kafkas_broker_default_unless_it_is_overridden():
    retention = Constraint("retention.ms", CONSTRAINED_LEVEL, validators.at_most(DAY_MS), "topic")
    check_audit([retention], expected=[(ALL_BROKERS, DYNAMIC, "log.retention.ms")])
    check_audit([retention], static={"log.retention.hours": "24"}, expected=[])


def test_invalid_default_without_a_broker_synonym_is_reported_at_the_topic():
    tiered = Constraint("remote.storage.enable", CONSTRAINED_LEVEL, validators.equal_to(True), "topic")
    check_audit([tiered], expected=[(TOPIC, DYNAMIC, "remote.storage.enable")])


def test_broker_constraint_applies_to_a_topic_config_without_its_own_constraint():
    dynamic = {TOPIC: {"segment.bytes": SMALL_SEGMENT}}
    check_audit([BROKER_SEGMENTS], dynamic=dynamic, expected=[(TOPIC, DYNAMIC, "segment.bytes")])
    topic_constraint = Constraint("segment.bytes", CONSTRAINED_LEVEL, validators.anything(), "topic")
    check_audit([BROKER_SEGMENTS, topic_constraint], dynamic=dynamic, expected=[])


def parse_rejected_configs(stderr):
    """Return the config names from format's ``prefix: name=value: reason`` lines, which precede its summary."""
    violations = stderr.splitlines()[:-1]
    assignments = [line.split(": ")[1] for line in violations]
    return [assignment.partition("=")[0] for assignment in assignments]


@pytest.mark.parametrize(
    ("name", "static", "rejected"),
    [
        ("log.retention.ms", {}, []),
        ("log.retention.ms", {"log.retention.hours": "1"}, ["log.retention.hours"]),
        ("log.retention.ms", {"log.retention.hours": "48", "log.retention.minutes": "5"}, ["log.retention.minutes"]),
        ("log.retention.ms", {"log.retention.hours": "1", "log.retention.ms": str(DAY_MS)}, []),
        ("metadata.log.segment.ms", {"metadata.log.segment.ms": "1"}, ["metadata.log.segment.ms"]),
        ("log.retention.minutes", {}, []),
    ],
)
def test_format_and_audit_reject_the_same_synonym(tmp_path, name, static, rejected):
    """The config ``name`` must be at least a day. Only the synonym in effect counts: ms, then minutes, then hours."""
    constraint = Constraint(name, CONSTRAINED_LEVEL, validators.at_least(DAY_MS))
    node = Node(tmp_path)
    file = tmp_path / "constraints.toml"
    node.write(**static)
    file.write_text(f'[[constraint]]\nconfig = "{name}"\nfrom = {CONSTRAINED_LEVEL}\nat_least = {DAY_MS}\n')

    _, _, stderr = run_storage_tool(*node.format_arguments("-s", "--dry-run", "--config-constraints", file))

    assert parse_rejected_configs(stderr) == rejected
    check_audit([constraint], static=static, expected=[(BROKER, STATIC, config) for config in rejected])


@pytest.mark.parametrize(("version", "code"), [("3.9", 0), ("4.0", 1)])
def test_builtin_constraints_apply_to_format_by_level(tmp_path, version, code):
    node = Node(tmp_path)
    node.write(log_segment_bytes="1000")
    assert (
        run_storage_tool(
            *node.format_arguments("-s", "--dry-run", "-r", version, "--config-constraints", "builtin")
        ).code
        == code
    )
    # Without the constraints, the latest release's minimum applies at every level.
    assert run_storage_tool(*node.format_arguments("-s", "--dry-run", "-r", version)).code == 1


@pytest.mark.parametrize("release", RELEASES)
def test_releases_defaults_pass_the_builtin_constraints_at_each_of_its_levels(release):
    rules = rules_of(ConfigSettings(constraints=load_constraints("builtin"), release=release))
    defaults = collect_static_configs({}, definitions("broker", release))
    image = Image()
    image.brokers = Brokers(
        {1: BrokerRegistration(broker_id=1, epoch=1, incarnation_id=uuid.UUID(int=1), static_configs=tuple(defaults))}
    )
    levels = [version.level for version in release_facts(release).metadata_versions if version.production]
    for level in levels:
        assert audit(image, rules, level, ["orders"]).findings == ()


def test_builtin_constraints_apply_to_alter_check_and_upgrade_by_level():
    with running(metadata_version="3.9", config_constraints="builtin", topic=["orders"]) as mock:
        bootstrap = f"--bootstrap-controller {mock.bootstrap}"
        alter = (
            f"kafka-configs {bootstrap} --alter --entity-type topics --entity-name orders --add-config segment.bytes="
        )
        check = f"kafka-upgrade check {bootstrap} --config-constraints builtin --release-version"
        upgrade = f"kafka-features {bootstrap} upgrade --feature metadata.version="

        # Small segments are valid up to level 25, which is Kafka 4.0.
        assert run_line(f"{alter}13").code == 1
        assert run_line(f"{alter}1000").code == 0
        assert run_line(f"{check} 4.0").code == 0
        assert run_line(f"{check} 4.1").code == 1
        assert run_line(f"{upgrade}25").code == 0
        assert run_line(f"{upgrade}26").code == 1

        # Large segments allow the upgrade, after which small ones are rejected.
        assert run_line(f"{alter}{LARGE_SEGMENT}").code == 0
        assert run_line(f"{upgrade}26").code == 0
        assert run_line(f"{alter}1000").code == 1


def test_file_named_builtin_is_still_read(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert load_constraints("builtin").constraints
    (tmp_path / "builtin").write_text("")
    assert load_constraints("builtin").constraints == ()
