"""Tests Kafka's ``kafka-metadata-quorum`` against the mock, and compares ours with it.

Covers S1 and U4 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.messages import VotersRecord
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import MockCluster
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockCluster
from tests.support.real_kafka.nodes import CLUSTER_ID, random_uuid, wait_until
from tests.support.real_kafka.quorum_tool import normalize_output, run_our_quorum_tool
from tests.support.releases import NEWEST

THREE_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
"""Three mocks of Apache Kafka 4.4. The first one is the initial leader."""
UNREGISTER_HINT = re.compile(r"kafka-cluster(\.sh)? unregister-controller --id 3001")


def _find_directory_id(cluster: MockCluster, voter_id: int) -> str:
    voters = [voter for record in cluster.records if isinstance(record, VotersRecord) for voter in record.voters]
    return uuid_to_text(next(voter.voter_directory_id for voter in voters if voter.voter_id == voter_id))


def _list_voter_ids(cluster: MockCluster) -> list[int]:
    last = next(record for record in reversed(cluster.records) if isinstance(record, VotersRecord))
    return [voter.voter_id for voter in last.voters]


def _write_node_files(directory: Path, node_id: int, address: str, directory_id: str) -> Path:
    """Write the files that ``add-controller`` reads, and return the config file."""
    data = directory / f"data-{node_id}"
    data.mkdir()
    (data / "meta.properties").write_text(
        f"version=1\ncluster.id={CLUSTER_ID}\nnode.id={node_id}\ndirectory.id={directory_id}\n"
    )
    config = directory / f"{node_id}.properties"
    config.write_text(
        f"process.roles=controller\nnode.id={node_id}\nlisteners=CONTROLLER://{address}\n"
        f"controller.listener.names=CONTROLLER\nlog.dirs={data}\n"
    )
    return config


@pytest.mark.parametrize("version", [NEWEST, "4.2.1"])
@pytest.mark.parametrize(
    ("options", "role_counts"),
    [
        pytest.param(["--status"], {}, id="status"),
        pytest.param(["--replication"], {"Follower": 2, "Observer": 1}, id="replication"),
        pytest.param(["--replication", "--human-readable"], {"Follower": 2, "Observer": 1}, id="human-readable"),
    ],
)
def test_describe_through_a_follower_matches_kafkas_tool(version, options, role_counts, make_mock_cluster, kafka_tools):
    """The followers are 3001 and 3003, which does not run. Node 3002 is an observer."""
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001,3003")
    arguments = ("--bootstrap-controller", cluster.nodes[3001].bootstrap, "describe", *options)

    expected = kafka_tools(version).metadata_quorum(*arguments)
    actual = run_our_quorum_tool(*arguments)

    assert expected.returncode == 0, expected.stderr
    assert actual.returncode == 0
    assert actual.stderr == ""
    assert normalize_output(actual.stdout) == normalize_output(expected.stdout)
    assert {role: expected.stdout.count(role) for role in role_counts} == role_counts


@pytest.mark.parametrize("version", [NEWEST, "4.2.1"])
def test_kafkas_tool_removes_a_voter_only_once(version, make_mock_cluster, kafka_tools):
    cluster = make_mock_cluster(nodes=THREE_NODES)
    directory_id = _find_directory_id(cluster, voter_id=3002)
    remove = ("--bootstrap-controller", cluster.bootstrap, "remove-controller", "-i", "3002", "-d", directory_id)

    result = kafka_tools(version).metadata_quorum(*remove)
    assert result.returncode == 0, result.stderr
    assert _list_voter_ids(cluster) == [3000, 3001]
    assert 3002 in cluster.registrations

    repeated = kafka_tools(version).metadata_quorum(*remove)
    assert repeated.returncode == 1
    assert "VoterNotFoundException" in repeated.stderr


@pytest.mark.parametrize("version", [NEWEST, "4.2.1"])
def test_kafkas_tool_adds_a_removed_voter_only_once(version, make_mock_cluster, kafka_tools, tmp_path):
    cluster = make_mock_cluster(nodes=THREE_NODES)
    connection = ("--bootstrap-controller", cluster.bootstrap)
    directory_id = _find_directory_id(cluster, voter_id=3002)
    assert run_our_quorum_tool(*connection, "remove-controller", "-i", "3002", "-d", directory_id).returncode == 0
    config = _write_node_files(tmp_path, node_id=3002, address=cluster.nodes[3002].bootstrap, directory_id=directory_id)
    add = (*connection, "--command-config", str(config), "add-controller")

    result = kafka_tools(version).metadata_quorum(*add)
    assert result.returncode == 0, result.stderr
    assert _list_voter_ids(cluster) == [3000, 3001, 3002]

    repeated = kafka_tools(version).metadata_quorum(*add)
    assert repeated.returncode == 1
    assert "DuplicateVoterException" in repeated.stderr


@pytest.mark.parametrize("version", [NEWEST, "4.2.1"])
def test_adding_an_unreachable_voter_times_out(
    version: str, make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools, tmp_path: Path
) -> None:
    """The leader connects to a new voter before it adds it."""
    tools = kafka_tools(version)
    connection = ("--bootstrap-controller", make_mock_cluster(nodes=THREE_NODES).bootstrap)
    unreachable_config = _write_node_files(tmp_path, node_id=3009, address="127.0.0.1:1", directory_id=random_uuid())
    timed_out = tools.metadata_quorum(*connection, "--command-config", str(unreachable_config), "add-controller")
    assert timed_out.returncode == 1
    assert "TimeoutException" in timed_out.stderr


def test_both_tools_remove_and_unregister_on_one_connection(
    make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    """With --unregister, UnregisterController follows RemoveRaftVoter, and both tools print the same (U4)."""
    expected_apis = [ApiKey.REMOVE_RAFT_VOTER, ApiKey.UNREGISTER_CONTROLLER]
    outputs = []
    for run in (kafka_tools(NEWEST).metadata_quorum, run_our_quorum_tool):
        # A fixed seed gives both clusters the same directory ids, which the tools print.
        cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001,3003", register=["3003=4.4"], seed=7)
        command = ("remove-controller", "-i", "3003", "-d", _find_directory_id(cluster, voter_id=3003), "--unregister")
        result = run("--bootstrap-controller", cluster.bootstrap, *command)
        assert result.returncode == 0, result.stderr
        outputs.append(result.stdout)
        requests = [request for request in cluster.nodes[3000].received if request.api_key in expected_apis]
        assert [request.api_key for request in requests] == expected_apis
        assert len({request.peer for request in requests}) == 1
        assert _list_voter_ids(cluster) == [3000, 3001]
        assert 3003 not in cluster.registrations
    kafka_output, our_output = outputs
    assert our_output == kafka_output
    assert kafka_output.splitlines()[1] == "Unregistered KRaft controller 3003"


def test_failed_removal_suggests_unregister_controller(
    make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    """U4: a static quorum rejects the removal."""
    tools = kafka_tools(NEWEST)
    static = make_mock_cluster(nodes=THREE_NODES, quorum="static")
    for run in (tools.metadata_quorum, run_our_quorum_tool):
        remove = ("remove-controller", "-i", "3001", "-d", random_uuid(), "--unregister")
        result = run("--bootstrap-controller", static.bootstrap, *remove)
        assert result.returncode == 1
        assert result.stdout == ""
        assert UNREGISTER_HINT.search(result.stderr)
    assert ApiKey.UNREGISTER_CONTROLLER not in {request.api_key for request in static.nodes[3000].received}


def test_failed_unregistration_suggests_unregister_controller(
    make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    """U4: a cluster below 4.4-IV2 removes the voter, but rejects the unregistration."""
    tools = kafka_tools(NEWEST)
    old_cluster = make_mock_cluster(nodes=THREE_NODES, metadata_version="4.4-IV1")
    remove = ("remove-controller", "-i", "3001", "-d", _find_directory_id(old_cluster, voter_id=3001), "--unregister")
    result = tools.metadata_quorum("--bootstrap-controller", old_cluster.bootstrap, *remove)
    assert result.returncode == 1
    assert result.stdout.startswith("Removed KRaft controller 3001")
    assert UNREGISTER_HINT.search(result.stderr)
    assert 3001 in old_cluster.registrations


def test_active_controller_removes_itself_but_stays_registered(
    make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    tools = kafka_tools(NEWEST)
    cluster = make_mock_cluster(nodes=THREE_NODES)
    connection = ("--bootstrap-controller", cluster.bootstrap)
    directory_id = _find_directory_id(cluster, voter_id=3000)
    remove = ("remove-controller", "-i", "3000", "-d", directory_id, "--unregister")
    result = tools.metadata_quorum(*connection, *remove)
    assert result.returncode == 1
    assert result.stdout.startswith("Removed KRaft controller 3000")
    assert "--id 3000" in result.stderr
    wait_until(lambda: cluster.active_id == 3001, "the next voter leads")
    assert 3000 in cluster.registrations
    status = tools.metadata_quorum(*connection, "describe", "--status")
    assert re.search(r"LeaderId: +3001", status.stdout)
    assert f'CurrentObservers:       [{{"id": 3000, "directoryId": "{directory_id}"}}]' in status.stdout
