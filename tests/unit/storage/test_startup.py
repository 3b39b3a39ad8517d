"""Tests the state with which a node starts from its own data directory, or from a copy of another (S2, S3)."""

from __future__ import annotations

import logging
import os
import random
import subprocess
import sys
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.messages import BeginTransactionRecord, KRaftVersionRecord
from kafkaproto.records.log import LogWriter
from kafkaproto.records.segment import segment_name
from kafkaproto.records.snapshot import SnapshotWriter
from kafkaproto.records.state_files import MetaProperties, read_meta_properties, write_meta_properties
from kafkaproto.uuids import random_uuid, uuid_to_text
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.snapshot import write_snapshot
from mockcontroller.options.table import OptionError
from mockcontroller.state.raft import NO_LEADER
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.loader import load
from mockcontroller.storage.lock import DirectoryLock
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from mockcontroller.storage.store import Store
from tests.unit.storage.samples import (
    CLUSTER_ID,
    END_OFFSET,
    LOG_EPOCH,
    NOW_MS,
    PARTITION,
    QUORUM_STATE_EPOCH,
    build_directory_id,
    build_feature,
    build_leader_change,
    build_registration,
    build_voters,
    fingerprint_files,
    write_batch,
    write_cluster_directory,
)


@contextmanager
def using_store(data_dir: Path | None = None, *, source: Path | None = None, **options: Any) -> Iterator[Store]:
    """Open the store as a start with ``--data-dir``, ``--from`` and these node options does, then close it."""
    store = open_store(options, StorageOptions(data_dir, source=source), seed=1)
    try:
        yield store
    finally:
        store.close()


def get_open_error(data_dir: Path | None = None, *, source: Path | None = None, **options: Any) -> str:
    """Return the one-line error with which opening the store fails."""
    with pytest.raises((OptionError, DirectoryError)) as raised, using_store(data_dir, source=source, **options):
        pass
    assert "\n" not in str(raised.value)
    return str(raised.value)


def write_identity(root: Path, *, node_id: int, directory_id: uuid.UUID) -> None:
    write_meta_properties(root / "meta.properties", MetaProperties(CLUSTER_ID, node_id, directory_id))


def test_new_directory_is_formatted_with_ids_that_survive_reopening(tmp_path: Path) -> None:
    target = tmp_path / "new" / "deep"
    with using_store(target, node_id="7", metadata_version="3.9") as store:
        assert store.config.node_id == 7
        assert store.config.metadata_version == 21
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


def test_existing_static_quorum_keeps_its_voters(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    with using_store(root) as store:
        assert store.config.quorum == "static"
        assert store.config.voters == (1, 2, 3)
        assert store.config.static_voters == (1, 2, 3)
        # The other voters' addresses come from their registrations.
        assert [(registration.node_id, registration.port) for registration in store.config.registrations] == [
            (2, 9002),
            (3, 9003),
        ]


def test_static_voters_and_epoch_come_from_the_log_without_a_quorum_state(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    (root / PARTITION / "quorum-state").unlink()
    with using_store(root) as store:
        assert store.config.voters == (1, 2, 3)
        assert store.raft.epoch == LOG_EPOCH


@pytest.mark.parametrize("options", [{"static_voters": "1,9990"}, {"voters": "1,9990", "quorum": "static"}])
def test_static_quorums_voters_are_the_nodes_own_list(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, options: dict[str, Any]
) -> None:
    """At kraft.version 0 the configuration is the voter set, whatever the last leader named in the log."""
    root = write_cluster_directory(tmp_path, dynamic=False)
    with caplog.at_level(logging.INFO), using_store(root, **options) as store:
        assert store.config.voters == (1, 9990)
        assert store.config.static_voters == (1, 9990)
        assert [registration.node_id for registration in store.config.registrations] == [9990]
    assert "--voters" not in caplog.text


def test_static_voter_list_must_include_the_node(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    error = get_open_error(root, static_voters="2,3")
    assert error == "--static-voters 2,3: this node (1) leads, so it must be one of the voters"
    with using_store(root) as store:
        assert store.config.voters == (1, 2, 3), "the rejected list must not be stored"


@pytest.mark.parametrize("options", [{"static_voters": "1,9990"}, {"voters": "1,9990", "quorum": "static"}])
def test_static_voter_list_is_not_stored_before_an_election(tmp_path: Path, options) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    with using_store(root, **options):
        pass
    with using_store(root) as store:
        assert store.config.voters == (1, 2, 3)


def test_copy_of_a_static_quorum_runs_as_a_listed_voter(tmp_path: Path) -> None:
    """S3: the default is the directory's owner, then the last leader, then the lowest id."""
    root = write_cluster_directory(tmp_path / "source", dynamic=False)
    for options, node_id in (
        ({"static_voters": "1"}, 1),
        ({"voters": [3, 2]}, 2),
        ({"static_voters": "0,3"}, 0),
        ({"static_voters": "2,3", "node_id": 3}, 3),
    ):
        with using_store(source=root, **options) as store:
            assert store.config.node_id == node_id
            assert store.config.voters == store.config.static_voters
            assert node_id in store.config.voters


def test_copy_cannot_run_as_a_node_outside_its_static_voter_list(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    error = get_open_error(source=root, static_voters="2,3", node_id=1)
    assert error.startswith("--static-voters 2,3: this node (1) leads")


def test_copy_rejects_the_quorum_option_even_if_it_matches(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    assert get_open_error(source=root, quorum="static", static_voters="1") == (
        "--quorum: with --from, the copied log determines this"
    )


def test_copy_keeps_its_static_voter_list_after_a_restart(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source", dynamic=False)
    with using_store(data_dir=tmp_path / "copy", source=root, static_voters="1"):
        pass
    # A snapshot has no election in it, and no node has led yet.
    with using_store(tmp_path / "copy") as store:
        assert store.config.quorum == "static"
        assert store.config.voters == (1,)


@pytest.mark.parametrize(
    ("option", "value", "stored"), [("node_id", 2, "node.id=1"), ("cluster_id", "other", f"cluster.id={CLUSTER_ID}")]
)
def test_id_that_contradicts_meta_properties_is_rejected(
    tmp_path: Path, option: str, value: object, stored: str
) -> None:
    root = write_cluster_directory(tmp_path)
    options: dict[str, Any] = {option: value}
    text = get_open_error(root, **options)
    assert text == f"--{option.replace('_', '-')} {value}: {root / 'meta.properties'} says {stored}"


def test_directory_id_that_differs_from_the_voters_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    write_identity(root, node_id=1, directory_id=uuid.UUID(int=5))
    assert "this is a different directory of that node" in get_open_error(root)


def test_directory_of_a_non_voter_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    write_identity(root, node_id=4, directory_id=uuid.UUID(int=5))
    assert "--node-id 4: not a voter of the quorum in" in get_open_error(root)


def test_unknown_meta_properties_version_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    (root / "meta.properties").write_text("version=2\nnode.id=1\ncluster.id=c\n")
    assert "version 2, not 1" in get_open_error(root)


def test_directory_with_unrelated_files_is_rejected(tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    (home / "letter.txt").write_text("dear")
    assert "is neither empty nor a metadata directory: it holds letter.txt" in get_open_error(home)
    assert "Not a directory" in get_open_error(home / "letter.txt" / "d")
    assert sorted(path.name for path in home.iterdir()) == ["letter.txt"]


def test_directory_is_locked_while_in_use(tmp_path: Path) -> None:
    """The lock also applies within a process, and ends when the store is closed."""
    root = write_cluster_directory(tmp_path)
    with using_store(root):
        text = get_open_error(root)
        assert "another process uses it, and holds the lock on .lock" in text
        assert str(root) in text
    with using_store(root):
        pass


def test_lock_of_another_process_holds_until_it_exits(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    program = "import fcntl, sys; f = open(sys.argv[1], 'a'); fcntl.lockf(f, fcntl.LOCK_EX); print(flush=True); input()"
    with subprocess.Popen(
        [sys.executable, "-c", program, str(root / ".lock")], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        assert "another process uses it" in get_open_error(root)
        holder.kill()
    DirectoryLock(root).release()


def test_second_release_does_not_free_another_lock(tmp_path: Path) -> None:
    released = DirectoryLock(tmp_path)
    released.release()
    held = DirectoryLock(tmp_path)
    released.release()
    with pytest.raises(DirectoryError, match="another process uses it"):
        DirectoryLock(tmp_path)
    held.release()


def test_torn_tail_and_partial_files_are_removed(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    root = write_cluster_directory(tmp_path)
    segment = root / PARTITION / "00000000000000000000.log"
    valid_size = segment.stat().st_size
    with segment.open("ab") as file:
        file.write(b"\0" * 30)
    (root / PARTITION / "00000000000000000009-0000000003.checkpoint.part").write_bytes(b"x")
    (root / PARTITION / "quorum-state.part").write_bytes(b"x")

    with caplog.at_level(logging.WARNING), using_store(root) as store:
        assert store.raft.log.end_offset == END_OFFSET
    assert segment.stat().st_size == valid_size
    assert "dropped 30 bytes" in caplog.text
    remaining = {path.name for path in (root / PARTITION).iterdir()}
    assert remaining == {segment.name, "leader-epoch-checkpoint", "partition.metadata", "quorum-state"}


@pytest.mark.parametrize(
    ("lost_bytes", "valid_end"),
    [pytest.param(0, END_OFFSET, id="whole batches"), pytest.param(5, END_OFFSET - 2, id="torn batch of two records")],
)
def test_log_stays_readable_after_an_empty_segment_beyond_its_end(tmp_path: Path, lost_bytes, valid_end) -> None:
    """A power failure can lose the end of one segment, although the next segment was already created."""
    root = write_cluster_directory(tmp_path)
    (segment,) = (root / PARTITION).glob("*.log")
    os.truncate(segment, segment.stat().st_size - lost_bytes)
    (root / PARTITION / segment_name(20)).touch()
    # The second start must find the record that the first appends.
    for end_offset in (valid_end, valid_end + 1):
        with using_store(root) as store:
            assert store.disk_log is not None
            assert store.disk_log.end_offset == end_offset
            store.disk_log.append(PendingBatch.data(build_registration(7)), epoch=9, timestamp=NOW_MS)


def test_log_that_lags_its_snapshot_restarts_at_the_snapshot(tmp_path: Path) -> None:
    """A follower that has received a snapshot is in this state."""
    root = write_cluster_directory(tmp_path)
    image = load(MetadataDirectory.of(root)).image
    image.end_offset = 50
    write_snapshot(root / PARTITION, image, epoch=4, timestamp=NOW_MS)
    with using_store(root) as store:
        assert store.raft.log.start_offset == 50
        assert store.raft.log.end_offset == 50
    assert [path.name for path in (root / PARTITION).glob("*.log")] == ["00000000000000000050.log"]


def format_with_snapshot(root: Path, *, level: int, **control_records) -> None:
    """Format node 3 as Kafka does from 4.3, with the bootstrap records in a snapshot before the log."""
    write_identity(root, node_id=3, directory_id=build_directory_id(3))
    (root / PARTITION).mkdir(exist_ok=True)
    with SnapshotWriter(root / PARTITION, end_offset=0, epoch=0, timestamp=NOW_MS, **control_records) as snapshot:
        snapshot.append(build_feature(level=level), version=0)


def format_with_checkpoint(root: Path, *, level: int) -> None:
    """Format node 3 as Kafka does before 4.3, with the bootstrap records in bootstrap.checkpoint."""
    write_identity(root, node_id=3, directory_id=build_directory_id(3))
    with SnapshotWriter(root, end_offset=0, epoch=0, timestamp=NOW_MS) as snapshot:
        snapshot.append(build_feature(level=level), version=0)
    snapshot.path.rename(root / "bootstrap.checkpoint")


def format_dynamic_quorum(root: Path) -> None:
    format_with_snapshot(root, level=21, kraft_version=KRaftVersionRecord(kraft_version=1), voters=build_voters([3, 4]))


def test_directory_that_was_only_formatted_cannot_be_copied(tmp_path: Path) -> None:
    format_dynamic_quorum(tmp_path)
    assert "was formatted, but no node has run on it: its log is empty" in get_open_error(source=tmp_path)


def test_formatted_directory_starts_with_its_bootstrap_records(tmp_path: Path) -> None:
    format_dynamic_quorum(tmp_path)
    with using_store(tmp_path) as store:
        assert store.config.node_id == 3
        assert store.config.voters == (3, 4)
        assert store.config.dynamic is True
        assert store.config.metadata_version == 21
        assert store.raft.log.end_offset == 0
        assert store.raft.image is not None
        # The first leader has yet to write metadata.version into the log.
        assert dict(store.raft.image.features) == {}


def test_bootstrap_checkpoint_sets_the_level_unless_an_option_does(tmp_path: Path) -> None:
    format_with_checkpoint(tmp_path, level=17)
    with using_store(tmp_path) as store:
        assert store.config.metadata_version == 17
    with using_store(tmp_path, metadata_version="3.9") as store:
        assert store.config.metadata_version == 21


@pytest.mark.parametrize("format_directory", [format_with_snapshot, format_with_checkpoint])
def test_bootstrap_records_survive_a_kill_after_the_first_election(tmp_path: Path, format_directory) -> None:
    """The features are written after the election, so the second start still needs the bootstrap records."""
    (tmp_path / PARTITION).mkdir()
    format_directory(tmp_path, level=21)
    for end_offset in (0, 1):
        with using_store(tmp_path) as store:
            assert store.disk_log is not None
            assert store.disk_log.end_offset == end_offset
            assert store.config.metadata_version == 21
            assert store.raft.image is None or dict(store.raft.image.features) == {}
            store.disk_log.append(
                PendingBatch.control_batch(build_leader_change(node_id=3, voters=[3])), epoch=1, timestamp=NOW_MS
            )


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
        assert config.release == "4.4"
        assert config.dynamic is True
        assert config.listener_name == "CONTROLLER"
        assert store.raft.epoch == QUORUM_STATE_EPOCH
        assert store.raft.log.start_offset == END_OFFSET
        assert store.raft.log.end_offset == END_OFFSET
    assert fingerprint_files(root) == before


# Arguments of write_cluster_directory. Its voters are 1, 2 and 3, and its last leader is 2.
VOTER_SOURCE = {"node_id": 2}
OBSERVER_SOURCE = {"node_id": 77}
LEADERLESS_OBSERVER_SOURCE = {"node_id": 77, "leader_id": NO_LEADER}
OWNERLESS_SOURCE = {"with_meta_properties": False}
LOG_ONLY_SOURCE = {"with_meta_properties": False, "with_quorum_state": False}
SOURCES = [VOTER_SOURCE, OBSERVER_SOURCE, LEADERLESS_OBSERVER_SOURCE, OWNERLESS_SOURCE, LOG_ONLY_SOURCE]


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
    assert get_open_error(source=tmp_path, node_id=9990) == (
        f"--node-id 9990: not a voter of the quorum in {tmp_path}, so it can't lead; the voters are 1, 2, 3"
    )


@pytest.mark.parametrize(("dynamic", "recorded_ids"), [(True, [5]), (False, [])])
def test_new_node_takes_the_place_of_all_voters(tmp_path: Path, dynamic: bool, recorded_ids: list[int]) -> None:
    """N4: this lets the brokers of combined nodes join. The voters' registrations are removed, and stale ones stay."""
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
        assert get_open_error(source=root, **options) == (f"--{name}: with --from, the copied log determines this")
    assert get_open_error(source=root, cluster_id="x") == f"--cluster-id x: the cluster id of {root} is {CLUSTER_ID}"
    assert get_open_error(source=root, release="4.2") == (
        f"--release 4.2: release 4.2 supports metadata.version 7 to 30, not 33, which is finalized in {root}"
    )


def test_metadata_version_beyond_all_releases_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "a", level=99)
    assert "supports metadata.version 7 to" in get_open_error(source=root)
    assert "not 99, which is finalized there, and 4.4 is the newest release known here" in get_open_error(source=root)


def test_unknown_finalized_feature_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "b", extra_records=[build_feature("quantum.version", level=1)])
    assert "supports quantum.version 0 to 0, not 1" in get_open_error(source=root)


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
    assert (target / PARTITION / f"{end_offset:020}-0000000003.checkpoint").exists()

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
    error = get_open_error(data_dir=tmp_path / "copy", source=tmp_path / "source")
    assert "already holds a log; omit --from to continue it" in error
    assert fingerprint_files(tmp_path / "copy") == before


def test_copy_never_goes_into_its_source(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source")
    before = fingerprint_files(root)
    for target in (root, root / PARTITION, root / "copy", root / PARTITION / "copy", root / ".." / "source"):
        assert "must not be inside the directory that --from copies" in get_open_error(data_dir=target, source=root)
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


@pytest.mark.parametrize("dynamic", [True, False])
def test_vote_is_known_after_a_restart(tmp_path: Path, dynamic: bool) -> None:
    """Otherwise two candidates could get the vote in one epoch."""
    root = write_cluster_directory(tmp_path, dynamic=dynamic)
    first_candidate = (2, uuid.UUID(int=2))
    second_candidate = (3, uuid.UUID(int=3))
    with using_store(root) as store:
        store.raft.begin_epoch(NO_LEADER, epoch=7)
        assert store.raft.vote(first_candidate)

    with using_store(root) as store:
        assert store.raft.epoch == 7
        assert store.raft.vote(second_candidate) is False
        assert store.raft.vote(first_candidate) is True
        store.raft.begin_epoch(NO_LEADER)
        assert store.raft.vote(second_candidate)


def test_real_voters_are_remembered_after_a_restart(tmp_path: Path) -> None:
    """Real voters are Kafka processes. A node that is no longer a voter may start if it can ask them for the leader."""
    root = write_cluster_directory(tmp_path / "d", voters=(2, 3), node_id=1)
    assert "not a voter of the quorum" in get_open_error(root)

    MetadataDirectory.of(root).keep_real_voters({3, 2})
    with using_store(root) as store:
        assert store.config.node_id == 1
        assert store.config.voters == (2, 3)
        assert store.raft.real == {2, 3}
        store.raft.persist_real_voters({2})
    with using_store(root) as store:
        assert store.raft.real == {2}


def test_copy_forgets_the_real_voters_of_its_source(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "d", voters=(2, 3), node_id=1)
    MetadataDirectory.of(root).keep_real_voters({2})
    for target in (None, tmp_path / "copy"):
        with using_store(data_dir=target, source=root, node_id=2) as store:
            assert store.raft.real == set()
    with using_store(tmp_path / "copy") as store:
        assert store.raft.real == set()
