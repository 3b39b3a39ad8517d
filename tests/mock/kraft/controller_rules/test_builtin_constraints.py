"""Tests the bundled constraints, which ``--config-constraints builtin`` selects.

They require 1 MiB for a broker's log.segment.bytes from 4.0-IV0, and for a topic's segment.bytes from 4.1-IV0.
"""

import uuid

import pytest

from kafkaproto.config import collect_static_configs, load_constraints
from kafkaproto.config.builtin import definitions
from kafkaproto.kraft.controller_rules.configs.audit import audit
from kafkaproto.kraft.controller_rules.configs.rules import rules_of
from kafkaproto.kraft.metadata.brokers import BrokerRegistration, Brokers
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller import running
from mockcontroller.options.configs import ConfigSettings
from tests.support.client.storage_node import Node, run_storage_tool
from tests.support.commands.command_lines import run_line

SUCCESS = 0
FAILURE = 1
OLD_MINIMUM = 14
"""The smallest segment size, in bytes, before Kafka raised it to 1 MiB."""
BELOW_ONE_MIB = "1000"
ABOVE_ONE_MIB = "20000000"
LEVEL_4_0_IV3 = 25
LEVEL_4_1_IV0 = 26


@pytest.fixture
def mock():
    """A cluster at the metadata.version of Kafka 3.9, whose topic has segments below 1 MiB."""
    with running(metadata_version="3.9", config_constraints="builtin", topic=["orders"]) as mock:
        assert set_segment_bytes(mock, BELOW_ONE_MIB) == SUCCESS
        yield mock


def run_tool(mock, tool, arguments):
    """Run a command against the mock, and return its exit code."""
    return run_line(f"{tool} --bootstrap-controller {mock.bootstrap} {arguments}").code


def set_segment_bytes(mock, size):
    arguments = f"--alter --entity-type topics --entity-name orders --add-config segment.bytes={size}"
    return run_tool(mock, "kafka-configs", arguments)


def run_upgrade_check(mock, release):
    return run_tool(mock, "kafka-upgrade check", f"--config-constraints builtin --release-version {release}")


def upgrade(mock, level):
    return run_tool(mock, "kafka-features", f"upgrade --feature metadata.version={level}")


@pytest.mark.parametrize(
    ("release", "options", "exit_code"),
    [
        pytest.param("3.9", ["--config-constraints", "builtin"], SUCCESS, id="old minimum at 3.9"),
        pytest.param("4.0", ["--config-constraints", "builtin"], FAILURE, id="new minimum at 4.0"),
        pytest.param("3.9", [], FAILURE, id="latest minimum at 3.9 without constraints"),
        pytest.param("4.0", [], FAILURE, id="latest minimum at 4.0 without constraints"),
    ],
)
def test_format_accepts_small_segments_only_under_the_old_minimum(tmp_path, release, options, exit_code):
    node = Node(tmp_path)
    node.write(log_segment_bytes=BELOW_ONE_MIB)
    arguments = node.format_arguments("--standalone", "--dry-run", "--release-version", release, *options)
    assert run_storage_tool(*arguments).code == exit_code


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


def test_alter_enforces_the_old_minimum_before_the_upgrade(mock):
    assert set_segment_bytes(mock, OLD_MINIMUM - 1) == FAILURE


@pytest.mark.extended
def test_small_topic_segments_fail_the_upgrade_check_from_4_1(mock):
    assert run_upgrade_check(mock, release="4.0") == SUCCESS
    assert run_upgrade_check(mock, release="4.1") == FAILURE


def test_small_topic_segments_block_the_upgrade_to_4_1_until_they_are_enlarged(mock):
    assert upgrade(mock, LEVEL_4_0_IV3) == SUCCESS
    assert upgrade(mock, LEVEL_4_1_IV0) == FAILURE

    assert set_segment_bytes(mock, ABOVE_ONE_MIB) == SUCCESS
    assert upgrade(mock, LEVEL_4_1_IV0) == SUCCESS


def test_alter_enforces_the_new_minimum_after_the_upgrade(mock):
    assert set_segment_bytes(mock, ABOVE_ONE_MIB) == SUCCESS
    assert upgrade(mock, LEVEL_4_1_IV0) == SUCCESS

    assert set_segment_bytes(mock, BELOW_ONE_MIB) == FAILURE


def test_file_named_builtin_takes_precedence_over_the_bundled_constraints(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert load_constraints("builtin").constraints
    (tmp_path / "builtin").write_text("constraint = []")
    assert load_constraints("builtin").constraints == ()
