"""Tests that a damaged or incomplete directory is rejected unchanged, with an error that helps to repair it (S2).

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
Ids such as S2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import random
import shutil
import subprocess
from pathlib import Path

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.metadata.snapshot import write_snapshot
from kafkaproto.records.segment import BatchFile, segment_name
from kafkaproto.records.snapshot import SnapshotWriter
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller import running
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from tests.support.kraft.metadata_directories import (
    CLUSTER_ID,
    NOW_MS,
    PARTITION,
    build_feature,
    build_registration,
    fingerprint_files,
    write_batch,
    write_cluster_directory,
)
from tests.support.log_writer import LogWriter
from tests.support.mocks.controller_process import run_mock_controller

DAMAGED_COPIES = 120


def expect_failed_start(root: Path) -> str:
    """Return the error line of a failed start, and check that no file has changed."""
    before = fingerprint_files(root)
    result = run_mock_controller("--listen", "127.0.0.1:0", "--log-level", "error", "--data-dir", str(root))
    after = fingerprint_files(root)
    after.pop(".lock", None)
    assert result.returncode == 1
    assert result.stdout == ""
    assert after == before
    (line,) = result.stderr.splitlines()
    return line.removeprefix("mock-controller: ")


def corrupt_first_registrations(segment: Path) -> int:
    """Flip a bit in the sample's first batch of registrations, and return the position of that batch."""
    with BatchFile(segment) as file:
        _election, _features, (position, batch), *_ = file
    data = bytearray(segment.read_bytes())
    data[position + batch.size - 1] ^= 1
    segment.write_bytes(data)
    return position


@pytest.mark.parametrize("has_later_segment", [False, True])
def test_flipped_bit_is_rejected_with_a_command_that_truncates_the_log(tmp_path: Path, has_later_segment: bool) -> None:
    """Only the user may decide to give up the records after the damage."""
    # The space checks that the command quotes its paths.
    partition = write_cluster_directory(tmp_path / "a b") / PARTITION
    with LogWriter(partition) as log:
        if has_later_segment:
            log.roll()
        write_batch(log, build_registration(7))
    segment = partition / segment_name(0)
    position = corrupt_first_registrations(segment)

    with pytest.raises(
        DirectoryError, match="start with a copy of the directory as --data-dir, which prints the command"
    ):
        open_store({}, StorageOptions(source=partition.parent))
    line = expect_failed_start(partition.parent)
    assert line.startswith(f"{segment}: at byte {position}: ")

    _, _, command = line.partition("keep a copy of the directory, and run: ")
    subprocess.run(command, shell=True, check=True)
    with running(data_dir=partition.parent) as mock:
        assert mock.cluster_id == CLUSTER_ID
        # All stored registrations are lost, and the node has registered itself.
        assert set(mock.registrations) == {1}


@pytest.mark.parametrize("dynamic", [True, False])
def test_log_without_meta_properties_is_rejected(tmp_path: Path, dynamic: bool) -> None:
    root = write_cluster_directory(tmp_path, dynamic=dynamic, with_meta_properties=False)
    assert expect_failed_start(root).startswith(
        f"{root / 'meta.properties'}: is missing, so the log's owner is unknown"
    )
    assert not (root / ".lock").exists()


def test_voter_without_a_directory_id_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    write_meta_properties(root / "meta.properties", MetaProperties(CLUSTER_ID, node_id=1))
    assert "has no directory.id, but the voter 1 in the log has " in expect_failed_start(root)


def damage(data: bytes, rng: random.Random) -> bytes:
    """Return the content of a file with one random kind of damage."""
    position = rng.randrange(len(data) + 1)
    match rng.choice(["truncate", "replace byte", "zero", "insert digits", "insert syntax", "duplicate"]):
        case "truncate":
            return data[:position]
        case "replace byte":
            return data[:position] + rng.randbytes(1) + data[position + 1 :]
        case "zero":
            return bytes(len(data))
        case "insert digits":
            return data[:position] + b"9" * 5000 + data[position:]
        case "insert syntax":
            # Invalid escapes and UTF-8, delimiters, and deep nesting, for the parsers of properties and JSON.
            insertion = rng.choice([b"\\uD800", b"\\u", b"\xff", b"\n", b'"', b"-", b"[" * 5000])
            return data[:position] + insertion + data[position:]
        case _:
            return data + data


def write_directory_with_every_file(root: Path) -> None:
    """Write the sample directory, with a snapshot and a bootstrap.checkpoint."""
    write_cluster_directory(root)
    loaded = load(MetadataDirectory.of(root))
    write_snapshot(root / PARTITION, loaded.image, epoch=loaded.epoch, timestamp=NOW_MS)
    with SnapshotWriter(root, end_offset=0, epoch=0, timestamp=NOW_MS) as snapshot:
        snapshot.append(build_feature(level=17), version=0)
    snapshot.path.rename(root / "bootstrap.checkpoint")


def check_rejection(root: Path, *, message: str, damaged_name: str, fingerprints) -> None:
    """Check that the error is one helpful line, and that only the lock file was added."""
    after = fingerprint_files(root)
    del after[".lock"]
    assert after == fingerprints
    assert "\n" not in message
    # If the file is well-formed but its content conflicts, the error may name an option instead.
    assert damaged_name in message or "--" in message


def test_any_damaged_file_is_tolerated_or_named_in_one_line(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)
    root = tmp_path / "whole"
    write_directory_with_every_file(root)
    files = sorted(path.relative_to(root) for path in root.rglob("*") if path.is_file())

    for _ in range(DAMAGED_COPIES):
        target = tmp_path / "damaged"
        shutil.copytree(root, target)
        path = target / rng.choice(files)
        path.write_bytes(damage(path.read_bytes(), rng))
        before = fingerprint_files(target)
        try:
            open_store({}, StorageOptions(target)).close()
        except (DirectoryError, OptionError) as error:
            check_rejection(target, message=str(error), damaged_name=path.name, fingerprints=before)
        shutil.rmtree(target)
