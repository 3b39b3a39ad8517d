"""S2: a directory in which something is damaged or missing is refused as it is, and what is said helps."""

from __future__ import annotations

import random
import shutil
import subprocess
from pathlib import Path

import pytest

from kafkaproto.records.log import LogWriter
from kafkaproto.records.segment import BatchFile, segment_name
from kafkaproto.records.snapshot import SnapshotWriter
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller import running
from mockcontroller.metadata.snapshot import write_snapshot
from mockcontroller.options.table import OptionError
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.loader import load
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from tests.unit.command.process import run
from tests.unit.storage.samples import (
    CLUSTER_ID,
    NOW_MS,
    PARTITION,
    cluster_directory,
    feature,
    fingerprints,
    registered,
    write,
)


def refused(root: Path) -> str:
    """The one line of a start; nothing has changed."""
    before = fingerprints(root)
    ended = run("--listen", "127.0.0.1:0", "--log-level", "error", "--data-dir", str(root))
    after = fingerprints(root)
    after.pop(".lock", None)
    assert ended.returncode == 1
    assert ended.stdout == ""
    assert after == before
    (line,) = ended.stderr.splitlines()
    return line.removeprefix("mock-controller: ")


@pytest.mark.parametrize("segments", [1, 2])
def test_one_flipped_bit_took_the_whole_cluster(tmp_path: Path, segments: int) -> None:
    """What is still there is for the user to give up: the command that is named does it."""
    partition = cluster_directory(tmp_path / "a b") / PARTITION
    with LogWriter(partition) as log:
        if segments == 2:
            log.roll()
        write(log, registered(7))
    segment = partition / segment_name(0)
    with BatchFile(segment) as file:
        at, batch = list(file)[2]
    data = bytearray(segment.read_bytes())
    data[at + batch.size - 1] ^= 1
    segment.write_bytes(data)
    with pytest.raises(
        DirectoryError, match="start with a copy of the directory as --data-dir, which prints the command"
    ):
        open_store({}, StorageOptions(source=partition.parent))
    line = refused(partition.parent)
    assert line.startswith(f"{segment}: at byte {at}: ")
    _, _, command = line.partition("keep a copy of the directory, and run: ")
    subprocess.run(command, shell=True, check=True)
    with running(data_dir=partition.parent) as mock:
        assert mock.cluster_id == CLUSTER_ID
        assert set(mock.registrations) == {1}


@pytest.mark.parametrize("dynamic", [True, False])
def test_a_log_without_its_meta_properties_went_on_as_another_cluster(tmp_path: Path, dynamic: bool) -> None:
    root = cluster_directory(tmp_path, dynamic=dynamic, meta=False)
    assert refused(root).startswith(f"{root / 'meta.properties'}: is missing, so the log's owner is unknown")
    assert not (root / ".lock").exists()


def test_a_directory_id_that_is_missing_was_made_up_and_then_blamed(tmp_path: Path) -> None:
    root = cluster_directory(tmp_path)
    write_meta_properties(root / "meta.properties", MetaProperties(CLUSTER_ID, 1))
    assert "has no directory.id, but the voter 1 in the log has " in refused(root)


def damaged(data: bytes, source: random.Random) -> bytes:
    """The content of a file after some accident."""
    at = source.randrange(len(data) + 1)
    match source.randrange(6):
        case 0:
            return data[:at]
        case 1:
            return data[:at] + source.randbytes(1) + data[at + 1 :]
        case 2:
            return bytes(len(data))
        case 3:
            return data[:at] + b"9" * 5000 + data[at:]
        case 4:
            return data[:at] + source.choice([b"\\uD800", b"\\u", b"\xff", b"\n", b'"', b"-", b"[" * 5000]) + data[at:]
        case _:
            return data + data


def test_a_damaged_file_gave_a_traceback(tmp_path: Path, seed: int) -> None:
    """Whichever of those that are read at the start, and whatever is in it: one line names it, and nothing changes."""
    source = random.Random(seed)
    root = cluster_directory(tmp_path / "whole")
    loaded = load(MetadataDirectory.of(root))
    write_snapshot(root / PARTITION, loaded.image, epoch=loaded.epoch, timestamp=NOW_MS)
    with SnapshotWriter(root, end_offset=0, epoch=0, timestamp=NOW_MS) as snapshot:
        snapshot.append(feature(level=17), 0)
    snapshot.path.rename(root / "bootstrap.checkpoint")
    files = sorted(path.relative_to(root) for path in root.rglob("*") if path.is_file())
    for _ in range(120):
        target = tmp_path / "damaged"
        shutil.copytree(root, target)
        path = target / source.choice(files)
        path.write_bytes(damaged(path.read_bytes(), source))
        before = fingerprints(target)
        said = None
        try:
            open_store({}, StorageOptions(target)).close()
        except (DirectoryError, OptionError) as error:
            said = str(error)
        if said is not None:
            after = fingerprints(target)
            del after[".lock"]
            assert after == before
            assert "\n" not in said
            # Where the file itself is in order, but not what it says, it may be the option that is named.
            assert path.name in said or "--" in said
        shutil.rmtree(target)
