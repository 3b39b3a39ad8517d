"""Tests describing, altering and auditing stored configs, in a copied directory and on several nodes (C4, C5).

From metadata.version 31, the constraints require num.io.threads >= 8 and retention.ms >= 1000. `add_sample_configs`
registers brokers 1 and 2, and sets these values, of which three are `VIOLATIONS`:

- num.io.threads is 4 by default. Broker 1 has the static value 3, the dynamic value 9, and the password `CANARY`.
- Topic "t" has retention.ms=7 and cleanup.policy=compact.

Ids such as C4 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.common.constants import ConfigSource
from kafkaproto.messages import (
    ApiVersionsRequest,
    DescribeConfigsRequest,
    UnregisterBrokerRequest,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import MockController, running, running_cluster
from tests.support.kraft.metadata_directories import fingerprint_files
from tests.support.mocks.broker_requests import CLUSTER_ID
from tests.support.mocks.config_logs import (
    CONSTRAINTS_SOURCE,
    PASSWORD_CONFIG,
    VIOLATIONS,
    add_sample_configs,
    alter,
    send_request,
    upgrade,
)
from tests.support.mocks.config_requests import APPEND, BROKER, CANARY, DELETE, SET, TOPIC

TOPIC_SOURCE = ConfigSource.DYNAMIC_TOPIC_CONFIG
BROKER_SOURCE = ConfigSource.DYNAMIC_BROKER_CONFIG
CLUSTER_SOURCE = ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG


def describe_config(mock: MockController, resource_type: int, name: str, config: str) -> tuple[str | None, int]:
    """Return the value and source of one config."""
    resource = DescribeConfigsResource(resource_type=resource_type, resource_name=name, configuration_keys=[config])
    (result,) = send_request(mock, DescribeConfigsRequest(resources=[resource]), version=4).results
    (entry,) = result.configs
    return entry.value, entry.config_source


@pytest.fixture
def constraints_file(tmp_path: Path) -> Path:
    file = tmp_path / "rules.py"
    file.write_text(CONSTRAINTS_SOURCE)
    return file


@pytest.fixture(params=[False, True], ids=["log", "snapshot"])
def snapshot(request: pytest.FixtureRequest) -> bool:
    """Whether a sample directory has its records in a snapshot too."""
    return request.param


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
    assert describe_config(mock, TOPIC, "t", "retention.ms") == ("7", TOPIC_SOURCE)
    assert describe_config(mock, TOPIC, "t", "cleanup.policy") == ("compact", TOPIC_SOURCE)
    assert describe_config(mock, BROKER, "1", "num.io.threads") == ("9", BROKER_SOURCE)
    assert describe_config(mock, BROKER, "1", PASSWORD_CONFIG) == (None, BROKER_SOURCE)
    assert describe_config(mock, BROKER, "2", "num.io.threads") == ("4", CLUSTER_SOURCE)


def check_only_existing_topics_can_be_altered(mock: MockController) -> None:
    # No constraint applies at level 30. APPEND adds to the value from the log.
    changes = [("cleanup.policy", "delete", APPEND), ("retention.ms", "8", SET)]
    assert alter(mock, TOPIC, "t", *changes) == ErrorCode.NONE
    assert describe_config(mock, TOPIC, "t", "cleanup.policy") == ("compact,delete", TOPIC_SOURCE)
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


def test_s3_upgrade_can_be_rehearsed_on_a_copy_in_memory(source: Path, constraints_file: Path) -> None:
    check_upgrade_rehearsal(source, config_constraints=constraints_file)


@pytest.mark.extended
def test_s3_persistent_copy_keeps_a_rehearsed_upgrade(tmp_path: Path, source: Path, constraints_file: Path) -> None:
    check_upgrade_rehearsal(source, config_constraints=constraints_file, data_dir=tmp_path / "copy")
    with running(static_configs=True, config_constraints=constraints_file, data_dir=tmp_path / "copy") as restarted:
        assert describe_config(restarted, BROKER, "2", "num.io.threads") == ("8", CLUSTER_SOURCE)
        check_constraint_is_enforced(restarted)


def assert_only_leader_validates(leader: MockController, follower: MockController) -> None:
    code, _ = upgrade(follower, level=30)
    assert code == ErrorCode.NOT_CONTROLLER
    assert alter(follower, BROKER, "", ("num.io.threads", "8", SET)) == ErrorCode.NOT_CONTROLLER
    assert alter(leader, BROKER, "", ("num.io.threads", "abc", SET)) == ErrorCode.INVALID_CONFIG
    _, message = upgrade(leader, level=31, dry_run=True)
    assert all(violation in message for violation in VIOLATIONS)


def run_validating_cluster(constraints_file: Path, **options):
    return running_cluster(
        nodes="3000=4.4,3001=4.4",
        static_configs=True,
        config_validation="on",
        config_constraints=constraints_file,
        **options,
    )


def check_every_node_serves_configs(cluster) -> None:
    """Check that each node describes configs, and advertises the registration version with static configs."""
    request = ApiVersionsRequest(client_software_name="t", client_software_version="1")
    for node in cluster.nodes.values():
        apis = send_request(node, request, version=4).api_keys
        assert [api.max_version for api in apis if api.api_key == ApiKey.BROKER_REGISTRATION] == [6]
        check_sample_configs_are_described(node)
        assert describe_config(node, BROKER, "1", "log.dirs") == (None, ConfigSource.DEFAULT_CONFIG)


def test_all_nodes_serve_configs_and_each_new_leader_validates_them(constraints_file: Path) -> None:
    with run_validating_cluster(constraints_file, topic="t", metadata_version=30, cluster_id=CLUSTER_ID) as cluster:
        add_sample_configs(cluster.active)
        check_every_node_serves_configs(cluster)
        for leader_id, follower_id in ((3001, 3000), (3000, 3001), (3001, 3000)):
            cluster.elect(leader_id)
            assert_only_leader_validates(leader=cluster.active, follower=cluster.nodes[follower_id])
        audit_and_fix(cluster.active)
        check_constraint_is_enforced(cluster.active)


def test_all_nodes_of_a_copy_serve_configs_and_its_leader_validates_them(
    tmp_path: Path, constraints_file: Path
) -> None:
    """The copied log has a single voter, so its leader cannot change."""
    source = tmp_path / "source"
    with running(data_dir=source, static_configs=True, cluster_id=CLUSTER_ID, topic="t", metadata_version=30):
        pass
    with run_validating_cluster(constraints_file, from_=source) as cluster:
        add_sample_configs(cluster.active)
        check_every_node_serves_configs(cluster)
        audit_and_fix(cluster.active)
        check_constraint_is_enforced(cluster.active)
