"""Tests a mock that runs on a copy of another node's metadata (S3).

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
Below metadata.version 33, `Client.unregister_controller` marks a registration as decommissioned.
Ids such as S3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.mock.storage.mock_records import get_voters, list_record_names
from tests.support.kraft.metadata_directories import CLUSTER_ID, fingerprint_files, write_cluster_directory
from tests.support.mocks.blocking_client import Client


def test_copy_of_a_mocks_directory_has_only_that_nodes_registration(tmp_path: Path) -> None:
    with running(data_dir=tmp_path / "source", node_id=3001, release="4.2"):
        pass
    with running(from_=tmp_path / "source", data_dir=tmp_path / "copy", release="4.2") as copy:
        assert list(copy.registrations) == [3001]


def test_s3_mock_leads_a_copied_cluster_at_its_own_address(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source")
    with running(from_=root) as mock:
        assert mock.cluster_id == CLUSTER_ID
        assert mock.node_id == 1
        assert set(mock.registrations) == {1, 2, 3, 9990, 9991}
        assert mock.registrations[1].end_points[0].port == mock.port
        assert list_record_names(mock) == ["LeaderChangeMessage", "VotersRecord", "RegisterControllerRecord"]
        own, *others = get_voters(mock)
        assert own.endpoints[0].host == mock.host
        assert own.endpoints[0].port == mock.port
        assert {voter.endpoints[0].host for voter in others} == {LEFT_OUT_HOST}


def test_s3_decommissioning_in_a_copy_leaves_the_source_unchanged(tmp_path: Path) -> None:
    """Only the stale 9990 needs a record: 9991 is already decommissioned, 2 is a voter and 7 is unknown."""
    root = write_cluster_directory(tmp_path)
    before = fingerprint_files(root)
    with running(from_=root) as mock, Client(mock.port) as client:
        startup_record_count = len(mock.records)
        assert client.unregister_controller(9990) == ErrorCode.NONE
        assert client.unregister_controller(9991) == ErrorCode.NONE
        assert client.unregister_controller(2) == ErrorCode.INVALID_REQUEST
        assert client.unregister_controller(7) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert list_record_names(mock)[startup_record_count:] == ["RegisterControllerRecord"]
    assert fingerprint_files(root) == before


def test_copy_with_a_data_directory_survives_a_restart(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source", dynamic=False)
    with running(from_=root, data_dir=tmp_path / "copy") as mock, Client(mock.port) as client:
        assert client.unregister_controller(9990) == ErrorCode.NONE
        marked = mock.registrations[9990]
    with running(data_dir=tmp_path / "copy") as restarted:
        assert restarted.cluster_id == CLUSTER_ID
        assert restarted.node_id == 1
        assert restarted.registrations[9990] == marked
