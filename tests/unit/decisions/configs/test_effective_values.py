"""The audit of inherited values and synonyms, and the bundled constraints."""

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
SMALL = "2000000"
LARGE = "20000000"
TOPIC_SEGMENTS = Constraint("segment.bytes", 30, validators.at_least(16 << 20), "topic")
BROKER_SEGMENTS = Constraint("log.segment.bytes", 30, validators.at_least(16 << 20))
DAY_MS = 86_400_000


def list_findings(constraints, dynamic=(), static=None):
    image = Image()
    image.configs = Configs(dict(dynamic))
    reported = () if static is None else tuple(collect_static_configs(static))
    image.brokers = Brokers({1: BrokerRegistration(1, 1, uuid.UUID(int=1), static_configs=reported)})
    rules = rules_of(ConfigSettings(constraints=Constraints(tuple(constraints))))
    assert audit(image, rules, 29, ["orders"]).findings == ()
    return [
        (each.resource, each.static, each.violation.config) for each in audit(image, rules, 30, ["orders"]).findings
    ]


@pytest.mark.parametrize(
    ("dynamic", "static", "source"),
    [
        ({ALL_BROKERS: {"log.segment.bytes": SMALL}}, None, (ALL_BROKERS, False)),
        ({ALL_BROKERS: {"log.segment.bytes": LARGE}, BROKER: {"log.segment.bytes": SMALL}}, None, (BROKER, False)),
        ({}, {"log.segment.bytes": SMALL}, (BROKER, True)),
        ({ALL_BROKERS: {"log.segment.bytes": LARGE}}, {"log.segment.bytes": SMALL}, None),
        ({ALL_BROKERS: {"log.segment.bytes": SMALL}, TOPIC: {"segment.bytes": LARGE}}, None, None),
    ],
)
def test_a_topic_constraint_reaches_the_value_that_a_topic_inherits(dynamic, static, source):
    expected = [] if source is None else [(*source, "log.segment.bytes")]
    assert list_findings([TOPIC_SEGMENTS], dynamic, static) == expected


def test_a_topic_constraint_reaches_kafkas_defaults():
    retention = Constraint("retention.ms", 30, validators.at_most(DAY_MS), "topic")
    assert list_findings([retention]) == [(ALL_BROKERS, False, "log.retention.ms")]
    assert list_findings([retention], static={"log.retention.hours": "24"}) == []
    tiered = Constraint("remote.storage.enable", 30, validators.equal_to(True), "topic")
    assert list_findings([tiered]) == [(TOPIC, False, "remote.storage.enable")]


def test_a_broker_constraint_reaches_a_topics_value_unless_that_has_its_own():
    dynamic = {TOPIC: {"segment.bytes": SMALL}}
    assert list_findings([BROKER_SEGMENTS], dynamic) == [(TOPIC, False, "segment.bytes")]
    assert (
        list_findings([BROKER_SEGMENTS, Constraint("segment.bytes", 30, validators.anything(), "topic")], dynamic) == []
    )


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
    audited = list_findings([Constraint(name, 30, validators.at_least(DAY_MS))], static=static)
    node = Node(tmp_path)
    file = tmp_path / "constraints.toml"
    node.write(**static)
    file.write_text(f'[[constraint]]\nconfig = "{name}"\nfrom = 30\nat_least = {DAY_MS}\n')
    _, _, err = run(*node.format("-s", "--dry-run", "--config-constraints", file))
    formatted = [line.split(": ")[1].partition("=")[0] for line in err.splitlines()[:-1]]
    assert [config for *_, config in audited] == formatted == rejected


@pytest.mark.parametrize(("version", "code"), [("3.9", 0), ("4.0", 1)])
def test_builtin_constraints_apply_to_format_by_level(tmp_path, version, code):
    node = Node(tmp_path)
    node.write(log_segment_bytes="1000")
    assert run(*node.format("-s", "--dry-run", "-r", version, "--config-constraints", "builtin"))[0] == code
    assert run(*node.format("-s", "--dry-run", "-r", version))[0] == 1


@pytest.mark.parametrize("release", RELEASES)
def test_a_releases_defaults_pass_the_builtin_constraints_at_each_of_its_levels(release):
    rules = rules_of(ConfigSettings(constraints=load_constraints("builtin"), release=release))
    defaults = collect_static_configs({}, definitions("broker", release))
    image = Image()
    image.brokers = Brokers({1: BrokerRegistration(1, 1, uuid.UUID(int=1), static_configs=tuple(defaults))})
    levels = [version.level for version in release_facts(release).metadata_versions if version.production]
    assert [finding for level in levels for finding in audit(image, rules, level, ["orders"]).findings] == []


def test_builtin_constraints_apply_to_alter_check_and_upgrade_by_level():
    with running(metadata_version="3.9", config_constraints="builtin", topic=["orders"]) as mock:
        at = f"--bootstrap-controller {mock.bootstrap}"
        alter = f"kafka-configs {at} --alter --entity-type topics --entity-name orders --add-config segment.bytes="
        check = f"kafka-upgrade check {at} --config-constraints builtin --release-version"
        upgrade = f"kafka-features {at} upgrade --feature metadata.version="
        assert [run_line(f"{alter}{size}")[0] for size in (13, 1000)] == [1, 0]
        assert [run_line(f"{check} {version}")[0] for version in ("4.0", "4.1")] == [0, 1]
        assert [run_line(f"{upgrade}{level}")[0] for level in (25, 26)] == [0, 1]
        assert [run_line(line)[0] for line in (f"{alter}{LARGE}", f"{upgrade}26", f"{alter}1000")] == [0, 0, 1]


def test_a_file_named_builtin_is_still_read(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert load_constraints("builtin").constraints
    (tmp_path / "builtin").write_text("")
    assert load_constraints("builtin").constraints == ()
