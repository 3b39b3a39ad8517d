"""Tests that a data directory's files are private to their owner, and can be written on Windows (S2).

Ids such as S2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.snapshot import write_snapshot
from kafkaproto.records.state_files import MetaProperties
from kafkaproto.records.storage_format import format_directory, write_first_snapshot
from mockcontroller import running
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from tests.support.kraft.metadata_directories import (
    CLUSTER_ID,
    NOW_MS,
    PARTITION,
    build_registration,
    write_batch,
    write_cluster_directory,
)
from tests.support.log_writer import LogWriter


@pytest.fixture
def no_umask() -> Iterator[None]:
    before = os.umask(0)
    yield
    os.umask(before)


@pytest.mark.usefixtures("no_umask")
def test_new_files_and_directories_are_private(tmp_path: Path) -> None:
    """Segments and snapshots hold SCRAM credentials. An existing directory keeps its permissions."""
    (tmp_path / "old").mkdir()
    # Use each writer: a new mock, a copy, a plain log, and formatting.
    with running(data_dir=tmp_path / "new" / "first") as mock:
        mock.snapshot()
    with running(from_=tmp_path / "new" / "first", data_dir=tmp_path / "old"):
        pass
    with LogWriter(tmp_path / "new" / "log") as log:
        write_batch(log, build_registration(1))
    format_directory(tmp_path / "new" / "formatted", MetaProperties(CLUSTER_ID, node_id=1))
    write_first_snapshot(tmp_path / "new" / "formatted", {}, timestamp=NOW_MS, kraft_version=0)

    modes = {path.relative_to(tmp_path): path.stat().st_mode & 0o777 for path in tmp_path.rglob("*")}
    assert modes.pop(Path("old")) == 0o777
    assert len(modes) > 20, "the writers must have created their files"
    assert {mode for path, mode in modes.items() if (tmp_path / path).is_dir()} == {0o700}
    assert {mode for path, mode in modes.items() if not (tmp_path / path).is_dir()} == {0o600}


class WindowsSimulator:
    """Patches ``os`` with the file rules of Windows.

    A directory cannot be opened, a file must be opened as binary to be written unchanged, and an open file cannot be
    removed or replaced.
    """

    O_BINARY = 0o100000
    """A flag that has no effect on Linux."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.locked: list[int] = []
        self._binary: set[int] = set()
        locks = SimpleNamespace(LK_NBLCK=2, locking=lambda handle, *_: self.locked.append(handle))
        monkeypatch.setattr(sys, "platform", "win32")
        monkeypatch.setitem(sys.modules, "msvcrt", locks)
        monkeypatch.setattr(os, "O_BINARY", self.O_BINARY, raising=False)
        monkeypatch.delattr(os, "fchmod")
        monkeypatch.setattr(os, "open", self._wrap_open(os.open))
        monkeypatch.setattr(os, "write", self._wrap_write(os.write))
        monkeypatch.setattr(os, "unlink", self._wrap_remove(os.unlink))
        monkeypatch.setattr(os, "replace", self._wrap_remove(os.replace))

    def _wrap_open(self, original: Callable[..., int]) -> Callable[..., int]:
        def call(path: str | Path, flags: int, *args: Any, **kwargs: Any) -> int:
            if Path(path).is_dir():
                raise PermissionError(errno.EACCES, "Permission denied", str(path))
            handle = original(path, flags, *args, **kwargs)
            if flags & self.O_BINARY:
                self._binary.add(handle)
            else:
                self._binary.discard(handle)
            return handle

        return call

    def _wrap_write(self, original: Callable[[int, bytes], int]) -> Callable[[int, bytes], int]:
        def call(handle: int, data: bytes) -> int:
            assert handle in self._binary
            return original(handle, data)

        return call

    def _wrap_remove(self, original: Callable[..., None]) -> Callable[..., None]:
        def call(*paths: str | Path) -> None:
            open_paths = {os.path.realpath(descriptor) for descriptor in Path("/proc/self/fd").iterdir()}
            if open_paths & {str(path) for path in paths}:
                raise PermissionError(errno.EACCES, "Permission denied", str(paths[0]))
            original(*paths)

        return call


def exercise_store(data_dir: Path, **storage_options) -> None:
    """Open a store, then append, truncate, write a snapshot and delete old files. Controllers 10 and 11 remain."""
    store = open_store({}, StorageOptions(data_dir, **storage_options))
    log = store.disk_log
    for controller_id in (10, 11, 12, 13):
        log.append(PendingBatch.data(build_registration(controller_id)), epoch=9, timestamp=NOW_MS)
        log.flush()
    log.truncate(log.end_offset - 2)
    log.flush()
    image = load(MetadataDirectory.of(data_dir)).image
    write_snapshot(data_dir / PARTITION, image, epoch=9, timestamp=NOW_MS)
    retention_bytes = 1
    log.enforce_retention(retention_bytes)
    store.close()


@pytest.mark.skipif(sys.platform != "linux", reason="the simulation needs /proc")
def test_store_works_under_the_file_rules_of_windows(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    source = write_cluster_directory(tmp_path / "source")
    windows = WindowsSimulator(monkeypatch)
    exercise_store(tmp_path / "copy", source=source)
    # Small segments make the reopened log roll.
    exercise_store(tmp_path / "copy", segment_bytes=300)

    # Each opening locks the directory once.
    assert len(windows.locked) == 2
    assert {10, 11} < set(load(MetadataDirectory.of(tmp_path / "copy")).image.registrations)
