"""S1: Kafka's tools of every release against the mock of that release and of the newest (docs/clients.md).

`kafka-cluster` of each is in `test_mock_with_real_tools`.
"""

from __future__ import annotations

import pytest

from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController

STALE = 9990
RELEASES = ["4.0.2", "4.1.2", "4.2.1", "4.3.1", "4.4.0"]


@pytest.mark.parametrize("version", RELEASES)
def test_features_quorum_and_acls_tools_work_against_the_mock(
    version: str, make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    tools = kafka_tools(version)
    release = version.rpartition(".")[0]
    same_release = make_mock_controller(
        release=release,
        metadata_version="3.9",
        register=[f"{STALE}=4.0"],
        authorizer="standard",
        super_users="User:ANONYMOUS",
    )
    newest = make_mock_controller(metadata_version="3.9")

    described = tools.features("--bootstrap-controller", newest.bootstrap, "describe")
    assert described.returncode == 0, described.stderr
    (line,) = (line for line in described.stdout.splitlines() if "metadata.version" in line)
    assert "FinalizedVersionLevel: 3.9-IV0" in line
    status = tools.metadata_quorum("--bootstrap-controller", newest.bootstrap, "describe", "--status")
    assert ["LeaderId:", "3000"] in [line.split() for line in status.stdout.splitlines()], status.stderr

    connection = ("--bootstrap-controller", same_release.bootstrap)
    if release == "4.0":
        # A 4.0 registration blocks nothing that 4.0 supports, so request an unknown feature.
        rejected = tools.features(*connection, "upgrade", "--feature", "nope=1", "--dry-run")
    else:
        rejected = tools.features(*connection, "upgrade", "--feature", "share.version=1", "--dry-run")
        assert str(STALE) in rejected.stdout
    assert rejected.returncode == 1
    assert tools.features(*connection, "upgrade", "--feature", "metadata.version=22").returncode == 0

    replication = tools.metadata_quorum(*connection, "describe", "--replication")
    assert "Leader" in replication.stdout, replication.stderr

    acl = ("--allow-principal", "User:alice", "--operation", "Describe", "--cluster")
    assert tools.acls(*connection, "--add", *acl).returncode == 0
    if version == "4.4.0":
        assert "BrokerIdNotRegisteredException" in tools.cluster("unregister", *connection, "--id", "77").stderr
    assert "principal=User:alice" in tools.acls(*connection, "--list").stdout
