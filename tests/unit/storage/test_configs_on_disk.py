"""Tests static and dynamic configs in a data directory, in a copy of it, and on several nodes (C2, C4, C5)."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from kafkaproto.constants import ConfigSource
from kafkaproto.messages import (
    ApiVersionsRequest,
    DescribeConfigsRequest,
    UnregisterBrokerRequest,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet
from mockcontroller import MockController, running, running_cluster
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.loader import load
from tests.unit.command.process import run_mock_controller
from tests.unit.decisions.configs.reporting_brokers import build_reporting_registration
from tests.unit.handlers.broker_requests import CLUSTER_ID
from tests.unit.handlers.config_requests import (
    APPEND,
    BROKER,
    CANARY,
    DELETE,
    SET,
    TOPIC,
)
from tests.unit.storage.config_logs import (
    CONSTRAINTS_SOURCE,
    PASSWORD_CONFIG,
    STATIC_CONFIGS_CODEC,
    VIOLATIONS,
    add_sample_configs,
    alter,
    exchange,
    send_request,
    upgrade,
)
from tests.unit.storage.samples import fingerprint_files

STATIC_CONFIGS = (("num.io.threads", "8"), ("ssl.key.password", None))
SESSIONS = Path(__file__).parents[2] / "golden" / "sessions" / "sessions.jsonl.gz"
FROM_TOPIC = ConfigSource.DYNAMIC_TOPIC_CONFIG
FROM_BROKER = ConfigSource.DYNAMIC_BROKER_CONFIG
FROM_CLUSTER = ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG


def describe_config(mock: MockController, resource_type: int, name: str, config: str) -> tuple[str | None, int]:
    """Return the value and source of one config."""
    resource = DescribeConfigsResource(resource_type=resource_type, resource_name=name, configuration_keys=[config])
    (result,) = send_request(mock, DescribeConfigsRequest(resources=[resource]), version=4).results
    (entry,) = result.configs
    return entry.value, entry.config_source


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    file = tmp_path / "rules.py"
    file.write_text(CONSTRAINTS_SOURCE)
    return file


@pytest.fixture(params=[False, True], ids=["log", "snapshot"])
def snapshot(request: pytest.FixtureRequest) -> bool:
    """Whether a sample directory has its records in a snapshot too."""
    return request.param


@pytest.fixture
def data_dir(tmp_path: Path, snapshot: bool) -> Path:
    """A directory in which broker 1 has reported ``STATIC_CONFIGS``."""
    data_dir = tmp_path / "data"
    with running(data_dir=data_dir, static_configs=True, cluster_id=CLUSTER_ID) as mock:
        response = send_request(mock, build_reporting_registration(1, *STATIC_CONFIGS), version=6)
        assert response.error_code == ErrorCode.NONE
        if snapshot:
            assert mock.snapshot() is not None
    return data_dir


def test_static_configs_survive_a_restart(data_dir: Path) -> None:
    with running(data_dir=data_dir, static_configs=True):
        pass
    loaded = load(MetadataDirectory.find(data_dir), codec=STATIC_CONFIGS_CODEC)
    assert loaded.image.brokers[1].static_configs == STATIC_CONFIGS


def test_static_configs_cannot_be_read_without_the_overlay(data_dir: Path) -> None:
    """A real node rejects such a log too. The error names the option, and no file changes."""
    with pytest.raises(DirectoryError, match=r"RegisterBrokerRecord.* not 5: .*--static-configs"):
        load(MetadataDirectory.find(data_dir))
    before = fingerprint_files(data_dir)
    for options in (
        ("--data-dir", data_dir),
        ("--from", data_dir),
        ("--from", data_dir, "--nodes", "3000=4.4,3001=4.4"),
    ):
        result = run_mock_controller("--listen", "127.0.0.1:0", *map(str, options))
        assert result.returncode == 1
        assert result.stdout == ""
        assert result.stderr.count("\n") == 1
        assert "--static-configs" in result.stderr
    assert fingerprint_files(data_dir) == before


def audit_and_fix(mock: MockController) -> None:
    """Check that the audit lists every violation, then fix them and upgrade."""
    for dry_run in (True, False):
        code, message = upgrade(mock, level=31, dry_run=dry_run)
        assert code == ErrorCode.INVALID_UPDATE_VERSION
        assert [violation for violation in VIOLATIONS if violation not in message] == []
        assert CANARY not in message

    # Fix the dynamic configs. The static one blocks until its broker is unregistered.
    assert alter(mock, TOPIC, "t", ("retention.ms", None, DELETE)) == ErrorCode.NONE
    assert alter(mock, BROKER, "", ("num.io.threads", "8", SET)) == ErrorCode.NONE
    code, message = upgrade(mock, level=31)
    assert code == ErrorCode.INVALID_UPDATE_VERSION
    assert [violation for violation in VIOLATIONS if violation in message] == ["broker 1, static num.io.threads=3"]
    assert send_request(mock, UnregisterBrokerRequest(broker_id=1), version=0).error_code == ErrorCode.NONE
    assert upgrade(mock, level=31) == (ErrorCode.NONE, "")


@pytest.fixture
def source(tmp_path: Path, snapshot: bool) -> Path:
    """A directory at level 30 with the sample configs."""
    source = tmp_path / "source"
    with running(data_dir=source, static_configs=True, cluster_id=CLUSTER_ID, metadata_version=30, topic="t") as mock:
        add_sample_configs(mock)
        if snapshot:
            assert mock.snapshot() is not None
    return source


def check_sample_configs_are_described(mock: MockController) -> None:
    assert describe_config(mock, TOPIC, "t", "retention.ms") == ("7", FROM_TOPIC)
    assert describe_config(mock, TOPIC, "t", "cleanup.policy") == ("compact", FROM_TOPIC)
    assert describe_config(mock, BROKER, "1", "num.io.threads") == ("9", FROM_BROKER)
    assert describe_config(mock, BROKER, "1", PASSWORD_CONFIG) == (None, FROM_BROKER)
    assert describe_config(mock, BROKER, "2", "num.io.threads") == ("4", FROM_CLUSTER)


def check_only_existing_topics_can_be_altered(mock: MockController) -> None:
    # No constraint applies at level 30. APPEND adds to the value from the log.
    changes = [("cleanup.policy", "delete", APPEND), ("retention.ms", "8", SET)]
    assert alter(mock, TOPIC, "t", *changes) == ErrorCode.NONE
    assert describe_config(mock, TOPIC, "t", "cleanup.policy") == ("compact,delete", FROM_TOPIC)
    assert alter(mock, TOPIC, "t", ("retention.ms", "7", SET)) == ErrorCode.NONE
    assert alter(mock, TOPIC, "u", ("retention.ms", "7", SET)) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


def check_constraint_is_enforced(mock: MockController) -> None:
    assert alter(mock, BROKER, "", ("num.io.threads", "7", SET)) == ErrorCode.INVALID_CONFIG


def check_upgrade_rehearsal(source: Path, **options) -> None:
    """Check that a copy's configs can be described, altered and audited without changing the source."""
    before = fingerprint_files(source)
    with running(from_=source, static_configs=True, **options) as mock:
        check_sample_configs_are_described(mock)
        check_only_existing_topics_can_be_altered(mock)
        audit_and_fix(mock)
        check_constraint_is_enforced(mock)
    assert fingerprint_files(source) == before


def test_s3_upgrade_can_be_rehearsed_on_a_copy_in_memory(source: Path, rules: Path) -> None:
    check_upgrade_rehearsal(source, config_constraints=rules)


def test_s3_persistent_copy_keeps_a_rehearsed_upgrade(tmp_path: Path, source: Path, rules: Path) -> None:
    check_upgrade_rehearsal(source, config_constraints=rules, data_dir=tmp_path / "copy")
    with running(static_configs=True, config_constraints=rules, data_dir=tmp_path / "copy") as restarted:
        assert describe_config(restarted, BROKER, "2", "num.io.threads") == ("8", FROM_CLUSTER)
        check_constraint_is_enforced(restarted)


def assert_only_leader_validates(leader: MockController, follower: MockController) -> None:
    code, _ = upgrade(follower, level=30)
    assert code == ErrorCode.NOT_CONTROLLER
    assert alter(follower, BROKER, "", ("num.io.threads", "8", SET)) == ErrorCode.NOT_CONTROLLER
    assert alter(leader, BROKER, "", ("num.io.threads", "abc", SET)) == ErrorCode.INVALID_CONFIG
    _, message = upgrade(leader, level=31, dry_run=True)
    assert all(violation in message for violation in VIOLATIONS)


def run_validating_cluster(rules: Path, **options):
    return running_cluster(
        nodes="3000=4.4,3001=4.4", static_configs=True, config_validation="on", config_constraints=rules, **options
    )


def check_every_node_serves_configs(cluster) -> None:
    """Check that each node describes configs, and advertises the registration version with static configs."""
    request = ApiVersionsRequest(client_software_name="t", client_software_version="1")
    for node in cluster.nodes.values():
        apis = send_request(node, request, version=4).api_keys
        assert [api.max_version for api in apis if api.api_key == ApiKey.BROKER_REGISTRATION] == [6]
        check_sample_configs_are_described(node)
        assert describe_config(node, BROKER, "1", "log.dirs") == (None, ConfigSource.DEFAULT_CONFIG)


def test_all_nodes_serve_configs_and_each_new_leader_validates_them(rules: Path) -> None:
    with run_validating_cluster(rules, topic="t", metadata_version=30, cluster_id=CLUSTER_ID) as cluster:
        add_sample_configs(cluster.active)
        check_every_node_serves_configs(cluster)
        for leader_id, follower_id in ((3001, 3000), (3000, 3001), (3001, 3000)):
            cluster.elect(leader_id)
            assert_only_leader_validates(leader=cluster.active, follower=cluster.nodes[follower_id])
        audit_and_fix(cluster.active)
        check_constraint_is_enforced(cluster.active)


def test_all_nodes_of_a_copy_serve_configs_and_its_leader_validates_them(tmp_path: Path, rules: Path) -> None:
    """The copied log has a single voter, so its leader cannot change."""
    source = tmp_path / "source"
    with running(data_dir=source, static_configs=True, cluster_id=CLUSTER_ID, topic="t", metadata_version=30):
        pass
    with run_validating_cluster(rules, from_=source) as cluster:
        add_sample_configs(cluster.active)
        check_every_node_serves_configs(cluster)
        audit_and_fix(cluster.active)
        check_constraint_is_enforced(cluster.active)


def _load_recorded_registrations() -> list[bytes]:
    with gzip.open(SESSIONS, "rt", encoding="utf-8") as file:
        rows = [json.loads(line) for line in file]
    return [
        bytes.fromhex(row["hex"])
        for row in rows
        if row["scenario"] == "broker-join-44"
        and row["direction"] == "request"
        and row["api_key"] == ApiKey.BROKER_REGISTRATION
    ]


@pytest.mark.parametrize("static_configs", [False, True])
def test_c1_recorded_registration_of_a_real_broker_is_accepted(static_configs: bool) -> None:
    frames = _load_recorded_registrations()
    assert frames
    cluster_id = SchemaSet.bundled().decode_request(frames[0]).body.cluster_id  # type: ignore[attr-defined]
    with running(static_configs=static_configs, cluster_id=cluster_id) as mock:
        response = SchemaSet.bundled().decode_response(exchange(mock, frames[0]), ApiKey.BROKER_REGISTRATION, version=4)
        assert response.body.error_code == ErrorCode.NONE  # type: ignore[attr-defined]
