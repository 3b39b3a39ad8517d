"""``kafka-metadata-quorum add-controller`` reads a controller's own files, and asks the leader to make it a voter."""

from __future__ import annotations

import uuid
from pathlib import Path

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import MockCluster, MockController
from mockcontroller.testing.plugin import MakeMockCluster, MakeMockController
from tests.client.tools.quorum_runs import expect_error_line, find_last_voters, list_received_keys, run_at
from tests.support.commands import in_process

THREE_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
"""Three unpatched 4.4 controllers. By default all are voters of a dynamic quorum, and 3000 is the leader."""
DIRECTORY_ID_A = uuid.UUID(int=1)
DIRECTORY_ID_B = uuid.UUID(int=2**127)


def _write_controller_files(directory: Path, node_id: int, listener: str, directory_id: uuid.UUID) -> None:
    data = directory / "data"
    data.mkdir(exist_ok=True)
    (data / "meta.properties").write_text(f"version=1\nnode.id={node_id}\ndirectory.id={uuid_to_text(directory_id)}\n")
    (directory / "server.properties").write_text(
        f"process.roles=controller\nnode.id={node_id}\nlisteners={listener}\n"
        f"controller.listener.names=CONTROLLER\nlog.dirs={data},/elsewhere\n"
    )


def _find_observer_directory(cluster: MockCluster) -> uuid.UUID:
    with AdminClient(bootstrap_controllers=cluster.nodes[3000].bootstrap) as admin:
        quorum = admin.describe_metadata_quorum()
    return next(replica.directory_id for replica in (*quorum.voters, *quorum.observers) if replica.replica_id == 3001)


@pytest.fixture
def cluster_with_observer(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> MockCluster:
    """A cluster in which 3001 is an observer, whose files are in ``tmp_path``."""
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3002")
    listener = f"CONTROLLER://{cluster.nodes[3001].bootstrap}"
    _write_controller_files(tmp_path, node_id=3001, listener=listener, directory_id=_find_observer_directory(cluster))
    return cluster


def _add_controller(mock: MockController | MockCluster, files: Path, *options: str) -> in_process.RunResult:
    return run_at(mock, "--command-config", str(files / "server.properties"), "add-controller", *options)


def _describe_observer(cluster: MockCluster) -> str:
    address = cluster.nodes[3001].bootstrap
    directory_id = uuid_to_text(_find_observer_directory(cluster))
    return f"controller 3001 with directory id {directory_id} and endpoints: CONTROLLER://{address}"


def test_dry_run_adds_no_voter(cluster_with_observer: MockCluster, tmp_path: Path) -> None:
    result = _add_controller(cluster_with_observer, tmp_path, "--dry-run")
    assert result == (0, f"DRY RUN of adding {_describe_observer(cluster_with_observer)}\n", "")
    assert ApiKey.ADD_RAFT_VOTER not in list_received_keys(cluster_with_observer, node_id=3000)
    assert list_received_keys(cluster_with_observer, node_id=3001) == []


def test_reachable_observer_becomes_a_voter(cluster_with_observer: MockCluster, tmp_path: Path) -> None:
    result = _add_controller(cluster_with_observer, tmp_path)
    assert result == (0, f"Added {_describe_observer(cluster_with_observer)}\n", "")
    assert sorted(voter.voter_id for voter in find_last_voters(cluster_with_observer).voters) == [3000, 3001, 3002]


def test_leader_probes_the_new_voter_and_lists_it_last(cluster_with_observer: MockCluster, tmp_path: Path) -> None:
    assert _add_controller(cluster_with_observer, tmp_path).code == 0
    assert [voter.voter_id for voter in find_last_voters(cluster_with_observer).voters] == [3000, 3002, 3001]
    # The leader sends one ApiVersions request to open the connection, and another to check the new voter.
    assert list_received_keys(cluster_with_observer, node_id=3001) == [ApiKey.API_VERSIONS] * 2


def test_repeated_addition_fails_without_a_retry(cluster_with_observer: MockCluster, tmp_path: Path) -> None:
    assert _add_controller(cluster_with_observer, tmp_path).code == 0
    assert "DUPLICATE_VOTER (126)" in expect_error_line(_add_controller(cluster_with_observer, tmp_path))
    assert list_received_keys(cluster_with_observer, node_id=3000).count(ApiKey.ADD_RAFT_VOTER) == 2


def test_adding_an_unreachable_controller_times_out(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES)
    _write_controller_files(tmp_path, node_id=3005, listener="CONTROLLER://127.0.0.1:1", directory_id=DIRECTORY_ID_B)
    code, _, err = _add_controller(cluster, tmp_path)
    assert code == 1
    assert err.count("REQUEST_TIMED_OUT (7)") == 2
    assert "outcome is unknown" in err
    assert list_received_keys(cluster, node_id=3000).count(ApiKey.ADD_RAFT_VOTER) == 2, "a timeout is retried once"


def test_add_controller_fails_in_a_static_quorum(make_mock_controller: MakeMockController, tmp_path: Path) -> None:
    mock = make_mock_controller(quorum="static")
    _write_controller_files(tmp_path, node_id=3001, listener="CONTROLLER://127.0.0.1:1", directory_id=DIRECTORY_ID_A)
    assert "UNSUPPORTED_VERSION (35)" in expect_error_line(_add_controller(mock, tmp_path))


@pytest.mark.parametrize(
    ("file", "line", "replacement", "reason"),
    [
        ("server.properties", "node.id=7", "", "node.id or broker.id is missing"),
        ("server.properties", "node.id=7", "node.id=x", "expected an integer"),
        ("server.properties", "process.roles=controller", "process.roles=broker", "no controller"),
        ("server.properties", "listeners=CONTROLLER://a:1", "listeners=a:1", "is not a valid listener"),
        ("server.properties", "listeners=CONTROLLER://a:1", "listeners=OTHER://a:1", "not among listeners"),
        ("server.properties", "listeners=CONTROLLER://a:1", "listeners=CONTROLLER://a:0", "port 0"),
        ("data/meta.properties", f"directory.id={uuid_to_text(DIRECTORY_ID_A)}", "", "directory.id is missing"),
        (
            "data/meta.properties",
            f"directory.id={uuid_to_text(DIRECTORY_ID_A)}",
            "directory.id=AAAA",
            "'AAAA' is not a UUID",
        ),
    ],
)
def test_add_controller_rejects_invalid_files(
    file: str, line: str, replacement: str, reason: str, mock_controller: MockController, tmp_path: Path
) -> None:
    _write_controller_files(tmp_path, node_id=7, listener="CONTROLLER://a:1", directory_id=DIRECTORY_ID_A)
    path = tmp_path / file
    text = path.read_text()
    assert line in text
    path.write_text(text.replace(line, replacement))
    assert reason in expect_error_line(_add_controller(mock_controller, tmp_path))


def test_add_controller_reports_a_missing_file(mock_controller: MockController) -> None:
    assert "No such file" in expect_error_line(
        run_at(mock_controller, "--command-config", "/nowhere", "add-controller")
    )


def test_advertised_listeners_override_listeners(make_mock_controller: MakeMockController, tmp_path: Path) -> None:
    _write_controller_files(tmp_path, node_id=7, listener="CONTROLLER://:1,X://a:2", directory_id=DIRECTORY_ID_A)
    path = tmp_path / "server.properties"
    path.write_text(path.read_text() + "advertised.listeners=CONTROLLER://[::1]:9093\n")
    code, out, _ = run_at(make_mock_controller(), "--command-config", str(path), "add-controller", "--dry-run")
    assert code == 0
    assert out.endswith("endpoints: CONTROLLER://[::1]:9093\n")
