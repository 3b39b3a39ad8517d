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
from tests.unit.tools.kafka.storage_node import Node, run

BROKER = Resource(ConfigResourceType.BROKER, "1")
TOPIC = Resource(ConfigResourceType.TOPIC, "orders")
SMALL_SEGMENT = "2000000"
LARGE_SEGMENT = "20000000"
DAY_MS = 86_400_000
STATIC = True
DYNAMIC = False
CONSTRAINED_LEVEL = 30
"""The level of metadata.version from which the constraints of these tests apply."""
TOPIC_SEGMENTS = Constraint("segment.bytes", CONSTRAINED_LEVEL, validators.at_least(16 << 20), "topic")
BROKER_SEGMENTS = Constraint("log.segment.bytes", CONSTRAINED_LEVEL, validators.at_least(16 << 20))


def list_findings(constraints, dynamic=(), static=None):
    """Audit a cluster with one broker and one topic. Return each finding as (resource, is static, config name)."""
    image = Image()
    image.configs = Configs(dict(dynamic))
    reported = () if static is None else tuple(collect_static_configs(static))
    image.brokers = Brokers(
        {1: BrokerRegistration(broker_id=1, epoch=1, incarnation_id=uuid.UUID(int=1), static_configs=reported)}
    )
    rules = rules_of(ConfigSettings(constraints=Constraints(tuple(constraints))))
    assert audit(image, rules, CONSTRAINED_LEVEL - 1, ["orders"]).findings == ()
    findings = audit(image, rules, CONSTRAINED_LEVEL, ["orders"]).findings
    return [(finding.resource, finding.static, finding.violation.config) for finding in findings]


@pytest.mark.parametrize(
    ("dynamic", "static", "source"),
    [
        # The topic inherits a small value from the cluster default, a broker's dynamic config, or its static one.
        ({ALL_BROKERS: {"log.segment.bytes": SMALL_SEGMENT}}, None, (ALL_BROKERS, DYNAMIC)),
        (
            {ALL_BROKERS: {"log.segment.bytes": LARGE_SEGMENT}, BROKER: {"log.segment.bytes": SMALL_SEGMENT}},
            None,
            (BROKER, DYNAMIC),
        ),
        ({}, {"log.segment.bytes": SMALL_SEGMENT}, (BROKER, STATIC)),
        # A large value takes precedence over the small one.
        ({ALL_BROKERS: {"log.segment.bytes": LARGE_SEGMENT}}, {"log.segment.bytes": SMALL_SEGMENT}, None),
        ({ALL_BROKERS: {"log.segment.bytes": SMALL_SEGMENT}, TOPIC: {"segment.bytes": LARGE_SEGMENT}}, None, None),
    ],
)
def test_topic_constraint_reaches_the_value_that_a_topic_inherits(dynamic, static, source):
    expected = [] if source is None else [(*source, "log.segment.bytes")]
    assert list_findings([TOPIC_SEGMENTS], dynamic, static) == expected


def test_topic_constraint_reaches_kafkas_defaults():
    retention = Constraint("retention.ms", CONSTRAINED_LEVEL, validators.at_most(DAY_MS), "topic")
    assert list_findings([retention]) == [(ALL_BROKERS, DYNAMIC, "log.retention.ms")]
    assert list_findings([retention], static={"log.retention.hours": "24"}) == []
    tiered = Constraint("remote.storage.enable", CONSTRAINED_LEVEL, validators.equal_to(True), "topic")
    assert list_findings([tiered]) == [(TOPIC, DYNAMIC, "remote.storage.enable")]


def test_broker_constraint_reaches_a_topics_value_unless_that_has_its_own():
    dynamic = {TOPIC: {"segment.bytes": SMALL_SEGMENT}}
    assert list_findings([BROKER_SEGMENTS], dynamic) == [(TOPIC, DYNAMIC, "segment.bytes")]
    topic_constraint = Constraint("segment.bytes", CONSTRAINED_LEVEL, validators.anything(), "topic")
    assert list_findings([BROKER_SEGMENTS, topic_constraint], dynamic) == []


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
def test_format_and_audit_agree(tmp_path, name, static, rejected):
    audited = list_findings([Constraint(name, CONSTRAINED_LEVEL, validators.at_least(DAY_MS))], static=static)
    node = Node(tmp_path)
    file = tmp_path / "constraints.toml"
    node.write(**static)
    file.write_text(f'[[constraint]]\nconfig = "{name}"\nfrom = 30\nat_least = {DAY_MS}\n')
    _, _, err = run(*node.format("-s", "--dry-run", "--config-constraints", file))
    *violations, _summary = err.splitlines() or [""]
    assignments = [line.split(": ")[1] for line in violations]
    assert [assignment.partition("=")[0] for assignment in assignments] == rejected
    assert [config for *_, config in audited] == rejected


@pytest.mark.parametrize(("version", "code"), [("3.9", 0), ("4.0", 1)])
def test_builtin_constraints_apply_to_format_by_level(tmp_path, version, code):
    node = Node(tmp_path)
    node.write(log_segment_bytes="1000")
    assert run(*node.format("-s", "--dry-run", "-r", version, "--config-constraints", "builtin")).code == code
    assert run(*node.format("-s", "--dry-run", "-r", version)).code == 1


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
