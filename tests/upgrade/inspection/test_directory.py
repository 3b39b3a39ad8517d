"""Tests the inspection of a controller's metadata directory.

`write_cluster_directory` writes a log whose leader epoch is LOG_EPOCH. ``connection.options`` of the result are the
options by which the suggested commands reach the cluster.
"""

import pytest

from kafkaproto.client import Address, ClientConfig
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.messages import BeginTransactionRecord, QuorumStateData
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.records.snapshot import SnapshotWriter
from kafkaproto.records.state_files import write_quorum_state
from kafkaupgrade import inspect_directory
from tests.support.kraft.metadata_directories import (
    LOG_EPOCH,
    PARTITION,
    build_feature,
    build_registration,
    write_cluster_directory,
)
from tests.upgrade.inspection.live_cluster import LEVEL_3_9, LEVEL_4_0, NO_LEADER

VOTER_ID = 1
DECLARED_ADDRESS = Address("forward.invalid", 19093)
"""The address that the operator gives for the voter."""


def write_election(root, *, leader_id, epoch):
    state = QuorumStateData(leader_id=leader_id, leader_epoch=epoch)
    write_quorum_state(root / PARTITION / "quorum-state", state, version=1)


def write_single_voter(root, *, registered_host):
    registration = build_registration(VOTER_ID, host=registered_host)
    return write_cluster_directory(root, voters=[VOTER_ID], leader_id=VOTER_ID, extra_records=[registration])


@pytest.mark.parametrize(
    ("has_meta", "problem"),
    [
        pytest.param(True, "belongs to cluster", id="another cluster id"),
        pytest.param(False, "has no cluster id", id="no meta.properties"),
    ],
)
def test_directory_without_the_expected_cluster_id_is_rejected(tmp_path, has_meta, problem):
    write_cluster_directory(tmp_path, with_meta_properties=has_meta)
    with pytest.raises(DirectoryError, match=problem):
        inspect_directory(tmp_path, config=ClientConfig(expect_cluster_id="another"))


@pytest.mark.parametrize(
    ("stored_id", "expected_id"),
    [
        pytest.param(0, 0, id="quorum state has a leader"),
        pytest.param(NO_LEADER, 2, id="only the log has a leader"),
    ],
)
def test_leader_comes_from_the_quorum_state_or_else_from_the_log(tmp_path, stored_id, expected_id):
    write_cluster_directory(tmp_path, voters=[0, 1, 2], leader_id=2)
    write_election(tmp_path, leader_id=stored_id, epoch=LOG_EPOCH + 1)
    assert inspect_directory(tmp_path).quorum.leader_id == expected_id


def reports_missing_records(root):
    return any(gap.subject.startswith("records from offset") for gap in inspect_directory(root).gaps)


def test_records_are_missing_if_a_leader_was_elected_after_the_log_ends(tmp_path):
    write_cluster_directory(tmp_path, voters=[0, 1, 2], leader_id=0)
    write_election(tmp_path, leader_id=0, epoch=LOG_EPOCH + 1)
    assert reports_missing_records(tmp_path)


@pytest.mark.parametrize(
    ("leader_id", "epoch"), [(0, LOG_EPOCH), (NO_LEADER, LOG_EPOCH + 1)], ids=["same epoch", "undecided election"]
)
def test_no_records_are_missing_without_a_later_leader(tmp_path, leader_id, epoch):
    write_cluster_directory(tmp_path, voters=[0, 1, 2], leader_id=0)
    write_election(tmp_path, leader_id=leader_id, epoch=epoch)
    assert not reports_missing_records(tmp_path)


def test_records_of_an_open_transaction_are_ignored(tmp_path):
    write_cluster_directory(
        tmp_path, level=LEVEL_3_9, extra_records=[BeginTransactionRecord(), build_feature(level=LEVEL_4_0)]
    )
    assert inspect_directory(tmp_path).levels == {METADATA_VERSION: LEVEL_3_9}


def test_caller_receives_the_image(tmp_path):
    images = []
    inspect_directory(write_cluster_directory(tmp_path, level=LEVEL_3_9), on_image=images.append)
    assert [image.features.metadata_version for image in images] == [LEVEL_3_9]


@pytest.mark.parametrize(
    ("end_offset", "hides_history"),
    [
        pytest.param(0, False, id="bootstrap snapshot"),
        pytest.param(1, True, id="snapshot that replaces a record"),
    ],
)
def test_only_a_snapshot_that_replaces_records_hides_history(tmp_path, end_offset, hides_history):
    with SnapshotWriter(tmp_path, end_offset=end_offset, epoch=0, timestamp=0) as snapshot:
        snapshot.append(build_feature(), version=0)
    assert inspect_directory(snapshot.path).log.begins_with_snapshot is hides_history


def test_declared_address_replaces_a_registered_wildcard(tmp_path):
    write_single_voter(tmp_path, registered_host="0.0.0.0")
    facts = inspect_directory(tmp_path, voter_addresses={VOTER_ID: DECLARED_ADDRESS})
    assert str(DECLARED_ADDRESS) in facts.connection.options


def test_declared_address_does_not_replace_a_registered_host(tmp_path):
    write_single_voter(tmp_path, registered_host="registered.invalid")
    facts = inspect_directory(tmp_path, voter_addresses={VOTER_ID: DECLARED_ADDRESS})
    assert str(DECLARED_ADDRESS) not in facts.connection.options


def test_voter_list_in_a_file_replaces_a_registered_wildcard(tmp_path):
    directory = write_single_voter(tmp_path / "data", registered_host="0.0.0.0")
    path = tmp_path / "server.properties"
    path.write_text(f"node.id={VOTER_ID}\ncontroller.quorum.voters={VOTER_ID}@{DECLARED_ADDRESS}\n")
    assert str(DECLARED_ADDRESS) in inspect_directory(directory, server_properties=path).connection.options


def test_commands_have_a_placeholder_if_only_a_wildcard_is_known(tmp_path):
    write_single_voter(tmp_path, registered_host="0.0.0.0")
    assert "HOST:PORT" in inspect_directory(tmp_path).connection.options
