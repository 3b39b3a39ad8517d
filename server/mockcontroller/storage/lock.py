"""The lock that reserves a directory for one process.

Kafka locks the same file, ``.lock``, in the same way: with a POSIX record lock, which is what Java's
``FileChannel.tryLock`` takes. So a real node and a mock can't use one directory at the same time. The system releases
the lock when the process ends, even if it crashes.
"""

from __future__ import annotations

import os
import sys
from pathlib import Path

from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.records.files import open_private

LOCK_FILE = ".lock"

_CLOSED = -1
"""The descriptor of a released lock."""

_locked_directories: set[Path] = set()
"""The directories that this process has locked. A record lock doesn't keep its own process from locking again."""


class DirectoryLock:
    """Locks the directory until ``release`` is called.

    Raises ``DirectoryError`` if the directory is already locked, and ``OSError`` if the lock file cannot be created.
    """

    def __init__(self, directory: Path) -> None:
        self._directory = directory.resolve()
        if self._directory in _locked_directories:
            raise self._build_in_use_error()
        self._descriptor = open_private(directory / LOCK_FILE, os.O_RDWR | os.O_CREAT)
        try:
            self._lock_file()
        except OSError:
            os.close(self._descriptor)
            raise self._build_in_use_error() from None
        _locked_directories.add(self._directory)

    def release(self) -> None:
        """Unlock the directory. This may be called more than once."""
        if self._descriptor != _CLOSED:
            _locked_directories.discard(self._directory)
            os.close(self._descriptor)
            self._descriptor = _CLOSED

    def _lock_file(self) -> None:
        """Lock the open file without waiting. Raises ``OSError`` if another process holds the lock."""
        if sys.platform != "win32":
            import fcntl

            fcntl.lockf(self._descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        else:
            import msvcrt

            msvcrt.locking(self._descriptor, msvcrt.LK_NBLCK, 1)

    def _build_in_use_error(self) -> DirectoryError:
        return DirectoryError(self._directory, f"another process uses it, and holds the lock on {LOCK_FILE}")
