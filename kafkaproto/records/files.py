"""Creates the files and directories of a log privately and durably.

Only their owner may read them, because a log holds secrets. After a power failure, a file that was written
atomically has its old or its new content, and an incomplete ``.part`` file may remain beside it.

On Windows, a file inherits its directory's permissions, and directories cannot be synced, so a power failure may lose
the newest files. On macOS, it may lose the last synced data, which the drive may still hold in its cache.
"""

from __future__ import annotations

import os
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

UNFINISHED = ".part"
"""The suffix of an incomplete file. Real controllers use it for unfinished snapshots."""


def open_private(path: Path | str, flags: int) -> int:
    """Open a file and return its descriptor. A new file is accessible only to its owner.

    This function can be passed to ``open`` as its ``opener``.
    """
    return os.open(path, flags | getattr(os, "O_BINARY", 0), 0o600)


def overwrite_private(path: Path | str, flags: int) -> int:
    """Do the same as `open_private` for the mode ``w``, and also make an existing file accessible only to its owner.

    A file whose permissions cannot be changed keeps its content. A pipe or a device keeps its permissions.
    """
    descriptor = open_private(path, flags & ~os.O_TRUNC)
    try:
        if stat.S_ISREG(os.fstat(descriptor).st_mode):
            if sys.platform != "win32":
                os.fchmod(descriptor, 0o600)
            os.ftruncate(descriptor, 0)
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor


@contextmanager
def open_atomically(path: Path) -> Iterator[BinaryIO]:
    """Open a temporary file for writing, which durably replaces ``path`` when the ``with`` block ends.

    Until then, and after an error, ``path`` is unchanged.
    """
    temporary_path = path.with_name(f"{path.name}{UNFINISHED}")
    # Unlinking and then creating exclusively ensures that an existing link of that name is never followed.
    temporary_path.unlink(missing_ok=True)
    try:
        with open(temporary_path, "xb", opener=open_private) as file:
            yield file
            file.flush()
            # Sync before the rename, or a power failure could leave the new name without its content.
            os.fsync(file.fileno())
        temporary_path.replace(path)
    except BaseException:
        # A failed cleanup must not mask the original error.
        with suppress(OSError):
            temporary_path.unlink()
        raise
    # The rename is durable only once the directory is synced.
    sync_directory(path.parent)


def write_atomically(path: Path, data: bytes) -> None:
    """Replace the content of a file, so that a crash at any time leaves either the old or the new content."""
    with open_atomically(path) as file:
        file.write(data)


def make_directory(directory: Path) -> None:
    """Durably create a directory and its parents, for the owner only. An existing directory keeps its permissions."""
    if not directory.exists():
        make_directory(directory.parent)
        directory.mkdir(mode=0o700, exist_ok=True)
        sync_directory(directory.parent)


def sync_directory(directory: Path) -> None:
    """Flush the entries of a directory to disk. Windows does not support this, so nothing happens there."""
    if sys.platform == "win32":
        return
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
