"""Tests that the config audit before an upgrade applies constraints to inherited values and to synonyms."""

import uuid
from typing import NamedTuple

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config import Constraint, Constraints, collect_static_configs, validators
from kafkaproto.kraft.controller_rules.configs.audit import audit
from kafkaproto.kraft.controller_rules.configs.rules import rules_of
from kafkaproto.kraft.metadata.brokers import BrokerRegistration, Brokers
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Configs, Resource
from kafkaproto.kraft.metadata.image import Image
from mockcontroller.options.configs import ConfigSettings
from tests.support.client.storage_node import Node, run_storage_tool

BROKER = Resource(ConfigResourceType.BROKER, "1")
TOPIC = Resource(ConfigResourceType.TOPIC, "orders")
SMALL_SEGMENT = "2000000"
LARGE_SEGMENT = "20000000"
SMALL_LOG_SEGMENTS = {"log.segment.bytes": SMALL_SEGMENT}
LARGE_LOG_SEGMENTS = {"log.segment.bytes": LARGE_SEGMENT}
DAY_MS = 86_400_000
SIXTEEN_MIB = 16 * 1024 * 1024
CONSTRAINED_LEVEL = 30
"""The level of metadata.version from which the constraints of these tests apply."""
TOPIC_SEGMENTS = Constraint("segment.bytes", CONSTRAINED_LEVEL, validators.at_least(SIXTEEN_MIB), resource="topic")
BROKER_SEGMENTS = Constraint("log.segment.bytes", CONSTRAINED_LEVEL, validators.at_least(SIXTEEN_MIB))


class InvalidConfig(NamedTuple):
    """Where the audit found an invalid value."""

    resource: Resource
    name: str
    static: bool = False


def audit_cluster(constraints, *, level, dynamic=(), static=None) -> list[InvalidConfig]:
    """Audit a cluster of ``BROKER`` and ``TOPIC``, with dynamic configs by resource and the broker's static configs."""
    image = Image()
    image.configs = Configs(dict(dynamic))
    reported = () if static is None else tuple(collect_static_configs(static))
    image.brokers = Brokers(
        {1: BrokerRegistration(broker_id=1, epoch=1, incarnation_id=uuid.UUID(int=1), static_configs=reported)}
    )
    rules = rules_of(ConfigSettings(constraints=Constraints(tuple(constraints))))
    findings = audit(image, rules, level, ["orders"]).findings
    return [InvalidConfig(finding.resource, finding.violation.config, finding.static) for finding in findings]


def check_audit(constraints, *, expected, **configs):
    """Check that the expected findings appear at the constraints' level, and none below it."""
    assert audit_cluster(constraints, level=CONSTRAINED_LEVEL - 1, **configs) == []
    assert audit_cluster(constraints, level=CONSTRAINED_LEVEL, **configs) == expected


def parse_rejected_configs(stderr):
    """Return the config names from the ``kafka-storage: name=value: reason`` lines before the summary."""
    violations = stderr.splitlines()[:-1]
    assignments = [line.split(": ")[1] for line in violations]
    return [assignment.partition("=")[0] for assignment in assignments]


def test_topic_constraint_applies_to_an_inherited_cluster_default():
    dynamic = {ALL_BROKERS: SMALL_LOG_SEGMENTS}
    check_audit([TOPIC_SEGMENTS], dynamic=dynamic, expected=[InvalidConfig(ALL_BROKERS, "log.segment.bytes")])


def test_topic_constraint_applies_to_an_inherited_broker_value():
    dynamic = {ALL_BROKERS: LARGE_LOG_SEGMENTS, BROKER: SMALL_LOG_SEGMENTS}
    check_audit([TOPIC_SEGMENTS], dynamic=dynamic, expected=[InvalidConfig(BROKER, "log.segment.bytes")])


def test_topic_constraint_applies_to_an_inherited_static_value():
    expected = [InvalidConfig(BROKER, "log.segment.bytes", static=True)]
    check_audit([TOPIC_SEGMENTS], static=SMALL_LOG_SEGMENTS, expected=expected)


def test_valid_cluster_default_overrides_an_invalid_static_value():
    check_audit([TOPIC_SEGMENTS], dynamic={ALL_BROKERS: LARGE_LOG_SEGMENTS}, static=SMALL_LOG_SEGMENTS, expected=[])


def test_valid_topic_value_overrides_an_invalid_cluster_default():
    dynamic = {ALL_BROKERS: SMALL_LOG_SEGMENTS, TOPIC: {"segment.bytes": LARGE_SEGMENT}}
    check_audit([TOPIC_SEGMENTS], dynamic=dynamic, expected=[])


def test_topic_constraint_applies_to_kafkas_broker_default_unless_it_is_overridden():
    """Kafka's default retention is seven days."""
    retention = Constraint("retention.ms", CONSTRAINED_LEVEL, validators.at_most(DAY_MS), resource="topic")
    check_audit([retention], expected=[InvalidConfig(ALL_BROKERS, "log.retention.ms")])
    check_audit([retention], static={"log.retention.hours": "24"}, expected=[])


def test_invalid_default_without_a_broker_synonym_is_reported_at_the_topic():
    tiered = Constraint("remote.storage.enable", CONSTRAINED_LEVEL, validators.equal_to(True), resource="topic")
    check_audit([tiered], expected=[InvalidConfig(TOPIC, "remote.storage.enable")])


def test_broker_constraint_applies_to_a_topic_config_without_its_own_constraint():
    dynamic = {TOPIC: {"segment.bytes": SMALL_SEGMENT}}
    check_audit([BROKER_SEGMENTS], dynamic=dynamic, expected=[InvalidConfig(TOPIC, "segment.bytes")])
    topic_constraint = Constraint("segment.bytes", CONSTRAINED_LEVEL, validators.anything(), resource="topic")
    check_audit([BROKER_SEGMENTS, topic_constraint], dynamic=dynamic, expected=[])


@pytest.mark.parametrize(
    ("name", "static", "rejected"),
    [
        pytest.param("log.retention.ms", {}, [], id="valid default"),
        pytest.param("log.retention.ms", {"log.retention.hours": "1"}, ["log.retention.hours"], id="hours alone"),
        pytest.param(
            "log.retention.ms",
            {"log.retention.hours": "48", "log.retention.minutes": "5"},
            ["log.retention.minutes"],
            id="minutes override hours",
        ),
        pytest.param(
            "log.retention.ms",
            {"log.retention.hours": "1", "log.retention.ms": str(DAY_MS)},
            [],
            id="ms override hours",
        ),
        pytest.param(
            "metadata.log.segment.ms", {"metadata.log.segment.ms": "1"}, ["metadata.log.segment.ms"], id="no synonyms"
        ),
        pytest.param("log.retention.minutes", {}, [], id="constraint on an unset synonym"),
    ],
)
def test_format_and_audit_reject_the_same_synonym(tmp_path, name, static, rejected):
    """The config ``name`` must be at least a day. Only the synonym in effect counts: ms, then minutes, then hours."""
    constraint = Constraint(name, CONSTRAINED_LEVEL, validators.at_least(DAY_MS))
    node = Node(tmp_path)
    file = tmp_path / "constraints.toml"
    node.write(**static)
    file.write_text(f'[[constraint]]\nconfig = "{name}"\nfrom = {CONSTRAINED_LEVEL}\nat_least = {DAY_MS}\n')

    _, _, stderr = run_storage_tool(*node.format_arguments("--standalone", "--dry-run", "--config-constraints", file))

    assert parse_rejected_configs(stderr) == rejected
    check_audit(
        [constraint], static=static, expected=[InvalidConfig(BROKER, config, static=True) for config in rejected]
    )
