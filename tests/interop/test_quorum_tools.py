"""Tests Kafka's ``kafka-metadata-quorum`` against the mock, and ours against real controllers (S1, U4)."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto.messages import VotersRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.uuids import uuid_to_text
from mockcontroller import MockCluster
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockCluster, MakeMockController

from .real_kafka import CLUSTER_ID, RealController, RealQuorum, random_uuid, wait_until

THREE_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
TIMEOUT_S = 90.0
UNREGISTER_HINT = re.compile(r"kafka-cluster(\.sh)? unregister-controller --id 3001")
_VARYING = re.compile(r"(HighWatermark:|MaxFollowerLagTimeMs:) +-?\d+|\d+ ms ago|\d{13}")


def run_our_tool(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "kafkaproto.tools.kafka.kafka_metadata_quorum", *arguments],
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )


def _normalize(text: str) -> list[str]:
    """Mask offsets and timestamps, and collapse the column padding that depends on them."""
    return [" ".join(_VARYING.sub("<varies>", line).split()) for line in text.splitlines()]


def _mask_numbers(text: str) -> list[str]:
    return [re.sub(r"\d+", "n", line) for line in _normalize(text)]


def _find_directory_id(cluster: MockCluster, voter_id: int) -> str:
    voters = [voter for record in cluster.records if isinstance(record, VotersRecord) for voter in record.voters]
    return uuid_to_text(next(voter.voter_directory_id for voter in voters if voter.voter_id == voter_id))


def _list_voter_ids(cluster: MockCluster) -> list[int]:
    last = next(record for record in reversed(cluster.records) if isinstance(record, VotersRecord))
    return [voter.voter_id for voter in last.voters]


def _read_directory_id(controller: RealController) -> str:
    text = (controller.data_folder / "meta.properties").read_text()
    match = re.search(r"^directory\.id=(.*)$", text, re.MULTILINE)
    assert match is not None
    return match[1].replace("\\", "")


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1"])
def test_describe_through_a_follower_matches_kafkas_tool(
    version: str, make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    """The quorum has two running voters, a missing voter and an observer."""
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001,3003")
    connection = ("--bootstrap-controller", cluster.nodes[3001].bootstrap)
    replication_roles = {"Follower": 2, "Observer": 1}
    role_counts_by_command = {
        ("describe", "--status"): {},
        ("describe", "--replication"): replication_roles,
        ("describe", "--replication", "--human-readable"): replication_roles,
    }
    for command, role_counts in role_counts_by_command.items():
        expected = kafka_tools(version).metadata_quorum(*connection, *command)
        assert expected.returncode == 0, expected.stderr
        actual = run_our_tool(*connection, *command)
        assert actual.returncode == 0
        assert actual.stderr == ""
        assert _normalize(actual.stdout) == _normalize(expected.stdout)
        assert {role: expected.stdout.count(role) for role in role_counts} == role_counts


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1"])
def test_kafkas_tool_removes_and_adds_a_voter_only_once(
    version: str, make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools, tmp_path: Path
) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    tools = kafka_tools(version)
    connection = ("--bootstrap-controller", cluster.bootstrap)
    directory_id = _find_directory_id(cluster, voter_id=3002)
    result = tools.metadata_quorum(*connection, "remove-controller", "-i", "3002", "-d", directory_id)
    assert result.returncode == 0, result.stderr
    assert _list_voter_ids(cluster) == [3000, 3001]
    assert 3002 in cluster.registrations
    second_removal = tools.metadata_quorum(*connection, "remove-controller", "-i", "3002", "-d", directory_id)
    assert second_removal.returncode == 1
    assert "VoterNotFoundException" in second_removal.stderr

    config = _write_node_files(tmp_path, node_id=3002, address=cluster.nodes[3002].bootstrap, directory_id=directory_id)
    added = tools.metadata_quorum(*connection, "--command-config", str(config), "add-controller")
    assert added.returncode == 0, added.stderr
    assert _list_voter_ids(cluster) == [3000, 3001, 3002]
    second_addition = tools.metadata_quorum(*connection, "--command-config", str(config), "add-controller")
    assert second_addition.returncode == 1
    assert "DuplicateVoterException" in second_addition.stderr


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1"])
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


def test_both_tools_remove_and_unregister_on_one_connection(
    make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    """With --unregister, UnregisterController follows RemoveRaftVoter, and both tools print the same (U4)."""
    expected_apis = [ApiKey.REMOVE_RAFT_VOTER, ApiKey.UNREGISTER_CONTROLLER]
    outputs = []
    for run in (kafka_tools("4.4.0").metadata_quorum, run_our_tool):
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
    tools = kafka_tools("4.4.0")
    static = make_mock_cluster(nodes=THREE_NODES, quorum="static")
    for run in (tools.metadata_quorum, run_our_tool):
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
    tools = kafka_tools("4.4.0")
    old_cluster = make_mock_cluster(nodes=THREE_NODES, metadata_version=32)
    remove = ("remove-controller", "-i", "3001", "-d", _find_directory_id(old_cluster, voter_id=3001), "--unregister")
    result = tools.metadata_quorum("--bootstrap-controller", old_cluster.bootstrap, *remove)
    assert result.returncode == 1
    assert result.stdout.startswith("Removed KRaft controller 3001")
    assert UNREGISTER_HINT.search(result.stderr)
    assert 3001 in old_cluster.registrations


def test_active_controller_removes_itself_but_stays_registered(
    make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    tools = kafka_tools("4.4.0")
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


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1"])
def test_list_endpoints_works_through_a_follower(
    version: str, make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    tools = kafka_tools(version)
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", register=["9990=4.0", "9991=4.0"])
    for follower_id, active_id in ((3001, 3000), (3000, 3002)):
        cluster.elect(active_id)
        result = tools.cluster("list-endpoints", "--bootstrap-controller", cluster.nodes[follower_id].bootstrap)
        _heading, *rows = result.stdout.splitlines()
        assert {row.split()[0] for row in rows if row.strip()} >= {"3000", "3001", "3002"}


def test_unregister_finds_the_active_controller_through_a_follower(
    make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", register=["9990=4.0", "9991=4.0"])
    for follower_id, active_id, controller_id in ((3001, 3000, 9990), (3000, 3002, 9991)):
        cluster.elect(active_id)
        cluster.clear()
        connection = ("--bootstrap-controller", cluster.nodes[follower_id].bootstrap)
        result = kafka_tools("4.4.0").cluster("unregister-controller", *connection, "--id", str(controller_id))
        assert result.returncode == 0
        assert result.stdout.strip() == f"Controller {controller_id} is no longer registered."
        assert ApiKey.UNREGISTER_CONTROLLER in {request.api_key for request in cluster.nodes[active_id].received}
        assert ApiKey.UNREGISTER_CONTROLLER not in {request.api_key for request in cluster.nodes[follower_id].received}
        assert controller_id not in cluster.registrations


def test_unregister_support_in_a_mixed_quorum_depends_on_the_leader(
    make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    """D16: the marker survives the leader change."""
    tools = kafka_tools("4.4.0")
    cluster = make_mock_cluster(nodes="3000=4.2/vanilla,3001=4.2/patched,3002=4.4/vanilla", register=["9990=4.0"])
    connection = ("--bootstrap-controller", cluster.bootstrap)
    unregister = ("unregister-controller", *connection, "--id", "9990")
    unsupported = tools.cluster(*unregister)
    assert unsupported.returncode == 0
    assert "not support" in unsupported.stdout
    cluster.elect(3001)
    assert tools.cluster(*unregister).returncode == 0
    assert "__decommissioned_controller" in str(cluster.registrations[9990])
    cluster.elect(3002)
    level_too_low = tools.cluster(*unregister)
    assert level_too_low.returncode == 0
    assert "not support" in level_too_low.stdout
    assert "__decommissioned_controller" in str(cluster.registrations[9990])


@pytest.mark.parametrize(
    ("encoding", "exit_code", "output"),
    [pytest.param("A", 1, "9990", id="marker alone"), pytest.param("A+G", 0, "can be upgraded", id="widened ranges")],
)
def test_marked_registration_blocks_an_unpatched_leader_unless_permissive(
    encoding: str, exit_code: int, output: str, make_mock_cluster: MakeMockCluster, kafka_tools: GetKafkaTools
) -> None:
    """A patched leader skips a marked registration, while an unpatched one checks its ranges (D2, D16)."""
    tools = kafka_tools("4.2.1")
    cluster = make_mock_cluster(
        nodes="3000=4.2/patched,3001=4.2/vanilla", metadata_version="3.9", encoding=encoding, register=["9990=4.0"]
    )
    connection = ("--bootstrap-controller", cluster.bootstrap)
    upgrade = (*connection, "upgrade", "--release-version", "4.2", "--dry-run")
    assert tools.features(*upgrade).returncode == 1
    unregister = ("unregister-controller", *connection, "--id", "9990")
    assert kafka_tools("4.4.0").cluster(*unregister).returncode == 0
    assert tools.features(*upgrade).returncode == 0, "the patched node leads"
    cluster.elect(3001)
    result = tools.features(*upgrade)
    assert result.returncode == exit_code
    assert output in result.stdout + result.stderr
    assert ApiKey.UPDATE_FEATURES in {request.api_key for request in cluster.nodes[3001].received}
    cluster.elect(3000)
    assert tools.features(*upgrade).returncode == 0


def test_our_tool_adds_describes_and_removes_a_real_voter(
    kafka_tools: GetKafkaTools, make_real_controller: Callable[..., RealController], tmp_path: Path
) -> None:
    """An observer becomes a voter, stops, and is removed with --unregister (U4)."""
    tools = kafka_tools("4.4.0")
    with RealQuorum("4.4.0", (3000, 3001), "dynamic", folder=tmp_path / "quorum") as quorum:
        active = quorum.active()
        observer = make_real_controller("4.4.0", node_id=3002, join=active)
        check_voter_is_added_once(tools, quorum, observer)
        check_descriptions_match_kafkas_tool(tools, quorum)
        observer.stop()
        check_voter_is_removed_and_unregistered_once(tools, quorum, observer)


def check_voter_is_added_once(tools: KafkaTools, quorum: RealQuorum, observer: RealController) -> None:
    connection = ("--bootstrap-controller", quorum.bootstrap)
    config = str(observer.folder / "server.properties")
    directory_id = _read_directory_id(observer)
    description = f"controller 3002 with directory id {directory_id} and endpoints: CONTROLLER://{observer.bootstrap}\n"
    add = (*connection, "--command-config", config, "add-controller")
    dry_run = run_our_tool(*add, "--dry-run")
    assert dry_run.returncode == 0
    assert dry_run.stdout == tools.metadata_quorum(*add, "--dry-run").stdout
    added = run_our_tool(*add)
    assert added.returncode == 0
    assert added.stdout == f"Added {description}"
    assert added.stderr == ""
    assert "DUPLICATE_VOTER (126)" in run_our_tool(*add).stderr


def check_descriptions_match_kafkas_tool(tools: KafkaTools, quorum: RealQuorum) -> None:
    connection = ("--bootstrap-controller", quorum.bootstrap)
    for command in (("describe", "--status"), ("describe", "--replication")):
        actual = run_our_tool(*connection, *command)
        expected = tools.metadata_quorum(*connection, *command)
        assert actual.returncode == 0, actual.stderr
        # Offsets advance between the calls, since a real leader writes twice a second.
        assert _mask_numbers(actual.stdout) == _mask_numbers(expected.stdout)


def check_voter_is_removed_and_unregistered_once(tools: KafkaTools, quorum: RealQuorum, voter: RealController) -> None:
    active = quorum.active()
    connection = ("--bootstrap-controller", quorum.bootstrap)
    directory_id = _read_directory_id(voter)
    remove = (*connection, "remove-controller", "-i", "3002", "-d", directory_id, "--unregister")
    assert run_our_tool(*remove, "--dry-run").stdout == tools.metadata_quorum(*remove, "--dry-run").stdout
    result = run_our_tool(*remove)
    assert result.returncode == 0
    assert result.stderr == ""
    assert result.stdout == (
        f"Removed KRaft controller 3002 with directory id {directory_id}\nUnregistered KRaft controller 3002\n"
    )
    wait_until(lambda: 3002 not in active.registered(), "3002 is not registered any more")
    second_removal = run_our_tool(*remove)
    assert second_removal.returncode == 1
    assert second_removal.stdout == ""
    assert "VOTER_NOT_FOUND (127)" in second_removal.stderr
    assert "kafka-cluster unregister-controller --id 3002" in second_removal.stderr


def test_our_tool_unregisters_nothing_when_a_static_quorum_rejects_the_removal(static_quorum: RealQuorum) -> None:
    """The error suggests ``unregister-controller`` instead (U4)."""
    connection = ("--bootstrap-controller", static_quorum.bootstrap)
    result = run_our_tool(*connection, "remove-controller", "-i", "3001", "-d", random_uuid(), "--unregister")
    assert result.returncode == 1
    assert result.stdout == ""
    assert "UNSUPPORTED_VERSION (35)" in result.stderr
    assert "kafka-cluster unregister-controller --id 3001" in result.stderr
    assert set(static_quorum.active().registered()) == {3000, 3001, 3002}


def test_mock_adds_a_real_controller_as_voter(
    make_mock_controller: MakeMockController, make_real_controller: Callable[..., RealController]
) -> None:
    """The mock connects to the real node, and records its kraft.version range."""
    mock = make_mock_controller()
    real = make_real_controller("4.4.0", node_id=3001)
    config = str(real.folder / "server.properties")
    result = run_our_tool("--bootstrap-controller", mock.bootstrap, "--command-config", config, "add-controller")
    assert result.returncode == 0
    assert result.stderr == ""
    record = mock.records[-1]
    assert isinstance(record, VotersRecord)
    feature = record.voters[-1].kraft_version_feature
    assert feature.min_supported_version == 0
    assert feature.max_supported_version == 1
