"""Tests ``--data-dir`` and ``--from`` on the command line: restarts, error messages and exit codes.

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
"""

from __future__ import annotations

import resource
import subprocess
import sys
import time
from pathlib import Path

import pytest

from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.storage.lock import DirectoryLock
from tests.support.kraft.metadata_directories import CLUSTER_ID, fingerprint_files, write_cluster_directory
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.controller_process import MockProcess, run_mock_controller


def get_start_error(*options: str | Path, exit_code: int) -> str:
    """Run a start that must fail with ``exit_code``, and return its error line without the program's name."""
    result = run_mock_controller("--listen", "127.0.0.1:0", "--log-level", "error", *map(str, options))
    assert result.returncode == exit_code
    assert result.stdout == ""
    (line,) = result.stderr.splitlines()
    return line.removeprefix("mock-controller: ")


@pytest.mark.extended
def test_storage_is_imported_only_where_it_is_used() -> None:
    """A mock without a directory must not pay for the import at startup."""
    program = """
import sys
from mockcontroller.command import main
from mockcontroller.embedded import node

main.build_parser().parse_args([])
prefixes = ("mockcontroller.storage.", "kafkaproto.kraft.log_reading", "kafkaproto.records")
print([name for name in sys.modules if name.startswith(prefixes)])
"""
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert result.stdout.strip() == "[]"


@pytest.mark.extended
def test_restarted_process_continues_the_directory(tmp_path: Path) -> None:
    with MockProcess("--data-dir", str(tmp_path), "--node-id", "7", "--register", "9990=4.0") as mock:
        cluster_id = mock.ready["cluster_id"]
        with Client(mock.port) as client:
            assert client.register(5, port=55) == ErrorCode.NONE
        assert mock.end().returncode == 0

    with MockProcess("--data-dir", str(tmp_path)) as restarted:
        assert restarted.ready["cluster_id"] == cluster_id
        assert restarted.ready["node_id"] == 7
        with Client(restarted.port) as client:
            # --register gives port 1 to a controller without an address.
            assert client.list_controller_ports() == {7: restarted.port, 9990: 1, 5: 55}
        result = restarted.end()
        assert result.returncode == 0
        assert "continuing" in result.stderr
        assert "Traceback" not in result.stderr


@pytest.mark.extended
def test_copy_leaves_its_source_unchanged(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    before = fingerprint_files(root)
    with MockProcess("--from", str(root), "--release", "4.2") as mock:
        assert mock.ready["cluster_id"] == CLUSTER_ID
        assert mock.ready["node_id"] == 1
        with Client(mock.port) as client:
            assert client.unregister_controller(9990) == ErrorCode.NONE
            # Release 4.2 only marks the registration, so it stays listed.
            assert set(client.list_controller_ports()) == {1, 2, 3, 9990, 9991}
    assert fingerprint_files(root) == before


@pytest.mark.extended
def test_copy_can_run_several_nodes(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    with MockProcess("--from", str(root), "--nodes", "2=4.2/patched,3=4.2/vanilla") as mock:
        assert mock.ready["cluster_id"] == CLUSTER_ID
        assert mock.ready["node_id"] == 2
        ports = {node_id: Address.parse(address).port for node_id, address in mock.ready["nodes"].items()}
        with Client(ports["2"]) as leader, Client(ports["3"]) as follower:
            assert leader.unregister_controller(9990) == ErrorCode.NONE
            assert leader.list_controller_ports() == follower.list_controller_ports()
            assert set(leader.list_controller_ports()) == {1, 2, 3, 9990, 9991}


def test_conflicting_options_exit_with_2(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "d")
    meta = root / "meta.properties"
    help_hint = " (see mock-controller --help)"
    error = get_start_error("--data-dir", root, "--node-id", "3000", exit_code=2)
    remedy = "to run another node on a copy of its metadata, use --from"
    assert error == f"--node-id 3000: {meta} says node.id=1; {remedy}{help_hint}"
    error = get_start_error("--from", root, "--metadata-version", "15", exit_code=2)
    assert error.startswith("--metadata-version: with --from")
    assert "cannot be used with --nodes" in get_start_error("--data-dir", root, "--nodes", "1=4.2", exit_code=2)
    assert "at least 1, got 0" in get_start_error(
        "--data-dir", root, "--metadata-max-retention-bytes", "0", exit_code=2
    )


def test_unusable_directory_exits_with_1(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "d")
    missing = tmp_path / "nowhere"
    assert get_start_error("--from", missing, exit_code=1) == f"{missing}: there is no such directory"
    assert "is neither empty nor a metadata directory" in get_start_error("--data-dir", tmp_path, exit_code=1)
    lock = DirectoryLock(root)
    assert "another process uses it" in get_start_error("--data-dir", root, exit_code=1)
    lock.release()


@pytest.mark.extended
@pytest.mark.skipif(not hasattr(resource, "prlimit"), reason="this system can't limit another process's files")
def test_full_disk_rejects_writes_and_keeps_committed_ones(tmp_path: Path) -> None:
    """A limit on the process's file size simulates the full disk."""
    with MockProcess("--data-dir", str(tmp_path), "--log-level", "warning") as mock:
        with Client(mock.port) as client:
            assert client.register(1, port=11) == ErrorCode.NONE

            size = max(path.stat().st_size for path in tmp_path.rglob("*.log"))
            _, hard_limit = resource.prlimit(mock.process.pid, resource.RLIMIT_FSIZE)
            # The next batch fits only in part.
            resource.prlimit(mock.process.pid, resource.RLIMIT_FSIZE, (size + 50, hard_limit))
            assert client.register(2, port=22) == ErrorCode.NOT_CONTROLLER

            resource.prlimit(mock.process.pid, resource.RLIMIT_FSIZE, (hard_limit, hard_limit))
            # The node resigned, and rejects writes until it has stored its new epoch.
            deadline = time.monotonic() + 30
            while (code := client.register(3, port=33)) == ErrorCode.NOT_CONTROLLER:
                assert time.monotonic() < deadline
            assert code == ErrorCode.NONE
        log = mock.log()
        assert log.count("can't be written, so nothing is committed until it can: File too large") == 1
        assert "Traceback" not in log
        mock.process.kill()

    with MockProcess("--data-dir", str(tmp_path)) as restarted, Client(restarted.port) as client:
        # 3000 is the default id of the mock itself.
        assert client.list_controller_ports() == {3000: restarted.port, 1: 11, 3: 33}
