"""Tests Kafka's tools of every release against a mock of that release and of the newest (docs/reference/clients.md).

`test_mock_with_real_tools` has more tests of `kafka-cluster`. Covers S1 of docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.protocol.releases import release_of
from tests.support.real_kafka.metadata_versions import MV_4_0_IV0
from tests.support.releases import NEWEST, VERSIONS_SINCE_4_0

STALE_ID = 9990
UNKNOWN_BROKER_ID = 77
RELEASES = VERSIONS_SINCE_4_0


def start_mock(make_mock_controller, version):
    """Start a mock of the tools' release, with an authorizer and a stale 4.0 registration."""
    release = release_of(version)
    return make_mock_controller(
        release=release,
        metadata_version="3.9",
        register=[f"{STALE_ID}=4.0"],
        authorizer="standard",
        super_users="User:ANONYMOUS",
    )


@pytest.mark.parametrize("version", RELEASES)
def test_features_tool_describes_a_mock_of_the_newest_release(version, make_mock_controller, kafka_tools):
    tools = kafka_tools(version)
    newest = make_mock_controller(metadata_version="3.9")

    described = tools.features("--bootstrap-controller", newest.bootstrap, "describe")
    assert described.returncode == 0, described.stderr
    (line,) = (line for line in described.stdout.splitlines() if "metadata.version" in line)
    assert "FinalizedVersionLevel: 3.9-IV0" in line


@pytest.mark.parametrize("version", RELEASES)
def test_quorum_tool_names_the_leader_of_a_mock_of_the_newest_release(version, make_mock_controller, kafka_tools):
    newest = make_mock_controller(metadata_version="3.9")
    status = kafka_tools(version).metadata_quorum("--bootstrap-controller", newest.bootstrap, "describe", "--status")
    assert ["LeaderId:", str(newest.node_id)] in [line.split() for line in status.stdout.splitlines()], status.stderr


@pytest.mark.parametrize("version", [version for version in RELEASES if version != "4.0.2"])
def test_features_tool_names_the_stale_controller(version, make_mock_controller, kafka_tools):
    """Release 4.0 is left out, since a 4.0 registration blocks nothing that it supports."""
    connection = ("--bootstrap-controller", start_mock(make_mock_controller, version).bootstrap)
    result = kafka_tools(version).features(*connection, "upgrade", "--feature", "share.version=1", "--dry-run")
    assert result.returncode == 1
    assert str(STALE_ID) in result.stdout


def test_features_tool_of_4_0_fails_for_an_unknown_feature(make_mock_controller, kafka_tools):
    connection = ("--bootstrap-controller", start_mock(make_mock_controller, "4.0.2").bootstrap)
    result = kafka_tools("4.0.2").features(*connection, "upgrade", "--feature", "nope=1", "--dry-run")
    assert result.returncode == 1


def test_cluster_tool_of_4_4_reports_an_unknown_broker(make_mock_controller, kafka_tools):
    connection = ("--bootstrap-controller", start_mock(make_mock_controller, NEWEST).bootstrap)
    result = kafka_tools(NEWEST).cluster("unregister", *connection, "--id", str(UNKNOWN_BROKER_ID))
    assert "BrokerIdNotRegisteredException" in result.stderr


def upgrade_metadata_version(tools, connection):
    assert tools.features(*connection, "upgrade", "--feature", f"metadata.version={MV_4_0_IV0}").returncode == 0


def describe_replication(tools, connection):
    replication = tools.metadata_quorum(*connection, "describe", "--replication")
    assert "Leader" in replication.stdout, replication.stderr


def add_and_list_acl(tools, connection):
    acl = ("--allow-principal", "User:alice", "--operation", "Describe", "--cluster")
    assert tools.acls(*connection, "--add", *acl).returncode == 0
    assert "principal=User:alice" in tools.acls(*connection, "--list").stdout


@pytest.mark.parametrize("version", RELEASES)
@pytest.mark.parametrize("run_and_check", [upgrade_metadata_version, describe_replication, add_and_list_acl])
def test_features_quorum_and_acls_tools_work_against_the_mock(
    version, run_and_check, make_mock_controller, kafka_tools
):
    mock = start_mock(make_mock_controller, version)
    run_and_check(kafka_tools(version), connection=("--bootstrap-controller", mock.bootstrap))
