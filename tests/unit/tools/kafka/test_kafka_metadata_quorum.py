"""Tests the output, exit codes and requests of ``kafka-metadata-quorum`` against the mock (U4)."""

from __future__ import annotations

import json
import uuid
from dataclasses import replace
from pathlib import Path

import pytest

from kafkaproto.client.quorum import NO_DIRECTORY, QuorumInfo, RaftEndpoint, Replica
from kafkaproto.messages import VotersRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.kafka.kafka_metadata_quorum import main
from kafkaproto.tools.kafka.quorum_text import replication_lines, status_lines
from kafkaproto.uuids import uuid_from_text, uuid_to_text
from mockcontroller import MockCluster, MockController
from mockcontroller.testing.plugin import MakeMockCluster, MakeMockController
from tests.unit.tools import in_process

THREE_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
DIRECTORY_A = uuid.UUID(int=1)
DIRECTORY_B = uuid.UUID(int=2**127)
UNREGISTER_HINT = "kafka-cluster unregister-controller --id"

LEADER = Replica(
    replica_id=1, directory_id=DIRECTORY_A, log_end_offset=100, last_fetch_timestamp=5000, last_caught_up_timestamp=5000
)
SLOW_FOLLOWER = Replica(
    replica_id=2, directory_id=NO_DIRECTORY, log_end_offset=90, last_fetch_timestamp=4900, last_caught_up_timestamp=4800
)
UNSEEN_FOLLOWER = Replica(
    replica_id=3, directory_id=DIRECTORY_B, log_end_offset=-1, last_fetch_timestamp=-1, last_caught_up_timestamp=-1
)


def run_at(mock: MockController | MockCluster, *arguments: str) -> in_process.RunResult:
    return in_process.run(main, "--bootstrap-controller", mock.bootstrap, *arguments)


def _find_directory_id(mock: MockController | MockCluster, voter_id: int) -> str:
    voters = [voter for record in mock.records if isinstance(record, VotersRecord) for voter in record.voters]
    return uuid_to_text(next(voter.voter_directory_id for voter in voters if voter.voter_id == voter_id))


def _list_received_keys(cluster: MockCluster, node_id: int = 3000) -> list[int]:
    return [request.api_key for request in cluster.nodes[node_id].received]


def _get_error_line(result: in_process.RunResult) -> str:
    """Check that the command failed with one error line, and return that line."""
    code, _, stderr = result
    assert code == 1
    assert stderr.startswith("kafka-metadata-quorum: ")
    assert stderr.count("\n") == 1
    return stderr


def test_describe_status_shows_the_cluster_and_its_observers(make_mock_cluster: MakeMockCluster) -> None:
    """The status is requested through a follower. tests/interop compares the output with Kafka's own tool."""
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001")
    code, out, err = run_at(cluster.nodes[3001], "describe", "--status")
    assert code == 0
    assert err == ""
    lines = dict(line.split(":", 1) for line in out.splitlines())
    assert list(lines) == [
        "ClusterId",
        "LeaderId",
        "LeaderEpoch",
        "HighWatermark",
        "MaxFollowerLag",
        "MaxFollowerLagTimeMs",
        "CurrentVoters",
        "CurrentObservers",
    ]
    assert lines["ClusterId"].strip() == cluster.cluster_id
    assert lines["CurrentObservers"].strip().startswith('[{"id": 3002, "directoryId": "')


def test_describe_replication_has_a_row_for_each_node(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001")
    code, out, _ = run_at(cluster, "describe", "--replication", "--human-readable")
    assert code == 0
    assert [line.split()[0] for line in out.splitlines()] == ["NodeId", "3000", "3001", "3002"]
    assert "ms ago" in out


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (["describe"], "--status or --replication"),
        (["describe", "--status", "--replication"], "only one"),
        (["describe", "--status", "--human-readable"], "requires --replication"),
        (["add-controller"], "--command-config"),
        (["remove-controller", "-i", "1", "-d", "xx"], "'xx' is not a UUID"),
        (["remove-controller", "-i", "1", "-d", "x"], "'x' is not a UUID"),
        (["remove-controller", "-i", "-1", "-d", uuid_to_text(DIRECTORY_A)], "negative"),
    ],
)
def test_invalid_arguments_are_rejected_before_any_request(
    arguments: list[str], reason: str, mock_controller: MockController
) -> None:
    assert reason in _get_error_line(run_at(mock_controller, *arguments))
    assert mock_controller.received == []


@pytest.mark.parametrize(
    "arguments",
    [
        ["describe", "--status"],
        ["--bootstrap-controller", "a:1", "--bootstrap-server", "b:1", "describe", "--status"],
        ["--bootstrap-controller", "a:1"],
        ["--bootstrap-controller", "a:1", "nonsense"],
        ["--bootstrap-controller", "a:1", "remove-controller", "-i", "x", "-d", uuid_to_text(DIRECTORY_A)],
        ["--bootstrap-controller", "a:1", "remove-controller", "-d", uuid_to_text(DIRECTORY_A)],
    ],
)
def test_usage_error_exits_with_1(arguments: list[str]) -> None:
    code, out, err = in_process.run(main, *arguments)
    assert code == 1
    assert out == ""
    assert err.startswith("usage: kafka-metadata-quorum")


def test_help_exits_with_0_as_in_kafka() -> None:
    code, out, err = in_process.run(main, "--help")
    assert code == 0
    assert err == ""
    assert "remove-controller" in out


def test_d18_help_explains_both_steps_of_a_removal() -> None:
    code, out, _ = in_process.run(main, "--bootstrap-controller", "a:1", "remove-controller", "--help")
    assert code == 0
    text = " ".join(out.split())
    for phrase in ("If the first fails, the second is not tried", "stays removed", "registers again at once"):
        assert phrase in text


def test_removed_voter_stays_registered_and_cannot_be_removed_twice(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    directory = _find_directory_id(cluster, voter_id=3001)
    code, out, _ = run_at(cluster, "remove-controller", "-i", "3001", "-d", directory)
    assert code == 0
    assert out == f"Removed KRaft controller 3001 with directory id {directory}\n"
    repeat_error = _get_error_line(run_at(cluster, "remove-controller", "-i", "3001", "-d", directory))
    assert "VOTER_NOT_FOUND (127)" in repeat_error
    assert UNREGISTER_HINT not in repeat_error
    assert 3001 in cluster.registrations


def test_unregister_option_unregisters_after_the_removal_on_the_same_connection(
    make_mock_cluster: MakeMockCluster,
) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES, register=["3003=4.4"], voters="3000,3001,3003")
    directory = _find_directory_id(cluster, voter_id=3003)
    code, out, err = run_at(cluster, "remove-controller", "-i", "3003", "-d", directory, "--unregister")
    assert code == 0
    assert err == ""
    assert out == f"Removed KRaft controller 3003 with directory id {directory}\nUnregistered KRaft controller 3003\n"
    assert _list_received_keys(cluster) == [
        ApiKey.API_VERSIONS,
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.DESCRIBE_QUORUM,
        ApiKey.REMOVE_RAFT_VOTER,
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.UNREGISTER_CONTROLLER,
    ]
    peers = [
        request.peer
        for request in cluster.nodes[3000].received
        if request.api_key in (ApiKey.REMOVE_RAFT_VOTER, ApiKey.UNREGISTER_CONTROLLER)
    ]
    assert len(set(peers)) == 1
    assert [record.NAME for record in cluster.records[-2:]] == ["VotersRecord", "UnregisterControllerRecord"]


@pytest.mark.parametrize(
    ("options", "node_id", "error"),
    [
        pytest.param({"register": ["9990=4.4"]}, "9990", "VOTER_NOT_FOUND (127)", id="not a voter"),
        pytest.param({"quorum": "static"}, "3001", "UNSUPPORTED_VERSION (35)", id="static quorum"),
    ],
)
def test_failed_removal_skips_the_unregistration_and_gives_a_hint(make_mock_cluster, options, node_id, error):
    cluster = make_mock_cluster(nodes=THREE_NODES, **options)
    result = run_at(cluster, "remove-controller", "-i", node_id, "-d", uuid_to_text(DIRECTORY_A), "--unregister")
    line = _get_error_line(result)
    assert error in line
    assert f"{UNREGISTER_HINT} {node_id}" in line
    assert ApiKey.UNREGISTER_CONTROLLER not in _list_received_keys(cluster)


def test_voter_stays_removed_if_it_was_not_registered(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001,3003")
    directory = _find_directory_id(cluster, voter_id=3003)
    result = run_at(cluster, "remove-controller", "-i", "3003", "-d", directory, "--unregister")
    text = _get_error_line(result)
    assert result.out == f"Removed KRaft controller 3003 with directory id {directory}\n"
    for phrase in (
        "is removed from the voters and stays so",
        "CONTROLLER_ID_NOT_REGISTERED (136)",
        f"{UNREGISTER_HINT} 3003",
    ):
        assert phrase in text
    assert [voter.voter_id for voter in _find_last_voters(cluster).voters] == [3000, 3001]


@pytest.mark.parametrize(
    ("options", "error"),
    [
        pytest.param({"nodes": THREE_NODES, "metadata_version": 32}, "UNSUPPORTED_VERSION (35)", id="old level"),
        pytest.param(
            {"nodes": THREE_NODES.replace("4.4", "4.2")}, "does not support UnregisterController", id="old release"
        ),
    ],
)
def test_voter_stays_removed_if_unregistration_is_unsupported(make_mock_cluster, options, error):
    cluster = make_mock_cluster(**options)
    directory = _find_directory_id(cluster, voter_id=3001)
    result = run_at(cluster, "remove-controller", "-i", "3001", "-d", directory, "--unregister")
    assert error in _get_error_line(result)
    assert result.out.startswith("Removed KRaft controller 3001")
    assert 3001 in cluster.registrations


def _find_last_voters(mock: MockCluster) -> VotersRecord:
    return next(record for record in reversed(mock.records) if isinstance(record, VotersRecord))


def test_active_controller_is_removed_but_stays_registered(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    directory = _find_directory_id(cluster, voter_id=3000)
    result = run_at(cluster, "remove-controller", "-i", "3000", "-d", directory, "--unregister")
    assert "INVALID_REQUEST (42)" in _get_error_line(result)
    assert result.out.startswith("Removed KRaft controller 3000")
    assert 3000 in cluster.registrations


def test_dry_run_prints_both_steps_and_sends_nothing(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    remove = ("remove-controller", "-i", "3001", "-d", uuid_to_text(DIRECTORY_B), "--dry-run")
    removal_line = f"DRY RUN of removing KRaft controller 3001 with directory id {uuid_to_text(DIRECTORY_B)}\n"
    assert run_at(cluster, *remove) == (0, removal_line, "")
    code, out, _ = run_at(cluster, *remove, "--unregister")
    assert code == 0
    assert out == f"{removal_line}DRY RUN of unregistering KRaft controller 3001\n"
    assert _list_received_keys(cluster) == []


def test_add_controller_adds_a_reachable_observer_once(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    """The tool reads the new controller's own files, and the leader connects to the address in them."""
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3002")
    address = cluster.nodes[3001].bootstrap
    _write_controller_files(tmp_path, node_id=3001, listener=f"CONTROLLER://{address}", directory_id=DIRECTORY_A)
    add = ("--command-config", str(tmp_path / "server.properties"), "add-controller")
    description = (
        f"controller 3001 with directory id {uuid_to_text(DIRECTORY_A)} and endpoints: CONTROLLER://{address}\n"
    )
    assert run_at(cluster, *add, "--dry-run") == (0, f"DRY RUN of adding {description}", "")
    assert run_at(cluster, *add) == (0, f"Added {description}", "")
    assert [voter.voter_id for voter in _find_last_voters(cluster).voters] == [3000, 3002, 3001]
    assert _list_received_keys(cluster, node_id=3001) == [ApiKey.API_VERSIONS] * 2
    assert "DUPLICATE_VOTER (126)" in _get_error_line(run_at(cluster, *add))
    assert _list_received_keys(cluster).count(ApiKey.ADD_RAFT_VOTER) == 2, "the dry run sends no request"


def test_adding_an_unreachable_controller_times_out(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    add = ("--command-config", str(tmp_path / "server.properties"), "add-controller")
    _write_controller_files(tmp_path, node_id=3005, listener="CONTROLLER://127.0.0.1:1", directory_id=DIRECTORY_B)
    code, _, err = run_at(cluster, *add)
    assert code == 1
    assert err.count("REQUEST_TIMED_OUT (7)") == 2
    assert "outcome is unknown" in err
    assert _list_received_keys(cluster).count(ApiKey.ADD_RAFT_VOTER) == 2, "a timeout is retried once"


def test_add_controller_fails_in_a_static_quorum(make_mock_controller: MakeMockController, tmp_path: Path) -> None:
    mock = make_mock_controller(quorum="static")
    _write_controller_files(tmp_path, node_id=3001, listener="CONTROLLER://127.0.0.1:1", directory_id=DIRECTORY_A)
    add = ("--command-config", str(tmp_path / "server.properties"), "add-controller")
    assert "UNSUPPORTED_VERSION (35)" in _get_error_line(run_at(mock, *add))


def _write_controller_files(directory: Path, node_id: int, listener: str, directory_id: uuid.UUID) -> None:
    data = directory / "data"
    data.mkdir(exist_ok=True)
    (data / "meta.properties").write_text(f"version=1\nnode.id={node_id}\ndirectory.id={uuid_to_text(directory_id)}\n")
    (directory / "server.properties").write_text(
        f"process.roles=controller\nnode.id={node_id}\nlisteners={listener}\n"
        f"controller.listener.names=CONTROLLER\nlog.dirs={data},/elsewhere\n"
    )


@pytest.mark.parametrize(
    ("file", "line", "replacement", "reason"),
    [
        ("server.properties", "node.id=7", "", "node.id or broker.id is missing"),
        ("server.properties", "node.id=7", "node.id=x", "expected an integer"),
        ("server.properties", "process.roles=controller", "process.roles=broker", "no controller"),
        ("server.properties", "listeners=CONTROLLER://a:1", "listeners=a:1", "is not a valid listener"),
        ("server.properties", "listeners=CONTROLLER://a:1", "listeners=OTHER://a:1", "not among listeners"),
        ("server.properties", "listeners=CONTROLLER://a:1", "listeners=CONTROLLER://a:0", "port 0"),
        ("data/meta.properties", f"directory.id={uuid_to_text(DIRECTORY_A)}", "", "directory.id is missing"),
        (
            "data/meta.properties",
            f"directory.id={uuid_to_text(DIRECTORY_A)}",
            "directory.id=AAAA",
            "'AAAA' is not a UUID",
        ),
    ],
)
def test_add_controller_rejects_invalid_files(
    file: str, line: str, replacement: str, reason: str, mock_controller: MockController, tmp_path: Path
) -> None:
    _write_controller_files(tmp_path, node_id=7, listener="CONTROLLER://a:1", directory_id=DIRECTORY_A)
    path = tmp_path / file
    text = path.read_text()
    assert line in text
    path.write_text(text.replace(line, replacement))
    add = ("--command-config", str(tmp_path / "server.properties"), "add-controller")
    assert reason in _get_error_line(run_at(mock_controller, *add))


def test_add_controller_reports_a_missing_file(mock_controller: MockController) -> None:
    assert "No such file" in _get_error_line(run_at(mock_controller, "--command-config", "/nowhere", "add-controller"))


def test_advertised_listeners_override_listeners(make_mock_controller: MakeMockController, tmp_path: Path) -> None:
    _write_controller_files(tmp_path, node_id=7, listener="CONTROLLER://:1,X://a:2", directory_id=DIRECTORY_A)
    path = tmp_path / "server.properties"
    path.write_text(path.read_text() + "advertised.listeners=CONTROLLER://[::1]:9093\n")
    code, out, _ = run_at(make_mock_controller(), "--command-config", str(path), "add-controller", "--dry-run")
    assert code == 0
    assert out.rpartition("endpoints: ")[2] == "CONTROLLER://[::1]:9093\n"


def _build_quorum(*voters: Replica, leader_id: int = 1, observers: tuple[Replica, ...] = ()) -> QuorumInfo:
    endpoints = {1: (RaftEndpoint("C", "::1", port=9093),)}
    return QuorumInfo(
        leader_id, leader_epoch=4, high_watermark=90, voters=voters, observers=observers, endpoints=endpoints
    )


@pytest.mark.parametrize(
    ("followers", "lag", "lag_time_ms"),
    [([], 0, 0), ([SLOW_FOLLOWER], 10, 200), ([SLOW_FOLLOWER, UNSEEN_FOLLOWER], 101, -1)],
)
def test_status_shows_the_lag_of_the_slowest_follower(followers: list[Replica], lag: int, lag_time_ms: int) -> None:
    lines = list(status_lines("x", _build_quorum(LEADER, *followers)))
    assert f"MaxFollowerLag:         {lag}" in lines
    assert f"MaxFollowerLagTimeMs:   {lag_time_ms}" in lines


def test_status_omits_unknown_directory_ids_and_endpoints() -> None:
    lines = list(status_lines("x", _build_quorum(LEADER, SLOW_FOLLOWER)))
    leader_json = f'{{"id": 1, "directoryId": "{uuid_to_text(DIRECTORY_A)}", "endpoints": ["C://[::1]:9093"]}}'
    assert f'CurrentVoters:          [{leader_json}, {{"id": 2}}]' in lines


def test_status_shows_the_lag_behind_a_removed_leader_that_still_leads() -> None:
    lines = list(status_lines("x", _build_quorum(SLOW_FOLLOWER, observers=(LEADER,))))
    assert "MaxFollowerLag:         10" in lines


def test_control_characters_in_a_host_are_escaped_as_json() -> None:
    host = "a\x9b31m\x1b[2Jé"
    quorum = replace(_build_quorum(LEADER), endpoints={1: (RaftEndpoint("C", host, port=1),)})
    (line,) = (line for line in status_lines("x", quorum) if line.startswith("CurrentVoters"))
    assert line.isprintable()
    (voter,) = json.loads(line.removeprefix("CurrentVoters:"))
    assert voter["endpoints"] == [f"C://{host}:1"]


def test_replication_table_is_aligned_and_lists_the_leader_first() -> None:
    follower = Replica(
        replica_id=22,
        directory_id=DIRECTORY_B,
        log_end_offset=90,
        last_fetch_timestamp=4900,
        last_caught_up_timestamp=-1,
    )
    now_ms = 5003
    rows = list(replication_lines(_build_quorum(follower, LEADER), now_ms))
    assert [[part.strip() for part in row.split("\t")] for row in rows] == [
        [
            "NodeId",
            "DirectoryId",
            "LogEndOffset",
            "Lag",
            "LastFetchTimestamp",
            "LastCaughtUpTimestamp",
            "Status",
            "",
        ],
        ["1", uuid_to_text(DIRECTORY_A), "100", "0", "3 ms ago", "3 ms ago", "Leader", ""],
        ["22", uuid_to_text(DIRECTORY_B), "90", "10", "103 ms ago", "-1", "Follower", ""],
    ]
    assert len({len(row) for row in rows}) == 1


def test_directory_ids_round_trip_as_text() -> None:
    for value in (DIRECTORY_A, DIRECTORY_B, NO_DIRECTORY):
        assert uuid_from_text(uuid_to_text(value)) == value
