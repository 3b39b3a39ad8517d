"""Tests that only one node at a time uses a data directory."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.errors import DirectoryError
from mockcontroller.storage.lock import DirectoryLock
from tests.mock.storage.store_opening import expect_open_error, using_store
from tests.support.kraft.metadata_directories import write_cluster_directory


def test_directory_is_locked_while_in_use(tmp_path: Path) -> None:
    """The lock also applies within a process, and ends when the store is closed."""
    root = write_cluster_directory(tmp_path)
    with using_store(root):
        text = expect_open_error(root)
        assert "another process uses it, and holds the lock on .lock" in text
        assert str(root) in text
    with using_store(root):
        pass


def test_lock_of_another_process_holds_until_it_exits(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path)
    # The program takes the lock, prints a line, and waits.
    program = "import fcntl, sys; f = open(sys.argv[1], 'a'); fcntl.lockf(f, fcntl.LOCK_EX); print(flush=True); input()"
    with subprocess.Popen(
        [sys.executable, "-c", program, str(root / ".lock")], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        assert "another process uses it" in expect_open_error(root)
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
