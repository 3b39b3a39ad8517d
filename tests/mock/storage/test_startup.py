"""Tests the state with which a node starts from its own data directory (S2).

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
Ids such as S2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import logging
import random
import uuid
from pathlib import Path

import pytest

from kafkaproto.common.uuids import random_uuid, uuid_to_text
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.metadata.quorum import ReplicaKey
from kafkaproto.records.state_files import read_meta_properties
from mockcontroller.state.raft import NO_LEADER
from tests.mock.storage.store_opening import expect_open_error, using_store, write_identity
from tests.support.kraft.metadata_directories import CLUSTER_ID, END_OFFSET, QUORUM_STATE_EPOCH, write_cluster_directory

LEVEL_3_9 = 21


def test_new_directory_is_formatted_with_ids_that_survive_reopening(tmp_path: Path) -> None:
    target = tmp_path / "new" / "deep"
    with using_store(target, node_id="7", metadata_version="3.9") as store:
        assert store.config.node_id == 7
        assert store.config.metadata_version == LEVEL_3_9
        assert store.disk_log is not None
        assert store.disk_log.start_offset == 0
        assert store.disk_log.end_offset == 0
        assert store.raft.epoch == 0

    meta = read_meta_properties(target / "meta.properties")
    assert meta.node_id == 7
    assert meta.cluster_id == store.config.cluster_id
    assert meta.directory_id is not None

    with using_store(target) as reopened:
        assert reopened.config.node_id == 7
        assert reopened.config.cluster_id == meta.cluster_id


def generate_ids(data_dir: Path) -> tuple[uuid.UUID, str]:
    """Format a directory with seed 1, and return its directory id and cluster id."""
    with using_store(data_dir, voters="3000,9991") as store:
        return store.raft.directory_id(3000, random.Random()), store.config.cluster_id


def test_same_seed_generates_the_same_ids(tmp_path: Path) -> None:
    assert generate_ids(tmp_path / "a") == generate_ids(tmp_path / "b")


def test_storage_and_node_draw_different_ids_from_one_seed(tmp_path: Path) -> None:
    """Otherwise two voters would get the same directory id."""
    node_rng = random.Random(1)
    drawn_by_node = [random_uuid(node_rng) for _ in range(5)]
    directory_id, cluster_id = generate_ids(tmp_path)
    assert directory_id not in drawn_by_node
    assert cluster_id not in map(uuid_to_text, drawn_by_node)


def test_existing_log_determines_ids_voters_and_features(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """Options that apply only to a new log are ignored, which is logged."""
    root = write_cluster_directory(tmp_path / "d")
    with (
        caplog.at_level(logging.INFO),
        using_store(root, metadata_version=15, register=["5=4.0"], release="4.2") as store,
    ):
        config = store.config
        assert config.node_id == 1
        assert config.cluster_id == CLUSTER_ID
        assert config.voters == (1, 2, 3)
        assert config.metadata_version == 25
        assert config.release == "4.2"
        assert config.dynamic is True
        assert config.static_voters == ()
        # The raft state's epoch was higher than the log's.
        assert store.raft.epoch == QUORUM_STATE_EPOCH
        assert store.raft.high_watermark == END_OFFSET
        assert store.raft.log.end_offset == END_OFFSET
        assert store.raft.image is not None
        assert list(store.raft.image.registrations) == [1, 2, 3, 9990, 9991]
    assert "--metadata-version, --register: ignored, since it applies only to a new log" in caplog.text
    assert "continuing" in caplog.text


@pytest.mark.parametrize(
    ("option", "value", "stored"), [("node_id", 2, "node.id=1"), ("cluster_id", "other", f"cluster.id={CLUSTER_ID}")]
)
def test_id_that_contradicts_meta_properties_is_rejected(
    tmp_path: Path, option: str, value: object, stored: str
) -> None:
    root = write_cluster_directory(tmp_path)
    options = {option: value}
    text = expect_open_error(root, **options)
    assert text.partition(";")[0] == f"--{option.replace('_', '-')} {value}: {root / 'meta.properties'} says {stored}"


def test_directory_id_that_differs_from_the_voters_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    write_identity(root, node_id=1, directory_id=uuid.UUID(int=5))
    assert "this is a different directory of that node" in expect_open_error(root)


def test_directory_of_a_non_voter_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    write_identity(root, node_id=4, directory_id=uuid.UUID(int=5))
    assert "node 4 is not one of the voters" in expect_open_error(root)


def test_unknown_meta_properties_version_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    (root / "meta.properties").write_text("version=2\nnode.id=1\ncluster.id=c\n")
    assert "version 2, not 1" in expect_open_error(root)


def test_directory_with_unrelated_files_is_rejected(tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    (home / "letter.txt").write_text("dear")
    assert "is neither empty nor a metadata directory: it holds letter.txt" in expect_open_error(home)
    assert "Not a directory" in expect_open_error(home / "letter.txt" / "d")
    assert sorted(path.name for path in home.iterdir()) == ["letter.txt"]


@pytest.mark.parametrize("dynamic", [True, False])
def test_vote_is_known_after_a_restart(tmp_path: Path, dynamic: bool) -> None:
    """Otherwise two candidates could get the vote in one epoch."""
    root = write_cluster_directory(tmp_path, dynamic=dynamic)
    first_candidate = ReplicaKey(2, uuid.UUID(int=2))
    second_candidate = ReplicaKey(3, uuid.UUID(int=3))
    with using_store(root) as store:
        store.raft.begin_epoch(NO_LEADER, epoch=7)
        assert store.raft.vote(first_candidate)

    with using_store(root) as store:
        assert store.raft.epoch == 7
        assert store.raft.vote(second_candidate) is False
        assert store.raft.vote(first_candidate) is True
        store.raft.begin_epoch(NO_LEADER)
        assert store.raft.vote(second_candidate)


def test_remote_voters_are_remembered_after_a_restart(tmp_path: Path) -> None:
    """Real voters are Kafka processes. A node that is no longer a voter may start if it can ask them for the leader."""
    root = write_cluster_directory(tmp_path / "d", voters=(2, 3), node_id=1)
    assert "is not one of the voters" in expect_open_error(root)

    MetadataDirectory.of(root).keep_real_voters({3, 2})
    with using_store(root) as store:
        assert store.config.node_id == 1
        assert store.config.voters == (2, 3)
        assert store.raft.remote_voter_ids == {2, 3}
        store.raft.persist_remote_voters({2})
    with using_store(root) as store:
        assert store.raft.remote_voter_ids == {2}
