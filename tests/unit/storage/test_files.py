"""S2: how the files of a directory are made: for their owner alone, and also where the system is no Linux."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from kafkaproto.records.log import LogWriter
from kafkaproto.records.state_files import MetaProperties
from kafkaproto.records.storage_format import format_directory, write_first_snapshot
from mockcontroller import running
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.snapshot import write_snapshot
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.loader import load
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from tests.unit.storage.samples import CLUSTER_ID, NOW_MS, PARTITION, cluster_directory, registered, write


@pytest.fixture
def no_umask() -> Iterator[None]:
    before = os.umask(0)
    yield
    os.umask(before)


@pytest.mark.usefixtures("no_umask")
def test_anybody_could_read_the_secrets_of_a_copy(tmp_path: Path) -> None:
    """SCRAM credentials are in segments and snapshots.  A folder that was there keeps its rights."""
    (tmp_path / "old").mkdir()
    with running(data_dir=tmp_path / "new" / "first") as mock:
        mock.snapshot()
    with running(from_=tmp_path / "new" / "first", data_dir=tmp_path / "old"):
        pass
    with LogWriter(tmp_path / "new" / "log") as log:
        write(log, registered(1))
    format_directory(tmp_path / "new" / "formatted", MetaProperties(CLUSTER_ID, 1))
    write_first_snapshot(tmp_path / "new" / "formatted", {}, timestamp=NOW_MS, kraft_version=0)
    found = {path.relative_to(tmp_path): path.stat().st_mode & 0o777 for path in tmp_path.rglob("*")}
    assert found.pop(Path("old")) == 0o777
    assert len(found) > 20
    assert found == {path: 0o700 if (tmp_path / path).is_dir() else 0o600 for path in found}


class Windows:
    """What differs there for files: no folder can be opened, what is written isn't what is there unless the file was
    opened as binary, and what is open can't be removed or replaced.
    """

    O_BINARY = 0o100000
    """Here a flag that says nothing."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.locked: list[int] = []
        self._binary: set[int] = set()
        locks = SimpleNamespace(LK_NBLCK=2, locking=lambda handle, *_: self.locked.append(handle))
        monkeypatch.setattr(sys, "platform", "win32")
        monkeypatch.setitem(sys.modules, "msvcrt", locks)
        monkeypatch.setattr(os, "O_BINARY", self.O_BINARY, raising=False)
        monkeypatch.delattr(os, "fchmod")
        monkeypatch.setattr(os, "open", self._opening(os.open))
        monkeypatch.setattr(os, "write", self._writing(os.write))
        monkeypatch.setattr(os, "unlink", self._removing(os.unlink))
        monkeypatch.setattr(os, "replace", self._removing(os.replace))

    def _opening(self, real: Callable[..., int]) -> Callable[..., int]:
        def call(path: Any, flags: int, *args: Any, **kwargs: Any) -> int:
            if Path(path).is_dir():
                raise PermissionError(13, "Permission denied", str(path))
            handle = real(path, flags, *args, **kwargs)
            (self._binary.add if flags & self.O_BINARY else self._binary.discard)(handle)
            return handle

        return call

    def _writing(self, real: Callable[[int, bytes], int]) -> Callable[[int, bytes], int]:
        def call(handle: int, data: bytes) -> int:
            assert handle in self._binary
            return real(handle, data)

        return call

    def _removing(self, real: Callable[..., None]) -> Callable[..., None]:
        def call(*paths: Any) -> None:
            used = {os.path.realpath(one) for one in Path("/proc/self/fd").iterdir()}
            if used & {str(path) for path in paths}:
                raise PermissionError(13, "Permission denied", str(paths[0]))
            real(*paths)

        return call


@pytest.mark.skipif(sys.platform != "linux", reason="plays Windows by what Linux has")
def test_nothing_could_be_written_on_windows(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    source = cluster_directory(tmp_path / "source")
    windows = Windows(monkeypatch)
    for given in (StorageOptions(tmp_path / "copy", source), StorageOptions(tmp_path / "copy", segment_bytes=300)):
        store = open_store({}, given)
        log = store.disk_log
        assert log is not None
        for number in range(10, 14):
            log.append(PendingBatch.data(registered(number)), epoch=9, timestamp=NOW_MS)
            log.flush()
        log.truncate(log.end_offset - 2)
        log.flush()
        image = load(MetadataDirectory.of(tmp_path / "copy")).image
        write_snapshot(tmp_path / "copy" / PARTITION, image, epoch=9, timestamp=NOW_MS)
        log.drop_old(1)
        store.close()
    assert len(windows.locked) == 2
    assert {10, 11} < set(load(MetadataDirectory.of(tmp_path / "copy")).image.registrations)
