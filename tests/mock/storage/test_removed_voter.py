"""Tests the data directory of a node that has removed itself from the voters."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.mock.storage.store_opening import expect_open_error, write_identity
from tests.support.kraft.metadata_directories import build_directory_id, write_cluster_directory
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.requests import send


@pytest.fixture
def root(tmp_path: Path) -> Path:
    """The directory of node 1, which has left node 2 as the only voter. Controller 9990 is registered."""
    root = tmp_path / "removed"
    with running(data_dir=root, node_id=1, quorum="dynamic", voters="1,2", register=["9990=4.0"]) as mock:
        own_voter, _ = mock.cluster.state.live_voters()
        voter = {"voter_id": 1, "voter_directory_id": own_voter.directory_id}
        response = send(mock.bootstrap, "RemoveRaftVoter", version=0, cluster_id=mock.cluster_id, **voter)
        assert response.error_code == ErrorCode.NONE
    return root


def test_removed_node_starts_as_an_observer(root: Path, caplog: pytest.LogCaptureFixture) -> None:
    with running(data_dir=root, controller_quorum_fetch_timeout_ms=10) as mock, Client(mock.port) as client:
        assert mock.node_id == 1
        mock.wait_for(lambda: mock.cluster.active_id == 2)
        assert {1, 9990} <= client.list_controller_ports().keys()
        assert client.register(5, port=55) == ErrorCode.NOT_CONTROLLER
    assert "starts as an observer" in caplog.text
    assert f"use --from {root}" in caplog.text


def test_copy_runs_as_the_remaining_voter(root: Path, tmp_path: Path) -> None:
    assert expect_open_error(root, node_id=2).endswith("use --from")
    with running(from_=root, data_dir=tmp_path / "copy") as mock, Client(mock.port) as client:
        assert mock.node_id == 2
        assert client.register(5, port=55) == ErrorCode.NONE
        assert set(mock.registrations) == {1, 2, 5, 9990}


@pytest.mark.parametrize("dynamic", [True, False])
def test_directory_of_a_node_that_is_no_controller_is_rejected_with_the_remedy(tmp_path: Path, dynamic: bool) -> None:
    root = write_cluster_directory(tmp_path, dynamic=dynamic)
    write_identity(root, node_id=77, directory_id=build_directory_id(77))
    error = expect_open_error(root)
    assert "node 77 is not one of the voters 1, 2, 3" in error
    assert error.endswith(f"use --from {root}")
