"""Tests the state with which a node starts from a copy of another node's directory (S3).

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
Ids such as S3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import logging
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.messages import BeginTransactionRecord
from kafkaproto.records.state_files import MetaProperties, read_meta_properties
from mockcontroller.state.raft import NO_LEADER
from tests.mock.storage.store_opening import expect_open_error, using_store
from tests.support.kraft.metadata_directories import (
    CLUSTER_ID,
    END_OFFSET,
    LOG_EPOCH,
    PARTITION,
    QUORUM_STATE_EPOCH,
    build_directory_id,
    build_feature,
    build_registration,
    fingerprint_files,
    write_batch,
    write_cluster_directory,
)
from tests.support.log_writer import LogWriter
from tests.support.releases import NEWEST_RELEASE

# Arguments of write_cluster_directory.
VOTER_SOURCE = {"node_id": 2}
OBSERVER_SOURCE = {"node_id": 77}
LEADERLESS_OBSERVER_SOURCE = {"node_id": 77, "leader_id": NO_LEADER}
OWNERLESS_SOURCE = {"with_meta_properties": False}
LOG_ONLY_SOURCE = {"with_meta_properties": False, "with_quorum_state": False}
SOURCES = [VOTER_SOURCE, OBSERVER_SOURCE, LEADERLESS_OBSERVER_SOURCE, OWNERLESS_SOURCE, LOG_ONLY_SOURCE]


def test_s3_copy_in_memory_takes_the_sources_state_and_leaves_it_unchanged(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source")
    before = fingerprint_files(root)
    with using_store(source=root) as store:
        assert store.disk_log is None
        assert store.committer() is None
        config = store.config
        assert config.node_id == 1
        assert config.cluster_id == CLUSTER_ID
        assert config.voters == (1, 2, 3)
        assert config.metadata_version == 25
        assert config.release == NEWEST_RELEASE
        assert config.dynamic is True
        assert config.listener_name == "CONTROLLER"
        assert store.raft.epoch == QUORUM_STATE_EPOCH
        assert store.raft.log.start_offset == END_OFFSET
        assert store.raft.log.end_offset == END_OFFSET
    assert fingerprint_files(root) == before


@pytest.mark.parametrize(
    ("layout", "node_id"),
    [
        pytest.param(VOTER_SOURCE, 2, id="owner"),
        pytest.param(OBSERVER_SOURCE, 2, id="last leader"),
        pytest.param(LEADERLESS_OBSERVER_SOURCE, 1, id="lowest voter"),
    ],
)
def test_copy_runs_as_a_voter_with_the_stored_cluster_id(tmp_path: Path, layout, node_id) -> None:
    with using_store(source=write_cluster_directory(tmp_path, **layout)) as store:
        assert store.config.node_id == node_id
        assert store.config.cluster_id == CLUSTER_ID


@pytest.mark.parametrize(
    ("layout", "node_id"),
    [pytest.param(OWNERLESS_SOURCE, 2, id="last leader"), pytest.param(LOG_ONLY_SOURCE, 1, id="lowest voter")],
)
def test_copy_without_meta_properties_runs_as_a_voter_with_a_new_cluster_id(tmp_path: Path, layout, node_id) -> None:
    with using_store(source=write_cluster_directory(tmp_path, **layout)) as store:
        assert store.config.node_id == node_id
        assert store.config.cluster_id != CLUSTER_ID


@pytest.mark.parametrize("layout", SOURCES, ids=str)
def test_copy_runs_as_the_requested_voter(tmp_path: Path, layout) -> None:
    with using_store(source=write_cluster_directory(tmp_path, **layout), node_id="3") as store:
        assert store.config.node_id == 3


@pytest.mark.parametrize("layout", SOURCES, ids=str)
def test_copy_cannot_run_as_a_registered_non_voter(tmp_path: Path, layout) -> None:
    write_cluster_directory(tmp_path, **layout)
    assert expect_open_error(source=tmp_path, node_id=9990) == (
        f"--node-id 9990: not a voter of the quorum in {tmp_path}, so it can't lead; the voters are 1, 2, 3"
    )


@pytest.mark.parametrize(("dynamic", "recorded_ids"), [(True, [5]), (False, [])])
def test_new_node_takes_the_place_of_all_voters(tmp_path: Path, dynamic: bool, recorded_ids: list[int]) -> None:
    """Brokers of combined nodes can then join (N4). The voters' registrations are removed, and stale ones stay."""
    source = write_cluster_directory(tmp_path / "a", dynamic=dynamic)
    with using_store(source=source, data_dir=tmp_path / "b", node_id=5) as store:
        image = store.raft.image
        assert image is not None
        assert store.config.node_id == 5
        assert store.config.voters == (5,)
        assert [voter.voter_id for voter in image.quorum.recorded_voters] == recorded_ids
        assert list(image.registrations) == [9990, 9991]
    with using_store(tmp_path / "b") as store:
        assert store.config.node_id == 5
        assert store.config.voters == (5,)


def test_copy_uses_the_clusters_listener_name(tmp_path: Path) -> None:
    """Otherwise it would not list itself among its peers."""
    with using_store(source=write_cluster_directory(tmp_path, listener="CTRL")) as store:
        assert store.config.listener_name == "CTRL"


def test_copy_of_node_0_prefers_that_nodes_listener_name(tmp_path):
    source = write_cluster_directory(
        tmp_path, voters=(2, 0), node_id=0, extra_records=[build_registration(0, listener="OWN")]
    )

    with using_store(source=source) as store:
        assert store.config.listener_name == "OWN"


def test_options_that_contradict_the_copied_log_are_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, level=33)
    for option, value in (("metadata_version", 15), ("quorum", "static"), ("voters", "1"), ("register", ["5=4.0"])):
        name = option.replace("_", "-")
        options = {option: value}
        assert expect_open_error(source=root, **options) == (f"--{name}: with --from, the copied log determines this")
    assert expect_open_error(source=root, cluster_id="x") == f"--cluster-id x: the cluster id of {root} is {CLUSTER_ID}"
    assert expect_open_error(source=root, release="4.2") == (
        f"--release 4.2: release 4.2 supports metadata.version 7 to 30, not 33, which is finalized in {root}"
    )


def test_metadata_version_beyond_all_releases_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "a", level=99)
    assert "supports metadata.version 7 to" in expect_open_error(source=root)
    assert (
        f"not 99, which is finalized there, and {NEWEST_RELEASE} is the newest release known here"
        in expect_open_error(source=root)
    )


def test_unknown_finalized_feature_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "b", extra_records=[build_feature("quantum.version", level=1)])
    assert "supports quantum.version 0 to 0, not 1" in expect_open_error(source=root)


@pytest.mark.parametrize("dynamic", [True, False])
def test_copy_into_a_data_directory_starts_with_a_snapshot_and_can_be_continued(tmp_path: Path, dynamic: bool) -> None:
    root = write_cluster_directory(tmp_path / "source", dynamic=dynamic)
    before = fingerprint_files(root)
    target = tmp_path / "copy"
    with using_store(data_dir=target, source=root, node_id=2) as store:
        original = store.raft.image
        assert store.disk_log is not None
        end_offset = store.raft.high_watermark
        assert store.disk_log.start_offset == end_offset
        assert store.raft.epoch == QUORUM_STATE_EPOCH

    assert fingerprint_files(root) == before
    meta = read_meta_properties(target / "meta.properties")
    assert meta.cluster_id == CLUSTER_ID
    assert meta.node_id == 2
    assert (target / PARTITION / f"{end_offset:020}-{LOG_EPOCH:010}.checkpoint").exists()

    with using_store(target) as reopened:
        assert reopened.raft.image is not None
        assert original is not None
        assert list(reopened.raft.image.records()) == list(original.records())
        assert reopened.raft.image.quorum.recorded_voters == original.quorum.recorded_voters
        assert reopened.raft.log.end_offset == end_offset


def copy_as_node_2(parent: Path, *, dynamic: bool) -> MetaProperties:
    """Copy a sample from ``parent/source`` to ``parent/copy``, and return the copy's meta.properties."""
    source = write_cluster_directory(parent / "source", dynamic=dynamic)
    with using_store(data_dir=parent / "copy", source=source, node_id=2):
        return read_meta_properties(parent / "copy" / "meta.properties")


def test_copy_of_a_dynamic_quorum_takes_the_voters_directory_id(tmp_path: Path) -> None:
    assert copy_as_node_2(tmp_path, dynamic=True).directory_id == build_directory_id(2)


def test_copy_of_a_static_quorum_gets_a_new_directory_id(tmp_path: Path) -> None:
    assert copy_as_node_2(tmp_path, dynamic=False).directory_id not in (None, build_directory_id(2))


@pytest.mark.parametrize("dynamic", [True, False])
def test_copy_does_not_overwrite_an_earlier_copy(tmp_path: Path, dynamic: bool) -> None:
    copy_as_node_2(tmp_path, dynamic=dynamic)
    before = fingerprint_files(tmp_path / "copy")
    error = expect_open_error(data_dir=tmp_path / "copy", source=tmp_path / "source")
    assert "already holds a log; omit --from to continue it" in error
    assert fingerprint_files(tmp_path / "copy") == before


def test_copy_never_goes_into_its_source(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source")
    before = fingerprint_files(root)
    for target in (root, root / PARTITION, root / "copy", root / PARTITION / "copy", root / ".." / "source"):
        assert "must not be inside the directory that --from copies" in expect_open_error(data_dir=target, source=root)
    assert fingerprint_files(root) == before


def test_copy_aborts_an_unfinished_transaction(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """The leader that began the transaction is gone, and in Kafka the next leader would abort it."""
    root = write_cluster_directory(tmp_path, extra_records=[BeginTransactionRecord(name="t"), build_registration(7)])
    with caplog.at_level(logging.INFO), using_store(source=root) as store:
        assert store.raft.image is not None
        assert store.raft.image.in_transaction is False
        assert 7 not in store.raft.image.registrations
    assert "ends inside a transaction" in caplog.text


def test_directory_in_use_can_be_copied(tmp_path: Path) -> None:
    """The copy takes no lock, and does not wait for later records."""
    root = write_cluster_directory(tmp_path)
    with using_store(root), LogWriter(root / PARTITION) as log:
        write_batch(log, build_registration(8))
        log.flush()
        with using_store(source=root) as copy:
            assert copy.raft.image is not None
            assert 8 in copy.raft.image.registrations


def test_copy_forgets_the_remote_voters_of_its_source(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "d", voters=(2, 3), node_id=1)
    MetadataDirectory.of(root).keep_real_voters({2})
    for target in (None, tmp_path / "copy"):
        with using_store(data_dir=target, source=root, node_id=2) as store:
            assert store.raft.remote_voter_ids == set()
    with using_store(tmp_path / "copy") as store:
        assert store.raft.remote_voter_ids == set()
