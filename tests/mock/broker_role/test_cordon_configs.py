"""Tests which changes of ``cordoned.log.dirs`` a mock accepts. The results were measured on 4.2.1, 4.3.1 and 4.4.0."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from mockcontroller.broker_role.replicas import LOG_DIR
from tests.mock.broker_role.cordons import alter_cordon
from tests.support.mocks.config_requests import APPEND, BROKER, DELETE, SUBTRACT
from tests.support.mocks.requests import create_assigned_topic, send

OPTIONS = {"node_id": 1, "broker_listen": "127.0.0.1:0"}


@pytest.mark.parametrize("release", ["4.3", "4.4"])
def test_broker_accepts_only_its_own_directory(release):
    with running(release=release, **OPTIONS) as mock:
        server = mock.bootstrap_server
        for value in ("*", " * ", "", LOG_DIR):
            assert alter_cordon(server, "1", value) == ErrorCode.NONE, value
        for value in ("/other", f"{LOG_DIR}/", f"{LOG_DIR},/other", f"*,{LOG_DIR}", f"{LOG_DIR},"):
            assert alter_cordon(server, "1", value) == ErrorCode.INVALID_REQUEST, value
        assert alter_cordon(server, "1", "/other", APPEND) == ErrorCode.INVALID_REQUEST
        assert alter_cordon(server, "", "*") == ErrorCode.INVALID_REQUEST
        assert alter_cordon(server, "", None, DELETE) == ErrorCode.NONE


def test_controller_only_removes_entries():
    with running(**OPTIONS) as mock:
        for name in ("1", ""):
            assert alter_cordon(mock.bootstrap, name, "*") == ErrorCode.INVALID_CONFIG
            assert alter_cordon(mock.bootstrap, name, LOG_DIR, APPEND) == ErrorCode.INVALID_CONFIG
            assert alter_cordon(mock.bootstrap, name, "") == ErrorCode.NONE

        assert alter_cordon(mock.bootstrap_server, "1", "*") == ErrorCode.NONE
        assert alter_cordon(mock.bootstrap, "1", LOG_DIR) == ErrorCode.INVALID_CONFIG
        assert alter_cordon(mock.bootstrap, "1", "*") == ErrorCode.NONE
        assert alter_cordon(mock.bootstrap, "1", "*", SUBTRACT) == ErrorCode.NONE
        assert alter_cordon(mock.bootstrap, "1", None, DELETE) == ErrorCode.NONE


def test_legacy_api_has_the_same_checks():
    def replace_configs(server, value):
        configs = [{"name": "cordoned.log.dirs", "value": value}]
        resource = {"resource_type": BROKER, "resource_name": "1", "configs": configs}
        return send(server, "AlterConfigs", version=2, resources=[resource]).responses[0].error_code

    with running(**OPTIONS) as mock:
        assert replace_configs(mock.bootstrap, "*") == ErrorCode.INVALID_CONFIG
        assert replace_configs(mock.bootstrap_server, "/other") == ErrorCode.INVALID_REQUEST
        assert replace_configs(mock.bootstrap_server, "*") == ErrorCode.NONE


def test_every_change_is_rejected_below_4_3_iv0():
    with running(release="4.4", metadata_version="4.2", **OPTIONS) as mock:
        for server in (mock.bootstrap_server, mock.bootstrap):
            assert alter_cordon(server, "1", "*") == ErrorCode.INVALID_CONFIG
            assert alter_cordon(server, "1", "") == ErrorCode.INVALID_CONFIG
            assert alter_cordon(server, "1", None, DELETE) == ErrorCode.INVALID_CONFIG
            assert alter_cordon(server, "", None, DELETE) == ErrorCode.INVALID_CONFIG
        # The broker's own check comes first.
        assert alter_cordon(mock.bootstrap_server, "1", "/other") == ErrorCode.INVALID_REQUEST


def test_release_before_4_3_stores_any_value_without_effect():
    with running(release="4.2", **OPTIONS) as mock:
        for server in (mock.bootstrap_server, mock.bootstrap):
            for name in ("1", ""):
                assert alter_cordon(server, name, "/other") == ErrorCode.NONE
                assert alter_cordon(server, name, "*") == ErrorCode.NONE
        create_assigned_topic(mock.bootstrap_server, replicas=[1])
        assert mock.cluster.state.committed.brokers[1].cordoned_log_dirs is None


def test_cordoned_directory_is_described_as_such_and_accepts_no_move():
    with running(**OPTIONS) as mock:
        server = mock.bootstrap_server
        create_assigned_topic(server, replicas=[1])
        directories = [{"path": LOG_DIR, "topics": [{"name": "t", "partitions": [0]}]}]
        for value, move_result in (("*", ErrorCode.INVALID_REPLICA_ASSIGNMENT), ("", ErrorCode.NONE)):
            assert alter_cordon(server, "1", value) == ErrorCode.NONE
            assert send(server, "DescribeLogDirs", version=5).results[0].is_cordoned == bool(value)
            response = send(server, "AlterReplicaLogDirs", version=2, dirs=directories)
            assert response.results[0].partitions[0].error_code == move_result
