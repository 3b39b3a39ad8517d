"""The lock that keeps a directory for one process.

Kafka locks the same file, ``.lock``, in the same way: with a POSIX record lock, which is what Java's
``FileChannel.tryLock`` takes. So a real node and a mock can't use one directory at the same time. The system releases
the lock when the process ends, even if it crashes.
"""

from __future__ import annotations

import os
import sys
from pathlib import Path

from kafkaproto.records.files import open_private
from mockcontroller.storage.errors import DirectoryError

LOCK_FILE = ".lock"

_held: set[Path] = set()
"""The directories that this process has locked. A record lock doesn't keep its own process from locking again."""


class DirectoryLock:
    """Locks the directory until ``release`` is called.

    Raises ``DirectoryError`` if the directory is locked already, and ``OSError`` if the file can't be made.
    """

    def __init__(self, folder: Path) -> None:
        self._directory = folder.resolve()
        if self._directory in _held:
            raise self._taken()
        self._file = open_private(folder / LOCK_FILE, os.O_RDWR | os.O_CREAT)
        try:
            self._lock()
        except OSError:
            os.close(self._file)
            raise self._taken() from None
        _held.add(self._directory)

    def release(self) -> None:
        """Unlock the directory. This may be called more than once."""
        if self._file >= 0:
            _held.discard(self._directory)
            os.close(self._file)
            self._file = -1

    def _lock(self) -> None:
        if sys.platform != "win32":
            import fcntl

            fcntl.lockf(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        else:
            import msvcrt

            msvcrt.locking(self._file, msvcrt.LK_NBLCK, 1)

    def _taken(self) -> DirectoryError:
        return DirectoryError(self._directory, f"another process uses it, and holds the lock on {LOCK_FILE}")
